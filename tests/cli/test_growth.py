# SPDX-License-Identifier: Apache-2.0
"""From files alone, `plan` approves a configuration only if it has grown, and never because of an IP that it has assumed."""
import pytest

from manifests import bgp, l2, metallb, node, peer, pool

RANGE, IPS = "192.0.2.240-192.0.2.249", "metallb.io/loadBalancerIPs"
HOME, EDGE, ROUTER = pool("home", RANGE), pool("edge", "198.51.100.0/28"), peer("tor", "198.18.0.1")
LAN, ROUTED = [HOME, l2()], [HOME, bgp(), ROUTER]
ZONE = [{"matchLabels": {"zone": "a"}}]


def made(version, kind, name, spec=None, **metadata):
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name, **metadata}, **({"spec": spec} if spec else {})}


def annotated(o, key, value):
    return o | {"metadata": o["metadata"] | {"annotations": o["metadata"].get("annotations", {}) | {"steellb.io/" + key: value}}}


def web(annotations=None, labels=None, name="web", **spec):
    return made("v1", "Service", name, {"type": "LoadBalancer", "selector": {"app": name}, "ports": [{"port": 80}], **spec},
                annotations=annotations or {}, labels=labels or {})


def release(values, chart="proxy", **spec):
    return made("helm.toolkit.fluxcd.io/v2", "HelmRelease", "a", {"chart": {"spec": {"chart": chart}}, "values": values, **spec})


@pytest.fixture
def compare(steellb, write, tmp_path):
    """Each side is a list of documents, or {file: documents}."""
    def run(old, new, *options):
        for side, files in ("old", old), ("new", new):
            for name, documents in (files if isinstance(files, dict) else {"all.yaml": files}).items():
                (tmp_path / side / name).parent.mkdir(parents=True, exist_ok=True)
                write(f"{side}/{name}", *documents)
        return steellb("plan", "-R", "--against", tmp_path / "old", "-f", tmp_path / "new", *options)
    return run


GROWTH = {
    "a longer range": (LAN, [pool("home", "192.0.2.230-192.0.2.250"), l2()]),
    "a second family": (LAN, [pool("home", RANGE, "2001:db8::/120"), l2()]),
    "the same IPs in other entries": ([pool("home", "192.0.2.0/24")], [pool("home", "192.0.2.100-192.0.2.255", "192.0.2.0-192.0.2.99")]),
    "autoAssign": (LAN, [pool("home", RANGE, autoAssign=False), l2()]),
    "a pool": (LAN, [*LAN, pool("edge", "198.51.100.0/28", serviceAllocation={"priority": 1})]),
    "a pool at the start of a list": ([HOME, l2(ipAddressPools=["home"])], [HOME, EDGE, l2(ipAddressPools=["edge", "home"])]),
    "a pool with a gateway": ([HOME, l2(ipAddressPools=["home"])],
                              [HOME, l2(ipAddressPools=["home"]), EDGE,
                               annotated(l2("dmz", ipAddressPools=["edge"]), "gateway", "198.18.0.1")]),
    "the first advertisement": ([HOME], [HOME, l2(interfaces=["eth1"])]),
    "BGP beside Layer 2": (LAN, [*LAN, bgp(), ROUTER]),
    "a second router": (ROUTED, [*ROUTED, peer("other", "198.18.0.2")]),
    "an alias and a profile": (ROUTED, [*ROUTED, metallb("BFDProfile", "fast"),
                                        metallb("Community", "all", communities=[{"name": "quiet", "value": "65535:65282"}])]),
    "the first configuration": ([web()], [web(), HOME, bgp(localPref=5), annotated(ROUTER, "return", "same-way")]),
}


@pytest.mark.parametrize(("old", "new"), GROWTH.values(), ids=GROWTH)
def test_growth_is_approved(compare, old, new):
    result = compare(old, new)
    assert result.status == 0 and "not evaluated" not in result.out and "configuration\n" in result.out


def selecting(expression, *namespaces):
    return [pool("home", RANGE, serviceAllocation={"namespaceSelectors": [expression]}), l2(),
            *(made("v1", "Namespace", "shop", labels=labels) for labels in namespaces)]


def following(host_parts, prefix=""):
    return [annotated(annotated(pool("home", RANGE, host_parts), "prefix-from", "eth0"), "prefix", prefix), l2()]


UNLABELED = {"matchExpressions": [{"key": "internal", "operator": "DoesNotExist"}]}
VARIABLE = pool("other", "${RANGE}")
ANNOUNCED = "may change how the existing pool home is announced"
NO_GROWTH = {
    "a shorter range": (LAN, [pool("home", "192.0.2.240-192.0.2.247"), l2()], f"home loses IPs of {RANGE}, beginning with 192.0.2.248"),
    "a hole": (LAN, [pool("home", "192.0.2.230-192.0.2.242", "192.0.2.244-192.0.2.255"), l2()], "beginning with 192.0.2.243"),
    "other host parts": (following("::10-::1f"), following("::20-::2f"), "IPAddressPool home loses ::10-::1f"),
    "another prefix": (following("::10-::1f", "2001:db8:1::/64"), following("::10-::1f", "2001:db8:2::/64"), "loses the prefix"),
    "a renamed pool": (LAN, [pool("new", RANGE), l2()], "IPAddressPool home is removed"),
    "avoidBuggyIPs": (LAN, [pool("home", RANGE, avoidBuggyIPs=True), l2()], "changes its spec.avoidBuggyIPs"),
    "a node pool": (LAN, [*LAN, annotated(pool("nodes"), "from-nodes", "role=edge")], "its annotation steellb.io/from-nodes may"),
    "no advertisement": (LAN, [HOME], "L2Advertisement lan is removed"),
    "an interface": (LAN, [HOME, l2(interfaces=["eht0"])], "L2Advertisement lan changes its spec.interfaces"),
    "a first list of pools": (LAN, [HOME, l2(ipAddressPools=["home"])], "no longer selects all pools"),
    "a shorter list of pools": ([HOME, EDGE, l2(ipAddressPools=["home", "edge"])], [HOME, EDGE, l2(ipAddressPools=["home"])],
                                "no longer names pool edge"),
    "an announced pool in a second list": ([*LAN, EDGE, l2("more", ipAddressPools=["edge"], interfaces=["eth1"])],
                                           [*LAN, EDGE, l2("more", ipAddressPools=["edge", "home"], interfaces=["eth1"])], ANNOUNCED),
    "more nodes in the election": ([HOME, l2(nodeSelectors=ZONE)], [HOME, l2(nodeSelectors=ZONE), l2("all")], ANNOUNCED),
    "a gateway": (LAN, [*LAN, annotated(l2("dmz"), "gateway", "192.0.2.1")], ANNOUNCED),
    "Layer 2 beside BGP": (ROUTED, [*ROUTED, l2()], ANNOUNCED),
    "a community for existing routes": (ROUTED, [*ROUTED, bgp("quiet", communities=["65535:65282"])], ANNOUNCED),
    "a community for a Layer 2 pool": (LAN, [*LAN, ROUTER, bgp(communities=["65535:666"])], ANNOUNCED),
    "a pool of another repository": (LAN, [*LAN, l2("more", ipAddressPools=["theirs"])], "now names pool theirs"),
    "a pool with a variable": ([VARIABLE], [VARIABLE, l2()], "may now select pools that were not evaluated"),
    "another AS": (ROUTED, [HOME, bgp(), peer("tor", "198.18.0.1", peer_asn=64999)], "BGPPeer tor changes its spec.peerASN"),
    "the same router": (ROUTED, [*ROUTED, peer("b", "198.18.0.1", sourceAddress="198.18.0.9")], "may affect the routes of BGPPeer tor"),
    "a peer without MEDs": ([HOME, bgp(), annotated(ROUTER, "failover", "med")],
                            [HOME, bgp(), annotated(ROUTER, "failover", "med"), peer("b", "198.18.0.2", nodeSelectors=ZONE)],
                            "may affect the routes of BGPPeer tor"),
    "a return path": (ROUTED, [*ROUTED, annotated(peer("b", "198.18.0.2"), "return", "same-way")], "steellb.io/return may affect"),
    "a redefined community": (ROUTED, [*ROUTED, metallb("Community", "all", communities=[{"name": "64500:1", "value": "65535:666"}])],
                              "redefines the community 64500:1"),
    "a Namespace loses a label": (selecting(ZONE[0], {"zone": "a"}), selecting(ZONE[0], {}), "no longer selects Namespace shop"),
    "a Namespace gets a label": (selecting(UNLABELED), selecting(UNLABELED, {"internal": "yes"}), "no longer selects Namespace shop"),
    "a Node loses a label": ([*LAN, node("oak", zone="a")], [*LAN, node("oak")], "Node oak changes its labels"),
    "a failed render": ([web()], [], "the new files are empty"),
}


@pytest.mark.parametrize(("old", "new", "words"), NO_GROWTH.values(), ids=NO_GROWTH)
def test_anything_else_is_not_approved(compare, old, new, words):
    result = compare(old, new)
    assert result.status == 4 and words in result.out
    assert compare(old, old).status == 0


def test_the_advice_for_a_removal_is_no_preview_of_an_apply(compare):
    assert "`kubectl steellb plan -f FILE`" in compare(LAN, [HOME, l2(interfaces=["eth1"])]).out
    assert "`kubectl steellb plan` to see what uses it" in compare(LAN, [HOME]).out


def test_a_harmed_ip_takes_precedence(compare):
    result = compare([*LAN, web()], [pool("home", "192.0.2.244/30"), l2(), web()])
    assert result.status == 3 and "not evaluated" not in result.out


# --- assumed IPs ---

TWO = [HOME, EDGE, l2()]
SELECTIVE = [pool("a", RANGE), pool("b", "198.51.100.0/28"), l2(ipAddressPools=["a"]), l2("b", ipAddressPools=["b"], serviceSelectors=ZONE)]
SHARED = {IPS: "192.0.2.241", "metallb.io/allow-shared-ip": "key"}
ASSUMED = {
    "the assumed IP is requested": (LAN, web(), web({IPS: "192.0.2.240"}), 4),
    "the same with the field": (LAN, web(), web(loadBalancerIP="192.0.2.240"), 4),
    "the request moves to the annotation": (LAN, web(loadBalancerIP="192.0.2.245"), web({IPS: "192.0.2.245"}), 0),
    "the request goes": (LAN, web({IPS: "192.0.2.245"}), web(), 0),
    "a request outside the pools is corrected": (LAN, web({IPS: "192.0.2.1"}), web({IPS: "192.0.2.241"}), 4),
    "the pools are elsewhere": ([], web({IPS: "192.0.2.1"}), web({IPS: "192.0.2.2"}), 4),
    "the assumed pool is requested": (TWO, web(), web({"metallb.io/address-pool": "edge"}), 4),
    "the only pool is requested": (LAN, web(), web({"metallb.io/address-pool": "home"}), 0),
    "a label that another pool needs": (SELECTIVE, web(labels={"zone": "a"}), web(), 4),
    "a label that nothing selects": (SELECTIVE, web(labels={"zone": "a", "v": "1"}), web(labels={"zone": "a", "v": "2"}), 0),
    "a port": (LAN, web(), web(ports=[{"port": 443}]), 0),
    "a port on a shared IP": (LAN, web(SHARED), web(SHARED, ports=[{"port": 443}]), 4),
    "the policy on a shared IP": (LAN, web(SHARED), web(SHARED, externalTrafficPolicy="Local"), 4),
    "the sharing key": (LAN, web(SHARED), web({IPS: "192.0.2.241"}), 4),
}


@pytest.mark.parametrize(("config", "old", "new", "status"), ASSUMED.values(), ids=ASSUMED)
def test_an_assumed_ip_justifies_no_approval(compare, config, old, new, status):
    result = compare([*config, old], [*config, new])
    assert result.status == status and ("not evaluated: Service default/web " in result.out) == (status == 4)


def test_a_status_shows_the_ip(compare):
    status = {"status": {"loadBalancer": {"ingress": [{"ip": "192.0.2.245"}]}}}
    assert compare([*LAN, web() | status], [*LAN, web({IPS: "192.0.2.245"}) | status]).status == 0


# --- values that count wherever they are ---

def application(**source):
    return [made("argoproj.io/v1alpha1", "Application", "a", {"source": {"path": "edge", **source}})]


def listing(*resources):
    return {"kustomization.yaml": [{"resources": list(resources)}]}


OWN = {"lb/release.yaml": [release({}, "steellb")]}
BALANCED = {"type": "LoadBalancer", "port": 80}
VALUES = {
    "our release is deleted": (OWN, {}),
    "our speakers are switched off": (OWN, {"lb/release.yaml": [release({"speaker": {"enabled": False}}, "steellb")]}),
    "our file of values": ({"metallb/values.yaml": [{"speaker": {"a": 1}}]}, {"metallb/values.yaml": [{"speaker": {"a": 2}}]}),
    "our subchart": ({"lb/values.yaml": [{"metallb": {"speaker": {"enabled": on}}}]} for on in (True, False)),
    "our remote manifest": (listing("config.yaml", "https://git.example/metallb.yaml"), listing("config.yaml")),
    "our directory is left out": (OWN | listing("config.yaml", "lb"), OWN | listing("config.yaml")),
    "a port of a chart's Service": ({"a.yaml": [release({"service": BALANCED | {"port": port}})]} for port in (80, 443)),
    "two items swap their IPs": ({"a.yaml": [release({"all": [{"loadBalancerIP": f"192.0.2.24{n}"} for n in order]})]}
                                 for order in ("12", "21")),
    "another file of values": ({"a.yaml": application(helm={"valueFiles": [name]})} for name in ("a.yaml", "b.yaml")),
    "the order of the files": ({"a.yaml": application(helm={"valueFiles": list(order)})} for order in ("ab", "ba")),
    "an excluded file": ({"a.yaml": application(directory={"exclude": name})} for name in ("a.yaml", "b.yaml")),
}
VALUES = {name: tuple(sides) for name, sides in VALUES.items()}


@pytest.mark.parametrize(("old", "new"), VALUES.values(), ids=VALUES)
def test_a_value_that_matters(compare, old, new):
    assert compare({"config.yaml": LAN} | old, {"config.yaml": LAN} | new).status == 4


@pytest.mark.parametrize(("old", "new"), [
    ([release({"service": BALANCED, "image": "1"})], [release({"service": BALANCED, "image": "2"})]),
    ([], [release({}, dependsOn=[{"name": "metallb"}])]),
    ([], application(helm={"valueFiles": ["a.yaml"]})),
], ids=["an image", "a dependent release", "a new application"])
def test_a_value_that_does_not(compare, old, new):
    assert compare([*LAN, *old], [*LAN, *new]).status == 0


def test_a_new_directory_of_pools_beside_our_release(compare):
    header = {"apiVersion": "kustomize.config.k8s.io/v1beta1", "kind": "Kustomization"}
    more = {"metallb/edge/pool.yaml": [EDGE], "metallb/edge/kustomization.yaml": [header | {"resources": ["pool.yaml"]}]}
    assert compare({"config.yaml": LAN} | OWN, {"config.yaml": LAN} | OWN | more).status == 0


# --- the class ---

def test_a_service_of_another_load_balancer(compare):
    services = [web(), web(name="vpn", loadBalancerClass="example.org/vpn")]
    old, grown, shrunk = ([pool("home", ips), l2(), *services] for ips in (RANGE, "192.0.2.240/28", "192.0.2.244/30"))
    assert [compare(old, new, "--lb-class=").status for new in (grown, shrunk)] == [0, 3]
    assert compare(old, shrunk, "--lb-class=example.org/vpn").status != 0
    assert "Pass SteelLB's class" in compare(old, grown).out and "Pass SteelLB's class" not in compare(old, grown, "--lb-class=").out
