// SPDX-License-Identifier: Apache-2.0
// Whatever changes the state calls redraw(); the page is then drawn once, before the next frame.

let draw = () => {};
let isDue = false;

/** @param {() => void} callback */
export function onRedraw(callback) {
  draw = callback;
}

export function redraw() {
  if (isDue) return;
  isDue = true;
  requestAnimationFrame(() => {
    isDue = false;
    draw();
  });
}
