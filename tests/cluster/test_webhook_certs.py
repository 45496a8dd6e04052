# SPDX-License-Identifier: Apache-2.0
"""The webhook certificate: creation, storage, renewal, and injection of its CA, so that the API server can call the controller."""
import base64
import os
import shutil
import socket
import ssl
import subprocess
import urllib.error
import urllib.request

import pytest

from lab.certificates import Authority, openssl
from lab.client import ApiError
from lab.cluster import DEPLOY, NAMESPACE, ControlPlane, Port, documents
from lab.netns import until
from lab.objects import deployment, pool
from lab.programs import PATIENCE
from lab.roles import METALLB, STEELLB

SECRET, CONFIGURATION, PEERS = "metallb-webhook-cert", "metallb-webhook-configuration", "bgppeers.metallb.io"
NAME = f"metallb-webhook-service.{NAMESPACE}.svc"
KEYS = {"ca.crt", "ca.key", "tls.crt", "tls.key"}


class Hooks:
    """A controller that serves webhooks."""

    def __init__(self, plane, *flags, pod_name="controller-0", env=()):
        self.plane = plane
        ports = [Port("127.0.0.1") for _ in range(2)]
        self.port, self.probes = (p.number for p in ports)
        for p in ports:
            p.close()
        self.program = STEELLB.controller(plane, "--webhook-mode=enabled", f"--webhook-port={self.port}",
                                          f"--health-probe-port={self.probes}", *flags, pod_name=pod_name, env=env)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.program.stop()

    def probe(self, path="/readyz"):
        """(status, text)"""
        try:
            with urllib.request.urlopen(f"http://127.0.0.1:{self.probes}{path}", timeout=PATIENCE) as answer:
                return answer.status, answer.read().decode()
        except urllib.error.HTTPError as e:
            return e.code, e.read().decode()
        except OSError:
            return 0, "no answer"

    def until_ready(self):
        self.program.until(lambda: self.probe()[0] == 200, "the webhooks can answer")
        return self

    def certificate(self, ca):
        """The served certificate in DER; raises SSLError if it does not verify against `ca` (PEM)."""
        context = ssl.create_default_context(cadata=ca.decode())
        with socket.create_connection(("127.0.0.1", self.port), PATIENCE) as plain:
            with context.wrap_socket(plain, server_hostname=NAME) as tls:
                return tls.getpeercert(binary_form=True)


@pytest.fixture(scope="module")
def shared_plane():
    """A separate control plane, since webhooks would affect other tests. Their Service leads to localhost, and has no endpoints."""
    with ControlPlane(args=["--enable-aggregator-routing=false"]) as p:
        p.install()
        yield p


@pytest.fixture(autouse=True)
def nothing_left(shared_plane):
    """Each test begins with an empty Secret, and no registered webhooks."""
    admin = shared_plane.admin
    for kind, name, namespace in (("ValidatingWebhookConfiguration", CONFIGURATION, None), ("Secret", SECRET, NAMESPACE)):
        if admin.find(kind, name, namespace):
            admin.delete(kind, name, namespace)
    admin.apply(documents(DEPLOY / "webhooks" / "secret.yaml")[0])
    admin.patch("CustomResourceDefinition", PEERS, {"spec": {"conversion": {"strategy": "None", "webhook": None}}})


def secret(plane):
    """{key: PEM}"""
    data = plane.admin.get("Secret", SECRET, NAMESPACE).get("data", {})
    return {name: base64.b64decode(value) for name, value in data.items()}


def write_secret(plane, **files):
    data = {name.replace("_", "."): base64.b64encode(value).decode() for name, value in files.items()}
    plane.admin.patch("Secret", SECRET, {"data": data}, NAMESPACE)


def der(pem):
    return ssl.PEM_cert_to_DER_cert(pem.decode())


def ask(plane, port):
    """Registers the webhooks at this port. There is no kube-proxy, so the Service is an ExternalName for localhost."""
    plane.admin.apply({"apiVersion": "v1", "kind": "Service",
                       "metadata": {"name": "metallb-webhook-service", "namespace": NAMESPACE},
                       "spec": {"type": "ExternalName", "externalName": "localhost"}})
    configuration = documents(DEPLOY / "webhooks" / "validation.yaml")[0]
    for webhook in configuration["webhooks"]:
        webhook["clientConfig"]["service"]["port"] = port
    conversion = documents(DEPLOY / "webhooks" / "conversion" / "bgppeers.yaml")[0]
    conversion["spec"]["conversion"]["webhook"]["clientConfig"]["service"]["port"] = port
    plane.admin.apply(configuration)
    plane.admin.patch("CustomResourceDefinition", PEERS, conversion)


def bundles(plane):
    """The CA bundles of each validating webhook and of the conversion webhook."""
    hooks = plane.admin.get("ValidatingWebhookConfiguration", CONFIGURATION)["webhooks"]
    conversion = plane.admin.get("CustomResourceDefinition", PEERS)["spec"]["conversion"]
    return [base64.b64decode(c["clientConfig"].get("caBundle", "")) for c in (*hooks, conversion["webhook"])]


def until_injected(plane):
    def injected():
        authority = secret(plane).get("ca.crt")
        return authority and set(bundles(plane)) == {authority}
    until(injected, PATIENCE, "the authority is known to the API server")


def text_of(pem, *options):
    return subprocess.run(["openssl", "x509", "-noout", *options], input=pem, check=True, stdout=subprocess.PIPE).stdout.decode()


def test_first_start(plane):
    """The controller becomes ready although no validating or conversion webhook is registered."""
    with Hooks(plane) as hooks:
        hooks.until_ready()
        assert hooks.probe("/readyz?verbose") == (200, "[+]readyz ok\n[+]webhook ok\nhealthz check passed\n")
        made = secret(plane)
        assert set(made) == KEYS
        assert hooks.certificate(made["ca.crt"]) == der(made["tls.crt"])
        assert made["ca.key"].startswith(b"-----BEGIN RSA PRIVATE KEY-----")
        assert "O = metallb, CN = cert" in text_of(made["ca.crt"], "-subject")
        assert NAME in text_of(made["tls.crt"], "-ext", "subjectAltName")
        hooks.program.until_log("no webhook configuration")
        assert "conversion" not in hooks.program.log()


def test_service_of_another_name(plane):
    """MetalLB 0.13 calls it webhook-service; adopt then gives this flag. A certificate that is there for the other name is no use."""
    with Hooks(plane) as hooks:
        hooks.until_ready()
    with Hooks(plane, "--cert-service-name=webhook-service") as hooks:
        hooks.until_ready()
        assert f"DNS:webhook-service.{NAMESPACE}.svc" in text_of(secret(plane)["tls.crt"], "-ext", "subjectAltName")


def test_restart(plane):
    with Hooks(plane) as hooks:
        hooks.until_ready()
    before = plane.admin.get("Secret", SECRET, NAMESPACE)
    with Hooks(plane) as hooks:
        hooks.until_ready()
        assert hooks.certificate(secret(plane)["ca.crt"]) == der(secret(plane)["tls.crt"])
    assert plane.admin.get("Secret", SECRET, NAMESPACE) == before


def test_missing_secret(plane):
    plane.admin.delete("Secret", SECRET, NAMESPACE)
    with Hooks(plane) as hooks:
        hooks.until_ready()
        assert set(secret(plane)) == KEYS


def test_no_rights(plane):
    """A speaker's account may read Secrets, but make none. The controller runs nevertheless, and says what it lacks."""
    plane.admin.delete("Secret", SECRET, NAMESPACE)
    with Hooks(plane, env={"KUBECONFIG": plane.kubeconfig("speaker")}) as hooks:
        line = hooks.program.until_log("cannot write an object for the webhooks")
        assert SECRET in line and "forbidden" in line and "--webhook-mode=disabled" in line
        assert hooks.probe() == (500, "[+]readyz ok\n[-]webhook failed: there is no certificate yet\nhealthz check failed\n")
        assert hooks.probe("/healthz") == (200, "ok")


def test_port_is_taken(plane):
    """The webhooks start once another process releases the port."""
    with socket.socket() as other:
        other.bind(("127.0.0.1", 0))
        other.listen()
        port = other.getsockname()[1]
        with Hooks(plane, f"--webhook-port={port}") as hooks:
            assert "--webhook-port" in hooks.program.until_log("cannot serve webhooks")
            status, text = hooks.probe("/readyz/webhook")
            assert status == 500 and "in use" in text
            other.close()
            hooks.until_ready()


@pytest.mark.quick("The webhook's certificate is renewed before it expires")
def test_near_its_end(plane, tmp_path):
    """A certificate with a month left is renewed while the webhooks run, by the same authority."""
    with Hooks(plane) as hooks:
        hooks.until_ready()
        made = secret(plane)
        for name, pem in made.items():
            (tmp_path / name).write_bytes(pem)
        openssl("req", "-x509", "-config", "/dev/null", "-key", str(tmp_path / "tls.key"), "-days", "30", "-subj", "/CN=x",
                "-addext", f"subjectAltName=DNS:{NAME}", "-addext", "basicConstraints=critical,CA:FALSE", "-CA",
                str(tmp_path / "ca.crt"), "-CAkey", str(tmp_path / "ca.key"), "-out", str(tmp_path / "old.crt"))
        old = (tmp_path / "old.crt").read_bytes()
        write_secret(plane, tls_crt=old)
        until(lambda: secret(plane)["tls.crt"] != old, PATIENCE, "another certificate")
        new = secret(plane)
        assert new["ca.crt"] == made["ca.crt"]
        until(lambda: hooks.certificate(made["ca.crt"]) == der(new["tls.crt"]), PATIENCE, "it is in use")


def test_authority_is_mended(plane):
    with Hooks(plane) as hooks:
        ask(plane, hooks.port)
        until_injected(plane)
        plane.admin.patch("ValidatingWebhookConfiguration", CONFIGURATION, how="json", patch=[
            {"op": "replace", "path": "/webhooks/2/clientConfig/caBundle", "value": base64.b64encode(
                secret(plane)["tls.crt"]).decode()}])
        until_injected(plane)
        write_secret(plane, ca_crt=b"")  # without the CA, all certificates are regenerated
        until(lambda: secret(plane)["ca.crt"], PATIENCE, "another authority")
        until_injected(plane)


def test_two_replicas(plane):
    """They begin at the same time, and agree."""
    with Hooks(plane) as one, Hooks(plane, pod_name="controller-1") as two:
        ask(plane, one.port)
        one.until_ready()
        two.until_ready()
        until_injected(plane)

        def agree():
            made = secret(plane)
            return {h.certificate(made["ca.crt"]) for h in (one, two)} == {der(made["tls.crt"])}
        until(agree, PATIENCE, "both have the certificate of the Secret")


def test_certificate_from_a_folder(plane, tmp_path):
    authority = Authority(str(tmp_path / "pki"))
    for name in ("old", "new"):
        authority.server(name, ["127.0.0.1"], [NAME])
    folder = tmp_path / "mounted"
    folder.mkdir()
    with Hooks(plane, "--disable-cert-rotation", f"--cert-dir={folder}") as hooks:
        hooks.program.until_log("the webhooks have no certificate")
        assert hooks.probe("/readyz/webhook") == (
            500, f"internal server error: {folder}/tls.crt or its key is missing\n")
        for name in ("old", "new"):
            for suffix, part in (("key", "tls.key"), ("crt", "tls.crt")):
                shutil.copy(authority.path(f"{name}.{suffix}"), folder / ".part")
                os.rename(folder / ".part", folder / part)
            hooks.until_ready()
            assert hooks.certificate(authority.read("ca.crt")) == der(authority.read(name + ".crt"))
    assert secret(plane) == {}


def test_objects_are_accepted_and_refused(plane):
    """`onlywebhook` assigns no addresses, but serves the webhooks."""
    with Hooks(plane, "--webhook-mode=onlywebhook") as hooks:
        ask(plane, hooks.port)
        hooks.until_ready()
        until_injected(plane)

        def refused():
            try:
                plane.admin.create(pool("bad", "198.18.9.9-198.18.9.1"))
            except ApiError as e:
                return e
            plane.admin.delete("IPAddressPool", "bad", NAMESPACE)  # the API server has not heard of the webhook yet
            return None
        error = until(refused, PATIENCE, "a pool is refused")
        assert 'admission webhook "ipaddresspoolvalidationwebhook.metallb.io" denied the request' in error.message
        plane.admin.create(pool("good", "198.18.9.1-198.18.9.9"))
        plane.admin.delete("IPAddressPool", "good", NAMESPACE)


def test_peers_in_both_versions(plane):
    old, new = "metallb.io/v1beta1", "metallb.io/v1beta2"
    with Hooks(plane) as hooks:
        ask(plane, hooks.port)
        hooks.until_ready()
        until_injected(plane)
        peer = {"apiVersion": old, "kind": "BGPPeer", "metadata": {"name": "router", "namespace": NAMESPACE},
                "spec": {"myASN": 64512, "peerASN": 64513, "peerAddress": "192.0.2.1", "nodeSelectors": [
                    {"matchLabels": {"rack": "1"}}]}}

        def created():
            try:
                return plane.admin.create(peer)
            except ApiError as e:  # the definition has just changed
                assert "conversion webhook" in e.message, e
                return None
        assert until(created, PATIENCE, "a peer is taken in the old version")["apiVersion"] == old
        stored = plane.admin.get("BGPPeer", "router", NAMESPACE, api=new)["spec"]
        assert stored["peerAddress"] == "192.0.2.1" and stored["nodeSelectors"] == [{"matchLabels": {"rack": "1"}}]
        plane.admin.patch("BGPPeer", "router", {"spec": {"peerASN": 64514}}, NAMESPACE, api=new)
        assert plane.admin.get("BGPPeer", "router", NAMESPACE, api=old)["spec"]["peerASN"] == 64514
        plane.admin.delete("BGPPeer", "router", NAMESPACE)


@pytest.mark.full
def test_metallb_takes_over_and_back(plane):
    """Each controller accepts the other's Secret and leaves it unchanged."""
    plane.admin.apply(deployment())
    ask(plane, 443)  # MetalLB injects before it does anything else; no webhook is called here
    metallb = METALLB.controller(plane, "--webhook-mode=enabled")
    metallb.until(lambda: set(secret(plane)) == KEYS, "MetalLB has made its certificate")
    until_injected(plane)
    metallb.stop()
    before = secret(plane)
    with Hooks(plane) as hooks:
        hooks.until_ready()
        assert hooks.certificate(before["ca.crt"]) == der(before["tls.crt"])
    assert secret(plane) == before

    write_secret(plane, ca_crt=b"", tls_crt=b"")
    with Hooks(plane) as hooks:
        hooks.until_ready()
    ours = secret(plane)
    plane.admin.patch("ValidatingWebhookConfiguration", CONFIGURATION, how="json", patch=[
        {"op": "remove", "path": f"/webhooks/{i}/clientConfig/caBundle"} for i in range(6)])
    metallb = METALLB.controller(plane, "--webhook-mode=enabled")
    until_injected(plane)  # by MetalLB, after it has looked at the Secret
    metallb.stop()
    assert secret(plane) == ours
