# SPDX-License-Identifier: Apache-2.0
"""Alerts and panels use only metrics and labels that exist."""
import re

import pytest

from installation import Installation
from lab.helm import NAMESPACE, OURS, ROOT, VALUES, chart
from lab.monitoring import RULES, alerts_of_chart, panels
from lab.netns import until
from lab.programs import PATIENCE

SCRAPED = ("job", "instance", "namespace", "pod")  # labels that Prometheus adds
QUERY = re.compile(r"((?:metallb|steellb)_\w+)(\{[^}]*\})?")
BGP = ({"kind": "BGPPeer", "apiVersion": "metallb.io/v1beta2", "spec": {"myASN": 64512, "peerASN": 64513, "bfdProfile": "one",
                                                                        "peerAddress": "192.0.2.200"}},
       {"kind": "BFDProfile", "apiVersion": "metallb.io/v1beta1", "spec": {}})
LATE = ("metallb_speaker_announced{", "metallb_bfd_session_up{", "steellb_address_owners{")  # need an address, a peer, a probe


def page(lab, pod, token, port):
    return lab.run("plane", "curl", "-sSfk", "-H", f"Authorization: Bearer {token}", f"https://{pod['status']['podIP']}:{port}/metrics")


@pytest.fixture(scope="module")
def metrics(lab):
    """{name: labels} of all roles, as the account of the chart's PodMonitor reads them."""
    values = VALUES["pod-monitor"]
    lab.plane.apply(ROOT / "tests" / "deploy" / "operator.yaml")
    lab.plane.create_namespace(values["prometheus"]["namespace"])
    with Installation(lab, chart(OURS, values)) as installation:
        installation.announce("192.0.2.240")
        for obj in BGP:
            lab.plane.admin.create(dict(obj, metadata={"name": "one", "namespace": NAMESPACE}))
        token = lab.plane.token("metallb-metrics-reader")

        def pages():
            text = "".join(page(lab, pod, token, values["prometheus"]["metricsPort"]) for pod in installation.pods())
            return text if all(name in text for name in LATE) else None
        text = until(pages, PATIENCE, "an address is announced and asked, and a peer is known", step=0.5)
    labels = {name: set() for name in re.findall(r"^# TYPE (\S+)", text, re.MULTILINE)}
    for name, pairs in re.findall(r"^(\w+)\{(.*)\}", text, re.MULTILINE):
        labels.setdefault(name, set()).update(re.findall(r'(\w+)="', pairs))  # of a histogram: NAME_bucket
    return labels


def check(query, metrics):
    """Every metric, and the labels by which it is chosen and grouped."""
    found = QUERY.findall(query)
    assert found, query
    for name, selector in found:
        assert name in metrics, query
        assert set(re.findall(r"(\w+)[=!]", selector)) <= metrics[name] | set(SCRAPED), query
    known = set().union(*(metrics[name] for name, _ in found), SCRAPED)
    for group in re.findall(r"by \(([^)]*)\)", query):
        assert {label.strip() for label in group.split(",")} <= known, query
    return known


def test_dashboard(metrics):
    for panel in panels():
        for target in panel["targets"]:
            known = check(target["expr"], metrics)
            assert set(re.findall(r"\{\{(\w+)\}\}", target["legendFormat"])) <= known, target


@pytest.mark.parametrize("values", RULES)
def test_alerts(metrics, values):
    for alert in alerts_of_chart(values):
        known = check(alert["expr"], metrics)
        assert set(re.findall(r"\$labels\.(\w+)", str(alert.get("annotations")))) <= known, alert
