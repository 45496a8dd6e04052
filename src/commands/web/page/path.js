// SPDX-License-Identifier: Apache-2.0
// The traffic path of a Service as a diagram. Each box also describes its incoming lines in words.
import { h } from "./dom.js";
import { names } from "./format.js";
import { badge, heading, icon } from "./parts.js";

/** @typedef {import("./documents.js").Box} Box */
/** @typedef {import("./documents.js").Link} Link */

const TIERS = ["Network or router", "Announcing nodes", "Service proxy", "Endpoints"];
/** Tone and label, worst first. */
const STATES = /** @type {const} */ ({
  broken: ["bad", "failed"], degraded: ["warn", "degraded"], untested: ["unsure", "not tested"], passed: ["good", "passed"],
  unused: ["off", "no traffic"],
});
const rank = (/** @type {Link} */ link) => Object.keys(STATES).indexOf(link.state);
const tone = (/** @type {Link} */ link) => STATES[link.state][0];

/** @param {Link} link */
const words = ({ state, text, tried, passed }) =>
  [text, tried > 0 && `${passed} of ${tried} succeeded`].filter(Boolean).join(", ") || STATES[state][1];

/** @param {Box} box */
function known({ members, ready, published, share }) {
  if (share) return h("p.plain", null, icon("plain"), `${share} of connections`);
  if (published > 0) return h("p.warn", null, icon("warn"), `${members > 1 ? `${published} of ${members} ` : ""}published, but not ready`);
  return ready > 0 && h("p.good", null, icon("good"), ready < members ? `${ready} of ${members} ready` : "ready");
}

/** @param {Box} box @param {Box[]} senders */
function boxItem(box, senders) {
  const { title, detail, members, links } = box;
  const sorted = [...links].sort((a, b) => rank(a) - rank(b));
  const fact = known(box);
  // "not tested" would look like a fault.
  const told = sorted.filter((link) => !fact || link.state !== "untested" || link.text);
  const kind = (/** @type {Link} */ link) => link.state + link.text;
  const results = [...new Set(told.map(kind))].map((each) => {
    const same = sorted.filter((link) => kind(link) === each);
    const sum = same.reduce((a, b) => ({ ...a, tried: a.tried + b.tried, passed: a.passed + b.passed }));
    const from = same.length < senders.length && `from ${names(same.map((link) => senders[link.from].title))}: `;
    return h(`p.${tone(sum)}`, null, icon(tone(sum), STATES[sum.state][1]), h("span", null, from, words(sum)));
  });
  return h(`li.box.${sorted[0] ? tone(sorted[0]) : "alone"}${members > 1 ? ".many" : members ? "" : ".absent"}`, null,
    h("b", null, title), h("small.line", null, detail), fact, results,
    senders.length > 0 && links.length === 0 && h("p.off", null, icon("off"), "not on an announcing node"));
}

/** The rows of a tier have equal heights, so no box has to be measured. @param {Box[]} before @param {Box[]} boxes */
function wires(before, boxes) {
  const all = boxes.flatMap(({ links }, to) =>
    links.map((link) => ({ link, y0: (100 * link.from + 50) / before.length, y1: (100 * to + 50) / boxes.length })));
  all.sort((a, b) => rank(b.link) - rank(a.link));
  // Lines cross in the middle, so their marks move along the curve towards the target.
  const [x, y] = before.length > 1 && all.length > boxes.length ? [66, 0.784] : [50, 0.5];
  return h("div.wires", { "aria-hidden": "true" },
    h("svg", { viewBox: "0 0 100 100", preserveAspectRatio: "none" }, all.map(({ link, y0, y1 }) =>
      h(`path.wire.${tone(link)}`, { d: `M0 ${y0}C50 ${y0} 50 ${y1} 100 ${y1}` }))),
    all.map(({ link, y0, y1 }) => rank(link) < 2 &&
      h(`span.mark.${tone(link)}`, { style: { left: `${x}%`, top: `${y0 + y * (y1 - y0)}%` } },
        icon(tone(link)), link.state === "degraded" && link.tried > 0 && `${link.passed}/${link.tried}`)));
}

/** @param {import("./documents.js").Path} path */
function diagram({ address, probe, tiers }) {
  const senders = [[], tiers[0], [], tiers[2].some((box) => box.share) ? tiers[2] : tiers[1]];
  return h("div.card.path", { key: address },
    h("div.title", null, h("h3", null, address || "No IP"), badge(tone(probe), `Probe: ${words(probe)}`)),
    h("div.tiers", null, tiers.map((boxes, i) => [
      i > 0 && wires(tiers[i - 1], boxes),
      h("h4", { style: { gridColumn: 2 * i + 1 } }, TIERS[i]),
      h("ul", null, boxes.map((box) => boxItem(box, senders[i]))),
    ])));
}

/** @param {import("./documents.js").Path[]} paths */
export function pathSection(paths) {
  const legend = h("ul.legend", { "aria-hidden": "true" }, Object.values(STATES).map(([name, label]) =>
    h("li", null, h("svg", { width: 30, height: 8 }, h(`path.wire.${name}`, { d: "M0 4h30" })), label)));
  return h("section.paths", null, heading(2, "Traffic path", legend), paths.map(diagram));
}
