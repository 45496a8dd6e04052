# SPDX-License-Identifier: Apache-2.0
"""A Service of type LoadBalancer with a Pod on each node, and a client for it."""
from lab import images
from lab.folder import NODES
from lab.netns import until
from lab.objects import ips, service
from lab.programs import PATIENCE

LABELS = {"app": "web"}
DEPLOYMENT = {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web", "namespace": "default"},
              "spec": {"replicas": len(NODES), "selector": {"matchLabels": LABELS},
                       "template": {"metadata": {"labels": LABELS},
                                    "spec": {"containers": [{"name": "web", "image": images.name_of("web")}]}}}}


def of_pods(name):
    """A Service that selects the web Pods."""
    return service(name, selector=LABELS, ports=[{"port": 80, "targetPort": 8080}])


def start(lab):
    """Creates the Service, and the Pods if needed. Returns its address once it answers."""
    lab.plane.admin.apply(DEPLOYMENT)
    lab.plane.admin.create(of_pods("web"))
    lab.kubectl("rollout", "status", "deployment/web", f"--timeout={PATIENCE}s")
    address = ips(lab.plane.admin.until(ips, "Service", "web", "default"))[0]
    until(lambda: ask(lab, address), PATIENCE, f"the first answer from {address}")
    return address


def ask(lab, address):
    """The name of the Pod that answers, or nothing."""
    return lab.net.run("client", "curl", "-s", "--max-time", "1", f"http://{address}/", check=False).strip()
