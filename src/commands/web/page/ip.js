// SPDX-License-Identifier: Apache-2.0
// IPs as numbers, so that their spelling does not matter.

/** @typedef {bigint} Ip 128 bits, with IPv4 mapped into IPv6 (RFC 4291, section 2.5.5.2) */
/** @typedef {{ ip: Ip, first: Ip, last: Ip, port: string }} Target an IP, the bounds of its prefix, and "53/UDP", "53/" or "" */

const MAPPED = 0xffffn << 32n;

/** Leading zeros are padding, and do not make a byte octal. @param {string} text @returns {Ip | null} */
function parseV4(text) {
  const bytes = /^(\d{1,3})\.(\d{1,3})\.(\d{1,3})\.(\d{1,3})$/.exec(text)?.slice(1).map(Number);
  if (!bytes || bytes.some((byte) => byte > 255)) return null;
  return MAPPED | BigInt(bytes.reduce((sum, byte) => sum * 256 + byte));
}

/** RFC 4291, section 2.2. @param {string} text @returns {Ip | null} */
function parseV6(text) {
  const end = text.lastIndexOf(":") + 1;
  const v4 = parseV4(text.slice(end));
  const hex = v4 === null ? text : `${text.slice(0, end)}0:0`;
  const [head = [], tail, third] = hex.split("::").map((half) => (half ? half.split(":") : []));
  const zeros = 8 - head.length - (tail?.length ?? 0);
  if (third || (tail ? zeros < 1 : zeros !== 0)) return null;
  const groups = [...head, ...Array(zeros).fill("0"), ...tail ?? []];
  if (!groups.every((group) => /^[\da-f]{1,4}$/i.test(group))) return null;
  return BigInt(`0x${groups.map((group) => group.padStart(4, "0")).join("")}`) | (v4 === null ? 0n : v4 - MAPPED);
}

/** @param {string} text @returns {Ip | null} */
export const parseIp = (text) => (text.includes(":") ? parseV6(text) : parseV4(text));

/** An IP alone, with a prefix length, with a port, or as the host of a URL. @param {string} text @returns {Target | null} */
export function parseTarget(text) {
  const bare = /^\w+:\/\/([^/?#]*)/.exec(text)?.[1] ?? text;
  const [, host = bare, port, protocol = ""] =
    /^\[(.*)\](?::(\d*))?(?:\/([a-z]+))?$/i.exec(bare) ?? /^([\d.]+):(\d*)(?:\/([a-z]+))?$/i.exec(bare) ?? [];
  const [, address = host, length] = /^(.*)\/(\d{0,3})$/.exec(host) ?? [];
  const ip = parseIp(address);
  const hostBits = length ? (address.includes(":") ? 128 : 32) - Number(length) : 0;
  if (ip === null || hostBits < 0) return null;
  const mask = (1n << BigInt(hostBits)) - 1n;
  return { ip, first: ip & ~mask, last: ip | mask, port: port ? `${Number(port)}/${protocol.toUpperCase()}` : "" };
}

/** Whether the target has an IP from `first` to `last`. @param {Target} target @param {Ip | null} first @param {Ip | null} [last] */
export const overlaps = (target, first, last = first) => first !== null && last !== null && first <= target.last && target.first <= last;

/** Whether avoidBuggyIPs leaves it out. @param {Ip} ip */
export const isBuggy = (ip) => ip >> 32n === 0xffffn && [0n, 255n].includes(ip & 255n);
