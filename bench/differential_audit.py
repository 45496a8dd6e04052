# SPDX-License-Identifier: Apache-2.0
"""Checks that closed connections leave nothing behind, and that the speakers' counts of protected and kept connections are true."""
import contextlib
import signal
import time
import typing

from clients_cluster import PROXY_S, is_running, wait
from clients_meter import say
from differential_client import Client
from differential_site import Site
from differential_verdict import OPEN, Breach, Death, Flow, broken_promises, leftovers, only_seems_closed

FORGOTTEN_S = 35  # after the last close
POLL_S = 3


class Audit:
    def __init__(self, site: Site, client: Client, serving: list[str], forwards: bool):
        self.site, self.client, self.serving, self.forwards = site, client, serving, forwards
        self.cluster, self.state = site.cluster, site.state
        self.reported: set[Flow] = set()
        self._replace_pods()

    def _replace_pods(self) -> None:
        """Only the visiting clients use these Pods."""
        def pods() -> list[dict]:
            return list(self.cluster.admin.list("Pod", "default", labelSelector="app=visited"))

        old = pods()
        for node in self.serving:
            self.cluster.add_pod(f"visited{next(self.site.serial)}-{node}", node, {"app": "visited"}, self.cluster.container)
        wait(lambda: all(map(is_running, pods())), "the new Pods are ready")
        for pod in old:
            self.cluster.admin.delete("Pod", pod["metadata"]["name"], "default")
            self.cluster.lab.signal(pod, signal.SIGKILL)
        wait(lambda: len(pods()) == len(self.serving), "the old Pods have ended")
        time.sleep(2 * PROXY_S)

    def _remains(self) -> tuple[set[Flow], list[Breach]]:
        """Returns the closed connections that have an open entry, and the counts that are too high even with those."""
        entries, live = self.state.entries(*self.cluster.nodes), self.client.long_flows()
        closed = {flow: flow for flow in self.client.closed.keys() - self.reported if flow[2] not in self.site.vm_ips}
        closed |= {self.state.translations.get(flow, flow): flow for flow in closed}
        in_pods, breaches = self.state.in_pods(), []
        for node in self.cluster.nodes:
            counted = self.state.count(node, "protected", "unprotected")
            most = sum(e.node == node and e.flow[2] in self.site.service_ips and (e.state in OPEN or e.flow in live) for e in entries)
            if counted > most:
                breaches.append(Breach("the status counts closed connections", f"{node} counts {counted}, but has {most}"))
        return {closed[entry.flow] for entry in leftovers(entries, set(closed), in_pods)}, breaches

    def _until_forgotten(self) -> list[Breach]:
        began = time.monotonic()
        while any(remains := self._remains()) and time.monotonic() < began + FORGOTTEN_S:
            time.sleep(POLL_S)
        flows, breaches = remains
        say(f"after {time.monotonic() - began:.0f} s, {len(flows)} of {len(self.client.closed)} closed connections have an open entry")
        self.reported |= flows
        return breaches + [Breach("closed connections have an open conntrack entry",
                                  "\n        ".join([self.client.closed[flow], *map(str, self.state.describe(flow))]))
                           for flow in sorted(flows)]

    def closed_connections(self) -> list[Breach]:
        """Waits for the nodes to forget them. Then it replaces the visitors' Pods, and connects again from each visitor's port."""
        with self.client.resting():
            breaches = self._until_forgotten() if self.forwards else []
            in_pods = self.state.in_pods()
            unfinished = {entry.flow for entry in self.state.entries(*self.cluster.nodes) if entry.translated in in_pods}
            visits = {flow for flow in self.client.closed if flow[2] in self.site.visited}
            if self.forwards:  # the control keeps open entries after every move, which must excuse nothing
                self._replace_pods()
                say(f"{len(visits - unfinished)} clients return to their ports, and {len(visits & unfinished)} are still open in a Pod")
                self.client.return_to(visits - unfinished, self.site.visited)
            for flow in visits:
                self.client.closed.pop(flow, None)
        return breaches

    @contextlib.contextmanager
    def death(self, node: str, old: set[Flow], breaches: list[Breach]) -> typing.Iterator[None]:
        """The block cuts the node's power and checks the clients. Its last status had to know the connections in `old`."""
        others = [other for other in self.cluster.nodes if other != node]
        before, failures = sum(self.state.count(other, "adopted") for other in others), len(self.client.failures)
        unprotected = self.state.count(node, "unprotected")
        live = self.client.long_flows()
        own = {entry.flow: entry.translated for entry in self.state.entries(node) if entry.state in OPEN or only_seems_closed(entry, live)}
        live_at_pods = {own[flow] for flow in own.keys() & live}
        at_pods = {entry.flow for entry in self.state.entries(*others) if entry.flow[0] == self.site.network.node_ips[node]
                   and (entry.state not in ("TIME_WAIT", "CLOSE") or only_seems_closed(entry, live_at_pods))}
        yield
        lost = {failure.flow for failure in self.client.failures[failures:] if failure.was_established} & own.keys()
        adopted = sum(self.state.count(other, "adopted") for other in others) - before
        death = Death(node, unprotected, len(lost & old), adopted, len(at_pods - {own[flow] for flow in lost}))
        if self.forwards:
            say(f"{node} reported {unprotected} unprotected connections, and {death.lost_old} long ones were lost; "
                f"{adopted} were adopted, and at most {death.survivors} have survived")
            breaches += broken_promises(death)
