# SPDX-License-Identifier: Apache-2.0
"""The test suites, and the lists of them that tools/run-tests takes."""
import ast
import dataclasses
import os
import pathlib
import re
import time

from suite_results import read_attempt, read_counts, read_meson, read_pytest, read_status

ROOT = pathlib.Path(__file__).resolve().parent.parent
PYTHON = "/usr/bin/python3"  # Debian's, which has pytest; another one may come first on PATH
SANITIZER = {
    # Not 1: that is a normal answer of `steellb plan`.
    "ASAN_OPTIONS": "exitcode=99:detect_stack_use_after_return=1",
    "UBSAN_OPTIONS": "exitcode=99:halt_on_error=1:print_stacktrace=1",
    "LSAN_OPTIONS": "exitcode=99",
    "TSAN_OPTIONS": "exitcode=99",
    "ASAN_SYMBOLIZER_PATH": "/usr/bin/llvm-symbolizer",
}
BACKGROUND_PATIENCE = 5400  # seconds for a suite that gets only the spare CPU time
PATIENCE = 2400  # seconds for a suite without its own timeout: a shared machine is slow at times
# First words of the suites that wait for real peers.
WITH_PEERS = ("net", "bgp", "gossip", "cluster", "deploy", "nodes", "image", "docs", "web", "guest")
# Each file in these folders of tests/ is a job of its own. The files of the other folders share a costly fixture, or are short.
BY_FILE = ("net", "bgp", "cluster", "deploy")
# Files begin in the order of their size. These take longer than their size suggests, and come first. See build/test-logs/*.tsv.
LONG_FILES = ("net/run_reachability", "cluster/random", "cluster/hops", "cluster/balancing", "cluster/maintenance", "cluster/answers",
              "cluster/open_connections", "cluster/releases", "cluster/mixed", "cluster/yield", "net/giving_back", "net/adoption",
              "net/adoption_reuse", "net/gone_pods", "net/handoff", "net/reboot", "net/run_members", "deploy/upgrade")


@dataclasses.dataclass
class Suite:
    name: str
    command: list
    read: object
    timeout: int = PATIENCE
    env: dict = dataclasses.field(default_factory=dict)
    needs: str = ""  # the build that it tests
    is_build: bool = False
    has_peers: bool = False  # it mostly waits; the other suites compute
    may_retry: bool = False  # its failed tests may be run again
    is_alone: bool = False  # it begins when all earlier suites have ended
    is_timed: bool = False  # only other such suites run beside it
    is_background: bool = False  # it has no deadlines, so it runs with a low priority, also beside the two kinds above
    is_part: bool = False  # it is one file of a suite, and may have none of the chosen tests


def background(suite: Suite) -> Suite:
    return dataclasses.replace(suite, is_background=True, timeout=BACKGROUND_PATIENCE)


def build(name, *targets):
    return Suite("build-" + name, ["tools/build", name, *targets], read_status, 1800, needs="build-" + name, is_build=True)


def tail_of(name):
    return "" if name == "release" else "-" + name


def on_program(name, folder, env=()):
    """The suites that the program of every build must pass: plan cases, the command line."""
    binary = str(ROOT / folder / "src" / "steellb")
    left_out = ["--deselect=" + test for test in WITH_OTHER_PROGRAMS if name == "release"]
    return [
        Suite("plan" + tail_of(name), [PYTHON, "tests/cases/check.py", binary, "tests/cases/plan"], read_counts, PATIENCE, dict(env),
              folder),
        pytest("cli" + tail_of(name), " ".join(["tests/cli", *left_out]), folder, env),
    ]


def on_portable():
    """The source of the command for macOS, as the ordinary build links it. tests/release has the real targets."""
    binary = str(ROOT / "build" / "src" / "commands" / "portable" / "steellb")
    cli = pytest("cli-portable", "tests/cli --ignore=" + MEASURING_CLI, "build")
    return [Suite("plan-portable", [PYTHON, "tests/cases/check.py", binary, "tests/cases/plan"], read_counts, needs="build"),
            dataclasses.replace(cli, command=[*cli.command, "-m", "not linux"], env={"STEELLB": binary})]


def meson(folder: str, suite: str, at_once: int = 8, patience: int = 10) -> list[str]:
    """By default, more at once than there are processors: most of the long ones wait."""
    return ["meson", "test", "-C", folder, "--no-rebuild", "--print-errorlogs", "--timeout-multiplier", str(patience),
            "--num-processes", str(at_once), "--suite", suite]


def on_build(name, folder, env=()):
    """The same, and unit tests and saved fuzz inputs."""
    env = dict(env)
    tail = tail_of(name)

    return [
        Suite("unit" + tail, meson(folder, "unit"), read_meson, PATIENCE, env, folder),
        Suite("corpora" + tail, meson(folder, "fuzz"), read_meson, PATIENCE, env, folder),
        background(Suite("sim" + tail, meson(folder, "sim", os.cpu_count() or 1, patience=100), read_meson, env=env, needs=folder)),
        *on_program(name, folder, env),
    ]


TOOLS = {"net": ("announce_tool", "bfd_tool", "bgp_tool", "links_tool", "ra_tool"), "gossip": ("gossip_tool",),
         "cluster": ("feed_probe", "kube_probe", "write_probe")}  # by folder of tests/


def pytest(name, tests, folder, env=(), timeout=PATIENCE):
    """The environment tells the tests which programs to run."""
    env = dict(env, STEELLB=str(ROOT / folder / "src" / "steellb"),
               **{name.upper(): str(ROOT / folder / "tests" / of / name) for of, names in TOOLS.items() for name in names})
    command = [PYTHON, "-m", "pytest", "-q", "-rsxfE", "-p", "no:cacheprovider", "--durations=10", *tests.split()]
    has_peers = name.split("-")[0] in WITH_PEERS
    return Suite(name, command, read_pytest, timeout, env, folder, has_peers=has_peers, may_retry=has_peers)


def files_of(folder):
    return [str(path.relative_to(ROOT)) for path in sorted((ROOT / "tests" / folder).glob("test_*.py"))]


# These take much CPU time, so they run once in CI: on etcd, with the sanitizers.
WITH_MANY_SERVICES = ["tests/cluster/test_controller.py::test_restart_under_load_moves_and_writes_nothing",
                      "tests/cluster/test_controller.py::test_killed_while_it_writes"]
# These also run on kine with SQLite, the datastore of k3s.
ON_KINE = ["tests/cluster/test_recovery.py", "tests/cluster/test_speaker.py", "tests/cluster/test_controller.py",
           *("--deselect=" + test for test in WITH_MANY_SERVICES)]
# Connection forwarding, dead-node avoidance, `run --forward` and the folder reader use threads.
WITH_THREADS = ["tests/net/test_connection_forwarding.py::test_connections_survive_several_moves",
                "tests/net/test_connection_forwarding.py::test_a_silent_node_keeps_its_connections_and_a_dead_one_does_not",
                "tests/net/test_connection_forwarding.py::test_drain_waits_for_the_connections_of_the_node",
                "tests/net/test_speaker_rules.py::test_the_firewall_reloads",
                "tests/net/test_run_endpoints.py::test_address_leaves_an_endpoint_that_is_not_ready",
                "tests/net/test_run_endpoints.py::test_a_udp_flow_follows_the_endpoints",
                "tests/net/test_run_folder.py::test_many_edits", "tests/net/test_run_folder.py::test_services_come_and_go"]
# These measure speed and memory with large inputs. CI runs them with the plain build, and `make test-slow` with the sanitizers.
MEASURING_NET = ["tests/net/test_run_scale.py", "tests/net/test_speaker_scale.py"]
MOST_SERVICES = "tests/net/test_bounds.py::test_services_without_pins"
MEASURING_CLI = "tests/cli/test_growth.py"
# A test of tests/net that has one of these words checks more with the plain build.
PLAIN_CHECK = re.compile("is_sanitizer_build|Seccomp_filters|own_filters")
# These need talosctl, which is a large download, or the package of keepalived. `make test-all` runs them with the sanitizers.
WITH_OTHER_PROGRAMS = ["tests/cli/test_control_plane.py::test_talosctl_takes_the_patch",
                       "tests/cli/test_control_plane.py::test_talos_changes_one_node_at_a_time",
                       "tests/cli/test_control_plane_from.py::test_samples_of_keepalived_are_understood"]
# These two belong to `make test-slow`. The first compiles the program once more, and the second simulates 1,000 nodes.
INSTALLS = "tests/tools/test_packaging.py::test_installs_the_program_and_its_manual_without_cmocka"
CROWDS = ("gossip_gossip_crowd", "heartbeat_detector")


def programs(name: str, *modules: str) -> Suite:
    return background(Suite(name, ["tools/build-cluster", *modules], read_attempt, needs=name, is_build=True))


def waiting_for(needs: str, suite: Suite) -> Suite:
    """Builds run in their order, so the suite also waits for those before `needs`."""
    return dataclasses.replace(suite, needs=needs)


def marked(expression: str, suite: Suite) -> Suite:
    return dataclasses.replace(suite, command=[*suite.command, "-m", expression])


def cluster_suites():
    """On a real control plane. Its programs are built in a quarter of an hour, once for each state of their modules: first those
    that are quickly there (the gossip suites would wait for them, too), and what most tests need. tests/cluster runs with the
    sanitizers."""
    def cluster(name, needs, tests, folder="build", env=()):
        return waiting_for(needs, marked("not portability", pytest(name, " ".join(tests), folder, env, timeout=2400)))

    quick = [path for name, paths in QUICK.items() if name.startswith("cluster-") for path in paths]
    return [programs("build-kube", "memberlist", "gateway-api", "metallb-chart", "kube", "metallb"), programs("build-cluster"),
            *(cluster(name, "build-cluster", ["tests/" + name]) for name in ("nodes", "docs", "image", "deploy")),
            cluster("web", "build-kube", ["tests/web"]), cluster("cluster-asan", "build-kube", ["tests/cluster"], "build-asan", SANITIZER),
            cluster("cluster-plain", "build-kube", quick + ["--deselect=" + test for test in NOT_QUICK])]


def guest_suite():
    """pytest itself runs under Debian's kernel, in an emulated machine. Its plugins would take seconds to load there."""
    suite = pytest("guest", "tests/guest", "build", {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}, 1800)
    return dataclasses.replace(suite, command=["tools/guest.py", *suite.command])


def check_suites():
    checks = [background(Suite(name, ["tools/check-" + name], read_attempt))
              for name in ("layers", "banned", "headers", "format", "sizes", "chart", "python", "types", "shell", "workflows",
                           "page")]
    checks.append(pytest("hooks", "tests/hooks", "build"))
    checks.append(background(Suite("circles", ["tools/check-circles"], read_attempt, needs="build")))
    return on_build("release", "build") + [pytest("crds", "tests/crds", "build"),
                                           pytest("tools", "tests/tools --deselect=" + INSTALLS, "build")] + checks


def needing_plain_build(path: str) -> list[str]:
    """The tests of a file that also run with the plain build, because they measure memory or need its stricter seccomp filter.
    If a helper function has such a check, the result is the whole file. Other tests of tests/net run only with the sanitizers."""
    if any(path in paths for paths in (MEASURING_NET, *QUICK.values())):
        return [path]
    text = (ROOT / path).read_text()
    if not PLAIN_CHECK.search(text):  # parsing all files would take a second
        return []
    nodes = [node for node in ast.parse(text).body if not isinstance(node, ast.ImportFrom) and PLAIN_CHECK.search(ast.unparse(node))]
    tests = [f"{path}::{node.name}" for node in nodes if isinstance(node, ast.FunctionDef) and node.name.startswith("test_")]
    return tests if len(tests) == len(nodes) else [path]


def all_suites():
    """The unit tests with sanitizers come last and run alone. They keep both processors busy by themselves, and beside other suites,
    those with real sockets get too little CPU time for their timeouts."""
    unit, *others, cli = on_build("asan", "build-asan", SANITIZER)
    others.append(dataclasses.replace(cli, command=[*cli.command, "--ignore=" + MEASURING_CLI]))
    waits = "tests/net/test_run_reachability.py"  # for minutes; the simulation runs that code with the sanitizers
    net = [path for path in files_of("net") if path != waits]
    plain = [test for path in net for test in needing_plain_build(path)]
    single = [test for test in QUICK["net-connections"] if test.split("::")[0] not in plain]
    sanitized = [path for path in net if path not in MEASURING_NET]
    return [pytest("bgp", " ".join(files_of("bgp")), "build"), build("asan"),
            marked("not portability", pytest("net-asan", " ".join([*sanitized, "--deselect=" + MOST_SERVICES]), "build-asan", SANITIZER)),
            marked("not portability", pytest("net", " ".join([*plain, *single, MOST_SERVICES, waits]), "build")),
            *check_suites(), *cluster_suites(), *others, background(Suite("tidy", ["tools/check-tidy"], read_attempt, needs="build")),
            pytest("bgp-asan", "tests/bgp/test_hostile.py tests/bgp/test_bird.py", "build-asan", SANITIZER),
            waiting_for("build-kube", pytest("gossip", "tests/gossip", "build")),
            waiting_for("build-kube", pytest("gossip-asan", "tests/gossip", "build-asan", SANITIZER)),
            build("tsan", "src/steellb"), pytest("net-tsan", " ".join(WITH_THREADS), "build-tsan", SANITIZER),
            dataclasses.replace(unit, is_alone=True)]


def slow_suites() -> list[Suite]:
    """Other systems, compilers and versions, which few changes affect, and the long runs: fuzzer, soak, differential test, reboots."""
    def portability(folder: str) -> Suite:
        paths = [path for path in files_of(folder) if "mark.portability" in (ROOT / path).read_text()]
        return waiting_for("build-old", marked("portability", pytest(folder + "-other", " ".join(paths), "build", timeout=3600)))

    fuzz = Suite("fuzz", ["tools/fuzz"], read_counts, 3600, dict(SANITIZER, FUZZ_SECONDS="20"), "build-fuzz", is_alone=True)
    # Each run has new seeds. The last line of the output lists those that fail.
    soak = Suite("soak", ["build/tests/sim/sim", "--seed", str(int(time.time()) * 10000), "--count", "2500", "--jobs", "2", "--keep-going"],
                 read_status, 5400, needs="build", is_alone=True)
    differential = Suite("differential", [PYTHON, "bench/differential.py"], read_attempt, 3600, needs="build-cluster", is_alone=True)
    reboots = Suite("reboots", [PYTHON, "bench/reboots.py", "--products=steellb", "--rounds=2"], read_attempt, 3600, needs="build-cluster",
                    is_alone=True)
    return [Suite("debian-13", ["tools/check-release", "trixie"], read_attempt, 3600),
            programs("build-cluster"), programs("build-old", "kube-1.24", "metallb-0.13", "kine"),
            *map(portability, ("nodes", "cluster", "deploy", "net")),
            waiting_for("build-old", pytest("cluster-kine", " ".join(ON_KINE), "build", {"DATASTORE": "kine"}, 3600)),
            guest_suite(), *on_portable(), pytest("tools-install", INSTALLS, "build"),
            *(Suite(name.replace("_", "-"), ["build/tests/unit/" + name], read_status, needs="build") for name in CROWDS),
            build("asan"), pytest("net-large-asan", " ".join([*MEASURING_NET, MOST_SERVICES]), "build-asan", SANITIZER),
            Suite("unit-long-asan", meson("build-asan", "long"), read_meson, 3600, SANITIZER, "build-asan"),
            pytest("growth-asan", MEASURING_CLI, "build-asan", SANITIZER),
            build("cfi", "src/steellb"), *on_program("cfi", "build-cfi"), build("fuzz"), fuzz, soak, differential, reboots,
            dataclasses.replace(portability("release"), timeout=9000, is_alone=True)]


# The tests with real peers that `make test` runs. They need only the program, the packages of the groups `suites`
# and `peers` in packages.txt, and what conda-forge has.
QUICK = {
    "cluster-controller": ["tests/cluster/test_controller.py"],
    "cluster-speaker": ["tests/cluster/test_speaker.py", "tests/cluster/test_node_watch.py"],
    "cluster-bgp": ["tests/cluster/test_bgp.py"],
    "cluster-together": ["tests/cluster/test_webhooks.py", "tests/cluster/test_placement.py", "tests/cluster/test_several.py"],
    "net-connections": ["tests/net/test_connection_forwarding.py::test_connections_survive_several_moves",
                        "tests/net/test_handoff.py::test_the_node_can_be_switched_off_and_come_back",
                        "tests/net/test_adoption.py::test_connections_survive_two_deaths", "tests/net/test_relay_table.py",
                        "tests/net/test_lost_tunnel.py::test_an_entry_that_outlives_the_tunnel_is_not_claimed"],
    "net-gossip": ["tests/net/test_run_members.py", "tests/net/test_run_handover.py"],
    "net-layer2": ["tests/net/test_run_failover.py", "tests/net/test_run_links.py", "tests/net/test_silent_link.py"],
    "bgp-frr": ["tests/bgp/test_frr.py"],
    "bgp-bfd-bird": ["tests/bgp/test_frr_bfd.py", "tests/bgp/test_bird.py"],
}
NOT_QUICK = ["tests/cluster/test_speaker.py::test_elects_as_metallb", *WITH_MANY_SERVICES]  # tests in those files that need more


def quick_suites():
    """The tests that need only the program begin as soon as it is there, and run while the unit tests are compiled."""
    program = dataclasses.replace(build("release", "src/steellb"), name="build-program", needs="program")
    tests = dataclasses.replace(build("release", "meson-test-prereq"), name="build-tests", needs="build")
    left_out = ["--deselect=" + test for test in NOT_QUICK]
    with_peers = [dataclasses.replace(pytest(name, " ".join(paths + left_out), "build"), needs="program") for name, paths in QUICK.items()]
    *compiled, plan, cli = on_build("release", "build")
    downloads = []
    if os.geteuid() != 0:  # the user namespace has no network, so the tests cannot download these programs themselves
        downloads = [Suite("download", ["tools/build-cluster", "etcd", "kube-1.34"], read_attempt, needs="program", is_build=True)]
        with_peers = [dataclasses.replace(suite, command=["tools/rootless", *suite.command]) for suite in with_peers]
    return [dataclasses.replace(suite, env=dict(suite.env, PREBUILT_ONLY="1"))
            for suite in (*downloads, program, tests, *with_peers, waiting_for("program", plan), waiting_for("program", cli), *compiled)]


def rest_suites():
    """all_suites() without the tests of quick_suites(). With the program of another build, a test is another test."""
    whole = {suite.name for suite in quick_suites()} | {"cluster-plain"}
    quick = {path for paths in QUICK.values() for path in paths}

    def remainder(suite):
        if suite.env.get("STEELLB") != str(ROOT / "build" / "src" / "steellb"):
            return suite
        return dataclasses.replace(suite, command=[word for word in suite.command if word not in quick])

    return [remainder(suite) for suite in all_suites() if suite.name not in whole]


def release_suites() -> list[Suite]:
    """All test the files of one release, and no test is run again if it fails. tests/net runs the static program under its strict
    seccomp filter. The long suites come first."""
    def on_release(name: str, *tests: str, has_peers: bool = True) -> Suite:
        suite = marked("not portability", pytest(name, " ".join(tests), "build", timeout=5400))
        return dataclasses.replace(suite, env=dict(suite.env, STEELLB=str(ROOT / "build-tested" / "src" / "steellb")),
                                   needs="build-tested", has_peers=has_peers, may_retry=False)

    make = Suite("build-tested", ["env", "--chdir=tests", PYTHON, "-m", "lab.tested_release"], read_status, 3600,
                 {"PYTHONPATH": str(ROOT / "tools")}, "build-tested", is_build=True)
    upgrade, install = ["tests/release/test_nodes.py"], ["tests/release/test_install.py", "tests/release/test_rollout.py"]
    return [programs("build-cluster", "kube", "kubectl", "helm-4", "metallb-chart", "krew"), make, on_release("upgrade", *upgrade),
            on_release("net-static", "tests/net"),
            on_release("files", *(path for path in files_of("release") if path not in upgrade + install), has_peers=False),
            on_release("install", *install), on_release("arm64", "tests/arm64", has_peers=False),
            dataclasses.replace(on_release("scale", "tests/scale"), is_alone=True)]


def plugin_suites():
    """One cluster at a time. A failed test is not run again, since that would start its cluster again."""
    program = dataclasses.replace(build("release", "src/steellb"), name="build-program", needs="build")
    plugins = Suite("build-plugins", ["tools/build-cluster", "kube", "kubectl", "metallb-chart", "flannel", "cilium-agent", "kube-router"],
                    read_attempt, 3600, needs="build", is_build=True)
    return [program, plugins, pytest("plugins", "tests/plugins", "build", timeout=3600)]


def coverage_suites():
    """What tools/coverage can count."""
    return on_build("coverage", "build-coverage") + [pytest(name + "-coverage", "tests/" + name, "build-coverage", timeout=3600)
                                                     for name in ("net", "bgp", "gossip", "cluster")]


def timed_files(suite: Suite) -> list[str]:
    """Those of its files that have tests with the marker `timed`."""
    places = [word for word in suite.command if word.startswith("tests/") and "::" not in word and "pytest" in suite.command]
    paths = [path for place in places for path in ([place] if place.endswith(".py") else files_of(place.split("/")[1]))]
    return [path for path in paths if "\n@pytest.mark.timed\n" in (ROOT / path).read_text()]


def timed_last(suites: list[Suite], done: list[Suite]) -> list[Suite]:
    """Moves the tests that assert a duration to the end, and to the plain build. Leaves out those that the suites `done` have run."""
    seen = {path for suite in done for path in timed_files(suite)}
    first, last = [], {}
    for suite in suites:
        paths = timed_files(suite)
        chosen = "(%s) and " % suite.command[-1] if suite.command[-2:-1] == ["-m"] else ""
        first.append(marked(chosen + "not timed", suite) if paths else suite)
        for path in sorted(set(paths) - seen):
            name = path.split("/")[1] + "-timed"
            if name not in last:
                plain = marked(chosen + "timed", pytest(name, "", "build"))
                wrapper = suite.command[:suite.command.index(PYTHON)]
                last[name] = dataclasses.replace(plain, command=wrapper + plain.command, env=suite.env | plain.env, is_timed=True,
                                                 has_peers=suite.has_peers, may_retry=suite.may_retry)
            last[name].command.append(path)
        seen.update(paths)
    return first + list(last.values())


def parts_of(suite: Suite) -> list[tuple[str, Suite]]:
    """A suite for each of its files, with the path of that file. The list is empty if the files must run together."""
    places = [word for word in suite.command if word.startswith("tests/")]
    if not suite.has_peers or any(place.split("/")[1] not in BY_FILE for place in places):
        return []
    tests: dict[str, list[str]] = {}
    for place in places:
        for test in [place] if ".py" in place else files_of(place.split("/")[1]):
            tests.setdefault(test.split("::")[0], []).append(test)
    options = [word for word in suite.command if word not in places]
    return [(path, dataclasses.replace(suite, name=suite.name + "." + pathlib.Path(path).stem.removeprefix("test_"),
                                       command=options + chosen, is_part=True)) for path, chosen in tests.items()]


def by_file(suites: list[Suite]) -> list[Suite]:
    """Splits the suites into their files. Whole suites come first and then the longest files, so that all end at about the same time."""
    long = ["tests/%s/test_%s.py" % tuple(name.split("/")) for name in LONG_FILES]
    parts = sorted((part for suite in suites for part in parts_of(suite)),
                   key=lambda part: (part[0] not in long, -(ROOT / part[0]).stat().st_size))
    jobs = [suite for suite in suites if not parts_of(suite)] + [suite for _, suite in parts]
    return sorted(jobs, key=lambda suite: (suite.is_timed, suite.is_alone))


LISTS = {"check": check_suites, "test": quick_suites, "all": all_suites, "rest": rest_suites, "slow": slow_suites,
         "release": release_suites, "plugins": plugin_suites, "coverage": coverage_suites}
