"""`meridian user` needs no --tenant, grants permissions in the same command, and prints logins and commands that work."""

import os
import pty
import re
import shlex
import subprocess
import sys
from pathlib import Path

import pika
import pulsar
from confluent_kafka import Producer
from paho.mqtt import publish
from region import BINARY, Region
from tokens import Keys

USERS = "/admin/v2/meridian/users"


class Server(Region):
    def __init__(self, folder: Path) -> None:
        self.keys = Keys(folder, "secret")
        ports = ("--kafka-port", "0", "--mqtt-port", "0", "--amqp-port", "0")
        super().__init__(folder, "standalone", "--config", self.keys.config(folder / "auth.toml"), *ports)
        self.token = self.keys.token("admin")
        for tenant, admins in (("acme", ["boss", "both"]), ("globex", ["both"])):
            self.http("PUT", f"/admin/v2/tenants/{tenant}", {"allowedClusters": ["standalone"], "adminRoles": admins})
            self.http("PUT", f"/admin/v2/namespaces/{tenant}/orders")

    def cli(self, role: str, line: str, code: int = 0) -> tuple[dict[str, str], str]:
        """The first two columns of standard output, and standard error, which is a terminal."""
        connection = ["--admin-url", f"http://127.0.0.1:{self.ports['http']}", "--auth-token", f"token:{self.keys.token(role)}"]
        screen, terminal = pty.openpty()
        command = [BINARY, *shlex.split(line), *connection]
        done = subprocess.run(command, stdout=subprocess.PIPE, stderr=terminal, text=True, timeout=60)
        os.write(terminal, b"\0")
        shown = b""
        while not shown.endswith(b"\0"):
            shown += os.read(screen, 65536)
        os.close(screen)
        os.close(terminal)
        assert done.returncode == code, (line, done, shown)
        return {row.split()[0]: row.split()[1] for row in done.stdout.splitlines()}, shown.decode().replace("\r", "")

    def port(self, protocol: str) -> int:
        return int(self.addresses[protocol].rsplit(":", 1)[1])


def found(pattern: str, text: str) -> tuple[str, ...]:
    match = re.search(pattern, text)
    assert match, (pattern, text)
    return match.groups()


def publish_as_told(server: Server, secret: str, hint: str) -> None:
    assert secret not in hint
    client = server.client(authentication=pulsar.AuthenticationToken(secret))
    client.create_producer(*found(r"Pulsar .*(persistent://\S+)", hint)).send(b"pulsar")
    client.close()

    settings = dict(re.findall(r"(\w+\.\w+)=([^\s,]+)", hint.replace("SECRET", secret)))
    producer, errors = Producer({"bootstrap.servers": server.addresses["kafka"], **settings}), []
    producer.produce("events", b"kafka", on_delivery=lambda error, _: errors.append(error))
    assert producer.flush(30) == 0 and errors == [None], errors

    [user] = found(r"MQTT +user (\S+),", hint)
    publish.single(
        "a/b", "mqtt", qos=1, hostname="127.0.0.1", port=server.port("mqtt"), auth={"username": user, "password": secret}
    )

    user, host = found(r"AMQP +user (\S+), .* virtual host (\S+)", hint)
    parameters = pika.ConnectionParameters("127.0.0.1", server.port("amqp"), host, pika.PlainCredentials(user, secret))
    with pika.BlockingConnection(parameters) as connection:
        connection.channel().queue_declare("jobs", durable=True)


def check_logins(server: Server) -> None:
    user, hint = server.cli("admin", "user create billing --grant acme/orders")
    assert list(user) == ["role", "secret", "expires"] and user["role"] == "acme.billing", user
    publish_as_told(server, user["secret"], hint)

    user, hint = server.cli("admin", "user create app")
    assert user["role"] == "public.app", user
    server.cli("admin", *found(r"meridian (admin .*)", hint))
    publish_as_told(server, user["secret"], hint)


def check_tenants(server: Server) -> None:
    assert server.cli("boss", "user create audit --grant acme/orders --actions consume")[0]["role"] == "acme.audit"
    assert server.http("GET", "/admin/v2/namespaces/acme/orders/permissions")["acme.audit"] == ["consume"]
    assert list(server.cli("boss", "user list")[0]) == ["ROLE", "acme.audit", "acme.billing"]
    assert server.cli("boss", "user rotate audit")[0]["role"] == "acme.audit"
    assert "--tenant" in server.cli("both", "user delete audit", code=2)[1]
    server.cli("both", "user delete acme.audit")

    assert "--grant acme/ordres" in server.cli("boss", "user create typo --grant acme/ordres", code=1)[1]
    assert "only in the tenant acme" in server.cli("both", "user create far --tenant acme --grant globex/orders", code=2)[1]
    assert [user["name"] for user in server.http("GET", f"{USERS}/acme")["users"]] == ["billing"]
    server.cli("boss", "user create billing --grant acme/orders --actions functions", code=1)
    assert sorted(server.http("GET", "/admin/v2/namespaces/acme/orders/permissions")["acme.billing"]) == ["consume", "produce"]


def main(folder: Path) -> None:
    server = Server(folder)
    try:
        check_logins(server)
        check_tenants(server)
    finally:
        server.stop()


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve())
