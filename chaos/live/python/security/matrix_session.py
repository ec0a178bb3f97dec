"""One caller's connections to each port. A probe returns if it is allowed, and raises `Denied` or `Refused` otherwise."""

import itertools
import json
import ssl
from contextlib import ExitStack, closing, contextmanager, suppress
from functools import cache, cached_property, partial
from http.client import HTTPConnection, HTTPSConnection

import psycopg
import websocket
from certificates import SERVER, Authority
from kafka.kafka_wire import Connection
from pika import SSLOptions
from pika.exceptions import AMQPError
from proton import ProtonException, SSLDomain, _reactor
from proton.utils import BlockingConnection
from region import until, use_shards
from security.acl_fixtures import SecureServer
from security.protocol_logins import NAMESPACE, Sasl
from services.fixtures import TIMEOUT, Mqtt, amqp_channel
from services.logins import BAD_LOGIN, NOT_AUTHORIZED
from wire import AUTHENTICATION_ERROR, AUTHORIZATION_ERROR, Raw

# These exist before the first probe.
TOPIC, QUEUE, GROUP, SHARE_GROUP, TRANSACTIONAL_ID = "main", "mail", "audit", "agents", "xfer"
TLS_PORTS = {"http": "https", **{name: f"{name}_tls" for name in ("pulsar", "kafka", "mqtt", "amqp", "sql")}}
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


class MatrixServer(SecureServer):
    """Has a worker, and every port with and without TLS."""

    def __init__(self, folder):
        # The requests that are written by hand follow no redirect.
        use_shards(1)
        authority = Authority(folder)
        certificate, key = authority.issue("localhost", SERVER)
        self.ca, self.tls = authority.certificate, ssl.create_default_context(cafile=authority.certificate)
        flags = ["--worker", "--tls-cert", certificate, "--tls-key", key]
        flags += [f"--{port.replace('_', '-')}-port=0" for port in TLS_PORTS.values()]
        super().__init__(folder, *flags, protocols=("kafka", "mqtt", "amqp", "sql"))
        until("the worker runs", lambda: self.ask("POST", "/admin/v2/sql", {"query": "select 1"})[0] == 200, 60)


def once_checked(connect):
    """Earlier probes with a wrong password can use up the server's budget for checking passwords."""
    connections = []

    def is_checked():
        try:
            connections.append(connect())
        except (AMQPError, psycopg.OperationalError) as error:
            if "too many passwords" not in repr(error):
                raise
        return connections

    until("the server checks the password", is_checked)
    return connections[0]


class Session(ExitStack):
    """`admin` is a super user's session, which creates the objects that a probe destroys."""

    def __init__(self, server, token, admin=None, namespace=NAMESPACE, is_admin=False, uses_tls=False):
        super().__init__()
        self.server, self.token, self.admin, self.namespace = server, token, admin or self, namespace
        self.headers = {"Authorization": f"Bearer {token}"} if token else {}
        self.password, self.is_admin = token and f"token:{token}", is_admin
        self.tenant, self.tls = namespace.split("/")[0], server.tls if uses_tls else None

    def port(self, name):
        return int(self.server.addresses[TLS_PORTS[name] if self.tls else name].rsplit(":", 1)[1])

    def full_name(self, topic=TOPIC):
        return f"persistent://{self.namespace}/{topic}"

    def path(self, topic=TOPIC):
        return f"persistent/{self.namespace}/{topic}"

    def new_topic(self):
        self.server.http("PUT", f"/admin/v2/{self.path(topic := fresh(TOPIC))}/partitions", 1)
        return topic

    def http_connection(self):
        kind = partial(HTTPSConnection, context=self.tls) if self.tls else HTTPConnection
        return closing(kind(self.server.host, self.port("http"), timeout=TIMEOUT))

    def http(self, method, path, body=None, content_type="application/json"):
        with self.http_connection() as connection:
            data = body if isinstance(body, bytes | None) else json.dumps(body).encode()
            connection.request(method, path, data, {**self.headers, "Content-Type": content_type})
            response = connection.getresponse()
            check_status(response.status, text := response.read().decode(errors="replace"))
            return text

    def websocket(self, path):
        url = f"{'wss' if self.tls else 'ws'}://{self.server.host}:{self.port('http')}/ws/{path}"
        try:
            return closing(websocket.create_connection(url, header=self.headers, timeout=TIMEOUT, sslopt={"context": self.tls}))
        except websocket.WebSocketBadStatusException as error:
            return check_status(error.status_code, error.resp_body)

    @cached_property
    def pulsar(self):
        connection = self.enter_context(Raw(self.port("pulsar"), TIMEOUT))
        if self.tls:
            connection.socket = self.tls.wrap_socket(connection.socket, server_hostname="localhost")
        check_pulsar(*connection.connect(self.token))
        return connection

    def command(self, kind, **fields):
        return check_pulsar(*self.pulsar.ask(kind, **fields))

    def kafka(self):
        port = self.port("kafka")
        connection = Sasl(port, "PLAIN", self.tls) if self.token else Connection(port, self.tls)
        if self.token:
            connection.step(f"\0{self.namespace}\0{self.password}")
        return closing(connection)

    @contextmanager
    def mqtt(self, transport="tcp"):
        def prepare(paho):
            paho.username_pw_set(self.namespace, self.password)
            if self.tls:
                paho.tls_set_context(self.tls)

        with Mqtt(
            self.port("mqtt" if transport == "tcp" else "http"), transport=transport, prepare=prepare, check=False
        ) as client:
            check_mqtt(client.reason)
            yield client

    @contextmanager
    def amqp(self):
        try:
            options = self.tls and SSLOptions(self.tls, "localhost")
            login = ("guest", self.password or "guest")
            channel = once_checked(lambda: amqp_channel(self.port("amqp"), self.namespace, login, ssl_options=options))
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
        if self.tls:
            login["ssl_domain"] = domain = SSLDomain(SSLDomain.MODE_CLIENT)
            domain.set_trusted_ca_db(self.server.ca)
            domain.set_peer_authentication(SSLDomain.VERIFY_PEER)
        url = f"{'amqps' if self.tls else 'amqp'}://{self.server.host}:{self.port('amqp')}"
        try:
            with closing(BlockingConnection(url, timeout=TIMEOUT, **login)) as connection:
                yield connection
        except ProtonException as error:
            raise (Denied if "unauthorized-access" in str(error) else Refused)(repr(error)) from error

    def sql(self, text):
        login = {"user": "app", "password": self.token or "none", "dbname": self.namespace, "gssencmode": "disable"}
        login |= {"sslmode": "verify-full", "sslrootcert": self.server.ca} if self.tls else {"sslmode": "disable"}
        try:
            with once_checked(lambda: psycopg.connect(host=self.server.host, port=self.port("sql"), **login)) as connection:
                return connection.execute(text).fetchall()
        except psycopg.Error as error:
            raise (Denied if error.sqlstate == "42501" or "password is wrong" in str(error) else Refused)(error) from error
