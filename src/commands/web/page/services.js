// SPDX-License-Identifier: Apache-2.0
// The list of Services, in pages.
import { h } from "./dom.js";
import { filteredRows, isFiltered } from "./filter.js";
import { count, names, number } from "./format.js";
import { empty, heading, prose, serviceLink, stateBadge, table } from "./parts.js";
import { filteredLink, parameter } from "./route.js";

const PAGE = 100;

/** @param {import("./documents.js").Row} row */
function cells({ key, state, addresses, ports, policy, pool, layer2, bgp, summary }) {
  const announcers = [layer2.length > 0 && `${names(layer2)} by Layer 2`, bgp.length > 0 && `${names(bgp)} by BGP`].filter(Boolean);
  return [
    serviceLink(key), stateBadge(state), addresses.map((address) => h("code.line", null, address)), names(ports), policy, pool,
    [announcers.join("; "), summary && h("span.line.facts", null, prose(summary.cause))],
  ];
}

export function servicesView() {
  const rows = filteredRows();
  const pages = Math.ceil(rows.length / PAGE);
  const page = Math.max(1, Math.min(pages, parseInt(parameter("page"), 10) || 1));
  const turn = (/** @type {number} */ to, /** @type {string} */ text) =>
    to >= 1 && to <= pages && to !== page && h("a", { href: filteredLink("services", { page: String(to) }) }, text);
  const shown = rows.slice((page - 1) * PAGE, page * PAGE).map((row) => ({ key: row.key, cells: cells(row) }));
  return h("section", null, heading(1, "Services", h("span.hint", null, count(rows.length, "Service"))),
    rows.length === 0
      ? empty(isFiltered() ? "No Service matches." : "There is no Service of type LoadBalancer.")
      : h("div.card.services", null, table(["Service", "State", "External IP", "Ports", "Traffic policy", "Pool", "Announced by"], shown)),
    pages > 1 && h("nav.pages", { "aria-label": "Pages" }, turn(1, "First"), turn(page - 1, "Previous"),
      h("span", null, `Page ${number(page)} of ${number(pages)}`), turn(page + 1, "Next"), turn(pages, "Last")));
}
