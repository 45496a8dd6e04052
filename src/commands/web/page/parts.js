// SPDX-License-Identifier: Apache-2.0
// The elements that several views use. A state always has a shape and a word, in addition to its colour.
import { h } from "./dom.js";
import { number } from "./format.js";
import { redraw } from "./redraw.js";
import { keptOverReloads } from "./reload.js";
import { link } from "./route.js";
import { isPrediction, store } from "./store.js";

/** @typedef {import("./documents.js").State} State */
/** @typedef {import("./dom.js").Child} Child */
/** @typedef {keyof typeof SHAPES} Tone */

const SHAPES = {
  good: "M4.7 8.3l2.3 2.3 4.3-4.9",
  bad: "M5.5 5.5l5 5m0-5l-5 5",
  warn: "M8 4.5v4m0 3v0",
  unsure: "M6 6.3a2 2 0 1 1 2 2v.7m0 2.6v0",
  plain: "M4.5 8h7m-3-3l3 3-3 3",
  off: "M5 8h6",
};

/** @type {Record<State, Tone>} */
export const STATE_TONES = {
  broken: "bad", degraded: "warn", pending: "warn", unknown: "unsure", untested: "plain", idle: "off", healthy: "good",
};

/** @type {Record<State, string>} */
export const MEANINGS = {
  broken: "It is not announced, or does not respond.",
  degraded: "Some connections fail.",
  pending: "It has no IP.",
  unknown: "The manifests have errors, or an RBAC permission is missing.",
  untested: "No probe has shown whether it responds.",
  idle: "It is scaled to zero.",
  healthy: "It responds to probes from another node.",
};

/** @param {State} state */
export const stateWord = (state) => (state === "untested" && isPrediction() ? "would be announced" : state);

/** Shows text between backticks as code. @param {Child} text */
export const prose = (text) =>
  (typeof text === "string" ? text.split(/`([^`]+)`/).map((part, i) => (i % 2 ? h("code.command", null, part) : part)) : text);

/** @param {Tone} tone @param {string} [label] for screen readers, unless a word stands beside it */
export function icon(tone, label) {
  const role = label ? { role: "img", "aria-label": label } : { "aria-hidden": "true" };
  return h(`svg.icon.${tone}`, { viewBox: "0 0 16 16", ...role }, h("path", { d: SHAPES[tone] }));
}

/** @param {Tone} tone @param {string} word */
export const badge = (tone, word) => h(`span.badge.${tone}`, null, icon(tone), word);

/** @param {State} state */
export const stateBadge = (state) => h("span", { title: MEANINGS[state] }, badge(STATE_TONES[state], stateWord(state)));

/** @param {string} key */
export const serviceLink = (key) => h("a", { href: link("service", { key }) }, key);

/** @param {string[]} keys */
export const serviceLinks = (keys) =>
  [keys.slice(0, 8).map((key, i) => [i > 0 && ", ", serviceLink(key)]), keys.length > 8 && ` and ${number(keys.length - 8)} more`];

/** @param {Tone} tone @param {string} label @param {Child[]} content */
export const notice = (tone, label, ...content) => h(`div.notice.${tone}`, null, icon(tone, label), h("div", null, content.map(prose)));

/** One line of a verdict. @param {string} label @param {string} [text] */
export const labelled = (label, text) => text && h("p", null, h("b", null, `${label}: `), prose(text));

/** @param {string} text */
export const empty = (text) => h("p.empty", null, text);

/** In place of pools or peers. @param {string} text */
export const unconfigured = (text) => empty(store.source?.hasFaults ? "Not shown while the configuration has errors." : text);

/** The heading of a view takes the focus when the view is opened. @param {1 | 2} level @param {Child} title @param {Child[]} beside */
export function heading(level, title, ...beside) {
  return h("div.heading", null, h(`h${level}`, { tabindex: level === 1 && -1 }, title), beside);
}

/**
 * On a narrow screen each row becomes a block, in which a cell shows the title of its column.
 * @param {string[]} titles @param {{ key?: string, cells: Child[] }[]} rows
 */
export function table(titles, rows) {
  return h("table", null,
    h("thead", null, h("tr", null, titles.map((title) => h("th", { scope: "col" }, title)))),
    h("tbody", null, rows.map(({ key, cells }) =>
      h("tr", { key }, cells.map((cell, i) => h("td", { "data-title": titles[i] }, cell))))));
}

/** @type {Map<string, number>} */
const limits = new Map(keptOverReloads("limits", () => [...limits]));

/**
 * The beginning of a list, and a button that doubles it.
 * @template T
 * @param {string} name identifies the list @param {T[]} list @param {number} first
 * @returns {[T[], Child]}
 */
export function capped(name, list, first) {
  const limit = limits.get(name) ?? first;
  const onclick = (/** @type {Event} */ event) => {
    limits.set(name, 2 * limit);
    redraw();
    if (2 * limit < list.length) return;
    // The button is about to disappear; the focus stays in its part of the page.
    const parent = /** @type {HTMLElement} */ (/** @type {HTMLElement} */ (event.currentTarget).parentElement);
    parent.tabIndex = -1;
    parent.focus({ preventScroll: true });
  };
  return [list.slice(0, limit), list.length > limit && h("button.more", { onclick }, `Show more (${number(list.length - limit)} left)`)];
}
