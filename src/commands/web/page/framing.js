// SPDX-License-Identifier: Apache-2.0
// Files as the body of a what-if request; documents.d.ts has the format.

export const MAX_BYTES = 32 << 20;
export const TOO_LARGE = "The files have more than 32 MiB together; choose fewer.";

/**
 * Throws if the result would exceed MAX_BYTES.
 * @param {import("./documents.js").InputFile[]} files
 */
export function frame(files) {
  const parts = files.flatMap((file) => [new TextEncoder().encode(file.name), file.bytes]);
  const size = parts.reduce((sum, part) => sum + 4 + part.length, 0);
  if (size > MAX_BYTES) throw new Error(TOO_LARGE);
  const body = new Uint8Array(size);
  const lengths = new DataView(body.buffer);
  let at = 0;
  for (const part of parts) {
    lengths.setUint32(at, part.length);
    body.set(part, at + 4);
    at += 4 + part.length;
  }
  return body;
}
