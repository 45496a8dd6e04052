// SPDX-License-Identifier: Apache-2.0
// Pools: a bar for each IP family, and a cell for each address. A long run of free addresses is one cell.
import { h } from "./dom.js";
import { filteredRows, isFiltered } from "./filter.js";
import { count, names, number } from "./format.js";
import { USE_WORDS, freeUse } from "./holder.js";
import { parseIp } from "./ip.js";
import { capped, heading, serviceLink, serviceLinks, table, unconfigured } from "./parts.js";
import { filteredLink, link, parameter } from "./route.js";
import { matchesIp, matchesName, search } from "./search.js";
import { store } from "./store.js";

/** @typedef {import("./documents.js").Pool} Pool */
/** @typedef {import("./documents.js").Span} Span */
/** @typedef {(span: Span, pool: Pool) => boolean} Test */

/** The mark of each kind of cell, and its meaning in the legend. */
const CELLS = {
  used: ["", "used"], bad: ["!", "its Service is broken or degraded"], requested: ["C", "requested by a chart"],
  reserved: ["R", "reserved"], kept: ["K", "kept"], node: ["N", "node IP"], avoided: ["×", "avoided (avoidBuggyIPs)"], free: ["", "free"],
};
const MAX_RUN = 16;

/** The last byte or group of an address. @param {string} address @param {number} [offset] */
function ending(address, offset = 0) {
  const [separator, base] = address.includes(":") ? [":", 16] : [".", 10];
  const value = parseInt(address.slice(address.lastIndexOf(separator) + 1) || "0", base) + offset;
  return (value % (base === 16 ? 0x10000 : 0x100)).toString(base);
}

/** Whether two addresses differ only in their ending. @param {string} a @param {string} b */
const areNeighbours = (a, b) => a.replace(/\w*$/, "") === b.replace(/\w*$/, "");

/** @param {Span} span @param {Pool} pool */
function freeCells({ first, last = first, count: n = 1 }, pool) {
  const text = `${first}${n > 1 ? ` to ${last}` : ""}: free`;
  const attributes = { "aria-hidden": "true", title: text };
  const cell = (/** @type {unknown} */ _, /** @type {number} */ i) => {
    const use = freeUse(pool, (parseIp(first) ?? 0n) + BigInt(i));
    return h(`span.cell.${use}`, attributes, use !== "free" && h("b", null, CELLS[use][0]), ending(first, i));
  };
  const bounds = areNeighbours(first, last) ? `${ending(first)} – ${ending(last)}` : `${first} – ${last}`;
  return [h("span.unseen", null, text), n > MAX_RUN ? h("span.cell.free.run", attributes, bounds) : Array.from({ length: n }, cell)];
}

/** @param {Span} span @param {boolean} isFirstLink */
function takenCell({ first, use, services = [] }, isFirstLink) {
  const key = services.find((each) => store.byKey.has(each));
  const failure = use === "used" && ["broken", "degraded"].find((state) => services.some((each) => store.byKey.get(each)?.state === state));
  const text = `${first}: ${USE_WORDS[use]} ${names(services)}`.trim() + (failure ? `, ${failure}` : "");
  const role = key ? { href: link("service", { key }), tabindex: !isFirstLink && -1 } : { role: "img" };
  const [mark] = CELLS[failure ? "bad" : use];
  return h(`${key ? "a" : "span"}.cell.${use}${failure ? ".bad" : ""}`, { ...role, "aria-label": first, "aria-description": text },
    mark && h("b", null, mark), ending(first));
}

/**
 * A range that follows a prefix has only host parts in its text.
 * @param {string} name @param {Pool} pool @param {{ whole: Pool["ranges"][number], spans: Span[] }} matching @param {number} limit
 */
function range(name, pool, { whole, spans }, limit) {
  const { text } = whole;
  const [shown, more] = capped(`${name} ${text}`, spans, limit);
  const firstLink = shown.find((span) => span.services?.some((key) => store.byKey.has(key)));
  return h("div.range", { key: text }, h("code", null, text, text.startsWith("::") && ` (from ${whole.spans[0].first})`),
    h("div.cells.group", null, shown.map((span) => (span.use === "free" ? freeCells(span, pool) : takenCell(span, span === firstLink)))),
    more);
}

/** @param {import("./documents.js").Family} family */
function usage({ name, used, free, requested, reserved, kept, node }) {
  const aside = [...Object.entries({ requested, reserved, kept }).map(([use, n]) => n > 0 && `${number(n)} ${use}`),
    node > 0 && count(node, "node IP")];
  const parts = { used, requested, reserved, kept, node, free: free - requested - reserved - kept - node };
  return h("div.family", { key: name },
    h("p", null, h("b", null, name), ` ${number(used)} used, ${number(free)} free`,
      aside.some(Boolean) && h("small", null, ` (including ${aside.filter(Boolean).join(", ")})`)),
    h("div.bar", null, Object.entries(parts).map(([use, n]) =>
      n > 0 && h(`span.${use}`, { style: { flexGrow: (100 * n) / (used + free) } }))));
}

const legend = () => h("ul.legend", { "aria-hidden": "true" }, Object.entries(CELLS).map(([use, [mark, meaning]]) =>
  (use !== "requested" || store.pools.some(({ families }) => families.some(({ requested }) => requested > 0))) &&
  h("li", null, h(`span.cell.${use === "bad" ? "used.bad" : use}`, null, mark), meaning)));

/** The IPs of a node pool. @param {{ whole: Pool["ranges"][number], spans: Span[] }[]} nodes */
const nodeTable = (nodes) => table(["Node", "IP", "Services"], nodes.flatMap(({ whole, spans }) => spans.map(({ first, services }) =>
  ({ cells: [whole.text, h("code", null, first), services ? serviceLinks(services) : "none"] }))));

/** @param {Pool} pool @param {Test} test @param {number} limit */
function card(pool, test, limit) {
  const name = `pool ${limit} ${pool.name}`;
  const matching = pool.ranges.map((whole) => ({ whole, spans: whole.spans.filter((span) => test(span, pool)) }))
    .filter(({ spans }) => spans.length > 0);
  const [ranges, more] = capped(name, matching, pool.fromNodes === undefined ? 4 : Math.ceil(limit / 12));
  const nodes = pool.fromNodes !== undefined && `the IPs of ${pool.fromNodes ? `the nodes with ${pool.fromNodes}` : "all nodes"}`;
  const facts = [nodes || names(pool.advertisements) || "no advertisement", !pool.autoAssign && "autoAssign: false",
    pool.avoidBuggyIPs && "avoidBuggyIPs: true"];
  return h("div.card.pool", { key: pool.name, "data-pool": pool.name },
    h("div.title", null, h("a", { href: link("services", { pool: pool.name }) }, pool.name)),
    h("p.facts", null, facts.filter(Boolean).join(" · ")),
    pool.families.map(usage),
    nodes ? ranges.length > 0 && nodeTable(ranges)
      : ranges.map((each) => range(name, pool, each, Math.ceil(limit / Math.min(4, ranges.length)))), more);
}

/** A Service keeps an IP that has left its pool until the controller takes it away. @param {number} limit */
function strays(limit) {
  if (store.source?.hasFaults) return null;
  const spans = store.pools.flatMap(({ ranges }) => ranges.flatMap((each) => each.spans));
  const pooled = new Set(spans.filter(({ use }) => use === "used").map(({ first }) => first));
  const all = filteredRows().flatMap(({ key, addresses }) => addresses.filter((each) => !pooled.has(each)).map((ip) => ({ key, ip })));
  const [shown, more] = capped(`strays ${limit}`, all, limit);
  return all.length > 0 && h("div.card.strays", null, h("div.title", null, h("b", null, "In no pool")),
    h("p.facts", null, "These IPs are in the status of a Service, but no pool has them."),
    table(["IP", "Service"], shown.map(({ key, ip }) => ({ cells: [h("code", null, ip), serviceLink(key)] }))), more);
}

/** Which spans pass the filters, or null for all. The search alone also finds addresses that no Service uses. @returns {Test | null} */
function spanTest() {
  const isByRow = ["namespace", "node", "state"].some(parameter);
  if (!isByRow && !search().text) return null;
  const keys = new Set(filteredRows().map((row) => row.key));
  return ({ first, last, services = [] }, pool) => (!isByRow || services.some((key) => keys.has(key))) &&
    (matchesIp(first, last) || [pool.name, ...services].some(matchesName));
}

/** @param {1 | 2} level 1 as a view of its own, 2 in the overview */
export function poolsSection(level) {
  const test = spanTest();
  const all = store.pools.filter((pool) =>
    [pool.name, ""].includes(parameter("pool")) && (!test || pool.ranges.some(({ spans }) => spans.some((span) => test(span, pool)))));
  const [shown, more] = capped(`pools ${level}`, all, level === 1 ? 24 : 4);
  const limit = level === 2 ? 48 : shown.length > 4 ? 64 : 512;
  return h("section.pools", null, heading(level, "Pools"),
    all.length === 0 && unconfigured(isFiltered() ? "No pool matches." : "There is no IPAddressPool."),
    h("div.cards", null, shown.map((pool) => card(pool, test ?? (() => true), limit)), strays(level === 1 ? 24 : 4)),
    level === 1 ? more : more && h("a.more", { href: filteredLink("pools") }, `All ${count(all.length, "pool")}`),
    shown.some((pool) => pool.families.length > 0) && legend());
}
