# SPDX-License-Identifier: Apache-2.0
"""Signatures and attestations by cosign.

In a job of GitHub Actions with an OIDC token and no COSIGN_KEY, signing is keyless, and Sigstore's public log records it. A signature with
a key goes only to the registry.
"""
import os
import pathlib

import commands
from registry import Registry
from source import Cannot

CONFIG = pathlib.Path(os.environ.get("XDG_CONFIG_HOME") or pathlib.Path.home() / ".config") / "steellb"


class Signer:
    def __init__(self, registry: Registry) -> None:
        """Opens the key, so that a wrong one is found before a push."""
        self._cosign = commands.pinned("cosign")
        self._env = {"COSIGN_PASSWORD": "", **registry.environment()}
        self._options = ["--yes", *(["--allow-http-registry"] if registry.is_plain else [])]
        self.public_key = ""
        key = os.environ.get("COSIGN_KEY", "")
        if not key and os.environ.get("ACTIONS_ID_TOKEN_REQUEST_URL"):
            return
        if key.startswith("-----"):
            key = "env://COSIGN_KEY"
        key = key or self._own_key()
        try:
            self.public_key = commands.output(self._cosign, "public-key", "--key", key, env=self._env) + "\n"
        except Cannot as reason:
            raise Cannot("the key %s cannot be opened; check COSIGN_KEY and COSIGN_PASSWORD: %s" % (key, reason)) from reason
        self._options += ["--key", key, "--use-signing-config=false", "--tlog-upload=false"]

    def _own_key(self) -> str:
        key = CONFIG / "cosign.key"
        if not key.exists():
            CONFIG.mkdir(mode=0o700, parents=True, exist_ok=True)
            commands.output(self._cosign, "generate-key-pair", env=self._env, folder=CONFIG)
            commands.say("made the signing key %s; keep it, or name another one in COSIGN_KEY" % key)
        return str(key)

    def sign(self, reference: str) -> None:
        """Of an index, also the image of each architecture."""
        commands.output(self._cosign, "sign", "--recursive", *self._options, reference, env=self._env)

    def attest(self, reference: str, sbom: pathlib.Path) -> None:
        commands.output(self._cosign, "attest", "--type", "spdxjson", "--predicate", sbom, *self._options, reference, env=self._env)
