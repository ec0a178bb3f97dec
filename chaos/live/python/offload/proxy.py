"""An HTTP proxy before an object store that records requests for parts, and delays, refuses or cuts them."""

import http.client
import re
import socket
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer


def exchange(port, method, target, headers, body):
    """Status, headers and body of one request to a loopback port."""
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=30)
    try:
        connection.request(method, target, body, headers)
        response = connection.getresponse()
        return response.status, dict(response.getheaders()), response.read()
    finally:
        connection.close()


def error(status, code):
    return status, {}, f"<Error><Code>{code}</Code><Message>refused by the test</Message></Error>".encode()


class Server(ThreadingHTTPServer):
    request_queue_size = 256

    def handle_error(self, request, client_address):
        """A killed node leaves broken connections."""


def serve(respond, stack):
    """Serves `respond(request, body)` and returns the port. It returns status, headers, body, and optionally where to cut."""

    class Handler(BaseHTTPRequestHandler):
        protocol_version, disable_nagle_algorithm = "HTTP/1.1", True

        def handle_any(self):
            length = int(self.headers.get("Content-Length", 0))
            sent = self.rfile.read(length)
            if len(sent) < length:
                raise ConnectionError
            status, headers, body, *cut = respond(self, sent)
            self.send_response_only(status)
            for name, value in headers.items():
                if name.lower() not in ("content-length", "transfer-encoding", "connection"):
                    self.send_header(name, value)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body[: cut[0]] if cut else body)
            if cut:
                self.connection.shutdown(socket.SHUT_RDWR)

        do_GET = do_PUT = do_POST = do_DELETE = handle_any

    server = Server(("127.0.0.1", 0), Handler)
    threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
    stack.callback(server.shutdown)
    return server.server_port


class Proxy:
    """`fault(method, target, body, forward)` replaces the handling of requests; `forward(body)` returns the store's response."""

    def __init__(self, port, stack):
        self.port, self.delay, self.fault, self.requests = port, 0, None, []
        self.url = f"http://127.0.0.1:{serve(self.respond, stack)}"

    def respond(self, request, body):
        def forward(body):
            return exchange(self.port, request.command, request.path, dict(request.headers), body)

        # A node checks its store at a varying time after its start, with a probe object or the first byte of a part.
        if re.search(r"\.\d{4}$", request.path) and request.headers.get("Range") != "bytes=0-0":
            self.requests.append((request.command, request.path))
        time.sleep(self.delay)
        fault = self.fault
        return fault(request.command, request.path, body, forward) if fault else forward(body)

    def count(self, method):
        return sum(own == method for own, _ in self.requests)
