# SPDX-License-Identifier: Apache-2.0
"""`steellb speaker` with 10,000 Services: it answers the network while it re-evaluates all of them."""
import http.client
import ipaddress
import ssl
import subprocess

import pytest

from lab.api_server import ApiServer
from lab.folder import PATIENCE, binary, endpoints, l2_advertisement, node, pool, service
from lab.netns import ENV, InNamespace, until
from lab.speaker_pair import RULES, SpeakerPair
from lab.turns import Turns, samples

pytestmark = pytest.mark.unsanitized

COUNT = 10000
FIRST = ipaddress.IPv4Address("198.18.64.0")


def metrics_in(ns):
    """{series: value}; None before the speaker listens."""
    try:
        with InNamespace(ns):
            connection = http.client.HTTPSConnection("127.0.0.1", 9120, context=ssl._create_unverified_context(), timeout=PATIENCE)
            connection.connect()
    except ConnectionRefusedError:
        return None
    connection.request("GET", "/metrics", headers={"Authorization": "Bearer anybody"})
    text = connection.getresponse().read().decode()
    connection.close()
    return samples(text)


class Speaker:
    """A speaker with real-time priority, so that other load does not affect its timing."""

    def __init__(self, net, ns, kubeconfig):
        self.net, self.ns = net, net._name(ns)
        self.log_path = f"{net.folder}/speaker.log"
        with open(self.log_path, "wb") as log:
            self.process = net.popen(
                ns, binary(), "speaker", "--kubeconfig", kubeconfig, "--namespace", "metallb-system", "--node-name", ns,
                "--control-socket=", "--realtime", stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=ENV)

    def metrics(self):
        assert self.process.poll() is None
        return metrics_in(self.ns)

    def until_announced(self, count):
        def announced():
            found = self.metrics()
            return found and sum(series.startswith("metallb_speaker_announced{") for series in found) == count
        until(announced, 2 * PATIENCE, f"{count} announced addresses", step=0.2)


@pytest.fixture
def speaker(net):
    net.add_ns("oak")
    net.add_ns("client")
    net.veth("oak", "eth0", "client", "eth0")
    with InNamespace(net._name("oak")):
        api = ApiServer(("127.0.0.1", 8001))
    api.put("nodes", node("oak"), *(node(f"node{i}") for i in range(49)))
    api.put("ipaddresspools", pool("home", f"{FIRST}/18"))
    api.put("l2advertisements", l2_advertisement())
    names = [f"s{i}" for i in range(COUNT)]
    api.put("services", *({**service(name, externalTrafficPolicy="Local"),
                           "status": {"loadBalancer": {"ingress": [{"ip": str(FIRST + i)}]}}} for i, name in enumerate(names)))
    api.put("endpointslices", *(endpoints(name, ["oak"]) for name in names))
    kubeconfig = f"{net.folder}/kubeconfig"
    api.write_kubeconfig(kubeconfig)
    found = Speaker(net, "oak", kubeconfig)
    yield found, api
    net.stop(found.process)
    api.shutdown()


@pytest.mark.timed
def test_no_long_turns(speaker):
    """A change of a node or of the configuration re-evaluates every Service."""
    oak, api = speaker
    oak.until_announced(COUNT)
    api.put("nodes", node("node7", labels={"rack": "b"}))
    api.put("ipaddresspools", pool("more", "198.19.0.0/24"))
    api.put("nodes", node("oak", unavailable=True))
    oak.until_announced(0)
    api.put("nodes", node("oak"))
    oak.until_announced(COUNT)
    Turns(oak.metrics()).check()


@pytest.mark.timed
def test_no_long_turns_with_rules(net):
    """Half of the addresses fail over, and all Services are diverted."""
    with SpeakerPair(net) as pair:
        pair.put({f"s{i}": str(FIRST + i) for i in range(COUNT)})
        pair.start(*RULES, "--realtime")
        pair.until_status(lambda s: len(s["announcing"]) > COUNT * 0.4, "half of the addresses")
        pair.kill_elm()
        pair.until_status(lambda s: s["rules"]["divertedPorts"] == COUNT, "the diversions")
        until(lambda: net.run("oak", "nft", "list", "ruleset").count(": 198.18.254.1 . 80") == COUNT, PATIENCE,
              "all are in the kernel", step=0.5)
        Turns(metrics_in(net._name("oak"))).check()
