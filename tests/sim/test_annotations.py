#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Fail if src/ has an annotation that no step of the simulation sets, and that is not listed here as one without effect on it.

    tests/sim/test_annotations.py SIM
"""
import pathlib
import re
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
DEFINITION = re.compile(r'#define \w*ANNOTATION\w*\s+(?:\\\s+)?"([^" ]+)"|"(steellb\.io/[a-z][a-z0-9-]*)"')
NOT_IN_STEPS = {
    "steellb.io/prefix-from": "the pools p2 and p3 always have it",
    "steellb.io/from-nodes": "the pool p5 always has it",
    "chart.steellb.io/objects": "the notice u0 always has it",
    "chart.steellb.io/proposed": "it has the same objects as the notice, on the check that precedes it",
    "chart.steellb.io/entry": "Helm writes it; the unit test config/config_upgrade tries every partial upgrade",
    "steellb.io/allow-host-ports": "no Service of the simulation has a reserved port",
    "steellb.io/announced": "speakers write it",
    "steellb.io/instead-of": "speakers write it",
    "steellb.io/interfaces": "speakers write it",
    "steellb.io/silent": "speakers write it",
    "steellb.io/responded": "speakers write it, and it never moves an IP",
    "service.beta.kubernetes.io/load-balancer-source-ranges": "it changes who may connect, not who announces",
    "steellb.io/balance": "it changes which Pods get connections, not who announces",
    "steellb.io/return": "it changes the way of replies, not who announces",
    "steellb.io/gateway": "it changes the way of replies, not who announces",
    "steellb.io/peer-from": "it changes the addresses of a BGP session, not who announces",
    "steellb.io/source-from": "it changes the addresses of a BGP session, not who announces",
    "steellb.io/asn": "it changes the AS of a BGP session, not who announces",
    "steellb.io/probe": "only `steellb run` reads it",
    "steellb.io/probe-interval": "only `steellb run` reads it",
    "steellb.io/probe-credentials": "only `steellb run` reads it",
    "steellb.io/pinned": "only `steellb run` reads it",
    "steellb.io/adopted": "only `steellb adopt` reads it",
    "steellb.io/moved": "a label of nodes, for the steps of `steellb adopt --from`",
    "steellb.io/steellb": "a loadBalancerClass",
    "steellb.io/bgppeer-v1beta2": "only the conversion webhook reads it",
}


def annotations_of_source():
    found = {a or b for path in (ROOT / "src").rglob("*.[ch]") for a, b in DEFINITION.findall(path.read_text())}
    return {name if "/" in name else "metallb.io/" + name for name in found}


def main(sim):
    histories = subprocess.run([sim, "--print", "--count", "300"], check=True, capture_output=True, text=True).stdout
    in_steps = set(re.findall(r" (\S+?/[\w-]+)=", histories))
    known = annotations_of_source()
    assert "steellb.io/home" in known, "the annotations of src/ were not found"
    missing = sorted(known - in_steps - set(NOT_IN_STEPS))
    for name in missing:
        print(f"{name}: add it to `choices` in tests/sim/generate.c, or to NOT_IN_STEPS with the reason")
    return 1 if missing else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
