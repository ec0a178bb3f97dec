"""Logins with a role and its secret or password, with each protocol and on a chosen node. No client here reconnects."""

import base64
import hashlib
import hmac
import json
import struct
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from functools import partial
from http.client import HTTPConnection
from urllib.parse import urlsplit

import websocket
from kafka.kafka_wire import Connection, string
from pika.exceptions import AMQPError, ProbableAccessDeniedError, ProbableAuthenticationError
from region import run, until
from services.fixtures import TIMEOUT, Mqtt, amqp_channel
from services.logins import BAD_LOGIN, NOT_AUTHORIZED
from wire import AUTHENTICATION_ERROR, readable

NAMESPACE = "acme/orders"
USERS = "/admin/v2/meridian/users/acme"
MECHANISMS = ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512")
SASL_HANDSHAKE, SASL_AUTHENTICATE, SASL_AUTHENTICATION_FAILED = 17, 36, 58
# The manual's bound for closing the connections of an ended secret.
CLOSE_SECONDS = 5


class Unauthenticated(Exception):
    """The server refused the credentials."""


class Unauthorized(Exception):
    """The server accepted the credentials, but not for this namespace."""


def cli(node, *words, token=None):
    login = ("--admin-url", f"http://{node.host}:{node.ports['http']}", "--auth-token", f"token:{token or node.token}")
    return run(*words, *login)


def must(node, *words, token=None):
    code, out, error = cli(node, *words, token=token)
    assert code == 0, (words, code, out, error)
    return out


def grant(node, role, namespace=NAMESPACE):
    node.http("POST", f"/admin/v2/namespaces/{namespace}/permissions/{role}", ["produce", "consume"])


def encoded(data):
    return base64.b64encode(data).decode()


def basic(user, password):
    return {"Authorization": "Basic " + encoded(f"{user}:{password}".encode())}


def check_status(status, text):
    if status != 200:
        raise {401: Unauthenticated, 403: Unauthorized}.get(status, AssertionError)(status, text)


def request(address, method, path, headers, body=None):
    with closing(HTTPConnection(address, timeout=TIMEOUT)) as connection:
        connection.request(method, path, body, headers)
        response = connection.getresponse()
        if response.status == 307:
            request(urlsplit(response.headers["Location"]).netloc, method, path, headers, body)
        else:
            check_status(response.status, response.read())


class Sasl(Connection):
    def __init__(self, port, mechanism, tls=None):
        super().__init__(port, tls)
        self.hash = f"sha{mechanism[-3:]}"
        assert self.call(SASL_HANDSHAKE, 1, string(mechanism))[:2] == b"\0\0"

    def step(self, message):
        response = self.call(SASL_AUTHENTICATE, 0, struct.pack(">i", len(message)) + message.encode())
        code, length = struct.unpack_from(">hh", response)
        if code:
            raise (Unauthenticated if code == SASL_AUTHENTICATION_FAILED else AssertionError)(response)
        return response[8 + max(length, 0) :].decode()

    def scram(self, user, password):
        first, sign = f"n={user},r=nonce", partial(hmac.digest, digest=self.hash)
        challenge = self.step(f"n,,{first}")
        nonce, salt, iterations = (field[2:] for field in challenge.split(","))
        salted = hashlib.pbkdf2_hmac(self.hash, password.encode(), base64.b64decode(salt), int(iterations))
        key, final = sign(salted, b"Client Key"), f"c=biws,r={nonce}"
        transcript = f"{first},{challenge},{final}".encode()
        proof = bytes(a ^ b for a, b in zip(key, sign(hashlib.new(self.hash, key).digest(), transcript), strict=True))
        assert self.step(f"{final},p={encoded(proof)}") == f"v={encoded(sign(sign(salted, b'Server Key'), transcript))}"


# A login that keeps its connection returns a function that tells whether the connection is still open.


def pulsar_login(method, node, role, secret, _namespace):
    connection, data = node.raw(), secret if method == "token" else f"{role}:{secret}"
    connection.send("connect", client_version="raw", protocol_version=21, method=method, data=data)
    name, response = connection.receive()
    if name != "connected":
        raise (Unauthenticated if response["error"] == AUTHENTICATION_ERROR else AssertionError)(response)
    return connection.is_alive


def kafka_login(mechanism, node, role, secret, namespace):
    connection = Sasl(node.ports["kafka"], mechanism)
    if mechanism == "PLAIN":
        connection.step(f"\0{role}@{namespace}\0{secret}")
    else:
        connection.scram(f"{role}@{namespace}", secret)
    return lambda: not readable([connection.socket], 0)


def mqtt_login(node, role, secret, namespace):
    client = Mqtt(node, prepare=lambda paho: paho.username_pw_set(f"{role}@{namespace}", secret), check=False)
    if client.reason.is_failure:
        client.close()
        refusal = {BAD_LOGIN: Unauthenticated, NOT_AUTHORIZED: Unauthorized}.get(str(client.reason), AssertionError)
        raise refusal(f"{client.reason} {client.properties}")
    assert not client.publish("state").is_failure
    return lambda: "DISCONNECT" not in client.responses


def amqp_login(node, role, secret, namespace):
    try:
        connection = amqp_channel(node, namespace, (f"{role}@{namespace}", secret)).connection
    except ProbableAuthenticationError as error:
        raise Unauthenticated(error) from error
    except ProbableAccessDeniedError as error:
        raise Unauthorized(error) from error

    def is_open():
        try:
            connection.channel().close()
        except AMQPError:
            return False
        return True

    return is_open


def websocket_login(node, role, secret, namespace):
    url = f"ws://{node.host}:{node.ports['http']}/ws/v2/producer/persistent/{namespace}/web"
    try:
        connection = websocket.create_connection(url, header=basic(role, secret), timeout=TIMEOUT, redirect_limit=0)
    except websocket.WebSocketBadStatusException as error:
        check_status(error.status_code, error.resp_body)
    connection.send(json.dumps({"payload": encoded(b"hello")}))
    assert json.loads(connection.recv())["result"] == "ok"

    def is_open():
        while connection.connected and readable([connection.sock], 0):
            connection.recv_data(control_frame=True)
        return connection.connected

    return is_open


def http_login(method, node, role, secret, namespace):
    headers = {"Authorization": f"Bearer {secret}"} if method == "token" else basic(role, secret)
    request(node.addresses["http"], "POST", f"/topics/persistent/{namespace}/web", headers, b"hello")


def registry_login(node, role, secret, namespace):
    request(node.addresses["http"], "GET", "/schema-registry/subjects", basic(f"{role}@{namespace}", secret))


LOGINS = {
    "MQTT": mqtt_login,
    "AMQP": amqp_login,
    "WebSocket": websocket_login,
    "schema registry": registry_login,
    **{f"HTTP {method}": partial(http_login, method) for method in ("token", "basic")},
    **{f"Pulsar {method}": partial(pulsar_login, method) for method in ("token", "basic")},
    **{f"Kafka {mechanism}": partial(kafka_login, mechanism) for mechanism in MECHANISMS},
}


def attempt(name, *arguments):
    """Waits while the server limits password checks, or a move reopens the topic. Neither says anything about the password."""
    results = []

    def is_checked():
        try:
            results.append(LOGINS[name](*arguments))
        except Exception as error:
            if not any(text in repr(error) for text in ("too many passwords", "is closing; look it up again")):
                raise
        return results

    until("the password is checked", is_checked)
    return results[0]


def attempt_all(nodes, names, *login):
    """Concurrently. Returns a future for each protocol and node."""
    with ThreadPoolExecutor(len(nodes) * len(names)) as pool:
        return {(name, index): pool.submit(attempt, name, node, *login) for name in names for index, node in enumerate(nodes)}


def log_in(nodes, role, secret, names=LOGINS):
    """Returns the connections that stay open."""
    return {key: done.result() for key, done in attempt_all(nodes, names, role, secret, NAMESPACE).items() if done.result()}


def assert_refused(nodes, role, secret, names=LOGINS, namespace=NAMESPACE, refusal=Unauthenticated):
    for key, done in attempt_all(nodes, names, role, secret, namespace).items():
        assert isinstance(done.exception(), refusal), (key, role, done.exception() or "accepted")


def still_open(connections):
    return {key for key, is_open in connections.items() if is_open()}


def assert_open(connections):
    closed = connections.keys() - still_open(connections)
    assert not closed, closed


def await_closed(connections, seconds=CLOSE_SECONDS):
    try:
        until("the connections are closed", lambda: not still_open(connections), seconds)
    except SystemExit as error:
        raise AssertionError(f"{error}; open: {still_open(connections)}") from None


def accepts(node, token):
    status, response = node.ask("GET", "/admin/v2/clusters", token=token)
    assert status in (200, 401), (status, response)
    return status == 200
