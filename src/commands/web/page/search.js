// SPDX-License-Identifier: Apache-2.0
// What the text in the search field matches. An IP is compared by its value, and any other text as a part of names and IPs.
import { overlaps, parseIp, parseTarget } from "./ip.js";
import { parameter } from "./route.js";
import { store } from "./store.js";

/** @typedef {import("./documents.js").Row} Row */

/** @type {{ text: string, target: import("./ip.js").Target | null }} */
let last = { text: "", target: null };

/** The text, and the IP or prefix that it names. */
export function search() {
  const text = parameter("q").trim().toLowerCase();
  if (text !== last.text) last = { text, target: parseTarget(text) };
  return last;
}

/** @param {string} name */
export const matchesName = (name) => !search().target && name.includes(search().text);

/** "2001:db8::" is an IP, but also the beginning of others. @param {string} first @param {string} [end] of a range */
export function matchesIp(first, end = first) {
  const { text, target } = search();
  if (target && overlaps(target, parseIp(first), parseIp(end))) return true;
  return first === end && (!target || text.endsWith("::")) && first.includes(text);
}

/** @param {string} prefix */
export function matchesPrefix(prefix) {
  const { text, target } = search();
  const bounds = target && parseTarget(prefix);
  return target && bounds ? overlaps(target, bounds.first, bounds.last) : prefix.includes(text);
}

/** @param {Row} row */
export const matchesRow = (row) => matchesName(row.key) || matchesName(row.pool) || row.addresses.some((address) => matchesIp(address));

/** True if the search names no port. @param {Row} row */
export function hasPort(row) {
  const wanted = search().target?.port;
  return !wanted || row.ports.some((port) => port.startsWith(wanted));
}

/** The Services that have exactly this IP or name. Of those that share an IP, the one with the port is first. */
export function exactRows() {
  const { text, target } = search();
  if (!target) return text ? store.rows.filter(({ key }) => key === text || key.endsWith(`/${text}`)) : [];
  const holders = store.rows.filter((row) => row.addresses.some((address) => parseIp(address) === target.ip));
  return holders.sort((a, b) => Number(hasPort(b)) - Number(hasPort(a)));
}
