# SPDX-License-Identifier: Apache-2.0
"""Flux variables in the annotations of pools, peers and advertisements."""
import copy
import json

import pytest

from lab.folder import NAMESPACE, documents, l2_advertisement, pool, service, steellb

POOL, L2 = pool("lan", "203.0.113.240/28"), l2_advertisement()
BGP = {**L2, "kind": "BGPAdvertisement"}
PEER = {"apiVersion": "metallb.io/v1beta2", "kind": "BGPPeer", "metadata": {"name": "router", "namespace": NAMESPACE},
        "spec": {"myASN": 64512, "peerASN": 64513, "peerAddress": "203.0.113.1"}}
OWNERS = {"reserve": POOL, "keep": POOL, "in-use": POOL, "allow-host-ports": POOL, "prefix-from": POOL, "placement": L2,
          "weight": BGP, "return": PEER, "failover": PEER, "source-from": PEER, "peer-from": PEER}


def repository(folder, key, text="${A_SETTING_OF_THE_SITE}", value="old"):
    annotated = copy.deepcopy(OWNERS[key])
    annotated["metadata"]["annotations"] = {"steellb.io/" + key: text}
    settings = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "settings"}, "data": {"A_SETTING_OF_THE_SITE": value}}
    folder.mkdir()
    (folder / "all.yaml").write_text(
        documents(annotated, settings, service("web"), *(other for other in (POOL, L2, BGP, PEER) if other is not OWNERS[key])))
    return folder


@pytest.mark.parametrize("key", OWNERS)
def test_a_variable_is_not_an_invalid_value(tmp_path, key):
    done = steellb("check", "-f", repository(tmp_path / "new", key))
    assert done.returncode == 0 and "A_SETTING" not in done.stdout + done.stderr


@pytest.mark.parametrize("key", OWNERS)
@pytest.mark.parametrize(("value", "status"), [("old", 0), ("new", 4)])
def test_a_plan_notices_a_new_value(tmp_path, key, value, status):
    done = steellb("plan", "--against", repository(tmp_path / "old", key), "-f", repository(tmp_path / "new", key, value=value))
    assert done.returncode == status, done.stdout + done.stderr


def test_the_other_reservations_still_count(tmp_path):
    done = steellb("plan", "-o", "json", "-f", repository(tmp_path / "new", "reserve", "${DNS}=default/dns,203.0.113.245=default/web"))
    assert "203.0.113.245" in json.dumps(json.loads(done.stdout)["services"])
    assert "${DNS}" not in done.stdout + done.stderr
