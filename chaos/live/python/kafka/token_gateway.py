"""Stands in for a managed Kafka: it ends TLS and OAUTHBEARER, and forwards all other requests to a broker on loopback."""

import base64
import hashlib
import hmac
import socket
import ssl
import struct
import threading
import time
from contextlib import suppress
from datetime import datetime
from urllib.parse import parse_qsl, quote, urlencode, urlsplit

SASL_HANDSHAKE, SASL_AUTHENTICATE = 17, 36


def sized(data, length=">i"):
    return struct.pack(length, len(data)) + data


def read_frame(stream):
    return stream.read(int.from_bytes(stream.read(4)))


def msk_identity(token, secrets, region):
    """The key ID and session token of a valid MSK token, or else `None`."""
    url = urlsplit(base64.urlsafe_b64decode(token + "==").decode())
    query = dict(parse_qsl(url.query))
    signature, _ = query.pop("X-Amz-Signature"), query.pop("User-Agent")
    key_id, date = query["X-Amz-Credential"].split("/")[0], query["X-Amz-Date"]
    scope, key = [date[:8], region, "kafka-cluster", "aws4_request"], f"AWS4{secrets[key_id]}".encode()
    signed = urlencode(sorted(query.items()), quote_via=quote)
    request = f"GET\n/\n{signed}\nhost:kafka.{region}.amazonaws.com\n\nhost\n{hashlib.sha256().hexdigest()}"
    for part in (*scope, "\n".join(["AWS4-HMAC-SHA256", date, "/".join(scope), hashlib.sha256(request.encode()).hexdigest()])):
        key = hmac.digest(key, part.encode(), "sha256")
    is_current = abs(datetime.fromisoformat(date).timestamp() - time.time()) < 60
    return (key_id, query.get("X-Amz-Security-Token")) if is_current and key.hex() == signature else None


class Gateway:
    """`identify(token)` returns the client's identity, which `logins` records, or `None`. It announces sessions of a second."""

    def __init__(self, broker_port, certificate, key, identify):
        self.broker_port, self.identify, self.logins = broker_port, identify, []
        self.tls, self.listener = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), socket.create_server(("127.0.0.1", 0))
        self.tls.load_cert_chain(certificate, key)
        self.port = self.listener.getsockname()[1]
        self.address = f"127.0.0.1:{self.port}"
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        while True:
            threading.Thread(target=self.serve, args=(self.listener.accept()[0],), daemon=True).start()

    def serve(self, accepted):
        with suppress(OSError), self.tls.wrap_socket(accepted, server_side=True) as client, client.makefile("rb") as requests:
            if not self.log_in(client, requests):
                return
            real, own = (b"127.0.0.1" + struct.pack(">i", port) for port in (self.broker_port, self.port))
            with socket.create_connection(("127.0.0.1", self.broker_port)) as broker, broker.makefile("rb") as responses:
                while request := read_frame(requests):
                    broker.sendall(sized(request))
                    client.sendall(sized(read_frame(responses).replace(real, own)))

    def log_in(self, client, requests):
        request, mechanism = read_frame(requests), sized(b"OAUTHBEARER", ">h")
        if int.from_bytes(request[:2]) != SASL_HANDSHAKE or not request.endswith(mechanism):
            return False
        client.sendall(sized(request[4:8] + struct.pack(">hi", 0, 1) + mechanism))
        request = read_frame(requests)
        if int.from_bytes(request[:2]) != SASL_AUTHENTICATE:
            return False
        identity = self.identify(request.split(b"n,,\x01auth=Bearer ")[1].split(b"\x01")[0].decode())
        self.logins.append(identity)
        challenge = b"" if identity else b'{"status":"invalid_token"}'
        client.sendall(sized(request[4:8] + struct.pack(">hh", 0, -1) + sized(challenge) + struct.pack(">q", 1000)))
        return bool(identity)
