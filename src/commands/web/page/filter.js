// SPDX-License-Identifier: Apache-2.0
// The search and the filters: their controls, and the rows that pass.
import { h } from "./dom.js";
import { holderNotice } from "./holder.js";
import { STATE_TONES } from "./parts.js";
import { FILTERS, filters, link, parameter, setFilters } from "./route.js";
import { exactRows, hasPort, matchesRow, search } from "./search.js";
import { store } from "./store.js";

/** @typedef {import("./documents.js").Row} Row */

const MAX_OPTIONS = 500; // the search finds the others

/** @type {{ all: Row[], filter: string, rows: Row[], exact: Row[], namespaces: string[] }} */
let cache = { all: [], filter: "", rows: [], exact: [], namespaces: [] };

export const isFiltered = () => FILTERS.some(parameter);

/** @param {Row} row */
export const needsAttention = (row) => ["broken", "degraded", "pending"].includes(row.state);

function refresh() {
  const filter = JSON.stringify(filters());
  if (cache.all === store.rows && cache.filter === filter) return cache;
  const { namespace, node, pool, state } = filters();
  const exact = exactRows();
  const found = search().text ? [...new Set([...exact, ...store.rows.filter(matchesRow)])] : store.rows;
  const rows = found.filter((row) =>
    (!namespace || row.key.startsWith(`${namespace}/`)) &&
    (!node || nodesOf(row).includes(node)) &&
    (!pool || row.pool === pool) &&
    (!state || row.state === state || (state === "attention" && needsAttention(row))));
  const namespaces = [...new Set(store.rows.map((row) => row.key.slice(0, row.key.indexOf("/"))))];
  cache = { all: store.rows, filter, rows, exact, namespaces };
  return cache;
}

/** Exact matches of the search are first. It is the same array until rows or filters change. */
export const filteredRows = () => refresh().rows;

/** Those that concern a Service that passes. @param {import("./store.js").Move[]} moves */
export function filteredMoves(moves) {
  const keys = new Set(moves.length > 0 ? filteredRows().map((row) => row.key) : []);
  return moves.filter(({ key }) => keys.has(key));
}

/** @param {string} name */
const setter = (name) => (/** @type {Event} */ event) => setFilters({ [name]: /** @type {HTMLInputElement} */ (event.target).value });

/** @param {string} name @param {string[]} choices */
function select(name, choices) {
  const value = parameter(name);
  const options = [...new Set(["", ...choices.slice(0, MAX_OPTIONS), value])];
  const text = (/** @type {string} */ choice) => (name === "state" && choice === "attention" ? "needs attention" : choice);
  return h(value ? "select.set" : "select", { name, "aria-label": `Filter by ${name}`, value, onchange: setter(name) },
    options.map((choice) => h("option", { key: choice, value: choice }, text(choice) || `All ${name}s`)));
}

/** @param {Event} event */
function clear(event) {
  setFilters(Object.fromEntries(FILTERS.map((name) => [name, ""])));
  /** @type {HTMLElement} */ (event.currentTarget).parentElement?.querySelector("input")?.focus();
}

/** Enter opens the holder of an IP, or else the only Service that matches exactly or at all. @param {KeyboardEvent} event */
function openMatch(event) {
  if (event.key !== "Enter" || event.isComposing || !isFiltered()) return;
  const { rows, exact } = refresh();
  const named = exact.filter((row) => rows.includes(row));
  const row = (search().target && exact[0]) || [named, rows].find((list) => list.length === 1)?.[0];
  if (row && hasPort(row)) location.hash = link("service", { key: row.key });
}

export function filterBar() {
  return [h("div.filters", { role: "search" },
    h("input", {
      type: "search", name: "q", placeholder: "Search by name or IP  ( / )", "aria-label": "Search by name or IP",
      autocomplete: "off", spellcheck: "false", value: parameter("q"), oninput: setter("q"), onkeydown: openMatch,
    }),
    select("namespace", refresh().namespaces),
    select("node", store.nodes.map((node) => node.name)),
    select("pool", store.pools.map((pool) => pool.name)),
    select("state", ["attention", ...Object.keys(STATE_TONES)]),
    isFiltered() && h("button", { onclick: clear }, "Clear")),
  holderNotice(refresh().exact)];
}

/** The nodes at which the traffic of a Service arrives. @param {import("./documents.js").Row} row */
export const nodesOf = ({ layer2, bgp, hosts }) => hosts ?? [...layer2, ...bgp.filter((node) => !layer2.includes(node))];
