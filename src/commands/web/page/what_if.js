// SPDX-License-Identifier: Apache-2.0
// What if: manifests, and what `steellb plan` says that they would change.
import { backend } from "./backend.js";
import { find, h } from "./dom.js";
import { number, time } from "./format.js";
import { capped, heading, notice, serviceLink, table } from "./parts.js";
import { PASTED, Picker } from "./picker.js";
import { old, store } from "./store.js";

/** @typedef {import("./documents.js").WhatIf} WhatIf */
/** @typedef {import("./documents.js").InputFile} InputFile */
/** @typedef {import("./dom.js").Child} Child */

const STATUSES = /** @type {const} */ ([
  ["good", "No IP in use is affected."],
  ["bad", "The configuration would have errors, or a request could not be met."],
  ["bad", "The manifests cannot be read."],
  ["warn", "An IP would move, be lost, lose its gateway or no longer be announced."],
  ["unsure", "Part of the change was not evaluated."],
]);
const CAVEATS = /** @type {const} */ ({
  corrects: ["unsure", "The change corrects the present errors, which limit the comparison."],
  releases: ["warn", "A Service would stop being a load balancer, and release its IP."],
  ignored: ["unsure", "The input was ignored, because it has no object that SteelLB would use."],
  warns: ["warn", "No IP in use is lost, but the change causes warnings."],
  reroutes: ["good", "Every IP in use stays announced, but nodes or routes change."],
});
const UNSURE = /** @type {const} */ (["unsure", "No disruption was found, but the data is stale or incomplete."]);
const REQUESTS = {
  "gets": "new", "moves": "moves", "loses": "is lost", "unannounced": "is no longer announced", "loses-gateway": "loses its gateway",
};
const LEVELS = /** @type {const} */ ({ fault: "bad", warning: "warn", assumed: "plain" });

/** @type {{ answer: WhatIf, files: InputFile[], timeMs: number, isOld: boolean } | null} */
let result = null;
/** @type {WeakMap<InputFile, string[]>} */
const lines = new WeakMap();

export const whatIfPicker = new Picker("Show what would change", async (files) => {
  result = null;
  result = { answer: await backend.whatIf(files), files, timeMs: Date.now(), isOld: Boolean(old()) };
});

/** @param {number} line */
function selectLine(line) {
  const area = /** @type {HTMLTextAreaElement} */ (find("textarea"));
  const all = area.value.split("\n");
  const start = all.slice(0, line - 1).reduce((sum, text) => sum + text.length + 1, 0);
  area.focus();
  area.setSelectionRange(start, start + (all[line - 1]?.length ?? 0));
  area.scrollTop = (area.scrollHeight * (line - 3)) / all.length;
}

/** @param {WhatIf["findings"][number]} finding @param {InputFile[]} files */
function findingItem({ level, file, line, text }, files) {
  const input = files.find(({ name }) => name === file);
  if (input && !lines.has(input)) lines.set(input, new TextDecoder().decode(input.bytes).split("\n"));
  const source = input && lines.get(input)?.[line - 1]?.slice(0, 200);
  const place = line > 0 ? `${file}, line ${line}` : file;
  return h("li", null, notice(LEVELS[level], level,
    file === PASTED && line > 0 ? h("button.place", { onclick: () => selectLine(line) }, place) : place && h("b", null, place),
    place && ": ", level === "assumed" && h("b", null, "assumed: "), text, source && h("code.source", null, source)));
}

/** @template T @param {string} title @param {string[]} columns @param {T[] | undefined} list @param {(item: T) => Child[]} cells */
function changes(title, columns, list, cells) {
  if (!list?.length) return null;
  const [shown, more] = capped(`what if ${title}`, list, 20);
  return h("div.card", null, h("div.title", null, h("h2", null, title), h("span", null, number(list.length))),
    table(columns, shown.map((item) => ({ cells: cells(item) }))), more);
}

/** @param {{ namespace: string, name: string }} item */
function service({ namespace, name }) {
  const key = `${namespace}/${name}`;
  return store.byKey.has(key) ? serviceLink(key) : key;
}

const code = (/** @type {string | null} */ text) => (text ? h("code", null, text) : "none");

/** @param {WhatIf} answer @param {InputFile[]} files */
function details({ findings, diff, unannounced, output }, files) {
  const [shown, more] = capped("findings", findings, 20);
  return [
    h("ul", null, shown.map((finding) => findingItem(finding, files))), more,
    changes("IPs", ["Service", "Before", "After"], diff?.addresses, (c) => [service(c), code(c.from.join(", ")), code(c.to.join(", "))]),
    changes("Requests of charts", ["Source", "Change", "Before", "After"], diff?.requests,
      (c) => [[c.source, h("span.line.facts", null, c.path)], REQUESTS[c.change], code(c.from), code(c.to)]),
    changes("No longer announced", ["Service", "IP"], unannounced, (c) => [service(c), code(c.address)]),
    changes("Lost gateways", ["Service", "IP", "Gateway"], diff?.lostGateways, (c) => [service(c), code(c.address), code(c.gateway)]),
    changes("Announcing nodes", ["Service", "IP", "Before", "After"], diff?.owners,
      (c) => [service(c), code(c.address), c.from ?? "none", c.to ?? "none"]),
    changes("Routes", ["Prefix", "Change", "Node", "Peer"], diff?.routes, (c) => [code(c.prefix), c.change, c.node, c.peer]),
    changes("Configuration", ["Object", "Change"], diff?.configuration, (c) => [`${c.kind} ${c.name}`,
      c.fields.length === 0 ? c.change : c.fields.map(({ field, from, to }) =>
        [field, h("span.line", null, h("small", null, "from "), code(from)), h("span.line", null, h("small", null, "to "), code(to))])]),
    output && h("details", null, h("summary", null, "Output of steellb plan"), h("pre", null, output)),
  ];
}

/** @param {NonNullable<typeof result>} shown */
function verdict({ answer: { exitStatus, caveat }, timeMs, isOld }) {
  const usual = caveat ? CAVEATS[caveat] : STATUSES[exitStatus];
  const [tone, text] = isOld && usual[0] === "good" ? UNSURE : usual;
  return notice(tone, "result", h("b", null, `Exit status ${exitStatus}. `), text, h("span.line.facts", null,
    `Compared with ${isOld ? "stale data from" : "the state at"} ${time(timeMs)}.`, whatIfPicker.isEdited && " The input has changed."));
}

export function whatIfView() {
  return h("section", null,
    heading(1, "What if", h("span.hint", null, "Preview the effect of new or changed objects. Nothing is applied.")),
    h("div.pair", null, whatIfPicker.view(),
      h("div.result", null, h("div", { role: "status" }, result && verdict(result)), result && details(result.answer, result.files))));
}
