// SPDX-License-Identifier: Apache-2.0
// Connects the backend to the store, and draws the header and the view that the URL names.
import { backend } from "./backend.js";
import { find, h, patch, visible } from "./dom.js";
import { filterBar, filteredMoves, filteredRows, isFiltered } from "./filter.js";
import { count, number, time } from "./format.js";
import { manifestsPicker, manifestsView } from "./manifests.js";
import { mapSection } from "./map.js";
import { overview, problemCount } from "./overview.js";
import { badge, empty, heading, notice } from "./parts.js";
import { peersSection } from "./peers.js";
import { drawReadout, watchPointer } from "./pointer.js";
import { poolsSection } from "./pools.js";
import { onRedraw, redraw } from "./redraw.js";
import { keptOverReloads } from "./reload.js";
import { filteredLink, parameter, readRoute, route } from "./route.js";
import { loadService, serviceView } from "./service.js";
import { servicesView } from "./services.js";
import { expireMoves, isPrediction, old, receive, store } from "./store.js";
import { whatIfPicker, whatIfView } from "./what_if.js";

/** @typedef {{ name: string, tab?: string, draw: () => import("./dom.js").Child, hasFilters?: boolean }} View */

/** @type {View} */
const OVERVIEW = { name: "", tab: "Overview", draw: overview, hasFilters: true };
/** @type {View} */
const MANIFESTS = { name: "manifests", tab: "Manifests", draw: manifestsView };
/** @type {View} */
const WAITING = { name: "", draw: () => h("section", null, heading(1, "SteelLB"), empty("Loading…")) };
/** @type {View[]} */
const VIEWS = [
  OVERVIEW,
  { name: "map", tab: "Map", draw: () => mapSection(1), hasFilters: true },
  { name: "services", tab: "Services", draw: servicesView, hasFilters: true },
  { name: "pools", tab: "Pools", draw: () => poolsSection(1), hasFilters: true },
  { name: "peers", tab: "BGP", draw: () => peersSection(1), hasFilters: true },
  { name: "what-if", tab: "What if", draw: whatIfView },
  { name: "service", draw: serviceView },
  ...(backend.open ? [MANIFESTS] : []),
];

/** @type {Map<number, { top: number, selector: string, index: number }>} Where the user has left each entry of the browser's history. */
const places = new Map(keptOverReloads("places", () => [...places.set(entry, currentPlace())]));
let entry = 0;
let hasNavigated = false;
let isMarked = false;

function currentView() {
  if (!store.isLoaded) return backend.open ? MANIFESTS : WAITING;
  return VIEWS.find(({ name }) => name === route.view) ?? OVERVIEW;
}

function sourceBadge() {
  if (old()) return badge("warn", "stale");
  return store.isLoaded && (isPrediction() ? badge("plain", "predicted") : badge("good", "live"));
}

/** @param {View} view @param {number} problems */
function header(view, problems) {
  return [
    h("button.skip", { onclick: () => find("h1").focus() }, "Skip to the content"),
    h("span.brand", { title: store.source?.version }, h("img", { src: "icon.svg", alt: "" }), "SteelLB"),
    store.isLoaded && h("nav", { "aria-label": "Views" }, VIEWS.map((each) => each.tab &&
      h("a", { href: filteredLink(each.name), "aria-current": each === view && "page" }, each.tab,
        each === OVERVIEW && problems > 0 && h("b", null, number(problems), h("span.unseen", null, " problems"))))),
    h("span.origin", null, h("span", { title: store.source?.name }, store.source?.name), sourceBadge()),
  ];
}

/** The scroll position, and the link or search field of the view that has the focus. */
function currentPlace() {
  const focused = document.activeElement;
  const selector = focused?.matches("main a") ? `main a[href="${CSS.escape(focused.getAttribute("href") ?? "")}"]` : ".filters input";
  return { top: scrollY, selector, index: [...document.querySelectorAll(selector)].findIndex((each) => each === focused) };
}

/** A view that is opened anew begins at its heading. */
function restorePlace() {
  const place = places.get(entry);
  const left = /** @type {HTMLElement | undefined} */ (place && document.querySelectorAll(place.selector)[place.index]);
  (left ?? find("h1")).focus({ preventScroll: true });
  scrollTo(0, place?.top ?? 0);
}

function draw() {
  const view = currentView();
  const problems = problemCount();
  const stale = old();
  const title = view.name === "service" ? visible(parameter("key")) : view.tab;
  document.title = `${stale ? "(stale) " : problems ? `(${problems}) ` : ""}${title ? `${title} · ` : ""}SteelLB`;
  document.body.classList.toggle("old", Boolean(stale && store.isLoaded));
  patch("header", header(view, problems));
  patch("#old", stale && notice("warn", "warning",
    store.isLoaded && h("b.line", null, `The data is stale or incomplete since ${time(stale.sinceMs)}`), stale.text));
  patch("main", view.hasFilters && filterBar(), h("div", { key: view.name }, view.draw()));
  drawReadout();
  if (hasNavigated || (store.isLoaded && !isMarked && places.has(entry))) {
    hasNavigated = false;
    restorePlace();
  }
  if (store.isLoaded && !isMarked) {
    isMarked = true;
    setTimeout(() => performance.mark("first-view")); // after this frame is painted
  }
}

function enter() {
  entry = history.state ?? Date.now();
  history.replaceState(entry, "");
  readRoute();
  loadService();
  redraw();
}

/** Tells screen readers. @param {import("./store.js").Move[]} moves */
function announce([move, ...others]) {
  if (!move) return;
  patch("#news", `${move.key} moved from ${move.from} to ${move.to}.`, others.length > 0 && ` ${number(others.length)} more moved.`);
}

/** Files can be dropped anywhere. @param {DragEvent} event */
function drag(event) {
  if (!event.dataTransfer?.types.includes("Files")) return;
  event.preventDefault();
  document.body.classList.toggle("dragging", event.type === "dragover");
  if (event.type !== "drop") return;
  const opens = backend.open && currentView().name !== "what-if";
  location.hash = filteredLink(opens ? "manifests" : "what-if");
  (opens ? manifestsPicker : whatIfPicker).drop(event.dataTransfer);
}

history.scrollRestoration = "manual";
addEventListener("hashchange", () => {
  places.set(entry, currentPlace());
  hasNavigated = true;
  enter();
});
for (const type of /** @type {const} */ (["dragover", "dragleave", "drop"])) addEventListener(type, drag);
for (const type of ["input", "change"]) {
  addEventListener(type, () => isFiltered() && patch("#news", count(filteredRows().length, "Service matches", "Services match")));
}
setInterval(() => {
  expireMoves();
  redraw();
}, 10_000);
onRedraw(draw);
watchPointer();
whatIfPicker.keepTextOverReloads();
enter();
backend.connect((name, content) => {
  const moves = receive(name, content);
  if (!moves) return;
  announce(filteredMoves(moves));
  loadService();
  redraw();
}, (text) => {
  store.lost = text === null ? null : { sinceMs: store.source?.old?.sinceMs ?? Date.now(), text };
  redraw();
});
