// SPDX-License-Identifier: Apache-2.0
//
// The documents that `steellb web` gives to its page. They are no public interface: program and page change together. This file is
// only read by tsc. Any string may contain text of users. Times count from 1970 UTC.

/** "namespace/name"; "namespace/name#2" for a further address of a Service with steellb.io/addresses. */
export type Key = string;

// --- the events of `GET events` (text/event-stream) ---
//
// A new stream has each event once, `ready` last. Then an event is sent when its document has changed, and `ready` after each round
// in which any object has changed. `ping` comes every two seconds.

export interface Events {
  source: Source;
  attention: Attention;
  nodes: Node[];
  pools: Pool[];
  peers: Peer[];
  services: Rows;
  ready: {};
  ping: {};
}

export interface Source {
  /** "files": nothing is observed, and everything is a prediction. */
  kind: "cluster" | "run" | "files";
  /** The context of the kubeconfig, the node and its folder, or the paths. */
  name: string;
  version: string;
  /** False until the objects were read for the first time; all other documents are empty meanwhile. */
  isLoaded: boolean;
  /** The configuration is invalid, so there are no pools and no peers. */
  hasFaults: boolean;
  /** Not null: the documents may be out of date or incomplete. `text` has the cause and the remedy. */
  old: { sinceMs: number; text: string } | null;
}

/** A state with its cause and the next step. Each member may be "". */
export interface Summary { state: string; code: string; cause: string; next: string; evidence: string }

/** What concerns no single Service; those that fail are rows with a verdict. Each text includes its remedy. */
export interface Attention {
  items: { level: "problem" | "warning" | "note"; text: string; summary?: Summary }[];
  /** The lines of `status`: controller, speakers, gossip, fast detection. */
  parts: { part: string; text: string; isProblem: boolean }[];
  /** The latest one of the last day. */
  failover?: { timeMs: number; text: string } | null;
}

/** Sorted by name. */
export interface Node {
  name: string;
  /** "lost": the other speakers do not reach it. "down": its kubelet is silent too. "assumed": files do not say. */
  state: "ready" | "notReady" | "lost" | "down" | "none" | "assumed";
  /** It was told to give up its traffic, and may still have some. */
  isDrained?: boolean;
  /** Its internal IPs. */
  addresses?: string[];
  /** Of its speaker, or "". */
  image?: string;
  /** Short facts, such as "network unavailable". */
  details: string[];
}

export interface Pool {
  name: string;
  /** The selector of a node pool, which has no addresses of its own; "" selects all nodes. */
  fromNodes?: string;
  autoAssign: boolean;
  /** A range of more than 65,536 addresses has no spans for the avoided ones. */
  avoidBuggyIPs: boolean;
  /** "L2Advertisement lan" */
  advertisements: string[];
  /** Those of which it has a range. */
  families: Family[];
  /** One for each entry of spec.addresses. In a node pool, one for each selected node, with its name as `text`. */
  ranges: { text: string; spans: Span[] }[];
}

/** The counts of `steellb plan`, but in a cluster only the IPs in the status of a Service are used. */
export interface Family {
  name: "IPv4" | "IPv6";
  used: number;
  /** It saturates at 2^63 - 1, and includes the next four. */
  free: number;
  requested: number;
  reserved: number;
  kept: number;
  node: number;
}

/** Consecutive addresses; the spans of a range cover it in order. Only a free span has more than one address, up to 2^128. */
export interface Span {
  first: string;
  /** Absent if it is `first`. */
  last?: string;
  /** Absent if it is 1. */
  count?: number;
  /** "requested": by a chart that was not rendered. "node": a node has the address. "avoided": avoidBuggyIPs. */
  use: "used" | "requested" | "reserved" | "kept" | "node" | "avoided" | "free";
  /** Those that use it, or for which it is reserved or kept; the latter may not exist. With "requested", the charts. */
  services?: Key[];
}

export interface Peer {
  name: string;
  /** The address with the port, or the interface; with the VRF. */
  where: string;
  /** "AS 64500 to AS 64501" */
  systems: string;
  /** The BFDProfile, or "". */
  bfd: string;
  /**
   * One for each node that the BGPPeer selects. `routes`: those that the node has for the peer. `error`: the last one, or "".
   * `values`: the addresses and the AS number of this node, if annotations select them.
   */
  sessions: { node: string; state: "established" | "down" | "unknown" | "planned"; routes: number; error: string; values?: string }[];
  /** Of all nodes, sorted; the first 1,000 of `prefixCount`. */
  prefixes: string[];
  prefixCount: number;
}

/** With `reset`, all rows that the page has are dropped first. A long list is split into several events. */
export interface Rows {
  reset: boolean;
  put: Row[];
  drop: Key[];
}

/** As in diagnose/plan_verdict.h. "pending": it has no IP. "unknown": the manifests have errors, or a permission is missing. */
export type State = "healthy" | "degraded" | "broken" | "idle" | "untested" | "pending" | "unknown";

export interface Row {
  key: Key;
  state: State;
  /** Only if it is pending, broken, degraded or idle, or if its Pods are starting. */
  verdict?: string;
  summary?: Summary;
  /** The root cause, which other Services may share. */
  reason?: string;
  root?: Summary;
  /** "80/TCP" */
  ports: string[];
  policy: "Cluster" | "Local";
  addresses: string[];
  /** "" without one. */
  pool: string;
  /** The nodes that announce it. By Layer 2 that is one, except during a handover or a fault. */
  layer2: string[];
  bgp: string[];
  /** With a node pool: the nodes whose IPs it lists. */
  hosts?: string[];
  /** If it is balanced: each node with its share of the connections, such as "elm 25%". */
  shares?: string[];
  /** The next ones in the election, at most five of `standbyCount`. */
  standbys: string[];
  standbyCount: number;
}

// --- `GET service?key=KEY`; status 404 if there is none ---

export interface Service {
  key: Key;
  state: State;
  verdict: string;
  summary: Summary;
  notes: string[];
  /** What some releases of MetalLB would do instead, or "". */
  releases: string;
  /** One for each IP, or a single one with the address "". */
  paths: Path[];
  /** In order. Consecutive steps often have the same link: "service", "allocation", "advertisement", "endpoint", "node", ... */
  steps: Step[];
  /** Oldest first. Null: files have none. */
  history: Change[] | null;
  lanes: Lane[];
  /** The Service, its pool, and their advertisements and peers, each with the fields that count. `origin`: "FILE:LINE", or "". */
  objects: { kind: string; name: string; origin: string; fields: { name: string; value: string }[] }[];
}

/** See diagnose/plan_path.h. The tiers are sources, nodes, proxies and endpoints. */
export interface Path {
  address: string;
  /** The result for the IP as a whole. */
  probe: Link;
  tiers: Box[][];
}

export interface Box {
  title: string;
  detail: string;
  /** More than 1 for a summary, 0 for a placeholder. */
  members: number;
  /** How many of them are ready endpoints. */
  ready: number;
  /** How many get connections without being ready. */
  published: number;
  /** Of a balanced Service's connections, such as "25%"; or "". */
  share: string;
  links: Link[];
}

export interface Link {
  /** The index of a box in the previous tier. */
  from: number;
  state: "broken" | "degraded" | "untested" | "passed" | "unused";
  text: string;
  /** Connections. */
  tried: number;
  passed: number;
}

export interface Step {
  link: string;
  mark: "ok" | "attention" | "broken" | "unknown" | "info";
  basis: "read" | "predicted" | "observed" | "-";
  text: string;
  /** It is hidden until the user asks for details. */
  isDetail: boolean;
}

/** A row of the time axis. A bar begins at 0 if the history does not have its beginning. */
export interface Lane {
  name: string;
  bars: { fromMs: number; toMs?: number }[];
  marks: Change[];
}

export interface Change {
  timeMs: number;
  /** "asked": the result of a probe has changed. "kept": connections were adopted, and no move is recorded for that. */
  event: "began" | "ended" | "asked" | "kept";
  /** "" for "asked" and "kept". */
  protocol: "layer2" | "bgp" | "";
  addresses: string[];
  /** Nodes, or "". */
  from: string;
  to: string;
  /** The cause, or "". */
  text: string;
  /** The node `from` has failed. */
  isFailover: boolean;
  /** Since when that node had the IPs; 0: unknown. */
  fromSinceMs: number;
}

// --- `POST what-if` ---
//
// The body has the files one after the other, at most 32 MiB: the length of the name (UTF-8), the name, the length of the content, the
// content. Lengths have 32 bits, the highest byte first. Their objects are added to the present ones, or replace those of the same name.

export interface WhatIf {
  /** Of `steellb plan`. 0: no address in use is disturbed; 1: faults; 2: unreadable; 3: an address would move or be lost. */
  exitStatus: 0 | 1 | 2 | 3 | 4;
  /** What the status 0 or 1 does not say. */
  caveat?: "corrects" | "releases" | "ignored" | "warns" | "reroutes";
  /** The output of that command. */
  output: string;
  /** `line` counts from 1; 0 and `file` "" if the place is not in these files. */
  findings: { level: "fault" | "warning" | "assumed"; file: string; line: number; text: string }[];
  /** Absent with exit status 2. */
  diff?: Diff;
  /** Addresses that a Service would keep, but no node would announce. */
  unannounced: { namespace: string; name: string; address: string }[];
}

/** As `steellb plan -o json` prints it; only what the page uses. */
export interface Diff {
  configuration?: {
    change: "added" | "removed" | "changed";
    kind: string;
    name: string;
    fields: { field: string; from: string | null; to: string | null }[];
  }[];
  addresses: { namespace: string; name: string; from: string[]; to: string[] }[];
  requests?: {
    change: "gets" | "moves" | "loses" | "unannounced" | "loses-gateway";
    source: string;
    path: string;
    from: string | null;
    to: string | null;
  }[];
  lostGateways?: { namespace: string; name: string; address: string; gateway: string }[];
  owners: { namespace: string; name: string; address: string; from: string | null; to: string | null }[];
  routes: { change: "added" | "removed" | "changed"; node: string; peer: string; prefix: string }[];
}

// --- backend.js: the only module that fetches documents; the static page has another one ---

export interface InputFile {
  name: string;
  bytes: Uint8Array;
}

export type Listener = <N extends keyof Events>(name: N, document: Events[N]) => void;

export interface Backend {
  /** `lost` is called with a sentence when the program does not answer, and with null when it does again. */
  connect(listener: Listener, lost: (text: string | null) => void): void;
  /** Null if there is no such Service. These two reject with an Error whose message is for the user. */
  service(key: Key): Promise<Service | null>;
  whatIf(files: InputFile[]): Promise<WhatIf>;
  /** Only in the static page: replaces the manifests, which causes all events. */
  open?(files: InputFile[]): Promise<void>;
  /** Only in the static page: manifests to try it with. */
  example?: string;
}
