# SPDX-License-Identifier: Apache-2.0
"""Alerts and panels of deploy/monitoring and of the chart."""
import json

from lab.helm import DEPLOY, OURS, VALUES, chart, one

RULES = {"default": {"prometheus": {"prometheusRule": {"enabled": True}}}, "changed": VALUES["rules"]}  # values of the chart


def alerts(made):
    return [rule for group in one(made, "PrometheusRule")["spec"]["groups"] for rule in group["rules"]]


def alerts_of_chart(values):
    """`values` is a name in RULES."""
    return alerts(chart(OURS, RULES[values]))


def board():
    return json.loads((DEPLOY / "monitoring" / "dashboard.json").read_text())


def panels():
    """The panels that have queries."""
    return [panel for panel in board()["panels"] if panel["type"] != "row"]
