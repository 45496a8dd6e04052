# SPDX-License-Identifier: Apache-2.0
"""Both roles under external failures: announcements stay, nothing is reported twice, missed changes are picked
up, and the log names the cause.

The outage of the first test lasts OUTAGE_SECONDS. The default of 75 s exceeds every timer that starts when
the server falls silent (PING: 30 and 15 s; a call: 60 s), and each pause between attempts is longer than the one before up to a
minute. OUTAGE_SECONDS=600 takes the full ten minutes.
"""
import glob
import itertools
import json
import os
import socket
import struct
import subprocess
import threading
import time
import urllib.request

import pytest

from lab import lan
from lab.certificates import Authority
from lab.cluster import DEPLOY, NAMESPACE
from lab.fault_relay import FaultRelay, answer, answer_bytes, half_close, pass_one, refuse
from lab.folder import binary
from lab.netns import ENV, InNamespace, until
from lab.objects import endpoints, ips, l2_advertisement, pool, service
from lab.plane import MANAGEMENT
from lab.programs import PATIENCE
from lab.roles import STEELLB
from lab.speakers import VIP, assign, configure, is_served, natural_owner, statuses, until_event, until_statuses
from test_client import replace, write_kubeconfig

pytestmark = pytest.mark.full

OUTAGE = float(os.environ.get("OUTAGE_SECONDS", "75"))
LONG = 3 * PATIENCE  # a pause between attempts may be a minute
NEXT = "198.18.0.11"
LIBFAKETIME = glob.glob("/usr/lib/*/faketime/libfaketime.so.1")
GOSSIP_PORT, PULSE_PORT = 7946, 7947
ETH_P_ALL = 3  # a socket bound to one protocol does not see bridged frames


def until_said(program, *words, timeout=PATIENCE):
    """A line that has all the words, and is there without --log-level=debug."""
    def found():
        return next((x for x in program.log().splitlines() if '"level":"debug"' not in x and all(w in x for w in words)), None)
    return program.until(found, f"a log line with {words}", timeout)


serial = itertools.count(1)


@pytest.fixture
def plane(lab_plane):
    return lab_plane


@pytest.fixture
def controllers(plane):
    """A function that starts a controller, which connects as its environment specifies, or directly."""
    started = []

    def start(*flags, env=()):
        # Its log is named after its Pod.
        started.append(STEELLB.controller(plane, *flags, pod_name=f"controller-{next(serial)}", env=env))
        return started[-1]
    yield start
    for program in started:
        program.stop(3)  # releases the Lease, so that the next test need not wait for its expiry
        plane.clients.remove(program)


@pytest.fixture
def relay(plane):
    with FaultRelay(plane) as r:
        yield r


def way(folder, plane, account, **cluster):
    """The environment for a kubeconfig with a token in a file of its own; `cluster` as with write_kubeconfig."""
    folder = folder / account
    folder.mkdir()
    replace(folder / "token", plane.token(account))
    config = write_kubeconfig(folder, plane, {"tokenFile": str(folder / "token")}, **cluster)
    return {"KUBECONFIG": str(config)}


def start_both(speakers, controllers, env=(lambda _: {}), nodes=("oak",)):
    """One controller and a speaker on each node, with `web` announced at VIP. The programs, the controller first."""
    plane = speakers.plane
    configure(plane, nodes)
    assign(plane, ip=None, nodes=nodes)
    both = [controllers(env=env("controller")), *(speakers.start(n, env=env("speaker")) for n in nodes)]
    speakers.until_owned(VIP, natural_owner(VIP, nodes))
    until_statuses(plane, (natural_owner(VIP, nodes), "web", []))
    for program in both:  # on a busy machine one may have begun alone
        program.begun = len(program.log())
    return both


def start_behind(speakers, controllers, relay, folder, nodes=("oak",)):
    """As start_both, with the relay between; each role with a token in a file, FOLDER/ACCOUNT/token."""
    made = {}

    def env(account):
        if account not in made:
            made[account] = way(folder, speakers.plane, account, server=relay.url)
        return made[account]
    return start_both(speakers, controllers, env, nodes)


def until_next_works(speakers, nodes=("oak",), name="next", ip=NEXT, timeout=LONG):
    """Waits until a new Service has an address, an announcement and a status."""
    plane = speakers.plane
    if plane.admin.find("Service", name) is None:
        assign(plane, name, None, nodes)
    speakers.until_owned(ip, natural_owner(ip, nodes), timeout=timeout)
    until(lambda: any(o.get("status", {}).get("serviceName") == name for o in statuses(plane)), timeout, f"the status of {name}")


def stays(speakers, ip, *names, seconds):
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        assert speakers.owners(ip) == set(names)


def without_withdrawal(programs):
    """Since start_both, no speaker gave an address up, and no controller took one back."""
    for program in programs:
        log = program.log()[getattr(program, "begun", 0):]
        assert "serviceWithdrawn" not in log and "clearAssignment" not in log


# --- the API server is gone ---


def test_ten_minutes_without_an_answer(plane, speakers, controllers):
    """The API server accepts connections but never replies. One node fails meanwhile."""
    nodes = ("oak", "elm", "fir")
    controller, *_ = start_both(speakers, controllers, nodes=nodes)
    owner = natural_owner(VIP, nodes)
    left = [n for n in nodes if n != owner]
    heir = natural_owner(VIP, left)
    plane.pause()
    try:
        stays(speakers, VIP, owner, seconds=OUTAGE / 2)
        speakers.programs[owner].kill()
        speakers.until_owned(VIP, heir)
        stays(speakers, VIP, heir, seconds=OUTAGE / 2)
    finally:
        plane.resume()
    survivors = [controller, *(speakers.programs[n] for n in left)]
    for program in survivors:
        until_said(program, "connection to the API server lost", "no answer to PING")
        until_said(program, "cannot connect to the API server", "timeout during the TLS handshake")
    until_said(speakers.programs[heir], "cannot write statuses, trying again")
    until(lambda: [o.get("status", {}).get("node") for o in statuses(plane)] == [heir], LONG, "the status is the heir's")
    until_event(plane, "nodeAssigned", heir)
    until_next_works(speakers, left)
    assert speakers.owners(VIP) == {heir}
    without_withdrawal(survivors)


def test_one_speaker_loses_the_server(plane, speakers, relay, tmp_path):
    """The other speakers report it, and nothing moves."""
    def is_named():
        argv = [binary(), "status", "--cluster", "--kubeconfig", plane.kubeconfig("admin")]
        with InNamespace(plane.namespace):
            said = subprocess.run(argv, env=ENV, capture_output=True, text=True, check=False).stdout
        assert "SPEAKER" in said
        return f"The speaker on {owner} has lost its connection to the API server" in said

    nodes = ("oak", "elm", "fir")
    owner = natural_owner(VIP, nodes)
    configure(plane, nodes)
    assign(plane, nodes=nodes)
    programs = [speakers.start(owner, env=way(tmp_path, plane, "speaker", server=relay.url)),
                *(speakers.start(n) for n in nodes if n != owner)]
    speakers.until_owned(VIP, owner)
    until_statuses(plane, (owner, "web", []))
    stays(speakers, VIP, owner, seconds=5)
    assert not is_named()
    for program in programs:
        program.begun = len(program.log())
    relay.set(refuse)
    until(is_named, LONG, "status names the speaker", step=2)
    assert speakers.owners(VIP) == {owner}
    relay.set(None)
    until(lambda: not is_named(), LONG, "status no longer names it", step=1)
    assert speakers.owners(VIP) == {owner}
    without_withdrawal(programs)


def compact(plane):
    """Compacts etcd. An API server that starts afterwards answers requests for older versions with 410."""
    etcd = f"http://127.0.0.1:{plane.ports['etcd'].number}/v3/kv/"

    def post(path, body):
        with InNamespace(plane.namespace), urllib.request.urlopen(etcd + path, json.dumps(body).encode(), timeout=10) as reply:
            return json.load(reply)
    revision = post("range", {"key": "AA=="})["header"]["revision"]
    post("compaction", {"revision": revision, "physical": True})


def test_lost_history(plane, speakers, controllers, relay, tmp_path):
    """While the API server is unreachable, one Service is deleted, one is created and one gets other endpoints. The server then restarts
    without its history."""
    nodes = ("oak", "elm")
    programs = start_behind(speakers, controllers, relay, tmp_path, nodes)
    for name, ip in (("goes", NEXT), ("moves", "198.18.0.12")):
        assign(plane, name, None, nodes, externalTrafficPolicy="Local")
        speakers.until_owned(ip, natural_owner(ip, nodes))
    owner = natural_owner("198.18.0.12", nodes)
    other = next(n for n in nodes if n != owner)
    relay.set(refuse)
    plane.admin.delete("Service", "goes")
    plane.admin.delete("EndpointSlice", "goes-1", "default")
    plane.admin.apply(endpoints("moves", [other]))
    assign(plane, "comes", None, nodes, loadBalancerIP="198.18.0.13")
    compact(plane)
    plane.admin.close()
    plane.apiserver.kill()
    assert speakers.owners(NEXT) == {natural_owner(NEXT, nodes)}  # the speakers have not seen the deletion
    plane.apiserver.start()
    plane.until_ready()
    until(lambda: is_served(plane), PATIENCE, "the server has its resource types again")
    relay.set(None)
    speakers.until_owned(NEXT, timeout=LONG)
    speakers.until_owned("198.18.0.12", other, timeout=LONG)
    speakers.until_owned("198.18.0.13", natural_owner("198.18.0.13", nodes), timeout=LONG)
    assert speakers.owners(VIP) == {natural_owner(VIP, nodes)}
    until_statuses(plane, *((natural_owner(ip, nodes), name, []) for name, ip in (("web", VIP), ("comes", "198.18.0.13"))),
                   (other, "moves", []))
    until_event(plane, "nodeAssigned", other, "moves")
    for program in programs:
        until_said(program, "cannot connect to the API server")
        assert not [x for x in program.log().splitlines() if "default/web" in x and ("Withdrawn" in x or "clear" in x)]
    for name in nodes:
        assert "the resource version is no longer valid" in speakers.programs[name].log()


# --- bad responses ---

FAULTS = [
    ("500", answer(500, "InternalError", "etcdserver: request timed out"), "etcdserver: request timed out"),
    ("429", answer(429, "TooManyRequests", "too many requests, please try again later", Retry_After=1),
     "too many requests, please try again later"),
    ("just started", answer(429, "TooManyRequests", "storage is (re)initializing", Retry_After=1), "storage is (re)initializing"),
    ("no Kubernetes", answer_bytes(502, b"<html>Bad Gateway</html>\n", {"Content-Type": "text/html"}), "502"),
    ("half an object", answer_bytes(200, b'{"type":"ADDED","object":{"kind":"Serv'), "the body is truncated"),
    ("cut off", pass_one(limit=900), "connection closed by the server"),
    ("half-closed", half_close, "connection closed by the server"),
]


@pytest.mark.parametrize("fault, said", [f[1:] for f in FAULTS], ids=[f[0] for f in FAULTS])
def test_bad_answers(plane, speakers, controllers, relay, tmp_path, fault, said):
    programs = start_behind(speakers, controllers, relay, tmp_path)
    relay.set(fault)
    assign(plane, "next", None, ["oak"])
    for program in programs:
        until_said(program, '"kind":', " failed: ", said)
    assert speakers.owners(VIP) == {"oak"} and ips(plane.admin.get("Service", "next")) == []
    relay.set(None)
    until_next_works(speakers)
    without_withdrawal(programs)


def test_slow_server(plane, speakers, controllers, relay, tmp_path):
    """Every chunk of every response is delayed; all work still completes."""
    programs = start_behind(speakers, controllers, relay, tmp_path)
    relay.set(pass_one(pause=0.5, piece=2000))
    until_next_works(speakers)
    relay.set(None)
    until_next_works(speakers, name="after", ip="198.18.0.12")
    without_withdrawal(programs)


# --- authentication ---


def test_token_that_is_void(plane, speakers, controllers, relay, tmp_path):
    """The server does not take the tokens any more, until there are new ones in the files."""
    programs = start_behind(speakers, controllers, relay, tmp_path)
    try:
        for account in ("controller", "speaker"):
            plane.admin.delete("ServiceAccount", account, NAMESPACE)
            plane.create_account(account)
            plane.accounts.pop((NAMESPACE, account), None)
        assign(plane, "next", None, ["oak"])

        def refused():
            relay.cut()  # an open watch is not authenticated again
            return all("Unauthorized" in p.log() for p in programs)
        until(refused, PATIENCE, "the tokens are refused", step=1)
        for program in programs:
            until_said(program, " failed: ", "Unauthorized")
        assert speakers.owners(VIP) == {"oak"}
    finally:
        for account in ("controller", "speaker"):
            replace(tmp_path / account / "token", plane.token(account))
    until_next_works(speakers)
    without_withdrawal(programs)


@pytest.fixture
def stranger(tmp_path):
    """An unrelated CA."""
    return Authority(str(tmp_path / "stranger"))


def run_to_end(plane, role, env):
    env = {"METALLB_NAMESPACE": NAMESPACE, "METALLB_POD_NAME": f"{role}-0", "METALLB_NODE_NAME": "oak", **env}
    return subprocess.run(plane.net.command("plane", binary(), role, "--port=0"), env=dict(ENV, **env), text=True,
                          timeout=PATIENCE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)


@pytest.mark.parametrize("role", ["controller", "speaker"])
def test_wrong_authority_at_start(plane, tmp_path, stranger, role):
    ca = {"certificate-authority-data": None, "certificate-authority": stranger.path("ca.crt")}
    ended = run_to_end(plane, role, way(tmp_path, plane, role, **ca))
    assert ended.returncode == 1, ended.stdout
    assert "unable to get own pod for owner references" in ended.stdout
    assert 'certificate of \\"/CN=apiserver\\", issued by \\"/CN=steellb-tests\\"' in ended.stdout, ended.stdout


def test_speaker_is_healthy_while_it_waits_for_the_server(plane, relay, tmp_path):
    """Otherwise the kubelet restarts it with a growing delay, and it returns minutes after the API server."""
    def status(path):
        return plane.net.run("plane", "curl", "-s", "-o", "/dev/null", "-w", "%{http_code}", f"http://127.0.0.1:17499/{path}", check=False)

    env = {**way(tmp_path, plane, "speaker", server=relay.url), "METALLB_NODE_NAME": "oak"}
    relay.set(refuse)
    program = STEELLB.run(plane, "speaker", "speaker-early", ["--health-probe-port=17499"], env, plane.net, "plane")
    try:
        program.until_log("API server unreachable, retrying")
        assert (status("healthz"), status("readyz")) == ("200", "500")
        relay.set(None)
        until(lambda: status("readyz") == "200", PATIENCE, "it is ready")
    finally:
        program.stop()
        plane.clients.remove(program)


@pytest.mark.parametrize("role", ["controller", "speaker"])
def test_no_rights_at_start(plane, tmp_path, role):
    """The namespace is wrong, or the roles are applied a moment after the Pod has started."""
    account = f"late-{role}"
    plane.create_account(account, NAMESPACE)
    program = STEELLB.run(plane, role, f"{role}-late", ["--webhook-mode=disabled"] if role == "controller" else [],
                          {**way(tmp_path, plane, account), "METALLB_NODE_NAME": "oak"}, plane.net, "plane")
    said = json.loads(program.until_log("unable to get own pod for owner references"))
    assert f'in namespace "{NAMESPACE}"' in said["error"] and "METALLB_NAMESPACE" in said["remedy"]
    plane.admin.create({"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "RoleBinding",
                        "metadata": {"name": account, "namespace": NAMESPACE},
                        "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "cluster-admin"},
                        "subjects": [{"kind": "ServiceAccount", "name": account, "namespace": NAMESPACE}]})
    program.until_log("created objects have no owner reference")
    assert program.log().count("unable to get own pod for owner references") == 1
    program.stop()
    plane.clients.remove(program)


def test_wrong_authority_later(plane, speakers, controllers, tmp_path, stranger):
    """The file of the authority is replaced by a wrong one, then by the right one again."""
    ca, right = tmp_path / "ca.crt", plane.authority.read("ca.crt").decode()
    replace(ca, right)
    trust = {"certificate-authority-data": None, "certificate-authority": str(ca)}
    programs = start_both(speakers, controllers, lambda account: way(tmp_path, plane, account, **trust))
    replace(ca, stranger.read("ca.crt").decode())
    for program in programs:
        until_said(program, "certificates for the API server have changed")
    assign(plane, "next", None, ["oak"])
    until_said(programs[0], "cannot connect to the API server", "certificate of", "issued by")
    assert speakers.owners(VIP) == {"oak"}
    replace(ca, right)
    until_next_works(speakers)
    without_withdrawal(programs)


# --- the clock ---


@pytest.mark.skipif(not LIBFAKETIME, reason="libfaketime is not installed")
def test_clock_jumps(plane, speakers, controllers, relay, tmp_path):
    """A day ahead, then so far back that the server's certificate is not valid yet."""
    clock = tmp_path / "clock"
    replace(clock, "+0")
    fake = {"LD_PRELOAD": LIBFAKETIME[0], "FAKETIME_TIMESTAMP_FILE": str(clock), "FAKETIME_NO_CACHE": "1",
            "FAKETIME_DONT_FAKE_MONOTONIC": "1", "DONT_FAKE_MONOTONIC": "1"}
    # Otherwise, ASan's allocator reads the clock while it holds a lock, and libfaketime can deadlock when it allocates at its first call.
    fake["ASAN_OPTIONS"] = os.environ["ASAN_OPTIONS"] + ":allocator_release_to_os_interval_ms=-1"
    programs = start_both(speakers, controllers, lambda account: {**way(tmp_path, plane, account, server=relay.url), **fake})
    today = time.strftime("%Y-%m-%d", time.gmtime())
    replace(clock, "+1d")
    tomorrow = time.strftime("%Y-%m-%d", time.gmtime(time.time() + 86400))
    until_next_works(speakers)
    for program in programs:
        until_said(program, f'"ts":"{tomorrow}')
    event = until_event(plane, "nodeAssigned", "oak", "next")
    assert event["lastTimestamp"][:10] > today
    replace(clock, "-3d")
    relay.cut()
    for program in programs:
        until_said(program, "cannot connect to the API server", "certificate", "not yet valid")
    assert speakers.owners(VIP) == speakers.owners(NEXT) == {"oak"}
    replace(clock, "+0")
    until_next_works(speakers, name="after", ip="198.18.0.12")
    without_withdrawal(programs)


# --- large and invalid input ---


def test_object_of_a_mebibyte(plane, speakers, controllers):
    """A pool of 23,000 addresses, one by one. Both roles take it, and the controller counts them."""
    programs = start_both(speakers, controllers)
    big = pool("big", *(f"2001:0db8:0000:0000:0000:0000:{i >> 8:04x}:{i & 255:04x}/128" for i in range(23000)), autoAssign=False)
    assert len(json.dumps(big)) > 1 << 20
    plane.admin.create(big)
    plane.admin.until(lambda o: o.get("status", {}).get("availableIPv6") == 23000, "IPAddressPool", "big", NAMESPACE, timeout=LONG)
    assign(plane, "next", None, ["oak"], ipFamilies=["IPv6"], annotations={"metallb.io/address-pool": "big"})
    plane.admin.until(lambda o: ips(o), "Service", "next")
    until_event(plane, "nodeAssigned", "oak", "next")
    without_withdrawal(programs)


def slices(name, count, node, last_node):
    """EndpointSlices with ten endpoints each; only those of the last slice are ready."""
    for i in range(count):
        last = i == count - 1
        made = endpoints(name, [last_node if last else node] * 10, ready=last)
        made["metadata"]["name"] = f"{name}-{i}"
        for k, endpoint in enumerate(made["endpoints"]):
            endpoint["addresses"] = [f"198.18.{128 + i // 25}.{i % 25 * 10 + k}"]
        yield made


def test_thousand_slices(plane, speakers, controllers):
    nodes = ("oak", "elm")
    programs = start_both(speakers, controllers, nodes=nodes)
    *many, last = slices("wide", 1000, "oak", "elm")
    try:
        for one in many:
            plane.admin.create(one)
        plane.admin.create(last)
        plane.admin.create(service("wide", externalTrafficPolicy="Local"))
        for node in ("elm", "oak", "elm"):
            last["endpoints"] = [dict(e, nodeName=node) for e in last["endpoints"]]
            plane.admin.apply(last)
            speakers.until_owned(NEXT, node)
        until_statuses(plane, (natural_owner(VIP, nodes), "web", []), ("elm", "wide", []))
        speakers.stop("oak")
        speakers.start("oak").until_log("config reloaded")
        stays(speakers, NEXT, "elm", seconds=1)
        assert "serviceWithdrawn" not in programs[0].log()
    finally:
        plane.admin.request("DELETE", plane.admin.path("EndpointSlice", "default"))


def answers(speakers, ip):
    """The number of replies to one ARP request."""
    speakers.ear.frames()
    speakers.ear.socket.send(lan.request(speakers.mac, ip))
    time.sleep(0.3)  # for all answers, not for the first
    return sum(op == 2 and sender == ip and to == speakers.mac
               for to, _, op, sender, _ in map(lan.arp_fields, speakers.ear.frames()))


def test_two_with_one_address(plane, speakers, controllers):
    """Two Services get one address by hand. It is announced once while either has it; the controller lets only one keep it."""
    configure(plane, ["oak"])
    for name in ("one", "two"):
        assign(plane, name, VIP, ["oak"])
    speakers.start("oak")
    speakers.until_owned(VIP, "oak")
    until_statuses(plane, ("oak", "one", []), ("oak", "two", []))
    assert answers(speakers, VIP) == 1
    plane.admin.delete("Service", "one")
    until_statuses(plane, ("oak", "two", []))
    assert answers(speakers, VIP) == 1
    plane.admin.set_status(plane.admin.create(service("one")), {"loadBalancer": {"ingress": [{"ip": VIP}]}})
    controller = controllers()
    speakers.until_owned(NEXT, "oak")
    assert sorted(ips(s)[0] for s in plane.admin.list("Service", "default") if ips(s)) == [VIP, NEXT]
    until_said(controller, "clearAssignment", "address also in use by default/")
    assert answers(speakers, VIP) == answers(speakers, NEXT) == 1


def test_configuration_that_goes(plane, speakers, controllers):
    """The L2Advertisement, then the pool, deleted while an address is in use; and back."""
    controller, speaker = start_both(speakers, controllers)
    plane.admin.delete("L2Advertisement", "lan", NAMESPACE)
    speakers.until_owned(VIP)
    until_said(speaker, "serviceWithdrawn", "default/web")
    until_event(plane, "notAnnounced", "no L2Advertisement and no BGPAdvertisement covers pool home")
    until_statuses(plane)
    assert ips(plane.admin.get("Service", "web")) == [VIP]
    plane.admin.apply(l2_advertisement())
    speakers.until_owned(VIP, "oak")
    plane.admin.delete("IPAddressPool", "home", NAMESPACE)
    plane.admin.until(lambda o: not ips(o), "Service", "web")
    speakers.until_owned(VIP)
    until_said(controller, "clearAssignment", "default/web")
    plane.admin.apply(pool("home", "198.18.0.10-198.18.0.99"))
    speakers.until_owned(VIP, "oak")
    until_statuses(plane, ("oak", "web", []))


def test_type_of_the_statuses_goes(plane, speakers, controllers):
    """Deleting the CRD deletes all statuses; they are written again when it is restored."""
    programs = start_both(speakers, controllers)
    name = "servicel2statuses.metallb.io"
    plane.admin.delete("CustomResourceDefinition", name)
    try:
        plane.admin.until_gone("CustomResourceDefinition", name)
        until_said(programs[1], '"kind":"ServiceL2Status"', "the cluster does not have this resource type")
        assign(plane, "next", None, ["oak"])
        speakers.until_owned(NEXT, "oak")  # it needs no status
        assert speakers.owners(VIP) == {"oak"}
    finally:
        plane.apply(DEPLOY / "crds")
    until(lambda: sorted(o.get("status", {}).get("serviceName", "") for o in statuses(plane)) == ["next", "web"], LONG,
          "both statuses are written again")
    without_withdrawal(programs)


# --- the members' network ---


class Flood:
    """Frames that go to a node over the network of the members, thousands a second."""

    def __init__(self, net, node, frames):
        self.net, self.node, self.frames, self.sent = net, node, frames, 0
        self.socket = net.socket("plane", node)
        self.stopped = threading.Event()
        self.thread = threading.Thread(target=self._run)

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.stopped.set()
        self.thread.join()
        self.socket.close()

    def _run(self):
        while not self.stopped.wait(0.01):
            for _ in range(50):
                self.socket.send(self.frames[self.sent % len(self.frames)])
                self.sent += 1


def frames_between(net, sender, receiver, seconds):
    """Datagrams of gossip and heartbeats that pass the bridge, as whole frames."""
    found, to = [], socket.inet_aton(MANAGEMENT[receiver])
    with net.socket("plane", sender, socket.AF_PACKET, socket.SOCK_RAW, socket.htons(ETH_P_ALL)) as s:
        deadline = time.monotonic() + seconds
        while (left := deadline - time.monotonic()) > 0:
            s.settimeout(left)
            try:
                frame = s.recv(65536)
            except TimeoutError:
                break
            if frame[12:14] == b"\x08\0" and frame[23] == socket.IPPROTO_UDP and frame[30:34] == to:
                found.append(frame)
    return found


def with_payload(frame, change):
    """The frame with a changed payload and no UDP checksum, since the captured checksum is invalid."""
    payload = change(frame[42:])
    ip = bytearray(frame[14:34])
    ip[2:4] = struct.pack("!H", 28 + len(payload))
    ip[10:12] = b"\0\0"
    total = sum(struct.unpack("!10H", ip))
    total = (total & 0xffff) + (total >> 16)
    total = (total & 0xffff) + (total >> 16)
    ip[10:12] = struct.pack("!H", ~total & 0xffff)
    return frame[:14] + bytes(ip) + frame[34:38] + struct.pack("!HH", 8 + len(payload), 0) + payload


CHANGES = [
    # Replayed, then forged.
    lambda p: p,
    lambda p: p[:-1] + bytes([p[-1] ^ 1]),  # a wrong tag
    lambda p: p[:len(p) // 2],
    lambda p: bytes([p[0]]) + os.urandom(len(p) - 1),
    lambda _: b"\x05\x83\xa4From\xa3oak\xabIncarnation\x7f\xa4Node\xa3elm",  # unencrypted message that elm is dead
    lambda _: b"",
]


def last_count(program, text, field):
    lines = [json.loads(x) for x in program.log().splitlines() if text in x]
    return lines[-1][field] if lines else 0


def test_flood(plane, speakers, tmp_path):
    """Forged and replayed datagrams flood the membership ports: ARP is still answered, no member is considered failed, and the log counts
    the datagrams without being flooded itself."""
    (tmp_path / "secretkey").write_text("MDEyMzQ1Njc4OWFiY2RlZg")
    key = {"METALLB_ML_SECRET_KEY_PATH": str(tmp_path)}
    nodes = ("oak", "elm")
    configure(plane, nodes)
    for name, ip in (("web", VIP), ("next", NEXT)):
        assign(plane, name, ip)
    for name in nodes:
        speakers.start(name, "--fast-detect=300msx5", env=key)
    owner = natural_owner(VIP, nodes)
    other = next(n for n in nodes if n != owner)
    for ip in (VIP, NEXT):  # the first speaker may have had both for a moment
        speakers.until_owned(ip, natural_owner(ip, nodes))
    before = {name: len(speakers.programs[name].log()) for name in nodes}
    heard = []

    def heard_both():
        heard.extend(frames_between(speakers.net, other, owner, 1))
        return {struct.unpack("!H", f[36:38])[0] for f in heard} == {GOSSIP_PORT, PULSE_PORT}
    until(heard_both, PATIENCE, "gossip and heartbeats")
    frames = [with_payload(f, change) for f in heard for change in CHANGES]
    target = speakers.programs[owner]
    lines = len(target.log().splitlines())
    with Flood(speakers.net, owner, frames) as flood:
        deadline = time.monotonic() + 6
        while time.monotonic() < deadline:
            speakers.until_owned(VIP, owner)
    assert flood.sent > 3000
    until_said(target, "gossip messages refused: they are not made with our secret")
    until(lambda: last_count(target, "gossip messages dropped so far", "key") > 1000, PATIENCE, "forged gossip is counted")
    for field in ("tag", "old"):
        until(lambda: last_count(target, "heartbeats dropped so far", field) > 100, PATIENCE, f"heartbeats are counted: {field}")
    for name in nodes:
        log = speakers.programs[name].log()[before[name]:]
        assert "marking node as failed" not in log and "serviceWithdrawn" not in log
    assert len(target.log().splitlines()) - lines < 1000
    assert speakers.owners(VIP) == {owner} and speakers.owners(NEXT) == {natural_owner(NEXT, nodes)}
