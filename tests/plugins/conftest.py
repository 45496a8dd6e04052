# SPDX-License-Identifier: Apache-2.0
"""One cluster for each plugin, which the tests of a file share. EVERY_WAY=1 adds a second one with Cilium in other modes."""
import contextlib
import os

import pytest

from lab import programs, runtime, tiers
from lab.peers import Bird

# The lab, the mode of kube-proxy, and values for the plugin's chart.
CLUSTERS = {
    "flannel": ("FlannelLab", "iptables", {}),
    "cilium": ("CiliumLab", None, {}),
}
if os.environ.get("EVERY_WAY"):
    CLUSTERS["cilium-dsr"] = ("CiliumLab", None, {
        "routingMode": "native", "autoDirectNodeRoutes": True, "loadBalancer": {"mode": "dsr"}, "bpf": {"masquerade": True},
        "ipv4NativeRoutingCIDR": "198.18.0.0/16", "ipv6NativeRoutingCIDR": "2001:db8:100::/48", "defaultLBServiceIPAM": "none"})
MODULES = "kube", "kubectl", "metallb-chart"


def pytest_itemcollected(item):
    tiers.default(item, pytest.mark.plugins)


@pytest.fixture(scope="session", autouse=True)
def plugins_prerequisites():
    if reason := runtime.missing() or Bird.missing() or runtime.fetch(MODULES):
        pytest.skip(reason)


@contextlib.contextmanager
def cluster(name, proxy_mode, values):
    from lab import plugin_labs  # only now: it needs MODULES
    from served import Served

    kind = getattr(plugin_labs, name)
    if reason := kind.missing():
        pytest.skip(reason)
    for module in kind.module, *kind.more_modules:
        programs.folder_or_skip(module)
    with kind(proxy_mode, values) as lab:
        yield Served(lab)


@pytest.fixture(scope="module", params=CLUSTERS)
def served(request):
    with cluster(*CLUSTERS[request.param]) as made:
        yield made


@pytest.fixture(scope="module")
def beside(request):
    """The cluster that the file describes in CLUSTER, like an entry of CLUSTERS."""
    with cluster(*request.module.CLUSTER) as made:
        yield made
