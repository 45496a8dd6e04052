// SPDX-License-Identifier: Apache-2.0
// BGP peers, each with the sessions of the nodes and the prefixes that it gets.
import { h } from "./dom.js";
import { count, number } from "./format.js";
import { badge, capped, heading, table, unconfigured } from "./parts.js";
import { filteredLink, parameter } from "./route.js";
import { matchesName, matchesPrefix } from "./search.js";
import { store } from "./store.js";

/** @typedef {import("./documents.js").Peer} Peer */

/** In the order in which sessions are listed. */
const TONES = /** @type {const} */ ({ down: "bad", unknown: "unsure", established: "good", planned: "plain" });
const ORDER = Object.keys(TONES);
/** What follows the number of routes. */
const REMARKS = { down: " not sent", unknown: " unconfirmed", established: "", planned: "" };

const sessionsOf = (/** @type {Peer} */ peer) => peer.sessions.filter(({ node }) => [node, ""].includes(parameter("node")));
const having = (/** @type {Peer} */ peer, /** @type {string} */ state) => peer.sessions.filter((each) => each.state === state).length;

/** @param {Peer} peer */
function summary(peer) {
  const all = peer.sessions.length;
  if (all === 0) return badge("warn", "no node");
  if (having(peer, "planned") === all) return badge("plain", `${count(all, "session")} planned`);
  const up = having(peer, "established");
  const unknown = having(peer, "unknown");
  const text = unknown > 0 ? `${number(up)} established, ${number(unknown)} unknown` : `${number(up)} of ${number(all)} established`;
  return badge(up === all ? "good" : having(peer, "down") > 0 ? "bad" : "unsure", text);
}

/** @param {Peer} peer @param {number} limit */
function card(peer, limit) {
  const sorted = sessionsOf(peer).sort((a, b) => ORDER.indexOf(a.state) - ORDER.indexOf(b.state));
  const [sessions, more] = capped(`peer ${limit} ${peer.name}`, sorted, limit);
  const hasErrors = sessions.some(({ error }) => error);
  const hasValues = sessions.some(({ values }) => values);
  const unlisted = peer.prefixCount - peer.prefixes.length;
  return h("div.card.peer", { key: peer.name, "data-peer": peer.name },
    h("div.title", null, h("b", null, peer.name), summary(peer)),
    h("p.facts", null, [peer.where, peer.systems, peer.bfd && `BFD ${peer.bfd}`].filter(Boolean).join(" · ")),
    sessions.length > 0 && table(["Node", "State", "Routes", ...(hasValues ? ["Session"] : []), ...(hasErrors ? ["Reason"] : [])],
      sessions.map(({ node, state, routes, error, values }) => {
        const amount = number(routes) + (routes > 0 ? REMARKS[state] : "");
        const optional = [...(hasValues ? [values ?? ""] : []), ...(hasErrors ? [error] : [])];
        return { key: node, cells: [node, badge(TONES[state], state), amount, ...optional] };
      })),
    more,
    peer.prefixCount > 0 && h("details", null, h("summary", null, count(peer.prefixCount, "prefix", "prefixes")),
      h("code.prefixes", null, peer.prefixes.join(" "), unlisted > 0 && ` and ${number(unlisted)} more`)));
}

/** @param {1 | 2} level 1 as a view of its own, 2 in the overview */
export function peersSection(level) {
  const all = store.peers
    .filter((peer) => [peer.name, peer.where].some(matchesName) || [peer.where.split(/[, ]/)[0], ...peer.prefixes].some(matchesPrefix))
    .filter((peer) => !parameter("node") || sessionsOf(peer).length > 0)
    .sort((a, b) => Math.sign(having(b, "down")) - Math.sign(having(a, "down")));
  const [shown, more] = capped(`peers ${level}`, all, level === 1 ? 24 : 4);
  return h("section", null, heading(level, "BGP peers"),
    all.length === 0 && unconfigured(store.peers.length > 0 ? "No peer matches." : "There is no BGPPeer."),
    h("div.cards", null, shown.map((peer) => card(peer, level === 1 ? 12 : 4))),
    level === 1 ? more : more && h("a.more", { href: filteredLink("peers") }, `All ${count(all.length, "peer")}`));
}
