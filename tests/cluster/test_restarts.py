# SPDX-License-Identifier: Apache-2.0
"""Speakers that restart: when they become Ready, what they serve with an invalid configuration, and a new gossip key."""
import contextlib
import errno
import json
import platform
import subprocess
import sys
import time

from lab import old_kernel
from lab.cluster import NAMESPACE
from lab.folder import binary
from lab.netns import until
from lab.objects import node
from lab.plane import LAB, PLANE
from lab.programs import PATIENCE, ROOT
from lab.speakers import VIP, assign, configure


def readyz(speakers, name):
    return speakers.net.run(name, "curl", "-s", "-m2", "http://127.0.0.1:17472/readyz", check=False)


def until_ready(speakers, name):
    until(lambda: readyz(speakers, name) == "ok", PATIENCE, f"{name} is ready")


def until_unready(speakers, name, cause):
    until(lambda: cause in readyz(speakers, name), PATIENCE, f"{name} is not ready because of {cause!r}")


def peer(name, port, **spec):
    return {"apiVersion": "metallb.io/v1beta2", "kind": "BGPPeer", "metadata": {"name": name, "namespace": NAMESPACE},
            "spec": {"myASN": 64512, "peerASN": 64513, "peerAddress": PLANE, "peerPort": port, **spec}}


def steellb(speakers, *words):
    return subprocess.run(speakers.net.command("plane", binary(), *words), capture_output=True, text=True, timeout=PATIENCE)


SECRET = {"apiVersion": "v1", "kind": "Secret", "type": "kubernetes.io/basic-auth", "metadata": {"name": "md5", "namespace": NAMESPACE},
          "stringData": {"password": "a password"}}


def test_missing_secret_costs_one_peer(lab_plane, speakers, tmp_path):
    admin, socket = lab_plane.admin, f"--control-socket={lab_plane.folder}/oak.sock"

    def sessions():
        status = steellb(speakers, "status", socket, "-o", "json").stdout
        return {name for name in ("plain", "signed") if f'"{name}"' in status}

    def check(*objects):
        (tmp_path / "fix.yaml").write_text("\n---\n".join(map(json.dumps, objects)))
        return steellb(speakers, "check", "--kubeconfig", lab_plane.kubeconfig("admin"), *(["-f", str(tmp_path)] if objects else []))

    configure(lab_plane, ["oak"])
    assign(lab_plane, nodes=["oak"])
    signed = peer("signed", 1790, passwordSecret={"name": "md5"})
    admin.create(signed)
    admin.create(peer("plain", 1791))
    oak = speakers.start("oak", socket)
    speakers.until_owned(VIP, "oak")
    until_unready(speakers, "oak", "BGPPeer metallb-system/signed")
    assert sessions() == {"plain"}
    admin.patch("Pod", "speaker-oak", {"status": {"conditions": [{"type": "Ready", "status": "False"}]}}, NAMESPACE, sub="status")
    until(lambda: "1 of version" in steellb(speakers, "status", "--kubeconfig", lab_plane.kubeconfig("admin")).stdout, PATIENCE,
          "status uses the report of the speaker")

    until(lambda: check().returncode == 1, PATIENCE, "check finds the error")
    assert "create Secret metallb-system/md5" in check(signed).stdout
    assert check(SECRET).returncode == 0
    assert check(peer("signed", 1790, passwordSecret={"name": "other"})).returncode == 0

    admin.patch("BGPPeer", "plain", {"spec": {"bfdProfile": "absent"}}, NAMESPACE)
    oak.until_log("non existing bfd profile")
    assert sessions() == {"plain"}, "a second error must not end a session"
    admin.patch("BGPPeer", "plain", {"spec": {"bfdProfile": None}}, NAMESPACE)

    admin.create(SECRET)
    until_ready(speakers, "oak")
    until(lambda: check().returncode == 0, PATIENCE, "the error is gone")
    admin.delete("Secret", "md5", NAMESPACE)
    until(lambda: check().returncode == 1, PATIENCE, "the error is back")
    assert (readyz(speakers, "oak"), sessions()) == ("ok", {"plain", "signed"})


@contextlib.contextmanager
def forbidden(admin, resource, verb):
    roles = [o for kind in ("ClusterRole", "Role") for o in admin.list(kind) if o["metadata"].get("labels", {}).get("app") == "metallb"]

    def write(role, rules):
        namespace = role["metadata"].get("namespace")
        admin.patch("Role" if namespace else "ClusterRole", role["metadata"]["name"], {"rules": rules}, namespace)

    for role in roles:
        rules = [{**rule, "resources": [r], "verbs": [v for v in rule["verbs"] if (r, v) != (resource, verb)]}
                 for rule in role["rules"] for r in rule["resources"]]
        write(role, [rule for rule in rules if rule["verbs"]])
    try:
        yield
    finally:
        for role in roles:
            write(role, role["rules"])


def test_not_ready_without_permission(lab_plane, speakers):
    """There are no pools, which is no obstacle."""
    lab_plane.admin.create(node("oak"))
    with forbidden(lab_plane.admin, "endpointslices", "watch"):
        speakers.start("oak")
        until_unready(speakers, "oak", "endpointslices (HTTP 403)")
        speakers.stop("oak")
    with forbidden(lab_plane.admin, "pods", "list"):
        speakers.start("oak")
        until_unready(speakers, "oak", "cannot list the pods")
    until_ready(speakers, "oak")


def test_not_ready_without_packet_sockets(lab_plane, speakers):
    k, socket_call, af_packet = old_kernel, {"x86_64": 41, "aarch64": 198}[platform.machine()], 17
    rules = [(k.LOAD, 0, 0, k.NUMBER), (k.EQUAL, 0, 3, socket_call), (k.LOAD, 0, 0, k.ARGUMENTS), (k.EQUAL, 0, 1, af_packet),
             (k.RETURN, 0, 0, k.FAIL | errno.EPERM), (k.RETURN, 0, 0, k.ALLOW)]
    script = f"import os, sys; from lab import old_kernel; assert old_kernel.install({rules}); os.execv(sys.argv[1], sys.argv[1:])"
    configure(lab_plane, ["oak"])
    oak = speakers.start("oak", wrapper=[sys.executable, "-Bc", script], env={"PYTHONPATH": str(ROOT / "tests")})
    until_unready(speakers, "oak", "cannot open a packet socket")
    oak.until_log('"notReady"')


def test_new_gossip_key(lab_plane, speakers):
    """During the rollout, the speakers form two groups that cannot talk to each other. Each has the majority at some time."""
    ips = [f"198.18.0.{10 + i}" for i in range(12)]

    def start(name, key):
        speakers.start(name, f"--ml-secret-key-path={lab_plane.folder}/etc-{name}", files={"secretkey": key * 22})

    def owner_counts():
        return {ip: len(owners) for ip, owners in speakers.owners_of_all(ips).items()}

    def until_one_owner():
        until(lambda: set(owner_counts().values()) == {1}, PATIENCE, "each IP has one owner")

    configure(lab_plane, LAB)
    for i, ip in enumerate(ips):
        assign(lab_plane, f"s{i}", ip, LAB)
    for name in LAB:
        start(name, "a")
    for name in LAB:
        until_ready(speakers, name)
    until_one_owner()
    for name in LAB:
        speakers.stop(name)
        start(name, "b")
        until_ready(speakers, name)
        before, end = set(), time.monotonic() + 2.5
        while time.monotonic() < end:  # a single request may fall into a handover
            shared = {ip for ip, count in owner_counts().items() if count > 1}
            assert not shared & before, f"two owners after the restart of {name}"
            before = shared
        until_one_owner()
