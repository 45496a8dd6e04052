// SPDX-License-Identifier: Apache-2.0
//
// Runs a WebAssembly module once for each message, with this much of WASI 0.1: arguments, an empty environment, the three standard
// streams, clocks, random bytes and exit. It has no folder and no socket. This file imports nothing, since it is started from a Blob.

/** @typedef {{ module: WebAssembly.Module, words: string[], input: Uint8Array }} Job */
/** @typedef {{ output: string } | { failure: string }} Outcome */

const SUCCESS = 0, EBADF = 8, ENOSYS = 52, ESPIPE = 70;
const STDIN = 0, STDOUT = 1, STDERR = 2;
const CLOCK_REALTIME = 0;
const RANDOM_MAX = 65536; // bytes for one call of getRandomValues()

class Exit extends Error {
  /** @param {number} status */
  constructor(status) {
    super(`exit status ${status}`);
    this.status = status;
  }
}

/** The memory of an instance. Its buffer is replaced when it grows. Pointers arrive as signed numbers. */
class Memory {
  of = new WebAssembly.Memory({ initial: 0 });

  /** @param {number} at @param {number} length */
  bytes(at, length) {
    return new Uint8Array(this.of.buffer, at >>> 0, length >>> 0);
  }

  /** @param {number} at @param {number} value */
  put32(at, value) {
    new DataView(this.of.buffer).setUint32(at >>> 0, value, true);
  }

  /** @param {number} at @param {bigint} value */
  put64(at, value) {
    new DataView(this.of.buffer).setBigUint64(at >>> 0, value, true);
  }

  /** The buffers of an array of iovec. @param {number} at @param {number} count */
  vectors(at, count) {
    const view = new DataView(this.of.buffer, at >>> 0);
    return Array.from({ length: count }, (_, i) => this.bytes(view.getUint32(8 * i, true), view.getUint32(8 * i + 4, true)));
  }
}

/** Collects the text of a stream. A write may end inside a character. */
class Output {
  text = "";
  #decoder = new TextDecoder();

  /** @param {Uint8Array} bytes */
  add(bytes) {
    this.text += this.#decoder.decode(bytes, { stream: true });
  }
}

/** @typedef {Record<string, (...values: number[]) => number>} Calls */

/** @param {Memory} memory @param {string} name "args" or "environ" @param {string[]} strings @returns {Calls} */
function stringCalls(memory, name, strings) {
  const encoded = strings.map((text) => new TextEncoder().encode(`${text}\0`));
  return {
    [`${name}_sizes_get`](countAt, sizeAt) {
      memory.put32(countAt, encoded.length);
      memory.put32(sizeAt, encoded.reduce((sum, bytes) => sum + bytes.length, 0));
      return SUCCESS;
    },
    [`${name}_get`](pointersAt, at) {
      for (const [i, bytes] of encoded.entries()) {
        memory.put32(pointersAt + 4 * i, at);
        memory.bytes(at, bytes.length).set(bytes);
        at += bytes.length;
      }
      return SUCCESS;
    },
  };
}

/** @param {Memory} memory @param {Uint8Array} input @param {Record<number, Output>} outputs @returns {Calls} */
function streamCalls(memory, input, outputs) {
  return {
    fd_read(fd, vectorsAt, count, doneAt) {
      if (fd !== STDIN) return EBADF;
      const before = input.length;
      for (const buffer of memory.vectors(vectorsAt, count)) {
        buffer.set(input.subarray(0, buffer.length));
        input = input.subarray(buffer.length);
      }
      memory.put32(doneAt, before - input.length);
      return SUCCESS;
    },
    fd_write(fd, vectorsAt, count, doneAt) {
      const output = outputs[fd];
      if (!output) return EBADF;
      const buffers = memory.vectors(vectorsAt, count);
      for (const buffer of buffers) output.add(buffer);
      memory.put32(doneAt, buffers.reduce((sum, buffer) => sum + buffer.length, 0));
      return SUCCESS;
    },
    fd_close: (fd) => (fd >= STDIN && fd <= STDERR ? SUCCESS : EBADF),
    fd_seek: () => ESPIPE,
    fd_prestat_get: () => EBADF, // ends the C library's search for folders; at any other error, it exits
  };
}

/** @param {Memory} memory @returns {Calls} */
function systemCalls(memory) {
  return {
    clock_time_get(clock, _precision, at) {
      const ms = clock === CLOCK_REALTIME ? Date.now() : performance.now();
      memory.put64(at, BigInt(Math.round(ms * 1e3)) * 1000n);
      return SUCCESS;
    },
    random_get(at, length) {
      const bytes = memory.bytes(at, length);
      for (let done = 0; done < bytes.length; done += RANDOM_MAX) crypto.getRandomValues(bytes.subarray(done, done + RANDOM_MAX));
      return SUCCESS;
    },
    proc_exit(status) {
      throw new Exit(status);
    },
  };
}

/** @param {Job} job @returns {Outcome} */
function run({ module, words, input }) {
  const memory = new Memory(), stdout = new Output(), stderr = new Output();
  const calls = {
    ...Object.fromEntries(WebAssembly.Module.imports(module).map(({ name }) => [name, () => ENOSYS])),
    ...stringCalls(memory, "args", words),
    ...stringCalls(memory, "environ", []),
    ...streamCalls(memory, input, { [STDOUT]: stdout, [STDERR]: stderr }),
    ...systemCalls(memory),
  };
  try {
    const { exports } = new WebAssembly.Instance(module, { wasi_snapshot_preview1: calls });
    memory.of = /** @type {WebAssembly.Memory} */ (exports.memory);
    /** @type {() => void} */ (exports._start)();
  } catch (end) {
    if (!(end instanceof Exit && end.status === 0)) return { failure: stderr.text.trim() || `SteelLB has failed: ${end}` };
  }
  return { output: stdout.text };
}

addEventListener("message", (event) => postMessage(run(event.data)));
