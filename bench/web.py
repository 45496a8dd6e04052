#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""`steellb web` and its page in Chromium, beside `steellb status --cluster` on the same objects.

    bench/web.py [--steellb build/src/steellb] [--services 10000] [--nodes 200] [--rounds 3]
    bench/web.py --serve        only serves the objects, and prints the path of a kubeconfig. A line on stdin moves a Service to another
                                node; Ctrl-C or SIGTERM ends it

The API server is bench/prepared_api.c, on loopback. Chromium runs already, and opens the link as soon as it is printed.

    first view  until the page's mark "first-view": from the start of the process, and from the end of the last list
    scrolling   the time between two frames, while each view that is long enough scrolls by 40 pixels a frame
    update      from a changed ServiceL2Status to the event with its row, and the CPU time of the process for it
    memory      PSS and RSS after the first view; the peak of RSS after the updates
"""
import contextlib
import http.client
import json
import os
import pathlib
import signal
import statistics
import subprocess
import sys
import tempfile
import time
import urllib.parse
from collections.abc import Iterator

import common
import web_cluster
from lab import browser
from scale import peak_mib
from web_cluster import Server
from witness import cpu_ns, until_idle

PATIENCE_S = 60
UPDATES = 5
FRAMES = 120
# Milliseconds since 1970 of the mark.
FIRST_VIEW = """return new Promise(done => new PerformanceObserver(list => {
    for (const mark of list.getEntriesByName("first-view")) done(performance.timeOrigin + mark.startTime);
}).observe({type: "mark", buffered: true}))"""
# Milliseconds between frames, while the element with the most hidden content scrolls; none if that is too little.
SCROLL = """const [frames] = arguments, step = 40, frame = () => new Promise(requestAnimationFrame);
const hidden = e => e.scrollHeight - e.clientHeight;
const scrolls = e => hidden(e) > 0 && /auto|scroll/.test(getComputedStyle(e).overflowY);
return (async () => {
    await frame();
    await frame();
    const [box] = [document.scrollingElement, ...[...document.querySelectorAll("body *")].filter(scrolls)]
        .sort((a, b) => hidden(b) - hidden(a));
    const gaps = [], count = Math.min(frames, Math.floor(hidden(box) / step));
    for (let last = await frame(); count >= 10 && gaps.length < count;) {
        box.scrollBy({top: step, behavior: "instant"});
        const now = await frame();
        gaps.push(now - last);
        last = now;
    }
    return gaps;
})()"""


# --- steellb status ---

def measure_status(program: str, server: Server) -> dict[str, float]:
    """The peak is read while it runs: that of wait4(2) would begin at this script's."""
    began, peak = time.monotonic(), 0.0
    child = subprocess.Popen([program, "status", "--cluster", "--kubeconfig", server.kubeconfig], stdout=subprocess.DEVNULL)
    while (ended := os.wait4(child.pid, os.WNOHANG))[0] == 0:
        with contextlib.suppress(StopIteration):  # it has just ended
            peak = peak_mib(child.pid)
        time.sleep(0.005)
    child.returncode = os.waitstatus_to_exitcode(ended[1])
    assert child.returncode == 0, "steellb status finds problems; see them with --serve"
    return {"s": time.monotonic() - began, "CPU s": ended[2].ru_utime + ended[2].ru_stime, "peak RSS MiB": peak}


# --- steellb web ---

@contextlib.contextmanager
def running(program: str, server: Server) -> Iterator[tuple[int, str]]:
    """Its process id and its URL."""
    with subprocess.Popen([program, "web", "--no-open", "--kubeconfig", server.kubeconfig], stdout=subprocess.PIPE, text=True) as process:
        try:
            assert process.stdout
            url = process.stdout.readline().strip()
            assert url, "steellb web has ended"
            yield process.pid, url
        finally:
            process.kill()


def measure_first_view(chromium: browser.Browser, server: Server, pid: int, url: str, began: float) -> dict[str, float]:
    chromium.open(url)
    seen = chromium.script(FIRST_VIEW) / 1e3 - time.time() + time.monotonic()
    until_idle([pid], 0.2, 0.05, PATIENCE_S)
    memory = common.memory([pid])
    return {"first view s": seen - began, "first view after the last list s": seen - server.listed_s(), "CPU s": cpu_ns(pid) / 1e9,
            "PSS MiB": memory["Pss"] / 1024, "RSS MiB": memory["Rss"] / 1024}


def measure_scrolling(chromium: browser.Browser) -> dict[str, float]:
    found = {}
    for link in chromium.script("return [...document.querySelectorAll('nav a')].map(a => a.hash)"):
        chromium.script("location.hash = arguments[0]", link)
        gaps = sorted(chromium.script(SCROLL, FRAMES))
        for name, share in (("median", 0.5), ("95th percentile", 0.95), ("longest", 1)) if gaps else ():
            found[f"scrolling {link}: {name} frame ms"] = gaps[round(share * (len(gaps) - 1))]
    assert found, "no view scrolls"
    return found


def rounds_of_events(url: str) -> Iterator[dict[str, dict]]:
    """The rows, by key, that come before each event `ready`."""
    place = urllib.parse.urlsplit(url)
    with contextlib.closing(http.client.HTTPConnection(place.netloc, timeout=PATIENCE_S)) as connection:
        connection.request("GET", place.path + "events")
        name = b""
        rows: dict[str, dict] = {}
        for line in connection.getresponse():
            field, _, value = line.rstrip().partition(b": ")
            if field == b"event":
                name = value
            elif field == b"data" and name == b"services":
                rows.update((row["key"], row) for row in json.loads(value)["put"])
            elif field == b"data" and name == b"ready":
                yield rows
                rows = {}


def measure_updates(server: Server, pid: int, url: str, services: int) -> dict[str, float]:
    events = rounds_of_events(url)
    rows = next(events)
    assert len(rows) == services and all(len(row["layer2"]) == 1 for row in rows.values()), "not all Services are announced"
    took, spent = [], []
    for i in range(UPDATES):
        key = "/".join(web_cluster.names(i))
        node = rows[key]["standbys"][0]
        until_idle([pid], 0.5, 0.05, PATIENCE_S)
        began, before = time.monotonic(), cpu_ns(pid)
        server.move(i, node)
        assert next(events)[key]["layer2"] == [node]
        took.append(time.monotonic() - began)
        until_idle([pid], 0.1, 0.05, PATIENCE_S)
        spent.append((cpu_ns(pid) - before) / 1e9)
    return {"update s": statistics.median(took), "update CPU s": statistics.median(spent)}


def measure_web(program: str, server: Server, chromium: browser.Browser, services: int) -> dict[str, float]:
    began = time.monotonic()
    with running(program, server) as (pid, url):
        found = measure_first_view(chromium, server, pid, url, began) | measure_scrolling(chromium)
        assert (errors := chromium.errors()) == [], errors
        chromium.open("about:blank")  # an update is for one stream
        return found | measure_updates(server, pid, url, services) | {"peak RSS MiB": peak_mib(pid)}


# --- all ---

def medians(runs: tuple[dict[str, float], ...]) -> dict[str, float]:
    return {name: statistics.median(run[name] for run in runs) for name in runs[0]}


def compare(program: str, server: Server, services: int, rounds: int) -> None:
    measure_status(program, server)  # the server reads a list when it is first asked for
    with browser.Browser() as chromium:
        runs = [(measure_web(program, server, chromium, services), measure_status(program, server)) for _ in range(rounds)]
    web, status = map(medians, zip(*runs, strict=True))
    for command, figures in (("web", web), ("status", status)):
        for name, value in figures.items():
            print(f"{command:7} {name:52} {value:8.3f}")
    print("ratio   %.2f of the time, %.2f of the CPU time, %.2f of the peak; an update takes %.2f of the CPU time" % (
        web["first view s"] / status["s"], web["CPU s"] / status["CPU s"], web["peak RSS MiB"] / status["peak RSS MiB"],
        web["update CPU s"] / status["CPU s"]))


def serve(server: Server, nodes: int) -> None:
    print(server.kubeconfig, flush=True)
    for count, _ in enumerate(sys.stdin):
        server.move(0, web_cluster.node_name(count % nodes))
    signal.pause()


def main() -> None:
    ap = common.parser(__doc__)
    ap.add_argument("--services", type=int, default=10000)
    ap.add_argument("--nodes", type=int, default=200)
    ap.add_argument("--rounds", type=int, default=3)
    ap.add_argument("--serve", action="store_true")
    args = ap.parse_args()
    if not args.serve and browser.missing():
        print("skipped: " + browser.missing())
        sys.exit(common.SKIPPED)
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda number, _: sys.exit(128 + number))
    with tempfile.TemporaryDirectory() as folder, web_cluster.served(pathlib.Path(folder), args.services, args.nodes) as server:
        if args.serve:
            serve(server, args.nodes)
        else:
            print(f"{args.services} Services on {args.nodes} nodes; medians of {args.rounds}", flush=True)
            compare(args.steellb, server, args.services, args.rounds)


if __name__ == "__main__":
    main()
