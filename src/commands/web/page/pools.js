// SPDX-License-Identifier: Apache-2.0
// Pools: a bar of their use, and a cell for each address. A long run of free addresses is one cell.
import { h } from "./dom.js";
import { filteredRows, isFiltered, searched } from "./filter.js";
import { count, names, number } from "./format.js";
import { capped, heading, serviceLinks, table, unconfigured } from "./parts.js";
import { filteredLink, link, parameter } from "./route.js";
import { store } from "./store.js";

/** @typedef {import("./documents.js").Pool} Pool */
/** @typedef {import("./documents.js").Span} Span */
/** @typedef {(span: Span) => boolean} Test */

const USES = /** @type {const} */ (["used", "reserved", "kept", "free"]);
const LETTERS = { used: "", reserved: "R", kept: "K", node: "N", avoided: "×", free: "" };
const WORDS = { used: "used by", reserved: "reserved for", kept: "kept for", node: "node IP", avoided: "avoided", free: "free" };
const MAX_RUN = 16;

/** The last byte or group of an address. @param {string} address @param {number} [offset] */
function ending(address, offset = 0) {
  const [separator, base] = address.includes(":") ? [":", 16] : [".", 10];
  const value = parseInt(address.slice(address.lastIndexOf(separator) + 1) || "0", base) + offset;
  return (value % (base === 16 ? 0x10000 : 0x100)).toString(base);
}

/** @param {Span} span */
function freeCells({ first, last, count: n = 1 }) {
  const text = `${first}${last ? ` to ${last}` : ""}: free`;
  const cell = (/** @type {string} */ label) => h("span.cell.free", { "aria-hidden": "true", title: text }, label);
  const cells = n > MAX_RUN ? cell(`${number(n)} free`) : Array.from({ length: n }, (_, i) => cell(ending(first, i)));
  return [h("span.unseen", null, text), cells];
}

/** @param {Span} span @param {boolean} isFirstLink */
function takenCell({ first, use, services = [] }, isFirstLink) {
  const key = services.find((each) => store.byKey.has(each));
  const failure = use === "used" && ["broken", "degraded"].find((state) => services.some((each) => store.byKey.get(each)?.state === state));
  const text = `${first}: ${WORDS[use]} ${names(services)}`.trim() + (failure ? `, ${failure}` : "");
  const role = key ? { href: link("service", { key }), tabindex: !isFirstLink && -1 } : { role: "img" };
  return h(`${key ? "a" : "span"}.cell.${use}${failure ? ".bad" : ""}`, { ...role, "aria-label": first, "aria-description": text },
    (failure || LETTERS[use]) && h("b", null, failure ? "!" : LETTERS[use]), ending(first));
}

/** A range that follows a prefix has only host parts in its text. @param {Pool["ranges"][number]} whole */
function rangeFacts({ text, spans }) {
  const free = spans.reduce((sum, span) => sum + (span.use === "free" ? span.count ?? 1 : 0), 0);
  return `${text.startsWith("::") && spans[0] ? `from ${spans[0].first}, ` : ""}${number(free)} free`;
}

/** @param {string} name @param {Pool["ranges"][number]} whole @param {Span[]} spans those that match @param {number} limit */
function range(name, whole, spans, limit) {
  const { text } = whole;
  const [shown, more] = capped(`${name} ${text}`, spans, limit);
  const firstLink = shown.find((span) => span.services?.some((key) => store.byKey.has(key)));
  return h("div.range", { key: text }, h("code", null, text, ` (${rangeFacts(whole)})`),
    h("div.cells.group", null, shown.map((span) => (span.use === "free" ? freeCells(span) : takenCell(span, span === firstLink)))), more);
}

/** The IPs of a node pool. @param {{ whole: Pool["ranges"][number], spans: Span[] }[]} nodes */
const nodeTable = (nodes) => table(["Node", "IP", "Services"], nodes.flatMap(({ whole, spans }) => spans.map(({ first, services }) =>
  ({ cells: [whole.text, h("code", null, first), services ? serviceLinks(services) : "none"] }))));

/** @param {Pool} pool @param {Test} test @param {number} limit */
function card(pool, test, limit) {
  const name = `pool ${limit} ${pool.name}`;
  const matching = pool.ranges.map((whole) => ({ whole, spans: whole.spans.filter(test) })).filter(({ spans }) => spans.length > 0);
  const [ranges, more] = capped(name, matching, pool.fromNodes === undefined ? 4 : Math.ceil(limit / 12));
  const nodes = pool.fromNodes !== undefined && `the IPs of ${pool.fromNodes ? `the nodes with ${pool.fromNodes}` : "all nodes"}`;
  const facts = [nodes || names(pool.advertisements) || "no advertisement", ...(pool.autoAssign ? [] : ["autoAssign: false"])];
  return h("div.card.pool", { key: pool.name, "data-pool": pool.name },
    h("div.title", null, h("a", { href: link("services", { pool: pool.name }) }, pool.name),
      !nodes && h("span", null, `${number(pool.used)} of ${count(pool.total, "address", "addresses")} used`)),
    h("p.facts", null, facts.join(" · ")),
    !nodes && h("div.bar", null, USES.map((use) => pool[use] > 0 &&
      h(`span.${use}`, { style: { flexGrow: (100 * pool[use]) / pool.total } }))),
    !nodes && h("ul.legend", null, USES.map((use) => (pool[use] > 0 || use === "free") &&
      h("li", null, h(`span.cell.${use}`, { "aria-hidden": "true" }, LETTERS[use]), `${number(pool[use])} ${use}`))),
    nodes ? ranges.length > 0 && nodeTable(ranges)
      : ranges.map(({ whole, spans }) => range(name, whole, spans, Math.ceil(limit / Math.min(4, ranges.length)))), more);
}

/** An address as a string that sorts in numeric order within its family; "" for any other text. @param {string} text */
function sortable(text) {
  if (/^(\d{1,3}\.){3}\d{1,3}$/.test(text)) return `4${text.split(".").map((byte) => byte.padStart(3, "0")).join("")}`;
  const [head = [], tail] = text.split("::").map((half) => half.split(":").filter(Boolean));
  const groups = tail ? [...head, ...Array(Math.max(0, 8 - head.length - tail.length)).fill("0"), ...tail] : head;
  return groups.length === 8 ? `6${groups.map((group) => group.padStart(4, "0")).join("")}` : "";
}

/** Which spans pass the filters, or null for all. The search alone also finds addresses that no Service uses. @returns {Test | null} */
function spanTest() {
  const isByRow = ["namespace", "node", "state"].some(parameter);
  const text = searched();
  if (!isByRow && !text) return null;
  const keys = new Set(filteredRows().map((row) => row.key));
  const address = sortable(text);
  return ({ first, last, services = [] }) => services.some((key) => keys.has(key)) || (!isByRow &&
    (last ? sortable(first) <= address && address <= sortable(last) : [first, ...services].some((each) => each.includes(text))));
}

/** @param {1 | 2} level 1 as a view of its own, 2 in the overview */
export function poolsSection(level) {
  const test = spanTest();
  const all = store.pools.filter(({ name, ranges }) =>
    [name, ""].includes(parameter("pool")) && (!test || ranges.some(({ spans }) => spans.some(test))));
  const [shown, more] = capped(`pools ${level}`, all, level === 1 ? 24 : 4);
  const limit = level === 2 ? 48 : shown.length > 4 ? 64 : 512;
  return h("section", null, heading(level, "Pools"),
    all.length === 0 && unconfigured(isFiltered() ? "No pool matches." : "There is no IPAddressPool."),
    h("div.cards", null, shown.map((pool) => card(pool, test ?? (() => true), limit))),
    level === 1 ? more : more && h("a.more", { href: filteredLink("pools") }, `All ${count(all.length, "pool")}`));
}
