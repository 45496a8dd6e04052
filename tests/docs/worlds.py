# SPDX-License-Identifier: Apache-2.0
"""Where the commands of the pages run. Each world has machines by name.

    source       `desk`: this source, as it is built
    alone        `oak`: a node without a cluster
    servers      `cp1`, `cp2` and `cp3`: each has an API server, and they have no address in common
    bare         `desk`: kubectl finds a cluster in which nothing is installed but the definitions of the Prometheus operator
    installed    `desk`, and `router` and `client` on the LAN: SteelLB as the README installs it, with speakers on oak and elm
    metallb      `desk`: the real MetalLB on three nodes
    chart        `desk`: MetalLB's chart is installed, and nothing of it runs
"""
import contextlib
import re

import pytest

from lab import images, lan, netns, runtime
from lab.api_servers import ApiServers
from lab.cluster import NAMESPACE, ControlPlane
from lab.folder import NODES
from lab.helm import THEIRS
from lab.kubelets import Lab
from lab.metallb_installed import RELEASES, pack_images, until_rolled_out
from lab.objects import endpoints, ips, l2_advertisement, pool, service
from lab.pages import ROOT, blocks
from lab.plane import PLANE
from lab.programs import PATIENCE
from lab.speakers import natural_owner
from machine import Machine

# Patterns and replacements for placeholder names, and for steps that other tests cover.
INSTALL = next(c for b in blocks(ROOT / "docs" / "install.md") if b.section == "With helm" for c, _ in b.commands())
STAND_INS = {
    r"make install\b.* POOL=(\S+)": "make --dry-run install; install -D $STEELLB build/image/amd64/root/steellb; "  # tests/release
        + INSTALL.replace("\\\n", "") + r" --set 'config.ipAddressPools.default.spec.addresses={\1}'"
        " --set 'config.l2Advertisements.default.spec.ipAddressPools={default}'",
    r"make image\b.*": "make --dry-run image; mkdir -p build/image/amd64; umoci init --layout empty; umoci new --image empty:0.2.0; "
                       "skopeo copy oci:empty:0.2.0 docker-archive:build/image/amd64/steellb.tar:steellb:0.2.0",  # tests/image
    r"make deb": "make --dry-run deb; mkdir -p package/DEBIAN build/deb; "
                 "printf 'Package: steellb\\nVersion: 0.2.0\\nArchitecture: all\\nMaintainer: nobody <>\\nDescription: empty\\n' "
                 ">package/DEBIAN/control; dpkg-deb --build package build/deb/steellb_0.2.0_all.deb",  # tests/image
    r"apt install (.*)": r"apt-get install --simulate \1; install -d /etc/steellb",
    r"systemctl enable --now (steellb[\w-]*)": r"systemctl enable $PWD/deploy/systemd/\1.service",
    r"kubectl apply -f gateway.yaml": "kubectl apply -f gateway.yaml; "
        "kubectl create service loadbalancer edge-istio --tcp=80 --dry-run=client -o yaml | "
        "kubectl label --local -f - gateway.networking.k8s.io/gateway-name=edge -o yaml | kubectl apply -f - >/dev/null",
    r"nginx/nginx-unprivileged": images.name_of("web"),
    r"docker://registry\.example/": "dir:",
    r"make (test|build)\b": r"make --dry-run \1",
}


class World:
    def __init__(self, machines, stand_ins=(), plane=None, net=None):
        self.machines, self.plane, self.net = machines, plane, net
        self.stand_ins = {**STAND_INS, **dict(stand_ins)}

    def on(self, name):
        return self.machines[name]

    def until_address(self, service, address):
        self.plane.admin.until(lambda found: ips(found) == [address], "Service", service)

    def stand_in(self, command):
        for pattern, replacement in self.stand_ins.items():
            command = re.sub(pattern, replacement, command)
        return command


@contextlib.contextmanager
def source():
    with netns.Net() as net:
        net.add_ns("desk")
        with Machine(net, "desk") as desk:
            yield World({"desk": desk})


@contextlib.contextmanager
def alone():
    with netns.Net() as net:
        lan.build_lan(net)
        lan.address(net, "oak", "eth0", "192.0.2.1/24")
        with Machine(net, "oak") as oak:
            yield World({"oak": oak})


@contextlib.contextmanager
def servers():
    with contextlib.ExitStack() as stack:
        plane = stack.enter_context(ApiServers())
        plane.start()
        yield World({name: stack.enter_context(Machine(plane.net, name)) for name in plane.servers})


@contextlib.contextmanager
def bare():
    with netns.Net() as net:
        net.add_ns("desk")
        lan.address(net, "desk", "lo", PLANE + "/32")
        with ControlPlane(net=net, ns="desk", address=PLANE) as plane, Machine(net, "desk", plane.kubeconfig("admin")) as desk:
            plane.apply(ROOT / "tests" / "deploy" / "operator.yaml")
            yield World({"desk": desk}, plane=plane)


kustomized = bare  # a second such cluster, because Helm 4 does not take over the fields that kubectl has applied


# --- with SteelLB ---

@contextlib.contextmanager
def installed():
    with contextlib.ExitStack() as stack:
        lab = stack.enter_context(kubelets(nodes=NODES[:2]))
        add_router(lab.net)
        machines = {name: stack.enter_context(Machine(lab.net, ns, lab.plane.kubeconfig("admin")))
                    for name, ns in (("desk", "plane"), ("router", "router"), ("client", "client"))}
        run(machines["desk"], INSTALL)
        until_rolled_out(lab, "metallb-")
        stand_ins = {r"^vtysh ": "vtysh --vty_socket $VTYSH --config_dir $VTYSH "}
        yield World(machines, stand_ins, plane=lab.plane, net=lab.net)


def kubelets(*args, **kwargs):
    """A Lab; skips the test if the machine cannot run one."""
    reason = runtime.missing()
    if reason:
        pytest.skip(reason)
    return Lab(*args, **kwargs)


def run(machine, command):
    status, printed = machine.run(command)
    assert status == 0, f"{command}\n{printed}"


def add_router(net):
    """On the network of the nodes, with addresses of docs/bgp.md."""
    lan.namespaces(net, "router")
    net.veth("router", "eth0", "lan", "router")
    net.run("lan", "ip", "link", "set", "router", "master", "br0")
    for ns, host in {"router": 1, "oak": 11, "elm": 12, "client": 99}.items():
        lan.address(net, ns, "eth0", f"203.0.113.{host}/24")


# --- with MetalLB ---

def is_settled(admin, names):
    """Until MetalLB's speakers have all found each other, a node that has not won the election can announce a Service."""
    statuses = [status.get("status", {}) for status in admin.list("ServiceL2Status", NAMESPACE)]
    elected = {(name, natural_owner(ip, NODES)) for name in names for ip in ips(admin.get("Service", name))}
    return len(elected) == len(names) and {(status.get("serviceName"), status.get("node")) for status in statuses} == elected


@contextlib.contextmanager
def metallb():
    """With three Services. All of it runs in Pods."""
    release, names = RELEASES["0.16.2"], ("api", "shop", "web")
    with kubelets(lambda folder: pack_images(folder, release)) as lab, Machine(lab.net, "plane", lab.plane.kubeconfig("admin")) as desk:
        release.install(lab.plane, pool("home", "192.0.2.240-192.0.2.249"), l2_advertisement())
        for obj in (make(name) for name in names for make in (service, endpoints)):
            lab.plane.admin.create(obj)
        until_rolled_out(lab)
        netns.until(lambda: is_settled(lab.plane.admin, names), PATIENCE, "the elected nodes announce all Services")
        yield World({"desk": desk}, plane=lab.plane)


@contextlib.contextmanager
def chart():
    with bare() as world:
        run(world.on("desk"), f"helm install metallb {THEIRS} --namespace metallb-system --create-namespace")
        yield world
