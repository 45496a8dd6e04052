# SPDX-License-Identifier: Apache-2.0
"""The static programs for Linux, and the images and Debian packages that are made of them."""
import concurrent.futures
import filecmp
import json
import os
import pathlib
import re
import shlex
import shutil
import signal
import ssl
import subprocess
import sys

import pytest
import roots

import static
from lab import certificates, folder, lan, netns, releases
from lab.api_server import ApiServer
from lab.name_server import NameServer
from lab.objects import endpoints, l2_advertisement, node, pool
from lab.programs import ROOT, Program

ARCHES = pytest.mark.parametrize("arch", static.ARCHES.values(), ids=static.ARCHES)
ARM = pytest.mark.parametrize("arch", [static.ARCHES["arm64"], static.ARCHES["armv7"]], ids=lambda arch: arch.name)
API, DNS, VIP, OAK = "198.18.0.1", "198.18.0.53", "198.18.0.10", "198.18.0.101"
BUNDLES = {"Debian": "etc/ssl/certs/ca-certificates.crt", "RHEL": "etc/pki/tls/certs/ca-bundle.crt", "SUSE": "etc/ssl/ca-bundle.pem",
           "Alpine": "etc/ssl/cert.pem"}
SYSTEMS = ("no-libraries", "centos-7", "debian-13")
EMULATED = ("arm64", "armv7")
BEYOND_QEMU = {
    "kube/kube_exec": ["test_no_program"],  # its vfork is a fork, so posix_spawn cannot report that exec failed
    "net/tcp": ["test_options"],  # it cannot read the least TTL
}


def output(*command):
    return subprocess.run(command, check=True, capture_output=True, text=True).stdout


def program_of(release, arch):
    return release / f"steellb-linux-{arch.name}"


# --- the files ---


@ARCHES
def test_static_and_hardened(release, arch):
    told = output("readelf", "--wide", "--file-header", "--program-headers", "--dynamic", program_of(release, arch))
    assert not re.search(r"INTERP|\(NEEDED\)|\(R(UN)?PATH\)", told)
    assert "GNU_RELRO" in told and re.search(r"GNU_STACK.* RW ", told) and " RWE " not in told
    assert ("Position-Independent" in told) == (arch.name != "armv7")
    if arch.name == "arm64":
        assert program_of(release, arch).read_bytes().count(b"\x3f\x23\x03\xd5") > 1000  # paciasp: signs the return address


@ARCHES
def test_image(release, arch, tmp_path):
    """It has the published program, and names the libraries in it with the versions that the program reports."""
    archive = f"docker-archive:{release}/steellb-image-{arch.name}.tar"
    config = json.loads(output("skopeo", "inspect", "--config", archive))
    assert (config["architecture"], config.get("variant")) == (("arm", "v7") if arch.name == "armv7" else (arch.name, None))
    output("skopeo", "--insecure-policy", "copy", archive, f"oci:{tmp_path}/oci:x")
    output("umoci", "raw", "unpack", "--image", f"{tmp_path}/oci:x", tmp_path / "root")
    root = tmp_path / "root"
    assert filecmp.cmp(root / "steellb", program_of(release, arch), shallow=False)
    assert not list(root.rglob("*.so*"))

    bill = json.loads((root / "usr/share/doc/steellb/steellb.spdx.json").read_text())
    linked = {r["relatedSpdxElement"] for r in bill["relationships"] if r["relationshipType"] == "STATIC_LINK"}
    versions = {p["sourceInfo"].split()[-1]: p["versionInfo"] for p in bill["packages"] if p["SPDXID"] in linked}
    uses = re.search(r"^uses (.*)", output(*static.emulator(arch), root / "steellb", "version"), re.MULTILINE)[1]
    reported = dict(library.split() for library in uses.split(", "))
    assert versions.keys() == {*reported, "libmnl"}  # which has no function for its version
    assert all(version in versions[name] for name, version in reported.items())
    texts = (root / "usr/share/doc/steellb/licenses.txt").read_text()
    assert "GNU LESSER GENERAL PUBLIC LICENSE" in texts and all(f"\n{name} {version}," in texts for name, version in versions.items())


@ARCHES
def test_package(release, version, arch, tmp_path):
    [deb] = release.glob(f"steellb_*_{arch.debian}.deb")
    assert output("dpkg-deb", "--field", deb, "Version").strip() == version.replace("-", "~")
    assert "libc6" not in output("dpkg-deb", "--field", deb, "Depends") and "glibc" in output("dpkg-deb", "--field", deb, "Built-Using")
    output("dpkg-deb", "--extract", deb, tmp_path)
    assert filecmp.cmp(tmp_path / "usr/bin/steellb", program_of(release, arch), shallow=False)
    lintian = subprocess.run(["lintian", "--allow-root", "--fail-on=error", deb], capture_output=True, text=True, check=False)
    assert lintian.returncode == 0, lintian.stdout + lintian.stderr


@ARCHES
def test_a_crash_resolves_to_a_source_line(release, version, arch, tmp_path):
    """The signal arrives while the program waits for the rest of its input, which is larger than a pipe."""
    command = ["prlimit", "--core=0", *static.emulator(arch), program_of(release, arch), "check", "-f", "-"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stderr=subprocess.PIPE, text=True, cwd=tmp_path) as process:
        process.stdin.write("\n" * 200000)
        process.stdin.flush()
        state = pathlib.Path(f"/proc/{process.pid}/stat")
        netns.until(lambda: ") S " in state.read_text(), netns.TIMEOUT, "the wait for more input")
        process.send_signal(signal.SIGABRT)
        assert process.wait(netns.TIMEOUT) == -signal.SIGABRT
        log = process.stderr.read()
    assert f"version={version} arch={arch.name}" in log
    lines = output(static.tool(arch, "addr2line"), "-ie", f"{program_of(release, arch)}.debug", *re.findall(r"0x\w+", log))
    source = (ROOT / "src/main.c").read_text().splitlines()
    assert "status = run(argc, argv);" in source[int(re.findall(r"src/main\.c:(\d+)", lines)[-1]) - 1], lines
    assert not re.search(r"\.debug_|\.symtab", output("readelf", "--sections", program_of(release, arch)))


# --- on other systems ---


@pytest.fixture
def root(request, release):
    """The programs for ARM run under QEMU, which needs the libraries of this machine."""
    if request.param in EMULATED:
        arch = static.ARCHES[request.param]
        made = roots.Root("/", program_of(release, arch), inside=static.emulator(arch))
    elif request.param == "centos-7":
        made = roots.Root(roots.centos_7(), release / "steellb-linux-amd64", outside=roots.OLD_KERNEL)
    else:
        made = roots.Root(roots.debian("trixie") if request.param == "debian-13" else None, release / "steellb-linux-amd64")
    with made:
        yield made


@pytest.fixture
def net():
    with netns.Net() as made:
        lan.build_cable(made)
        lan.address(made, "oak", "eth0", OAK + "/15")
        yield made


@pytest.fixture
def authority(net, tmp_path, monkeypatch):
    """Starts an API server, and a DNS server that knows one of its two names. The certificates expire after 2038."""
    monkeypatch.setattr(certificates, "DAYS", "20000")
    made = certificates.Authority(tmp_path / "pki")
    made.server("api", [], ["listed.example", "served.example"])
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(made.path("api.crt"), made.path("api.key"))
    for address in (API, DNS):
        net.run("oak", "ip", "address", "add", address, "dev", "lo")
    with netns.InNamespace(net._name("oak")):
        api = ApiServer((API, 6443))
        NameServer(DNS, "served.example", API)
    api.socket = tls.wrap_socket(api.socket, server_side=True)
    api.put("services", folder.service("from-the-server"))
    yield made
    api.shutdown()
    api.server_close()


def ask(net, root, name, **cluster):
    """The output of `plan` for the cluster at a name."""
    root.put("kubeconfig", json.dumps({
        "current-context": "x", "contexts": [{"name": "x", "context": {"cluster": "x", "user": "x"}}], "users": [{"name": "x", "user": {}}],
        "clusters": [{"name": "x", "cluster": {"server": f"https://{name}:6443", **cluster}}]}))
    return net.run("oak", *root.command, "plan", "--cluster", "--kubeconfig=/kubeconfig", check=False)


@pytest.mark.parametrize("root", SYSTEMS + EMULATED, indirect=True)
def test_names_and_tls(net, authority, root):
    ca = {"certificate-authority": "/ca.crt"}
    root.put("ca.crt", authority.read("ca.crt"))
    root.put("etc/hosts", f"{API} listed.example stranger.example\n")
    root.put("etc/resolv.conf", f"nameserver {DNS}\n")
    root.put("etc/nsswitch.conf", "hosts: myhostname mdns4_minimal [NOTFOUND=return] resolve files dns\n")
    assert "from-the-server" in ask(net, root, "listed.example", **ca)
    assert "from-the-server" in ask(net, root, "served.example", **ca)
    assert "hostname mismatch" in ask(net, root, "stranger.example", **ca)
    assert 'name "unknown.example": ' in ask(net, root, "unknown.example", **ca)


@pytest.mark.parametrize("root", ["no-libraries"], indirect=True)
@pytest.mark.parametrize("bundle", BUNDLES.values(), ids=BUNDLES)
def test_certificates_of_the_system(net, authority, root, bundle):
    """There is no resolv.conf, either."""
    root.put("etc/hosts", f"{API} listed.example\n")
    assert "unable to get local issuer" in ask(net, root, "listed.example")
    root.put(bundle, authority.read("ca.crt"))
    assert "from-the-server" in ask(net, root, "listed.example")


def name_a_module(root, tmp_path):
    """The configuration of glibc and of OpenSSL names a module that ends the process that loads it."""
    subprocess.run(["gcc", "-shared", "-nostdlib", "-xc", "-", "-o", tmp_path / "module"], check=True, text=True,
                   input="__attribute__((constructor)) void end(void) { __builtin_trap(); }")
    root.put("usr/lib/libnss_host.so.2", (tmp_path / "module").read_bytes())
    root.put("etc/nsswitch.conf", "".join(f"{database}: host files\n" for database in ("passwd", "group", "hosts")))
    root.put("usr/lib/ssl/openssl.cnf", "openssl_conf = init\n[init]\nproviders = all\n[all]\nhost = host\n"
             "[host]\nmodule = /usr/lib/libnss_host.so.2\nactivate = 1\n")


@pytest.mark.parametrize("root", SYSTEMS, indirect=True)
def test_answers_without_modules_of_the_host(net, root, tmp_path):
    """--user asks glibc for an account, and encrypted gossip starts OpenSSL."""
    name_a_module(root, tmp_path)
    root.put("etc/passwd", "steel:x:4242:4242::/:/sbin/nologin\n")
    root.put("secret", "MDEyMzQ1Njc4OWFiY2RlZg\n")
    root.put("etc/steellb/all.yaml", folder.documents(node("oak"), pool("home", VIP + "/32"), l2_advertisement(), folder.service("web"),
                                                      endpoints("web", ["oak"])))
    options = ["-f", "/etc/steellb", "--node-name=oak", "--user=steel", f"--peers={OAK}", "--secret-file=/secret",
               "--control-socket=/socket"]
    process = Program("run", [*map(str, root.command), "run", *options], tmp_path / "log", net=net, ns="oak").start()
    wire = lan.Wire(net)
    process.until(lambda: wire.poll_replier(VIP) == netns.mac_bytes(net.mac("oak", "eth0")), f"{VIP} is answered")
    with open(f"/proc/{process.pid()}/status", encoding="utf-8") as status:
        assert "Uid:\t4242\t" in status.read()
    assert process.stop() == 0, process.log()


# --- on other machines ---


@ARCHES
def test_plan_cases(release, arch):
    command = shlex.join([*static.emulator(arch), str(program_of(release, arch))])
    done = releases.run(ROOT, sys.executable, "tests/cases/check.py", command, "tests/cases/plan")
    assert done.returncode == 0, done.stdout


@pytest.mark.portability
@ARM
def test_unit_tests(checkout, arch, tmp_path):
    """They link the same archives as the program, but the shared C library, for cmocka."""
    def built(*targets):
        done = releases.run(checkout, "tools/build", f"linux-{arch.name}", *targets)
        assert done.returncode == 0, done.stdout

    def failure(test):
        """Empty if every planned case has run and passed."""
        env = {**test["env"], "CROWD_NODES": "100", "QEMU_LD_PREFIX": str(tree),
               "QEMU_SET_ENV": f"LD_PRELOAD={preloaded}:{unwinder}"}
        told = (done := releases.run(build, test["cmd"][0], *static.emulator(arch), test["cmd"][1], **env)).stdout
        planned = sum(map(int, re.findall(r"(?m)^1\.\.(\d+)", told)))
        failed = re.findall(r"(?m)^not ok \d+ - (\w+)", told)
        excused = len(failed) if failed == BEYOND_QEMU.get(test["name"]) else 0
        if done.returncode == excused and 0 < planned == len(re.findall(r"(?m)^ok \d", told)) + excused:
            return ""
        return f"{test['name']}: {done.returncode}\n" + re.sub(r"(?m)^ok .*\n", "", told)[-1500:]

    tree, preloaded = static.tree(arch), tmp_path / "preloaded.so"
    output(static.tool(arch, "gcc"), "-shared", "-fPIC", "-nostdlib", *arch.c_args, f"-I{tree}/usr/include",
           f"-I{tree}/usr/include/{arch.triplet}", ROOT / "tests/release/without_min_ttl.c", "-o", preloaded)
    unwinder = output(static.tool(arch, "gcc"), "-print-file-name=libgcc_s.so.1").strip()  # the tree lacks it
    build = checkout / f"build-linux-{arch.name}"
    built()
    tests = [t for t in json.loads(output("meson", "introspect", "--tests", build)) if t["cmd"][0].endswith("/run-tap")]
    assert len(tests) >= len(list(checkout.glob("tests/unit/*/*/test_*.c")))
    built(*(test["cmd"][1] for test in tests))
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as workers:
        failures = "".join(workers.map(failure, tests))
    assert not failures, failures


# --- from another clone ---


@pytest.fixture(scope="module")
def second(checkout, tmp_path_factory):
    """Another clone, with the program for amd64, and with a cache of its own but for the downloads."""
    tree = releases.clone(checkout, tmp_path_factory.mktemp("second") / "another name")
    cache = tree.with_name("cache") / static.CACHE.name
    cache.mkdir(parents=True)
    (cache / "pinned").symlink_to(static.CACHE / "pinned")
    script = "umask 077 && tools/build linux-amd64 && tools/image amd64 --folder build/made && tools/deb amd64 --folder build/made"
    done = releases.run(tree, "sh", "-c", script, XDG_CACHE_HOME=str(cache.parent), CCACHE_DISABLE="1", TZ="Asia/Tokyo")
    assert done.returncode == 0, done.stdout
    yield tree
    shutil.rmtree(tree.parent)


def test_same_bytes(release, second):
    made = second / "build" / "made"
    pairs = {"steellb-linux-amd64": "root/steellb", "steellb-image-amd64.tar": "steellb.tar", "steellb_*_amd64.deb": "*.deb"}
    assert [name for name, other in pairs.items() if next(release.glob(name)).read_bytes() != next(made.glob(other)).read_bytes()] == []


def test_image_and_package_at_work(second):
    """tests/image: the roles in containers with the seccomp profile; the package, installed in a copy of this machine, answers."""
    done = releases.run(second, sys.executable, "-m", "pytest", "-v", "-p", "no:cacheprovider", "tests/image", STEELLB_STATIC="1",
                        STEELLB=str(second / "build-linux-amd64" / "src" / "steellb"))
    assert done.returncode == 0, done.stdout
    assert "test_units PASSED" in done.stdout and "test_cluster PASSED" in done.stdout, done.stdout
