"""One caller's connections to each port. A probe returns if it is allowed, and raises `Denied` or `Refused` otherwise."""

import itertools
import json
from contextlib import ExitStack, closing, contextmanager, suppress
from functools import cache, cached_property
from http.client import HTTPConnection

import websocket
from amqp1.proton_clients import connect
from kafka.kafka_wire import Connection
from pika.exceptions import AMQPError
from proton import ProtonException, _reactor
from security.protocol_logins import NAMESPACE, Sasl
from services.fixtures import TIMEOUT, Mqtt, amqp_channel
from services.logins import BAD_LOGIN, NOT_AUTHORIZED
from wire import AUTHENTICATION_ERROR, AUTHORIZATION_ERROR

# These exist before the first probe.
TOPIC, QUEUE, GROUP, SHARE_GROUP, TRANSACTIONAL_ID = "main", "mail", "audit", "agents", "xfer"
NUMBERS = itertools.count()
# Proton would spend 0.2 s on TLS contexts for each connection.
_reactor.SSLConfig = cache(_reactor.SSLConfig)


class Denied(Exception):
    """The caller is not authenticated, or lacks a permission."""


class Refused(Exception):
    """Any other error response."""


def fresh(name):
    return f"{name}{next(NUMBERS)}"


def check_status(status, text):
    if status >= 300:
        raise (Denied if status in (401, 403) else Refused)(status, text)


def check_pulsar(_name, fields):
    if "error" in fields:
        raise (Denied if fields["error"] in (AUTHENTICATION_ERROR, AUTHORIZATION_ERROR) else Refused)(fields)
    return fields


def check_mqtt(reason):
    if reason.is_failure:
        raise (Denied if str(reason) in (BAD_LOGIN, NOT_AUTHORIZED) else Refused)(str(reason))


def require(is_visible):
    """For requests that hide an object instead of failing."""
    if not is_visible:
        raise Denied("not visible")


class Session(ExitStack):
    """`admin` is a super user's session, which creates the objects that a probe destroys."""

    def __init__(self, server, token, admin=None, namespace=NAMESPACE, is_admin=False):
        super().__init__()
        self.server, self.token, self.admin, self.namespace = server, token, admin or self, namespace
        self.headers = {"Authorization": f"Bearer {token}"} if token else {}
        self.password, self.is_admin = token and f"token:{token}", is_admin

    def full_name(self, topic=TOPIC):
        return f"persistent://{self.namespace}/{topic}"

    def path(self, topic=TOPIC):
        return f"persistent/{self.namespace}/{topic}"

    def new_topic(self):
        self.server.http("PUT", f"/admin/v2/{self.path(topic := fresh(TOPIC))}/partitions", 1)
        return topic

    def http(self, method, path, body=None, content_type="application/json"):
        with closing(HTTPConnection(self.server.addresses["http"], timeout=TIMEOUT)) as connection:
            data = body if isinstance(body, bytes | None) else json.dumps(body).encode()
            connection.request(method, path, data, {**self.headers, "Content-Type": content_type})
            response = connection.getresponse()
            check_status(response.status, text := response.read().decode(errors="replace"))
            return text

    def websocket(self, path):
        url = f"ws://{self.server.addresses['http']}/ws/{path}"
        try:
            return closing(websocket.create_connection(url, header=self.headers, timeout=TIMEOUT))
        except websocket.WebSocketBadStatusException as error:
            return check_status(error.status_code, error.resp_body)

    @cached_property
    def pulsar(self):
        connection = self.enter_context(self.server.raw(seconds=TIMEOUT))
        check_pulsar(*connection.connect(self.token))
        return connection

    def command(self, kind, **fields):
        return check_pulsar(*self.pulsar.ask(kind, **fields))

    def kafka(self):
        port = self.server.ports["kafka"]
        connection = Sasl(port, "PLAIN") if self.token else Connection(port)
        if self.token:
            connection.step(f"\0{self.namespace}\0{self.password}")
        return closing(connection)

    @contextmanager
    def mqtt(self, transport="tcp"):
        login = (self.namespace, self.password)
        with Mqtt(self.server, transport=transport, prepare=lambda paho: paho.username_pw_set(*login), check=False) as client:
            check_mqtt(client.reason)
            yield client

    @contextmanager
    def amqp(self):
        try:
            channel = amqp_channel(self.server, self.namespace, ("guest", self.password or "guest"))
            try:
                yield channel
            finally:
                with suppress(AMQPError):
                    channel.connection.close()
        except AMQPError as error:
            is_denied = any(text in repr(error) for text in ("(403)", "may not", "may neither"))
            raise (Denied if is_denied else Refused)(repr(error)) from error

    @contextmanager
    def amqp1(self):
        login = {"user": self.namespace, "password": self.password} if self.token else {}
        try:
            with connect(self.server, **login) as connection:
                yield connection
        except ProtonException as error:
            raise (Denied if "unauthorized-access" in str(error) else Refused)(repr(error)) from error
