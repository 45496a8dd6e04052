// SPDX-License-Identifier: Apache-2.0
// The element under the pointer or with the focus, whose description is shown at the bottom of the window; and the keys.
import { find, patch } from "./dom.js";
import { redraw } from "./redraw.js";

/** @type {HTMLElement | null} */
let pointed = null;

/** The key of the Service that is pointed at in the map, or "". */
export const pointedService = () => (pointed?.isConnected && pointed.dataset.service) || "";

export function drawReadout() {
  patch("#readout", pointed?.isConnected && pointed.getAttribute("aria-description"));
}

/** @param {EventTarget | null} target */
const described = (target) => (target instanceof Element ? /** @type {HTMLElement | null} */ (target.closest("[aria-description]")) : null);

/** @param {HTMLElement | null} element */
function point(element) {
  if (element !== pointed && (element?.dataset.service || pointed?.dataset.service)) redraw();
  pointed = element;
  requestAnimationFrame(drawReadout);
}

/** Tab reaches only the first link of a `.group`; the arrow keys reach the others. @param {KeyboardEvent} event */
function moveInGroup(event) {
  const target = /** @type {HTMLAnchorElement} */ (event.target);
  const links = [...target.closest(".group")?.querySelectorAll("a") ?? []];
  const at = links.indexOf(target);
  const to = { ArrowDown: at + 1, ArrowRight: at + 1, ArrowUp: at - 1, ArrowLeft: at - 1, Home: 0, End: links.length - 1 }[event.key];
  if (at < 0 || to === undefined) return;
  event.preventDefault();
  links[to]?.focus();
}

export function watchPointer() {
  document.addEventListener("pointerover", (event) => point(described(event.target) ?? described(document.activeElement)));
  document.addEventListener("focusin", (event) => point(described(event.target)));
  document.addEventListener("focusout", () => point(null));
  document.addEventListener("keydown", (event) => {
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    if (event.key === "Escape") point(null);
    const search = find(".filters input");
    if (event.key === "/" && search && !(/** @type {Element} */ (event.target).matches("input, textarea, select"))) {
      event.preventDefault();
      search.focus();
    }
    moveInGroup(event);
  });
}
