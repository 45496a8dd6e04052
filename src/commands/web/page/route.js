// SPDX-License-Identifier: Apache-2.0
// The view and its parameters are in the fragment of the URL: #/services?node=oak, #/service?key=default/web.
import { redraw } from "./redraw.js";

export const FILTERS = /** @type {const} */ (["q", "namespace", "node", "pool", "state"]);

export const route = { view: "", parameters: new URLSearchParams() };

export function readRoute() {
  const [, view = "", query = ""] = /^#\/([^?]*)\??(.*)$/.exec(location.hash) ?? [];
  route.view = view;
  route.parameters = new URLSearchParams(query);
}

/** @param {string} name */
export const parameter = (name) => route.parameters.get(name) ?? "";

export const filters = () => Object.fromEntries(FILTERS.map((name) => [name, parameter(name)]));

/** @param {string} view @param {Record<string, string>} [parameters] empty ones are left out */
export function link(view, parameters = {}) {
  const query = String(new URLSearchParams(Object.entries(parameters).filter(([, value]) => value)));
  return `#/${view}${query && "?"}${query.replaceAll("%2F", "/").replaceAll("%3A", ":")}`;
}

/** A link that keeps the present filters. @param {string} view @param {Record<string, string>} [changes] */
export const filteredLink = (view, changes) => link(view, { ...filters(), ...changes });

/** Adds no entry to the browser's history. @param {Record<string, string>} changes */
export function setFilters(changes) {
  history.replaceState(history.state, "", filteredLink(route.view, changes));
  readRoute();
  redraw();
}
