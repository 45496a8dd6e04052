# SPDX-License-Identifier: Apache-2.0
"""The events of differential.py: those of endurance.py, and some that end Pods or disturb nodes.

To add an event, write a method that takes a node, and list it in WEIGHTS. It must draw the same random numbers on both sides, and
return when the Services should work again. Before it ends a Pod, it adds the Pod's name to `client.ended`.
"""
import contextlib
import signal
import socket
import time
import typing

import endurance_events
from clients_cluster import PROXY_S, is_running, wait
from clients_events import BOOT_ORDERS, boot, set_failover
from clients_meter import say
from differential_client import Client
from differential_site import Site
from differential_verdict import Outcome

SETTLE_S = 2  # for the speakers and kube-proxy to react
DEAD_S = 4  # the other nodes wait at least this long for a silent node
PROTECTED_S = 3  # a younger connection can end with its entry node
DEAF_S = 20  # long enough for the deaf node to consider all others dead
SO_TIMESTAMP = 29
RENEWED = 5  # one in so many long connections is replaced after an event, so that new Pods and paths get some


class Events(endurance_events.Events):
    WEIGHTS: typing.ClassVar = {**endurance_events.Events.WEIGHTS, "migrate": 1, "migrate_with_ip": 1, "vanish": 1, "terminate": 1,
                                "reboot": 1, "lose_power": 2, "drain_and_reboot": 1, "deafen": 1, "timestamps": 1}

    def __init__(self, site: Site, client: Client, seed: int, forwards: bool):
        self.site, self.client, self.forwards, self.outcome = site, client, forwards, Outcome("start")
        super().__init__(site.cluster, seed)
        self.vm = site.start_vm(self.serving[0])
        site.publish(self.vm)
        site.until_announced(self.vm)
        self._until_forwarding()

    def play(self, name: str) -> Outcome:
        node = self.random.choice(self.cluster.nodes)
        self.outcome = Outcome(name)
        getattr(self, name)(node)
        for each in self.cluster.nodes:
            self._speaker_processes(each)
        time.sleep(SETTLE_S)
        self.client.check()
        renewed = set(self.random.sample(self.client.slots, len(self.client.slots) // RENEWED))
        self.client.close(renewed.__contains__)
        self.client.reopen()
        self.outcome.failures, self.outcome.answers = self.client.take_results()
        return self.outcome

    def _steellb(self, *arguments: str) -> str:
        """Returns the output, which ends with the exit status."""
        return self.cluster.lab.run("plane", "sh", "-c", 'kubectl steellb "$@"; echo "exit status $?"', "sh", *arguments).strip()

    def _until_forwarding(self) -> None:
        wait(lambda: ("connection forwarding: active" in self._steellb("status")) == self.forwards,
             f"connection forwarding is {'active' if self.forwards else 'off'}")

    # --- Pods ---

    def scale(self, node: str) -> None:
        super().scale(node)
        if self.is_scaled_up:
            wait(lambda: all(map(is_running, self.cluster.pods())), "the new Pod is ready")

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

    def _set_withdrawn(self, node: str, how: str, returns: bool) -> None:
        if not returns and how != "deselect" and node == self.vm.node:
            self.terminate(node)
        super()._set_withdrawn(node, how, returns)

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

    def stall_node(self, node: str) -> None:
        """On an overloaded machine, the stall can last much longer than planned."""
        flows, began = self.site.entering_through(node), time.monotonic()
        super().stall_node(node)
        if time.monotonic() - began > DEAD_S:
            self.outcome.through_dead_node |= flows

    def deafen(self, node: str) -> None:
        say(f"{node} can send but not receive for {DEAF_S} s")
        net = self.cluster.lab.net
        net.run("lan", "nft", "-f", "-",
                stdin=f'table netdev deaf {{ chain out {{ type filter hook egress device "{node}" priority 0; drop; }}; }}\n')
        self.outcome.through_dead_node |= self.site.entering_through(node)
        time.sleep(DEAF_S)
        net.run("lan", "nft", "delete", "table", "netdev", "deaf")
        self._until_recovered()

    def _until_recovered(self) -> None:
        self.site.until_announced(self.vm)
        self._until_forwarding()

    @contextlib.contextmanager
    def _rebooting(self) -> typing.Iterator[str]:
        """Evicts the Pods of the spare node. The block prepares that node for the power-off."""
        lab, node = self.cluster.lab, self.spare
        for other in sorted(set(self.withdrawn) - {node}):  # maintenance is for one node at a time
            self._set_withdrawn(other, self.withdrawn.pop(other), returns=True)
            time.sleep(PROXY_S + SETTLE_S)
        if self.is_scaled_up:
            self.scale(node)
        if self.vm.node == node:
            self.terminate(node)
        count = sum(ip in self.site.titles for _, _, ip in self.site.entering_through(node))
        say(f"reboot {node}, through which {count} connections enter")
        yield node
        lab.power_off(node)
        time.sleep(SETTLE_S)
        self.client.check()
        lab.power_on(node)
        self.site.configure(node)
        boot(self.cluster, node, self.random.choice(BOOT_ORDERS))
        self._until_recovered()

    def reboot(self, _node: str) -> None:
        with self._rebooting() as node:
            self.cluster.lab.shut_down(node, by_kubelet=self.random.random() < 0.5)

    def lose_power(self, _node: str) -> None:
        """Without MED failover, the router would keep the node's routes for the hold time."""
        self.outcome.has_lost_power = True
        set_failover(self.cluster, "med")
        with self._rebooting():
            time.sleep(PROTECTED_S)
        set_failover(self.cluster, None)

    def drain_and_reboot(self, _node: str) -> None:
        """The node loses its power without a shutdown."""
        def is_drained() -> bool:
            output = self._steellb("drain", node, *(["--wait", "--timeout=90s"] if self.forwards else []))
            say(output)
            return output.endswith("exit status 0") or not self.forwards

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
