# SPDX-License-Identifier: Apache-2.0
"""The commands that query a cluster behave like kubectl. Uses a mock server that returns empty lists."""
import http.server
import json
import os
import pty
import ssl
import subprocess
import threading
import time

import pytest
import yaml

from lab import api_server

TOKEN = "made-up-token"


class Server(api_server.Server):
    """Answers the first `busy` requests for each URL with 429. If `token` is set, requests must carry it."""

    def __init__(self, tls=None, busy=0, token=None):
        super().__init__(("127.0.0.1", 0), Handler)
        self.busy, self.token, self.authorizations = busy, token, set()
        self.asked = {}  # {path with its query: [time]}
        self.impersonated = set()  # [(header, value)] of each request
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        server, path = self.server, self.path
        server.asked.setdefault(path, []).append(time.monotonic())
        server.authorizations.add(self.headers.get("Authorization"))
        server.impersonated.add(tuple(sorted((k.lower(), v) for k, v in self.headers.items() if k.lower().startswith("impersonate-"))))
        if server.token and self.headers.get("Authorization") != "Bearer " + server.token:
            self.answer(401, {"kind": "Status", "message": "Unauthorized"})
        elif len(server.asked[path]) <= server.busy:
            self.answer(429, {"kind": "Status", "message": "too many requests"}, ("Retry-After", "1"))
        else:
            self.answer(200, {"kind": "List", "apiVersion": "v1", "metadata": {"resourceVersion": "1"}, "items": []})

    def answer(self, status, document, *headers):
        body = json.dumps(document).encode()
        self.send_response(status)
        for name, value in (("Content-Type", "application/json"), ("Content-Length", str(len(body))), *headers):
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


@pytest.fixture
def kubeconfig(tmp_path):
    def write(server, user, **cluster):
        path = tmp_path / "kubeconfig"
        path.write_text(yaml.safe_dump({
            "current-context": "x", "contexts": [{"name": "x", "context": {"cluster": "c", "user": "u"}}],
            "clusters": [{"name": "c", "cluster": {"server": server, **cluster}}], "users": [{"name": "u", "user": user}]}))
        return path
    return write


@pytest.mark.parametrize("words", [["check", "--cluster"], ["plan", "--cluster"], ["status", "--cluster"],
                                   ["explain", "web", "--cluster"], ["adopt"]], ids=lambda words: words[0])
def test_server_that_is_busy(steellb, kubeconfig, words):
    """Like kubectl, the client waits for the Retry-After time."""
    with Server(busy=1) as server:
        config = kubeconfig(f"http://127.0.0.1:{server.server_port}", {})
        result = steellb(*words, "--kubeconfig", config)
        assert "too many requests" not in result.out + result.err, result.err
        assert server.asked and {len(times) for times in server.asked.values()} == {2}
        assert min(second - first for first, second in server.asked.values()) > 0.99


def test_no_credentials_without_tls(steellb, kubeconfig):
    """A server without a scheme and without a certificate uses plain HTTP, so the token is not sent."""
    with Server() as server:
        config = kubeconfig(f"127.0.0.1:{server.server_port}", {"token": TOKEN})
        assert steellb("check", "--cluster", "--kubeconfig", config).status == 0
        assert server.authorizations == {None}


def test_server_by_name(steellb, kubeconfig):
    with Server() as server:
        assert steellb("check", "--cluster", "--kubeconfig", kubeconfig(f"http://localhost:{server.server_port}", {})).status == 0
        assert server.asked


def test_acts_as_another_user(steellb, kubeconfig):
    user = {"as": "jane", "as-groups": ["dev", "ops"], "as-user-extra": {"Scopes": ["view", "edit"]}}
    with Server() as server:
        config = kubeconfig(f"http://127.0.0.1:{server.server_port}", user)
        assert steellb("check", "--cluster", "--kubeconfig", config).status == 0
        assert server.impersonated == {(("impersonate-extra-scopes", "edit"), ("impersonate-extra-scopes", "view"),
                                        ("impersonate-group", "dev"), ("impersonate-group", "ops"), ("impersonate-user", "jane"))}


@pytest.mark.parametrize("groups, extras, said", [(32, 32, ""), (33, 32, "as-groups"), (32, 33, "as-user-extra")])
def test_limits_of_impersonation(steellb, kubeconfig, groups, extras, said):
    user = {"as": "jane", "as-groups": [f"g{i}" for i in range(groups)], "as-user-extra": {"scopes": [f"s{i}" for i in range(extras)]}}
    with Server() as server:
        result = steellb("check", "--cluster", "--kubeconfig", kubeconfig(f"http://127.0.0.1:{server.server_port}", user))
        assert f"{said}: more than 32" in result.err if said else [len(headers) for headers in server.impersonated] == [65]


def test_plugin_that_asks_a_person(binary, kubeconfig, tmp_path):
    """An exec plugin can read from the terminal, as with kubectl."""
    key, cert = tmp_path / "key.pem", tmp_path / "cert.pem"
    subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=test",
                    "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", cert], check=True, capture_output=True)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(cert, key)
    plugin = tmp_path / "login"
    plugin.write_text("#!/bin/sh\nprintf 'Code: ' >&2\nread code\nprintf '{\"apiVersion\":\"client.authentication.k8s.io/v1\",'\n"
                      "printf '\"kind\":\"ExecCredential\",\"status\":{\"token\":\"%s\"}}' \"$code\"\n")
    plugin.chmod(0o755)
    user = {"exec": {"apiVersion": "client.authentication.k8s.io/v1", "command": "./login", "interactiveMode": "Always"}}
    with Server(tls, token=TOKEN) as server:
        config = kubeconfig(f"https://127.0.0.1:{server.server_port}", user, **{"certificate-authority": str(cert)})
        ours, theirs = pty.openpty()
        process = subprocess.Popen([binary, "check", "--cluster", "--kubeconfig", config], stdin=theirs, stdout=subprocess.PIPE,
                                   stderr=subprocess.PIPE)
        os.close(theirs)
        os.write(ours, (TOKEN + "\n").encode())
        out, err = process.communicate(timeout=60)
        os.close(ours)
        assert process.returncode == 0 and b"Code: " in err, out + err
        assert server.authorizations == {"Bearer " + TOKEN}


@pytest.mark.parametrize("proxy", [False, True], ids=["server", "proxy"])
def test_a_name_that_tls_cannot_use(steellb, kubeconfig, proxy):
    """OpenSSL refuses a name of more than 255 bytes."""
    name = "a." * 128 + "test"
    with Server() as server:
        settings = {"proxy-url": f"https://{name}:{server.server_port}"} if proxy else {"tls-server-name": name}
        result = steellb("check", "--cluster", "--kubeconfig", kubeconfig(f"https://127.0.0.1:{server.server_port}", {}, **settings))
    assert result.status == 2 and "at most 255 bytes" in result.err
    assert ("proxy: " if proxy else "tls-server-name") in result.err
