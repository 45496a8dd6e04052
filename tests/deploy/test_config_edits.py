# SPDX-License-Identifier: Apache-2.0
"""Edits of the chart value `config`, with the real Helm and `tools/install`, the webhook, a speaker and its BGP router.

There are no kubelets. The test starts the controller and the speaker itself, and stubs replace the build and the rollout."""
import base64
import json
import os
import pathlib
import signal
import subprocess

import pytest
import yaml

from lab import netns, routed
from lab.certificates import Authority
from lab.client import ApiError
from lab.cluster import DEPLOY, NAMESPACE, ControlPlane
from lab.helm import OURS, Refused
from lab.netns import until
from lab.objects import endpoints, ips, pool, service
from lab.programs import PATIENCE, ROOT, folder_of, folder_or_skip
from lab.roles import STEELLB

WHOLE, LOW, HIGH = "198.18.0.10-198.18.0.19", "198.18.0.10-198.18.0.14", "198.18.0.15-198.18.0.19"
IPS = {"low": "198.18.0.12", "high": "198.18.0.17"}
# Without Pods, `--wait` waits only for the CRDs.
FLAGS = ("--wait", "--set=controller.enabled=false,speaker.enabled=false,frrk8s.enabled=false")
LATE_CRDS = ["--apiserver-count=3"]  # the API server then serves a new CRD after 5 s


def config(peer="router", **pools):
    return {"ipAddressPools": {name: {"spec": {"addresses": [addresses]}} for name, addresses in pools.items()},
            "bgpAdvertisements": {"routed": {"spec": {"ipAddressPools": list(pools), "peers": [peer]}}},
            "bgpPeers": {peer: {"spec": {"myASN": routed.MY_AS, "peerASN": routed.ROUTER_AS, "peerAddress": routed.ROUTER}}}}


class Site:
    def __init__(self, net, plane, module):
        self.net, self.plane, self.admin, self.folder = net, plane, plane.admin, pathlib.Path(plane.folder)
        self.module = module
        stubs, real = self.folder / "stubs", folder_of("kubectl")
        stubs.mkdir()
        (stubs / "make").write_text("#!/bin/sh\n")
        (stubs / "kubectl").write_text(f'#!/bin/sh\ncase "$*" in *rollout*) exit 1;; *) exec {real}/kubectl "$@";; esac\n')
        for stub in stubs.iterdir():
            stub.chmod(0o755)
        self.env = dict(netns.ENV, HOME=plane.folder, KUBECONFIG=plane.kubeconfig("admin"), PYTHONDONTWRITEBYTECODE="1",
                        PATH=f"{stubs}:{folder_or_skip(module)}/bin:{real}:{netns.ENV['PATH']}")
        node = routed.node_at("oak", routed.AT["oak"])
        node["status"]["nodeInfo"] = {"operatingSystem": "linux", "architecture": "amd64"}
        self.admin.create(node)

    def run(self, *argv):
        done = subprocess.run(self.net.command("plane", *map(str, argv)), env=self.env, text=True, capture_output=True,
                              timeout=5 * PATIENCE)
        if done.returncode != 0:
            raise Refused(done.stderr)
        return done.stdout

    def helm(self, command, *args):
        return self.run("helm", *command.split(), "metallb", *args, "--namespace", NAMESPACE)

    def values(self, objects):
        (self.folder / "values.json").write_text(json.dumps({"config": objects}))
        return f"--values={self.folder}/values.json"

    def upgrade(self, objects):
        self.helm("upgrade", OURS, FLAGS[1], self.values(objects))

    def install(self, *flags, addresses=""):
        self.run(ROOT / "tools" / "install", "--import=true", "--pool=" + addresses, "--", *FLAGS, *flags)

    def start_controller(self):
        self.plane.apply(*(DEPLOY / "rbac" / f"{name}.yaml" for name in ("shared", "controller", "speaker")))
        authority = Authority(str(self.folder / "webhooks"))
        authority.server("tls", ["127.0.0.1"])
        controller = STEELLB.controller(self.plane, "--webhook-mode=enabled", "--disable-cert-rotation", f"--cert-dir={authority.folder}")
        hooks = yaml.safe_load((OURS / "files" / "webhooks" / "validation.yaml").read_text())
        for hook in hooks["webhooks"]:
            hook["clientConfig"] = {"url": "https://127.0.0.1:9443" + hook["clientConfig"]["service"]["path"],
                                    "caBundle": base64.b64encode(authority.read("ca.crt")).decode()}
        self.admin.apply(hooks)
        until(self.refuses_overlap, PATIENCE, "the webhook")
        return controller

    def refuses_overlap(self):
        try:
            self.admin.request("POST", self.admin.path("IPAddressPool", NAMESPACE) + "?dryRun=All", pool("overlap", WHOLE))
        except ApiError as error:
            return "overlaps" in error.message
        return False

    def specs(self):
        return {o["metadata"]["name"]: o.get("spec") for kind in ("IPAddressPool", "BGPAdvertisement", "BGPPeer", "Community")
                for o in self.admin.list(kind, NAMESPACE)}

    def assigned(self):
        found = [self.admin.get("Service", name, "default") for name in IPS]
        return [(*ips(s), s["metadata"].get("annotations", {}).get("metallb.io/ip-allocated-from-pool")) for s in found]


@pytest.fixture(params=["helm-3", pytest.param("helm-4", marks=pytest.mark.portability)], ids=["helm 3", "helm 4"])
def site(request):
    reason = netns.missing() or routed.Frr.missing()
    if reason:
        pytest.skip(reason)
    module, server_args = request.param if isinstance(request.param, tuple) else (request.param, ())
    with netns.Net() as net:
        routed.build_wires(net)
        with ControlPlane(net=net, ns="plane", address=routed.PLANE, args=server_args) as plane:
            yield Site(net, plane, module)


def test_an_upgrade_works_or_changes_nothing(site):
    router = routed.Frr(site.net, "router", routed.ROUTER_AS, routed.ROUTER, routed.neighbors()).start()
    routed.expect_bfd(router, False)
    site.install(site.values(config(first=WHOLE)))
    site.start_controller()
    speaker = STEELLB.speaker(site.plane, site.net, "oak", routed.AT["oak"])
    for name, ip in IPS.items():
        site.admin.create(service(name, loadBalancerIP=ip))
        site.admin.create(endpoints(name, ["oak"]))

    def check(*pools):
        until(lambda: site.assigned() == list(zip(IPS.values(), pools, strict=True)), PATIENCE, f"the Services are in {pools}")
        until(lambda: all(ip + "/32" in router.kernel_routes() for ip in IPS.values()), PATIENCE, "the routes")
        assert "serviceWithdrawn" not in speaker.log()
        assert not [e for e in site.admin.list("Event", "default") if e["reason"] == "ClearAssignment"]

    def check_refused(objects, why):
        before = site.specs()
        with pytest.raises(Refused, match=why):
            site.upgrade(objects)
        assert site.specs() == before

    check("first", "first")
    monitor = site.net.popen("router", "ip", "-4", "monitor", "route", stdout=subprocess.PIPE, text=True)
    site.upgrade(config("tor", main=WHOLE))  # renames the pool and the peer
    check("main", "main")
    # Flux passes the hooks through Kustomize, which refuses two objects with the same name and namespace.
    (site.folder / "hooks.yaml").write_text(site.helm("get hooks"))
    (site.folder / "kustomization.yaml").write_text("resources: [hooks.yaml]\n")
    assert "pre-upgrade" in site.run("kubectl", "kustomize", site.folder)
    with pytest.raises(Refused, match="cannot restore config") as refusal:
        site.helm("rollback", 1)
    site.run(*str(refusal.value).split("`")[1].split())  # the remedy
    site.upgrade(config("tor", main=LOW, second=HIGH))
    check("main", "second")
    site.upgrade(config("tor", second=WHOLE))
    check("second", "second")
    site.helm("rollback", 2)
    check("first", "first")
    assert set(site.specs()) == {"first", "routed", "router"}

    old = {"bgpAdvertisements": config(first=WHOLE)["bgpAdvertisements"]}
    check_refused(config(a=WHOLE, b=HIGH), "overlaps")
    check_refused(config(a="198.18.0.10-19"), "invalid CIDR")
    check_refused(config("tor", a=WHOLE) | old, "(?s)pool a, which has no BGPAdvertisement.*router, which would be renamed")
    mistyped = {"bgpAdvertisements": {"renamed": {"spec": {"ipAddressPools": ["frist"]}}}}
    check_refused(config(first=WHOLE) | mistyped, "has frist, which does not exist, and pool first would lose")
    renamed = config(a=WHOLE)
    renamed["ipAddressPools"]["a"] = {"labels": {"a b": "c"}, "spec": {"addresses": [WHOLE], "autoassign": False}}
    check_refused(renamed, "(?s)metadata.labels" + (".*autoassign" if site.module == "helm-4" else ""))
    site.admin.patch("Service", "low", {"metadata": {"annotations": {"metallb.io/address-pool": "first"}}}, "default")
    check_refused(config(a=WHOLE), "requests pool first")
    site.install()  # with the values of the last revision that was not refused
    check("first", "first")
    monitor.terminate()
    assert "Deleted" not in monitor.communicate()[0]

    kept = {line.split()[0] for line in site.helm("uninstall").splitlines() if line.startswith("[")}
    assert kept == {"[CustomResourceDefinition]"} and site.specs() == {}


@pytest.mark.portability
def test_a_failed_installation_does_not_affect_the_next(site):
    with pytest.raises(Refused, match="aggregationLength"):
        site.install("--set=config.bgpAdvertisements.bad.spec.aggregationLength=x", addresses=LOW)
    site.install(addresses=WHOLE)
    site.start_controller()
    before = site.specs(), site.helm("get values")
    assert before[0]["default"]["addresses"] == [WHOLE]
    speakers = ("--wait=false", "--set=speaker.enabled=true")
    with pytest.raises(Refused, match="kubectl failed"):  # in the rollout
        site.install(*speakers, "--set=speaker.nodeSelector.no=where")
    with pytest.raises(Refused, match="priorityClassName"):  # Helm goes on, and changes the pool
        site.install(*speakers, "--set=speaker.priorityClassName=A_B", addresses=LOW)
    site.install()
    assert (site.specs(), site.helm("get values")) == before


def deny(site, resource):
    """An admission policy that rejects every write to the resource. Returns the function that removes it."""
    group, name = "admissionregistration.k8s.io/v1", {"name": "deny"}
    site.admin.create({"apiVersion": group, "kind": "ValidatingAdmissionPolicy", "metadata": name, "spec": {
        "matchConstraints": {"resourceRules": [
            {"apiGroups": ["metallb.io"], "apiVersions": ["*"], "operations": ["CREATE", "UPDATE"], "resources": [resource]}]},
        "validations": [{"expression": "false", "message": "the policy forbids it"}]}})
    site.admin.create({"apiVersion": group, "kind": "ValidatingAdmissionPolicyBinding", "metadata": name,
                       "spec": {"policyName": "deny", "validationActions": ["Deny"]}})

    def is_denied():
        try:
            site.run("kubectl", "label", resource, "--all", "a=b", "--dry-run=server", "--namespace", NAMESPACE)
        except Refused as refusal:
            return "the policy forbids it" in str(refusal)
        return False

    def allow():
        site.admin.delete("ValidatingAdmissionPolicyBinding", "deny", api=group)
        site.admin.delete("ValidatingAdmissionPolicy", "deny", api=group)
        until(lambda: not is_denied(), PATIENCE, "the end of the policy")
    until(is_denied, PATIENCE, "the policy")
    return allow


class Served:
    """Two Services that a router reaches, with the pool `first` in revision 2."""

    def __init__(self, site):
        self.site = site
        self.router = routed.Frr(site.net, "router", routed.ROUTER_AS, routed.ROUTER, routed.neighbors()).start()
        routed.expect_bfd(self.router, False)
        site.install(site.values(config(first=WHOLE)))
        self.controller = site.start_controller()
        self.speaker = STEELLB.speaker(site.plane, site.net, "oak", routed.AT["oak"])
        for name, ip in IPS.items():
            site.admin.create(service(name, loadBalancerIP=ip))
            site.admin.create(endpoints(name, ["oak"]))
        until(self.has_routes, PATIENCE, "the routes")

    def has_routes(self):
        return all(ip + "/32" in self.router.kernel_routes() for ip in IPS.values())

    def has_webhook(self):
        community = {"apiVersion": "metallb.io/v1beta1", "kind": "Community", "metadata": {"name": "elsewhere"}}
        try:
            self.site.admin.request("POST", self.site.admin.path("Community", "default") + "?dryRun=All", community)
        except ApiError as error:
            return "must be created in" in error.message
        return False

    def ask(self, *args):
        return subprocess.run(self.site.net.command("plane", os.environ["STEELLB"], *args), env=self.site.env, text=True,
                              capture_output=True, timeout=PATIENCE).stdout

    def check_after_restart(self):
        admin = self.site.admin
        self.speaker.stop()
        self.controller.stop()
        until(lambda: not self.has_routes(), PATIENCE, "the end of the routes")
        admin.create(service("new", loadBalancerIP="198.18.0.19"))
        self.controller.start()
        self.speaker.start()
        until(lambda: ips(admin.get("Service", "new", "default")), PATIENCE, "an IP for a new Service")
        admin.delete("Service", "new", "default")
        until(self.has_routes, PATIENCE, "the routes")
        until(self.has_webhook, PATIENCE, "the webhook")
        assert not [e for e in admin.list("Event", "default") if e["reason"] == "ClearAssignment"]
        assert "announced: " + IPS["high"] in self.ask("explain", "high")


@pytest.mark.portability
@pytest.mark.parametrize("site", ["helm-4"], indirect=True)
def test_a_field_conflict_leaves_a_working_configuration(site):
    served = Served(site)

    def fails(why, *command):
        with pytest.raises(Refused, match=why) as refusal:
            site.helm(*command)
        return str(refusal.value)

    def upgrade(objects):
        return "upgrade", OURS, FLAGS[1], site.values(objects)

    site.run("kubectl", "patch", "bgpadvertisement", "routed", "--namespace", NAMESPACE, "--type=merge",
             '--patch={"spec":{"peers":["router","spare"]}}')
    fails("conflict", *upgrade(config(main=WHOLE)))
    assert {"first", "main"} <= site.specs().keys()
    served.check_after_restart()
    assert "unfinished Helm upgrade" in served.ask("status", "--cluster")
    fails("overlaps", *upgrade(config(a=WHOLE, b=HIGH)))
    fails("conflict", "rollback", 2)
    fails("conflict", *upgrade(config(first=WHOLE)))
    served.check_after_restart()
    remedy = fails('Helm has not deleted IPAddressPool "main"', "rollback", 2, "--force-conflicts").split("`")[1]
    served.check_after_restart()
    site.run(*remedy.split())
    site.helm(*upgrade(config(first=WHOLE)))
    assert set(site.specs()) == {"first", "routed", "router"}


def test_an_admission_policy_leaves_a_working_configuration(site):
    """Helm writes a second BGPPeer for the router, and an advertisement for pools that it cannot write."""
    served = Served(site)
    allow = deny(site, "ipaddresspools")
    with pytest.raises(Refused, match="the policy forbids it"):
        site.upgrade(config("tor", main=LOW, second=HIGH))
    served.check_after_restart()
    with pytest.raises(Refused, match="cannot restore config") as refusal:
        site.helm("rollback", 1)
    site.run(*str(refusal.value).split("`")[1].split())  # the remedy
    served.check_after_restart()
    allow()
    site.upgrade(config(third=WHOLE))
    assert set(site.specs()) == {"third", "routed", "router"}


@pytest.mark.portability
def test_a_rename_can_change_other_values(site):
    served = Served(site)
    mistake = "--set=speaker.enabled=true,speaker.resources.limits.memory=100MB"
    with pytest.raises(Refused, match="quantities must match"):
        site.helm("upgrade", OURS, FLAGS[1], site.values(config(main=WHOLE)), mistake)
    served.check_after_restart()
    site.helm("upgrade", OURS, FLAGS[1], site.values(config(main=WHOLE)), "--set=speaker.logLevel=debug")
    assert set(site.specs()) == {"main", "routed", "router"}


@pytest.mark.portability
def test_an_interrupted_installation_does_not_affect_the_next(site):
    site.install(addresses=WHOLE)
    before = site.specs(), site.helm("get values")
    command = [ROOT / "tools" / "install", "--import=true", "--pool=" + LOW, "--", *FLAGS, "--set=controller.enabled=true"]
    with subprocess.Popen(site.net.command("plane", *map(str, command)), env=site.env, start_new_session=True) as install:
        try:
            until(lambda: site.specs()["default"]["addresses"] == [LOW], 5 * PATIENCE, "Helm waits for the controller's Pod")
        finally:
            os.killpg(install.pid, signal.SIGINT)  # as Ctrl-C does
    assert install.returncode == 130
    site.install()
    assert (site.specs(), site.helm("get values")) == before


@pytest.mark.parametrize("site", [("helm-3", LATE_CRDS), pytest.param(("helm-4", LATE_CRDS), marks=pytest.mark.portability)],
                         ids=["helm 3", "helm 4"], indirect=True)
def test_the_first_installation_waits_for_the_crds(site):
    site.run(ROOT / "tools" / "install", "--import=true", "--pool=" + WHOLE, "--", FLAGS[1])
    assert site.specs() == {"default": {"addresses": [WHOLE], "autoAssign": True, "avoidBuggyIPs": False}}
    assert [revision["status"] for revision in json.loads(site.helm("history", "--output=json"))] == ["superseded", "deployed"]


@pytest.mark.portability
@pytest.mark.parametrize("site", [("helm-3", LATE_CRDS), ("helm-4", LATE_CRDS)], ids=["helm 3", "helm 4"], indirect=True)
def test_helm_waits_for_the_crds_as_documented(site):
    site.helm("upgrade --install", OURS, "--create-namespace", *FLAGS, site.values(config(first=WHOLE)))
    assert set(site.specs()) == {"first", "routed", "router"}


@pytest.mark.parametrize("is_upgraded", [False, True], ids=["new", "upgraded"])
def test_the_pool_of_make_install_outlives_the_release(site, is_upgraded):
    reserve = {"steellb.io/reserve": IPS["low"] + "=default/low"}
    if is_upgraded:  # from a release without the policy
        site.install(site.values({"ipAddressPools": {"default": {"spec": {"addresses": [WHOLE]}}},
                                  "l2Advertisements": {"default": {"spec": {"ipAddressPools": ["default"]}}}}))
    site.install(addresses="" if is_upgraded else WHOLE)
    site.admin.patch("IPAddressPool", "default", {"metadata": {"annotations": reserve}}, NAMESPACE)
    for addresses in ("", WHOLE):
        site.helm("uninstall")
        site.install(addresses=addresses)
        site.install()
        assert reserve.items() <= site.admin.get("IPAddressPool", "default", NAMESPACE)["metadata"]["annotations"].items()
        assert site.admin.get("L2Advertisement", "default", NAMESPACE)["spec"] == {"ipAddressPools": ["default"]}


def test_a_reinstallation_sets_the_new_range_of_the_kept_pool(site):
    site.install(addresses=WHOLE)
    site.helm("uninstall")
    site.install(addresses="203.0.113.0/29")
    assert site.specs()["default"]["addresses"] == ["203.0.113.0/29"]


def test_null_deletes_the_pool_of_make_install(site):
    site.install(addresses=WHOLE)
    site.install(site.values({"ipAddressPools": {"home": {"spec": {"addresses": [WHOLE]}}, "default": None}}),
                 "--set=config.l2Advertisements.default=null")
    assert set(site.specs()) == {"home"} and site.admin.list("L2Advertisement", NAMESPACE) == []
