// SPDX-License-Identifier: Apache-2.0
// Fetches the documents from `steellb web`.
import { frame } from "./framing.js";

const EVENTS = /** @type {const} */ (["source", "attention", "nodes", "pools", "peers", "services", "ready", "ping"]);
const SILENCE_MS = 6000; // three pings
const RETRY_MS = 1000;
const LOST = "steellb web does not answer. If it has ended, start it again and open the new link.";

/** @param {string} url @param {RequestInit} [options] */
async function request(url, options) {
  try {
    return await fetch(url, options);
  } catch {
    throw new Error(LOST);
  }
}

/** @param {Response} response */
async function documentOf(response) {
  if (response.ok) return response.json();
  throw new Error((await response.text()).trim() || `steellb web answered with status ${response.status}.`);
}

/** @type {import("./documents.js").Backend} */
export const backend = {
  connect(listener, lost) {
    /** @type {EventSource | undefined} */
    let stream;
    let timer = 0;
    let isLost = false;

    function close() {
      stream?.close();
      clearTimeout(timer);
    }

    function fail() {
      close();
      if (!isLost) lost(LOST);
      isLost = true;
      timer = setTimeout(open, RETRY_MS);
    }

    // A hidden tab has no stream, because a browser allows only six connections to one server.
    function open() {
      close();
      if (document.hidden) return;
      timer = setTimeout(fail, SILENCE_MS);
      stream = new EventSource("events");
      stream.onerror = fail;
      for (const name of EVENTS) {
        stream.addEventListener(name, (event) => {
          clearTimeout(timer);
          timer = setTimeout(fail, SILENCE_MS);
          listener(name, JSON.parse(event.data));
          if (isLost && name === "ready") {
            isLost = false;
            lost(null);
          }
        });
      }
    }

    document.addEventListener("visibilitychange", open);
    open();
  },

  async service(key) {
    const response = await request(`service?key=${encodeURIComponent(key)}`);
    return response.status === 404 ? null : documentOf(response);
  },

  async whatIf(files) {
    const headers = { "Content-Type": "application/octet-stream" };
    return documentOf(await request("what-if", { method: "POST", headers, body: frame(files) }));
  },
};
