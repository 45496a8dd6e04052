# SPDX-License-Identifier: Apache-2.0
"""The checks of random_cluster.py. Each fault begins with the name of the guarantee that it breaks.

The state is checked when the cluster is at rest. What happened on the way there is checked afterwards, from every change of a Service and
every round of the WireWatch.
"""
import collections
import dataclasses
import itertools
import json
import time

from lab.cluster import NAMESPACE
from lab.folder import SANITIZER_LINES
from lab.objects import ips
from random_steps import (ADDRESSES, BY_BGP, BY_LAYER2, COUNT, FROM_POOL, HOME, KEEP, NODES, POOLS, RESERVE, SHARE, WANT, app_of,
                          as_in_pool, pool_of, port_of)

QUIET_S = 0.7  # without a write or a change on the wire
PATIENCE_S = 40  # for the cluster to come to rest
READMISSION_S = 60  # in addition, while fast detection keeps out a node that has failed again and again
TWO_OWNERS_S = 2.5  # the guarantee is 1 s; the rest is for a busy machine
GAP_ROUNDS = 5  # without an answer or a route; fewer may be answers that came late


@dataclasses.dataclass
class State:
    services: dict  # name: addresses
    owners: dict  # address: the nodes that answer
    routes: dict  # address: the nodes that the router has as next hops

    def holders(self, address):
        return {name for name, addresses in self.services.items() if address in addresses}


def may_share(one, one_spec, other, other_spec):
    keys = {one_spec.annotations.get(SHARE), other_spec.annotations.get(SHARE)}
    same_nodes = not (one_spec.is_local or other_spec.is_local) or app_of(one) == app_of(other)
    return len(keys) == 1 and None not in keys and port_of(one) != port_of(other) and same_nodes


def is_subsequence(part, whole):
    rest = iter(whole)
    return all(item in rest for item in part)


def longest_run(rounds, is_wrong):
    return max((list(run) for wrong, run in itertools.groupby(rounds, is_wrong) if wrong), key=len, default=[])


class Judge:
    def __init__(self, cluster, actor, watch):
        self.cluster, self.actor, self.watch = cluster, actor, watch
        self.last = State({}, collections.defaultdict(set), {})
        self.events_seen = 0
        self.ever_used = set()  # addresses as in POOLS that were given out or reserved
        self.kept = {}  # address as in POOLS: the deleted Service for which it is kept

    def faults(self):
        """Waits until the cluster is at rest, and returns what was wrong since it last was."""
        state, found = self._until_at_rest()
        changed = set()
        found += self._faults_of_events(changed)
        found += self._faults_of_new_services(state)
        rounds = self.watch.since(self.actor.causes.since)
        for address in ADDRESSES:
            found += self._faults_of_rounds(address, rounds, state, changed)
        self.last = state
        self.actor.forget_causes()
        return list(dict.fromkeys(found))

    # --- at rest ---

    def _look(self):
        """The state, and whether it held for QUIET_S."""
        mark, began = self.cluster.write_mark(), time.monotonic()
        time.sleep(QUIET_S)
        rounds = self.watch.since(began) or self.watch.rounds[-1:]
        services = {o["metadata"]["name"]: ips(o) for o in self.cluster.admin.list("Service", "default")}
        state = State({name: services[name] for name in self.actor.specs}, rounds[-1].owners, self.cluster.routes())
        return state, mark == self.cluster.write_mark() and all(r.owners == state.owners for r in rounds)

    def _until_at_rest(self):
        began, mark = time.monotonic(), self.cluster.write_mark()
        while True:
            ended = list(self._faults_of_processes())
            state, is_quiet = self._look()
            found = ended or list(self._faults_of_members())
            is_over = time.monotonic() - began > PATIENCE_S + (READMISSION_S if found else 0)
            if not found and (is_quiet or is_over):
                found = [*self._faults_of_state(state), *self._faults_of_reports(state)]
            if ended or is_over or (is_quiet and not found):
                break
        if not is_quiet and not ended:
            found.append(f"A4: no rest; the most frequent writes: {collections.Counter(self.cluster.writes(mark)).most_common(2)}")
        return state, found

    def _up(self):
        return [n for n in NODES if n not in self.actor.down]

    def _faults_of_processes(self):
        for program in (*(self.cluster.speakers[n] for n in self._up()), *self.cluster.controllers.values()):
            if not program.running():
                yield f"process: {program.tail(15)}"

    def _faults_of_members(self):
        for node in self._up():
            try:
                alive = sorted(m["node"] for m in self.cluster.status(node).get("members", ()) if m["alive"])
            except OSError as error:
                alive = error
            if alive != sorted(self._up()):
                yield f"members: {node} has {alive}, but {self._up()} are up"

    def faults_at_exit(self):
        """Stops all processes, for the leak check of a sanitizer."""
        for program in self.cluster.plane.clients:
            program.stop()
        return [f"process: {program.tail(60)}" for program in self.cluster.plane.clients if SANITIZER_LINES.search(program.log())]

    def _is_configured(self, address):
        return pool_of(address) in self.actor.pools

    def _faults_of_state(self, state):
        actor = self.actor
        for name, addresses in state.services.items():
            yield from (f"A4: {name} has {a}, which is in no pool" for a in addresses if a not in ADDRESSES or not self._is_configured(a))
            yield from (f"A4: {name} has {a}, but the prefix is {actor.prefix}" for a in addresses
                        if as_in_pool(a) != a and a != actor.prefix + as_in_pool(a))
        for address in ADDRESSES:
            holders, owners, hops = state.holders(address), state.owners[address], state.routes.get(address, set())
            eligible = set().union(*map(actor.eligible, holders))
            ready = set().union(*(actor.eligible(name, ["ready"]) for name in holders))
            of = f"{address} of {sorted(holders)}, which {sorted(eligible)} can serve,"
            if not all(may_share(a, actor.specs[a], b, actor.specs[b]) for a, b in itertools.combinations(holders, 2)):
                yield f"A1: {address} is in the status of {sorted(holders)}"
            if as_in_pool(address) != address and not address.startswith(actor.prefix):
                is_right = len(owners) <= 1  # the address in a former prefix is announced for another hour
            else:
                is_right = len(owners) == bool(eligible and pool_of(address) in BY_LAYER2) and owners <= eligible
            if not is_right:
                yield f"N1: {of} is answered by {sorted(owners)}"
            elif owners and {self.watch.gratuitous.get(address)} != owners:
                yield f"N1: {address} is answered by {sorted(owners)}, but {self.watch.gratuitous.get(address)} announced it last"
            if not (ready <= hops <= eligible and bool(hops) == bool(eligible) if pool_of(address) in BY_BGP else not hops):
                yield f"N2: {of} is routed to {sorted(hops)}"

    def _faults_of_reports(self, state):
        """`plan`, `status` and the ServiceL2Status objects say what is on the wire."""
        plan = json.loads(self.cluster.steellb("plan", "-o", "json"))
        planned = State(collections.defaultdict(list), collections.defaultdict(set), collections.defaultdict(set))
        yield from (f"A4: plan has the fault {fault['message']}" for fault in plan["faults"])
        for s in plan.get("services", ()):
            planned.services[s["name"].split("#")[0]] += s.get("addresses", ())
            for entry in s["layer2"]:
                planned.owners[entry["address"]].update([entry["node"]] if entry.get("node") else [])
            for route in s["bgp"]:
                planned.routes[route["prefix"].split("/")[0]].add(route["node"])
        reported = collections.defaultdict(set)
        for labels in (o["metadata"]["labels"] for o in self.cluster.admin.list("ServiceL2Status", NAMESPACE)):
            reported[labels["metallb.io/service-name"]] |= {labels["metallb.io/node"]} & set(self._up())
        for name, addresses in state.services.items():
            owners = set().union(*(state.owners.get(a, ()) for a in addresses))
            if sorted(addresses) != sorted(planned.services[name]):
                yield f"A4: {name} has {addresses}, but plan says {planned.services[name]}"
            for a in addresses:
                # `plan` shows the election of each Service on a shared address, of which the speakers follow one.
                elected = (planned.owners[a] & state.owners.get(a, set()) if len(state.holders(a)) > 1 else None) or planned.owners[a]
                if (state.owners.get(a), state.routes.get(a, set())) != (elected, planned.routes[a]):
                    yield (f"A4: {a} of {name} is answered by {sorted(state.owners.get(a, ()))} and routed to "
                           f"{sorted(state.routes.get(a, ()))}, but plan says {sorted(planned.owners[a])} and {sorted(planned.routes[a])}")
            if reported[name] != owners and all(state.holders(a) == {name} and as_in_pool(a) == a for a in addresses):
                yield f"status: {name} is answered by {sorted(owners)}, but ServiceL2Status says {sorted(reported[name])}"
        for node in self._up():
            said = sorted(a["address"] for a in self.cluster.status(node)["announcing"])
            if said != sorted(a for a in ADDRESSES if node in state.owners[a]):
                yield f"status: {node} says that it answers for {said}"

    # --- every change of a Service ---

    def _faults_of_events(self, changed):
        """Adds the Services whose addresses changed to `changed`."""
        now = dict(self.last.services)
        events = self.cluster.events[self.events_seen:]
        self.events_seen += len(events)
        self.ever_used.update(a for addresses in POOLS.values() for a in addresses if self.actor.reserved(a))
        self.kept = {a: name for a, name in self.kept.items() if self._keeps(a)}
        for kind, obj in events:
            name = obj["metadata"]["name"]
            old, new = now.get(name, []), [] if kind == "DELETED" else ips(obj)
            now[name] = new
            if kind == "DELETED":
                self.kept.update({as_in_pool(a): name for a in old if self._keeps(a) and self.actor.causes.steps == [["delete", name]]})
            if new != old:
                changed.add(name)
                yield from self._faults_of_loss(name, old, new)
            for address in set(new) - set(old):
                yield from self._faults_of_gain(name, address, {other for other in now if address in now[other] and other != name})
                self.ever_used.add(as_in_pool(address))
                self.kept.pop(as_in_pool(address), None)

    def _keeps(self, address):
        return KEEP in self.actor.pools.get(pool_of(address), {}) and pool_of(address) not in self.actor.causes.pools

    def _requests(self, name):
        specs = self.actor.causes.specs.get(name, ())
        of_gateway = [self.actor.gateways.get(name), *(step[2] for step in self.actor.causes.steps if step[:2] == ["gateway", name])]
        return {a for spec in specs for a in (*spec.annotations.get(WANT, "").split(","), *(of_gateway if spec.of_gateway else ()))}

    def _faults_of_loss(self, name, old, new):
        causes = self.actor.causes
        old, new = [as_in_pool(a) for a in old], [as_in_pool(a) for a in new]
        is_edited = name in causes.readdressed or any(pool_of(a) in causes.pools for a in old)
        gets_its_request = (set(new) - set(old)) & set(self.actor.specs[name].annotations.get(WANT, "").split(",")) if not is_edited else ()
        if not is_edited and not gets_its_request and not is_subsequence(old, new):
            yield f"A2: {name} had {old}, and then {new}"

    def _faults_of_gain(self, name, address, others):
        actor, causes, in_pool = self.actor, self.actor.causes, as_in_pool(address)
        specs = causes.specs
        for other in others:  # the controller may act on any version since the last rest
            if not any(may_share(name, one, other, two) for one in specs.get(name, ()) for two in specs.get(other, ())):
                yield f"A1: {name} got {address} while {other} had it"
        if in_pool in map(as_in_pool, self.last.services.get(name, ())) or pool_of(address) in causes.pools:
            return
        if actor.reserved(address) and name not in actor.reserved(address):
            yield f"A3: {name} got {address}, which is reserved for {sorted(actor.reserved(address))}"
        unused = [a for a in POOLS.get(pool_of(address), ()) if a not in self.ever_used and (":" in a) == (":" in address)]
        if self.kept.get(in_pool, name) != name and unused and not (others or actor.reserved(address) or in_pool in self._requests(name)):
            yield f"A3: {name} got {address}, which is kept for {self.kept[in_pool]}, although {unused} are free"

    def _faults_of_new_services(self, state):
        """A single step has created a Service."""
        actor, steps = self.actor, self.actor.causes.steps
        if len(steps) != 1 or steps[0][0] not in ("create", "recreate") or steps[0][1] not in actor.specs:
            return
        verb, name = steps[0][:2]
        spec, old, new = actor.specs[name], self.last.services.get(name, []), state.services[name]
        asked = actor.gateways.get(name) if spec.of_gateway else None
        if any(f"/{name}" in annotations.get(RESERVE, "") for annotations in actor.pools.values()):
            return
        if asked and not {WANT, FROM_POOL, COUNT} & set(spec.annotations) and spec.families == ("IPv6" if ":" in asked else "IPv4"):
            if self._is_configured(asked) and not (state.holders(asked) or actor.reserved(asked)):
                yield f"Gateway: {name} has {new}, although the address of its Gateway, {asked}, is free"
        elif verb == "recreate" and not asked and spec.annotations.get(COUNT) != "x" and WANT not in spec.annotations:
            # An address that another Service has now was shared, or that Service had been waiting for one.
            if any(self._keeps(a) and not state.holders(a) and not actor.reserved(a) for a in old):
                yield f"A3: {name} had {old}, which were kept, and came back with {new}"

    # --- every round on the wire ---

    def _faults_of_rounds(self, address, rounds, state, changed):
        causes, holders = self.actor.causes, self.last.holders(address)
        two = longest_run(rounds, lambda r: len(r.owners[address]) > 1 and not any(a <= r.time <= b for a, b in causes.partitions))
        if two and two[-1].time - two[0].time > TWO_OWNERS_S:
            yield f"N1: {sorted(two[0].owners[address])} both answered for {address} for {two[-1].time - two[0].time:.1f} s"
        if not holders or holders != state.holders(address) or holders & changed or ["unpool", pool_of(address)] in causes.steps:
            return
        seen = set().union(*(r.owners[address] for r in rounds))
        yield from self._faults_of_gaps(address, holders, rounds, seen)
        if not holders & (causes.readdressed | causes.movable):
            yield from self._faults_of_moves(address, holders, seen - causes.cut - causes.resumed | state.owners[address])
        yield from self._faults_of_late_answers(address, rounds, state.owners[address])

    def _faults_of_late_answers(self, address, rounds, owners):
        """A speaker that resumes answers the requests that have queued up. The owner must then correct the caches of the hosts."""
        late = [i for i, r in enumerate(rounds) if r.owners[address] & self.actor.causes.resumed - owners]
        if late and owners and not any(r.announcers[address] & owners for r in rounds[max(late[-1] - 1, 0):]):
            yield f"N1: {sorted(rounds[late[-1]].owners[address])} answered for {address}, and {sorted(owners)} did not announce it again"

    def _faults_of_gaps(self, address, holders, rounds, seen):
        causes, old = self.actor.causes, self.last.owners[address]
        able = set().union(*(causes.always_eligible[name] for name in holders))
        has_stopped = any(step[0] in ("down", "restart", "invalid") and step[1] in old for step in causes.steps)
        if causes.cut:
            return
        if old and (old <= able or (able and has_stopped)) and not (old | seen) & causes.failed:
            gap = longest_run(rounds, lambda r: not r.owners[address])
            if len(gap) >= GAP_ROUNDS:
                yield f"N2: no node answered for {address} of {sorted(holders)} for {gap[-1].time - gap[0].time:.1f} s after {sorted(old)}"
        if able & self.last.routes.get(address, set()) and not causes.failed:
            gap = longest_run(rounds, lambda r: address not in r.routed)
            if len(gap) >= GAP_ROUNDS:
                yield f"N2: the router had no route to {address} of {sorted(holders)} for {gap[-1].time - gap[0].time:.1f} s"

    def _faults_of_moves(self, address, holders, seen):
        actor, old = self.actor, self.last.owners[address]
        annotations = [actor.specs[name].annotations for name in holders]
        new = seen - old - {a.get(HOME) for a in annotations}  # a home in the manifest may take effect at any time
        yields = any(actor.specs[name].is_local and not old <= actor.eligible(name, ["ready"]) for name in holders)
        if any(COUNT in a for a in annotations):
            justifying = set(NODES)  # the addresses of a Service make room for each other
        elif actor.is_steady and not yields and not any(SHARE in a for a in annotations):
            justifying = old
        else:
            justifying = old | new
        is_renumbered = pool_of(address) == "following" and any(step[0] == "prefix" for step in actor.causes.steps)
        if old and new and not justifying & actor.causes.disturbed and not is_renumbered:
            yield f"N3: {address} of {sorted(holders)} went from {sorted(old)} to {sorted(new)} without a cause"
