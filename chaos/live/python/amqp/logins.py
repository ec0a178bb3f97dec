"""pika with tokens and client certificates: virtual hosts, permissions and the validated user id."""

import ssl
import sys
from pathlib import Path

import pika
from certificates import CLIENT, SERVER, Authority
from pika.exceptions import AMQPConnectionError, ChannelClosedByBroker
from pytest import raises
from region import free_ports
from services.fixtures import TIMEOUT, Server, amqp_channel, run_checks
from tokens import Keys

SHOP = "public/shop"


class SecuredServer(Server):
    def __init__(self, folder):
        self.keys, self.authority = Keys(folder, "secret"), Authority(folder)
        certificate, key = self.authority.issue("server", SERVER)
        config = self.keys.config(str(Path(folder) / "server.toml"))
        with open(config, "a") as file:
            file.write(f'[tls]\ncertificate_file = "{certificate}"\nkey_file = "{key}"\n')
            file.write(f'trust_certs_file = "{self.authority.certificate}"\n')
        [self.tls_port] = free_ports(1)
        super().__init__(folder, "standalone", "--config", config, "--amqp-tls-port", str(self.tls_port))
        self.token = self.keys.token("admin")
        self.http("PUT", f"/admin/v2/namespaces/{SHOP}")
        self.grant("app", ["produce", "consume"])

    def grant(self, role, actions):
        self.http("POST", f"/admin/v2/namespaces/{SHOP}/permissions/{role}", actions)

    def login(self, user, role, virtual_host="/"):
        return amqp_channel(self, virtual_host, (user, f"token:{self.keys.token(role)}"))


def assert_is_app(channel):
    queue = channel.queue_declare("", exclusive=True).method.queue
    channel.basic_publish("", queue, "", pika.BasicProperties(user_id="app"))
    assert channel.basic_get(queue)[1].user_id == "app"
    with raises(ChannelClosedByBroker, match="user_id"):
        channel.basic_publish("", queue, "", pika.BasicProperties(user_id="admin"))


def tokens(server):
    assert_is_app(server.login(SHOP, "app"))
    assert_is_app(server.login("admin", "app", SHOP))
    with raises(AMQPConnectionError, match="ACCESS_REFUSED"):
        amqp_channel(server, SHOP, ("app", "token:wrong"))
    with raises(AMQPConnectionError, match="NOT_ALLOWED"):
        server.login(SHOP, "app", "public/default")


def token_renewal(server):
    expiring = (SHOP, f"token:{server.keys.token('app', '--expiry', '4s')}")
    renewed, expired = amqp_channel(server, "/", expiring), amqp_channel(server, "/", expiring)
    renewed.connection.update_secret(f"token:{server.keys.token('app')}", "renewal")
    with raises(AMQPConnectionError, match="CONNECTION_FORCED"):
        expired.connection.sleep(TIMEOUT)
    assert_is_app(renewed)
    with raises(AMQPConnectionError):
        renewed.connection.update_secret(f"token:{server.keys.token('admin')}", "another role")


def client_certificate(server):
    context = ssl.create_default_context(cafile=server.authority.certificate)
    context.load_cert_chain(*server.authority.issue("app", CLIENT))
    port, login = server.tls_port, pika.credentials.ExternalCredentials()
    parameters = pika.ConnectionParameters("127.0.0.1", port, SHOP, login, ssl_options=pika.SSLOptions(context))
    channel = pika.BlockingConnection(parameters).channel()
    channel.confirm_delivery()
    assert_is_app(channel)


def permissions(server):
    server.grant("reader", ["consume"])
    publisher, consumer = server.login(SHOP, "reader"), server.login(SHOP, "reader")
    consumer.queue_declare("guarded")
    with raises(ChannelClosedByBroker, match="ACCESS_REFUSED"):
        publisher.basic_publish("", "guarded", "")
    consumer.basic_consume("guarded", print)
    consumer.connection.call_later(TIMEOUT, consumer.stop_consuming)
    server.grant("reader", ["produce"])
    with raises(ChannelClosedByBroker, match="ACCESS_REFUSED"):
        consumer.start_consuming()


if __name__ == "__main__":
    node = SecuredServer(sys.argv[1])
    run_checks([tokens, token_renewal, client_certificate, permissions], [node], node)
