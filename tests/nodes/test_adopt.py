# SPDX-License-Identifier: Apache-2.0
"""`steellb adopt` replaces MetalLB in a cluster with traffic, and rolls back. MetalLB is installed by its own
manifests, and all of it runs in Pods."""
import contextlib
import json
import re
import signal

import pytest

from adoption import ADDRESSES, BROKEN, OURS, POOL, SERVICES, SILENT, Adoption, Clients, pack_all
from lab.client import ApiError
from lab.cluster import METALLB, NAMESPACE
from lab.folder import NODES
from lab.kubelets import Lab
from lab.metallb_installed import RELEASES
from lab.netns import until
from lab.objects import ips
from lab.programs import PATIENCE
from lab.speakers import natural_owner

ORDER = sorted(NODES)  # in which they are changed
# MetalLB 0.13 has other names for the Service and the Secret of its webhooks: the certificate is for those.
WEBHOOK_FLAGS = {"0.13.12": ["--cert-service-name=webhook-service", "--webhook-secret=webhook-server-cert"]}
REPORTED = {"servicel2statuses.metallb.io", "servicebgpstatuses.metallb.io", "configurationstates.metallb.io"}


@pytest.fixture(scope="module")
def cluster(request):
    with_old = any(test.get_closest_marker("portability") for test in request.session.items)
    with Lab(lambda folder: pack_all(folder, RELEASES if with_old else [METALLB])) as lab:
        yield Adoption(lab)


@pytest.fixture
def adoption(cluster):
    cluster.install(RELEASES["0.16.2"])
    return cluster


def all_of(image):
    return {**dict.fromkeys(NODES, image), "controller": image}


@pytest.mark.parametrize("version", [v if v == METALLB else pytest.param(v, marks=pytest.mark.portability) for v in RELEASES])
@pytest.mark.timed
def test_there_and_back_under_traffic(cluster, version):
    if RELEASES[version].missing:
        pytest.skip(RELEASES[version].missing)
    cluster.install(RELEASES[version])
    assert f"Nothing would change: {SERVICES} Services keep their addresses" in cluster.run()
    before, types, silences = cluster.addresses(), cluster.types(), []

    for args, images in ((("--apply", "--image", OURS), all_of(OURS)), (("--undo",), cluster.theirs())):
        cluster.stops.clear()
        with Clients(cluster.lab) as clients:
            said = cluster.run(*args)
        found = clients.longest_silences()
        silences += found.values()
        print(f"{args[0]}: the longest time that an address was without an answer: {found}")
        assert cluster.stopped() == ORDER
        assert cluster.images() == images
        assert cluster.addresses() == before
        assert not cluster.owned_fields()
        if args[0] == "--apply":  # a speaker of MetalLB answers for every address until it has found the others
            assert found["ARP"] < 1  # a client's kernel retries an unanswered request only after a second
            assert cluster.strays(clients.by_arp) == set()
            assert cluster.types() == types | REPORTED
            assert cluster.webhook_flags() == WEBHOOK_FLAGS.get(version, [])
            of_nodes = {n: sum(natural_owner(a, NODES) == n for a in ADDRESSES) for n in NODES}
            for name, count in of_nodes.items():
                assert re.search(rf"^{name}: done after \S+ s, with {count} Service", said, re.MULTILINE)

    restarts = [float(s) for s in re.findall(r": done after (\S+) s", said)]  # of MetalLB's speakers, by --undo
    assert len(restarts) == len(NODES) and max(silences) < min(restarts), (silences, restarts)

    speaker = cluster.admin.get("DaemonSet", "speaker", NAMESPACE, "apps/v1")
    assert speaker["spec"]["updateStrategy"]["type"] == "RollingUpdate"
    assert "steellb.io/adopted" not in speaker["metadata"]["annotations"]
    assert cluster.types() == types
    assert not [r for kind in ("Role", "ClusterRole") for r in cluster.admin.list(kind)
                if r["metadata"]["name"].startswith("steellb-adopted")]
    assert "nothing to undo" in cluster.run("--undo")


@pytest.mark.timed
def test_one_node_and_back(adoption):
    def others():
        return {name: pod["metadata"]["uid"] for name, pod in adoption.pods().items() if name != "fir"}
    before = others()
    assert 'no speaker runs on "ash"' in adoption.run("--apply", "--image", OURS, "--node", "ash", status=1)
    assert "Nothing would change" in adoption.run()
    with Clients(adoption.lab) as clients:
        adoption.run("--apply", "--image", OURS, "--node", "fir")
    assert clients.longest_silences()["ARP"] < 1
    assert adoption.images() == {**adoption.theirs(), "fir": OURS} and adoption.is_settled()
    adoption.run("--undo")
    assert adoption.images() == adoption.theirs() and others() == before


def test_goes_on_after_an_interruption(adoption):
    process = adoption.start("--apply", "--image", OURS)
    adoption.until(lambda: adoption.stops, "the first speaker is stopped")
    process.send_signal(signal.SIGKILL)
    process.communicate()
    adoption.until(lambda: adoption.images().get("elm") == OURS, "elm has a new one")
    done = adoption.pods()["elm"]["metadata"]["uid"]

    adoption.run("--apply", "--image", OURS)
    assert adoption.images() == all_of(OURS)
    assert adoption.pods()["elm"]["metadata"]["uid"] == done
    assert adoption.stopped() == ORDER


def test_undo_after_an_outage(cluster):
    """Other nodes hold the addresses of a hanging speaker at the start. --undo must not expect them to keep these."""
    if cluster.images() != all_of(OURS):  # the test before leaves it so
        cluster.install(RELEASES["0.16.2"])
        cluster.run("--apply", "--image", OURS)
    cluster.lab.signal(cluster.pods()["oak"], signal.SIGSTOP)
    cluster.until(lambda: "oak" not in cluster.reporters(), "others have taken over")
    cluster.run("--undo", "--timeout=60s")
    assert cluster.images() == cluster.theirs()


def test_stops_at_the_first_trouble(adoption):
    said = adoption.run("--apply", "--image", BROKEN, "--timeout=15s", status=1)
    assert re.search(rf"elm: Pod speaker-\S+ is not ready: (ErrImagePull|ImagePullBackOff): .*{BROKEN}.*, after 15s", said)
    assert {n: i for n, i in adoption.images().items() if i == BROKEN} == {"elm": BROKEN}
    assert "controller" not in adoption.run("--undo")  # which was not replaced
    assert adoption.stopped() == ["elm", "elm"]
    assert adoption.images() == adoption.theirs()


def test_never_goes_past_a_silent_speaker(adoption):
    """Repeated runs stop at the same node, and --undo begins with that node."""
    for _ in range(2):
        said = adoption.run("--apply", "--image", SILENT, "--timeout=10s", status=1)
        assert "the speaker on elm (Pod speaker-" in said and "does not announce layer 2, default/web-" in said
        assert "steellb adopt --undo" in said
        assert {n for n, i in adoption.images().items() if i == SILENT} == {"elm"}
    adoption.run("--undo")
    assert adoption.images() == adoption.theirs()
    assert adoption.stopped() == ["elm", "elm"]


def test_says_what_would_change(adoption):
    """The pool has become smaller, and MetalLB's controller, which hangs, has not taken away the address that is no longer in it."""
    admin = adoption.admin
    adoption.lab.signal(adoption.pods()["controller"], signal.SIGSTOP)
    admin.delete("ValidatingWebhookConfiguration", "metallb-webhook-configuration")  # the stopped controller cannot serve it

    def change():
        """The API server asks the webhooks until it has seen that they are gone."""
        smaller = {"spec": {"addresses": [POOL.replace(ADDRESSES[0], ADDRESSES[1]), "192.0.2.252/32"]}}
        with contextlib.suppress(ApiError):
            return admin.patch("IPAddressPool", "home", smaller, NAMESPACE, "metallb.io/v1beta1")
    until(change, PATIENCE, "the pool is smaller")
    moved = next(s["metadata"]["name"] for s in admin.list("Service", "default") if ips(s) == [ADDRESSES[0]])

    process = adoption.start("-o", "json")
    out, err = process.communicate()
    assert process.returncode == 3, err
    plan = json.loads(out)
    assert (plan["kind"], plan["disturbs"], plan["speakerImage"]) == ("Adoption", True, adoption.release.images["speaker"])
    changed = [s for s in plan["services"] if s["changes"]]
    assert [s["name"] for s in changed] == [moved]
    assert changed[0]["addresses"]["now"] == [ADDRESSES[0]]
    assert changed[0]["addresses"]["then"] == ["192.0.2.252"]

    process = adoption.start("--apply", "--image", OURS)
    out, err = process.communicate()
    assert process.returncode == 3 and "nothing is changed" in err
    assert f"default/{moved}" in out and max(map(len, out.splitlines())) <= 100
    assert adoption.images() == adoption.theirs()
