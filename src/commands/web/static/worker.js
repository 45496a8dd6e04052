// SPDX-License-Identifier: Apache-2.0
//
// Runs a WebAssembly module once for each message, with this much of WASI 0.1: arguments, an empty environment, the three standard
// streams, a read-only folder in memory, clocks, random bytes and exit. This file imports nothing, since it is started from a Blob.

/** @typedef {{ module: WebAssembly.Module, words: string[], input: Uint8Array, files: import("./documents.js").InputFile[] }} Job */
/** @typedef {{ output: string } | { failure: string }} Outcome */

const SUCCESS = 0, EBADF = 8, EINVAL = 28, ENOENT = 44, ENOSYS = 52, ENOTDIR = 54, ESPIPE = 70;
const ROOT = 3; // the descriptor after the standard streams
const UNKNOWN = 0, DIRECTORY = 3, REGULAR_FILE = 4;
const O_DIRECTORY = 2;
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

// --- the folder ---

/** @typedef {{ inode: number, type: number, bytes: Uint8Array, children: Map<string, Entry>, parent?: Entry }} Entry */
/** @typedef {{ entry: Entry, unread: Uint8Array, output?: Output }} Descriptor */

/** @param {number} inode @param {number} type @param {Uint8Array} [bytes] @returns {Entry} */
const entryOf = (inode, type, bytes = new Uint8Array()) => ({ inode, type, bytes, children: new Map() });

/** The folder that has the files, whose names are paths. @param {Job["files"]} files */
function folderOf(files) {
  const root = entryOf(1, DIRECTORY);
  let inodes = 1;
  for (const { name: path, bytes } of files) {
    let at = root;
    for (const name of path.split("/")) {
      const next = at.children.get(name) ?? { ...entryOf(++inodes, DIRECTORY), parent: at };
      at.children.set(name, next);
      at = next;
    }
    Object.assign(at, { type: REGULAR_FILE, bytes });
  }
  return root;
}

/** @param {Entry | undefined} from @param {Uint8Array} path */
function lookUp(from, path) {
  return new TextDecoder().decode(path).split("/").reduce((at, name) => {
    if (at?.type !== DIRECTORY) return undefined;
    return name === ".." ? at.parent : name === "." || name === "" ? at : at.children.get(name);
  }, from);
}

/** The records of fd_readdir from the one with that index on. @param {Entry} folder @param {number} first */
function* recordsOf(folder, first) {
  for (const [i, [name, { inode, type }]] of [...folder.children].slice(first).entries()) {
    const text = new TextEncoder().encode(name), record = new Uint8Array(24 + text.length), view = new DataView(record.buffer);
    view.setUint32(0, first + i + 1, true);
    view.setUint32(8, inode, true);
    view.setUint32(16, text.length, true);
    view.setUint8(20, type);
    record.set(text, 24);
    yield record;
  }
}

/** @param {Memory} memory @param {Entry | undefined} entry @param {number} at a filestat @param {number} absent the error without one */
function putStatus(memory, entry, at, absent) {
  if (!entry) return absent;
  memory.bytes(at, 64).fill(0);
  [0, entry.inode, entry.type, 1, entry.bytes.length].forEach((value, i) => memory.put32(at + 8 * i, value));
  return SUCCESS;
}

/** @param {Memory} memory @param {Map<number, Descriptor>} open @returns {Calls} */
function folderCalls(memory, open) {
  /** @param {number} fd @param {number} at @param {number} length */
  const named = (fd, at, length) => lookUp(open.get(fd)?.entry, memory.bytes(at, length));
  let lastFd = ROOT;
  return {
    fd_prestat_get(fd, at) {
      if (fd !== ROOT) return EBADF; // ends the C library's search for folders; at any other error, it exits
      memory.put32(at, 0);
      memory.put32(at + 4, 1);
      return SUCCESS;
    },
    fd_prestat_dir_name(_fd, at) {
      memory.bytes(at, 1).set(new TextEncoder().encode("."));
      return SUCCESS;
    },
    path_open(fd, _lookup, at, length, flags, _rights, _inherited, _fdFlags, fdAt) {
      const entry = named(fd, at, length);
      if (!entry) return ENOENT;
      if (flags & O_DIRECTORY && entry.type !== DIRECTORY) return ENOTDIR;
      open.set(++lastFd, { entry, unread: entry.bytes });
      memory.put32(fdAt, lastFd);
      return SUCCESS;
    },
    path_filestat_get: (fd, _lookup, at, length, statusAt) => putStatus(memory, named(fd, at, length), statusAt, ENOENT),
    path_readlink: (fd, at, length) => (named(fd, at, length) ? EINVAL : ENOENT),
    fd_readdir(fd, at, length, cookie, doneAt) {
      const folder = open.get(fd)?.entry;
      if (!folder) return EBADF;
      let room = memory.bytes(at, length);
      for (const record of recordsOf(folder, Number(cookie))) {
        room.set(record.subarray(0, room.length)); // a record that is cut off says that there are more
        room = room.subarray(record.length);
        if (room.length === 0) break;
      }
      memory.put32(doneAt, length - room.length);
      return SUCCESS;
    },
  };
}

// --- other calls ---

/** @param {Memory} memory @param {Map<number, Descriptor>} open @returns {Calls} */
function descriptorCalls(memory, open) {
  return {
    fd_read(fd, vectorsAt, count, doneAt) {
      const from = open.get(fd);
      if (!from) return EBADF;
      const before = from.unread.length;
      for (const buffer of memory.vectors(vectorsAt, count)) {
        buffer.set(from.unread.subarray(0, buffer.length));
        from.unread = from.unread.subarray(buffer.length);
      }
      memory.put32(doneAt, before - from.unread.length);
      return SUCCESS;
    },
    fd_write(fd, vectorsAt, count, doneAt) {
      const output = open.get(fd)?.output;
      if (!output) return EBADF;
      const buffers = memory.vectors(vectorsAt, count);
      for (const buffer of buffers) output.add(buffer);
      memory.put32(doneAt, buffers.reduce((sum, buffer) => sum + buffer.length, 0));
      return SUCCESS;
    },
    fd_fdstat_get(fd, at) {
      const entry = open.get(fd)?.entry;
      if (!entry) return EBADF;
      memory.put64(at, BigInt(entry.type));
      memory.bytes(at + 8, 16).fill(0xff); // all rights; the calls refuse by themselves
      return SUCCESS;
    },
    fd_filestat_get: (fd, at) => putStatus(memory, open.get(fd)?.entry, at, EBADF),
    fd_close: (fd) => (open.delete(fd) ? SUCCESS : EBADF),
    fd_seek: () => ESPIPE,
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
function run({ module, words, input, files }) {
  const memory = new Memory(), stdout = new Output(), stderr = new Output();
  const stream = { entry: entryOf(0, UNKNOWN), unread: new Uint8Array() };
  /** @type {Descriptor[]} */
  const first = [
    { ...stream, unread: input }, { ...stream, output: stdout }, { ...stream, output: stderr }, { ...stream, entry: folderOf(files) },
  ];
  const open = new Map(first.entries());
  const calls = {
    ...Object.fromEntries(WebAssembly.Module.imports(module).map(({ name }) => [name, () => ENOSYS])),
    ...stringCalls(memory, "args", words),
    ...stringCalls(memory, "environ", []),
    ...descriptorCalls(memory, open),
    ...folderCalls(memory, open),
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
