// SPDX-License-Identifier: Apache-2.0
// The history of a Service: a time axis with a lane for each node, and the same changes as a list.
import { h } from "./dom.js";
import { time } from "./format.js";
import { capped, empty, heading, prose } from "./parts.js";
import { store } from "./store.js";

/** @typedef {import("./documents.js").Change} Change */
/** @typedef {import("./documents.js").Lane} Lane */

const PROTOCOLS = { layer2: "Layer 2", bgp: "BGP", "": "" };
const MAX_LANES = 10;

/** @param {Change} change */
function sentence({ event, protocol, addresses, from, to, text }) {
  const what = `${addresses.join(", ")} by ${PROTOCOLS[protocol]}`;
  if (event === "asked") return `Probe of ${addresses.join(", ")}: ${text}`;
  if (event === "kept") return `${from} no longer received ${addresses.join(", ")}: ${text}`;
  const head = event === "began" ? `${to} started announcing ${what}${from && `, after ${from}`}` : `${from} stopped announcing ${what}`;
  return head + (event === "ended" && to ? `, replaced by ${to}` : "") + (text && `: ${text}`);
}

/** @param {Change[]} changes @param {Lane[]} lanes */
function axis(changes, lanes) {
  const times = changes.flatMap((change) => [change.timeMs, change.fromSinceMs || change.timeMs]);
  const endMs = Math.max(Date.now(), ...times);
  const startMs = endMs - Math.max(10_000, 1.1 * (endMs - Math.min(...times)));
  const percent = (/** @type {number} */ ms) => `${(100 * ms) / (endMs - startMs)}%`;
  return h("div.axis", { "aria-hidden": "true" },
    lanes.slice(-MAX_LANES).map(({ name, bars, marks }) => [h("span", null, name), h("div.lane", null,
      bars.map(({ fromMs, toMs = endMs }) =>
        h("span", { style: { left: percent((fromMs || startMs) - startMs), width: percent(toMs - (fromMs || startMs)) } })),
      marks.map((change) => h("i", { style: { left: percent(change.timeMs - startMs) }, title: sentence(change) })))]),
    h("div.ticks", null, [time(startMs), time((startMs + endMs) / 2), "now"].map((text) => h("span", null, text))));
}

/** @param {string} key @param {Change[]} changes oldest first @param {Lane[]} lanes */
export function historySection(key, changes, lanes) {
  const [shown, more] = capped(`history ${key}`, [...changes].reverse(), 8);
  const [namespace, name] = key.split(/[/#]/);
  const events = store.source?.kind === "cluster" && prose(`For Events, run \`kubectl -n ${namespace} describe service ${name}\``);
  return h("section.history", null, heading(2, "History", h("span.hint", null, events)),
    changes.length === 0 ? empty("No speaker reports a change.") : h("div.card", null, axis(changes, lanes),
      h("ol.changes", null, shown.map((change) =>
        h("li", null, h("time", null, time(change.timeMs)), h("span", null, prose(sentence(change)))))),
      more));
}
