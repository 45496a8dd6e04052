#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""What protecting connections costs the speaker of their entry node, with few endpoints and with many.

    bench/protection.py [--steellb build/src/steellb] [--endpoints 10000] [--seconds 60]

Two clusters run at the same time, one of them with --protect-connections=false. A client opens two connections per second in each, and
keeps them. The API server is a mock. The CPU time includes the rules process.
"""
import contextlib
import ipaddress
import os
import pathlib
import time

import common

from lab.folder import NODES, endpoints, service
from lab.forwarding import VIPS
from lab.programs import rules_process
from lab.spread import Spread

PER_SERVICE = 100


def add_endpoints(site: Spread, count: int) -> None:
    first = ipaddress.ip_address("198.19.0.0")
    for i in range(count // PER_SERVICE):
        made = endpoints(f"s{i}", [NODES[k % len(NODES)] for k in range(PER_SERVICE)])
        for k, endpoint in enumerate(made["endpoints"]):
            endpoint["addresses"] = [str(first + i * PER_SERVICE + k)]
        site.api.put("services", service(f"s{i}", ports=[{"port": 80}]))
        site.api.put("endpointslices", made)


def cpu_ms(site: Spread) -> float:
    speaker = site.processes["oak"].pid
    threads = [path for pid in (speaker, rules_process(speaker)) for path in pathlib.Path(f"/proc/{pid}/task").glob("*/schedstat")]
    return sum(int(path.read_text().split()[0]) for path in threads) / 1e6


def open_connections(sites: list[Spread], seconds: int) -> None:
    for _ in range(2 * seconds):
        for site in sites:
            site.connect(VIPS[0])
        time.sleep(0.5)


def measure(count: int, seconds: int) -> None:
    with contextlib.ExitStack() as stack:
        sites = [stack.enter_context(Spread(stack.enter_context(common.open_net("nft")), NODES, ["fir"])) for _ in range(2)]
        for site, value in zip(sites, ("true", "false"), strict=True):
            add_endpoints(site, count)
            site.start(flags=["--log-level=none", "--protect-connections=" + value])
            site.until_active()
            site.steer("oak")
        open_connections(sites, 15)
        before = [cpu_ms(site) for site in sites]
        open_connections(sites, seconds)
        on, off = ((cpu_ms(site) - start) * 60 / seconds for site, start in zip(sites, before, strict=True))
        assert sites[0].status("oak")["protection"]["protected"] > 2 * seconds
        print(f"{count:6} other endpoints: {on:4.0f} ms per minute with protection, {off:4.0f} without, ratio {on / off:.2f}", flush=True)


def main() -> None:
    ap = common.parser(__doc__)
    ap.add_argument("--endpoints", type=int, default=10000)
    ap.add_argument("--seconds", type=int, default=60)
    args = ap.parse_args()
    os.environ["STEELLB"] = args.steellb
    for count in 0, args.endpoints:
        measure(count, args.seconds)


if __name__ == "__main__":
    main()
