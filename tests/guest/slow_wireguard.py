# SPDX-License-Identifier: Apache-2.0
"""Open connections with flannel's WireGuard backend. tests/plugins/test_guest.py runs this file and sets FLANNELD and ETCD."""
import os
import subprocess

from lab.folder import PATIENCE
from lab.netns import until
from lab.setups import Setup


def test_connections_survive(net):
    subprocess.run(["modprobe", "--all", "br_netfilter", "wireguard"], check=True)
    with Setup(net) as site:
        site.start_flannel(os.environ["FLANNELD"], os.environ["ETCD"], "wireguard", "--iptables-forward-rules=false")
        until(lambda: all("flannel-wg" in site.ip("oak", "route get " + pod) for pod in site.pods["fir"]), PATIENCE, "the routes", 0.5)
        site.check_survival()
