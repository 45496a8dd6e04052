# SPDX-License-Identifier: Apache-2.0
"""The state directory of `steellb run`: a Service keeps its IP in every restart, and `steellb pin` saves the IPs in use."""
import json
import os
import pathlib
import pwd
import re
import shutil
import signal
import subprocess

import pytest

from lab import lan
from lab.folder import GOSSIP_KEY, PATIENCE, Folder, Process, binary, endpoints, l2_advertisement, node, plan, pool, service, steellb
from lab.netns import STATE_DIRECTORY, until

FIRST, SECOND, THIRD = "198.18.0.10", "198.18.0.11", "198.18.0.12"
AT = {"oak": "198.18.0.101", "elm": "198.18.0.102"}
KEPT = {"web": [FIRST], "api": [SECOND]}  # a process without state assigns them the other way round
NOT_SAVED, NOT_READ = "the assigned IPs cannot be saved", "the saved IPs cannot be read"

pytestmark = pytest.mark.plain


def addresses(status):
    return {s["name"]: s["addresses"] for s in status["services"]}


class Site:
    def __init__(self, net):
        self.net, self.folder = net, Folder(net.folder + "/manifests")
        self.folder.put("cluster.yaml", pool("home", "198.18.0.10-198.18.0.19", "2001:db8::a:10/124"), l2_advertisement(), *map(node, AT))
        lan.build_lan(net, AT)
        for name, ip in AT.items():
            lan.address(net, name, "eth0", ip + "/24")

    def put(self, name, *families, **spec):
        """The only endpoint is on elm, so that node announces the IP."""
        self.folder.put(f"{name}.yaml", service(name, *families, externalTrafficPolicy="Local", **spec), endpoints(name, ["elm"]))

    def start(self, *args, folder=None, **options):
        return Process(self.net, "oak", folder or self.folder.path, *args, **options).ready()

    def join(self, *names):
        started = [Process(self.net, name, self.folder.path, "--peers=" + ",".join(AT.values()), GOSSIP_KEY) for name in names]
        return [process.ready() for process in started]

    def add(self, name, *processes, **spec):
        self.put(name, **spec)
        for process in processes:
            process.until_status(lambda s: name in addresses(s))

    def with_history(self, *args, **options):
        """A process that got `api` after `web`."""
        self.put("web")
        oak = self.start(*args, **options)
        self.add("api", oak)
        assert addresses(oak.status()) == KEPT
        return oak

    def pin(self, *args):
        return steellb("pin", "-f", self.folder.path, *args)

    def pinned(self):
        return {name: s["addresses"] for name, s in plan(self.folder).items()}


@pytest.fixture(name="site")
def make_site(net):
    return Site(net)


def state_file(name="oak", root=STATE_DIRECTORY):
    (path,) = pathlib.Path(root).glob(f"*-{name}/ips.json")
    return path


def until_agreed(processes, want):
    for process in processes:
        process.until_status(lambda s: sum(m["alive"] for m in s["members"]) == len(processes) and addresses(s) == want)


def errors(process):
    return [line for line in process.log().splitlines() if " error " in line]


def read_only(path):
    """A prefix for a process that cannot write below the path. `ip netns exec` gives it a mount namespace of its own."""
    return "sh", "-ec", 'mount --bind "$0" "$0"; mount -o remount,bind,ro "$0"; exec "$@"', path


# --- one node ---


@pytest.mark.parametrize("end", ["stop", "kill"])
def test_restart(site, end):
    getattr(site.with_history(), end)()
    site.put("aaa")
    oak = site.start()
    assert addresses(oak.status()) == {**KEPT, "aaa": [THIRD]} and not errors(oak)
    assert sorted(os.listdir(site.folder.path)) == ["aaa.yaml", "api.yaml", "cluster.yaml", "web.yaml"]


def test_dual_stack_and_several_addresses(site):
    site.put("web", "IPv4", "IPv6", annotations={"steellb.io/addresses": "2"})
    oak = site.start()
    site.put("api", "IPv6", "IPv4")
    oak.until_status(lambda s: "api" in addresses(s))
    before = addresses(oak.status())
    assert before["web"][0] == FIRST and len({ip for ips in before.values() for ip in ips}) == 6
    oak.stop()
    assert addresses(site.start().status()) == before


def test_invalid_manifests_do_not_erase_the_state(site):
    site.with_history().stop()
    site.folder.write("broken.yaml", "a: [")
    site.start().stop()
    site.folder.remove("broken.yaml")
    assert addresses(site.start().status()) == KEPT


def take_away(site, *names):
    """Returns a function that brings one of the files back."""
    for name in names:
        os.rename(site.folder.of(f"{name}.yaml"), f"{site.net.folder}/{name}")
    return lambda name: os.rename(f"{site.net.folder}/{name}", site.folder.of(f"{name}.yaml"))


@pytest.mark.parametrize("late", ["cluster", "cluster api web", "api web cluster"])
@pytest.mark.parametrize("is_running", [True, False])
def test_files_that_are_late(site, late, is_running):
    site.with_history().stop()
    bring = take_away(site, *late.split())
    site.start().stop()
    oak = site.start()
    if not is_running:
        oak.stop()
    for name in late.split():
        bring(name)
        if is_running and name != "cluster":
            oak.until_status(lambda s, name=name: name in addresses(s))
    (oak if is_running else site.start()).until_status(lambda s: addresses(s) == KEPT)
    until(lambda: "absent" not in state_file().read_text(), PATIENCE)
    assert '"new"' not in json.dumps(json.loads(state_file().read_text())["services"]["default/web"])


@pytest.mark.parametrize("restarts", [False, True])
def test_the_pool_is_missing_for_a_while(site, restarts):
    oak = site.with_history()
    bring = take_away(site, "cluster")
    oak.until_status(lambda s: addresses(s) == {"api": [], "web": []})
    if restarts:
        oak.stop()
        oak = site.start()
    bring("cluster")
    oak.until_status(lambda s: all(addresses(s).values()))
    assert addresses(oak.status()) == KEPT
    oak.stop()
    assert "absent" not in state_file().read_text()


@pytest.mark.parametrize("restarts", [False, True])
def test_services_are_missing_for_a_while(site, restarts):
    oak = site.with_history()
    bring = take_away(site, "api", "web")
    oak.until_status(lambda s: not s["services"])
    if restarts:
        oak.stop()
        oak = site.start()
    site.add("aaa", oak)
    bring("api")
    oak.until_status(lambda s: "api" in addresses(s))
    bring("web")
    oak.until_status(lambda s: "web" in addresses(s))
    assert addresses(oak.status()) == {**KEPT, "aaa": [THIRD]}


def test_one_edit_replaces_a_service(site):
    oak = site.with_history()
    site.folder.put("web.yaml", service("aaa"))
    oak.until_status(lambda s: "aaa" in addresses(s))
    site.folder.put("zzz.yaml", service("web"))
    oak.until_status(lambda s: "web" in addresses(s))
    assert addresses(oak.status()) == {**KEPT, "aaa": [THIRD]}


def test_a_refused_request_stays_refused_if_the_files_are_late(site):
    oak = site.with_history()
    site.add("aaa", oak, loadBalancerIP=FIRST)
    oak.stop()
    late = ("cluster", "aaa", "api", "web")
    bring = take_away(site, *late)
    site.start().stop()
    for name in late:
        bring(name)
    assert addresses(site.start().status()) == {**KEPT, "aaa": []}


@pytest.mark.parametrize("how", ["request", "full pool"])
def test_an_absent_service_blocks_no_ip(site, how):
    site.folder.put("cluster.yaml", pool("home", f"{FIRST}-{THIRD}"), l2_advertisement(), *map(node, AT))
    site.with_history().stop()
    bring = take_away(site, "web")
    oak = site.start()
    site.add("aaa", oak)
    site.add("zzz", oak, **({"loadBalancerIP": FIRST} if how == "request" else {}))
    want = {"api": [SECOND], "aaa": [THIRD], "zzz": [FIRST]}
    assert addresses(oak.status()) == want
    oak.stop()
    bring("web")
    assert addresses(site.start().status()) == {**want, "web": []}


def test_absent_services_do_not_pile_up(site):
    for generation, absent in enumerate((0, 256, 256)):
        site.folder.put("cluster.yaml", pool("home", "198.18.4.0/22"), *(service(f"s{generation}-{i}") for i in range(300)))
        site.start().stop()
        assert len(json.loads(state_file().read_text()).get("absent", ())) == absent


def test_an_unchanged_state_is_not_written(site):
    site.with_history().stop()
    before = state_file().stat()
    site.start().stop()
    assert (state_file().stat().st_ino, state_file().stat().st_mtime_ns) == (before.st_ino, before.st_mtime_ns)


def test_other_paths_of_the_same_manifests(site):
    """Some tools deliver each version in a new directory, and change a symbolic link."""
    link = pathlib.Path(site.net.folder, "current")
    link.symlink_to(site.folder.path)
    site.with_history(folder=str(link)).stop()
    link.unlink()
    link.symlink_to(shutil.copytree(site.folder.path, site.net.folder + "/next"))
    for path in (f"{link}/", site.net.folder + "/next"):
        oak = site.start(folder=path)
        assert addresses(oak.status()) == KEPT
        oak.stop()


def test_a_link_replaces_the_first_path(site):
    site.with_history().stop()
    link = pathlib.Path(site.net.folder, "current")
    for target in (site.folder.path, shutil.copytree(site.folder.path, site.net.folder + "/next")):
        link.symlink_to(target)
        oak = site.start(folder=str(link))
        assert addresses(oak.status()) == KEPT
        oak.stop()
        link.unlink()


def test_a_relative_path_below_a_link(site):
    link = pathlib.Path(site.net.folder, "current")
    link.symlink_to(site.folder.path)
    there = {"folder": ".", "prefix": ("sh", "-ec", 'cd "$0"; export PWD; exec "$@"', str(link))}
    site.with_history(**there).stop()
    link.unlink()
    link.symlink_to(shutil.copytree(site.folder.path, site.net.folder + "/next"))
    assert addresses(site.start(**there).status()) == KEPT


def test_two_processes_of_one_node(site):
    other = Folder(site.net.folder + "/other")
    other.put("all.yaml", pool("home", "198.18.0.20/30"), service("web"))
    site.with_history().stop()
    site.start(folder=other.path).stop()
    assert addresses(site.start().status()) == KEPT


@pytest.mark.parametrize("name", ["aaa", "zzz", "api"])
@pytest.mark.parametrize("how", ["request", "pin"])
def test_the_manifests_win(site, how, name):
    site.with_history().stop()
    site.put(name, **({"loadBalancerIP": FIRST} if how == "request" else {}))
    if how == "pin":
        site.folder.put("pins.yaml", {"apiVersion": "v1", "kind": "Service", "status": {"loadBalancer": {"ingress": [{"ip": FIRST}]}},
                                      "metadata": {"name": name, "namespace": "default", "annotations": {"steellb.io/pinned": "true"}}})
    assert addresses(site.start().status()) == {"api": [SECOND], name: [FIRST], "web": [SECOND if name == "api" else THIRD]}


def test_a_new_request_goes_before_a_new_service(site):
    oak = site.with_history()
    site.folder.put("both.yaml", service("aaa"), service("zzz", loadBalancerIP=THIRD))
    oak.until_status(lambda s: "zzz" in addresses(s))
    assert addresses(oak.status()) == {**KEPT, "zzz": [THIRD], "aaa": ["198.18.0.13"]}


def test_a_new_request_takes_no_requested_ip(site):
    site.put("web", loadBalancerIP=FIRST)
    site.start().stop()
    site.put("api", loadBalancerIP=FIRST)
    assert addresses(site.start().status()) == {"web": [FIRST], "api": []}


@pytest.mark.parametrize("is_running", [True, False], ids=["running", "stopped"])
def test_a_request_outside_all_pools_takes_no_ip_away(site, is_running):
    oak = site.with_history()
    if not is_running:
        oak.stop()
    site.put("api", loadBalancerIP="198.18.0.1")
    if is_running:
        oak.until_status(lambda s: any("198.18.0.1" in entry.get("failedRequest", "") for entry in s["services"]))
        assert addresses(oak.status()) == KEPT
        oak.stop()
    oak = site.start()
    assert addresses(oak.status()) == KEPT
    oak.until_log("so it keeps its IP")
    site.put("api", loadBalancerIP=THIRD)
    oak.until_status(lambda s: addresses(s) == {**KEPT, "api": [THIRD]})


def test_a_refused_request_stays_refused(site):
    oak = site.with_history()
    site.add("aaa", oak, loadBalancerIP=FIRST)
    oak.stop()
    assert addresses(site.start().status()) == {**KEPT, "aaa": []}


# --- directories, files and users ---


@pytest.mark.parametrize("damage", [lambda _: b"", lambda good: good[:len(good) // 2], lambda good: bytes(len(good)),
                                    lambda good: good.replace(FIRST.encode(), b"198.18.0"),
                                    lambda good: good.replace(b'"version": 1', b'"version": 2')],
                         ids=["empty", "half", "zeros", "no IP", "later version"])
def test_a_damaged_file(site, damage):
    site.with_history().stop()
    state_file().write_bytes(damage(state_file().read_bytes()))
    refused = site.pin()
    assert refused.returncode == 1 and str(state_file()) in refused.stderr and not os.path.exists(site.folder.of("pins.yaml"))
    oak = site.start()
    site.add("aaa", oak)
    before = addresses(oak.status())
    (message,) = errors(oak)
    assert NOT_READ in message and str(state_file()) in message
    oak.stop()
    oak = site.start()
    assert addresses(oak.status()) == before and not errors(oak)


@pytest.mark.parametrize("has_state", [False, True])
def test_a_read_only_directory(site, has_state):
    if has_state:
        site.with_history().stop()
    site.put("web")
    oak = site.start(prefix=read_only(STATE_DIRECTORY))
    for name in ("api", "aaa", "aab"):
        site.add(name, oak)
    assert addresses(oak.status())["web"] == [FIRST]
    (message,) = errors(oak)
    assert NOT_SAVED in message and "Read-only file system" in message and STATE_DIRECTORY in message
    oak.stop()


def test_requested_ips_need_no_directory(site):
    """This is how the control-plane VIP runs."""
    site.put("web", loadBalancerIP=SECOND)
    oak = site.start(prefix=read_only(STATE_DIRECTORY))
    assert addresses(oak.status()) == {"web": [SECOND]}
    oak.stop()
    assert not errors(oak) and " warn " not in oak.log()


def test_a_failed_write_is_repeated(site):
    oak = site.with_history()
    obstacle = state_file().with_name(".ips.json.new")
    obstacle.mkdir()
    site.add("aaa", oak)
    oak.until_log(NOT_SAVED)
    assert sorted(json.loads(state_file().read_text())["services"]) == ["default/api", "default/web"]
    obstacle.rmdir()
    oak.until_log("the assigned IPs are saved again")
    assert "default/aaa" in json.loads(state_file().read_text())["services"] and len(errors(oak)) == 1


@pytest.fixture(name="nobody")
def find_nobody(site):
    """The ID of a user who can read the manifests."""
    uid = pwd.getpwnam("nobody").pw_uid
    try:
        os.chown(site.net.folder, uid, -1)
    except OSError:
        pytest.skip("not applicable: a user namespace has only one user")
    os.chmod(site.net.folder, 0o777)
    return uid


def test_an_ordinary_user(site, nobody):
    prefix = ("setpriv", f"--reuid={nobody}", f"--regid={nobody}", "--clear-groups", "--inh-caps=+net_raw", "--ambient-caps=+net_raw",
              "env", "-u", "STATE_DIRECTORY", f"HOME={site.net.folder}")
    if subprocess.run([*prefix, binary(), "version"], capture_output=True, check=False).returncode != 0:
        pytest.skip("not applicable: only root can run this program")
    site.with_history(prefix=prefix).stop()
    assert state_file(root=site.net.folder + "/.local/state/steellb").stat().st_uid == nobody
    assert addresses(site.start(prefix=prefix).status()) == KEPT


def test_the_user_changes(site, nobody):
    root = site.net.folder + "/var/lib/steellb"
    site.with_history(f"--state-dir={root}").stop()
    for name, args, uid in (("aaa", ["--user=nobody"], nobody), ("aab", [], 0)):
        oak = site.start(f"--state-dir={root}", *args)
        site.add(name, oak)
        assert KEPT.items() <= addresses(oak.status()).items() and not errors(oak)
        assert state_file(root=root).stat().st_uid == uid
        oak.stop()


def test_another_user_can_read_the_state_whatever_the_umask(site):
    root = site.net.folder + "/var/lib/steellb"
    site.with_history(f"--state-dir={root}", prefix=("sh", "-c", 'umask 077; exec "$@"', "-")).stop()
    path = state_file(root=root)
    assert [each.stat().st_mode & 0o777 for each in (path, path.parent, path.parent.parent)] == [0o644, 0o755, 0o755]


# --- steellb pin ---


@pytest.mark.parametrize("is_running", [True, False])
def test_pin_saves_the_ips_in_use(site, is_running):
    oak = site.with_history()
    if not is_running:
        oak.stop()
    assert site.pin().stdout == "2 Services pinned\n"
    assert site.pinned() == KEPT


@pytest.mark.parametrize("end", ["stop", "kill"])
def test_pin_reads_the_state_if_the_given_socket_is_dead(site, end):
    oak = site.with_history()
    getattr(oak, end)()
    assert site.pin("--control-socket", oak.socket_path, "--state-dir", STATE_DIRECTORY).stdout == "2 Services pinned\n"
    assert site.pinned() == KEPT


def test_pin_asks_a_process_without_state(site):
    oak = site.with_history(prefix=read_only(STATE_DIRECTORY))
    assert site.pin("--control-socket", oak.socket_path + "x").returncode == 1
    assert site.pin("--control-socket", oak.socket_path).stdout == "2 Services pinned\n"
    assert site.pinned() == KEPT


def test_pin_warns_that_the_state_may_be_outdated(site):
    oak = site.with_history()
    assert site.pin("--control-socket", oak.socket_path).stderr == ""
    oak.stop()
    assert "the IPs come from the state that this machine has saved" in site.pin().stderr


def test_pin_invents_no_ip_that_another_node_may_have_assigned(site):
    site.with_history().stop()
    site.put("aaa")
    refused = site.pin()
    assert refused.returncode == 1 and "default/aaa" in refused.stderr and not os.path.exists(site.folder.of("pins.yaml"))
    site.folder.put("cluster.yaml", pool("home", "198.18.0.10-198.18.0.19"), l2_advertisement(), node("oak"))
    alone = site.pin()
    assert (alone.stdout, alone.stderr) == ("3 Services pinned\nThe IPs of default/aaa are newly assigned, and not yet in use.\n", "")


# --- several nodes ---


def test_all_nodes_are_killed(site):
    site.put("web")
    both = site.join("oak", "elm")
    site.add("api", *both)
    until_agreed(both, KEPT)
    for process in both:
        process.kill()
    until_agreed(site.join("oak", "elm"), KEPT)


@pytest.mark.parametrize("first, second", [("web", "api"), ("api", "web")])
@pytest.mark.parametrize("when", ["later", "together", "together, without state"])
def test_a_node_returns_with_old_state(site, when, first, second):
    site.put(first)
    oak, elm = both = site.join("oak", "elm")
    site.add(second, *both)
    until_agreed(both, {first: [FIRST], second: [SECOND]})
    elm.stop()
    for name in (first, second):
        site.folder.remove(f"{name}.yaml")
    oak.until_status(lambda s: not s["services"])
    site.add(second, oak, loadBalancerIP=FIRST)
    site.add(first, oak, loadBalancerIP=SECOND)
    for name in (first, second):
        site.put(name)
    until(lambda: not json.loads(state_file().read_text())["requests"], PATIENCE, "only the state has the swapped IPs")
    want = {second: [FIRST], first: [SECOND]}
    assert addresses(oak.status()) == want
    if "without state" in when:
        state_file("elm").unlink()
    if when == "later":
        (elm,) = site.join("elm")
    else:
        oak.kill()
        elm, oak = site.join("elm", "oak")
    until_agreed([oak, elm], want)
    elm.until_log("announcing", first, SECOND)
    assert "address of a service changed" not in oak.log()
    if when == "later":  # a node that finds no peer at its start cannot know better
        assert not [line for line in elm.log().splitlines() if "announcing" in line and first in line and FIRST in line]
    until(lambda: json.loads(state_file("elm").read_text())["services"] == json.loads(state_file().read_text())["services"], PATIENCE)


def test_the_files_of_all_nodes_are_late(site):
    site.put("web")
    both = site.join("oak", "elm")
    site.add("api", *both)
    for process in both:
        process.stop()
    bring = take_away(site, "api", "web")
    both = site.join("oak", "elm")
    until_agreed(both, {})
    bring("api")
    until_agreed(both, {"api": [SECOND]})
    bring("web")
    until_agreed(both, KEPT)
    assert not any("address of a service changed" in process.log() for process in both)


@pytest.mark.parametrize("name", AT)
def test_the_pool_of_one_node_is_missing_for_a_while(site, name):
    site.put("web")
    folders = {each: shutil.copytree(site.folder.path, f"{site.net.folder}/of-{each}") for each in AT}
    both = {each: Process(site.net, each, folders[each], "--peers=" + ",".join(AT.values()), GOSSIP_KEY) for each in AT}
    until_agreed([process.ready() for process in both.values()], {"web": [FIRST]})
    for path in folders.values():
        Folder(path).put("api.yaml", service("api"))
    until_agreed(both.values(), KEPT)
    own = Folder(folders[name])
    own.put("cluster.yaml", *map(node, AT))
    both[name].until_status(lambda s: addresses(s) == {"api": [], "web": []})
    own.write("cluster.yaml", site.folder.read("cluster.yaml"))
    both[name].until_status(lambda s: all(addresses(s).values()))
    assert all(addresses(process.status()) == KEPT for process in both.values())
    assert not any("address of a service changed" in process.log() for process in both.values())


@pytest.mark.parametrize("name", AT)
def test_a_service_of_one_node_is_missing_for_a_while(site, name):
    site.put("api")
    site.put("web")
    folders = {each: Folder(shutil.copytree(site.folder.path, f"{site.net.folder}/of-{each}")) for each in AT}
    both = {each: Process(site.net, each, folders[each].path, "--peers=" + ",".join(AT.values()), GOSSIP_KEY) for each in AT}
    until_agreed([process.ready() for process in both.values()], {"api": [FIRST], "web": [SECOND]})
    for folder in folders.values():
        folder.remove("api.yaml")
    until_agreed(both.values(), {"web": [SECOND]})
    folders[name].remove("web.yaml")
    both[name].until_status(lambda s: not s["services"])
    folders[name].write("web.yaml", site.folder.read("web.yaml"))
    both[name].until_status(lambda s: s["services"])
    assert all(addresses(process.status()) == {"web": [SECOND]} for process in both.values())
    assert not any("address of a service changed" in process.log() for process in both.values())


def test_nodes_agree_again_once_they_have_the_same_pins(site):
    site.put("web")
    site.put("api")
    other = Folder(shutil.copytree(site.folder.path, site.net.folder + "/other"))
    trial = Process(site.net, "elm", other.path, "--state-dir", site.net.folder + "/trial").ready()
    trial.until_status(lambda s: len(addresses(s)) == 2)
    trial.stop()
    assert steellb("pin", "-f", other.path, "--state-dir", site.net.folder + "/trial").returncode == 0
    site.folder.remove("api.yaml")
    (oak,) = site.join("oak")
    site.add("api", oak)
    elm = Process(site.net, "elm", other.path, "--peers=" + ",".join(AT.values()), GOSSIP_KEY).ready()
    elm.until_status(lambda s: addresses(s) == {"api": [FIRST], "web": [SECOND]})
    assert site.pin("--control-socket", oak.socket_path).returncode == 0
    other.write("pins.yaml", site.folder.read("pins.yaml"))
    until_agreed([oak, elm], KEPT)


def test_a_returning_node_reserves_nothing_that_its_peer_has_freed(site):
    site.put("web")
    both = site.join("oak", "elm")
    site.add("api", *both, loadBalancerIP=SECOND)
    for process in both:
        process.stop()
    site.folder.remove("web.yaml")
    state_file().unlink()
    (oak,) = site.join("oak")
    oak.until_status(lambda s: "web" not in addresses(s) and s["upSeconds"] > 2)
    (elm,) = site.join("elm")
    until_agreed([oak, elm], {"api": [SECOND]})
    until(lambda: "absent" not in state_file("elm").read_text(), PATIENCE)
    site.add("aaa", oak, elm)
    assert addresses(oak.status())["aaa"] == addresses(elm.status())["aaa"] == [FIRST]


def test_a_returning_node_reserves_what_its_peer_has_reserved(site):
    site.put("web")
    oak, elm = site.join("oak", "elm")
    elm.stop()
    site.add("api", oak)
    site.folder.remove("api.yaml")
    oak.until_status(lambda s: "api" not in addresses(s) and s["upSeconds"] > 2)
    (elm,) = site.join("elm")
    until(lambda: "absent" in state_file("elm").read_text(), PATIENCE)
    site.add("aaa", oak, elm)
    assert addresses(oak.status())["aaa"] == addresses(elm.status())["aaa"] == [THIRD]


def test_a_node_with_old_state_starts_first(site):
    """Its IPs are in use by then, so they stay."""
    site.with_history().stop()
    (elm,) = site.join("elm")
    elm.until_status(lambda s: s["upSeconds"] > 2)
    (oak,) = site.join("oak")
    until_agreed([oak, elm], {"api": [FIRST], "web": [SECOND]})
    oak.until_log("warn", "address of a service changed", "default/web")


def ever_announced(process):
    """A node can finish its first plan before it has joined, but announces nothing until then."""
    for name in KEPT:
        process.until_log("event=serviceAnnounced", f"service=default/{name} ")
    found = set(re.findall(r"event=serviceAnnounced service=default/(\w+) protocol=layer2 ip=(\S+)", process.log()))
    return {name: sorted(ip for each, ip in found if each == name) for name in KEPT}


def test_a_node_without_state_joins_one_that_is_still_reading(site):
    site.with_history().stop()
    small = shutil.copytree(site.folder.path, site.net.folder + "/small")
    site.folder.write("large.yaml", "".join(f"---\n{{apiVersion: v1, kind: Event, metadata: {{name: e{i}}}}}\n" for i in range(100000)))
    gossip = ("--peers=" + ",".join(AT.values()), GOSSIP_KEY)
    oak = Process(site.net, "oak", site.folder.path, *gossip)
    oak.until_log("steellb starting")
    elm = Process(site.net, "elm", small, *gossip).ready()
    until_agreed([oak.ready(), elm], KEPT)
    assert ever_announced(elm) == KEPT, elm.log()


@pytest.mark.timed
def test_a_node_without_state_joins_while_it_applies_its_first_plan(site):
    """Its further Services only make that take longer. Their pool does not exist. After 2 s without a peer, it would start alone."""
    site.put("web")
    (oak,) = site.join("oak")
    site.add("api", oak)
    own = Folder(shutil.copytree(site.folder.path, site.net.folder + "/own"))
    own.put("many.yaml", *(service(f"z{i}", annotations={"metallb.io/address-pool": "none"}) for i in range(4000)))
    oak.signal(signal.SIGSTOP)
    try:
        elm = Process(site.net, "elm", own.path, "--peers=" + ",".join(AT.values()), GOSSIP_KEY)
        until(lambda: "default/api" in elm.log(), PATIENCE, "the first plan", step=0.001)
    finally:
        oak.signal(signal.SIGCONT)
    elm.until_status(lambda s: all(addresses(s).get(name) == ips for name, ips in KEPT.items()))
    assert ever_announced(elm) == KEPT


def test_a_node_with_invalid_manifests_imposes_nothing(site):
    site.put("web")
    (oak,) = site.join("oak")
    site.add("api", oak)
    oak.stop()
    site.folder.write("broken.yaml", "a: [")
    oak = site.join("oak")[0]
    mended = shutil.copytree(site.folder.path, site.net.folder + "/mended", ignore=lambda *_: ["broken.yaml"])
    elm = Process(site.net, "elm", mended, "--peers=" + ",".join(AT.values()), GOSSIP_KEY).ready()
    elm.until_log("announcing", "default/web")
    elm.until_status(lambda s: s["upSeconds"] > 2)  # nodes that start within 2 s count as starting together
    site.folder.remove("broken.yaml")
    assert oak.until_status(lambda s: "services" in s and addresses(s)) == addresses(elm.status())
    until_agreed([oak, elm], {"api": [FIRST], "web": [SECOND]})
