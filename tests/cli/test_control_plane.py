# SPDX-License-Identifier: Apache-2.0
"""`steellb control-plane`: the generated files and the error messages."""
import os
import re
import stat
import subprocess

import pytest
import yaml

from lab.programs import folder_or_skip

NODES = "--nodes=cp1=192.0.2.1,cp2=192.0.2.2,cp3=192.0.2.3"
BOTH = "--nodes=cp1=192.0.2.1,cp1=2001:db8::1,cp2=192.0.2.2,cp2=2001:db8::2"
POD, MANIFESTS, SECRET = "manifests/steellb-control-plane.yaml", "steellb/control-plane.yaml", "steellb/secret"


@pytest.fixture
def make(steellb, tmp_path):
    """make("192.0.2.10", ...): runs it with --write, and returns the objects of all files by kind."""
    def run(*args):
        result = steellb("control-plane", *args, f"--write={tmp_path}")
        assert (result.status, result.err) == (0, "")
        found = {}
        for path in (POD, MANIFESTS):
            for document in yaml.safe_load_all((tmp_path / path).read_text()) if (tmp_path / path).exists() else ():
                found.setdefault(document["kind"], []).append(document)
        return found
    return run


def only(items):
    assert len(items) == 1
    return items[0]


def arguments(made):
    return dict(a.lstrip("-").split("=", 1) for a in only(only(made["Pod"])["spec"]["containers"])["args"] if "=" in a)


def test_the_folder_is_a_configuration(make, steellb, tmp_path):
    made = make("192.0.2.10", NODES)
    checked = steellb("check", "-f", tmp_path / "steellb")
    assert (checked.status, checked.err) == (0, "") and checked.out.endswith("\nno faults\n")
    planned = steellb("plan", "-f", tmp_path / "steellb", "-o", "json").json
    service = only(planned["services"])
    assert service["name"] == "control-plane" and "192.0.2.10" in str(service)
    assert [n["metadata"]["name"] for n in made["Node"]] == ["cp1", "cp2", "cp3"]


def test_objects(make):
    made = make("192.0.2.10", NODES)
    service, slice_ = only(made["Service"]), only(made["EndpointSlice"])
    assert service["spec"]["loadBalancerIP"] == "192.0.2.10"
    assert service["spec"]["externalTrafficPolicy"] == "Local"
    assert service["metadata"]["annotations"] == {"steellb.io/probe": "https:6443/readyz", "steellb.io/probe-interval": "1s"}
    assert [(e["nodeName"], e["addresses"], e["conditions"]) for e in slice_["endpoints"]] == [
        (f"cp{i}", [f"192.0.2.{i}"], {"ready": True}) for i in (1, 2, 3)]
    assert [p["port"] for p in service["spec"]["ports"]] == [p["port"] for p in slice_["ports"]] == [6443]
    assert only(made["IPAddressPool"])["spec"]["addresses"] == ["192.0.2.10/32"]
    assert "interfaces" not in only(made["L2Advertisement"])["spec"]
    assert "BGPPeer" not in made


def test_pod(make, tmp_path):
    pod = only(make("192.0.2.10", NODES, "--image=registry.example/steellb:1", "--fast-detect=50msx3")["Pod"])
    assert pod["spec"]["hostNetwork"] is True
    assert pod["spec"]["securityContext"]["seLinuxOptions"] == {"type": "spc_t"}
    container = only(pod["spec"]["containers"])
    assert container["image"] == "registry.example/steellb:1"
    assert container["args"] == [
        "run", f"--file={tmp_path}/steellb", "--node-name=$(NODE_NAME)", "--control-socket=/run/steellb/control-plane.sock",
        f"--secret-file={tmp_path}/steellb/secret", "--peers=192.0.2.1:7956,192.0.2.2:7956,192.0.2.3:7956", "--fast-detect=50msx3",
        "--forward=local", "--respawn"]
    assert container["securityContext"]["capabilities"] == {"drop": ["ALL"], "add": ["NET_ADMIN", "NET_RAW", "SYS_NICE"]}
    assert set(container["resources"]["requests"]) == {"cpu", "memory"}  # else the kubelet starves it beside busy API servers
    assert {m["mountPath"] for m in container["volumeMounts"]} == {f"{tmp_path}/steellb", "/run/steellb"}


def test_options(make):
    made = make("192.0.2.10", NODES, "--all", "--port=6443,9345", "--probe=https:9345/ping", "--probe-interval=200ms",
                "--gossip-port=8000", "--interface=eth0", "--interface=eth1")
    assert arguments(made)["forward"] == "all"
    assert arguments(made)["peers"].startswith("192.0.2.1:8000,")
    assert only(made["L2Advertisement"])["spec"]["interfaces"] == ["eth0", "eth1"]
    service, slice_ = only(made["Service"]), only(made["EndpointSlice"])
    assert service["metadata"]["annotations"] == {"steellb.io/probe": "https:9345/ping", "steellb.io/probe-interval": "200ms"}
    assert [(p["name"], p["port"]) for p in service["spec"]["ports"]] == [("https", 6443), ("port-9345", 9345)]
    assert slice_["ports"] == service["spec"]["ports"]


@pytest.mark.parametrize("more, kinds", [((), {"BGPPeer", "BGPAdvertisement"}),
                                         (("--interface=eth0",), {"BGPPeer", "BGPAdvertisement", "L2Advertisement"})])
def test_bgp(make, steellb, tmp_path, more, kinds):
    made = make("192.0.2.10", NODES, "--bgp-peer=64513@192.0.2.254", "--bgp-peer=4200000001@2001:db8::fe", "--local-as=64512", *more)
    assert {k for k in made if k.startswith("BGP") or k == "L2Advertisement"} == kinds
    assert [p["spec"] for p in made["BGPPeer"]] == [
        {"myASN": 64512, "peerASN": 64513, "peerAddress": "192.0.2.254"},
        {"myASN": 64512, "peerASN": 4200000001, "peerAddress": "2001:db8::fe"}]
    assert steellb("check", "-f", tmp_path / "steellb").status == 0


def test_dual_stack(make, steellb, tmp_path):
    made = make("192.0.2.10,2001:db8::10", BOTH)
    service = only(made["Service"])
    assert service["metadata"]["annotations"]["metallb.io/loadBalancerIPs"] == "192.0.2.10,2001:db8::10"
    assert "loadBalancerIP" not in service["spec"]
    assert {s["addressType"]: [a for e in s["endpoints"] for a in e["addresses"]] for s in made["EndpointSlice"]} == {
        "IPv4": ["192.0.2.1", "192.0.2.2"], "IPv6": ["2001:db8::1", "2001:db8::2"]}
    assert arguments(made)["peers"] == "192.0.2.1:7956,192.0.2.2:7956"
    assert steellb("check", "-f", tmp_path / "steellb").status == 0
    planned = str(steellb("plan", "-f", tmp_path / "steellb", "-o", "json").json)
    assert "192.0.2.10" in planned and "2001:db8::10" in planned


def test_ipv6(make, steellb, tmp_path):
    made = make("2001:db8::10", "--nodes=cp1=2001:db8::1,cp2=2001:db8::2")
    assert arguments(made)["peers"] == "[2001:db8::1]:7956,[2001:db8::2]:7956"
    assert only(made["IPAddressPool"])["spec"]["addresses"] == ["2001:db8::10/128"]
    assert steellb("check", "-f", tmp_path / "steellb").status == 0


# --- files ---


def test_prints_what_it_would_write(steellb, make, tmp_path):
    printed = steellb("control-plane", "192.0.2.10", NODES)
    assert printed.status == 0 and "--write=/etc/kubernetes" in printed.err
    make("192.0.2.10", NODES)
    for path in (POD, MANIFESTS):
        assert f"# /etc/kubernetes/{path}\n" in printed.out
        assert (tmp_path / path).read_text().replace(str(tmp_path), "/etc/kubernetes") in printed.out
    assert len(list(yaml.safe_load_all(printed.out))) > 5


def test_rights_and_the_secret(make, tmp_path):
    make("192.0.2.10", NODES)
    assert stat.S_IMODE((tmp_path / SECRET).stat().st_mode) == 0o600
    first = (tmp_path / SECRET).read_text()
    assert re.fullmatch(r"[0-9a-f]{64}\n", first)
    assert not [p for p in tmp_path.rglob(".*")], "a scratch file is left"
    (tmp_path / MANIFESTS).unlink()
    make("192.0.2.10", NODES)
    assert (tmp_path / SECRET).read_text() == first, "the other nodes have it too"


def test_says_what_it_wrote_and_what_is_next(steellb, tmp_path):
    """Commands for the other nodes, not for this one."""
    def run():
        return steellb("control-plane", "203.0.113.10", "--nodes=cp1=203.0.113.1,cp2=203.0.113.2", f"--write={tmp_path}")
    out = run().out
    assert [line for line in out.splitlines() if line.startswith("written")] == [
        f"written    {tmp_path}/{p}" for p in (SECRET, MANIFESTS, POD)]
    assert "kubeadm init --control-plane-endpoint=203.0.113.10:6443 --upload-certs\n" in out
    assert f"tar -C / -c {str(tmp_path)[1:]}/steellb {str(tmp_path)[1:]}/{POD} | ssh root@203.0.113.2 tar -C / -x\n" in out
    assert run().out.count("unchanged ") == 3


def test_keeps_files_that_differ(steellb, tmp_path):
    def run(*more):
        return steellb("control-plane", "192.0.2.10", NODES, f"--write={tmp_path}", *more)
    run()
    (tmp_path / MANIFESTS).write_text("mine")
    before = (tmp_path / POD).stat().st_mtime_ns
    result = run("--image=other")
    assert (result.status, result.out) == (1, "")
    assert "--force" in result.err and f"{tmp_path}/{MANIFESTS}, {tmp_path}/{POD}" in result.err
    assert ((tmp_path / MANIFESTS).read_text(), (tmp_path / POD).stat().st_mtime_ns) == ("mine", before)
    result = run("--image=other", "--force")
    assert result.status == 0 and result.out.count("replaced ") == 2
    assert "image: other\n" in (tmp_path / POD).read_text()


def test_a_secret_that_exists(steellb, tmp_path):
    mine = tmp_path / "mine"
    mine.write_bytes(b"\0binary\n")

    def run(*more):
        return steellb("control-plane", "192.0.2.10", NODES, f"--write={tmp_path}", *more)
    assert run(f"--secret-file={mine}").status == 0
    assert (tmp_path / SECRET).read_bytes() == b"\0binary\n"
    mine.write_bytes(b"another")
    assert run(f"--secret-file={mine}").status == 1
    assert (tmp_path / SECRET).read_bytes() == b"\0binary\n"
    mine.write_bytes(b"")
    assert f"{mine} is empty" in run(f"--secret-file={mine}", "--force").err


def test_folder_of_static_pods(steellb, tmp_path):
    pods = tmp_path / "agent" / "pod-manifests"
    assert steellb("control-plane", "192.0.2.10", NODES, f"--write={tmp_path}/", f"--pods={pods}/").status == 0
    assert f"--file={tmp_path}/steellb\n" in (pods / "steellb-control-plane.yaml").read_text()
    assert not (tmp_path / "manifests").exists()


@pytest.mark.linux
@pytest.mark.skipif(os.geteuid() == 0 and not os.path.exists("/proc/sys"), reason="needs /proc")
def test_a_folder_that_cannot_be_written(steellb):
    result = steellb("control-plane", "192.0.2.10", NODES, "--write=/proc/sys")
    assert result.status == 1 and result.err.startswith("steellb control-plane: /proc/sys/steellb: ")


def test_systemd(steellb, tmp_path):
    result = steellb("control-plane", "192.0.2.10", NODES, "--systemd", f"--write={tmp_path}")
    assert result.status == 0 and "systemctl enable --now steellb-control-plane\n" in result.out
    options = (tmp_path / "default" / "steellb-control-plane").read_text()
    assert ('\nSTEELLB_OPTIONS="--peers=192.0.2.1:7956,192.0.2.2:7956,192.0.2.3:7956 --fast-detect=100msx5 --forward=local --respawn"\n'
            in options)
    assert steellb("check", "-f", tmp_path / "steellb-control-plane").status == 0
    assert not (tmp_path / "manifests").exists()


def test_missing_folders_of_pods_are_private(steellb, tmp_path):
    (tmp_path / "k3s").mkdir()
    (tmp_path / "k3s").chmod(0o755)
    assert steellb("control-plane", "192.0.2.10", NODES, f"--write={tmp_path}/etc", f"--pods={tmp_path}/k3s/agent/pods").status == 0
    assert [(tmp_path / d).stat().st_mode & 0o777 for d in ("k3s", "k3s/agent", "k3s/agent/pods")] == [0o755, 0o700, 0o700]


def test_talos(steellb, tmp_path):
    """The patch holds what --write would write."""
    result = steellb("control-plane", "192.0.2.10", NODES, "--talos", "--image=a/b:c")
    assert (result.status, result.err) == (0, "")
    machine = yaml.safe_load(result.out)["machine"]
    manifests, secret = machine["files"]
    [container] = only(machine["pods"])["spec"]["containers"]
    assert container["image"] == "a/b:c" and "--file=" + os.path.dirname(manifests["path"]) in container["args"]
    assert "--secret-file=" + secret["path"] in container["args"]
    assert re.fullmatch(r"[0-9a-f]{64}\n", secret["content"]) and secret["permissions"] == 0o600
    (tmp_path / "control-plane.yaml").write_text(manifests["content"])
    assert steellb("check", "-f", tmp_path).status == 0
    (tmp_path / "secret").write_text(secret["content"])
    again = steellb("control-plane", "192.0.2.10", NODES, "--talos", "--image=a/b:c", f"--secret-file={tmp_path}/secret")
    assert again.out == result.out
    for secret in (b"\xff\xfe", b"a\0b"):
        (tmp_path / "secret").write_bytes(secret)
        refused = steellb("control-plane", "192.0.2.10", NODES, "--talos", f"--secret-file={tmp_path}/secret")
        assert (refused.status, refused.out) == (1, "") and "is not text, which --talos requires" in refused.err


@pytest.mark.full
@pytest.mark.linux
def test_talosctl_takes_the_patch(steellb, tmp_path):
    """Talos itself checks its configuration with the same program."""
    talosctl = folder_or_skip("talosctl") / "bin" / "talosctl"
    patch = steellb("control-plane", "192.0.2.10", NODES, "--talos").out
    (tmp_path / "steellb.yaml").write_text(patch)
    for command in ("gen config home https://192.0.2.10:6443 --config-patch-control-plane=@steellb.yaml",
                    "validate --config=controlplane.yaml --mode=metal --strict"):
        done = subprocess.run([talosctl, *command.split()], cwd=tmp_path, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              env={"HOME": str(tmp_path)})
        assert done.returncode == 0, done.stdout
    configured = next(yaml.safe_load_all((tmp_path / "controlplane.yaml").read_text()))
    assert configured["machine"]["pods"] == yaml.safe_load(patch)["machine"]["pods"]


@pytest.mark.full
@pytest.mark.linux
def test_talos_changes_one_node_at_a_time(steellb):
    """talosctl reads the options of each command before --help."""
    patch = steellb("control-plane", "192.0.2.10", NODES, "--talos").out
    commands = [line.split() for line in re.findall(r"^#   talosctl (.*)$", patch, re.MULTILINE)]
    assert [(c[0], only([w for w in c if w.startswith("--nodes=")])) for c in commands] == [
        (verb, f"--nodes=192.0.2.{i}") for i in (1, 2, 3) for verb in ("patch", "reboot", "health")]
    assert "--mode=staged" in commands[0] and "node reboots" in patch
    assert "first remove its entries from machine.pods" in patch
    replace = re.search(r"^# talosctl (apply-config .*)", patch, re.MULTILINE)[1].split()
    talosctl = folder_or_skip("talosctl") / "bin" / "talosctl"
    for command in (*commands[:3], replace):
        subprocess.run([talosctl, *command, "--help"], check=True, stdout=subprocess.DEVNULL)


def test_the_files_say_how_they_were_made(steellb, make, tmp_path):
    """The same command makes the same files."""
    make("192.0.2.10,2001:db8::10", BOTH, "--all", "--port=443", "--bgp-peer=64513@192.0.2.254", "--local-as=64512", "--interface=eth0",
         "--probe=tcp:443", "--probe-interval=2s", "--fast-detect=50msx3", "--gossip-port=9000", "--image=a/b:c")
    before = (tmp_path / POD).read_text()
    command = re.search(r"^# steellb (control-plane .*)$", before, re.MULTILINE).group(1)
    result = steellb(*command.split(), f"--write={tmp_path}")
    assert (result.status, result.out.count("unchanged ")) == (0, 3)


# --- errors ---


@pytest.mark.parametrize("args, texts", [
    ((), ["ADDRESS is missing"]),
    (("192.0.2.10",), ["--nodes=NAME=ADDRESS,... is missing"]),
    (("192.0.2.10", "192.0.2.11", NODES), ["unexpected argument '192.0.2.11'", "joined by a comma"]),
    (("192.0.2.10/24", NODES), ["ADDRESS '192.0.2.10/24'", "omit the prefix length"]),
    (("api.example", NODES), ["ADDRESS 'api.example' is not an IP address"]),
    (("127.0.0.1", NODES), ["ADDRESS 127.0.0.1 cannot be reached"]),
    (("192.0.2.10,192.0.2.11", NODES), ["ADDRESS 192.0.2.11: there can be one address of each family"]),
    (("192.0.2.2", NODES), ["ADDRESS 192.0.2.2 is that of the node cp2"]),
    (("2001:db8::10", NODES), ["--nodes: cp1 needs an IPv6 address too", "--nodes: cp3 needs"]),
    (("192.0.2.10", BOTH), ["--nodes: cp1 has two addresses, but ADDRESS is one"]),
    (("192.0.2.10", "--nodes=cp1"), ["--nodes: 'cp1' must be NAME=ADDRESS"]),
    (("192.0.2.10", "--nodes=cp1=192.0.2.1,"), ["--nodes: '' must be NAME=ADDRESS"]),
    (("192.0.2.10", "--nodes=cp1=host"), ["--nodes: cp1: 'host' is not the IP address"]),
    (("192.0.2.10", "--nodes=CP1=192.0.2.1"), ["--nodes: 'CP1' is not a node name"]),
    (("192.0.2.10", "--nodes=cp1=192.0.2.1,cp1=192.0.2.2"), ["--nodes: cp1 has two IPv4 addresses, 192.0.2.1 and 192.0.2.2"]),
    (("192.0.2.10", "--nodes=cp1=192.0.2.1,cp2=192.0.2.1"), ["--nodes: cp1 and cp2 have the same address 192.0.2.1"]),
    (("192.0.2.10", NODES, "--port=0"), ["--port: '0' is not a port, such as 6443"]),
    (("192.0.2.10", NODES, "--port=65536"), ["--port: '65536'"]),
    (("192.0.2.10", NODES, "--port=6443,6443"), ["--port: 6443 is given twice"]),
    (("192.0.2.10", NODES, "--port=7957"), ["--gossip-port: 7956 and 7957 are for the gossip, but --port has 7957"]),
    (("192.0.2.10", NODES, "--gossip-port=7945"), ["--gossip-port: 7945 and 7946 are not free"]),
    (("192.0.2.10", NODES, "--gossip-port=65535"), ["--gossip-port: '65535'"]),
    (("192.0.2.10", NODES, "--interface=eth0,eth1"), ["--interface: 'eth0,eth1'"]),
    (("192.0.2.10", NODES, "--interface=averyverylongname"), ["--interface: 'averyverylongname'"]),
    (("192.0.2.10", NODES, "--bgp-peer=192.0.2.254"), ["--bgp-peer: '192.0.2.254' must be ASN@ADDRESS"]),
    (("192.0.2.10", NODES, "--bgp-peer=0@192.0.2.254"), ["--bgp-peer: '0@192.0.2.254' must be"]),
    (("192.0.2.10", NODES, "--bgp-peer=64512@192.0.2.254"), ["--bgp-peer needs --local-as"]),
    (("192.0.2.10", NODES, "--local-as=64512"), ["--local-as needs --bgp-peer"]),
    (("192.0.2.10", NODES, "--local-as=AS1"), ["--local-as: 'AS1' is not an AS number"]),
    (("192.0.2.10", NODES, "--fast-detect=50ms"), ["--fast-detect: '50ms' must be INTERVALxCOUNT"]),
    (("192.0.2.10", NODES, "--probe-interval=1"), ["--probe-interval: '1' is not a duration"]),
    (("192.0.2.10", NODES, "--probe-interval=10ms"), ["from 50ms to 1h"]),
    (("192.0.2.10", NODES, "--probe=https:0/x"), ["--probe: 'https:0/x' must be"]),
    (("192.0.2.10", NODES, "--probe=tcp:6443/x"), ["--probe: 'tcp:6443/x' must be"]),
    (("192.0.2.10", NODES, "--probe=/readyz"), ["--probe: '/readyz' must be"]),
    (("192.0.2.10", NODES, "--image=a b"), ["--image: 'a b' is not an image name"]),
    (("192.0.2.10", NODES, "--force"), ["need --write=FOLDER"]),
    (("192.0.2.10", NODES, "--secret-file=x"), ["--secret-file needs --write=FOLDER or --talos"]),
    (("192.0.2.10", NODES, "--talos", "--write=/etc"), ["--talos prints a patch", "cannot be combined with --systemd, --write"]),
    (("192.0.2.10", NODES, "--write=etc"), ["need the absolute path of a folder"]),
    (("192.0.2.10", NODES, "--systemd", "--image=x"), ["--image and --pods are for a static Pod"]),
    (("192.0.2.300", "--nodes=cp1", "--port=x"), ["ADDRESS '192.0.2.300'", "--nodes: 'cp1'", "--port: 'x'"]),
], ids=lambda v: " ".join(v) if isinstance(v, tuple) else "")
def test_bad_input(steellb, args, texts):
    result = steellb("control-plane", *args)
    assert (result.status, result.out) == (2, "")
    for text in texts:
        assert text in result.err
    assert result.err.endswith("Try 'steellb control-plane --help'.\n")


def test_another_port_of_the_address(make):
    made = make("192.0.2.10", NODES, "--port=443:6443,9345")
    service = only(made["Service"])
    assert [(p["port"], p.get("targetPort")) for p in service["spec"]["ports"]] == [(443, 6443), (9345, None)]
    assert service["metadata"]["annotations"]["steellb.io/probe"] == "https:6443/readyz"
    assert [p["port"] for p in only(made["EndpointSlice"])["ports"]] == [6443, 9345]


@pytest.mark.parametrize("count", [1, 2, 4])
def test_any_number_of_nodes(make, count):
    nodes = ",".join(f"cp{i}=192.0.2.{i}" for i in range(1, count + 1))
    assert len(make("192.0.2.10", f"--nodes={nodes}")["Node"]) == count


# --- the probe's client certificate ---


def credentials(pod, service):
    """The annotation, and the folders that the Pod gets for it."""
    mounts = [m for m in only(pod["spec"]["containers"])["volumeMounts"] if m["name"].startswith("credentials")]
    volumes = {v["name"]: v["hostPath"]["path"] for v in pod["spec"]["volumes"]}
    assert all(m["readOnly"] and volumes[m["name"]] == m["mountPath"] for m in mounts)
    return service["metadata"]["annotations"].get("steellb.io/probe-credentials"), [m["mountPath"] for m in mounts]


@pytest.mark.parametrize("paths, folders", [("/k/kubelet.conf", ["/k"]), ("/k/crt,/k/key", ["/k"]), ("/k/crt,/l/key", ["/k", "/l"])])
def test_probe_credentials(make, steellb, tmp_path, paths, folders):
    made = make("192.0.2.10", NODES, f"--probe-credentials={paths}")
    assert credentials(only(made["Pod"]), only(made["Service"])) == (paths, folders)
    assert f" --probe-credentials={paths}\n" in (tmp_path / POD).read_text()
    assert steellb("check", "-f", tmp_path / "steellb").out.endswith("\nno faults\n")


@pytest.mark.parametrize("pods, more, path", [
    ("rancher/k3s/agent/pod-manifests/", (), "rancher/k3s/agent/kubelet.kubeconfig"),
    ("rancher/rke2/agent/pod-manifests", (), "rancher/rke2/agent/kubelet.kubeconfig"),
    ("k0s/pods", (), "/var/lib/k0s/kubelet/pki/kubelet-client-current.pem"),
    ("rancher/k3s/agent/pod-manifests", ("--probe=tcp:6443",), None)])
def test_credentials_of_the_kubelet(steellb, tmp_path, pods, more, path):
    assert steellb("control-plane", "192.0.2.10", NODES, f"--write={tmp_path}", f"--pods={tmp_path}/{pods}", *more).status == 0
    pod = yaml.safe_load((tmp_path / pods / "steellb-control-plane.yaml").read_text())
    service = only([o for o in yaml.safe_load_all((tmp_path / MANIFESTS).read_text()) if o["kind"] == "Service"])
    assert credentials(pod, service) == ((str(tmp_path / path), [str((tmp_path / path).parent)]) if path else (None, []))


def test_credentials_with_talos(steellb):
    machine = yaml.safe_load(steellb("control-plane", "192.0.2.10", NODES, "--talos").out)["machine"]
    service = only([o for o in yaml.safe_load_all(machine["files"][0]["content"]) if o["kind"] == "Service"])
    assert credentials(only(machine["pods"]), service) == ("/var/lib/kubelet/pki/kubelet-client-current.pem", ["/var/lib/kubelet/pki"])


@pytest.mark.parametrize("args", [("=kubelet.conf",), ("=",), ("=/top.pem",), ("=/k/a,b",), ("=/k/a,/b",), ("=/k/a,/k/b,/k/c",),
                                  ("=/k/a b",), ("=/k/a", "--probe=tcp:6443")])
def test_bad_credentials(steellb, args):
    result = steellb("control-plane", "192.0.2.10", NODES, "--probe-credentials" + args[0], *args[1:])
    assert (result.status, result.out) == (2, "") and "steellb control-plane: --probe-credentials " in result.err


@pytest.mark.parametrize(("limit", "option", "others"), [
    (64, "--nodes=cp{0}=192.0.2.{0}", ()),
    (8, "--port=700{0}", (NODES,)),
    (16, "--interface=eth{0}", (NODES,)),
    (16, "--bgp-peer=64513@198.51.100.{0}", (NODES, "--local-as=64512")),
])
def test_the_limits_of_the_lists(steellb, tmp_path, limit, option, others):
    def run(count):
        return steellb("control-plane", "192.0.2.100", f"--write={tmp_path}", *others, *(option.format(i + 1) for i in range(count)))
    assert run(limit).status == 0
    refused = run(limit + 1)
    assert refused.status != 0 and f"more than {limit}" in refused.err
