# SPDX-License-Identifier: Apache-2.0
"""Which alerts fire in which situation, according to promtool, and that each alert links to its runbook."""
import re
import shutil
import subprocess

import pytest
import yaml

from lab.helm import DEPLOY, OURS, ROOT, chart
from lab.monitoring import alerts
from lab.netns import ENV
from lab.programs import PATIENCE

SHIPPED = yaml.safe_load((DEPLOY / "monitoring" / "rules.yaml").read_text())["spec"]
SILENT, DEGRADED = 'alertname="SteelLBAddressSilent"', 'alertname="SteelLBServiceDegraded"'
UNANNOUNCED, OAK_LOST = 'alertname="SteelLBServiceNotAnnounced"', 'alertname="SteelLBSpeakerLost",peer="oak"'


def probes(pod, answers, ratio=None):
    labels = f'{{pod="{pod}",service="shop/web",ip="192.0.2.240"}}'
    return {"steellb_address_answers" + labels: answers, "steellb_address_success_ratio" + labels: ratio or answers}


def unannounced(pod, values):
    return {f'steellb_service_unannounced{{pod="{pod}",service="shop/web"}}': values}


def speaker(pod, **lost):
    return {f'steellb_speaker_lost{{pod="{pod}",peer="{peer}"}}': values for peer, values in {pod: "0x20", **lost}.items()}


def session(bgp, bfd):
    labels = '{pod="oak",peer="192.0.2.1",vrf="default"}'
    return {"metallb_bgp_session_up" + labels: bgp, "metallb_bfd_session_up" + labels: bfd}


# The series, with one sample per minute. Then the only alert that may fire, and the minutes in which it does.
CASES = {
    "healthy": (probes("oak", "1x20") | unannounced("elm", "0x20") | speaker("oak") | speaker("elm"), None, ()),
    "outage": (probes("oak", "1 1 0x3 1x14"), SILENT, range(2, 6)),
    "restart during an outage": (probes("oak", "0x4 stale") | probes("elm", "_x7 0x13"), SILENT, range(20)),
    "a move ends the outage": (probes("oak", "0x4 stale") | probes("elm", "_x5 1 stale"), SILENT, range(5)),
    "deleted during an outage": (probes("oak", "0x4 stale"), SILENT, range(8)),
    "degraded": (probes("oak", "1x20", "1 0.5x5 1x13") | probes("elm", "1x20"), DEGRADED, range(2, 7)),
    "restart while degraded": (probes("oak", "1x4 stale 1x14", "0.5x4 stale 0.7x14"), DEGRADED, range(1, 20)),
    "scaled to zero": (probes("oak", "1x4 stale") | unannounced("elm", "0x4 stale"), None, ()),
    "advertisement deleted": (unannounced("oak", "0 1x19") | unannounced("elm", "_ 1x19"), UNANNOUNCED, range(3, 20)),
    "announced beyond a partition": (unannounced("oak", "0x20") | unannounced("elm", "1x20"), None, ()),
    "rollout": (speaker("elm", oak="1 1 stale") | speaker("oak", elm="_ _ 1 1 stale") | unannounced("elm", "1 1 0x18"), None, ()),
    "one of two nodes dies": (speaker("elm", oak="1x20"), OAK_LOST, range(10, 20)),
    "one node is cut off": (speaker("oak", elm="1x20", fir="1x20") | speaker("elm", oak="1x20") | speaker("fir", oak="1x20"),
                            OAK_LOST, range(10, 20)),
    "Pod removed, and noticed at the next list": (speaker("elm", oak="1x8 stale"), None, ()),
    "BFD comes up late": (session("1x20", "0x5 1x14"), 'alertname="SteelLBBFDSessionDown",peer="192.0.2.1"', range(1, 6)),
    "BFD is down with BGP": (session("0x20", "0x20"), 'alertname="MetalLBBGPSessionDown",peer="192.0.2.1"', range(1, 20)),
    "beside MetalLB": (speaker("elm") | {'metallb_speaker_announced{pod="oak",service="shop/web"}': "1x20"}, None, ()),
}


@pytest.mark.skipif(not shutil.which("promtool"), reason="no promtool (Debian's package prometheus)")
def test_when_alerts_fire(tmp_path):
    tests = [{"name": name, "interval": "1m", "input_series": [{"series": s, "values": v} for s, v in series.items()],
              "promql_expr_test": [{"expr": f'count by (alertname, peer) (ALERTS{{alertstate="firing"}}) # {name}', "eval_time": f"{at}m",
                                    "exp_samples": [{"labels": f"{{{alert}}}", "value": 1}] if at in minutes else []}
                                   for at in range(20)]}
             for name, (series, alert, minutes) in CASES.items()]
    (tmp_path / "rules.yaml").write_text(yaml.safe_dump(SHIPPED))
    (tmp_path / "tests.yaml").write_text(yaml.safe_dump({"rule_files": ["rules.yaml"], "tests": tests}))
    done = subprocess.run(["promtool", "test", "rules", tmp_path / "tests.yaml"], env=ENV, text=True, timeout=PATIENCE,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    assert done.returncode == 0, done.stdout


def test_each_alert_has_a_description():
    """Some also keep `message`, which the Alertmanager templates of existing installations read."""
    texts = [rule["annotations"] for rule in alerts(chart(OURS, {"prometheus": {"prometheusRule": {"enabled": True}}}))]
    assert all(text["summary"] and text["description"] for text in texts)
    assert [text["message"] == text["description"] for text in texts if "message" in text] == [True] * 6


def test_each_alert_links_to_its_runbook():
    page = "https://wiki.example/alerts"
    rules = alerts(chart(OURS, {"prometheus": {"prometheusRule": {"enabled": True, "runbookURL": page}}}))
    names = [re.sub(r"\d+Percent$", "", rule["alert"]) for rule in rules]
    assert [rule["annotations"]["runbook_url"] for rule in rules] == [f"{page}#{name.lower()}" for name in names]
    assert set(re.findall(r"^## ((?:Metal|Steel)LB\w+)$", (ROOT / "docs" / "alerts.md").read_text(), re.MULTILINE)) == set(names)
