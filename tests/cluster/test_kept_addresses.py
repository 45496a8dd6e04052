# SPDX-License-Identifier: Apache-2.0
"""Addresses that stay reserved for their Services: the annotations steellb.io/reserve and steellb.io/keep of a pool."""
import itertools
import random
import subprocess
import threading

from lab.cluster import NAMESPACE
from lab.folder import binary
from lab.netns import until
from lab.objects import ips, l2_advertisement, pool
from lab.programs import PATIENCE

RESERVE, KEEP = "steellb.io/reserve", "steellb.io/keep"
KEPT = "steellb-kept-addresses"


def annotated(name, address, **annotations):
    made = pool(name, address)
    made["metadata"]["annotations"] = {f"steellb.io/{k}": v for k, v in annotations.items()}
    return made


def kept(lab):
    found = lab.admin.find("ConfigMap", KEPT, NAMESPACE)
    return (found or {}).get("data", {}).get("addresses", "").splitlines()


def test_listed_addresses(lab):
    lab.start()
    lab.pools(annotated("home", "198.18.0.0/30", reserve="198.18.0.0=default/web, 198.18.0.2=default/db"))
    for name, want in (("a", "198.18.0.1"), ("db", "198.18.0.2"), ("b", "198.18.0.3"), ("web", "198.18.0.0")):
        lab.create(name)
        lab.until_ips(name, want)


def test_annotation_that_cannot_be_read(lab):
    lab.start()
    lab.pools(annotated("home", "198.18.0.0/30", reserve="198.18.0.0=web", keep="a month"))
    lab.create("web")
    lab.until_ips("web", "198.18.0.0")
    lab.until_event("home", "InvalidAnnotation", 'steellb.io/reserve has "198.18.0.0=web", which reserves nothing')
    lab.until_event("home", "InvalidAnnotation", 'steellb.io/keep is "a month", so no address is kept')


def test_a_placement_that_cannot_be_read(lab):
    lab.start()
    wrong = l2_advertisement("wrong")
    wrong["metadata"]["annotations"] = {"steellb.io/placement": "sticky"}
    lab.admin.apply(wrong)
    lab.until_event("wrong", "InvalidAnnotation", 'steellb.io/placement is "sticky", which has no effect; use steady')
    lab.admin.delete("L2Advertisement", "wrong", NAMESPACE)


def test_a_service_comes_back(lab):
    lab.start()
    lab.pools(annotated("home", "198.18.0.0/30", keep="720h"))
    for name in ("a", "b"):
        lab.create(name)
    had = {name: lab.until_some(name) for name in ("a", "b")}
    lab.delete("a")
    until(lambda: any(line.startswith("default/a ") and line.endswith("Z") for line in kept(lab)), PATIENCE, "a is gone")
    lab.create("c")
    assert lab.until_some("c") not in had.values()
    lab.create("a")
    lab.until_ips("a", *had["a"])
    until(lambda: f"default/a {had['a'][0]}" in kept(lab), PATIENCE, "a is there")


def test_several_addresses_come_back(lab):
    lab.start()
    lab.pools(annotated("home", "198.18.0.0/29", keep="720h"))
    lab.create("a", annotations={"steellb.io/addresses": "3"})
    had = lab.admin.until(lambda o: len(ips(o)) == 3 and ips(o), "Service", "a", "default")
    lab.delete("a")
    lab.create("b")
    assert lab.until_some("b")[0] not in ips(had)
    lab.create("a", annotations={"steellb.io/addresses": "3"})
    lab.until_ips("a", *ips(had))


def test_a_kept_address_gives_way_when_the_pool_is_full(lab):
    lab.start()
    lab.pools(annotated("home", "198.18.0.1/32", keep="720h"))
    lab.create("a")
    lab.until_ips("a", "198.18.0.1")
    lab.delete("a")
    lab.create("b")
    lab.until_ips("b", "198.18.0.1")
    lab.until_event("b", "KeptAddressTaken", "198.18.0.1 was kept for default/a")


def test_time_is_up(lab):
    lab.start()
    lab.pools(annotated("home", "198.18.0.0/30", keep="2s"))
    lab.create("a")
    before = lab.until_some("a")
    lab.delete("a")
    until(lambda: kept(lab) == [], PATIENCE, "nothing is kept")
    lab.create("b")
    lab.until_ips("b", *before)


def test_services_come_back_while_controllers_are_killed(lab):
    count, chance = 100, random.Random(20)
    lab.pools(annotated("home", "198.18.0.0/20", keep="720h"))
    controllers, done = [lab.start()], threading.Event()

    def kill():
        while not done.wait(chance.uniform(0.1, 1.5)):
            controllers[-1].kill()
            controllers.append(lab.start())

    def addresses():
        return {s["metadata"]["name"]: ips(s) for s in lab.admin.list("Service", "default") if s["spec"]["type"] == "LoadBalancer"}

    def until_all():
        return until(lambda: len(h := addresses()) == count and all(h.values()) and h, 4 * PATIENCE, "all have addresses", step=0.2)

    killer = threading.Thread(target=kill)
    killer.start()
    try:
        names = [f"s{i}" for i in range(count)]
        for name in names:
            lab.create(name)
        had = until_all()
        for turn in itertools.count():
            assert killer.is_alive()
            if turn >= 2 and len(controllers) > 5:
                break
            chance.shuffle(names)
            for name in names:
                lab.delete(name)
            chance.shuffle(names)
            for name in names:
                lab.create(name)
            assert until_all() == had
    finally:
        done.set()
        killer.join()


def test_without_the_right_to_store(lab):
    """As with the roles of MetalLB: addresses are kept as long as the controller runs."""
    lab.admin.patch("Role", "controller", {"rules": [r for r in lab.admin.get("Role", "controller", NAMESPACE)["rules"]
                                                     if r["resources"] != ["configmaps"]]}, NAMESPACE)
    try:
        controller = lab.start()
        lab.pools(annotated("home", "198.18.0.0/30", keep="720h"))
        lab.create("a")
        before = lab.until_some("a")
        controller.until_log(KEPT)
        lab.delete("a")
        lab.create("b")
        lab.until_some("b")
        lab.create("a")
        lab.until_ips("a", *before)
        until_status(lab, f"the controller may not use the ConfigMap {KEPT}, so that it forgets kept addresses")
        lab.pools(annotated("home", "198.18.0.0/30"))
        until(lambda: len(lab.state()["conditions"]) == 1, PATIENCE, "the report is removed")
    finally:
        lab.plane.install()


def until_status(lab, text):
    def status():
        return subprocess.run([binary(), "status", "--kubeconfig", lab.plane.kubeconfig("admin")], capture_output=True, text=True,
                              check=False).stdout
    until(lambda: text in status(), PATIENCE, text, step=0.3)


def test_steady_placement_without_its_rights(lab):
    lab.admin.patch("Role", "controller", {"rules": [r for r in lab.admin.get("Role", "controller", NAMESPACE)["rules"]
                                                     if r["resources"] != ["servicel2statuses"]]}, NAMESPACE)
    steady = l2_advertisement("steady")
    steady["metadata"]["annotations"] = {"steellb.io/placement": "steady"}
    try:
        lab.start()
        lab.admin.apply(steady)
        until_status(lab, "the controller may not watch servicel2statuses, so that it assigns no homes (steellb.io/placement).\n"
                          "Next:  Apply the roles")
    finally:
        lab.admin.delete("L2Advertisement", "steady", NAMESPACE)
        lab.plane.install()
