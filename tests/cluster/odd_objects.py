# SPDX-License-Identifier: Apache-2.0
"""Services, EndpointSlices and Nodes that are odd, but that the API server accepts. A random generator chooses the details."""
from lab.objects import endpoints, node, service

PROTOBUF = "application/vnd.kubernetes.protobuf"
FRAGMENTS = ("\0", "\\", "\\u0000", '"', "<", "\n", "\x1b[2J", "\u202e", "\U0001f600", "\ufffd", "%s%n", ",", " ", "#2", "/", "-1",
             "1e999", '"managedFields":[', "}]", "::", "198.18.0.999", "home", "oak", "3")
NOT_UTF8 = (b"\xff", b"\xc0\x80", b"\xed\xa0\x80", b"\xf4\x90\x80\x80", b"\xe2\x82")
HARMLESS_KEYS = ("metallb.io/note", "metallb.io/ip-allocated-from-pool", "steellb.io/home", "steellb.io/yield", "steellb.io/monitor",
                 "steellb.io/addresses", "steellb.io/probe", "kube-vip.io/loadbalancerIPs", "example.org/note")
REQUEST_KEYS = ("metallb.io/loadBalancerIPs", "metallb.io/address-pool", "metallb.io/allow-shared-ip")


def field(number, *parts):
    """A length-delimited protobuf field of less than 128 bytes."""
    body = b"".join(parts)
    assert len(body) < 128
    return bytes([number << 3 | 2, len(body)]) + body


def address(i):
    return f"198.19.{i >> 8 & 255}.{i & 255}"


class OddObjects:
    """Each method in KINDS writes objects with the name that it gets. `scale` multiplies the length of lists."""

    KINDS = ("annotations", "request", "large_field", "many_ports", "many_keys", "many_addresses", "long_status", "invalid_utf8",
             "odd_slices", "large_slices", "odd_node", "large_node")

    def __init__(self, admin, rng, scale=1):
        self.admin, self.rng, self.scale = admin, rng, scale

    def text(self):
        parts = ["\0", *self.rng.choices(FRAGMENTS, k=self.rng.randrange(5))]
        self.rng.shuffle(parts)
        return "".join(parts) * self.rng.choice((1, 1, 300))

    def many(self):
        return range(self.rng.randrange(1000, 2000) * self.scale)

    def serve(self, name, annotations=None, **spec):
        policy = self.rng.choice(("Cluster", "Local"))
        self.admin.create(endpoints(name))
        self.admin.create(service(name, "default", annotations, allocateLoadBalancerNodePorts=False, externalTrafficPolicy=policy, **spec))

    def assigned(self, name):
        self.serve(name)
        self.admin.until(lambda o: o["status"]["loadBalancer"], "Service", name, "default")

    def patch(self, path, patch):
        self.admin.request("PATCH", "/api/v1/" + path, patch, "application/merge-patch+json")

    # --- Services ---

    def annotations(self, name):
        self.assigned(name)
        self.patch(f"namespaces/default/services/{name}",
                   {"metadata": {"annotations": {key: self.text() for key in self.rng.sample(HARMLESS_KEYS, 5)}}})

    def request(self, name):
        self.serve(name, {self.rng.choice(REQUEST_KEYS): self.text()})

    def large_field(self, name):
        """JSON has six bytes for each of these characters."""
        self.assigned(name)
        self.patch(f"namespaces/default/services/{name}", {"spec": {"loadBalancerIP": self.rng.choice("<>&") * 1450000}})

    def many_ports(self, name):
        self.serve(name, ports=[{"name": f"p{i}", "port": i + 1, "protocol": self.rng.choice(("TCP", "UDP", "SCTP"))} for i in self.many()])

    def many_keys(self, name):
        self.serve(name, {f"metallb.universe.tf/k{i}": "" for i in self.many()[:9000]}, selector={f"k{i}": "" for i in self.many()})
        self.patch(f"namespaces/default/services/{name}", {"metadata": {"labels": {f"k{i}": "" for i in self.many()}}})

    def many_addresses(self, name):
        self.serve(name, externalIPs=[address(i) for i in self.many()], loadBalancerSourceRanges=[address(i) + "/32" for i in self.many()])

    def long_status(self, name):
        self.serve(name, **self.rng.choice(({}, {"loadBalancerClass": "example.org/other"})))
        ingress = [{"ip": address(i)} for i in self.many()] + [{}, {"hostname": "lb.example.org"}]
        self.rng.shuffle(ingress)
        self.patch(f"namespaces/default/services/{name}/status", {"status": {"loadBalancer": {"ingress": ingress}}})

    def invalid_utf8(self, name):
        """Only protobuf can carry such text to the server."""
        self.create_as_protobuf(name, b"")
        self.create_as_protobuf("pending", self.rng.choice(NOT_UTF8))

    def create_as_protobuf(self, name, requested_ip):
        annotation = field(12, field(1, self.rng.choice(HARMLESS_KEYS).encode()), field(2, self.rng.choice(NOT_UTF8)))
        spec = field(2, field(1, b"\x18\x50"), field(4, b"LoadBalancer"), field(8, requested_ip))  # port 80
        body = field(1, field(1, b"v1"), field(2, b"Service")) + field(2, field(1, field(1, name.encode()), annotation), spec)
        self.admin.create(endpoints(name))
        self.admin.request("POST", "/api/v1/namespaces/default/services", b"k8s\0" + body, PROTOBUF)

    # --- EndpointSlices ---

    def add_slice(self, name, suffix, **fields):
        made = {**endpoints(name), **fields}
        made["metadata"].update(name=f"{name}-{suffix}", annotations={"metallb.io/note": self.text()})
        self.admin.create(made)

    def odd_slices(self, name):
        self.serve(name)
        self.add_slice(name, "empty", endpoints=None, ports=[{}])
        self.add_slice(name, "names", addressType="FQDN", endpoints=[{"addresses": ["pod.example.org"]}])
        self.add_slice(name, "text", addressType="IPv6", ports=[{"port": self.rng.choice((-1, 0, 2**31 - 1))}], endpoints=[
            {"addresses": ["2001:db8::1"], "nodeName": "x" * 253, "zone": self.text(), "targetRef": {"name": self.text()}}])

    def large_slices(self, name):
        self.serve(name)
        self.add_slice(name, "ports", ports=[{"name": f"p{i}", "port": -i} for i in self.many()[:20000]])
        for k in range(self.scale):
            self.add_slice(name, f"full-{k}", endpoints=[
                {"addresses": [address(i + n) for n in range(3 * self.scale)], "nodeName": f"n{i}"} for i in range(1000)])

    # --- Nodes ---

    def odd_node(self, name):
        made = node(name)
        made["metadata"]["annotations"] = {"steellb.io/weight": self.text(), "steellb.io/drain": self.text()}
        self.admin.create(made)
        self.odd_node_status(name)

    def odd_node_status(self, name):
        self.patch(f"nodes/{name}/status", {"status": {
            "capacity": {self.text(): "1"}, "addresses": [{"type": "InternalIP", "address": self.text()}],
            "conditions": [{"type": self.text(), "status": self.text(), "lastTransitionTime": "9999-12-31T23:59:59Z"}]}})

    def large_node(self, name):
        made = node(name.ljust(253, "x"), labels={f"k{i}": "" for i in self.many()})
        made["status"]["addresses"] = [{"type": "ExternalIP", "address": address(i)} for i in self.many()[:20000]]
        self.admin.create(made)
