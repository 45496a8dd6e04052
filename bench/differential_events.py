# SPDX-License-Identifier: Apache-2.0
"""The events of differential.py. Their sequence depends only on the seed.

To add an event, write a method that takes a node, and list it in MILD, SEVERE or LINGERING. It must draw the same random numbers on both
sides, and return when the Services should work again. Before it ends a Pod, it adds the Pod's name to `client.ended`.
"""
import contextlib
import os
import random
import signal
import socket
import subprocess
import time
import typing

from clients_cluster import LABELS, PROXY_S, is_running, service_name, wait
from clients_events import BOOT_ORDERS, boot, processes, set_failover
from clients_meter import say
from differential_audit import Audit
from differential_client import CLOSING_KINDS, DORMANT, KINDS, Client
from differential_site import DMZ, Site
from differential_state import Strays
from differential_switch import GOSSIP, filtered, late_messages
from differential_verdict import Flow, Outcome, needed_forwarding
from lab import kubelets
from lab.objects import NAMESPACE

EXCLUDED = "node.kubernetes.io/exclude-from-external-load-balancers"
WITHDRAWALS = ("drain", "exclude", "deselect")
GAP_S = 6  # at most, between two mild events of a round
SETTLE_S = 2  # for the speakers and kube-proxy to react
DEAD_S = 4  # the other nodes wait at least this long for a silent node
PROTECTED_S = 3  # a younger connection can end with its entry node
DEAF_S = 20  # long enough for the deaf node to consider all others dead
CRASHED_S = 15  # long enough for the other nodes to give up on the speaker
DISTURBED_S = 8  # before the next event begins
DELETED_S = 5  # between the deletion of a Node and its power loss
ROLES = ("spare", "edge", "inner")  # the first has no Pods, and the last has no DMZ link
SO_TIMESTAMP = 29
RENEWED = 5  # one in so many long connections is replaced after a round, so that new Pods and paths get some


class Events:
    """The lasting connections use the Pods on two nodes. The third node gets a Pod only when the Services scale up."""

    # The weights of the events. A mild one ends neither a node nor a Pod, so it may begin before the cluster has recovered from another.
    MILD: typing.ClassVar = {"delete_speaker": 2, "kill_speaker": 2, "restart_speakers": 1, "stall_speaker": 2, "stall_node": 4,
                             "withdraw_or_return": 5, "force_delete_speaker": 1, "terminate_speaker": 1, "flap": 1}
    SEVERE: typing.ClassVar = {"scale": 2, "migrate": 1, "migrate_with_ip": 1, "vanish": 1, "terminate": 1, "pause_node": 4, "reboot": 1,
                               "lose_power": 2, "drain_and_reboot": 1, "deafen": 1, "timestamps": 1, "crash_speaker": 2, "delete_node": 1,
                               "toggle_dmz": 2, "audit": 2}
    # These last until the end of the round's next event.
    LINGERING: typing.ClassVar = {"fail_path_test": 1, "lose_messages": 1, "delay_messages": 1}
    WEIGHTS: typing.ClassVar = MILD | SEVERE | LINGERING

    def __init__(self, site: Site, client: Client, roles: list[str], seed: int, forwards: bool):
        self.site, self.client, self.forwards, self.outcome = site, client, forwards, Outcome("start")
        self.cluster, self.admin, self.random = site.cluster, site.cluster.admin, random.Random(seed)
        self.spare, *self.serving = roles
        self.roles = dict(zip(ROLES, roles, strict=True))
        self.lingering = contextlib.ExitStack()
        self.disturbed_since = float("inf")  # no connection need become protected while messages or tests get lost
        self.failing_tests: set[str] = set()  # nodes
        self.strays: list[Strays] = []  # of those nodes
        self.has_dmz = False
        self.withdrawn: dict[str, str] = {}  # how, by node; this lasts during the events that follow
        self.is_scaled_up = False
        self.entry_nodes: dict[Flow, str] = {}  # an adoption does not change them, unless the node has really died
        self.handing_off: set[str] = set()  # drained nodes, and excluded ones whose speaker has been stopped
        self.ever_excused: set[Flow] = set()
        self._remove_pod("echo-" + self.spare)
        self.auditor = Audit(site, client, self.serving, forwards)
        self.vm = site.start_vm(self.serving[0])
        site.publish(self.vm)
        site.until_announced(self.vm)
        self._until_forwarding()

    def play(self, names: str) -> Outcome:
        """Plays one round, such as "stall_node+pause_node". No connection is replaced within it. Each later event takes another node
        that has Pods, so it meets the connections that the previous one has disturbed. "stall_node@edge" names the node by its role."""
        self.outcome, node, previous = Outcome(names), "", ""
        for name, _, role in (event.partition("@") for event in names.split("+")):
            if previous in self.MILD and name in self.MILD:
                time.sleep(self.random.uniform(0, GAP_S))
            elif previous:
                self._settle()
            node = self.random.choice([other for other in (self.serving if previous else self.cluster.nodes) if other != node])
            node = self.roles.get(role, node)
            self._note_entries()
            getattr(self, previous := name)(node)
            if name not in self.LINGERING:
                self._end_lingering()
        self._end_lingering()
        self._settle()
        self.client.check()
        renewed = set(self.random.sample(self.client.slots, len(self.client.slots) // RENEWED))
        self.client.close(lambda slot: slot in renewed and not slot.is_lasting)
        self.client.reopen()
        self.ever_excused |= self.outcome.through_dead_node
        self.outcome.failures, self.outcome.answers = self.client.take_results()
        return self.outcome

    def finish(self, began: float) -> Outcome:
        """A dormant client notices only now what has happened to its connection."""
        self.client.check(wakes=True)
        lasting = len(self.client.long_flows(opened_before=began))
        self.client.close(lambda _: True)
        breaches = self.auditor.closed_connections()
        failures, answers = self.client.take_results()
        excused = {failure.flow for failure in failures if failure.kind == DORMANT} & self.ever_excused
        return Outcome("end", failures, answers, excused, lasting=lasting, breaches=breaches)

    def audit(self, _node: str) -> None:
        self._end_lingering()
        self._until_forwarding()
        self.outcome.breaches += self.auditor.closed_connections()

    def _settle(self) -> None:
        for node in self.cluster.nodes:
            self._speaker_processes(node)
        time.sleep(SETTLE_S)

    def _steellb(self, *arguments: str) -> str:
        """Returns the output, which ends with the exit status."""
        return self.cluster.lab.run("plane", "sh", "-c", 'kubectl steellb "$@"; echo "exit status $?"', "sh", *arguments).strip()

    def _verified_peers(self, node: str) -> int:
        return sum(peer["verified"] for link in self.site.state.forwarding(node).get("links", []) for peer in link["peers"]
                   if link["interface"] != DMZ)

    def _until_forwarding(self) -> None:
        if self.forwards and (self.has_dmz or self.disturbed_since < time.monotonic()):  # the status may then name an obstacle
            nodes = self.cluster.nodes
            wait(lambda: all(self._verified_peers(node) == len(nodes) - 1 for node in set(nodes) - self.failing_tests), "the tests pass")
            return
        wait(lambda: ("connection forwarding: active" in self._steellb("status")) == self.forwards,
             f"connection forwarding is {'active' if self.forwards else 'off'}")

    # --- entry nodes ---

    def _note_entries(self) -> None:
        """Asking conntrack only at a node's death would excuse the loss of each connection that it has adopted by mistake."""
        found = {flow: node for node in self.cluster.nodes for flow in self.site.entering_through(node)}
        self.entry_nodes = {flow: known if (known := self.entry_nodes.get(flow)) and known not in self.handing_off else found[flow]
                            for flow in self.client.long_flows() & found.keys()}

    def _forget_entries(self, node: str) -> None:
        """Its connections move for good."""
        self.entry_nodes = {flow: entry for flow, entry in self.entry_nodes.items() if entry != node}

    def _note_stop(self, nodes: typing.Iterable[str]) -> None:
        """On an excluded node, a speaker hands its connections off at SIGTERM."""
        self.handing_off |= {node for node in nodes if self.withdrawn.get(node) == "exclude"}

    def _until_protected(self) -> None:
        self._until_forwarding()
        time.sleep(PROTECTED_S + 1)

    def _excuse_unprotected(self, node: str) -> set[Flow]:
        """No other node can adopt a connection that is young, or whose Pod is on its entry node or lacks the clients' link. Nor does
        a node keep the shadows of its Pods while its tests fail."""
        old = self.client.flows(answered_before=min(time.monotonic(), self.disturbed_since) - PROTECTED_S)
        young = self.site.entering_through(node) - old
        local = {flow for flow in self.site.entering_through(node, only_to_own_pods=True) if self.entry_nodes.get(flow, node) == node}
        unprotected = young | local | self.site.beyond_the_dmz(node) | self.site.leading_to(node, self.failing_tests)
        self.outcome.through_dead_node |= unprotected
        return unprotected

    # --- the network ---

    def _linger(self, fault: typing.ContextManager[None]) -> None:
        self._until_protected()
        self.disturbed_since = min(self.disturbed_since, time.monotonic())
        self.lingering.enter_context(fault)
        time.sleep(DISTURBED_S)

    def _end_lingering(self) -> None:
        if self.disturbed_since < time.monotonic():
            self.lingering.close()
            say("the switch works again")
            self.disturbed_since, self.failing_tests, self.strays = float("inf"), set(), []
            self._until_protected()

    def lose_messages(self, node: str) -> None:
        say(f"a third of the gossip from and to {node} gets lost")
        self._linger(filtered(self.site, [node], ["ingress", "egress"], f"{GOSSIP} numgen random mod 3 0 drop"))

    def delay_messages(self, node: str) -> None:
        say(f"half of the gossip from and to {node} is late")
        self._linger(late_messages(self.site, node))

    def fail_path_test(self, node: str) -> None:
        """The node's test packets get lost until it gives up on its peers. Its peers' tests pass."""
        say(f"the tests of {node} fail")
        first_hop = "ip6 hoplimit 16" if self.site.network.is_ipv6 else "ip ttl 16"
        strays = Strays(self.site.net, node, self.site.network.is_ipv6, f"strays{next(self.site.serial)}")
        self.lingering.callback(strays.close)
        self.strays.append(strays)
        self._linger(filtered(self.site, [node], ["ingress"], f"{first_hop} tcp dport 9 drop"))
        self.failing_tests.add(node)
        failures = len(self.client.failures)
        wait(lambda: not self._verified_peers(node), f"{node} has noticed")
        self.lingering.callback(self._excuse_forwarded, strays, self.site.entering_through(node) & self.client.long_flows(), failures)

    def _excuse_forwarded(self, strays: Strays, own: set[Flow], earlier_failures: int) -> None:
        """A node without peers resets the connections that it would forward, as in the control. All others must go on."""
        self._settle()
        self.client.check()
        self.outcome.not_forwarded |= needed_forwarding(self.client.failures[earlier_failures:], strays.read(), own)
        self.outcome.through_dead_node |= self.outcome.not_forwarded

    def toggle_dmz(self, _node: str) -> None:
        """Adds or removes a Service on a link that one node with Pods lacks."""
        ip = self.site.dmz_ip
        say(f"{'remove' if self.has_dmz else 'add'} the Service in the DMZ of {' and '.join(self.site.edge)}")
        if self.has_dmz:
            self.client.check()
            self.client.remove(lambda slot: slot.ip == ip)
            time.sleep(SETTLE_S)
            self.admin.delete("Service", service_name(ip), "default")
        else:
            self._return_others("")
            self.site.add_service(ip, {"Cluster": "yes"})
            time.sleep(PROXY_S + SETTLE_S)
            self.client.add({ip: "DMZ"}, KINDS + CLOSING_KINDS, self.client.count)
            self.client.check()
        self.has_dmz = not self.has_dmz

    # --- speakers ---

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
        self._note_stop([node])
        self.admin.delete("Pod", self.cluster.speaker(node)["metadata"]["name"], NAMESPACE)

    def force_delete_speaker(self, node: str) -> None:
        """The speaker loses its token before SIGTERM, so the API server cannot tell it that its node stays up."""
        self._until_protected()
        [pid] = self._speaker_processes(node)
        say(f"delete the speaker on {node} by force")
        self._note_stop([node])
        self.admin.delete("Pod", self.cluster.speaker(node)["metadata"]["name"], NAMESPACE, gracePeriodSeconds="0")
        wait(lambda: not os.path.exists(f"/proc/{pid}"), "the speaker has ended")

    def _restartable_speaker(self, node: str) -> int:
        if any(status["restartCount"] > 1 for status in self.cluster.speaker(node)["status"].get("containerStatuses", [])):
            self.delete_speaker(node)  # the kubelet's back-off would grow to minutes
        [pid] = self._speaker_processes(node)
        return pid

    def _end_speaker(self, node: str, pid: int, number: signal.Signals) -> None:
        say(f"send {number.name} to the speaker on {node}")
        os.kill(pid, number)
        wait(lambda: not os.path.exists(f"/proc/{pid}"), "the speaker has ended")

    def kill_speaker(self, node: str) -> None:
        self._end_speaker(node, self._restartable_speaker(node), signal.SIGKILL)

    def terminate_speaker(self, node: str) -> None:
        """It looks like a shutdown, as after a failed liveness probe."""
        pid = self._restartable_speaker(node)
        self._until_protected()
        self._note_stop([node])
        self._end_speaker(node, pid, signal.SIGTERM)

    def crash_speaker(self, node: str) -> None:
        """The speaker stays away, because the kubelet is stopped. Nobody announces the Services of a VM on that node."""
        self._return_others(node)
        pid, first = self._restartable_speaker(node), kubelets.first_process(self.cluster.lab.nodes[node])
        self._until_protected()
        kubelet = int(subprocess.check_output(["pgrep", "--parent", str(first), "--full", "config=kubelet.json"]))
        os.kill(kubelet, signal.SIGSTOP)
        self._end_speaker(node, pid, signal.SIGKILL)
        time.sleep(CRASHED_S)
        self.client.check(only=lambda slot: slot.ip not in self.site.vm_ips)
        os.kill(kubelet, signal.SIGCONT)
        self._until_recovered()

    def restart_speakers(self, _node: str) -> None:
        say("rolling restart of the speakers")
        self._note_stop(self.cluster.nodes)
        self.cluster.lab.kubectl("rollout", "restart", "daemonset/metallb-speaker", "--namespace", NAMESPACE)
        self.cluster.until_rolled_out()

    def stall_speaker(self, node: str) -> None:
        seconds = self.random.uniform(0.3, 10)
        with self._stopped_speaker(node):
            say(f"stall the speaker on {node} for {seconds:.1f} s")
            time.sleep(seconds)

    # --- Pods ---

    def scale(self, _node: str) -> None:
        name, self.is_scaled_up = "echo-" + self.spare, not self.is_scaled_up
        say(f"scale {'up' if self.is_scaled_up else 'down'} on {self.spare}")
        if self.is_scaled_up:
            self.cluster.add_pod(name, self.spare, LABELS, self.cluster.container)
            wait(lambda: all(map(is_running, self.cluster.pods())), "the new Pod is ready")
        else:
            self._remove_pod(name)

    def _remove_pod(self, name: str) -> None:
        """The Pod serves its connections while it terminates."""
        pod = self.admin.get("Pod", name, "default")
        self.admin.delete("Pod", name, "default", gracePeriodSeconds=600)
        if self.client.thread.is_alive():
            time.sleep(PROXY_S + SETTLE_S)
            self.client.check()
        self.client.ended.add(name)
        self.cluster.lab.signal(pod, signal.SIGKILL)
        wait(lambda: not self.admin.find("Pod", name, "default"), "the Pod has ended")

    def _next_host(self) -> str:
        """Returns another node for the VM, and brings one back into service if necessary."""
        others = [node for node in self.cluster.nodes if node != self.vm.node]
        node = self.random.choice([node for node in others if node not in self.withdrawn] or others)
        if node in self.withdrawn:
            self._set_withdrawn(node, self.withdrawn.pop(node), returns=True)
        return node

    def _close_receivers(self) -> None:
        """If the VM leaves its node without a word, a client that never sends hangs with any load balancer."""
        self.client.close(lambda slot: slot.kind == "receiving" and slot.ip in self.site.vm_ips)

    def migrate(self, _node: str, keeps_ip: bool = False) -> None:
        site, vm, node = self.site, self.vm, self._next_host()
        say(f"migrate {vm.name} from {vm.node} to {node}, with {'its' if keeps_ip else 'a new'} Pod IP")
        self._close_receivers()
        site.remove_pod(vm)
        site.add_pod(vm, node, vm.pod_ip if keeps_ip else "")
        site.publish(vm)
        site.until_announced(vm)
        if keeps_ip:  # any earlier, packets would pass both nodes and spoil the new node's NAT state, whatever the speakers do
            site.route_to(vm)

    def migrate_with_ip(self, node: str) -> None:
        self.migrate(node, keeps_ip=True)

    def vanish(self, _node: str) -> None:
        site, old, node = self.site, self.vm, self._next_host()
        say(f"{old.name} vanishes from {old.node}, and is replaced on {node}")
        self._close_receivers()
        self.client.ended.add(old.name)
        site.remove_pod(old)
        site.stop_vm(old)
        self.vm = site.start_vm(node)
        site.publish(self.vm)
        site.until_announced(self.vm)

    def terminate(self, _node: str) -> None:
        """The only Pod is replaced. It serves its connections while it terminates, even after its readiness probe has failed."""
        if "migrate" in self.outcome.event:  # a connection reaches the VM's new Pod only with its client's next packet
            self.client.check()
        site, old, node = self.site, self.vm, self._next_host()
        say(f"{old.name} terminates on {old.node}, and is replaced on {node}")
        self.vm = site.start_vm(node)
        for is_serving in True, False:
            site.publish(self.vm, old, is_serving)
            time.sleep(SETTLE_S)
        site.until_announced(self.vm)
        time.sleep(SETTLE_S)
        self.client.check()
        self.client.ended.add(old.name)
        site.net.stop(old.server, signal.SIGKILL)  # the kernel closes its connections
        site.remove_pod(old)
        site.stop_vm(old)
        site.publish(self.vm)

    # --- nodes ---

    def withdraw_or_return(self, node: str) -> None:
        """One node with a Pod always stays in service, and so does one in the DMZ."""
        if set(self.serving) <= {node, *self.withdrawn}:
            node = next(other for other in self.serving if other in self.withdrawn)
        elif self.has_dmz and set(self.site.edge) <= {node, *self.withdrawn}:
            node = next(other for other in self.site.edge if other in self.withdrawn)
        returns = node in self.withdrawn
        if not returns:
            self.withdrawn[node] = self.random.choice([how for how in WITHDRAWALS if node != self.spare or how != "deselect"])
        self._set_withdrawn(node, self.withdrawn.pop(node) if returns else self.withdrawn[node], returns)

    def _return_others(self, node: str) -> None:
        for other in sorted(set(self.withdrawn) - {node}):
            self._set_withdrawn(other, self.withdrawn.pop(other), returns=True)
            time.sleep(PROXY_S + SETTLE_S)

    def _set_withdrawn(self, node: str, how: str, returns: bool) -> None:
        if not returns and how != "deselect" and node == self.vm.node:
            self.terminate(node)
        if how == "drain":
            self._forget_entries(node)
            self.handing_off.add(node)
        if returns:
            self.handing_off.discard(node)
        say(f"{'undo: ' if returns else ''}{how} {node}")
        if how == "deselect":  # the Pod leaves the Services and keeps its connections, as during a long graceful shutdown
            self.cluster.add_pod("echo-" + node, node, LABELS if returns else {"app": "echo"}, self.cluster.container)
        else:
            field, key = ("annotations", "steellb.io/drain") if how == "drain" else ("labels", EXCLUDED)
            self.admin.patch("Node", node, {"metadata": {field: {key: None if returns else "true"}}})

    @contextlib.contextmanager
    def _paused(self, node: str) -> typing.Iterator[None]:
        """As during a VM snapshot, neither the speaker nor the kernel answers."""
        with self._stopped_speaker(node), self.client.outage():
            self.site.set_connected(node, False)
            yield
            self.site.set_connected(node, True)

    def flap(self, node: str) -> None:
        """Each outage can meet the recovery from the previous one."""
        for _ in range(3):
            self.stall_node(node)
            time.sleep(self.random.uniform(1.5, 4))

    def stall_node(self, node: str) -> None:
        """On an overloaded machine, the stall can last much longer than planned. That excuses no loss in a later event."""
        seconds, flows = self.random.uniform(0.3, 2.5), self.site.entering_through(node)
        say(f"stall the node {node} for {seconds:.1f} s")
        with self._paused(node):
            began = time.monotonic()
            time.sleep(seconds)
        if time.monotonic() - began > DEAD_S:
            say(f"the stall has lasted for up to {time.monotonic() - began:.1f} s")
            self._settle()
            self.client.check()
            self.outcome.through_dead_node |= flows - self.client.long_flows()

    def pause_node(self, node: str) -> None:
        """The other nodes give up on it, but it returns with all its state."""
        seconds = self.random.uniform(8, 14)
        self._until_protected()
        say(f"pause the node {node} for {seconds:.1f} s")
        with self._paused(node):
            self._excuse_unprotected(node)
            time.sleep(seconds)
        self._until_recovered()

    def deafen(self, node: str) -> None:
        self._until_protected()
        say(f"{node} can send but not receive for {DEAF_S} s")
        with self.client.outage(), filtered(self.site, self.site.ports(node), ["egress"], "drop"):
            self._excuse_unprotected(node)
            time.sleep(DEAF_S)
        self._until_recovered()

    def _until_recovered(self) -> None:
        self.site.until_announced(self.vm)
        self._until_forwarding()

    @contextlib.contextmanager
    def _rebooting(self, is_sudden: bool = False) -> typing.Iterator[str]:
        """Evicts the Pods of the spare node. The block prepares that node for the power-off."""
        lab, node = self.cluster.lab, self.spare
        self._return_others(node)  # maintenance is for one node at a time
        if self.is_scaled_up:
            self.scale(node)
        if self.vm.node == node:
            self.terminate(node)
        count = sum(ip in self.site.titles for _, _, ip in self.site.entering_through(node))
        say(f"reboot {node}, through which {count} connections enter")
        yield node
        old = self.client.long_flows(opened_before=time.monotonic() - PROTECTED_S)
        with self.auditor.death(node, old, self.outcome.breaches) if is_sudden else contextlib.nullcontext(), self.client.outage():
            self.site.set_connected(node, False)
            is_unprepared = is_sudden or self.disturbed_since < time.monotonic()
            self.outcome.lost_with_node |= self._excuse_unprotected(node) if is_unprepared else self.site.beyond_the_dmz(node)
            self.outcome.through_dead_node |= self.outcome.lost_with_node
            self.site.network.ip("lan", f"link del {node}-{DMZ}")
            for strays in self.strays:
                strays.read()
            lab.power_off(node)
            self._forget_entries(node)
            time.sleep(SETTLE_S)
            self.client.check()
        lab.power_on(node)
        self.site.configure(node)
        self._boot(node)
        self._until_recovered()

    def _boot(self, node: str) -> None:
        if self.admin.find("Node", node):
            boot(self.cluster, node, self.random.choice(BOOT_ORDERS))
            return
        self.withdrawn.pop(node, None)  # the kubelet registers a new Node
        self.handing_off.discard(node)
        self.cluster.lab.nodes[node].start()
        wait(lambda: (found := self.admin.find("Node", node)) and kubelets.is_ready(found), f"{node} is ready")
        self.cluster.lab.plane.proxies[node].start()
        self._speaker_processes(node)

    def reboot(self, _node: str) -> None:
        with self._rebooting() as node:
            self.cluster.lab.shut_down(node, by_kubelet=self.random.random() < 0.5)

    def lose_power(self, _node: str, is_deleted: bool = False) -> None:
        """Without MED failover, the router would keep the node's routes for the hold time."""
        self.outcome.has_lost_power = True
        set_failover(self.cluster, "med")
        wait(lambda: all("medFailover" in self.site.state.status(node, "bgp") for node in self.cluster.nodes),
             "all speakers have the setting")  # after a pause, a node's watch can be late
        with self._rebooting(is_sudden=True) as node:
            self._until_protected()
            if is_deleted:
                say(f"delete the Node {node}")
                self.admin.delete("Node", node)
                time.sleep(DELETED_S)
        set_failover(self.cluster, None)

    def delete_node(self, node: str) -> None:
        self.lose_power(node, is_deleted=True)

    def drain_and_reboot(self, _node: str) -> None:
        """The node loses its power without a shutdown."""
        def is_drained() -> bool:
            output = self._steellb("drain", node, *(["--wait", "--timeout=90s"] if self.forwards else []))
            say(output)
            return output.endswith("exit status 0") or not self.forwards

        self._end_lingering()  # a drain rightly waits for the connections that it cannot hand off
        if self.has_dmz:
            self.toggle_dmz(self.spare)
        with self._rebooting() as node:
            wait(is_drained, "the node can be switched off")
            wait(lambda: node not in self.site.next_hops(self.site.network.bgp[0]), "the router avoids the node")
        if self.withdrawn.get(node) != "drain":
            self._set_withdrawn(node, "drain", returns=True)

    def timestamps(self, node: str) -> None:
        """fq takes a receive timestamp for a departure time. Unlike a cable, a veth pair passes on the sender's departure time, and the
        receiver then adds no timestamp. So the clients' packets take a detour through `fwd`, which clears that time."""
        net = self.cluster.lab.net
        say("a program asks for receive timestamps" + ("" if self.site.has_fq else ", but this kernel lacks the fq qdisc"))
        net.run("user", "nft", "-f", "-", stdin="""table netdev cable { chain out { type filter hook egress device eth0 priority 0
            meta mark != 1 meta mark set 1 fwd to eth0; }; }\n""")
        with net.socket(node, None, socket.AF_INET, socket.SOCK_DGRAM) as program:
            program.setsockopt(socket.SOL_SOCKET, SO_TIMESTAMP, 1)
            time.sleep(SETTLE_S)
            self.client.check()
        net.run("user", "nft", "delete", "table", "netdev", "cable")
