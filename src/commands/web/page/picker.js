// SPDX-License-Identifier: Apache-2.0
// A form that takes manifests: pasted, chosen, or dropped as files and folders.
import { backend } from "./backend.js";
import { h } from "./dom.js";
import { count, message } from "./format.js";
import { MAX_BYTES, TOO_LARGE } from "./framing.js";
import { capped, notice } from "./parts.js";
import { redraw } from "./redraw.js";
import { keptOverReloads } from "./reload.js";

/** @typedef {import("./documents.js").InputFile} InputFile */
/** @typedef {[name: string, file: File]} Named */

export const PASTED = "pasted.yaml";

/** Of a folder, only manifests that are not hidden. @param {FileSystemEntry} entry @returns {Promise<Named[]>} */
async function filesBelow(entry) {
  if (entry.isFile) {
    return [[entry.fullPath.slice(1), await new Promise((...ends) => /** @type {FileSystemFileEntry} */ (entry).file(...ends))]];
  }
  const reader = /** @type {FileSystemDirectoryEntry} */ (entry).createReader();
  const found = [];
  for (;;) {
    /** @type {FileSystemEntry[]} */
    const entries = await new Promise((...ends) => reader.readEntries(...ends));
    if (entries.length === 0) return found;
    for (const inner of entries) {
      if (!inner.name.startsWith(".") && (inner.isDirectory || /\.(ya?ml|json)$/.test(inner.name))) found.push(...await filesBelow(inner));
    }
  }
}

/** @param {DataTransfer} transfer @returns {Promise<Named[]>} */
async function dropped(transfer) {
  const lists = [...transfer.items].map((item) => {
    const [entry, file] = [item.webkitGetAsEntry(), item.getAsFile()];
    return entry?.isDirectory ? filesBelow(entry) : file ? [/** @type {Named} */ ([file.name, file])] : [];
  });
  return (await Promise.all(lists)).flat();
}

export class Picker {
  text = "";
  /** @type {Map<string, Uint8Array>} */
  files = new Map();
  error = "";
  isBusy = false;
  /** Whether the input has changed since it was submitted. */
  isEdited = false;

  /** @param {string} verb of the button @param {(files: InputFile[]) => Promise<void>} action */
  constructor(verb, action) {
    this.verb = verb;
    this.action = action;
  }

  /** Files are too large for the browser's storage. */
  keepTextOverReloads() {
    this.text = keptOverReloads(this.verb, () => this.text) ?? "";
    const lost = keptOverReloads(`${this.verb} files`, () => this.files.size);
    if (lost) this.error = `The reload has discarded ${count(lost, "file")}. Drop or choose ${lost > 1 ? "them" : "it"} again.`;
  }

  /** Submits after adding files; one of the same name is replaced. @param {Named[] | Promise<Named[]>} [added] */
  async submit(added = []) {
    if (this.isBusy) return;
    Object.assign(this, { isBusy: true, error: "" });
    redraw();
    try {
      const named = await added;
      if (named.length > 0 && this.text === backend.example) this.text = "";
      if (named.reduce((sum, [, file]) => sum + file.size, 0) > MAX_BYTES) throw new Error(TOO_LARGE);
      for (const [name, file] of named) this.files.set(name, new Uint8Array(await file.arrayBuffer()));
      const files = [...this.files].map(([name, bytes]) => ({ name, bytes })).sort((a, b) => (a.name < b.name ? -1 : 1));
      if (this.text.trim()) files.push({ name: PASTED, bytes: new TextEncoder().encode(this.text) });
      if (files.length === 0) throw new Error("Paste a manifest, or choose a file.");
      this.isEdited = false;
      await this.action(files);
    } catch (error) {
      this.error = message(error);
    }
    this.isBusy = false;
    redraw();
  }

  /** @param {DataTransfer} transfer */
  drop(transfer) {
    this.submit(dropped(transfer));
  }

  /** @param {() => unknown} change */
  edit(change) {
    change();
    this.isEdited = true;
    redraw();
  }

  fileList() {
    const [shown, more] = capped(`files ${this.verb}`, [...this.files.keys()], 8);
    const button = (/** @type {string} */ text, /** @type {string} */ label, /** @type {() => unknown} */ change) =>
      h("li", { key: label }, h("button", { "aria-label": label, onclick: () => this.edit(change) }, text));
    return [h("ul.files", null, shown.map((name) => button(`${name} ×`, `Remove ${name}`, () => this.files.delete(name))),
      shown.length > 1 && button(`Remove ${count(this.files.size, "file")}`, "Remove all files", () => this.files.clear())), more];
  }

  view() {
    const oninput = (/** @type {Event} */ event) => this.edit(() => (this.text = /** @type {HTMLTextAreaElement} */ (event.target).value));
    const onkeydown = (/** @type {KeyboardEvent} */ event) => {
      if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) this.submit();
    };
    const onchange = (/** @type {Event} */ event) => {
      const input = /** @type {HTMLInputElement} */ (event.target);
      this.submit([...input.files ?? []].map((file) => [file.name, file]));
      input.value = "";
    };
    return h("div.card.picker", null,
      h("textarea", {
        "aria-label": "Manifests", placeholder: "Paste YAML or JSON here, or drop files or a folder.", spellcheck: "false", wrap: "off",
        value: this.text, oninput, onkeydown,
      }),
      this.fileList(),
      h("div.actions", null,
        h("button.primary", { onclick: () => this.submit() }, this.isBusy ? "Working…" : this.verb),
        h("label.button", null, "Choose files", h("input.unseen", { type: "file", multiple: true, onchange })),
        h("span.hint", null, "Ctrl+Enter submits")),
      h("div", { role: "alert" }, this.error && notice("bad", "error", this.error)));
  }
}
