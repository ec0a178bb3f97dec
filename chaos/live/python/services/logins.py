"""MQTT and AMQP clients log in with tokens, passwords and certificates, and lose their connections with their permissions."""

import ssl
import sys
from pathlib import Path

import pika
from certificates import CLIENT, SERVER, Authority
from pika.exceptions import AMQPConnectionError, AMQPError
from region import run, until
from services.fixtures import Mqtt, Server, amqp_channel, amqp_take, run_checks
from tokens import Keys

ACME = "acme/iot"
PASSWORD = "s3cret: x"
BAD_LOGIN, NOT_AUTHORIZED = "Bad user name or password", "Not authorized"


class SecureServer(Server):
    def __init__(self, folder):
        self.keys, self.authority = Keys(folder, "secret"), Authority(folder)
        users = Path(folder, "users.htpasswd")
        users.write_text(run("password", "app", stdin=f"{PASSWORD}\n")[1])
        certificate, key = self.authority.issue("server", SERVER)
        config = self.keys.config(str(Path(folder, "server.toml")), basic_auth_conf=str(users))
        with open(config, "a") as file:
            file.write(f'[tls]\ncertificate_file = "{certificate}"\nkey_file = "{key}"\n')
            file.write(f'trust_certs_file = "{self.authority.certificate}"\n')
        super().__init__(folder, "standalone", "--config", config, "--mqtt-tls-port=0", "--amqp-tls-port=0", "--https-port=0")
        self.token = self.keys.token("admin")
        self.http("PUT", "/admin/v2/tenants/acme", {"allowedClusters": ["standalone"]})
        self.http("PUT", f"/admin/v2/namespaces/{ACME}")
        for namespace in (ACME, "public/default"):
            self.grant("app", ["produce", "consume"], namespace)

    def grant(self, role, actions, namespace=ACME):
        self.http("POST", f"/admin/v2/namespaces/{namespace}/permissions/{role}", actions)

    def admin(self, *words):
        login = ("--admin-url", f"http://127.0.0.1:{self.ports['http']}", "--auth-token", f"token:{self.token}")
        code, out, error = run("admin", *words, *login)
        assert code == 0, out + error

    def port(self, name):
        return int(self.addresses[name].rsplit(":", 1)[1])

    def tls(self, role=None):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.load_verify_locations(self.authority.certificate)
        if role:
            context.load_cert_chain(*self.authority.issue(role, CLIENT))
        return context

    def mqtt(self, user=None, password=None, port="mqtt", tls=None, **websocket):
        def prepare(client):
            client.username_pw_set(user, password)
            client.ws_set_options(**websocket)
            if tls:
                client.tls_set_context(tls)

        return Mqtt(self.port(port), transport="websockets" if "http" in port else "tcp", prepare=prepare, check=False)

    def has_audited(self, *words):
        lines = (line for path in Path(self.folder, "audit").iterdir() for line in path.read_text().splitlines())
        return any(all(word in line for word in words) for line in lines)


def echo_mqtt(client, payload=b"hello"):
    with client:
        assert not client.reason.is_failure, client.properties
        client.subscribe("echo")
        client.publish("echo", payload)
        assert client.take(1)[0].payload == payload


def echo_amqp(channel, body=b"hello"):
    channel.queue_declare("echo")
    channel.basic_publish("", "echo", body)
    assert amqp_take(channel, "echo", 1)[0][2] == body
    channel.queue_delete("echo")
    channel.connection.close()


def amqp_refusal(server, virtual_host, login):
    try:
        amqp_channel(server, virtual_host, login)
    except AMQPConnectionError as error:
        return str(error)
    raise AssertionError(f"{login[0]} was let in")


def assert_closed(device, channel):
    def has_ended():
        try:
            channel.connection.process_data_events()
        except AMQPError:
            return True
        return False

    device.wait("DISCONNECT")
    until("the AMQP connection is closed", has_ended)


def tokens_and_passwords(server):
    token = server.keys.token("app")
    for login in (("device-7", token), (ACME, token), ("app", PASSWORD), (f"app@{ACME}", PASSWORD)):
        echo_mqtt(server.mqtt(*login))
        echo_amqp(amqp_channel(server, ACME, login))
    for namespace in (ACME, "public/default"):
        assert server.stats(f"persistent://{namespace}/mqtt")["msgInCounter"] == 2
    until("the topic of a deleted queue is gone", lambda: server.ask("GET", f"/admin/v2/persistent/{ACME}/echo/stats")[0] == 404)


def refusals(server):
    stranger = (ACME, server.keys.token("stranger"))
    assert [server.mqtt(*login).reason for login in ((), ("app", "wrong"), stranger)] == [BAD_LOGIN, BAD_LOGIN, NOT_AUTHORIZED]
    assert "403" in amqp_refusal(server, "/", ("guest", "guest"))
    assert "may not connect to namespace" in amqp_refusal(server, ACME, stranger)
    assert "does not exist" in amqp_refusal(server, "acme/none", ("", server.token))
    until("the denial is audited", lambda: server.has_audited('"stranger"', "Connect", ACME))


def certificates(server):
    large, tls = bytes(range(256)) * 16_000, server.tls("app")
    echo_mqtt(server.mqtt(port="mqtt_tls", tls=tls), large)
    echo_mqtt(server.mqtt(ACME, port="mqtt_tls", tls=tls))
    assert server.mqtt(ACME, port="mqtt_tls", tls=server.tls()).reason == BAD_LOGIN
    external, options = pika.credentials.ExternalCredentials(), pika.SSLOptions(tls, "localhost")
    parameters = pika.ConnectionParameters("127.0.0.1", server.port("amqp_tls"), ACME, external, ssl_options=options)
    echo_amqp(pika.BlockingConnection(parameters).channel(), large)


def websockets(server):
    token, tls, other_site = server.keys.token("app"), server.tls("app"), {"Origin": "https://other.example"}
    echo_mqtt(server.mqtt(ACME, token, "http", headers=other_site), bytes(range(256)) * 1000)
    echo_mqtt(server.mqtt(port="http", path=f"/mqtt?token={token}"))
    echo_mqtt(server.mqtt(port="https", tls=tls))
    assert server.mqtt(port="https", tls=tls, headers=other_site).reason == BAD_LOGIN
    assert server.ask("GET", "/mqtt")[0] == 400


def connected(server, role, *token_flags):
    server.grant(role, ["produce", "consume"])
    login = (ACME, server.keys.token(role, *token_flags))
    device = server.mqtt(*login)
    assert not device.publish("state").is_failure
    return device, amqp_channel(server, ACME, login)


def changed_permissions(server):
    device, channel = connected(server, "demoted")
    server.grant("demoted", ["consume"])
    until("a publish is denied", lambda: device.publish("state") == NOT_AUTHORIZED)
    until("the denial is audited", lambda: server.has_audited('"demoted"', "Produce", "state"))
    server.http("DELETE", f"/admin/v2/namespaces/{ACME}/permissions/demoted")
    assert_closed(device, channel)


def revoked_token(server):
    clients = connected(server, "lost")
    server.admin("tokens", "revoke", "--subject", "lost", "--issued-before", "0s")
    assert_closed(*clients)


def expired_and_renewed_tokens(server):
    fresh = server.keys.token("brief")
    device, channel = connected(server, "brief", "--expiry", "6s")
    channel.connection.update_secret(fresh, "renewal")
    assert device.wait("DISCONNECT") == NOT_AUTHORIZED
    echo_amqp(channel)


def suspended_tenant(server):
    clients = connected(server, "app")
    server.admin("tenants", "suspend", "acme")
    assert_closed(*clients)
    assert "is suspended" in amqp_refusal(server, ACME, ("app", PASSWORD))
    server.admin("tenants", "resume", "acme")
    echo_mqtt(server.mqtt(f"app@{ACME}", PASSWORD))


if __name__ == "__main__":
    node = SecureServer(sys.argv[1])
    checks = [tokens_and_passwords, refusals, certificates, websockets, changed_permissions, revoked_token, suspended_tenant]
    run_checks([*checks, expired_and_renewed_tokens], [node], node)
