# SPDX-License-Identifier: Apache-2.0
"""The registry that a release goes to: its name, one login for skopeo, helm and cosign, and questions to it before a push.

None of those programs can ask for the right to push without pushing, so the questions follow the OCI Distribution Specification directly.
"""
from __future__ import annotations

import base64
import contextlib
import dataclasses
import json
import os
import pathlib
import re
import tempfile
import urllib.error
import urllib.parse
import urllib.request
from email.message import Message

import commands
import oci
from source import Cannot

IMAGE, CHART = "steellb", "charts/steellb"  # repositories below REGISTRY
NAME = re.compile(r"(?:(https?|oci|docker)://)?((?:[a-z0-9][a-z0-9.-]*|\[[0-9a-f:]+\])(?::\d+)?)((?:/[a-z0-9]+(?:[._-]+[a-z0-9]+)*)*)/?")
LOOPBACK = re.compile(r"(localhost|127\.\d+\.\d+\.\d+|\[::1\])(:\d+)?")
ACCEPT = ", ".join([oci.INDEX, oci.MANIFEST, "application/vnd.docker.distribution.manifest.list.v2+json",
                    "application/vnd.docker.distribution.manifest.v2+json"])
# Docker Hub has another name for its API, and a third one in the files of logins.
HUB, HUB_API, HUB_LOGIN = "docker.io", "registry-1.docker.io", "https://index.docker.io/v1/"
LOG_IN = "log in with `skopeo login %s` or `docker login`, or set REGISTRY_USER and REGISTRY_PASSWORD"
TIMEOUT = 30  # seconds


@dataclasses.dataclass
class Answer:
    status: int
    headers: Message
    body: bytes


class Registry:
    def __init__(self, text: str) -> None:
        """`text` is HOST[:PORT][/PATH]. The protocol is HTTP on loopback and after `http://`, and HTTPS otherwise."""
        found = NAME.fullmatch(text.strip().lower())
        if not found or not (re.search(r"[.:]", found[2]) or found[2] == "localhost"):
            raise Cannot("REGISTRY=%s is not HOST[:PORT][/PATH], such as registry.example/team; HOST needs a dot or a port" % text)
        scheme, self.host, self.path = found.groups()
        self.name = self.host + self.path
        self.is_plain = scheme == "http" or scheme != "https" and LOOPBACK.fullmatch(self.host) is not None
        self._login = find_login(self.host)
        self._folder = tempfile.TemporaryDirectory(prefix="steellb-login-")

    def repository(self, which: str) -> str:
        return "%s/%s" % (self.name, which)

    def environment(self) -> dict[str, str]:
        """For skopeo, helm and cosign, each of which would look for the login in files of its own."""
        file = pathlib.Path(self._folder.name, "config.json")
        hosts = [self.host, *([HUB_LOGIN] if self.host == HUB else [])] if self._login else []
        file.write_text(json.dumps({"auths": {host: {"auth": self._login} for host in hosts}}))
        return dict(os.environ, DOCKER_CONFIG=self._folder.name, REGISTRY_AUTH_FILE=str(file), HELM_REGISTRY_CONFIG=str(file))

    def check_writable(self, which: str) -> None:
        """Opens an upload and cancels it."""
        answer = self._ask("POST", which, "blobs/uploads/")
        if answer.status != 202:
            raise self._refusal("a push to " + self.repository(which), answer)
        with contextlib.suppress(Cannot):  # a registry also drops it after a while
            self._ask("DELETE", which, answer.headers.get("Location", ""))

    def manifest(self, which: str, tag: str) -> bytes | None:
        answer = self._ask("GET", which, "manifests/" + tag)
        if answer.status not in (200, 404):
            raise self._refusal("a look at %s:%s" % (self.repository(which), tag), answer)
        return answer.body if answer.status == 200 else None

    def push_image(self, layout: pathlib.Path, reference: str) -> None:
        """`reference` is `:TAG` or `@DIGEST`."""
        # The skopeo of Ubuntu 22.04 lacks this option.
        preserve = ["--preserve-digests"] if "--preserve-digests" in commands.output("skopeo", "copy", "--help") else []
        commands.output("skopeo", "--insecure-policy", "copy", "--quiet", "--all", *preserve,
                        *(["--dest-tls-verify=false"] if self.is_plain else []), "oci:%s" % layout,
                        "docker://" + self.repository(IMAGE) + reference, env=self.environment())

    def push_chart(self, chart: pathlib.Path) -> None:
        commands.output(commands.pinned("helm"), "push", chart, "oci://" + self.repository(CHART).rpartition("/")[0],
                        *(["--plain-http"] if self.is_plain else []), env=self.environment())

    def _refusal(self, what: str, answer: Answer) -> Cannot:
        said = " ".join(answer.body.decode(errors="replace").split())[:200]
        with contextlib.suppress(ValueError, LookupError, TypeError):
            said = json.loads(answer.body)["errors"][0]["message"]
        remedy = "check that REGISTRY names a registry that accepts pushes"
        if answer.status in (401, 403):
            remedy = ("the login is wrong or may not push there; " if self._login else "") + LOG_IN % self.host
        return Cannot("the registry refuses %s (HTTP %d: %s); %s" % (what, answer.status, said, remedy))

    def _ask(self, method: str, which: str, below: str) -> Answer:
        repository = self.repository(which).partition("/")[2]
        root = "%s://%s/" % ("http" if self.is_plain else "https", HUB_API if self.host == HUB else self.host)
        url = urllib.parse.urljoin("%sv2/%s/" % (root, repository), below)
        answer = self._request(method, url, "")
        if answer.status != 401 or not url.startswith(root):
            return answer
        basic = "Basic " + self._login if self._login else ""
        scheme, _, rest = answer.headers.get("WWW-Authenticate", "").partition(" ")
        challenge = dict(re.findall(r'(\w+)="([^"]*)"', rest))
        if scheme.lower() != "bearer" or "realm" not in challenge:
            return self._request(method, url, basic)
        query = urllib.parse.urlencode({"service": challenge.get("service", ""), "scope": "repository:%s:pull,push" % repository})
        granted = self._request("GET", challenge["realm"] + ("&" if "?" in challenge["realm"] else "?") + query, basic)
        try:
            token = json.loads(granted.body)
            return self._request(method, url, "Bearer " + (token.get("token") or token["access_token"]))
        except (ValueError, KeyError):
            return answer

    def _request(self, method: str, url: str, authorization: str) -> Answer:
        request = urllib.request.Request(url, b"" if method == "POST" else None, {"Accept": ACCEPT}, method=method)
        if authorization:
            request.add_unredirected_header("Authorization", authorization)
        try:
            with urllib.request.urlopen(request, timeout=TIMEOUT) as response:
                return Answer(response.status, response.headers, response.read())
        except urllib.error.HTTPError as error:
            return Answer(error.code, error.headers, error.read())
        except OSError as error:
            reason = str(getattr(error, "reason", error))
            remedy = "check REGISTRY"
            if "CERTIFICATE" in reason:
                remedy = "add its authority to this machine's certificates, or name its file in SSL_CERT_FILE"
            elif "SSL" in reason:
                remedy = "for a registry without TLS, write REGISTRY=http://" + self.name
            raise Cannot("the registry %s cannot be reached (%s); %s" % (self.host, reason, remedy)) from error


def encoded(user: str, password: str) -> str:
    return base64.b64encode(("%s:%s" % (user, password)).encode()).decode()


def login_files() -> list[pathlib.Path]:
    """In the order of containers-auth.json(5)."""
    home, env = pathlib.Path.home(), os.environ
    runtime = env["XDG_RUNTIME_DIR"] + "/containers" if env.get("XDG_RUNTIME_DIR") else "/run/containers/%d" % os.getuid()
    return [pathlib.Path(env.get("REGISTRY_AUTH_FILE") or runtime + "/auth.json"),
            pathlib.Path(env.get("XDG_CONFIG_HOME") or home / ".config", "containers", "auth.json"),
            pathlib.Path(env.get("DOCKER_CONFIG") or home / ".docker", "config.json")]


def find_login(host: str) -> str:
    """USER:PASSWORD in base64, or "" if there is none."""
    if os.environ.get("REGISTRY_USER"):
        return encoded(os.environ["REGISTRY_USER"], os.environ.get("REGISTRY_PASSWORD", ""))
    names = [host, "https://" + host, *([HUB_LOGIN] if host == HUB else [])]
    for file in login_files():
        try:
            config = json.loads(file.read_text())
        except OSError:
            continue
        except ValueError as error:
            raise Cannot("%s is not JSON (%s); mend or remove it" % (file, error)) from error
        for name in names:
            entry = config.get("auths", {}).get(name)
            helper = config.get("credHelpers", {}).get(name) or entry is not None and config.get("credsStore")
            if helper:
                commands.require("docker-credential-" + helper)
                stored = json.loads(commands.output("docker-credential-" + helper, "get", stdin=name))
                return encoded(stored["Username"], stored["Secret"])
            if entry and entry.get("auth"):
                return str(entry["auth"])
    return ""
