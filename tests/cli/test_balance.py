# SPDX-License-Identifier: Apache-2.0
"""What `check` and `explain` say about steellb.io/balance."""
import subprocess

import pytest

from lab.bgp import bgp_advertisement, bgp_peer, drained
from lab.folder import NODES, documents, endpoints, l2_advertisement, node, pool, service


def balanced(name="web", year=2020, value="pods", annotations=None, **spec):
    made = service(name, annotations={"steellb.io/balance": value, **(annotations or {})}, **{"externalTrafficPolicy": "Local", **spec})
    made["metadata"]["creationTimestamp"] = f"{year}-01-01T00:00:00Z"
    return made


def said(binary, command, *objects, advertisements=None, nodes=None):
    manifest = documents(pool("home", "192.0.2.8/29"), *advertisements or [l2_advertisement()], *nodes or map(node, NODES), *objects)
    done = subprocess.run([binary, *command.split(), "-f", "-"], input=manifest, capture_output=True, text=True, check=False)
    return " ".join((done.stdout + done.stderr).split())


def ports(count):
    return [{"name": f"p{i}", "port": 1 + i} for i in range(count)]


@pytest.mark.parametrize(("made", "words"), [
    (balanced(value="true"), 'is "true", which has no effect; use pods'),
    (balanced(externalTrafficPolicy="Cluster"), "has no effect with externalTrafficPolicy Cluster"),
    (balanced(sessionAffinity="ClientIP"), "has no effect with sessionAffinity ClientIP"),
    (balanced(annotations={"metallb.io/allow-shared-ip": "k", "steellb.io/share": "any-backends"}), "has no effect together with"),
    (balanced(ports=[{"port": 53, "protocol": "UDP"}]), "has no effect, because only TCP ports are balanced"),
    (balanced(ports=ports(65)), "has no effect, because at most 64 TCP ports"),
])
def test_check_names_a_useless_annotation(binary, made, words):
    assert "steellb.io/balance " + words in said(binary, "check", made, endpoints("web"))


def test_check_warns_without_layer2(binary):
    only_bgp = bgp_advertisement(), bgp_peer("router", "198.51.100.1", 64500, 64501)
    assert "has no effect without an L2Advertisement" in said(binary, "check", balanced(), endpoints("web"), advertisements=only_bgp)


def test_older_services_get_the_ports_first(binary):
    """A Service that does not fit, or cannot be balanced, leaves its room to younger ones."""
    text = said(binary, "check", balanced("young", 2023, ports=ports(4)), balanced("large", 2022, ports=ports(5)),
                balanced("old", 2021, ports=[*ports(60), {"name": "dns", "port": 53, "protocol": "UDP"}]),
                balanced("sticky", 2020, ports=ports(9), sessionAffinity="ClientIP"))
    assert text.count("at most 64") == 1 and "large: annotation steellb.io/balance has no effect, because at most 64" in text, text


def test_explain_shows_the_share_of_each_node(binary):
    def explained(*objects, **options):
        return said(binary, "explain -v default/web", *objects, **options)
    pods = endpoints("web", ["oak", "elm", "elm", "elm", "fir"])
    assert "balanced by ready Pods: elm 60%, fir 20%, oak 20%" in explained(balanced(), pods)
    again = endpoints("web", ["oak", "elm"])
    again["metadata"]["name"] = "web-2"
    assert "Pods: elm 60%, fir 20%, oak 20%" in explained(balanced(), pods, again), "an endpoint in two slices counts once"
    assert "Pods: elm 75%, oak 25%" in explained(balanced(), pods, nodes=[node("oak"), node("elm"), drained("true", "fir")])
    assert "so connections stay on oak" in explained(balanced(publishNotReadyAddresses=True), endpoints("web", ["oak"], serving=False))
    text = explained(balanced(sessionAffinity="ClientIP"), pods)
    assert "has no effect with sessionAffinity" in text and "%" not in text
