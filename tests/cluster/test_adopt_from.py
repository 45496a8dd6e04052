# SPDX-License-Identifier: Apache-2.0
"""What `steellb adopt --from` prints for a cluster that has neither SteelLB nor its resource types. test_move_in.py follows the steps."""
import json
import pathlib
import re
import shlex
import subprocess

import pytest

from lab.cluster import ControlPlane
from lab.folder import binary
from lab.objects import NAMESPACE, node, node_at, pod
from lab.others import (SYSTEM, cilium, cilium_itself, clear, commands_in, config_map, create, held, held_by_kube_vip,
                        install_cilium_types, kube_vip, objects_in, provider)

pytestmark = pytest.mark.full

PASSWORD = "s3cr3t"
CONTROL_PLANE = "node-role.kubernetes.io/control-plane"
BGP = {"vip_arp": "false", "bgp_enable": "true", "bgp_as": "64512"}


@pytest.fixture(scope="module")
def server():
    with ControlPlane() as plane:
        install_cilium_types(plane)
        for name in ("shop", "blog"):
            plane.create_namespace(name)
        create(plane.admin, node_at("elm", "192.0.2.12"),
               node("oak", labels={CONTROL_PLANE: "", "node.kubernetes.io/exclude-from-external-load-balancers": ""}))
        yield plane


def adopt(plane, source, *flags, user="admin"):
    done = subprocess.run([binary(), "adopt", "--from=" + source, "--kubeconfig", plane.kubeconfig(user, "default"), *flags],
                          text=True, capture_output=True, timeout=60)
    print(done.stdout, done.stderr)
    assert PASSWORD not in done.stdout + done.stderr
    return done


def moved(plane, source, *objects, flags=()):
    """({"KIND/NAME": spec}, the output) for a cluster with these objects."""
    clear(plane.admin)
    create(plane.admin, *objects)
    done = adopt(plane, source, *flags)
    assert done.returncode == 0
    return {name: o["spec"] for name, o in objects_in(done.stdout).items()}, done.stdout


def reserved(output, pool):
    return objects_in(output)["IPAddressPool/" + pool]["metadata"]["annotations"]["steellb.io/reserve"].split()


def patch_of(output, name):
    return "".join(c for c in commands_in(output) if c.startswith("kubectl patch service") and f" {name} -p" in c)


# --- kube-vip ---


def test_pools_of_kube_vip(server):
    specs, output = moved(
        server, "kube-vip", kube_vip(cp_enable="true", address="198.18.1.100"),
        provider({"cidr-global": "198.18.1.0/24,2001:db8::/120", "range-global": "198.18.9.1-198.18.9.2",
                  "cidr-shop": "198.18.1.10-198.18.1.19", "cidr-blog": "198.18.1.10-198.18.1.19",
                  "range-default": "198.18.8.1-198.18.8.2"}),
        held_by_kube_vip("dual", "198.18.1.1", "2001:db8::1"), held_by_kube_vip("cart", "198.18.1.10", namespace="shop"),
        held_by_kube_vip("in-anothers-range", "198.18.1.19"), held_by_kube_vip("outside", "198.18.7.7"))
    assert specs["IPAddressPool/kube-vip-blog"]["addresses"] == ["198.18.1.10-198.18.1.18"]
    assert specs["IPAddressPool/kube-vip-blog"]["serviceAllocation"] == {"namespaces": ["blog", "shop"]}
    assert specs["IPAddressPool/kube-vip-global"]["addresses"] == [
        "198.18.1.0-198.18.1.9", "198.18.1.20-198.18.1.99", "198.18.1.101-198.18.1.255", "2001:db8::/120"]
    assert specs["IPAddressPool/kube-vip-fixed"] == {"addresses": ["198.18.1.19/32", "198.18.7.7/32"], "autoAssign": False}
    assert reserved(output, "kube-vip-global") == ["198.18.1.1=default/dual", "2001:db8::1=default/dual"]
    assert '"loadBalancerIP": null' in patch_of(output, "dual") and "198.18.1.1,2001:db8::1" in patch_of(output, "dual")
    assert "IPAddressPool/kube-vip-default" not in specs  # the provider prefers cidr-global
    assert "metallb.io/service-namespace=shop,metallb.io/service-name=cart" in output and "ip address del" in output
    assert "svc_enable=false" in output and "delete daemonset" not in output
    assert "autoAssign: true" not in output  # not before all pools exist


def test_nodes_class_and_interfaces_of_kube_vip(server):
    terms = [{"matchExpressions": [{"key": CONTROL_PLANE, "operator": "Exists"}]}]
    affinity = {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": terms}}}
    ours = {"loadBalancerClass": "kube-vip.io/kube-vip-class"}
    specs, output = moved(
        server, "kube-vip", kube_vip(["--services", "--serviceInterface", "eth1"], {"affinity": affinity}, svc_enable=None,
                                     lb_class_only="true"),
        held_by_kube_vip("web", "198.18.1.1", **ours), held("of-another", "198.18.9.9"),
        held_by_kube_vip("dmz", "198.18.2.1", annotations={"kube-vip.io/serviceInterface": "eth2"}, **ours))
    assert specs["L2Advertisement/kube-vip"]["nodeSelectors"] == terms
    assert [specs["L2Advertisement/" + name]["interfaces"] for name in ("kube-vip", "kube-vip-eth2")] == [["eth1"], ["eth2"]]
    assert '"labels": {"kube-vip.io/serviceInterface": "eth2"}' in patch_of(output, "dmz")
    assert "--set loadBalancerClass=kube-vip.io/kube-vip-class --set speaker.ignoreExcludeLB=true" in output
    assert "198.18.9.9" not in output


def test_static_pods_of_kube_vip(server):
    def mirror(name):
        return {"apiVersion": "v1", "kind": "Pod", "spec": dict(kube_vip()["spec"]["template"]["spec"], nodeName=name),
                "metadata": {"name": "kube-vip-" + name, "namespace": SYSTEM, "annotations": {"kubernetes.io/config.mirror": "1"}}}
    for name in ("elm", "oak"):
        server.admin.patch("Node", name, {"metadata": {"labels": {"kubernetes.io/hostname": name}}})
    specs, output = moved(server, "kube-vip", mirror("elm"), mirror("oak"), held_by_kube_vip("web", "198.18.1.1"))
    assert specs["L2Advertisement/kube-vip"]["nodeSelectors"] == [{"matchLabels": {"kubernetes.io/hostname": n}} for n in ("elm", "oak")]
    assert "On oak, remove the manifest" in output


def test_peers_of_kube_vip(server):
    peers = f"192.0.2.1:64513:{PASSWORD}:true:1790,[2001:db8::2]:64514:::::true;100;200;4"
    specs, _ = moved(server, "kube-vip", config_map("settings", {"peers": peers}), held_by_kube_vip("web", "198.18.1.1"),
                     kube_vip(**BGP, bgp_peers={"configMapKeyRef": {"name": "settings", "key": "peers"}}, bgp_hold_time="15",
                              bgp_keepalive_interval="5"))
    assert specs["BGPPeer/kube-vip-192-0-2-1"] == {
        "myASN": 64512, "peerASN": 64513, "peerAddress": "192.0.2.1", "holdTime": "15s", "keepaliveTime": "5s", "nodeSelectors": [{}],
        "ebgpMultiHop": True, "peerPort": 1790, "passwordSecret": {"name": "kube-vip-192-0-2-1", "namespace": "metallb-system"}}
    assert specs["BGPPeer/kube-vip-2001-db8--2"]["bfdProfile"] == "kube-vip"
    assert specs["BFDProfile/kube-vip"] == {"receiveInterval": 100, "transmitInterval": 200, "detectMultiplier": 4}


def test_the_elected_kube_vip_goes_last(server):
    web = held_by_kube_vip("web", "198.18.1.1", annotations={"kube-vip.io/vipHost": "elm"})
    _, output = moved(server, "kube-vip", kube_vip(**BGP, bgp_peers="192.0.2.1:64513"), web)
    assert output.index("kubectl label node oak") < output.index("kubectl label node elm")


# --- Cilium ---

POOL = cilium("CiliumLoadBalancerIPPool", "blue", blocks=[{"cidr": "198.18.1.0/24"}])
LAN = cilium("CiliumL2AnnouncementPolicy", "lan", loadBalancerIPs=True)
SERVICES = {"advertisementType": "Service", "service": {"addresses": ["LoadBalancerIP"]}, "selector": {}}


def cilium_bgp(*advertisements, peer=None, **config):
    families = [{"afi": "ipv4", "safi": "unicast", "advertisements": {"matchLabels": {"to": "tor"}}}]
    peers = [{"name": "tor", "peerASN": 64513, "peerAddress": "192.0.2.1", "peerConfigRef": {"name": "tor"}, **(peer or {})}]
    return [cilium("CiliumBGPClusterConfig", "rack", bgpInstances=[{"name": "main", "localASN": 64512, "peers": peers}]),
            cilium("CiliumBGPPeerConfig", "tor", families=families, **config),
            cilium("CiliumBGPAdvertisement", "services", {"to": "tor"}, advertisements=list(advertisements))]


def test_pools_of_cilium(server):
    selector = {"matchLabels": {"io.kubernetes.service.namespace": "shop", "tier": "front"}}
    specs, output = moved(
        server, "cilium", cilium_itself(), POOL, cilium("CiliumL2AnnouncementPolicy", "lan", loadBalancerIPs=True, interfaces=["^eth0$"]),
        cilium("CiliumLoadBalancerIPPool", "six", blocks=[{"start": "2001:db8::1", "stop": "2001:db8::9"}]),
        cilium("CiliumLoadBalancerIPPool", "shop", blocks=[{"cidr": "198.18.2.0/29"}], allowFirstLastIPs="No", serviceSelector=selector),
        cilium("CiliumLoadBalancerIPPool", "old", blocks=[{"start": "198.18.3.1"}], disabled=True),
        held("dual", "198.18.1.1", "2001:db8::1"), held("cart", "198.18.2.1", namespace="shop", labels={"tier": "front"}),
        held("two", "198.18.1.5", "198.18.1.6", annotations={"lbipam.cilium.io/ips": "198.18.1.5,198.18.1.6"}),
        held("dns", "198.18.1.9", annotations={"lbipam.cilium.io/sharing-key": "it's"}))
    assert specs["IPAddressPool/cilium-blue"]["addresses"] == ["198.18.1.0/24", "2001:db8::1-2001:db8::9"]
    assert specs["IPAddressPool/cilium-old"] == {"addresses": ["198.18.3.1/32"], "autoAssign": False}
    assert specs["IPAddressPool/cilium-shop"] == {
        "addresses": ["198.18.2.1-198.18.2.6"], "autoAssign": True,
        "serviceAllocation": {"namespaceSelectors": [{"matchLabels": {"kubernetes.io/metadata.name": "shop"}}],
                              "serviceSelectors": [{"matchLabels": {"tier": "front"}}]}}
    assert specs["L2Advertisement/cilium-lan"]["interfaces"] == ["eth0"]
    assert '"steellb.io/addresses": "2"' in patch_of(output, "two")
    assert """allow-shared-ip": "it'\\''s"}""" in patch_of(output, "dns")
    assert output.index('"enable-lb-ipam": "false"') < output.index("delete ciliumloadbalancerippools")


def test_cilium_shares_an_ip_between_different_pods(server):
    keys = {"lbipam.cilium.io/sharing-key": "k", "lbipam.cilium.io/sharing-permit-different-pods": "true"}
    services = [held(name, "198.18.1.1", annotations=keys, externalTrafficPolicy="Local", selector={"app": name}, port=port)
                for name, port in (("web", 80), ("mail", 25))]
    _, output = moved(server, "cilium", cilium_itself(), POOL, cilium_bgp(SERVICES), *services)
    assert all('"steellb.io/share": "any-backends"' in patch_of(output, name) for name in ("web", "mail"))


def test_peers_of_cilium(server):
    communities = {"standard": ["64512:1", "65538"], "wellKnown": ["no-export"], "large": ["1:2:3"]}
    web = held("web", "198.18.1.1", labels={"public": "yes"}, externalTrafficPolicy="Local")
    specs, output = moved(server, "cilium", cilium_itself(), POOL, web,
                          cilium_bgp(dict(SERVICES, attributes={"communities": communities}, selector={"matchLabels": {"public": "yes"}}),
                                     authSecretRef="tor", gracefulRestart={"enabled": True}, ebgpMultihop=4,
                                     timers={"holdTimeSeconds": 9, "keepAliveTimeSeconds": 3}))
    assert "note: only one node announces Service default/web" in output
    assert specs["BGPPeer/cilium-tor"] == {
        "myASN": 64512, "peerASN": 64513, "peerAddress": "192.0.2.1", "holdTime": "9s", "keepaliveTime": "3s", "nodeSelectors": [{}],
        "ebgpMultiHop": True, "enableGracefulRestart": True, "passwordSecret": {"name": "cilium-tor", "namespace": "metallb-system"}}
    assert specs["BGPAdvertisement/cilium-services"] == {
        "peers": ["cilium-tor"], "ipAddressPools": ["cilium-blue"], "serviceSelectors": [{"matchLabels": {"public": "yes"}}],
        "communities": ["64512:1", "1:2", "65535:65281", "large:1:2:3"]}


# --- externalIPs ---


def test_external_ips(server):
    specs, output = moved(server, "external-ips", held("web", type="ClusterIP", externalIPs=["198.18.1.1"]),
                          held("on-a-node", type="NodePort", externalIPs=["192.0.2.12"]), held("of-another", "198.18.9.9"))
    assert specs["IPAddressPool/external-ips-nodes"] == {"addresses": ["192.0.2.12/32"], "autoAssign": False}
    assert specs["L2Advertisement/external-ips"] == {"ipAddressPools": ["external-ips-fixed"]}
    assert '"loadBalancerClass": "steellb.io/steellb"' in patch_of(output, "web") and not patch_of(output, "of-another")


# --- losses ---

WEB = held_by_kube_vip("web", "198.18.1.1")
RANGE = provider({"range-global": "198.18.1.1-198.18.1.9"})
CILIUM = [cilium_itself(), POOL, held("web", "198.18.1.1")]
LOCAL = {"externalTrafficPolicy": "Local"}
FROM_SECRET = {"secretKeyRef": {"name": "bgp", "key": "password"}}
ANNOUNCING = [*CILIUM, cilium("CiliumL2AnnouncementPolicy", "all", loadBalancerIPs=True)]
LOSSES = {
    "the value of vip_servicesinterface is in a": ("kube-vip", 1, [kube_vip(NIC=FROM_SECRET, vip_servicesinterface="$(NIC)"), WEB]),
    "scripts are not read": ("kube-vip", 1, [kube_vip(["exec kube-vip --bgp"]), WEB]),
    "default/edge would not be announced: Cilium": ("cilium", 3, [
        ANNOUNCING, held("edge", "198.18.1.2", labels={"io.cilium.gateway/owning-gateway": "edge"})[0]]),
    "default/cilium-ingress would not be announced": ("cilium", 3, [ANNOUNCING, held("cilium-ingress", "198.18.1.2")[0]]),
    "vip_routingtable has no equivalent": ("kube-vip", 1, [kube_vip(vip_routingtable="true"), WEB]),
    "--future has no equivalent": ("kube-vip", 1, [kube_vip([f"--future={PASSWORD}"]), WEB]),
    "kube-vip.io/egress has no": ("kube-vip", 1, [kube_vip(), held_by_kube_vip("web", "198.18.1.1",
                                                                              annotations={"kube-vip.io/egress": "true"})]),
    "addresses by DHCP or DNS": ("kube-vip", 1, [kube_vip(), held("web", "198.18.1.1", loadBalancerIP="0.0.0.0")]),
    '"198.18.1.9-x" is neither': ("kube-vip", 1, [kube_vip(), WEB, provider({"range-global": "198.18.1.9-x"})]),
    "item 2 of bgp_peers is not": ("kube-vip", 1, [kube_vip(**BGP, bgp_peers=f"192.0.2.1:64513:x,{PASSWORD}:false"), WEB]),
    "bgp_peers is in a Secret": ("kube-vip", 3, [kube_vip(**BGP, bgp_peers={"secretKeyRef": {"name": "a", "key": "b"}}), WEB]),
    "the address of the API servers, for which": ("kube-vip", 1, [kube_vip(cp_enable="true", address="198.18.1.1"), WEB]),
    "the class can only be changed": ("kube-vip", 1, [kube_vip(), WEB, held_by_kube_vip("other", "198.18.1.2",
                                                                                      loadBalancerClass="kube-vip.io/kube-vip-class")]),
    "would not keep 198.18.1.1": ("kube-vip", 3, [kube_vip(), held_by_kube_vip("a", "198.18.1.1", selector={"app": "a"}, **LOCAL),
                                                  held_by_kube_vip("b", "198.18.1.1", port=81, selector={"app": "b"}, **LOCAL)]),
    "default/third is not part of this move": ("kube-vip", 3, [kube_vip(), RANGE, held("third", "198.18.9.9",
                                                                                      annotations={"kube-vip.io/ignore": "true"})]),
    "would not be announced in Layer 2": ("kube-vip", 3, [kube_vip(pod_spec={"nodeSelector": {"no": "node"}}), WEB]),
    "announces PodCIDR": ("cilium", 1, [CILIUM, cilium_bgp(SERVICES, {"advertisementType": "PodCIDR"})]),
    "accepts any AS": ("cilium", 1, [CILIUM, cilium_bgp(SERVICES, peer={"peerASN": 0})]),
    "would lose its own route": ("cilium", 1, [CILIUM, held("local", "198.18.1.2", **LOCAL), cilium_bgp(dict(
        SERVICES, service={"addresses": ["LoadBalancerIP"], "aggregationLengthIPv4": 24}))]),
    "while this cluster has an endpoint": ("cilium", 1, [CILIUM, LAN, held("mesh", "198.18.1.2", annotations={
        "service.cilium.io/global": "true"})]),
    "sourceInterface has no equivalent": ("cilium", 1, [CILIUM, cilium_bgp(SERVICES, transport={"sourceInterface": "lo"})]),
    "selects Services by namespace or name": ("cilium", 1, [CILIUM, cilium(LAN["kind"], "lan", loadBalancerIPs=True, serviceSelector={
        "matchLabels": {"io.kubernetes.service.namespace": "default"}})]),
    "the externalIPs of Service default/old": ("cilium", 1, [CILIUM, cilium(LAN["kind"], "lan", loadBalancerIPs=True, externalIPs=True),
                                                             held("old", type="ClusterIP", externalIPs=["198.18.5.5"])]),
    "lacks enable-lb-ipam": ("cilium", 1, [cilium_itself(without=["enable-lb-ipam"]), POOL, LAN]),
    "with RequireDualStack it needs": ("external-ips", 3, [held("half", type="ClusterIP", externalIPs=["198.18.1.1"],
                                                                ipFamilyPolicy="RequireDualStack")]),
    "set externalTrafficPolicy: Cluster": ("external-ips", 3, [
        held("a", type="NodePort", externalIPs=["198.18.1.1"], selector={"app": "a"}, **LOCAL),
        held("b", type="ClusterIP", port=81, externalIPs=["198.18.1.1"], selector={"app": "b"})]),
    "if the move has begun, go on": ("kube-vip", 1, [kube_vip(), held_by_kube_vip("web", "198.18.1.1",
                                                                                  labels={"implementation": "kube-vip"})]),
    "at most 3 of a family": ("external-ips", 3, [held("four", type="ClusterIP", externalIPs=[f"198.18.1.{n}" for n in range(1, 5)])]),
    "from another load balancer": ("external-ips", 1, [held("both", "198.18.9.9", externalIPs=["198.18.1.1"])]),
}


@pytest.mark.parametrize("text", LOSSES)
def test_a_loss_is_named_and_stops(server, text):
    source, status, objects = LOSSES[text]
    clear(server.admin)
    create(server.admin, objects)
    done = adopt(server, source)
    assert (done.returncode, done.stdout) == (status, "")
    assert sum(line.startswith("lost: ") and text in line for line in done.stderr.splitlines()) == 1
    forced = adopt(server, source, "--force")
    assert forced.returncode == 0 and text in forced.stdout
    assert all(o["spec"] for o in objects_in(forced.stdout).values())


@pytest.mark.parametrize("env, source", [
    ({"bgp_peerpass": FROM_SECRET, "bgp_peers": "192.0.2.1:64513:$(bgp_peerpass):false"}, "kubectl get secret"),
    ({"PASS": FROM_SECRET, "bgp_peeraddress": "192.0.2.1", "bgp_peerpass": "$(PASS)"}, "kubectl get secret"),
    ({"PASS": PASSWORD, "TOR": "192.0.2.1", "bgp_peers": "$(TOR):64513:$(PASS):false"}, '@.name=="PASS"'),
    ({"PASS": FROM_SECRET, "bgp_peers": "192.0.2.1:64513:rack-$(PASS):false"}, "head -n 1")])
def test_a_password_is_copied_from_the_variable_that_it_refers_to(server, env, source):
    specs, output = moved(server, "kube-vip", kube_vip(**BGP, **env), WEB)
    [command] = [c for c in commands_in(output) if "create secret" in c]
    assert "BGPPeer/kube-vip-192-0-2-1" in specs and source in command and "cut" not in command


# --- notes ---

GATEWAY = {"gateway.networking.k8s.io/gateway-name": "edge"}
NOTES = {
    "spec.interfaces of L2Advertisement cilium-lan": ("cilium", [CILIUM, cilium(LAN["kind"], "lan", loadBalancerIPs=True,
                                                                                interfaces=["^eth[0-9]+"])]),
    "default/ignored is not part of this move and has no address": ("kube-vip", [kube_vip(), RANGE, WEB, held(
        "ignored", annotations={"kube-vip.io/ignore": "true"})]),
    "default/prefers has ipFamilyPolicy PreferDualStack": ("cilium", [
        CILIUM, cilium(POOL["kind"], "six", blocks=[{"cidr": "2001:db8::/120"}]),
        held("prefers", "198.18.1.2", ipFamilyPolicy="PreferDualStack")]),
    "made from Gateway default/edge": ("cilium", [CILIUM, held("cilium-gateway-edge", "198.18.1.2", labels=GATEWAY)]),
    "`steellb check` will warn": ("external-ips", [held("on-a-node", type="NodePort", externalIPs=["192.0.2.12"])]),
}


@pytest.mark.parametrize("text", NOTES)
def test_a_note_does_not_stop(server, text):
    source, objects = NOTES[text]
    assert sum(line.startswith("# note: ") and text in line for line in moved(server, source, objects)[1].splitlines()) == 1


# --- nodes ---


@pytest.fixture
def odd_nodes(server):
    """ash is tainted, and yew is down."""
    ash, yew = node("ash"), node("yew")
    ash["spec"] = {"taints": [{"key": "edge", "value": "yes", "effect": "NoSchedule"}, {"key": CONTROL_PLANE, "effect": "NoSchedule"}]}
    yew["spec"] = {"taints": [{"key": "broken", "effect": "NoExecute"}]}
    yew["status"]["conditions"].append({"type": "Ready", "status": "Unknown"})
    create(server.admin, ash, yew)
    yield
    for name in ("ash", "yew"):
        server.admin.delete("Node", name)


def tolerating(*tolerations):
    return [kube_vip(pod_spec={"tolerations": list(tolerations)}, **BGP, bgp_peers="192.0.2.1:64513"), WEB]


@pytest.mark.parametrize("source, objects, on_ash", [
    ("cilium", [CILIUM, cilium_bgp(SERVICES)], True),
    ("kube-vip", tolerating({"operator": "Exists"}), True),
    ("kube-vip", tolerating({"key": "edge", "value": "yes"}, {"key": CONTROL_PLANE, "operator": "Exists"}), True),
    ("kube-vip", tolerating({"key": "edge", "value": "no"}, {"key": CONTROL_PLANE, "operator": "Exists"}), False)])
def test_speakers_run_where_the_other_announces(server, odd_nodes, source, objects, on_ash):
    _, output = moved(server, source, objects)
    commands = commands_in(output)
    helm = shlex.split(next(c for c in commands if c.startswith("helm ")))
    tolerations = [json.loads(word.partition("=")[2]) for word in helm if word.startswith("speaker.tolerations=")]
    assert tolerations == [[{"key": "edge", "operator": "Exists"}]] * on_ash
    nodes = ["ash"] * on_ash + ["elm", "oak"]
    assert re.findall(r"--node (\w+)", output) == nodes * 2  # first for its speaker, then for its sessions
    assert re.findall(r"label node (\w+)", output) == nodes
    assert source != "cilium" or "note: node yew is not ready" in output


def test_a_node_without_a_speaker_is_a_loss(server):
    clear(server.admin)
    server.create_namespace(NAMESPACE)
    server.create_account("speaker")
    create(server.admin, kube_vip(), WEB)
    server.create_pod(pod("speaker-elm", "elm"), "192.0.2.12")
    done = adopt(server, "kube-vip")
    assert done.returncode == 1 and re.findall(r"lost: node (\w+) .* no speaker", done.stderr) == ["oak"]


def test_the_address_of_the_api_servers_moves_with_the_sessions(server):
    both = kube_vip(**BGP, bgp_peers="192.0.2.1:64513", cp_enable="true", address="198.18.1.9")
    specs, output = moved(server, "kube-vip", both, RANGE, WEB)
    assert specs["IPAddressPool/kube-vip-global"]["addresses"] == ["198.18.1.1-198.18.1.8"]
    assert output.index("--from=FILE") < output.index("delete daemonset") < output.index("until kubectl label node elm")
    static = {"apiVersion": "v1", "kind": "Pod", "spec": dict(both["spec"]["template"]["spec"], nodeName="oak"),
              "metadata": {"name": "kube-vip-oak", "namespace": SYSTEM, "annotations": {"kubernetes.io/config.mirror": "1"}}}
    server.admin.patch("Node", "oak", {"metadata": {"labels": {"kubernetes.io/hostname": "oak"}}})
    _, output = moved(server, "kube-vip", static, WEB)
    assert output.index("--from=FILE") < output.index("On oak, remove the manifest")


# --- the command ---


@pytest.mark.parametrize("source, row, objects", [("kube-vip", "kube-vip", [kube_vip(), RANGE, WEB]),
                                                  ("cilium", "Cilium", [CILIUM, LAN, cilium_bgp(SERVICES)])])
def test_the_rights_in_the_manual_suffice(server, source, row, objects):
    manual = (pathlib.Path(__file__).parents[2] / "docs/move-in.md").read_text()
    manual = manual.partition("## RBAC permissions")[2].partition("##")[0]
    cells = "".join(re.findall(rf"^\| (?:all|{row})[^|]*\|(.*)", manual, re.MULTILINE))
    rules = [{"resources": [name], "apiGroups": [group], "verbs": ["get", "list"]}
             for name, group in re.findall(r"`([^.`]+)\.?([^`]*)`", cells)]
    rbac = {"apiVersion": "rbac.authorization.k8s.io/v1", "metadata": {"name": source}}
    server.create_account(source, "default")
    create(server.admin, dict(rbac, kind="ClusterRole", rules=rules),
           dict(rbac, kind="ClusterRoleBinding", subjects=[{"kind": "ServiceAccount", "name": source, "namespace": "default"}],
                roleRef={"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": source}))
    specs, _ = moved(server, source, objects)
    assert objects_in(adopt(server, source, user=source).stdout).keys() == specs.keys()


def test_without_the_other(server):
    clear(server.admin)
    assert [adopt(server, source).returncode for source in ("kube-vip", "cilium", "metallb")] == [2, 2, 2]
    assert "nothing to move" in adopt(server, "external-ips").stdout
    assert adopt(server, "external-ips", "--undo").returncode == 2
