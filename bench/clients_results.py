# SPDX-License-Identifier: Apache-2.0
"""The results of clients.py, and their Markdown table."""
import dataclasses
import statistics

from clients_products import TITLES
from clients_traffic import Counts

COLUMNS = ("Layer 2, Cluster", "Layer 2, Local", "BGP, Cluster", "BGP, Local")
DEATH = "a node dies with one of the Pods"
EACH_NODE, ONCE = "on each node", "once in the cluster"


@dataclasses.dataclass
class Result:
    """What the client saw of one IP during one event."""
    event: str
    product: str
    column: str
    ip: str
    counts: Counts
    owners: list[str]  # the successive values in the client's neighbor cache; empty for BGP
    dropped: float | None = None  # seconds from a node's death until the router had no route through it; only for BGP


@dataclasses.dataclass
class Footprint:
    """The memory of a product's Pods in one round, as MiB of proportional set size for each program."""
    product: str
    place: str  # EACH_NODE or ONCE
    programs: dict[str, float]


@dataclasses.dataclass
class Findings:
    results: list[Result] = dataclasses.field(default_factory=list)
    footprints: list[Footprint] = dataclasses.field(default_factory=list)
    idle_ms: dict[tuple[str, str], list[float]] = dataclasses.field(default_factory=dict)  # CPU time per minute, by product and place


def cell(results: list[Result]) -> str:
    counts = [result.counts for result in results]
    if not counts:
        return "-"
    if any(c.lost == c.tried and not c.opened for c in counts):
        return "never answers"
    return f"{max(c.broken for c in counts):,} / {max(c.lost for c in counts):,} / {max(c.gap for c in counts):.1f} s"


def row(results: list[Result]) -> str:
    """The worst values among the results of one event and product."""
    cells = [cell([result for result in results if result.column == column]) for column in COLUMNS]
    moves = max(len(result.owners[1:]) for result in results)
    return f"| {results[0].event} | {TITLES[results[0].product]} | {' | '.join(cells)} | {moves} |"


def _markdown(head: tuple[str, ...], rows: list[str]) -> str:
    return "\n".join([f"| {' | '.join(head)} |", "|---" * len(head) + "|", *rows])


def totals(results: list[Result]) -> str:
    """What became of the open connections, summed over the IPs and rounds of each mode."""
    groups: dict[tuple[str, ...], list[Counts]] = {}
    for result in results:
        groups.setdefault((result.event, TITLES[result.product], result.column.split(",")[0]), []).append(result.counts)
    rows = []
    for key, counts in groups.items():
        sums = [f"{sum(getattr(c, field) for c in counts):,}" for field in ("opened", "stopped", "broken", "hung")]
        rows.append(f"| {' | '.join([*key, *sums])} | {max(max(c.longest_pause, c.longest_hang) for c in counts):.1f} s |")
    return _markdown(("event", "product", "mode", "open", "ended with their Pod", "broken", "hung", "longest pause"), rows)


def failovers(results: list[Result], rate: int) -> str:
    """The worst round of a node's death in Layer 2 mode, or an empty text. `rate` is the number of new connections per second.

    The IP with the policy Local loses traffic only until it has moved. What the one with the policy Cluster loses beyond that went to the
    dead Pod. Less than a second has too few connections for a share."""
    rows = []
    for product in dict.fromkeys(result.product for result in results if result.event == DEATH):
        cluster, local = ([r.counts for r in results if (r.event, r.product, r.column) == (DEATH, product, c)] for c in COLUMNS[:2])
        shares = [max(0, late.lost - moved.lost) / (rate * seconds) for late, moved in zip(cluster, local, strict=True)
                  if (seconds := (late.last_loss or 0) - moved.gap) >= 1]
        share = f"{max(shares):.0%}" if shares else "-"
        rows.append(f"| {TITLES[product]} | {max(c.gap for c in local):.2f} s | {max(c.last_loss or 0 for c in cluster):.2f} s | {share} |")
    head = ("after a node dies", "its Layer 2 IP responds", "all new connections succeed, with the policy Cluster", "lost in between")
    return _markdown(head, rows) if rows else ""


def _spread(values: list[float], digits: int = 0, unit: str = "") -> str:
    return f"{statistics.mean(values):,.{digits}f}{unit} ({min(values):,.{digits}f} to {max(values):,.{digits}f})"


def bgp_outages(results: list[Result]) -> str:
    """The means and ranges of the deaths in BGP mode, or an empty text. The worst round would mislead, because chance decides which
    connections the dead node had."""
    groups: dict[tuple[str, ...], list[tuple[float, Counts]]] = {}
    for result in results:
        if result.dropped is not None:
            groups.setdefault((result.event, TITLES[result.product], result.column), []).append((result.dropped, result.counts))
    rows = []
    for key, rounds in groups.items():
        counts = [c for _, c in rounds]
        cells = [str(len(rounds)), _spread([dropped for dropped, _ in rounds], 1, " s"),
                 _spread([c.last_loss or 0 for c in counts], 1, " s"), _spread([c.lost for c in counts]),
                 _spread([c.broken for c in counts])]
        rows.append(f"| {' | '.join([*key, *cells])} |")
    head = ("mean (range)", "product", "mode and policy", "rounds", "route dropped after", "last loss after", "new connections lost",
            "open connections broken")
    return _markdown(head, rows) if rows else ""


def memory(footprints: list[Footprint]) -> str:
    """The range over the nodes and rounds, and the programs of the largest footprint; or an empty text."""
    def total(footprint: Footprint) -> float:
        return sum(footprint.programs.values())

    groups: dict[tuple[str, str], list[Footprint]] = {}
    for footprint in footprints:
        groups.setdefault((footprint.product, footprint.place), []).append(footprint)
    rows = []
    for (product, place), group in groups.items():
        largest = max(group, key=total)
        parts = ", ".join(f"{name} {mib:.1f}" for name, mib in sorted(largest.programs.items(), key=lambda item: -item[1]))
        rows.append(f"| {TITLES[product]} | {place} | {min(map(total, group)):.1f} to {total(largest):.1f} MiB | {parts} |")
    return _markdown(("product", "Pods", "memory (PSS)", "programs of the largest, in MiB"), rows) if rows else ""


def idle(times: dict[tuple[str, str], list[float]]) -> str:
    """The mean and range over the nodes and rounds, or an empty text."""
    rows = [f"| {TITLES[product]} | {place} | {_spread(values, unit=' ms')} |" for (product, place), values in times.items()]
    return _markdown(("product", "Pods", "idle CPU time per minute"), rows) if rows else ""


def table(results: list[Result]) -> str:
    events: dict[str, dict[str, list[Result]]] = {}
    for result in results:
        events.setdefault(result.event, {}).setdefault(result.product, []).append(result)
    head = ("open connections broken / new connections lost / longest UDP gap", "product", *COLUMNS, "Layer 2 moves")
    return _markdown(head, [row(group) for products in events.values() for group in products.values()])
