// SPDX-License-Identifier: Apache-2.0
// The history of a Service: a time axis with a lane for each node, and the same changes as a list.
import { h } from "./dom.js";
import { time } from "./format.js";
import { capped, empty, heading, prose } from "./parts.js";
import { store } from "./store.js";

/** @typedef {import("./documents.js").Change} Change */
/** @typedef {{ bars: { fromMs: number, toMs?: number }[], marks: Change[] }} Lane */

const PROTOCOLS = { layer2: "Layer 2", bgp: "BGP", "": "" };
const MAX_LANES = 10;

/** @param {Change} change */
function sentence({ event, protocol, addresses, from, to, text }) {
  const what = `${addresses.join(", ")} by ${PROTOCOLS[protocol]}`;
  if (event === "asked") return `Probe of ${addresses.join(", ")}: ${text}`;
  const head = event === "began" ? `${to} started announcing ${what}${from && `, after ${from}`}` : `${from} stopped announcing ${what}`;
  return head + (event === "ended" && to ? `, replaced by ${to}` : "") + (text && `: ${text}`);
}

/** A bar whose beginning is not in the history starts with the axis. @param {Change[]} changes @param {number} startMs */
function lanesOf(changes, startMs) {
  /** @type {Map<string, Lane>} */
  const lanes = new Map();
  const lane = (/** @type {string} */ name) => lanes.get(name) ?? /** @type {Lane} */ (lanes.set(name, { bars: [], marks: [] }).get(name));
  for (const change of changes) {
    const { event, protocol, from, to, timeMs } = change;
    const barsOf = (/** @type {string} */ node) => lane(`${node} · ${PROTOCOLS[protocol]}`).bars;
    if (event === "asked") {
      lane("probes").marks.push(change);
      continue;
    }
    // A node that has failed reports no end; its successor names it.
    if (from && (event === "ended" || protocol === "layer2")) {
      const last = barsOf(from).at(-1);
      if (last) last.toMs ??= timeMs;
      else barsOf(from).push({ fromMs: startMs, toMs: timeMs });
    }
    if (event === "began" && barsOf(to).every((bar) => bar.toMs)) barsOf(to).push({ fromMs: timeMs });
  }
  return [...lanes].slice(-MAX_LANES);
}

/** @param {Change[]} changes */
function axis(changes) {
  const times = changes.map((change) => change.timeMs);
  const endMs = Math.max(Date.now(), ...times);
  const startMs = endMs - Math.max(10_000, 1.1 * (endMs - Math.min(...times)));
  const percent = (/** @type {number} */ ms) => `${(100 * ms) / (endMs - startMs)}%`;
  return h("div.axis", { "aria-hidden": "true" },
    lanesOf(changes, startMs).map(([name, { bars, marks }]) => [h("span", null, name), h("div.lane", null,
      bars.map(({ fromMs, toMs = endMs }) => h("span", { style: { left: percent(fromMs - startMs), width: percent(toMs - fromMs) } })),
      marks.map((change) => h("i", { style: { left: percent(change.timeMs - startMs) }, title: sentence(change) })))]),
    h("div.ticks", null, [time(startMs), time((startMs + endMs) / 2), "now"].map((text) => h("span", null, text))));
}

/** @param {string} key @param {Change[]} changes oldest first */
export function historySection(key, changes) {
  const [shown, more] = capped(`history ${key}`, [...changes].reverse(), 8);
  const [namespace, name] = key.split(/[/#]/);
  const events = store.source?.kind === "cluster" && prose(`For Events, run \`kubectl -n ${namespace} describe service ${name}\``);
  return h("section.history", null, heading(2, "History", h("span.hint", null, events)),
    changes.length === 0 ? empty("No speaker reports a change.") : h("div.card", null, axis(changes),
      h("ol.changes", null, shown.map((change) =>
        h("li", null, h("time", null, time(change.timeMs)), h("span", null, prose(sentence(change)))))),
      more));
}
