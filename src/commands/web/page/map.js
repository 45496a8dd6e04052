// SPDX-License-Identifier: Apache-2.0
// The map: a column for each node, with the addresses that it announces.
import { h } from "./dom.js";
import { filteredMoves, filteredRows, isFiltered, needsAttention, nodesOf } from "./filter.js";
import { count, names, number, time } from "./format.js";
import { STATE_TONES, badge, capped, empty, heading, icon, serviceLink, stateWord } from "./parts.js";
import { pointedService } from "./pointer.js";
import { filteredLink, link, parameter } from "./route.js";
import { store } from "./store.js";

/** @typedef {import("./documents.js").Row} Row */
/** @typedef {import("./documents.js").Node} ClusterNode */
/** @typedef {{ rows: Row[], total: number }} Share the first rows of a node, of `total` */

/** @type {Record<ClusterNode["state"], [import("./parts.js").Tone, string]>} */
const NODE_STATES = {
  ready: ["good", "ready"], notReady: ["bad", "not ready"], lost: ["bad", "unreachable"], none: ["unsure", "no speaker"],
  down: ["bad", "down"], assumed: ["plain", "assumed ready"],
};
const OVERVIEW = { columns: 12, chips: 96 };
const WHOLE = { columns: 256, chips: 800 };
const MAX_CHIPS = 100; // of one column
const NO_NODE = "";

/** @type {{ rows: Row[], shares: Map<string, Share>, columns: Map<string, { look: string, tree: import("./dom.js").Tree }> }} */
let cache = { rows: [], shares: new Map(), columns: new Map() };

/** By node. Rows that have moved or are broken come first, then those of Layer 2, so that a short column shows them. */
function shares() {
  const rows = filteredRows();
  if (cache.rows === rows) return cache.shares;
  cache = { rows, shares: new Map(), columns: new Map() };
  const add = (/** @type {string} */ node, /** @type {Row} */ row) => {
    let share = cache.shares.get(node);
    if (!share) cache.shares.set(node, (share = { rows: [], total: 0 }));
    if (share.total++ < MAX_CHIPS) share.rows.push(row);
  };
  const rank = (/** @type {Row} */ row) => (store.moves.has(row.key) ? 0 : needsAttention(row) ? 1 : row.layer2.length ? 2 : 3);
  for (const row of [0, 1, 2, 3].flatMap((wanted) => rows.filter((each) => rank(each) === wanted))) {
    const nodes = nodesOf(row);
    for (const node of nodes) add(node, row);
    if (row.addresses.length > 0 && nodes.length === 0) add(NO_NODE, row);
  }
  return cache.shares;
}

/** @param {Row} row */
function describe(row) {
  const standbys = row.standbyCount > 0 ? `Standbys: ${names(row.standbys, row.standbyCount)}.` : "No standby.";
  return `${row.key} ${row.addresses.join(", ")}: ${stateWord(row.state)}.` +
    (row.layer2.length > 0 ? ` Layer 2 by ${names(row.layer2)}. ${standbys}` : "") +
    (row.bgp.length > 0 ? ` BGP by ${names(row.bgp)}.` : "");
}

/** @param {Row} row @param {string} node @param {number} index */
function chip(row, node, index) {
  const move = store.moves.get(row.key);
  const hasMoved = move?.to === node;
  const tone = STATE_TONES[row.state];
  const protocols = [row.layer2.includes(node) && "L2", row.bgp.includes(node) && "BGP"].filter(Boolean).join("+");
  const classes = `${hasMoved ? ".moved" : ""}${row.key === pointedService() ? ".pointed" : ""}`;
  const href = link("service", { key: row.key });
  return h("li", { key: row.key },
    h(`a.chip.${tone}${classes}`, { href, tabindex: index > 0 && -1, "data-service": row.key, "aria-description": describe(row) },
      icon(tone, stateWord(row.state)),
      h("span.addresses", null, (row.hosts ? ["node IP"] : row.addresses).map((address) => h("code", null, address))),
      h("small", null, protocols),
      h("span.name", null, row.key),
      hasMoved && h("span.from", null, `moved from ${move.from}`)));
}

/** A drained node may be switched off, so the drain is its state. @param {ClusterNode} node @returns {typeof NODE_STATES.ready} */
function nodeState({ name, state, isDrained }) {
  if (!isDrained) return NODE_STATES[state];
  return store.rows.some((row) => nodesOf(row).includes(name)) ? ["warn", "draining"] : ["off", "drained"];
}

/** @param {ClusterNode} node @param {Share} share @param {number} limit @param {number} standby its rank, or 0 */
function newColumn(node, { rows, total }, limit, standby) {
  const { name, state, isDrained, details, addresses = [], image } = node;
  const hidden = isDrained && !["ready", "assumed"].includes(state) ? [NODE_STATES[state][1]] : [];
  const amount = isFiltered() ? count(total, "match", "matches") : count(total, "Service");
  const [tone, word] = nodeState(node);
  const rest = { node: name, state: name === NO_NODE ? rows[limit]?.state ?? "broken" : parameter("state") };
  const classes = `${name === NO_NODE || tone === "bad" ? ".out" : ""}${standby ? ".standby" : ""}`;
  return h(`div.card.column${classes}`, { key: name, "data-node": name },
    standby > 0 && h("span.rank", null, `standby ${standby}`),
    h("div.title", null, h("b", null, name || "Not announced"), name !== NO_NODE && badge(tone, word)),
    h("p.facts", { title: image }, [...addresses, amount, ...hidden, ...details].join(" · ")),
    h("ul.group", { "aria-label": name || "Not announced" }, rows.slice(0, limit).map((row, index) => chip(row, name, index))),
    total > limit && h("a.more", { href: filteredLink("services", rest) }, `${number(total - limit)} more`));
}

/** While the pointer moves, most columns remain the same tree, which patch() skips. @param {ClusterNode} node @param {number} limit */
function column(node, limit) {
  const share = shares().get(node.name) ?? { rows: [], total: 0 };
  const pointed = store.byKey.get(pointedService());
  const standby = (pointed?.standbys.indexOf(node.name) ?? -1) + 1;
  const look = `${limit} ${standby} ${pointed ? share.rows.indexOf(pointed) : -1}`;
  const before = cache.columns.get(node.name);
  const tree = before?.look === look ? before.tree : newColumn(node, share, limit, standby);
  cache.columns.set(node.name, { look, tree });
  return tree;
}

/** The nodes that match; if they are too many, those with a fault or a move are first. @param {number} limit */
function columns(limit) {
  const known = new Set(store.nodes.map((node) => node.name));
  const others = [...shares().keys()].filter((name) => !known.has(name)).sort().reverse();
  const all = [...store.nodes, ...others.map((name) => /** @type {ClusterNode} */ ({ name, state: "assumed", details: [] }))];
  if (parameter("node")) return all.filter((node) => node.name === parameter("node"));
  if (all.length <= limit) return all;
  const targets = new Set([...store.moves.values()].map((move) => move.to));
  const rank = (/** @type {ClusterNode} */ { name, state }) =>
    (name === NO_NODE || NODE_STATES[state][0] === "bad" ? 0 : targets.has(name) ? 1 : shares().has(name) ? 2 : 3);
  return all.filter((node) => !isFiltered() || rank(node) < 3).sort((a, b) => rank(a) - rank(b));
}

function moves() {
  const [shown, more] = capped("moves", filteredMoves([...store.moves.values()]).reverse(), 3);
  return h("div.moves", null, h("ul", null, shown.map(({ key, from, to, timeMs }) =>
    h("li", { key }, h("time", null, time(timeMs)), " ", serviceLink(key), ` moved from ${from} to ${to}`))), more);
}

/** @param {1 | 2} level 1 as a view of its own, 2 in the overview */
export function mapSection(level) {
  const size = level === 1 ? WHOLE : OVERVIEW;
  const all = columns(size.columns);
  const [shown, more] = capped(`nodes ${level}`, all, size.columns);
  const limit = Math.max(4, Math.min(level === 1 ? MAX_CHIPS : 8, Math.floor(size.chips / shown.length)));
  return h("section", null,
    heading(level, "Map", h("span.hint", null, "Hover over an IP to see its standby nodes. Arrow keys move within a node.")),
    shown.length === 0 && empty(isFiltered() ? "No node matches." : "There is no node."),
    moves(),
    h("div.map", null, shown.map((node) => column(node, limit))),
    level === 1 ? more : more && h("a.more", { href: filteredLink("map") }, `All ${count(all.length, "node")}`));
}
