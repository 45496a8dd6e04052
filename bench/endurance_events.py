# SPDX-License-Identifier: Apache-2.0
"""The random events of endurance.py. None ends a node, or a Pod that has connections. Their sequence depends only on the seed."""
import collections
import contextlib
import os
import random
import signal
import time
import typing

from clients_cluster import LABELS, PROXY_S, Cluster, is_running, wait
from clients_events import processes
from clients_meter import say
from lab.objects import NAMESPACE

EXCLUDED = "node.kubernetes.io/exclude-from-external-load-balancers"
WITHDRAWALS = ("drain", "exclude", "deselect")
PAUSE_S = 6


class Events:
    """The connections use the Pods on two nodes. The third node gets a Pod only when the Services scale up."""

    # Each event is a method that takes a random node.
    WEIGHTS: typing.ClassVar = {"delete_speaker": 2, "kill_speaker": 2, "restart_speakers": 1, "stall_speaker": 2, "stall_node": 3,
                                "withdraw_or_return": 5, "scale": 2}

    def __init__(self, cluster: Cluster, seed: int):
        self.cluster, self.admin, self.random = cluster, cluster.admin, random.Random(seed)
        self.spare, *self.serving = self.random.sample(cluster.nodes, len(cluster.nodes))
        self.withdrawn: dict[str, str] = {}  # how, by node; this lasts during the events that follow
        self.played: collections.Counter[str] = collections.Counter()
        self.is_scaled_up = False
        self._remove_pod("echo-" + self.spare)
        time.sleep(2 * PROXY_S)

    def play_one(self) -> None:
        [name] = self.random.choices(list(self.WEIGHTS), list(self.WEIGHTS.values()))
        getattr(self, name)(self.random.choice(self.cluster.nodes))
        self.played[name.replace("_", " ")] += 1
        time.sleep(self.random.uniform(0, PAUSE_S))

    def _speaker_processes(self, node: str) -> list[int]:
        wait(lambda: is_running(pod := self.cluster.speaker(node)) and processes(self.cluster, pod), f"the speaker on {node} runs")
        return processes(self.cluster, self.cluster.speaker(node))

    @contextlib.contextmanager
    def _stopped_speaker(self, node: str) -> typing.Iterator[None]:
        [pid] = self._speaker_processes(node)
        os.kill(pid, signal.SIGSTOP)
        yield
        os.kill(pid, signal.SIGCONT)

    def delete_speaker(self, node: str) -> None:
        self._speaker_processes(node)
        say(f"delete the speaker on {node}")
        self.admin.delete("Pod", self.cluster.speaker(node)["metadata"]["name"], NAMESPACE)

    def kill_speaker(self, node: str) -> None:
        if any(status["restartCount"] > 1 for status in self.cluster.speaker(node)["status"].get("containerStatuses", [])):
            self.delete_speaker(node)  # the kubelet's back-off would grow to minutes
        [pid] = self._speaker_processes(node)
        say(f"kill the speaker on {node}")
        os.kill(pid, signal.SIGKILL)
        wait(lambda: not os.path.exists(f"/proc/{pid}"), "the speaker has ended")

    def restart_speakers(self, _node: str) -> None:
        say("rolling restart of the speakers")
        self.cluster.lab.kubectl("rollout", "restart", "daemonset/metallb-speaker", "--namespace", NAMESPACE)
        self.cluster.until_rolled_out()

    def stall_speaker(self, node: str) -> None:
        seconds = self.random.uniform(0.3, 10)
        with self._stopped_speaker(node):
            say(f"stall the speaker on {node} for {seconds:.1f} s")
            time.sleep(seconds)

    def stall_node(self, node: str) -> None:
        """As during a VM snapshot, neither the speaker nor the kernel answers."""
        seconds = self.random.uniform(0.3, 2.5)
        with self._stopped_speaker(node), self.cluster.network.silenced(node):
            began = time.monotonic()
            time.sleep(seconds)
        say(f"stalled the node {node} for {time.monotonic() - began:.1f} s")  # longer than planned if this machine is overloaded

    def withdraw_or_return(self, node: str) -> None:
        """One node with a Pod always stays in service."""
        if set(self.serving) <= {node, *self.withdrawn}:
            node = next(other for other in self.serving if other in self.withdrawn)
        returns = node in self.withdrawn
        if not returns:
            self.withdrawn[node] = self.random.choice([how for how in WITHDRAWALS if node != self.spare or how != "deselect"])
        self._set_withdrawn(node, self.withdrawn.pop(node) if returns else self.withdrawn[node], returns)

    def _set_withdrawn(self, node: str, how: str, returns: bool) -> None:
        say(f"{'undo: ' if returns else ''}{how} {node}")
        if how == "deselect":  # the Pod leaves the Services and keeps its connections, as during a long graceful shutdown
            self.cluster.add_pod("echo-" + node, node, LABELS if returns else {"app": "echo"}, self.cluster.container)
        else:
            field, key = ("annotations", "steellb.io/drain") if how == "drain" else ("labels", EXCLUDED)
            self.admin.patch("Node", node, {"metadata": {field: {key: None if returns else "true"}}})

    def scale(self, _node: str) -> None:
        name, self.is_scaled_up = "echo-" + self.spare, not self.is_scaled_up
        say(f"scale {'up' if self.is_scaled_up else 'down'} on {self.spare}")
        if self.is_scaled_up:
            self.cluster.add_pod(name, self.spare, LABELS, self.cluster.container)
        else:
            self._remove_pod(name)

    def _remove_pod(self, name: str) -> None:
        self.admin.delete("Pod", name, "default")
        wait(lambda: not self.admin.find("Pod", name, "default"), "the Pod has ended")
