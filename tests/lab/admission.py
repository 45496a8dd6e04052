# SPDX-License-Identifier: Apache-2.0
"""A default level of Pod Security for all namespaces without a label, as Talos has."""
import json

ENFORCE = "pod-security.kubernetes.io/enforce"


def enforcing(level, folder):
    """The flags of such an API server. Their file is written into the folder."""
    path = folder / "admission.json"
    path.write_text(json.dumps({"apiVersion": "apiserver.config.k8s.io/v1", "kind": "AdmissionConfiguration", "plugins": [{
        "name": "PodSecurity", "configuration": {"apiVersion": "pod-security.admission.config.k8s.io/v1",
                                                 "kind": "PodSecurityConfiguration", "defaults": {"enforce": level, "warn": level}}}]}))
    return [f"--admission-control-config-file={path}"]
