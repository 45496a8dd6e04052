# SPDX-License-Identifier: Apache-2.0
"""`steellb control-plane --from`: what becomes of each setting of kube-vip and keepalived. tests/net follows the steps."""
import base64
import json
import pathlib
import re
import resource
import shlex

import pytest
import yaml

NODES = "--nodes=cp1=192.0.2.1,cp2=192.0.2.2,cp3=192.0.2.3"
COMMAND = f"steellb control-plane 192.0.2.10 {NODES}"
SECRET = "geheim"
LOST = 3


@pytest.fixture(name="read")
def make_read(steellb, tmp_path):
    """read(text or object or list of them, option, ...). The result has `command`, and `lost` with the names of lost settings."""
    def run(content, *args, name="file", nodes=NODES):
        path = tmp_path / name
        path.parent.mkdir(parents=True, exist_ok=True)
        if not isinstance(content, (str, bytes)):
            content = yaml.safe_dump_all(content if isinstance(content, list) else [content])
        path.write_bytes(content if isinstance(content, bytes) else content.encode())
        result = steellb("control-plane", *args, "--from", path, *([nodes] if nodes else []))
        assert SECRET not in result.out + result.err
        result.command = result.out.partition("\n")[0]
        result.notes = re.findall(r"^  (\S.*?)  +(carried over|not needed|lost): (.*)", result.out + result.err, re.MULTILINE)
        result.lost = {setting for setting, verdict, _ in result.notes if verdict == "lost"}
        assert (result.status == LOST) == (bool(result.lost) and "--force" not in args), result.err
        assert ("The change:" in result.out + result.err) == (result.status == 0)
        return result
    return run


@pytest.fixture(name="written")
def make_written(read, steellb, tmp_path):
    """The same with --write. Returns the specs by kind, after `steellb check` has accepted them."""
    def run(content, *args):
        result = read(content, f"--write={tmp_path}/etc", *args)
        assert result.status == 0 and "kubeadm init" not in result.out
        [path] = (tmp_path / "etc").glob("*/control-plane.yaml")
        checked = steellb("check", "-f", path)
        assert checked.status == 0 and "warning" not in checked.out + checked.err, checked.out + checked.err
        found = {}
        for document in yaml.safe_load_all(path.read_text()):
            found.setdefault(document["kind"], []).append(document.get("spec", document))
        return found
    return run


# --- kube-vip ---


def pod(env, **container):
    """As `kube-vip manifest pod` prints it."""
    variables = [{"name": "vip_nodename", "valueFrom": {"fieldRef": {"fieldPath": "spec.nodeName"}}},
                 *({"name": k, "valueFrom" if isinstance(v, dict) else "value": v} for k, v in env.items())]
    spec = {"hostNetwork": True, "containers": [
        {"name": "kube-vip", "image": "ghcr.io/kube-vip/kube-vip:v0.8.7", "args": ["manager"], "env": variables, **container}]}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "kube-vip", "namespace": "kube-system"}, "spec": spec}


def daemon_set(env):
    return {"apiVersion": "apps/v1", "kind": "DaemonSet", "metadata": {"name": "vip", "namespace": "net"},
            "spec": {"selector": {"matchLabels": {"app": "vip"}}, "template": {"spec": pod(env)["spec"]}}}


ARP = {"vip_arp": "true", "port": "6443", "vip_interface": "eth0", "vip_subnet": "32", "dns_mode": "first", "cp_enable": "true",
       "cp_namespace": "kube-system", "vip_leaderelection": "true", "vip_leasename": "plndr-cp-lock", "vip_leaseduration": "5",
       "vip_renewdeadline": "3", "vip_retryperiod": "1", "address": "192.0.2.10", "prometheus_server": ":2112", "vip_ddns": "false"}
BGP = {"vip_arp": "false", "vip_interface": "lo", "cp_enable": "true", "bgp_enable": "true", "bgp_routerid": "", "bgp_as": "64512",
       "bgp_peeraddress": "", "bgp_peerpass": "", "bgp_peeras": "65000", "address": "192.0.2.10", "bgp_peers": "192.0.2.254:64513::false"}
PEER = {"myASN": 64512, "peerASN": 64513, "peerAddress": "192.0.2.254", "holdTime": "30s", "keepaliveTime": "10s"}


def test_every_variable_is_named(read, tmp_path):
    result = read(pod(ARP), name="manifests/vip.yaml")
    assert (result.status, result.command) == (0, f"{COMMAND} --write=/etc/kubernetes")
    assert {setting for setting, _, _ in result.notes} == {*ARP, "vip_nodename", "vip_arpRate (default)"}
    assert f"mv {tmp_path}/manifests/vip.yaml /root/" in result.out and "other ports" in result.out
    assert "mv /etc/kubernetes/manifests/kube-vip.yaml /root/" in read(pod(ARP), name="copy.yaml").out
    assert "--nodes=NAME=ADDRESS,..." in read(pod(ARP), nodes=None).command


def test_the_printed_command_speaks_to_a_cluster_that_exists(read, steellb, tmp_path):
    out = steellb(*shlex.split(read(pod(ARP)).command)[1:], f"--write={tmp_path}/etc").out
    assert out.index("the steps that --from has printed") < out.index("Only for a new cluster") < out.index("kubeadm init")
    assert "kubeadm join" not in out and "tar -C / " in out


def test_only_a_daemon_set_gives_the_interface_of_all_nodes(read):
    result = read([{"kind": "ServiceAccount"}, daemon_set(ARP)])
    assert result.command == f"{COMMAND} --interface=eth0 --write=/etc/kubernetes"
    assert "kubectl delete daemonset -n net vip --cascade=orphan" in result.out and "delete pod -n net -l app=vip " in result.out


@pytest.mark.parametrize("name, value", [
    ("svc_enable", "true"), ("vip_routingtable", "1"), ("vip_wireguard", "true"), ("vip_ddns", "true"), ("config_file", "/c.yaml"),
    ("enable_node_labeling", "true"), ("vip_new_thing", SECRET), ("vip_new_thing", "0"), ("lb_enable", "yes"), ("port", "${PORT}"),
    ("port", {"configMapKeyRef": {"name": "absent", "key": "port"}}), ("address", "192.0.2.10,192.0.2.11")])
def test_a_loss_stops_unless_forced(read, tmp_path, name, value):
    manifest = pod({**ARP, name: value})
    assert read(manifest, f"--write={tmp_path}/etc").lost == {name} and not (tmp_path / "etc").exists()
    forced = read(manifest, f"--write={tmp_path}/etc", "--force")
    assert (forced.status, forced.lost) == (0, {name}) and (tmp_path / "etc/steellb/secret").exists()


def test_an_unknown_setting_that_is_off(read):
    result = read(pod({**ARP, "enableUPNP": "false"}, args=["manager", "--newThing=false"]))
    assert result.status == 0 and {("enableUPNP", "not needed", "it is off"), ("--newThing", "not needed", "it is off")} <= {*result.notes}


def test_load_balancing_and_refresh(read, tmp_path):
    result = read(pod({**ARP, "lb_enable": True, "lb_port": 443, "vip_arpRate": "2500"}), f"--write={tmp_path}")
    assert " --port=6443,443:6443 --all " in result.command
    assert "--gratuitous-arp-interval=3" in (tmp_path / "manifests/steellb-control-plane.yaml").read_text()


def test_a_firewall_that_accepts(read):
    manifest = pod({**ARP, "lb_enable": True})
    assert "add --firewall-accepts" in read(manifest).out
    result = read(manifest, "--firewall-accepts")
    assert " --all --firewall-accepts " in result.command and " --firewall-accepts --check\n" in result.out


def test_the_default_of_lb_port(read):
    env = {**ARP, "lb_enable": "true", "port": "8443"}
    assert " --port=8443,6443:8443 --all " in read(pod(env)).command
    assert " --port=8443 --all " in read(pod({**env, "lb_port": "8443"})).command
    assert read(pod(env), "--port=8443").lost == {"lb_port (default)"}


def test_arguments(read):
    args = ["manager", "--controlplane", "--arp", "--address", "$(VIP)", "--port=1", "--enableLoadBalancer=false", "--peerPass", SECRET]
    result = read(pod({"VIP": "192.0.2.10", "port": "8443"}, args=args))
    assert (result.status, result.command) == (0, f"{COMMAND} --port=8443 --write=/etc/kubernetes")
    assert read(pod(ARP, args=["manager", "--token", SECRET, f"--key={SECRET}"])).lost == {"--token", "--key"}
    assert read(pod(ARP, command=["sh", "-c", f"kube-vip manager --peerPass {SECRET}"])).lost == {"args"}


def test_env_from(read, written):
    manifest = pod({"bgp_peers": "192.0.2.254:64513:$(PASSWORD)"}, envFrom=[{"configMapRef": {"name": "c"}}, {"secretRef": {"name": "s"}}])
    others = [{"kind": "ConfigMap", "metadata": {"name": "c"}, "data": BGP},
              {"kind": "Secret", "metadata": {"name": "s"}, "data": {"PASSWORD": base64.b64encode(SECRET.encode()).decode()}}]
    assert written([manifest, *others])["BGPPeer"] == [{**PEER, "password": SECRET}]
    assert read([manifest, others[0]]).lost == {"envFrom", "bgp_peers"}
    alone = read(manifest)
    assert alone.status == 2 and "envFrom" in alone.err and "unused" not in alone.err


def test_peers(written):
    made = written(pod({**BGP, "bgp_peers": f"192.0.2.254:64513:{SECRET}:true:1790::true;100;;5,[2001:db8::fe]:64514,unnumbered:eth1",
                        "bgp_peeraddress": "192.0.2.253", "bgp_peerpass": SECRET + ":,", "bgp_hold_time": "9"}))
    common = {"myASN": 64512, "holdTime": "9s", "keepaliveTime": "3s"}
    assert made["BGPPeer"] == [
        {**PEER, **common, "password": SECRET, "ebgpMultiHop": True, "peerPort": 1790, "bfdProfile": "router-1"},
        {**common, "peerASN": 64514, "peerAddress": "2001:db8::fe"},
        {**common, "dynamicASN": "external", "interface": "eth1"},
        {**common, "peerASN": 65000, "peerAddress": "192.0.2.253", "password": SECRET + ":,"}]
    assert made["BFDProfile"] == [{"receiveInterval": 100, "transmitInterval": 300, "detectMultiplier": 5}]


@pytest.mark.parametrize("env, by_arp", [({}, False), ({"vip_arp": "true"}, True), ({"vip_interface": "eth0"}, True),
                                         ({"address": "192.0.2.10"}, True)])
def test_arp_beside_bgp(written, env, by_arp):
    """The kernel has answered the neighbours of the nodes, also without vip_arp."""
    made = written(pod({**BGP, "address": "198.51.100.10", **env}))
    assert made.get("L2Advertisement") == ([{"ipAddressPools": ["control-plane"]}] if by_arp else None) and made["BGPPeer"] == [PEER]


def test_the_printed_command_makes_the_same_files(read, steellb, tmp_path):
    manifest = pod({**BGP, "bgp_peers": f"192.0.2.254:64513:{SECRET}::1790,unnumbered:eth1", "svc_enable": "true"})
    command = shlex.split(read(manifest, "--force", name="it's mine.yaml").command)
    assert steellb(*command[1:], f"--write={tmp_path}/a").status == 0
    read(manifest, "--force", f"--write={tmp_path}/b", name="it's mine.yaml")
    first, second = (list(yaml.safe_load_all((tmp_path / f"{d}/steellb/control-plane.yaml").read_text())) for d in "ab")
    assert first == second and SECRET in str(first)


@pytest.mark.parametrize("name, value", [
    ("bgp_peers", f"192.0.2.254:64513:a,{SECRET}:false"), ("bgp_peers", f"192.0.2.254:64513,192.0.2.253:1:a:{SECRET}"),
    ("bgp_peers", "192.0.2.254:64513::false/mpbgp_nexthop=fixed;mpbgp_ipv6=2001:db8::1"), ("bgp_peers", "192.0.2.254:64513:${PASSWORD}"),
    ("bgp_sourceif", "eth1"), ("bgp_sourceip", {"secretKeyRef": {"name": "absent", "key": "ip"}}),
    ("bgp_sourceip", "198.51.100.1"), ("bgp_hold_time", "1"), ("mpbgp_nexthop", "fixed"), ("zebra_enable", "true")])
def test_lost_with_bgp(read, name, value):
    assert read(pod({**BGP, name: value})).lost == {name}


@pytest.mark.parametrize("source", ["192.0.2.2", {"fieldRef": {"fieldPath": "status.podIP"}}])
def test_source_of_sessions(read, written, source):
    env = {"bgp_sourceip": source, "bgp_sourceif": "eth1"}
    assert written(pod({**BGP, **env, "vip_interface": "eth1"}))["BGPPeer"] == [
        {**PEER, "sourceAddress": f"192.0.2.{i}", "nodeSelectors": [{"matchLabels": {"kubernetes.io/hostname": f"cp{i}"}}]}
        for i in (1, 2, 3)]
    assert read(pod({**ARP, **env})).status == 0
    long_name = f"--nodes={'a' * 40}.{'b' * 40}=192.0.2.4"
    assert len(written(pod({**BGP, "bgp_sourceip": source}), long_name, "--force")["BGPPeer"]) == 4


def test_routers_that_are_not_in_the_file(read):
    manifest = pod({**BGP, "bgp_peers": "", "annotation": "bgp.example.org"})
    assert "names no router" in read(manifest).err
    assert " --bgp-peer=1@192.0.2.253 --local-as=64512 " in read(manifest, "--bgp-peer=1@192.0.2.253").command
    assert read(pod(BGP), "--bgp-peer=1@192.0.2.253").lost == {"bgp_peers"}


def test_k3s_and_rke2(read):
    rke2 = read(daemon_set(ARP), name="rancher/rke2/server/manifests/vip.yaml")
    assert " --port=6443,9345 " in rke2.command and rke2.command.endswith(" --pods=/var/lib/rancher/rke2/agent/pod-manifests")
    assert "vip.yaml.skip" in rke2.out
    assert read(daemon_set(ARP), "--port=6443", name="rancher/rke2/vip.yaml").lost == {"rke2"}
    k3s = read(pod({**ARP, "k8s_config_file": "/etc/rancher/k3s/k3s.yaml"}))
    assert k3s.command == f"{COMMAND} --write=/etc/kubernetes --pods=/var/lib/rancher/k3s/agent/pod-manifests"
    assert read(pod(ARP), "--pods=/srv/pods").command.endswith(" --pods=/srv/pods")


def test_a_pod_that_k3s_applies_is_not_static(read, tmp_path):
    out = read(pod(ARP), name="rancher/k3s/server/manifests/vip.yaml").out
    delete = "kubectl delete pod -n kube-system --field-selector=metadata.name=kube-vip,spec.nodeName=NODE"
    assert out.index(f"touch {tmp_path}/rancher/k3s/server/manifests/vip.yaml.skip") < out.index(delete)
    assert " mv " not in out and "daemonset" not in out
    assert " mv " in read(pod(ARP), name="rancher/k3s/agent/pod-manifests/vip.yaml").out


def test_the_image_comes_before_any_change(read):
    out = read(daemon_set(ARP)).out
    assert out.index("add --image") < out.index("crictl pull steellb:") < out.index("kubectl delete")
    named = read(instance(), "--image=registry.example/lb:1").out
    assert named.index("crictl pull registry.example/lb:1\n") < named.index("systemctl disable") and "add --image" not in named
    assert "talosctl image pull --nodes=NODE steellb:" in read(pod(ARP), "--talos").err
    assert "image" not in read(instance(), "--systemd").out


def test_systemd_and_talos(read, tmp_path):
    assert "systemctl enable --now steellb-control-plane" in read(pod(ARP), "--systemd", f"--write={tmp_path}").out
    assert (tmp_path / "default/steellb-control-plane").exists()
    talos = read(daemon_set(ARP), "--talos")
    assert len(yaml.safe_load(talos.out)["machine"]["pods"]) == 1 and "talosctl patch" in talos.err and "--write" not in talos.err
    with_password = pod({**BGP, "bgp_peers": f"192.0.2.254:64513:{SECRET}"})
    assert (read(with_password, "--talos").out, read(with_password, "--talos", "--force").status) == ("", 0)


@pytest.mark.parametrize("env", [ARP, BGP], ids=["arp", "bgp"])
def test_talos_ends_kube_vip_before_each_reboot(read, env):
    for manifest, first in ((pod(env), ["talosctl get", "$EDITOR node.yaml", "talosctl apply-config"]),
                            (daemon_set(env), ["talosctl patch", "kubectl delete"])):
        result = read(manifest, "--talos")
        steps = result.err.partition("one node at a time")[2]
        assert re.findall(r"^     (\S+ \S+)", steps, re.MULTILINE) == [*first, "talosctl reboot", "talosctl health"]
        assert steps.count("--mode=staged") == 1 and "192.0.2.10, take that one last" in steps
        assert ("the router has the route" in steps) == (env is BGP) and "talosctl reboot" not in result.out


def test_cluster_api(read):
    inner = yaml.safe_dump(pod({**ARP, "address": "${ENDPOINT_IP}", "port": "${PORT:=8443}", "vip_interface": '${INTERFACE:=""}'}))
    template = {"apiVersion": "controlplane.cluster.x-k8s.io/v1beta1", "kind": "KubeadmControlPlane",
                "spec": {"kubeadmConfigSpec": {"files": [{"path": "/etc/kubernetes/manifests/vip.yaml", "content": inner}]}}}
    assert "control-plane ADDRESS --from=" in read(template).err
    result = read(template, "192.0.2.10", "--force")
    assert (result.command, result.lost) == (f"{COMMAND} --port=8443 --write=/etc/kubernetes", {"Cluster API"})
    assert "mv /etc/kubernetes/manifests/vip.yaml /root/" in result.out
    cluster_class = {"apiVersion": "cluster.x-k8s.io/v1beta1", "kind": "ClusterClass",
                     "spec": {"patches": [{"valueFrom": {"template": yaml.safe_dump({"content": inner})}}]}}
    assert read(cluster_class, "192.0.2.10").lost == {"Cluster API"}


def test_several_pods_and_containers(read):
    services = daemon_set({"svc_enable": "true"})
    assert read([services, pod(ARP)]).status == 0
    assert read([pod(ARP), daemon_set({**ARP, "address": "192.0.2.11"})]).lost == {"vip"}
    with_sidecar = pod(ARP)
    with_sidecar["spec"]["containers"].append({"name": "haproxy", "image": "haproxy"})
    assert read(with_sidecar).lost == {"containers"}
    assert read({**pod(ARP), "metadata": {"ownerReferences": [{"kind": "DaemonSet"}]}}).lost == {"ownerReferences"}
    applied = daemon_set(ARP)
    applied["metadata"]["annotations"] = {"kubectl.kubernetes.io/last-applied-configuration": json.dumps(applied)}
    assert read({"apiVersion": "v1", "kind": "List", "items": [applied]}).status == 0


def test_options_take_precedence(read):
    named = pod({**ARP, "address": "api.example"})
    assert "not an IP address" in read(named).err
    result = read(named, "192.0.2.10", "--interface=eth7")
    assert (result.status, result.command) == (0, f"{COMMAND} --interface=eth7 --write=/etc/kubernetes")
    assert read(pod(ARP), "192.0.2.20").lost == {"address"}


@pytest.mark.parametrize("content, said", [
    ({"kind": "Pod", "spec": {"containers": [{"image": "kube-vip/kube-vip-cloud-provider"}]}}, "has no container of kube-vip"),
    (pod({"svc_enable": "true", "vip_arp": "true"}), "serves Services alone"),
    (pod({"cp_enable": "true"}), "has no address"),
    ("", "has no container of kube-vip"),
    ("kind: [\n", "file:"),
    (f"a: 1\nvalue: *{SECRET}\n", "file:2: alias"),
    (f"value: !!int {SECRET}\n", "file:1:"),
])
def test_manifests_that_are_refused(read, content, said):
    result = read(content)
    assert (result.status, result.out) == (2, "") and said in result.err


def test_a_file_that_cannot_be_read(steellb, tmp_path):
    result = steellb("control-plane", "--from", tmp_path / "absent.yaml")
    assert result.status == 2 and "absent.yaml: No such file" in result.err


# --- keepalived ---

KEEPALIVED = f"""! Configuration File for keepalived
global_defs {{
    router_id LVS_DEVEL
}}
vrrp_script check_apiserver {{
  script "/etc/keepalived/check_apiserver.sh '{{' #"
  weight -2
}}
$NET=192.0.2
vrrp_instance VI_1
{{
    state MASTER   # on the first node
    @cp1 interface eth0
    @^cp1 interface enp1s0
    authentication {{ auth_type PASS
        auth_pass {SECRET}}}{SECRET}#{{
    }}
    unicast_peer {{ 192.0.2.2 }}
    virtual_ipaddress {{
        ${{NET}}.10/24 brd 192.0.2.255 dev eth1 label eth1:1
    }}
    track_script {{ check_apiserver }}
}}
"""


def instance(more="", address="192.0.2.10"):
    return f"vrrp_instance a {{\n interface eth0\n virtual_ipaddress {{\n {address}\n }}\n {more}\n}}\n"


def server(port, target, more="", to="192.0.2.1"):
    return f"virtual_server 192.0.2.10 {port} {{\n lb_kind NAT\n {more}\n real_server {to} {target} {{\n TCP_CHECK {{\n }}\n }}\n}}\n"


def test_every_statement_is_named(read):
    result = read(KEEPALIVED)
    assert (result.status, result.command) == (0, f"{COMMAND} --write=/etc/kubernetes")
    assert {setting for setting, _, _ in result.notes} == {"router_id", "vrrp_script", "state", "interface", "authentication",
                                                           "unicast_peer", "virtual_ipaddress", "dev", "track_script"}
    assert "--port=8443:6443" in result.out and "systemctl disable --now keepalived" in result.out


@pytest.mark.parametrize("text, name", [
    (instance("nopreempt"), "nopreempt"), (instance("use_vmac"), "use_vmac"), (instance(address="192.0.2.10 use_vmac"), "use_vmac"),
    (instance(f'notify_master "/bin/tell {SECRET}"'), "notify_master"), (instance("virtual_routes { 198.51.100.0/24 }"), "virtual_routes"),
    (instance("track_interface { eth1 }"), "track_interface"), (instance(f"new_thing {SECRET}"), "new_thing"),
    (instance(SECRET), "statement"), (instance(address="192.0.2.10\n$OTHER"), "virtual_ipaddress"),
    (instance() + "global_defs { vrrp_new_thing }", "vrrp_new_thing"), (instance() + "static_routes { a }", "static_routes"),
    ("$MORE= \\\n a \\\n b\n$MORE\n" + instance(), "parameter"), ("$A=$A $A\n" + instance("$A"), "parameter"),
    ("@a $B=192.0.2.11\n@b $B=192.0.2.10\n" + instance(address="192.0.2.10\n$B"), "virtual_ipaddress"),
    (instance() + server(53, 53, "protocol UDP"), "virtual_server"), (instance() + server(80, 80, to="192.0.2.50"), "virtual_server"),
    (instance() + server(6443, 6443, "sorry_server 192.0.2.9 80"), "sorry_server"),
])
def test_lost_of_keepalived(read, text, name):
    assert read(text).lost == {name}


def test_further_addresses(read):
    both = read(instance() + instance(address="2001:db8::10"), nodes="--nodes=cp1=192.0.2.1,cp1=2001:db8::1")
    assert both.status == 0 and both.command.startswith("steellb control-plane 192.0.2.10,2001:db8::10 ")
    two = instance() + instance(address="192.0.2.11/24")
    assert "control-plane ADDRESS --from=" in read(two).err
    assert re.search(r"lost: 192\.0\.2\.11 ", read(two, "192.0.2.10").out)
    assert read(instance(), "192.0.2.12").lost == {"virtual_ipaddress", "ADDRESS"}


def test_ports_of_virtual_servers_and_proxies(read):
    result = read(instance() + server(80, 30080) + server(8443, 6443))
    assert (result.status, result.command) == (0, f"{COMMAND} --port=8443:6443,80:30080 --all --write=/etc/kubernetes")
    assert read(instance() + server(80, 30080), "--port=6443").lost == {"virtual_server"}
    proxied = 'vrrp_script check { script "killall -0 haproxy" }\n' + instance()
    assert read(proxied).lost == {"vrrp_script"} and read(proxied, "--port=8443:6443").status == 0


@pytest.mark.parametrize("command", [
    "curl -k -u admin:1234 https://localhost:16443/healthz", "curl https://admin:1234@[::1]:16443", "nc -z 127.0.0.1 16443",
    "bash -c '</dev/tcp/localhost/16443'", "curl localhost:6443 2>&1 && curl localhost 2>&1 && curl localhost:16443/"])
def test_the_port_that_a_script_asks(read, command):
    text = f'vrrp_script check {{\n script "{command}"\n}}\n' + instance()
    result = read(text)
    assert result.lost == {"vrrp_script"} and "--port=16443:6443" in result.out
    assert read(text, "--port=6443").lost == {"vrrp_script"}
    assert read(text, "--port=16443:6443").status == read(text + server(16443, 16443)).status == 0


def test_hosts_of_its_own(read, written, tmp_path):
    text = instance("unicast_src_ip 192.0.2.21\nunicast_peer {\n192.0.2.22\n}")
    refused = read(text)
    assert refused.lost == {"unicast_src_ip", "unicast_peer"} and "--hosts" in refused.out
    assert read(text, "--hosts=lb1=192.0.2.21").lost == {"unicast_peer"}
    assert "--hosts: 'lb1' must be NAME=ADDRESS" in read(text, "--hosts=lb1").err
    assert "omit --hosts" in read(text, "--hosts=lb1=192.0.2.1").err
    made = written(text, "--hosts=lb1=192.0.2.21,lb2=192.0.2.22")
    assert [n["metadata"]["name"] for n in made["Node"]] == ["lb1", "lb2"]
    assert [e["addresses"] for e in made["EndpointSlice"][0]["endpoints"]] == [["192.0.2.1"], ["192.0.2.2"], ["192.0.2.3"]]
    options = (tmp_path / "etc/default/steellb-control-plane").read_text()
    assert "--peers=192.0.2.21:7956,192.0.2.22:7956 " in options and "--forward=all" in options


def test_include(read, tmp_path):
    (tmp_path / "conf.d").mkdir()
    (tmp_path / "conf.d/api.conf").write_text(instance("include ../more"))
    (tmp_path / "more").write_text("priority 100\n")
    assert read("include conf.d/*.conf\ninclude conf.d/*.none\n").status == 0
    assert read("include conf.d/*.conf\ninclude absent/*.conf\n").lost == {"include"}
    assert "the include in line 1" in read("include absent/*.conf\n").err
    assert "in a circle" in read("include file\ninclude file\n").err
    for i in range(14):
        (tmp_path / f"twice{i}").write_text(f"include twice{i + 1}\n" * 9)
    assert "more than 4096 files" in read("include twice0\n").err


@pytest.mark.parametrize("text, said", [
    ("vrrp_instance a {\n interface eth0\n}\n", "has no virtual_ipaddress"),
    (instance(address="$VIP"), "has no virtual_ipaddress with an IP address"),
    (instance()[:-2], "file:1: this block has no '}'"),
    (instance(address="{{ vip }}"), "file:4: this is a template"),
    ("vrrp_instance " + "a { " * 99, "nested too deep"),
    (instance() + "\0", "NUL bytes"),
])
def test_keepalived_that_is_refused(read, text, said):
    result = read(text)
    assert (result.status, result.out) == (2, "") and said in result.err


@pytest.mark.full
def test_samples_of_keepalived_are_understood(steellb):
    """Those of its Debian package: each is read to its end, whatever is lost."""
    samples = sorted(pathlib.Path("/usr/share/doc/keepalived/samples").glob("keepalived.conf.vrrp*"))
    if not samples:
        pytest.skip("the samples of keepalived are missing")
    for sample in samples:
        result = steellb("control-plane", "192.0.2.10", "--from", sample)
        assert result.status == LOST and "\n  ADDRESS " in result.out, sample


# --- both ---


@pytest.mark.parametrize("text", [KEEPALIVED, yaml.safe_dump(pod(ARP))], ids=["keepalived", "kube-vip"])
@pytest.mark.parametrize("save", [
    lambda text: "\ufeff" + text.replace("\n", "\r\n"), lambda text: text.replace("\n", "\r"), lambda text: text.encode("utf-16"),
    lambda text: text.rstrip("\n"), lambda text: "# vrrp_instance, kube-vip containers\n" + text.replace("\n", " # note\n"),
], ids=["crlf", "cr", "utf-16", "cut", "comments"])
def test_files_as_people_save_them(read, text, save):
    assert read(save(text)).out == read(text).out != ""


MANY = range(60000)


@pytest.mark.ci
@pytest.mark.parametrize("make", [
    lambda: KEEPALIVED + "global_defs" + "\n" * 200000 + "{}",
    lambda: KEEPALIVED + "".join(f"$P{i}=$P{i}\nnew_{i} $P{i}\n" for i in MANY),
    lambda: instance(address="\n".join(f"198.18.{i >> 8}.{i & 255}" for i in MANY)) + server(80, 80) * 10000,
    lambda: json.dumps(pod({**ARP, **{f"v{i}": f"$(v{i - 1})" for i in MANY}}, args=[f"--f{i}" for i in MANY])),
], ids=["blank lines", "statements", "addresses", "variables"])
@pytest.mark.timed
def test_work_is_linear(read, make):
    before = resource.getrusage(resource.RUSAGE_CHILDREN).ru_utime
    assert read(make(), "192.0.2.10", "--force").status == 0
    assert resource.getrusage(resource.RUSAGE_CHILDREN).ru_utime - before < 10


# --- the limits in steellb-control-plane(1) ---


def with_sources(count):
    return [pod(ARP, envFrom=[{"configMapRef": {"name": "c"}}] * count), {"kind": "ConfigMap", "metadata": {"name": "c"}, "data": {}}]


def embedded(levels):
    return {"content": yaml.safe_dump(embedded(levels - 1))} if levels else pod(ARP)


@pytest.mark.parametrize("limit, make, said", [
    (64, lambda n: instance("word " * n), "more than 64 words"),
    (15, lambda n: instance() + "a {\n" * n + "}\n" * n, "nested too deep"),
    (4096, lambda n: instance() + "include *.none\n" * n, "more than 4096 files"),
    (256, lambda n: "$A=192.0.2.10" + "dev eth0".rjust(n - 10) + "\n" + instance(address="$A"), "has no virtual_ipaddress"),
    (32, lambda n: "$A1=192.0.2.10\n" + "".join(f"$A{i + 1}=$A{i}\n" for i in range(1, n)) + instance(address=f"$A{n}"),
     "has no virtual_ipaddress"),
    (16, lambda n: [pod(ARP)] * n, "more than 16 Pods"),
    (16, with_sources, "only the first 16 sources"),
    (4096, lambda n: pod({**BGP, "bgp_peers": BGP["bgp_peers"].ljust(n, ",")}), "no router that can be read"),
    (3, embedded, "has no container of kube-vip"),
])
def test_limits(read, limit, make, said):
    at, beyond = read(make(limit)), read(make(limit + 1))
    assert at.status in (0, LOST) and said not in at.out + at.err
    assert beyond.status != 0 and said in beyond.out + beyond.err


def test_depth_of_includes(read, tmp_path):
    for i in range(1, 17):
        (tmp_path / f"level{i}").write_text(f"include level{i - 1}\n" if i > 1 else instance())
    assert read("include level15\n").status == 0
    assert "more than 15 levels deep" in read("include level16\n").err


@pytest.mark.parametrize("excess", [0, 1])
def test_size_of_includes(read, tmp_path, excess):
    (tmp_path / "comment").write_text("#".ljust((1 << 20) - 1) + "\n")
    (tmp_path / "rest").write_text("\n" * excess)
    result = read(instance() + "include comment\n" * 64 + "include rest\n")
    assert "64 MiB are included" in result.err if excess else result.status == 0


@pytest.mark.parametrize("excess", [0, 1])
def test_size_of_embedded_manifests(read, excess):
    """The strings before the Pod have 16 MiB together."""
    strings = ["# kube-vip containers".ljust(size, "x") for size in [1 << 20] * 15 + [(1 << 20) + excess]]
    result = read("".join(f"---\n{json.dumps({'content': text})}\n" for text in (*strings, yaml.safe_dump(pod(ARP)))))
    assert "has no container of kube-vip" in result.err if excess else result.status == 0
