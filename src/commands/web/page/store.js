// SPDX-License-Identifier: Apache-2.0
// The documents as the backend has sent them, and the moves that the page has seen.

/** @typedef {import("./documents.js").Events} Events */
/** @typedef {import("./documents.js").Row} Row */
/** @typedef {{ key: string, from: string, to: string, timeMs: number }} Move */

const MOVE_SHOWN_MS = 120_000;

export const store = {
  /** @type {Events["source"] | null} */ source: null,
  /** @type {Events["attention"]} */ attention: { items: [], parts: [] },
  /** @type {Events["nodes"]} */ nodes: [],
  /** @type {Events["pools"]} */ pools: [],
  /** @type {Events["peers"]} */ peers: [],
  /** @type {Map<string, Row>} */ byKey: new Map(),
  /** @type {Row[]} Sorted by key; a new array after each change of rows, nodes or moves. */ rows: [],
  /** @type {Map<string, Move>} By key, oldest first. */ moves: new Map(),
  /** @type {Events["source"]["old"]} Set while the backend does not answer. */ lost: null,
  /** Whether a whole round of loaded documents has arrived. */ isLoaded: false,
};

/** @type {[keyof Events, any][]} */
let round = [];
/** @type {Map<string, string>} The last sole announcer by Layer 2. Between two of them, a Service can have none or both. */
const owners = new Map();

export const old = () => store.lost ?? store.source?.old ?? null;
export const isPrediction = () => store.source?.kind === "files";

/** @param {Events["services"]} rows @param {Move[]} moves */
function putRows({ reset, put, drop }, moves) {
  if (reset) store.byKey.clear();
  for (const key of drop) store.byKey.delete(key);
  for (const row of put) {
    store.byKey.set(row.key, row);
    const [to, second] = row.layer2;
    if (!to || second || isPrediction()) continue;
    const from = owners.get(row.key);
    if (from && from !== to) moves.push({ key: row.key, from, to, timeMs: Date.now() });
    owners.set(row.key, to);
  }
}

/**
 * Keeps an event until its round is complete, so that no view shows half of a list.
 * @param {keyof Events} name @param {any} content
 * @returns {Move[] | null} the moves of the round; null if the store is unchanged
 */
export function receive(name, content) {
  const isComplete = name === "ready" || (name === "ping" && round.length > 0 && !round.some(([held]) => held === "services"));
  if (!isComplete) {
    if (name !== "ping") round.push([name, content]);
    return null;
  }
  /** @type {Move[]} */
  const moves = [];
  for (const [held, value] of round) {
    if (held === "services") putRows(value, moves);
    else Reflect.set(store, held, value);
  }
  for (const move of moves) {
    store.moves.delete(move.key);
    store.moves.set(move.key, move);
  }
  if (round.some(([held]) => held === "services" || held === "nodes")) {
    store.rows = [...store.byKey.values()].sort((a, b) => (a.key < b.key ? -1 : 1));
    for (const key of owners.keys()) if (!store.byKey.has(key)) owners.delete(key);
  }
  store.isLoaded = Boolean(store.source?.isLoaded) && (store.isLoaded || name === "ready");
  round = [];
  return moves;
}

export function expireMoves() {
  const before = store.moves.size;
  for (const move of store.moves.values()) if (Date.now() - move.timeMs > MOVE_SHOWN_MS) store.moves.delete(move.key);
  if (store.moves.size < before) store.rows = [...store.rows];
}
