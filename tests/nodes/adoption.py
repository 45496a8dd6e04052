# SPDX-License-Identifier: Apache-2.0
"""A release of MetalLB that announces Services on the nodes of a Lab, and `steellb adopt`, which changes it.

    with Lab(adoption.pack_all) as lab:
        a = Adoption(lab)
        a.install(RELEASES["0.16.2"])
        a.run("--apply", "--image", OURS)
"""
import contextlib
import subprocess
import time

from lab import images, web
from lab.cluster import NAMESPACE
from lab.folder import NODES
from lab.metallb_installed import RELEASES, pack_images, until_rolled_out
from lab.netns import mac_bytes, until
from lab.objects import ips, l2_advertisement, pool
from lab.prober import HttpProber, Prober
from lab.programs import PATIENCE
from lab.speakers import natural_owner

OURS = "registry.example/steellb:" + images.VERSION
SILENT = "registry.example/steellb:silent"  # its speakers are ready, and announce nothing
BROKEN = "192.0.2.9/steellb:none"  # no registry answers there: it is the client
SERVICES = 12
ADDRESSES = [f"192.0.2.{240 + i}" for i in range(SERVICES)]
POOL = f"{ADDRESSES[0]}-{ADDRESSES[-1]}"
LOOK_S = 0.05


def pack_all(folder, versions=RELEASES):
    """Images for the nodes: those of these MetalLB releases, and the silent one."""
    pack_images(folder, *(RELEASES[version] for version in versions if not RELEASES[version].missing))
    images.pack(folder / "silent.tar", SILENT, {"speaker": images.compiled("flags", folder)},
                {"PROGRAM": "/steellb", "WITH": "--lb-class=example.org/none"}, base=folder / images.OURS)


class Clients(contextlib.ExitStack):
    """Clients outside the cluster: one ARP prober for all addresses, and one HTTP prober per address."""

    def __init__(self, lab):
        super().__init__()
        self.by_arp = Prober(lab.net, ADDRESSES)
        self.by_http = [HttpProber(lab.net, "client", address, every=0.1) for address in ADDRESSES]

    def __enter__(self):
        for prober in (self.by_arp, *self.by_http):
            self.enter_context(prober)
        return self

    def longest_silences(self):
        """{protocol: longest outage of any address, in seconds}"""
        return {"ARP": self.by_arp.longest_silence(), "HTTP": max(prober.longest_silence() for prober in self.by_http)}


class Adoption:
    """`stops` has the node of each speaker that was stopped, and the last time at which it was seen running."""

    def __init__(self, lab):
        self.lab, self.plane, self.admin = lab, lab.plane, lab.plane.admin
        self.release, self.stops, self.seen, self.looked = None, [], {}, 0.0
        self.names = {mac_bytes(lab.net.mac(n, "eth0")): n for n in NODES}
        self.admin.create(web.DEPLOYMENT)
        for i in range(SERVICES):
            self.admin.create(web.of_pods(f"web-{i:02}"))

    # --- MetalLB ---

    def install(self, release):
        """Installs the release, unless an earlier test left it running."""
        if self.release is not release or self.images() != self.theirs():
            self._install(release)
        self.look()
        self.stops.clear()

    def _install(self, release):
        if self.release:
            self.release.remove(self.plane)
        self.release = release
        release.install(self.plane, pool("home", POOL), l2_advertisement())
        until_rolled_out(self.lab)
        until(self.is_settled, PATIENCE, "all Services are announced")

    def is_settled(self):
        """Every Service has an address, and is announced by the node that the election gives to it."""
        if sorted(a for found in self.addresses() for a in found) != sorted(ADDRESSES):
            return False
        with Prober(self.lab.net, ADDRESSES) as prober:
            time.sleep(0.5)  # duration of the probing
        return all({self.names[mac] for _, mac in answers} == {natural_owner(address, NODES)}
                   for address, answers in prober.answers.items())

    def theirs(self):
        """What images() is while MetalLB runs."""
        return {**dict.fromkeys(NODES, self.release.images["speaker"]), "controller": self.release.images["controller"]}

    # --- the command ---

    def start(self, *args):
        return subprocess.Popen(self.lab.command("plane", "steellb", "adopt", *args), env=self.lab.environment(), text=True,
                                stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE)

    def run(self, *args, status=0):
        """Runs `steellb adopt` and returns its output."""
        process = self.start(*args)
        try:
            self.until(lambda: process.poll() is not None, f"adopt {args} ends")
        finally:
            process.kill()  # if it still runs, its output shows why
            out, err = process.communicate()
            print(out + err)
        assert process.returncode == status, (process.returncode, out, err)
        return out + err

    def until(self, check, what):
        """Waits for check(), and records speaker stops meanwhile."""
        def looked():
            self.look()
            return check()
        return until(looked, 2 * PATIENCE, what, LOOK_S)

    # --- the Pods ---

    def pods(self):
        """{node of a speaker, or "controller": Pod}, without those that are about to end."""
        def name(spec):
            return spec["nodeName"] if spec["containers"][0]["name"] == "speaker" else "controller"
        return {name(p["spec"]): p for p in self.admin.list("Pod", NAMESPACE)
                if "deletionTimestamp" not in p["metadata"] and "nodeName" in p["spec"]}

    def look(self):
        began = time.monotonic()
        found = {p["metadata"]["uid"]: name for name, p in self.pods().items() if name != "controller"}
        self.stops += [(self.looked, node) for uid, node in self.seen.items() if uid not in found]
        self.seen, self.looked = found, began

    def stopped(self):
        """Nodes, in the order in which their speakers were stopped."""
        return [node for _, node in self.stops]

    def images(self):
        """The image of each Pod, keyed as in pods()."""
        return {name: p["spec"]["containers"][0]["image"] for name, p in self.pods().items()}

    # --- what the cluster has ---

    def addresses(self):
        return [ips(s) for s in self.admin.list("Service", "default") if s["spec"]["type"] == "LoadBalancer"]

    def types(self):
        return {o["metadata"]["name"] for o in self.admin.list("CustomResourceDefinition")}

    def webhook_flags(self):
        """The controller's flags that override the names of the webhook Service and Secret."""
        controller = self.admin.get("Deployment", "controller", NAMESPACE, "apps/v1")
        [container] = controller["spec"]["template"]["spec"]["containers"]
        return [a for a in container["args"] if a.startswith(("--cert-service-name=", "--webhook-secret="))]

    def owned_fields(self):
        """The workloads' managedFields entries of `steellb`; Helm 4 could not change such fields afterwards."""
        workloads = [self.admin.get(*which, NAMESPACE, "apps/v1") for which in (("DaemonSet", "speaker"), ("Deployment", "controller"))]
        return [entry for w in workloads for entry in w["metadata"]["managedFields"] if entry["manager"].startswith("steellb")]

    def reporters(self):
        """Nodes that say that they announce something by Layer 2."""
        return {s["metadata"]["labels"]["metallb.io/node"] for s in self.admin.list("ServiceL2Status", NAMESPACE)}

    def strays(self, prober):
        """{(address, node)} for replies from a non-owner while the owner's speaker was not being replaced. Our speakers report that they
        have taken an address back before the next one is stopped."""
        def is_away(name, when):
            return name in [node for at, node in self.stops if at <= when][-1:]
        return {(address, self.names[mac]) for address, answers in prober.answers.items() for when, mac in answers
                if self.names[mac] != natural_owner(address, NODES) and not is_away(natural_owner(address, NODES), when)}
