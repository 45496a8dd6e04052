# SPDX-License-Identifier: Apache-2.0
"""The ConfigurationStates of a controller and two speakers follow errors in the BGP configuration, and their repair.

MetalLB's end-to-end suite has such specs too, but their setup rejects SteelLB's annotation, so they assert nothing about SteelLB.
"""
import pytest

from lab.cluster import NAMESPACE
from lab.controllers import Controllers
from lab.netns import until
from lab.objects import pod
from lab.programs import PATIENCE, finish
from lab.speakers import configure

OWNERS = ("controller", "speaker-oak", "speaker-elm")
NO_PROFILE = "peer tor referencing non existing bfd profile fast"


def resource(kind, name, version="v1beta1", **spec):
    return {"apiVersion": "metallb.io/" + version, "kind": kind, "metadata": {"name": name, "namespace": NAMESPACE}, "spec": spec}


def peer(name="tor", **spec):
    return resource("BGPPeer", name, "v1beta2", **{"myASN": 64512, "peerASN": 64513, "peerAddress": "192.0.2.77", **spec})


def secret(kind):
    return {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "md5", "namespace": NAMESPACE}, "type": kind,
            "stringData": {"password": "change-me"}}


def having(label):
    return [{"matchLabels": {label: "yes"}}]


def set_label(admin, node, label, value="yes"):
    admin.patch("Node", node, {"metadata": {"labels": {label: value}}})


def states(admin):
    return {o["metadata"]["name"]: o for o in admin.list("ConfigurationState", NAMESPACE) if o["metadata"]["name"] in OWNERS}


def until_errors(admin, oak=None, elm=None):
    """Waits until the speakers report exactly these errors. A speaker without one is Valid, and so is the controller."""
    wanted = {name: ("Invalid", "configuration error: " + error) if error else ("Valid", "")
              for name, error in zip(OWNERS, (None, oak, elm), strict=True)}

    def reported():
        return {name: (o.get("status", {}).get("result"), o.get("status", {}).get("errorSummary", "")) for name, o in states(admin).items()}
    try:
        until(lambda: reported() == wanted, PATIENCE, f"the states are {wanted}")
    except AssertionError as e:
        raise AssertionError(f"{e}, not {reported()}") from None


@pytest.fixture
def admin(lab_plane, speakers):
    """The client of a cluster whose three daemons report Valid."""
    configure(lab_plane)
    lab_plane.create_pod(pod("controller-0", "oak", "controller", {"component": "controller"}), "198.18.250.1")
    controller = Controllers(lab_plane).start()
    for name in ("oak", "elm"):
        speakers.start(name)
    try:
        until_errors(lab_plane.admin)
        yield lab_plane.admin
    finally:
        finish([controller])
        lab_plane.clients.remove(controller)
        for kind in ("Secret", "Lease"):
            for o in lab_plane.admin.list(kind, NAMESPACE):
                lab_plane.admin.delete(kind, o["metadata"]["name"], NAMESPACE)


def test_the_status_has_the_field_managers_of_metallb(admin):
    for name, state in states(admin).items():
        managers = [entry["manager"] for entry in state["metadata"]["managedFields"] if entry.get("subresource") == "status"]
        assert ("poolReconciler" if name == "controller" else "configReconciler") in managers


def test_a_secret_of_the_wrong_type_concerns_only_the_nodes_of_its_peer(admin):
    set_label(admin, "oak", "left")
    admin.create(secret("Opaque"))
    admin.create(peer(passwordSecret={"name": "md5"}, nodeSelectors=having("left")))
    until_errors(admin, oak='parsing peer tor secret type mismatch on "metallb-system"/"md5", type "kubernetes.io/basic-auth" is expected '
                            "\nfailed to parse peer tor password secret")
    admin.delete("Secret", "md5", NAMESPACE)  # its type is immutable
    admin.create(secret("kubernetes.io/basic-auth"))
    until_errors(admin)


def test_a_node_with_a_valid_peer_ignores_the_invalid_peer_of_another(admin):
    set_label(admin, "oak", "left")
    set_label(admin, "elm", "right")
    admin.create(peer("other", peerAddress="192.0.2.78", passwordSecret={"name": "md5"}, nodeSelectors=having("left")))
    admin.create(peer(bfdProfile="fast", nodeSelectors=having("right")))
    until_errors(admin, oak='parsing peer other secret ref not found for peer config "metallb-system"/"other"\n'
                            "failed to parse peer other password secret", elm=NO_PROFILE)
    admin.create(secret("kubernetes.io/basic-auth"))
    until_errors(admin, elm=NO_PROFILE)


def test_a_bfd_profile_is_missing_until_it_is_created_and_again_after_an_edit(admin):
    admin.create(peer(bfdProfile="fast"))
    until_errors(admin, NO_PROFILE, NO_PROFILE)
    admin.create(resource("BFDProfile", "fast"))
    until_errors(admin)
    admin.patch("BGPPeer", "tor", {"spec": {"bfdProfile": "slow"}}, NAMESPACE)
    error = "peer tor referencing non existing bfd profile slow"
    until_errors(admin, error, error)


def test_a_community_is_unknown_until_it_is_defined(admin):
    admin.create(resource("BGPAdvertisement", "tagged", ipAddressPools=["absent"], communities=["internal"]))
    error = 'invalid community format: internal\ninvalid community "internal" in BGP advertisement'
    until_errors(admin, error, error)
    admin.create(resource("Community", "names", communities=[{"name": "internal", "value": "64512:7"}]))
    until_errors(admin)


def test_the_next_error_appears_when_the_first_is_removed(admin):
    admin.create(peer("upstream", peerAddress="192.0.2.78", passwordSecret={"name": "md5"}))
    admin.create(peer(bfdProfile="fast"))
    until_errors(admin, NO_PROFILE, NO_PROFILE)
    admin.delete("BGPPeer", "tor", NAMESPACE)
    error = 'parsing peer upstream secret ref not found for peer config "metallb-system"/"upstream"\n' \
            "failed to parse peer upstream password secret"
    until_errors(admin, error, error)
    admin.delete("BGPPeer", "upstream", NAMESPACE)
    until_errors(admin)


def test_a_label_that_gives_a_node_the_same_router_twice_is_an_error_there(admin):
    set_label(admin, "oak", "left")
    set_label(admin, "elm", "right")
    admin.create(peer("left", nodeSelectors=having("left"), bfdProfile="fast"))
    admin.create(peer("right", nodeSelectors=having("right"), bfdProfile="fast"))
    # The missing profile shows that the speakers have read both peers, so that only the label can cause the conflict.
    until_errors(admin, *(f"peer {name} referencing non existing bfd profile fast" for name in ("left", "right")))
    admin.create(resource("BFDProfile", "fast"))
    until_errors(admin)
    set_label(admin, "elm", "left")
    until_errors(admin, elm='peer 192.0.2.77 already exists: BGPPeers "left" and "right" select the same node and have the same address, '
                            "VRF, port and source address")
    set_label(admin, "elm", "left", None)
    until_errors(admin)


def test_deleted_states_return_with_their_result(admin):
    def delete_all():
        for name in OWNERS:
            admin.delete("ConfigurationState", name, NAMESPACE)

    admin.create(peer(bfdProfile="fast"))
    until_errors(admin, NO_PROFILE, NO_PROFILE)
    delete_all()
    until_errors(admin, NO_PROFILE, NO_PROFILE)
    admin.create(resource("BFDProfile", "fast"))
    until_errors(admin)
    delete_all()
    until_errors(admin)
