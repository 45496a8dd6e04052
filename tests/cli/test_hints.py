# SPDX-License-Identifier: Apache-2.0
"""What users type at their first attempt either works, or gets a useful hint."""
import pytest

from lab.objects import l2_advertisement, pool, service


@pytest.fixture
def files(write):
    made = [service(name, ports=[{"port": port}], loadBalancerIP=ip, ipFamilies=["IPv6" if ":" in ip else "IPv4"])
            for name, ip, port in (("plain", "192.0.2.1", 80), ("secure", "192.0.2.1", 443), ("six", "2001:db8::1:80", 80))]
    for one in made:
        one["metadata"]["annotations"] = {"metallb.io/allow-shared-ip": "key"}
    return write("all.yaml", pool("four", "192.0.2.0/29"), pool("six", "2001:db8::/64"), l2_advertisement(), *made)


@pytest.mark.parametrize(("word", "name"), [
    ("192.0.2.1:80", "plain"), ("192.0.2.1:443", "secure"), ("https://192.0.2.1/a:b?c", "secure"), ("https://me:x@192.0.2.1:80", "plain"),
    ("svc/secure:443", "secure"), ("2001:db8::1:80", "six"), ("[2001:db8::1:80]:80", "six"), ("http://[2001:db8::1:80]/", "six")])
def test_a_port_or_a_url(steellb, files, word, name):
    assert steellb("explain", word, "-f", files, "-o", "json").json["verdict"].startswith(f"default/{name}")


@pytest.mark.parametrize(("word", "text"), [
    ("192.0.2.1:81", "has no port 81; it has 80/TCP"), ("192.0.2.2:80", "no Service has the address 192.0.2.2;"),
    ("192.0.2.1:65616", "no Service"), ("http://", "no Service"), ("[", "no Service")])
def test_a_port_without_a_service(steellb, files, word, text):
    result = steellb("explain", word, "-f", files)
    assert result.status == 2 and text in result.err


def test_the_same_name_is_suggested_first(steellb, write):
    path = write("all.yaml", service("c01", "team"), *(service(f"c0{n}") for n in range(2, 9)))
    assert "similar: team/c01, default/c02" in steellb("explain", "c01", "-f", path).err


@pytest.mark.parametrize(("words", "text"), [
    ("explain", "as in `kubectl steellb explain shop/web`"), ("history web", "did you mean 'status history'?"),
    ("route", "did you mean 'status routes'?"), ("bgp", "did you mean 'status bgp'?"),
    ("explain --help", "Examples:\n  kubectl steellb explain"), ("status --help", "Examples:\n  kubectl steellb status")])
def test_hints(steellb, words, text):
    result = steellb(*words.split())
    assert text in result.out + result.err
