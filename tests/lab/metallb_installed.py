# SPDX-License-Identifier: Apache-2.0
"""MetalLB as its releases ship it: their own manifests in a control plane, and images with their own programs.

    release = RELEASES["0.13.12"]
    with Lab(lambda folder: pack_images(folder, release)) as lab:
        release.install(lab.plane, pool("home", "192.0.2.240-192.0.2.249"), l2_advertisement())

The programs of 0.14.9 and 0.15.2 are not built: those of 0.13.12 run in their place. The programs of 0.16.2 cannot, as they exit
without ServiceBGPStatus and without permission to read the controller's Pod.
"""
import copy
import functools

from lab import images
from lab.cluster import NAMESPACE, documents
from lab.programs import PATIENCE, Cannot, folder_of

OLD_POOLS = "addresspools.metallb.io"
EARLIER = "metallb-0.13"  # of tools/build-cluster
WORKLOADS = ("DaemonSet", "Deployment")
LATER = ("ValidatingWebhookConfiguration", *WORKLOADS)


def quickly_probed(workload):
    """The manifests let ten seconds pass before a Pod can be ready, and tests replace many of them."""
    made = copy.deepcopy(workload)
    for container in made["spec"]["template"]["spec"]["containers"]:
        for name in {"readinessProbe", "startupProbe"} & container.keys():
            container[name].update(initialDelaySeconds=0, periodSeconds=1)
    return made


def until_rolled_out(lab, prefix=""):
    """`prefix` is that of a chart's names."""
    for kind, name in ("deployment", "controller"), ("daemonset", "speaker"):
        lab.kubectl("rollout", "status", "-n", NAMESPACE, f"{kind}/{prefix}{name}", f"--timeout={PATIENCE}s")


class Release:
    def __init__(self, version, manifests, programs):
        """`manifests` and `programs` name modules of tools/build-cluster."""
        self.version, self.manifests, self.programs = version, manifests, programs

    @functools.cached_property
    def missing(self):
        """Why its modules are unavailable here, or None."""
        try:
            for module in self.manifests, self.programs:
                folder_of(module)
        except Cannot as reason:
            return str(reason)
        return None

    @functools.cached_property
    def objects(self):
        return documents(folder_of(self.manifests) / "manifests" / "metallb-native.yaml")

    @property
    def images(self):
        """{role: image}"""
        return {c["name"]: c["image"] for w in self.objects if w["kind"] in WORKLOADS
                for c in w["spec"]["template"]["spec"]["containers"]}

    def install(self, plane, *configuration):
        """Applies the configuration before the webhooks, which reject everything until their server runs."""
        plane.create_namespace(NAMESPACE)
        plane.apply_objects([o for o in [*self.objects, *self.additions()] if o["kind"] not in LATER])
        for obj in configuration:
            plane.admin.apply(obj)
        plane.apply_objects([quickly_probed(o) if o["kind"] in WORKLOADS else o for o in self.objects if o["kind"] in LATER])

    def remove(self, plane):
        """Removes the release, its configuration and any added CRDs. Deleting the namespace deletes its objects."""
        types = [o["metadata"]["name"] for o in plane.admin.list("CustomResourceDefinition")]
        gone = [*(("CustomResourceDefinition", name) for name in types if name.endswith(".metallb.io")), ("Namespace", NAMESPACE)]
        webhooks = [("ValidatingWebhookConfiguration", o["metadata"]["name"]) for o in self.objects
                    if o["kind"] == "ValidatingWebhookConfiguration"]
        for kind, name in [*webhooks, *gone]:
            plane.admin.delete(kind, name)
        for kind, name in gone:
            plane.admin.until_gone(kind, name)

    def additions(self):
        """Objects that the release does not have, and its programs here need."""
        return []

    def pack(self, folder):
        """Images for the nodes."""
        for role, image in self.images.items():
            images.pack(folder / f"{role}-{self.version}.tar", image, {role: folder_of(self.programs) / role})


class ReleaseWithEarlierPrograms(Release):
    """Uses the programs of 0.13.12. They need the CRD AddressPool, which 0.14 removed; upgraded clusters still have it. They support
    neither the TLS flag nor the new name of the webhook certificate."""

    def __init__(self, version):
        super().__init__(version, "metallb-" + version, EARLIER)

    def additions(self):
        group, name = "rbac.authorization.k8s.io", {"name": "addresspools", "namespace": NAMESPACE}
        rule = {"apiGroups": ["metallb.io"], "resources": ["addresspools"], "verbs": ["get", "list", "watch"]}
        subjects = [{"kind": "ServiceAccount", "name": role, "namespace": NAMESPACE} for role in ("controller", "speaker")]
        return [*(o for o in RELEASES["0.13.12"].objects if o["metadata"]["name"] == OLD_POOLS),
                {"apiVersion": group + "/v1", "kind": "Role", "metadata": name, "rules": [rule]},
                {"apiVersion": group + "/v1", "kind": "RoleBinding", "metadata": name, "subjects": subjects,
                 "roleRef": {"apiGroup": group, "kind": "Role", "name": name["name"]}}]

    def pack(self, folder):
        super().pack(folder)
        for role, image in self.images.items():
            path, flags = folder / f"{role}-{self.version}.tar", {"PROGRAM": "/" + role, "WITHOUT": "--tls-min-version="}
            if role == "controller":
                flags["WITH"] = "--webhook-mode=disabled"
            images.pack(path, image, {"flags": images.compiled("flags", folder)}, flags, base=path)


RELEASES = {r.version: r for r in (Release("0.13.12", "metallb-0.13", EARLIER), ReleaseWithEarlierPrograms("0.14.9"),
                                   ReleaseWithEarlierPrograms("0.15.2"), Release("0.16.2", "metallb-chart", "metallb"))}


def pack_images(folder, *releases):
    """For the nodes of a Lab."""
    for release in releases:
        release.pack(folder)
