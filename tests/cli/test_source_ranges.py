# SPDX-License-Identifier: Apache-2.0
"""`check` refuses the source ranges that an API server would refuse."""
import pytest
from manifests import l2, pool, service

ANNOTATION = "service.beta.kubernetes.io/load-balancer-source-ranges"


@pytest.mark.parametrize(("field", "annotation", "invalid"), [
    ([" 192.0.2.0/24\t", "2001:db8::/32", "192.0.2.1/24"], None, None),
    (["192.0.2.1"], None, "192.0.2.1"),
    (["192.0.2.0/24,198.51.100.0/24"], None, "192.0.2.0/24,198.51.100.0/24"),
    (["192.0.2.0/24 x"], None, "192.0.2.0/24 x"),
    (["2001:db8::/129"], None, "2001:db8::/129"),
    (["${LAN}"], None, None),
    ([], " 192.0.2.0/24 , 2001:db8::/32", None),
    ([], " ", None),
    ([], "192.0.2.0/24,", ""),
    (["192.0.2.0/24"], "unused", None),
])
def test_check(steellb, write, field, annotation, invalid):
    web = service("web")
    web["spec"]["loadBalancerSourceRanges"] = field
    web["metadata"]["annotations"] = {} if annotation is None else {ANNOTATION: annotation}
    done = steellb("check", "-f", write("all.yaml", pool("home", "203.0.113.0/24"), l2(), web))
    assert done.status == (invalid is not None), done.out
    assert invalid is None or f'"{invalid}" is not a CIDR' in done.out
