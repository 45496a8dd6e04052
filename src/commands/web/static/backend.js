// SPDX-License-Identifier: Apache-2.0
//
// The backend of the static page. Each answer is the output of one run of `steellb web` as WebAssembly, with the files as its input.

import { example } from "./example.js";
import { frame } from "./framing.js";

/** @typedef {import("./documents.js").InputFile} InputFile */
/** @typedef {import("./documents.js").Listener} Listener */
/** @typedef {import("./worker.js").Outcome} Outcome */

/** @type {import("./documents.js").Events} */
const WITHOUT_FILES = {
  source: { kind: "files", name: "", version: "", isLoaded: false, hasFaults: false, old: null },
  attention: { items: [], parts: [] },
  nodes: [],
  pools: [],
  peers: [],
  services: { reset: true, put: [], drop: [] },
  ping: {},
  ready: {},
};

/** @param {string} name */
async function download(name) {
  const response = await fetch(new URL(name, import.meta.url));
  if (!response.ok) throw new Error(`${name} has the status ${response.status}`);
  return response.arrayBuffer();
}

/** Adds to the policy of head.html, which lets the page fetch from its own server. No script can take that back. */
function forbidConnections() {
  document.head.append(Object.assign(document.createElement("meta"), {
    httpEquiv: "Content-Security-Policy",
    content: "connect-src 'none'",
  }));
}

/** A worker from a Blob inherits the page's policies. One from a URL would have only those that the server sends. */
async function load() {
  try {
    const [program, script] = await Promise.all([download("steellb.wasm"), download("worker.js")]);
    forbidConnections();
    const module = await WebAssembly.compile(program);
    return { module, worker: new Worker(URL.createObjectURL(new Blob([script], { type: "text/javascript" })), { type: "module" }) };
  } catch (cause) {
    throw new Error(`SteelLB cannot be loaded: ${cause instanceof Error ? cause.message : cause}. Reload the page.`, { cause });
  }
}

const loaded = load();
/** @type {InputFile[]} */
let present = [];
/** @type {Listener} */
let listener = () => {};
/** @type {Promise<unknown>} */
let queue = Promise.resolve();

/**
 * Does one thing at a time, so that a question is about the files that were opened before it.
 * @template T @param {() => Promise<T>} work
 */
function inTurn(work) {
  const result = queue.then(work);
  queue = result.catch(() => {}); // the caller gets the error
  return result;
}

/**
 * The output of `steellb web WORDS`. Only within inTurn().
 * @param {string[]} words @param {InputFile[]} files are also in the module's folder @param {InputFile[]} [change]
 */
async function run(words, files, change = []) {
  const { module, worker } = await loaded;
  /** @type {Outcome} */
  const outcome = await new Promise((resolve) => {
    worker.onmessage = (event) => resolve(event.data);
    worker.onerror = () => resolve({ failure: "SteelLB does not run in this browser." });
    worker.postMessage({ module, words: ["steellb", "web", ...words], input: frame([...files, ...change]), files });
  });
  if ("failure" in outcome) throw new Error(outcome.failure);
  return outcome.output;
}

/** @param {string} name @param {any} data */
function tell(name, data) {
  listener(/** @type {keyof typeof WITHOUT_FILES} */ (name), data);
}

/** @type {import("./documents.js").Backend} */
export const backend = {
  example,

  connect(newListener, lost) {
    listener = newListener;
    loaded.catch((error) => lost(error.message));
    inTurn(async () => Object.entries(structuredClone(WITHOUT_FILES)).forEach(([name, data]) => tell(name, data)));
  },

  open: (files) => inTurn(async () => {
    const stream = await run(["events"], files);
    present = files;
    // Not `.`, which does not match U+2028 in a string of JSON.
    for (const [, name, data] of stream.matchAll(/event: (\w+)\ndata: ([^\n]*)\n\n/g)) tell(name, JSON.parse(data));
  }),

  service: (key) => inTurn(async () => (present.length > 0 ? JSON.parse(await run(["service", key], present)) : null)),

  whatIf: (files) => inTurn(async () => JSON.parse(await run(["what-if", String(present.length)], present, files))),
};
