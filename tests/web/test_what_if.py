# SPDX-License-Identifier: Apache-2.0
"""What if and the search, for files that have a chart."""
import pytest

from lab.folder import documents, l2_advertisement, node, pool, service

CHART_IP = "198.18.0.18"


def release(ip):
    return {"apiVersion": "helm.toolkit.fluxcd.io/v2", "kind": "HelmRelease", "metadata": {"name": "ingress", "namespace": "network"},
            "spec": {"values": {"service": {"type": "LoadBalancer", "annotations": {"metallb.io/loadBalancerIPs": ip}}}}}


@pytest.fixture
def shown(page, serve, folder):
    folder.put("all.yaml", node("oak"), pool("home", "198.18.0.10-198.18.0.19"), l2_advertisement(), service("web"), release(CHART_IP))
    page.show(serve("-f", folder.path), "what-if")
    return page


def test_the_ip_of_a_chart_is_not_free(shown):
    shown.go(f"pools?q={CHART_IP}")
    assert shown.text(".holder") == "This IP is requested by HelmRelease network/ingress in pool home."
    assert "including 1 requested" in shown.text(".family") and len(shown.all(".cells .requested")) == 1


def test_the_request_of_a_chart_has_a_row(shown):
    for change, row in ((pool("home", "198.18.0.10-198.18.0.14"), f"is lost\t{CHART_IP}\tnone"),
                        (release("198.18.0.19"), f"moves\t{CHART_IP}\t198.18.0.19")):
        assert shown.what_if(documents(change)) == 3
        shown.until_text(row, ".result table")
    assert shown.what_if(documents(release("192.0.2.1"), service("new"))) == 1


def test_an_assumption_is_marked(shown):
    shown.what_if("{apiVersion: v1, kind: Service, metadata: {name: new}, spec: {type: LoadBalancer, ports: [{port: 80}]}}")
    assert "assumed: 1 Service has" in shown.text(".result ul")


def test_two_inputs_with_the_same_object(shown, tmp_path):
    (tmp_path / "pool.yaml").write_text(documents(pool("home", "198.18.0.10-198.18.0.29")))
    shown.drop(tmp_path / "pool.yaml")
    shown.exit_status()
    shown.what_if(documents(pool("home", "198.18.0.10-198.18.0.39")))
    shown.until_text("pasted.yaml:2; remove one of them", ".result")
