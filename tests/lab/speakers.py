# SPDX-License-Identifier: Apache-2.0
"""Our speakers on the nodes of a lab, and what the client of the LAN sees of them.

    with Speakers(net, plane, NODES) as speakers:
        speakers.start("oak")
        speakers.until_owned("198.18.0.10", "oak")
"""
import hashlib
import itertools
import json
import os
import select
import time

from lab import lan
from lab.client import ApiError
from lab.cluster import NAMESPACE
from lab.folder import binary
from lab.netns import mac_bytes, until
from lab.objects import endpoints, l2_advertisement, node, pod, pool, service
from lab.plane import MANAGEMENT
from lab.programs import PATIENCE, finish

VIP = "198.18.0.10"  # of the Service that assign() makes
SETTLED = 0.3  # seconds to wait for all ARP replies


def natural_owner(ip, nodes):
    """The node that wins the election if no node is preferred."""
    return min(nodes, key=lambda n: hashlib.sha256(f"{n}#{ip}".encode()).digest())


class Speakers:
    """`nodes` are those of the lab."""

    _serial = itertools.count(1)  # each process has a log of its own

    def __init__(self, net, plane, nodes):
        self.net, self.plane = net, plane
        self.programs = {}
        self.ear = lan.Ear(net)
        self.mac = mac_bytes(net.mac("client", "eth0"))
        self.names = {mac_bytes(net.mac(n, "eth0")): n for n in nodes}

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.ear.socket.close()
        finish(self.programs.values())
        for program in self.programs.values():
            self.plane.clients.remove(program)

    # --- processes ---

    def start(self, node, *flags, gossip=True, files=None, env=None, wrapper=(), program=None):
        """`files` are those of /etc/metallb. `wrapper` is a command that executes its arguments."""
        name = f"speaker-{node}"
        if self.plane.admin.find("Pod", name, NAMESPACE) is None:
            self.plane.create_pod(pod(name, node), MANAGEMENT[node])
        folder = os.path.join(self.plane.folder, f"etc-{node}")
        os.makedirs(folder, exist_ok=True)
        for path in os.listdir(folder):
            os.unlink(os.path.join(folder, path))
        for path, text in (files or {}).items():
            with open(os.path.join(folder, path), "w", encoding="utf-8") as f:
                f.write(text)
        settings = {"KUBECONFIG": self.plane.kubeconfig("speaker"), "METALLB_NAMESPACE": NAMESPACE, "METALLB_POD_NAME": name,
                    "METALLB_NODE_NAME": node, "METALLB_HOST": MANAGEMENT[node], "STEELLB_CONFIG_DIR": folder}
        if gossip:
            settings.update(METALLB_ML_BIND_ADDR=MANAGEMENT[node], METALLB_ML_LABELS="app=metallb,component=speaker")
        title = f"{name}-{next(Speakers._serial)}"
        socket = f"--control-socket={self.plane.folder}/{title}.sock"  # the default is one path for the whole machine
        argv = [*wrapper, program or binary(), "speaker", "--port=0", "--log-level=debug", socket, *flags]
        self.programs[node] = self.plane.run(title, argv, self.net, node, dict(settings, **(env or {})))
        return self.programs[node]

    def stop(self, node):
        """The exit status."""
        return self.programs.pop(node).stop()

    # --- the wire ---

    def owners(self, ip):
        """The names of all that answer one ARP request."""
        return self.owners_of_all([ip])[ip]

    def owners_of_all(self, ips):
        self.ear.frames()
        for ip in ips:
            self.ear.socket.send(lan.request(self.mac, ip))
        found, deadline = {ip: set() for ip in ips}, time.monotonic() + SETTLED
        while time.monotonic() < deadline:
            select.select([self.ear.socket], [], [], max(0, deadline - time.monotonic()))
            for to, source, op, sender, _ in map(lan.arp_fields, self.ear.frames()):
                if op == 2 and sender in found and to == self.mac:
                    found[sender].add(self.names.get(source, source.hex()))
        return found

    def until_owned(self, ip, *names, timeout=PATIENCE):
        """Waits until exactly these nodes answer for the address."""
        last = []

        def owned():
            last[:] = [self.owners(ip)]
            return last[0] == set(names)
        try:
            until(owned, timeout, f"{ip} is answered by {names}")
        except AssertionError as e:
            raise AssertionError(f"{e}, not by {last[0]}") from None
        assert self.owners(ip) == set(names)


# --- input objects and statuses ---


def configure(plane, nodes=("oak", "elm"), **adv):
    plane.admin.apply(pool("home", "198.18.0.10-198.18.0.99"))
    plane.admin.apply(l2_advertisement(**adv))
    for name in nodes:
        plane.admin.create(node(name))


def assign(plane, name="web", ip=VIP, nodes=("oak", "elm"), conditions=None, **spec):
    """A Service with an address and endpoints."""
    made = plane.admin.create(service(name, **spec))
    plane.admin.create(endpoints(name, nodes, **(conditions or {})))
    if ip:
        plane.admin.set_status(made, {"loadBalancer": {"ingress": [{"ip": ip}]}})
    return made


def statuses(plane):
    return plane.admin.list("ServiceL2Status", NAMESPACE)


def until_statuses(plane, *wanted):
    """Waits for exactly these statuses, each (node, service, interfaces)."""
    def found():
        have = [(o.get("status", {}).get("node"), o.get("status", {}).get("serviceName"),
                 [i["name"] for i in o.get("status", {}).get("interfaces", [])]) for o in statuses(plane)]
        return sorted(have, key=str) == sorted(wanted, key=str)
    try:
        until(found, PATIENCE, f"statuses {wanted}")
    except AssertionError as e:
        raise AssertionError(f"{e}\n{json.dumps(statuses(plane), indent=1)}") from None


def events(plane, reason, name="web"):
    return [e for e in plane.admin.list("Event", "default")
            if e["reason"] == reason and e["involvedObject"]["name"] == name]


def until_event(plane, reason, text, name="web"):
    def found():
        return next((e for e in events(plane, reason, name) if text in e["message"]), None)
    return until(found, PATIENCE, f"an Event {reason} with '{text}'")


def until_state(plane, name, result, summary=""):
    return plane.admin.until(lambda o: o.get("status", {}).get("result") == result and
                             o["status"].get("errorSummary", "") == summary,
                             "ConfigurationState", f"speaker-{name}", NAMESPACE)


def is_served(plane):
    try:
        return statuses(plane) is not None
    except ApiError:
        return False
