"""Behind HAProxy with the PROXY protocol, every client port of a server and of a witness knows the client's own address."""

import json
import os
import re
import select
import socket
import ssl
import subprocess
import sys
from contextlib import ExitStack
from itertools import count
from pathlib import Path

from geo.proxied_regions import CONFIG, ROOT, find_haproxy
from kafka.kafka_clients import run_checks
from proxies.haproxy import accepts_connections, start_haproxy
from proxies.wrong_logins import WRONG_LOGINS
from region import BINARY, Region, first_line, free_ports, run, until
from tokens import Keys

PROXY, NODE, UNTRUSTED = "127.0.0.1", "127.0.2.1", "127.0.3.1"
CLIENTS = (f"127.64.{number // 250}.{1 + number % 250}" for number in count())
TIMEOUT_S = 30
LIVEZ = b"GET /livez HTTP/1.1\r\nHost: node\r\n\r\n"
SQL_TLS_REQUEST = b"\0\0\0\x08\x04\xd2\x16\x2f"
V2_LOCAL = b"\r\n\r\n\0\r\nQUIT\n\x20\0\0\0"
# The limit on unauthenticated connections from one address to RabbitMQ's management API.
PER_ADDRESS_MAX = 256


class Server(Region):
    """Has every kind of client port, two shards and an advertised listener."""

    host = NODE

    def __init__(self, folder):
        self.out = folder
        keys = Keys(folder, "secret")
        self.config = keys.config(str(Path(folder, "node.toml")))
        with open(self.config, "a") as config:
            config.write(f'[server]\ntrusted_proxies = ["{PROXY}", "192.0.2.0/24"]\nshard_port_base = 0\n')
        [self.listener_port] = free_ports(1)
        listener = f"edge:http://{NODE}:{self.listener_port}"
        names = ["kafka", "mqtt", "amqp", "sql", "rabbitmq-api"]
        names += ["https", "pulsar-tls", *(f"{name}-tls" for name in names)]
        flags = [f"--{name}-port={port}" for name, port in zip(names, free_ports(len(names)), strict=True)]
        flags += ["--tls-cert", str(ROOT / "net/fixtures/broker.pem"), "--tls-key", str(ROOT / "net/fixtures/broker.key")]
        flags += ["--advertised-listeners", listener, "--bind-addresses", listener]
        super().__init__(folder, "east", "--config", self.config, "--bind", NODE, "--shards=2", "--region-number=1", *flags)
        self.token = keys.token("admin")

    def port(self, key):
        return int(self.addresses[key].rpartition(":")[2])

    def client_ports(self):
        """The protocol of each port, and whether it has TLS."""
        ports = {self.listener_port: ("http", False)}
        for key in self.addresses.keys() - {"region", "quic", "data"}:
            name = key.removeprefix("shard1_").replace("https", "http_tls")
            ports[self.port(key)] = (name.removesuffix("_tls"), name.endswith("_tls"))
        return ports

    def headers(self, kind):
        """How many connections had this kind of header."""
        pattern = rf'^meridian_proxy_protocol_connections_total{{.*header="{kind}"}} (\d+)$'
        return sum(map(int, re.findall(pattern, self.http("GET", "/metrics"), re.M)))


def connect(host, port, source, first=b""):
    connection = socket.create_connection((host, port), TIMEOUT_S, (source, 0))
    connection.sendall(first)
    return connection


def v1_header(client):
    return f"PROXY TCP4 {client} {NODE} 4000 80\r\n".encode()


def is_closed(connection):
    try:
        return connection.recv(4096) == b""
    except ConnectionResetError:
        return True


def refused_hosts(data):
    path = Path(data, "audit/refusals.jsonl")
    lines = path.read_text().splitlines(keepends=True) if path.exists() else []
    return {json.loads(line)["peer"].rpartition(":")[0] for line in lines if line.endswith("\n")}


def check_login_is_audited(data, port, protocol, has_tls=False):
    """A wrong login through the proxy appears in the audit log with the client's address."""
    client = next(CLIENTS)
    connection = connect(PROXY, port, client)
    if has_tls and protocol == "sql":
        connection.sendall(SQL_TLS_REQUEST)
        assert connection.recv(1) == b"S"
    if has_tls:
        context = ssl.create_default_context(cafile=ROOT / "net/fixtures/ca.pem")
        context.check_hostname = False
        context.verify_flags &= ~ssl.VERIFY_X509_STRICT
        connection = context.wrap_socket(connection)
    with connection:
        connection.sendall(WRONG_LOGINS[protocol])
        until(f"the {protocol} login of {client} on port {port} is audited", lambda: client in refused_hosts(data))


def stop(process):
    process.kill()
    process.wait()


def protect(primary, standby):
    """The health check of the shipped configuration needs a protected namespace."""
    standby.token = primary.token
    for own, other in ((primary, standby), (standby, primary)):
        own.http("PUT", f"/admin/v2/clusters/{other.name}", other.http("GET", f"/admin/v2/clusters/{other.name}"))
    admin = ("--admin-url", f"http://{NODE}:{primary.port('http')}", "--auth-token", f"token:{primary.token}")
    regions = ("--primary", primary.name, "--standby", standby.name)
    code, out, err = run("geo", "protect", "--namespace", "public/default", *regions, *admin)
    assert code == 0, out + err


def every_port_audits_the_client_address(server, haproxy):
    ports = server.client_ports()
    assert len(ports) == 2 * len(WRONG_LOGINS) + 4 + 1, ports
    for version in ("send-proxy", "send-proxy-v2"):
        with ExitStack() as stack:
            backends = {port: [f"{NODE}:{port} source {PROXY} {version}"] for port in ports}
            stack.callback(stop, start_haproxy(haproxy, server.out, PROXY, backends))
            for port, (protocol, has_tls) in ports.items():
                check_login_is_audited(server.folder, port, protocol, has_tls)
    assert PROXY not in refused_hosts(server.folder)
    assert server.headers("proxied") >= 2 * len(ports)


def the_shipped_configuration_sends_headers(server, haproxy):
    protocols = ("pulsar", "kafka", "mqtt", "amqp", "http")
    variables = {f"{protocol.upper()}_PORT": str(server.port(protocol)) for protocol in protocols}
    variables |= {"NAMESPACE": "public/default", "EAST_1": NODE, "WEST_1": NODE, "SEND_PROXY": "1", "PATH": os.environ["PATH"]}
    health_checks = server.headers("local")
    with ExitStack() as stack:
        west = Region(server.out, "west", "--region-number", "2", "--config", server.config)
        stack.callback(west.kill)
        protect(server, west)
        stack.callback(stop, subprocess.Popen([haproxy, "-f", CONFIG], env=variables))
        until("HAProxy listens", lambda: accepts_connections(PROXY, server.port("http")))
        until("the health checks have a header", lambda: server.headers("local") > health_checks)
        for protocol in protocols:
            check_login_is_audited(server.folder, server.port(protocol), protocol)


def a_trusted_address_needs_no_client_in_its_header(server, _haproxy):
    for header in (b"", b"PROXY UNKNOWN\r\n", V2_LOCAL):
        with connect(NODE, server.port("http"), PROXY, header + LIVEZ) as connection:
            assert connection.recv(4096).startswith(b"HTTP/1.1 200"), header


def an_untrusted_address_may_send_no_header(server, _haproxy):
    claimed = next(CLIENTS)
    with connect(NODE, server.port("http"), UNTRUSTED, v1_header(claimed) + WRONG_LOGINS["http"]) as connection:
        assert is_closed(connection)
    with connect(NODE, server.port("http"), UNTRUSTED, WRONG_LOGINS["http"]):
        until("the login without a header is audited", lambda: UNTRUSTED in refused_hosts(server.folder))
    assert claimed not in refused_hosts(server.folder)
    assert server.headers("untrusted") == 1
    until("the log has the remedy", lambda: "add the proxy to [server] trusted_proxies" in server.logged())


def bad_headers_are_closed_and_delay_no_other_client(server, _haproxy):
    port = server.port("http")
    oversized = b"\r\n\r\n\0\r\nQUIT\n\x21\x11\xff\xff" + bytes(5000)
    with connect(NODE, port, PROXY, b"PROXY TCP4 192.") as stalled:
        for header in (b"PROXY TCP4 nonsense here 1 2\r\n", oversized):
            with connect(NODE, port, PROXY, header) as connection:
                assert is_closed(connection)
        assert server.headers("invalid") == 2, "the other connections have waited for the stalled one"
        assert is_closed(stalled)
    assert server.headers("invalid") == 3


def connection_limits_apply_to_each_client(server, _haproxy):
    def any_is_evicted(clients):
        """Whether the server closes one of these unauthenticated connections long before their timeout."""
        expected = server.headers("proxied") + len(clients)
        with ExitStack() as stack:
            port = server.port("rabbitmq_api")
            connections = [stack.enter_context(connect(NODE, port, PROXY, v1_header(client))) for client in clients]
            until("all headers are read", lambda: server.headers("proxied") >= expected)
            readable, _, _ = select.select(connections, [], [], 1)
            return bool(readable)

    assert not any_is_evicted([next(CLIENTS) for _ in range(PER_ADDRESS_MAX + 1)])
    assert any_is_evicted([next(CLIENTS)] * (PER_ADDRESS_MAX + 1))


def a_witness_audits_the_client_address(server, haproxy):
    [port] = free_ports(1)
    data = Path(server.out, "witness")
    flags = ["--data", data, "--config", server.config, "--bind", NODE, f"--http-port={port}", "--quic-port=0"]
    with ExitStack() as stack:
        log = stack.enter_context(Path(server.out, "witness.log").open("wb"))
        witness = subprocess.Popen([BINARY, "witness", *flags], stdout=subprocess.PIPE, stderr=log)
        stack.callback(stop, witness)
        assert first_line(witness).startswith("ready "), f"see {log.name}"
        stack.callback(stop, start_haproxy(haproxy, server.out, PROXY, {port: [f"{NODE}:{port} source {PROXY} send-proxy-v2"]}))
        check_login_is_audited(data, port, "http")


def main(folder):
    if not (haproxy := find_haproxy()):
        print("NOT RUN: needs HAProxy; run .ci/haproxy")
        return
    os.makedirs(folder, exist_ok=True)
    server = Server(folder)
    checks = [
        every_port_audits_the_client_address,
        the_shipped_configuration_sends_headers,
        a_trusted_address_needs_no_client_in_its_header,
        an_untrusted_address_may_send_no_header,
        bad_headers_are_closed_and_delay_no_other_client,
        connection_limits_apply_to_each_client,
        a_witness_audits_the_client_address,
    ]
    run_checks(checks, [server], server, haproxy)


if __name__ == "__main__":
    main(sys.argv[1])
