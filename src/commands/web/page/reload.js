// SPDX-License-Identifier: Apache-2.0
// What survives a reload. It is stored only for this tab and this link.

/**
 * Returns what `save` gave when the page was last left, or null.
 * @template T @param {string} name @param {() => T} save @returns {T | null}
 */
export function keptOverReloads(name, save) {
  const key = `${location.pathname} ${name}`;
  try {
    const kept = sessionStorage.getItem(key);
    addEventListener("pagehide", () => {
      sessionStorage.removeItem(key); // An older value must not return if this one exceeds the quota.
      sessionStorage.setItem(key, JSON.stringify(save()));
    });
    return JSON.parse(kept ?? "null");
  } catch {
    return null; // The user has turned the browser's storage off.
  }
}
