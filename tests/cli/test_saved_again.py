# SPDX-License-Identifier: Apache-2.0
"""Manifests altered by Windows, editors, chat tools or by hand keep their meaning, or `check` reports the problem."""
import re

import pytest
from manifests import cluster, web

LAYER_2 = """apiVersion: metallb.io/v1beta1
kind: IPAddressPool
metadata:
  name: home
  namespace: metallb-system
spec:
  addresses:
  - 192.0.2.240-192.0.2.249
  autoAssign: true
---
apiVersion: metallb.io/v1beta1
kind: L2Advertisement
metadata:
  name: lan
  namespace: metallb-system
spec:
  ipAddressPools:
  - home
"""
BGP = """apiVersion: metallb.io/v1beta1
kind: IPAddressPool
metadata:
  name: home
  namespace: metallb-system
spec:
  addresses:
  - 192.0.2.0/24
---
apiVersion: metallb.io/v1beta1
kind: BGPAdvertisement
metadata:
  name: routed
  namespace: metallb-system
spec:
  aggregationLength: 32
---
apiVersion: metallb.io/v1beta2
kind: BGPPeer
metadata:
  name: tor
  namespace: metallb-system
spec:
  myASN: 64500
  peerASN: 64501
  peerAddress: 198.51.100.1
"""
LIST = """apiVersion: v1
kind: List
items:
- apiVersion: metallb.io/v1beta1
  kind: IPAddressPool
  metadata:
    name: home
    namespace: metallb-system
  spec:
    addresses:
    - 192.0.2.240/28
- apiVersion: metallb.io/v1beta1
  kind: L2Advertisement
  metadata:
    name: lan
    namespace: metallb-system
"""
CONFIG_MAP = """apiVersion: v1
kind: ConfigMap
metadata:
  name: config
  namespace: metallb-system
data:
  config: |
    address-pools:
    - name: home
      protocol: layer2
      addresses:
      - 192.0.2.240-192.0.2.249
    peers:
    - my-asn: 64500
      peer-asn: 64501
      peer-address: 198.51.100.1
"""
SAMPLES = {"layer 2": LAYER_2, "BGP": BGP, "List": LIST, "ConfigMap": CONFIG_MAP}
NBSP = "\u00a0"
HARMLESS = {
    "byte-order mark": lambda text: text.encode("utf-8-sig"),
    "UTF-16": lambda text: text.replace("\n", "\r\n").encode("utf-16"),
    "UTF-16BE": lambda text: b"\xfe\xff" + text.encode("utf-16-be"),
    "CRLF": lambda text: text.replace("\n", "\r\n").encode(),
    "CR": lambda text: text.replace("\n", "\r").encode(),
    "both line ends": lambda text: text.replace("\n", "\r\n", 5).encode(),
    "no line end": lambda text: text.rstrip("\n").encode(),
    "tabs at the end": lambda text: text.replace("\n", "\t\n").encode(),
}
HARMFUL = {
    "UTF-16 without a mark": lambda text: text.encode("utf-16-le"),
    "tabs": lambda text: text.replace("  ", "\t"),
    "one tab": lambda text: text.replace("\n  ", "\n\t", 1),
    "no-break spaces": lambda text: text.replace("  ", 2 * NBSP),
    "no-break space behind a colon": lambda text: text.replace(": ", ":" + NBSP, 1),
    "no-break space behind a name": lambda text: text.replace("home", "home" + NBSP, 1),
    "typographic quotes": lambda text: text.replace("name: home", "name: \u201chome\u201d"),
    "a dash for a hyphen": lambda text: text.replace("- ", "\u2013 ", 1),
    "quoted numbers": lambda text: re.sub(r": (\d+|true)$", r': "\1"', text, flags=re.MULTILINE),
    "kinds in lower case": lambda text: re.sub(r"kind: \w+", lambda m: m[0].lower(), text),
    "keys in upper case": lambda text: re.sub(r"(?m)^\w", lambda m: m[0].upper(), text),
    "fields in lower case": lambda text: re.sub(r"(?m)^ +\w+:", lambda m: m[0].lower(), text),
    "a group in upper case": lambda text: text.replace("metallb.io", "MetalLB.io"),
}
CHANGES = [(sample, change) for sample in SAMPLES for change in [*HARMLESS, *HARMFUL]]


@pytest.mark.parametrize("sample, change", CHANGES)
def test_nothing_is_misread_in_silence(steellb, write, tmp_path, sample, change):
    rest, path = write("rest.yaml", *cluster("n1"), *web()), tmp_path / "in.yaml"

    def meaning(text):
        """The output for the file, and its errors and warnings."""
        path.write_bytes(text if isinstance(text, bytes) else text.encode())
        if sample == "ConfigMap":
            converted = steellb("configmaptocrs", "-input", path)
            return converted.out, converted.err
        checked = steellb("check", "-f", path, "-f", rest)
        told = [line for line in checked.out.splitlines() if line.startswith(("error: ", "warning: "))]
        return steellb("plan", "-f", path, "-f", rest, "-o", "json").out, checked.err + "\n".join(told)

    before = meaning(SAMPLES[sample])
    assert before[0] and before[1] == ""
    after = meaning({**HARMLESS, **HARMFUL}[change](SAMPLES[sample]))
    if change in HARMLESS:
        assert after == before
    else:
        assert after[0] == before[0] or after[1]
