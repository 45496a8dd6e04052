// SPDX-License-Identifier: Apache-2.0
// The static page's view for opening manifests.
import { backend } from "./backend.js";
import { h } from "./dom.js";
import { heading } from "./parts.js";
import { Picker } from "./picker.js";
import { link } from "./route.js";

export const manifestsPicker = new Picker("Open", async (files) => {
  await backend.open?.(files);
  location.hash = link("");
});

export const EXPORT = `kubectl get -A -o yaml nodes,namespaces,services,endpointslices,\\
ipaddresspools.metallb.io,l2advertisements.metallb.io,bgpadvertisements.metallb.io,\\
bgppeers.metallb.io,bfdprofiles.metallb.io,communities.metallb.io > cluster.yaml`;

function loadExample() {
  manifestsPicker.files.clear();
  manifestsPicker.text = backend.example ?? "";
  manifestsPicker.submit();
}

export function manifestsView() {
  return h("section.manifests", null, heading(1, "Open your manifests", h("button", { onclick: loadExample }, "Load an example")),
    h("p", null, "Check a MetalLB or SteelLB configuration for errors, and see which IP and node each Service gets. ",
      h("b", null, "Nothing leaves the browser.")),
    h("p", null, "To check a cluster, run this command and drop the file here:"),
    h("pre.card", null, EXPORT),
    manifestsPicker.view());
}
