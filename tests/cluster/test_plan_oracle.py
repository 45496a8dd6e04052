# SPDX-License-Identifier: Apache-2.0
"""A few edits of plan_oracle.py."""
import pytest

from lab import netns
from lab.peers import Bird
from oracle_edits import history
from plan_oracle import play, started

SEED, COUNT = 1, 5
# (edit, the status of `plan --against`, that of `plan -f`)
CHOSEN = [
    (["Service", "outside", {"spec": {"publishNotReadyAddresses": False}}], 0, 0),
    (["Service", "cache", {"spec": {"publishNotReadyAddresses": False}}], 0, 0),
    (["Service", "db", {"spec": {"publishNotReadyAddresses": None}}], 3, 3),
    (["Service", "edge", {"spec": {"selector": {"app": "web"}}}], 0, 0),
    (["Service", "queue", {"spec": {"selector": {"app": "ended"}}}], 3, 3),
    (["Service", "new", {"metadata": {"annotations": {"metallb.io/loadBalancerIPs": "198.18.1.5"}}}], 0, 0),
    (["Service", "dns", {"metadata": {"annotations": {"metallb.io/allow-shared-ip": "other"}}}], 3, 3),
    (["L2Advertisement", "lan", {"spec": {"interfaces": ["enp9s0"]}}], 4, 4),
    (["L2Advertisement", "lan", {"spec": {"interfaces": ["eth0"]}}], 4, 0),
    (["BGPPeer", "ipv4", {"spec": {"peerPort": 1790}}], 4, 4),
]

REASON = netns.missing() or Bird.missing()
pytestmark = pytest.mark.skipif(bool(REASON), reason=str(REASON))


@pytest.fixture(scope="module")
def oracle():
    with started() as made:
        yield made


def test_chosen_edits(oracle):
    """The statuses are checked, too, because a `plan` that never approves would satisfy the oracle."""
    oracle.reset()
    for change, *statuses in CHOSEN:
        answers, faults = oracle.judge([change])
        found = [a.status for a in answers if a.mode in ("files", "cluster")]
        assert (faults, found) == ([], statuses), (change, *(a.text for a in answers))


def test_random_edits(oracle):
    assert play(oracle, history(SEED), COUNT) == []
