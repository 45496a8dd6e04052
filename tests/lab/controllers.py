# SPDX-License-Identifier: Apache-2.0
"""Runs our controllers in one control plane, and manages the objects that they work on."""
import time

from lab.client import ApiError
from lab.cluster import NAMESPACE
from lab.folder import binary
from lab.netns import until
from lab.objects import ips, service
from lab.programs import PATIENCE, finish


class Controllers:
    """The controllers have the permissions of deploy/rbac."""

    def __init__(self, plane):
        self.plane, self.admin = plane, plane.admin
        self.controllers = []

    def start(self, *flags, pod_name="controller-0", env=()):
        env = {"METALLB_NAMESPACE": NAMESPACE, "METALLB_POD_NAME": pod_name,
               "KUBECONFIG": self.plane.kubeconfig("controller"), **dict(env)}
        argv = [binary(), "controller", "--port=0", "--health-probe-port=0", "--webhook-mode=disabled", *flags]
        self.controllers.append(self.plane.run("steellb-controller", argv, self.plane.net, self.plane.ns, env))
        return self.controllers[-1]

    def reset(self):
        """Ends all controllers and deletes the objects that they work on."""
        finish(self.controllers)
        self.controllers.clear()
        for kind, namespace in (("Service", None), ("IPAddressPool", NAMESPACE), ("Community", NAMESPACE),
                                ("ConfigurationState", NAMESPACE), ("Event", None), ("Secret", NAMESPACE), ("ConfigMap", NAMESPACE),
                                ("Lease", NAMESPACE)):
            for obj in self.admin.list(kind, namespace):
                if obj["metadata"]["name"] != "kubernetes":
                    self.remove(kind, obj["metadata"])
        for name in ("first", "second"):
            self.admin.apply({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name, "labels": {"team": name}}})

    def lists(self):
        """A server that has just started answers 429 for some kinds, though it is ready."""
        try:
            return all(isinstance(self.admin.list(k), list) for k in ("Service", "IPAddressPool", "Community", "ConfigurationState"))
        except ApiError:
            return False

    def remove(self, kind, meta):
        try:
            self.admin.delete(kind, meta["name"], meta.get("namespace"))
        except ApiError as e:
            if e.code != 404:  # the list may be stale
                raise

    def pools(self, *pools):
        for p in pools:
            self.admin.apply(p)

    def drop_pool(self, name):
        self.admin.delete("IPAddressPool", name, NAMESPACE)

    def create(self, name, namespace="default", annotations=None, labels=None, **spec):
        made = service(name, namespace, annotations, **spec)
        made["metadata"]["labels"] = labels or {}
        return self.admin.create(made)

    def change(self, name, namespace="default", **spec):
        self.admin.patch("Service", name, {"spec": spec}, namespace)

    def annotate(self, name, key, value):
        self.admin.patch("Service", name, {"metadata": {"annotations": {key: value}}}, "default")

    def delete(self, name, namespace="default"):
        self.admin.delete("Service", name, namespace)

    def ips(self, name, namespace="default"):
        return ips(self.admin.get("Service", name, namespace))

    def until_ips(self, name, *want, namespace="default"):
        return self.admin.until(lambda o: ips(o) == list(want), "Service", name, namespace)

    def until_some(self, name, count=1, namespace="default"):
        return ips(self.admin.until(lambda o: len(ips(o)) == count, "Service", name, namespace))

    def stays(self, name, *want, seconds=1.5, namespace="default"):
        deadline = time.monotonic() + seconds
        while time.monotonic() < deadline:
            assert self.ips(name, namespace) == list(want)
            time.sleep(0.1)

    def events(self, name, reason=None):
        return [(e["type"], e["message"]) for e in self.admin.list("Event")
                if e["involvedObject"]["name"] == name and (reason is None or e["reason"] == reason)]

    def until_event(self, name, reason, text):
        until(lambda: any(text in message for _, message in self.events(name, reason)), PATIENCE,
              f"Event {reason} {text!r} of {name}")

    def state(self):
        found = self.admin.find("ConfigurationState", "controller", NAMESPACE)
        return (found or {}).get("status", {})

    def until_state(self, result, summary=None):
        until(lambda: self.state().get("result") == result and self.state().get("errorSummary") in (summary, summary or None),
              PATIENCE, f"ConfigurationState {result} {summary}: {self.state()}")

    def versions(self):
        """Resource versions of the objects that the controller writes."""
        return {(k, o["metadata"].get("namespace"), o["metadata"]["name"]): o["metadata"]["resourceVersion"]
                for k in ("Service", "IPAddressPool", "ConfigurationState", "Event", "Secret") for o in self.admin.list(k)}

    def until_quiet(self):
        """Waits until the controller's objects stop changing; returns their versions."""
        deadline = time.monotonic() + PATIENCE
        while True:
            before = self.versions()
            time.sleep(1.5)
            if self.versions() == before:
                return before
            assert time.monotonic() < deadline, "there is always something to write"
