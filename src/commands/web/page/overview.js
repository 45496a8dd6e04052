// SPDX-License-Identifier: Apache-2.0
// The first view: totals, problems, the map, pools and peers.
import { h } from "./dom.js";
import { filteredRows, isFiltered, needsAttention } from "./filter.js";
import { count, number, time } from "./format.js";
import { mapSection } from "./map.js";
import { MEANINGS, STATE_TONES, badge, capped, heading, icon, labelled, notice, prose, serviceLink, stateWord } from "./parts.js";
import { peersSection } from "./peers.js";
import { poolsSection } from "./pools.js";
import { filteredLink, link } from "./route.js";
import { isPrediction, old, store } from "./store.js";

/** @typedef {import("./documents.js").State} State */
/** @typedef {import("./documents.js").Row} Row */

const ROWS = 6;
const DAY_MS = 24 * 3600 * 1000;

const items = (/** @type {string} */ level) => store.attention.items.filter((item) => item.level === level);

export const problemCount = () => items("problem").length + store.rows.filter(needsAttention).length;

function totals() {
  const states = /** @type {State[]} */ (Object.keys(STATE_TONES));
  const parts = store.rows.filter((row) => row.key.includes("#")).length;
  const further = parts > 0 && `, ${count(parts, "additional IP")}`;
  return h("div.totals", null, h("span.hint", null, count(store.rows.length - parts, "Service"), further), states.map((state) => {
    const n = store.rows.filter((row) => row.state === state).length;
    const attributes = { href: link("services", { state }), title: MEANINGS[state] };
    return n > 0 && h("a", attributes, badge(STATE_TONES[state], `${number(n)} ${stateWord(state)}`));
  }));
}

/** @param {import("./documents.js").Summary} [summary] */
const advice = (summary) => [labelled("Cause", summary?.cause), labelled("Next", summary?.next)];

/** A verdict usually begins with the name of its Service. @param {Row} row */
function failing({ key, state, summary }) {
  const text = summary?.state ?? "";
  const name = [key, key.replace(/#.*/, "")].find((each) => text.startsWith(each));
  const rest = name ? text.slice(name.length) : `: ${text}`;
  return h("li", { key }, notice(STATE_TONES[state], state, serviceLink(key), rest, ...advice(summary)));
}

/** Services with the same root cause, the largest group first. @param {Row[]} rows */
function byCause(rows) {
  /** @type {Map<string, Row[]>} */
  const groups = new Map();
  for (const row of rows) {
    const cause = row.reason ?? row.key;
    if (!groups.get(cause)?.push(row)) groups.set(cause, [row]);
  }
  return [...groups.values()].sort((a, b) => b.length - a.length);
}

/** @param {Row[]} rows */
function group(rows) {
  const { key, state, root, summary } = rows.find((row) => row.state === "broken") ?? rows[0];
  if (rows.length === 1) return failing(rows[0]);
  return h("li", { key }, notice(STATE_TONES[state], state, h("b", null, `${number(rows.length)} Services are affected.`), ...advice(root),
    h("p.affected", null, rows.slice(0, ROWS).map((row) => serviceLink(row.key)), rows.length > ROWS && "…"),
    summary?.cause !== root?.cause && labelled("For example", summary?.cause)));
}

function calm() {
  if (old()) return notice("unsure", "unknown", "No problem is known, but the data is stale.");
  if (isFiltered() && problemCount() > 0) return notice("plain", "note", "None of the Services that match needs attention.");
  const untested = isPrediction() ? 0 : store.rows.filter((row) => row.state === "untested").length;
  if (untested) return notice("unsure", "unknown", `No problem is known, but ${count(untested, "Service is", "Services are")} untested.`);
  return notice("good", "ok", isPrediction() ? "These manifests have no problem." : "No problem was found.");
}

function lastFailover() {
  const { failover } = store.attention;
  if (!failover || Date.now() - failover.timeMs > DAY_MS) return null;
  return notice("plain", "note", h("b", null, time(failover.timeMs)), " ", failover.text);
}

function attention() {
  const rows = filteredRows().filter(needsAttention);
  const [problems, moreProblems] = capped("problems", items("problem"), ROWS);
  const [warnings, moreWarnings] = capped("warnings", items("warning"), ROWS / 2);
  const [notes, moreNotes] = capped("notes", items("note"), 50);
  const shown = byCause(rows).slice(0, ROWS);
  const href = filteredLink("services", { state: "attention" });
  const all = h("a.more", { href }, `All ${number(rows.length)} Services that need attention`);
  const isCalm = problems.length + rows.length + warnings.length === 0;
  return h("section.attention", null,
    heading(1, isCalm ? "Overview" : "Needs attention", totals()),
    isCalm && calm(),
    h("ul", null, problems.map(({ text, summary }) =>
      h("li", null, notice("bad", "problem", summary?.cause ?? text, labelled("Next", summary?.next))))), moreProblems,
    h("ul", null, shown.map(group)), rows.length > ROWS && all,
    h("ul", null, warnings.map(({ text }) => h("li", null, notice("warn", "warning", text)))), moreWarnings,
    lastFailover(),
    h("ul.parts", null, store.attention.parts.map(({ part, text, isProblem }) =>
      h("li", null, isProblem && icon("bad", "problem"), h("b", null, part), " ", isProblem ? "see above" : prose(text)))),
    notes.length > 0 && h("details", null, h("summary", null, count(items("note").length, "note")),
      h("ul", null, notes.map(({ text }) => h("li", null, notice("plain", "note", text)))), moreNotes));
}

export const overview = () => [attention(), mapSection(2), h("div.pair", null, poolsSection(2), store.peers.length > 0 && peersSection(2))];
