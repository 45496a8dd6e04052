// SPDX-License-Identifier: Apache-2.0
// Who has an IP, in words: for a cell of a pool, and for the IP that is searched for.
import { h } from "./dom.js";
import { names } from "./format.js";
import { isBuggy, overlaps, parseIp } from "./ip.js";
import { notice, serviceLinks } from "./parts.js";
import { hasPort, search } from "./search.js";
import { isPrediction, store } from "./store.js";

/** @typedef {import("./documents.js").Row} Row */

export const USE_WORDS = {
  used: "used by", requested: "requested by", reserved: "reserved for", kept: "kept for", node: "node IP", avoided: "avoided", free: "free",
};

/** The use of an IP of a free span. @param {import("./documents.js").Pool} pool @param {import("./ip.js").Ip} ip */
export const freeUse = (pool, ip) => (pool.avoidBuggyIPs && isBuggy(ip) ? "avoided" : "free");

/** @param {import("./ip.js").Target} target a single IP that no Service uses */
function unused(target) {
  const none = `No Service ${isPrediction() ? "would use" : "uses"} this IP.`;
  const node = store.nodes.find(({ addresses }) => addresses?.some((address) => parseIp(address) === target.ip));
  if (node) return `${none} It belongs to node ${node.name}.`;
  for (const pool of store.pools) {
    const span = pool.ranges.flatMap(({ spans }) => spans)
      .find(({ first, last = first }) => overlaps(target, parseIp(first), parseIp(last)));
    if (!span) continue;
    const use = span.use === "free" ? freeUse(pool, target.ip) : span.use;
    const state = `${span.services?.length ? `${USE_WORDS[use]} ${names(span.services)}` : use} in pool ${pool.name}`;
    return use === "requested" ? `This IP is ${state}.` : `${none} It is ${state}.`;
  }
  return store.source?.hasFaults ? none : `${none} It is in no pool.`;
}

/** @param {Row[]} exact the Services that have the IP */
export function holderNotice(exact) {
  const { target } = search();
  const [first] = exact;
  if (!target || (!first && target.first !== target.last)) return null;
  const address = first?.addresses.find((each) => parseIp(each) === target.ip);
  return h("div.holder", null, first
    ? notice("plain", "note", `${address} ${isPrediction() ? "would be" : "is"} used by `, serviceLinks(exact.map((row) => row.key)),
      hasPort(first) ? `. Press Enter to open ${exact.length > 1 ? first.key : "it"}.` : ". No Service has that port on it.")
    : notice("plain", "note", unused(target)));
}
