# SPDX-License-Identifier: Apache-2.0
"""Layer 2 on bonds, VLANs, bridges, macvlans and beside IPVS: one node answers, once, and clients reach it whatever the links do."""
import time

import pytest

from lab.folder import PATIENCE, steellb
from lab.netns import until
from lab.switched import NODES, STEP, V4, V6, other, sysctl

BACKUP = "mode active-backup miimon 100"


def status_text(process):
    return steellb("status", "--control-socket", process.socket_path).stdout


def change_port(lab, owner, addresses=(V4, V6)):
    """Both cables stay up, so the switch keeps the old port until a frame comes from the new one."""
    lab.until_quiet()
    lab.ip(owner, "link set bond0 type bond active_slave eth1")
    lab.until_gratuitous()
    lab.until_served(owner, addresses=addresses)


def survives_one_cable(lab, owner, cable):
    lab.ip("switch", f"link set {owner}-{cable} down")
    lab.until_served(owner)
    lab.ip(lab.client, "neigh flush dev eth0")
    lab.until_served(owner)


def moves(lab):
    return [line for p in lab.processes.values() for line in p.log().splitlines() if "event=serviceAnnounced" in line]


@pytest.mark.parametrize("options, vlan", [(BACKUP, 1), (BACKUP + " fail_over_mac active", 1), (BACKUP, 10),
                                           ("mode balance-alb miimon 100", 1)],
                         ids=["active-backup", "fail_over_mac", "VLAN on it", "balance-alb"])
def test_bond_with_an_active_port(lab, options, vlan):
    for name in NODES:
        lab.bond(name, options)
        if vlan != 1:
            lab.ip(name, "link add bond0.10 link bond0 type vlan id 10")
        lab.address(name, "bond0" if vlan == 1 else "bond0.10")
    lab.start(vlan)
    owner = lab.at_rest()
    before = moves(lab)
    change_port(lab, owner)
    survives_one_cable(lab, owner, "eth1")
    assert before and moves(lab) == before
    lab.fails_over(owner)


def test_bond_with_lacp(lab):
    for name in NODES:
        lab.bond(name, "mode 802.3ad miimon 100 lacp_rate fast xmit_hash_policy layer3+4")
        lab.address(name, "bond0")
    lab.start()
    owner = lab.at_rest()
    survives_one_cable(lab, owner, "eth0")
    lab.fails_over(owner)


def test_bond_without_monitoring(lab):
    """It keeps its carrier, and the port that has failed."""
    for name in NODES:
        lab.bond(name, "mode active-backup miimon 0")
        lab.address(name, "bond0")
    lab.start()
    owner = lab.at_rest()
    lab.ip("switch", f"link set {owner}-eth0 down")
    lab.until_served(other(owner))


def test_vlan_without_an_address_on_a_bond(lab):
    """After a change of port the kernel announces only its own addresses, and in this VLAN it has none."""
    for name in NODES:
        lab.bond(name, BACKUP)
        lab.ip(name, "link add bond0.10 link bond0 type vlan id 10; link set bond0.10 addrgenmode none; link set bond0.10 up",
               "route add 192.0.2.0/24 dev bond0.10")
    lab.start(10, interfaces=["bond0.10"])
    change_port(lab, lab.until_served(addresses=[V4]), [V4])


def test_probes_know_the_ports_of_balance_alb(lab):
    """ARP replies name the ports in turn."""
    for name in NODES:
        lab.bond(name, "mode balance-alb miimon 100")
        lab.address(name, "bond0")
    lab.start(probes="1s")
    until(lambda: any(a["address"] == V4 and a["answers"] for p in lab.processes.values() for a in p.status()["asking"]),
          PATIENCE, "the address answers", 1)
    time.sleep(5)  # a Warning takes three probes
    assert [line for p in lab.processes.values() for line in p.log().splitlines() if "event=addressConflict" in line] == []


def test_vlan(lab):
    """Linux also gives a tagged frame to the sockets of eth0."""
    for name in NODES:
        lab.cable(name, "eth0")
        lab.ip(name, "link set eth0 up; link add eth0.10 link eth0 type vlan id 10")
        lab.address(name, "eth0.10")
    lab.start(10)
    lab.fails_over(lab.at_rest())


def test_probes_on_a_vlan_of_a_bond(lab):
    """The taps on the VLAN get the answers, which arrive tagged on a port of the bond."""
    for name in NODES:
        lab.bond(name, BACKUP)
        lab.ip(name, "link add bond0.10 link bond0 type vlan id 10")
        lab.address(name, "bond0.10")
    lab.start(10, probes="1s")
    until(lambda: {a["address"] for p in lab.processes.values() for a in p.status()["asking"] if a["answers"]} == {V4, V6},
          PATIENCE, "both addresses answer", 1)


def test_vlan_aware_bridge_on_a_bond(lab):
    """As on Proxmox. The tap of a virtual machine keeps the carrier of the bridge, which does not pass on the events of the bond."""
    for name in NODES:
        lab.bond(name, BACKUP)
        lab.ip(name, "link add vmbr0 up type bridge vlan_filtering 1; link set bond0 master vmbr0",
               "link add vmbr0.10 link vmbr0 type vlan id 10")
        lab.tap(name, "tap100i0", "vmbr0")
        lab.bridge(name, "vlan add dev bond0 vid 10; vlan add dev vmbr0 vid 10 self")
        lab.address(name, "vmbr0.10")
    lab.start(10)
    owner = lab.at_rest()
    change_port(lab, owner)
    lab.ip(owner, "link add tap101i0 address 02:00:00:00:00:01 up master vmbr0 type dummy")  # the bridge takes the lowest address
    lab.until_served(owner)
    lab.ip(owner, "link set tap101i0 nomaster")
    lab.until_served(owner)
    lab.fails_over(owner)


def test_macvlan_on_a_bridge_without_uplink(lab):
    for name in NODES:
        lab.cable(name, "eth0")
        lab.ip(name, "link add vmbr0 up type bridge; link set eth0 up master vmbr0; link add mv0 link vmbr0 type macvlan mode bridge")
        lab.tap(name, "tap100i0", "vmbr0")
        lab.address(name, "mv0")
    lab.start(interfaces=["mv0"])
    lab.fails_over(lab.at_rest())


def test_macvlan(lab):
    """Its parent has no address; with strict reverse path filtering, the kernel drops what comes in there."""
    for name in NODES:
        lab.cable(name, "eth0")
        lab.ip(name, "link set eth0 up; link add mv0 link eth0 type macvlan mode bridge")
        sysctl(lab.net, name, {"ipv4/conf/all/rp_filter": 1})
        lab.address(name, "mv0")
    lab.start()
    lab.fails_over(lab.at_rest())


def test_ipvlan(lab):
    """It shares the hardware address of its parent, which gets the packets for addresses that are not on the ipvlan."""
    for name in NODES:
        lab.cable(name, "eth0")
        lab.ip(name, "link set eth0 up; link add ipv0 link eth0 type ipvlan mode l2")
        lab.address(name, "ipv0")
    lab.start()
    lab.until_quiet()
    lab.fails_over(lab.until_served())


def test_interface_in_a_vrf(lab):
    for name in NODES:
        lab.cable(name, "eth0")
        lab.ip(name, "link add red up type vrf table 10; link set eth0 master red")
        lab.address(name, "eth0")
    lab.start(interfaces=["eth0"])
    assert lab.replies()[lab.client] == []
    text = status_text(lab.processes["oak"])
    assert "eth0: in a VRF" in text and "warning: the L2Advertisement lan names eth0, which is in a VRF" in text, text
    assert lab.processes["oak"].log().count("which is in a VRF") == 1
    until(lambda: any("announceFailed" in p.log() for p in lab.processes.values()), PATIENCE, "announceFailed", STEP)


def start_with_ipvs(lab, arp_ignore):
    """What kube-proxy sets up in IPVS mode: each node has the addresses on a dummy interface."""
    for name, number in NODES.items():
        lab.cable(name, "eth0")
        lab.address(name, "eth0")
        lab.ip(name, "link add kube-ipvs0 type dummy")
        lab.net.run(name, "ipvsadm", "--restore", stdin="".join(
            f"-A -t {front}:80 -s rr\n-a -t {front}:80 -r {back}:80 -m\n"
            for front, back in ((V4, f"192.0.2.{number}"), (f"[{V6}]", f"[2001:db8::{number}]"))))
    lab.start(holder="kube-ipvs0", arp_ignore=arp_ignore)


def test_ipvs(lab):
    start_with_ipvs(lab, arp_ignore=1)
    owner = lab.at_rest()
    assert lab.net.run(owner, "cat", "/proc/net/ip_vs_conn").count("TCP") >= 2
    lab.fails_over(owner)


def test_ipvs_without_strict_arp(lab):
    start_with_ipvs(lab, arp_ignore=0)
    assert len(set(lab.replies()[lab.client])) == len(NODES)
    for p in lab.processes.values():
        assert p.log().count("set strictARP: true") == 1
    oak = lab.processes["oak"]
    assert "warning: addresses of the pool home are on kube-ipvs0, and the kernel answers ARP requests for them on eth0" in status_text(oak)
    sysctl(lab.net, "oak", {"ipv4/conf/eth0/arp_ignore": 1})
    assert oak.status()["linkWarnings"] == []
