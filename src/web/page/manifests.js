// SPDX-License-Identifier: Apache-2.0
// The static page's view for opening manifests.
import { backend } from "./backend.js";
import { h } from "./dom.js";
import { heading } from "./parts.js";
import { Picker } from "./picker.js";
import { link } from "./route.js";
import { forgetMoves } from "./store.js";

export const manifestsPicker = new Picker("Open", async (files) => {
  forgetMoves();
  await backend.open?.(files);
  location.hash = link("");
});

export function manifestsView() {
  return h("section.manifests", null, heading(1, "Open your manifests"),
    h("p", null, "Give it the objects of MetalLB or SteelLB, with your Services and Nodes, to see their faults, which Service gets ",
      "which address, and which node announces it. ", h("b", null, "Nothing leaves the browser.")),
    manifestsPicker.view());
}
