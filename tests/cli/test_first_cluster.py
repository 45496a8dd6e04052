# SPDX-License-Identifier: Apache-2.0
"""`status` notes the mistakes of a new installation before a Service shows them."""
# ruff: noqa: F811
import json

import pytest

from lab.bgp import bgp_advertisement
from lab.folder import l2_advertisement, node, pool
from lab.objects import node_at
from test_causes import IPS, NAMESPACE, VIP, SelectingHandler, cluster, printed, remove, server  # noqa: F401

LABEL = "node.kubernetes.io/exclude-from-external-load-balancers"


@pytest.fixture
def empty(cluster):
    remove(cluster, "services", "endpointslices", "servicel2statuses")
    cluster.report(cluster.prober)
    return cluster


def notes(cluster):
    """They do not change the exit status, and are complete without -v."""
    status, found = cluster.ask("status"), cluster.ask("status", "-o", "json").json["notes"]
    assert status.status == 0 and all(note in status.out for note in found), status.out
    return found


def exclude(cluster, names=IPS):
    cluster.api.put("nodes", *(node(name, labels={LABEL: "", "name": name}) for name in names))


@pytest.mark.parametrize("mode", ["Layer 2", "BGP"])
def test_all_nodes_have_the_exclusion_label(empty, mode):
    if mode == "BGP":
        remove(empty, "l2advertisements")
        empty.api.put("bgpadvertisements", bgp_advertisement())
    exclude(empty, ["elm", "fir"])
    assert notes(empty) == []
    exclude(empty)
    [note] = notes(empty)
    assert note.startswith("no node may announce pool home") and LABEL in note and "speaker.ignoreExcludeLB: true" in note
    assert "machine.nodeLabels" in note
    empty.api.objects["pods", NAMESPACE, "speaker-elm"]["spec"]["containers"][0]["args"] = ["--ignore-exclude-lb"]
    assert notes(empty) == []


@pytest.mark.parametrize(("name", "count"), [("elm", 1), ("ash", 0)])
def test_only_the_selected_nodes_count(empty, name, count):
    exclude(empty, ["elm"])
    empty.api.put("l2advertisements", l2_advertisement(nodeSelectors=[{"matchLabels": {"name": name}}]))
    assert len(notes(empty)) == count


def test_a_service_turns_the_note_into_a_problem(cluster):
    exclude(cluster)
    remove(cluster, "servicel2statuses")
    assert "speaker.ignoreExcludeLB: true" in printed(cluster)[2] and "note: " not in cluster.ask("status").out


def test_pools_without_an_advertisement(empty):
    empty.api.put("ipaddresspools", pool("six", "2001:db8::/64"))
    empty.api.put("l2advertisements", l2_advertisement(ipAddressPools=["home"]))
    [note] = notes(empty)
    assert note.startswith("no node may announce pool six, because no L2Advertisement")
    remove(empty, "l2advertisements")
    assert "pools home, six" in notes(empty)[0]


@pytest.mark.parametrize(("addresses", "count"), [(["192.0.2.1/32", "192.0.2.2-192.0.2.3"], 0), (["192.0.2.1-192.0.2.4"], 1)])
def test_nodes_answer_for_their_own_ips(empty, addresses, count):
    remove(empty, "l2advertisements")
    empty.api.put("nodes", *(node_at(*entry) for entry in IPS.items()))
    empty.api.put("ipaddresspools", pool("home", *addresses))
    assert empty.ask("status").out.count("no node may announce") == count


def test_a_node_pool_needs_no_advertisement(empty):
    remove(empty, "l2advertisements")
    made = pool("home")
    made["metadata"]["annotations"] = {"steellb.io/from-nodes": ""}
    empty.api.put("ipaddresspools", made)
    assert notes(empty) == []


@pytest.mark.parametrize(("cidr", "count"), [(VIP + "/28", 0), ("198.51.100.0/24", 1)])
@pytest.mark.parametrize("version", ["crd.projectcalico.org/v1", "projectcalico.org/v3"])
def test_calico_advertises_the_pool(empty, monkeypatch, version, cidr, count):
    def only_that_version(request, get=empty.api.RequestHandlerClass.do_GET):
        if "calico" in request.path and not request.path.startswith(f"/apis/{version}/"):
            return request.refuse(404, "NotFound")
        return get(request)
    monkeypatch.setattr(empty.api.RequestHandlerClass, "do_GET", only_that_version)
    remove(empty, "l2advertisements")
    empty.api.put("bgpconfigurations", {"apiVersion": version, "kind": "BGPConfiguration",
                                        "metadata": {"name": "default"}, "spec": {"serviceLoadBalancerIPs": [{"cidr": cidr}]}})
    assert len(notes(empty)) == count


def test_an_installation_without_speakers_only_assigns_ips(empty):
    remove(empty, "l2advertisements")
    for name in IPS:
        empty.api.delete("pods", f"speaker-{name}", NAMESPACE)
    assert "no node may announce" not in empty.ask("status", "-v").out


@pytest.mark.parametrize("kind", ["l2advertisements", "pods"])
def test_what_may_not_be_read_gives_no_note(empty, kind):
    exclude(empty)
    empty.api.forbidden = [kind]
    assert "no node may announce" not in empty.ask("status", "-v").out


OLD_CONFIG = "address-pools:\n- {name: home, protocol: layer2, addresses: [192.0.2.240/30]}\n"


def old_config(cluster, name="config", text=OLD_CONFIG):
    remove(cluster, "ipaddresspools", "l2advertisements", "servicel2statuses")
    made = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name, "namespace": NAMESPACE}, "data": {"config": text}}
    cluster.api.put("configmaps", made)
    return made


@pytest.mark.parametrize("name", ["config", "metallb"])
def test_the_pool_is_in_the_old_config_map(cluster, steellb, name):
    made = old_config(cluster, name)
    _, cause, step = printed(cluster)
    assert f"old ConfigMap {name}" in cause and f"kubectl get configmap -n {NAMESPACE} {name} -o yaml | kubectl steellb" in step
    words = step.split(" | ")[1].split()[2:]
    assert "kind: IPAddressPool" in steellb(*words, stdin=json.dumps(made).encode()).out


def test_the_permission_to_get_the_config_map_is_enough(cluster, monkeypatch):
    made = old_config(cluster)

    class Handler(SelectingHandler):
        def answer(self, status, document):
            is_listing = self.path.partition("?")[0].endswith("/configmaps")
            super().answer(*(200, made) if self.path.endswith("/configmaps/config") else (403 if is_listing else status, document))

    monkeypatch.setattr(cluster.api, "RequestHandlerClass", Handler)
    assert "old ConfigMap config" in printed(cluster)[1]


def test_the_old_config_map_is_noted_before_the_first_service(empty):
    old_config(empty)
    assert "configmaptocrs" in notes(empty)[0]
    empty.api.put("ipaddresspools", pool("home", VIP + "/30"))
    assert "ConfigMap" not in empty.ask("status").out


@pytest.mark.parametrize(("text", "forbidden"), [("interfaces: [eth0]", []), (OLD_CONFIG, ["configmaps"])], ids=["other", "forbidden"])
def test_no_old_config_map_is_known(cluster, text, forbidden):
    old_config(cluster, text=text)
    cluster.api.forbidden = forbidden
    assert printed(cluster)[1:] == [f"Cause: It has no address, since there is no IPAddressPool in namespace {NAMESPACE}.",
                                    "Next:  Create one."]
    assert cluster.ask("explain", "web").err == ""
