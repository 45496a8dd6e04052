# SPDX-License-Identifier: Apache-2.0
"""A mock API server for clusters too large to create in a real one during a test. It serves lists and watches of the given objects over
plain HTTP. Writes are echoed and not stored. All token and access reviews (for metrics) succeed.

    with InNamespace(net._name("oak")):
        api = ApiServer(("127.0.0.1", 8001))
    api.put("services", *services)
    api.write_kubeconfig(path)
"""
import http.server
import json
import re
import socketserver
import threading
import time
import urllib.parse

KINDS = {"services": "Service", "nodes": "Node", "endpointslices": "EndpointSlice"}
PATH = re.compile(r"/(?:api|apis/[^/]+)/[^/]+(?:/namespaces/([^/]+)(?=/.))?/([^/]+)(?:/([^/]+))?")


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_message(self, *_):
        """Logs nothing: errors appear in the role's log."""

    def answer(self, status, document):
        body = json.dumps(document).encode()
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def refuse(self, status, reason, message=""):
        self.answer(status, {"kind": "Status", "apiVersion": "v1", "status": "Failure", "reason": reason, "code": status,
                             "message": message})

    def watch(self, resource, since, seconds):
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Transfer-Encoding", "chunked")
        self.end_headers()
        for event in self.server.events(resource, since, seconds):
            line = json.dumps(event).encode() + b"\n"
            self.wfile.write(b"%x\r\n%s\r\n" % (len(line), line))
        self.close_connection = self.server.has_ended
        if not self.close_connection:
            self.wfile.write(b"0\r\n\r\n")

    def do_GET(self):
        self.server.authorizations.add(self.headers.get("Authorization"))
        url = urllib.parse.urlparse(self.path)
        query = dict(urllib.parse.parse_qsl(url.query))
        found = PATH.fullmatch(url.path)
        if found and found[2] == "pods" and (pod := self.server.objects.get(("pods", found[1], found[3]))):
            self.answer(200, pod)
        elif not found or found[3]:
            self.refuse(404, "NotFound")
        elif "sendInitialEvents" in query:
            self.refuse(422, "Invalid", 'ListOptions.meta.k8s.io "" is invalid: sendInitialEvents: Forbidden: sendInitialEvents is '
                        "forbidden for watch unless the WatchList feature gate is enabled")
        elif query.get("watch") in ("1", "true"):
            self.watch(found[2], int(query.get("resourceVersion") or 0), int(query.get("timeoutSeconds", 3600)))
        else:
            self.answer(200, self.server.list(found[2]))

    def do_POST(self):
        document = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        if self.path.endswith("/tokenreviews"):
            document["status"] = {"authenticated": True, "user": {"username": "reader"}}
        elif self.path.endswith("/subjectaccessreviews"):
            document["status"] = {"allowed": True}
        elif self.path.partition("?")[0].endswith("/events"):
            self.server.posted_events.append(document)
        self.answer(201, document)

    do_PUT = do_PATCH = do_POST


class Server(http.server.ThreadingHTTPServer):
    def server_bind(self):
        """Without the look-up of its own name, which takes half a minute on GitHub's Macs."""
        socketserver.TCPServer.server_bind(self)
        self.server_name, self.server_port = self.server_address[:2]


class ApiServer(Server):
    """Listens in the namespace in which it is made."""
    daemon_threads = True
    request_queue_size = 2048  # a hundred speakers open their watches at once

    def __init__(self, address):
        super().__init__(address, Handler)
        self.changed = threading.Condition()
        self.objects, self.log, self.version, self.has_ended = {}, [], 1, False
        self.authorizations = set()  # of all GET requests; None stands for a missing header
        self.posted_events = []
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def shutdown(self):
        """Also ends the watches. Their sockets would pile up, and select() cannot take descriptors above 1023."""
        super().shutdown()
        with self.changed:
            self.has_ended = True
            self.changed.notify_all()

    def handle_error(self, request, client_address):
        """Ignores errors: a role that exits breaks its watch connections."""

    def put(self, resource, *objects):
        """Adds or replaces."""
        with self.changed:
            for o in objects:
                self.version += 1
                meta = {"uid": f"{resource}-{o['metadata']['name']}", **o["metadata"], "resourceVersion": str(self.version)}
                key = (resource, meta.get("namespace"), meta["name"])
                self.log.append((self.version, resource, "MODIFIED" if key in self.objects else "ADDED", {**o, "metadata": meta}))
                self.objects[key] = self.log[-1][3]
            self.changed.notify_all()

    def delete(self, resource, name, namespace=None):
        with self.changed:
            self.version += 1
            gone = self.objects.pop((resource, namespace, name))
            gone = {**gone, "metadata": {**gone["metadata"], "resourceVersion": str(self.version)}}
            self.log.append((self.version, resource, "DELETED", gone))
            self.changed.notify_all()

    def list(self, resource):
        with self.changed:
            items = [o for (of, _, _), o in self.objects.items() if of == resource]
            first = items[0] if items else {"apiVersion": "v1", "kind": KINDS.get(resource, "")}
            return {"apiVersion": first["apiVersion"], "kind": first["kind"] + "List",
                    "metadata": {"resourceVersion": str(self.version)}, "items": items}

    def events(self, resource, since, seconds):
        """Yields watch events for that long, or until the server is shut down."""
        at, end = 0, time.monotonic() + seconds
        while not self.has_ended and time.monotonic() < end:
            with self.changed:
                self.changed.wait_for(lambda: len(self.log) > at or self.has_ended, end - time.monotonic())
                new, at = self.log[at:], len(self.log)
            for version, of, kind, o in new:
                if of == resource and version > since:
                    yield {"type": kind, "object": o}

    def write_kubeconfig(self, path):
        host, port = self.server_address[:2]
        with open(path, "w", encoding="utf-8") as f:
            json.dump({"apiVersion": "v1", "kind": "Config", "current-context": "test",
                       "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
                       "clusters": [{"name": "test", "cluster": {"server": f"http://{host}:{port}"}}],
                       "users": [{"name": "test", "user": {}}]}, f)
