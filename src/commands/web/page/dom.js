// SPDX-License-Identifier: Apache-2.0
// Views describe elements with h(), and patch() changes the document to match. Elements that stay keep their focus, scroll position and
// open state. A string always becomes a text node.

/** @typedef {{ tag: string, attributes: Record<string, any>, children: Child[] }} Tree */
/** @typedef {Tree | string | number | false | null | undefined | Children} Child */
/** @typedef {Child[]} Children */

/** @type {WeakMap<Node, { key: string, tree: Tree | string }>} */
const drawn = new WeakMap();

/** Escapes the characters that would reorder the text around them. @param {unknown} text */
export const visible = (text) => String(text).replace(/\p{Bidi_Control}/gu, (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, "0")}`);

/**
 * @param {string} name a tag, with classes: "a.chip.moved"
 * @param {Record<string, any> | null} [attributes] also `key` (identity among siblings), `value`, `style` (an object) and `onEVENT`
 * @param {Children} children
 * @returns {Tree}
 */
export function h(name, attributes, ...children) {
  const [tag = "", ...classes] = name.split(".");
  return { tag, attributes: classes.length ? { class: classes.join(" "), ...attributes } : attributes ?? {}, children };
}

/**
 * A child without a key is identified by its place, in which absent children count.
 * @param {Children} children @param {string} path @param {Map<string, Tree | string>} found
 */
function flatten(children, path, found) {
  children.forEach((child, index) => {
    if (Array.isArray(child)) {
      flatten(child, `${path}${index}.`, found);
    } else if (child && typeof child === "object") {
      const key = `${path}${child.tag} ${child.attributes.key ?? index}`;
      found.set(found.has(key) ? `${key} ${index}` : key, child);
    } else if (child || child === 0) {
      found.set(path + index, String(child));
    }
  });
  return found;
}

/** @param {HTMLElement} element @param {string} name @param {any} value */
function setAttribute(element, name, value) {
  if (name === "style") Object.assign(element.style, value);
  else if (name.startsWith("on")) Reflect.set(element, name, value ?? null);
  else if (value === false || value === undefined) element.removeAttribute(name);
  else if (name !== "key" && name !== "value") element.setAttribute(name, value === true ? "" : visible(value));
}

/** @param {HTMLElement} element @param {Tree} tree @param {Record<string, any>} before */
function update(element, { attributes, children }, before) {
  for (const name in { ...before, ...attributes }) {
    if (attributes[name] !== before[name]) setAttribute(element, name, attributes[name]);
  }
  patchChildren(element, children);
  if ("value" in attributes && Reflect.get(element, "value") !== attributes.value) Reflect.set(element, "value", attributes.value);
}

/** @param {Tree | string} tree */
function create(tree) {
  if (typeof tree === "string") return document.createTextNode("");
  const isSvg = tree.tag === "svg" || tree.tag === "path";
  return isSvg ? document.createElementNS("http://www.w3.org/2000/svg", tree.tag) : document.createElement(tree.tag);
}

/** @param {Element} parent @param {Children} children */
function patchChildren(parent, children) {
  const wanted = flatten(children, "", new Map());
  /** @type {Map<string, Node>} */
  const kept = new Map();
  for (const node of [...parent.childNodes]) {
    const key = drawn.get(node)?.key;
    if (key && wanted.has(key)) kept.set(key, node);
    else node.remove();
  }
  let next = parent.firstChild;
  for (const [key, tree] of wanted) {
    const node = kept.get(key) ?? create(tree);
    const before = drawn.get(node)?.tree;
    if (tree !== before) {
      if (typeof tree === "string") node.nodeValue = visible(tree);
      else update(/** @type {HTMLElement} */ (node), tree, typeof before === "object" ? before.attributes : {});
      drawn.set(node, { key, tree });
    }
    if (node === next) next = next.nextSibling;
    else parent.insertBefore(node, next);
  }
}

/** @param {string} selector of an element that exists */
export function find(selector) {
  return /** @type {HTMLElement} */ (document.querySelector(selector));
}

/**
 * If the focused element is moved, it gets the focus back; if it is removed, another one with the same `data-service` does.
 * @param {string} selector @param {Children} children
 */
export function patch(selector, ...children) {
  const parent = find(selector);
  const focused = /** @type {HTMLElement | null} */ (document.activeElement);
  patchChildren(parent, children);
  if (!focused || focused === document.activeElement) return;
  const heir = focused.isConnected ? focused : find(`[data-service="${CSS.escape(focused.dataset.service ?? " ")}"]`);
  heir?.focus({ preventScroll: true });
}
