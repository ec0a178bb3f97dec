"""Passes the requests of the tour on to a broker, and keeps the answers."""

import http.client
import threading
from collections.abc import Iterator
from contextlib import closing, contextmanager
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import urlsplit

CALL = "x-tour-call"
NOT_PASSED = {CALL, "host", "connection", "content-length", "transfer-encoding", "accept-encoding", "expect"}


@dataclass(frozen=True)
class Exchange:
    """One request, the call of the tour that made it, and its answer. Names of headers are in lower case."""

    call: str
    method: str
    path: str
    status: int
    headers: dict[str, str]
    body: bytes


class Relay(ThreadingHTTPServer):
    def __init__(self, broker: str) -> None:
        super().__init__(("127.0.0.1", 0), Passing)
        self.broker = urlsplit(broker).netloc
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.exchanges: list[Exchange] = []


class Passing(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: Relay

    def pass_on(self) -> None:
        asked = {name: value for name, value in self.headers.items() if name.lower() not in NOT_PASSED}
        with closing(http.client.HTTPConnection(self.server.broker, timeout=60)) as broker:
            broker.request(self.command, self.path, self.content() or None, asked)
            answer = broker.getresponse()
            body = answer.read()
        headers = {name.lower(): value for name, value in answer.getheaders()}
        path = urlsplit(self.path).path
        self.server.exchanges.append(Exchange(self.headers.get(CALL, ""), self.command, path, answer.status, headers, body))
        self.send_response_only(answer.status, answer.reason)
        for name, value in answer.getheaders():
            if name.lower() not in NOT_PASSED:
                self.send_header(name, value)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_PUT = do_POST = do_DELETE = pass_on

    def content(self) -> bytes:
        if self.headers.get("Transfer-Encoding") != "chunked":
            return self.rfile.read(int(self.headers.get("Content-Length", "0")))
        content = b""
        while size := int(self.rfile.readline(), 16):
            content += self.rfile.read(size)
            self.rfile.readline()
        self.rfile.readline()
        return content


@contextmanager
def relay_to(broker: str) -> Iterator[Relay]:
    with Relay(broker) as relay:
        threading.Thread(target=relay.serve_forever, daemon=True).start()
        try:
            yield relay
        finally:
            relay.shutdown()
