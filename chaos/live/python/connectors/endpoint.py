"""Both ends of a webhook: a server for the HTTP sink, and a sender for the source."""

import base64
import hmac
import http.client
import ssl
import threading
import time
from collections import defaultdict, deque
from contextlib import closing
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any, NamedTuple

from fixture import Connectors, eventually
from region import free_ports

KEY = b"thirty-two bytes of signing key."
SECRET = "whsec_" + base64.b64encode(KEY).decode()


def signed(name: str, body: bytes, timestamp: str | None = None) -> dict[str, str]:
    """The headers of Standard Webhooks."""
    timestamp = timestamp or str(int(time.time()))
    tag = hmac.digest(KEY, f"{name}.{timestamp}.".encode() + body, "sha256")
    return {"Webhook-Id": name, "Webhook-Timestamp": timestamp, "Webhook-Signature": "v1," + base64.b64encode(tag).decode()}


def post(sources: Connectors, name: str, body: bytes, headers: dict[str, str]) -> int | None:
    """The status; `None` if the node is down."""
    with closing(http.client.HTTPConnection("127.0.0.1", sources.node.ports["http"], timeout=60)) as connection:
        try:
            connection.request("POST", f"/webhooks/{sources.namespace}/{name}", body, headers)
            return connection.getresponse().status
        except OSError, http.client.HTTPException:
            return None


def deliver(sources: Connectors, name: str, text: str) -> None:
    """Sends a webhook, with its text as ID, until it is accepted."""
    eventually(lambda: post(sources, name, text.encode(), signed(text, text.encode())), 200)


class Request(NamedTuple):
    body: str
    headers: Any
    status: int
    time: float


class Endpoint:
    """Records requests. A body gets the statuses in `script` first, and then 200."""

    def __init__(self, tls: ssl.SSLContext | None = None) -> None:
        (self.port,), self.tls = free_ports(1), tls
        self.url = f"{'https' if tls else 'http'}://localhost:{self.port}/hook"
        self.requests: list[Request] = []
        self.script: dict[str, deque[int]] = defaultdict(deque)
        self.start()

    def start(self) -> None:
        requests, script, url = self.requests, self.script, self.url

        class Handler(BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                body = self.rfile.read(int(self.headers["Content-Length"])).decode()
                status = 400 if self.path != "/hook" else script[body].popleft() if script[body] else 200
                requests.append(Request(body, self.headers, status, time.monotonic()))
                self.send_response_only(status)
                self.send_header("Retry-After", "1" if status == 429 else "0")
                self.send_header("Location", f"{url}/moved")
                self.end_headers()
                self.wfile.write(f"you sent {self.headers['Authorization']}".encode())

        self.server = ThreadingHTTPServer(("127.0.0.1", self.port), Handler)
        if self.tls:
            self.server.socket = self.tls.wrap_socket(self.server.socket, server_side=True)
        threading.Thread(target=self.server.serve_forever, args=[0.05], daemon=True).start()

    def stop(self) -> None:
        self.server.shutdown()
        self.server.server_close()

    def accepted(self) -> list[str]:
        return [request.body for request in self.requests if request.status == 200]
