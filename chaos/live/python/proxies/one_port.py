"""The commands work through one forwarded port or one load balancer, although no advertised address is reachable.

Three nodes with two shards each, and the command line, have a network namespace each. HAProxy listens on their bridge.
"""

import json
import os
import subprocess
import sys
from contextlib import ExitStack
from pathlib import Path

import netns
from cluster import Cluster
from geo.proxied_regions import ROOT, find_haproxy
from proxies.haproxy import start_haproxy
from region import BINARY, Region, free_ports, until, use_shards
from tokens import Keys

NODES = 3
# The namespace of the command line follows those of the nodes.
CLI = NODES
PARTITIONS = 24
CERTIFICATE, KEY = ROOT / "net/fixtures/broker.pem", ROOT / "net/fixtures/broker.key"
FORWARD = "/admin/v2/meridian/forward"


class East(Cluster):
    def __init__(self, folder, net, auth):
        self.proxy_host = f"{net.prefix}.1"
        self.auth = auth
        plans = [{"pulsar": 6650, "http": 8080, "quic": 6660, "peer": 6655} for _ in range(NODES)]
        super().__init__(folder, net=NodeMachines(net), plans=plans)

    def config(self, index, ports):
        config = super().config(index, ports).replace("[server]\n", f'[server]\ntrusted_proxies = "{self.proxy_host}"\n')
        tls = f'certificate_file = "{CERTIFICATE}"\nkey_file = "{KEY}"\n'
        return f"{config}{self.auth}[tls]\npulsar_port = 6651\nhttps_port = 8443\n{tls}"


class NodeMachines:
    def __init__(self, net):
        self.hosts = net.hosts[:NODES]
        self.command = net.command


class West(Region):
    def __init__(self, folder, host, config):
        self.host = host
        tls = ("--tls-cert", CERTIFICATE, "--tls-key", KEY, "--pulsar-tls-port=0", "--https-port=0")
        super().__init__(folder, "west", "--region-number", "2", "--bind", host, "--config", config, *tls)


class World:
    def __init__(self, folder, net, haproxy, stack):
        self.folder = folder
        self.net = net
        self.keys = Keys(folder, "secret")
        self.token = self.keys.token("admin")
        auth = self.keys.config(str(Path(folder, "auth.toml")))
        self.east = East(folder, net, Path(auth).read_text())
        stack.callback(self.east.stop)
        self.west = West(folder, self.east.proxy_host, auth)
        stack.callback(self.west.kill)
        for node in (*self.east.nodes, self.west):
            node.token = self.token

        ports = free_ports(5)
        balanced = [[f"{host}:{port} send-proxy-v2" for host in self.east.hosts] for port in (8080, 8443, 6650, 6651)]
        backends = dict(zip(ports, [*balanced, [f"{self.east.hosts[0]}:8080"]], strict=True))
        stack.callback(start_haproxy(haproxy, folder, self.east.proxy_host, backends).kill)
        schemes = ("http", "https", "pulsar", "pulsar+ssl", "http")
        urls = [f"{scheme}://{self.east.proxy_host}:{port}" for scheme, port in zip(schemes, ports, strict=True)]
        self.http, self.https, self.pulsar, self.pulsar_tls, self.forwarded_port = urls
        self.set_routes("add")

    def set_routes(self, verb):
        """Adds or deletes the routes that make the command line's connections to the nodes fail at once."""
        for host in self.east.hosts:
            netns.ip("-n", self.net.names[CLI], "route", verb, "unreachable", host)

    def run(self, *words, url=None, token=None):
        """Runs a command that knows only an admin URL."""
        variables = {
            "HOME": self.folder,
            "PATH": os.environ["PATH"],
            "MERIDIAN_ADMIN_URL": url or self.http,
            "MERIDIAN_AUTH_TOKEN": f"token:{token or self.token}",
            # The certificate of the fixtures does not name the bridge's address.
            "MERIDIAN_TLS_ALLOW_INSECURE": "true",
        }
        command = [*self.net.command(CLI), BINARY, *words]
        return subprocess.run(command, env=variables, capture_output=True, text=True, timeout=120)

    def must(self, *words, **options):
        done = self.run(*words, **options)
        assert done.returncode == 0, f"{words}: {done.returncode} {done.stdout} {done.stderr}"
        return done.stdout

    def topic_of_each_node(self):
        owners = {self.east.owner(f"persistent://public/default/orders-partition-{index}"): index for index in range(PARTITIONS)}
        assert len(owners) == NODES, "a node owns no partition"
        return [f"orders-partition-{index}" for index in owners.values()]


def round_trip(world, subscription, *flags, **options):
    """Publishes to every partition, and consumes the messages."""
    world.must("admin", "topics", "create-subscription", "orders", "-s", subscription, **options)
    count = 4 * PARTITIONS
    world.must("produce", "orders", "-m", "{{n}}", "--key", "key-{{n}}", "-n", str(count), *flags, **options)
    received = world.must("consume", "orders", "-s", subscription, "-n", str(count), *flags, **options)
    assert sorted(map(int, received.split())) == list(range(1, count + 1)), received


def check_doctor(world, **options):
    report = world.run("doctor", "--timeout", "30s", **options).stdout
    assert "3 of 3 are up" in report and "3 of 3 voters" in report, report


def messages_pass_through_any_single_port(world):
    world.must("topic", "create", "orders", "-p", str(PARTITIONS))
    round_trip(world, "forwarded", url=world.forwarded_port)
    round_trip(world, "https", url=world.https)
    for index, url in enumerate((world.pulsar, world.pulsar_tls, world.http)):
        round_trip(world, f"service-{index}", "--service-url", url)


def diagnostics_cover_every_node(world):
    for url in (world.forwarded_port, world.http, world.https):
        check_doctor(world, url=url)
        assert len(json.loads(world.must("top", "-o", "json", url=url))["nodes"]) == NODES
        throttles = json.loads(world.must("explain", "throttle", "public", "-o", "json", url=url))
        assert len(throttles) == NODES and not any("error" in node for node in throttles), throttles
        world.must("geo", "status", url=url)
    bundle = Path(world.folder, "bundle.tar.gz")
    world.must("support-bundle", "--out", bundle)
    names = subprocess.run(["tar", "-tf", bundle], capture_output=True, text=True, check=True).stdout.split()
    assert len([name for name in names if "metrics" in name]) == NODES, names


def topic_commands_reach_each_owner(world):
    url = world.forwarded_port
    for topic in world.topic_of_each_node():
        world.must("admin", "topics", "create-subscription", topic, "-s", "peek", url=url)
        world.must("produce", topic, "-m", f"of {topic}", "--key", "last", url=url)
        assert f"of {topic}" in world.must("admin", "topics", "peek-messages", topic, "-s", "peek", url=url)
        assert f"of {topic}" in world.must("get", topic, "last", url=url)
        assert "peek" in json.loads(world.must("admin", "topics", "stats", topic, "-o", "json", url=url))["subscriptions"]
        last = json.loads(world.must("admin", "topics", "last-message-id", topic, "-o", "json", url=url))
        assert topic in world.must("trace", f"{last['ledgerId']}:{last['entryId']}", "--topic", topic, url=url)
        world.must("admin", "topics", "unload", topic, url=url)
    assert "peek" in world.must("group", "list", url=url)
    assert "orders" in world.must("group", "describe", "https", url=url)
    assert "orders" in world.must("topic", "describe", "orders", url=url)
    world.must("admin", "namespaces", "unload", "public/default", url=url)


def check_audit(node, file, subject, client):
    """Waits until the node has audited an event about `subject`, which must have the client's address."""

    def peers():
        path = Path(node.folder, "data/audit", file)
        lines = path.read_text().splitlines(keepends=True) if path.exists() else []
        return {json.loads(line)["peer"].rpartition(":")[0] for line in lines if subject in line and line.endswith("\n")}

    until(f"{file} of node {node.index} names {subject}", peers)
    assert peers() == {client}, peers()


def the_owner_sees_the_client_address_and_role(world):
    client = world.net.hosts[CLI]
    world.must("admin", "namespaces", "grant-permission", "public/default", "--role", "reader", "--actions", "consume")
    reader = world.keys.token("reader")
    for topic in world.topic_of_each_node():
        owner = world.east.owner(f"persistent://public/default/{topic}")
        world.must("admin", "topics", "create-subscription", topic, "-s", "audited")
        check_audit(owner, "changes.jsonl", f"{topic}/subscription/audited", client)
        assert world.run("produce", topic, "-m", "refused", token=reader).returncode != 0
        check_audit(owner, "refusals.jsonl", topic, client)

    first, second, _ = world.east.nodes
    status, _ = first.ask("GET", f"{FORWARD}/{second.host}:8080/admin/v2/tenants", token=reader)
    assert status in (401, 403), status


def only_authenticated_requests_to_nodes_are_forwarded(world):
    first, second, _ = world.east.nodes
    assert first.ask("GET", f"{FORWARD}/{second.host}:8080/livez")[0] == 200
    assert first.ask("GET", f"{FORWARD}/{second.host}:8080/livez", token="wrong")[0] == 401
    status, response = first.ask("GET", f"{FORWARD}/{world.west.host}:{world.west.ports['http']}/livez")
    assert status == 404 and "no node of this region advertises" in response["reason"], response
    assert first.ask("GET", "/admin/v2/meridian/pulsar")[0] == 400


def a_backup_is_taken_and_restored(world):
    backup = Path(world.folder, "backup")
    world.must("admin", "tenants", "create", "acme")
    world.must("admin", "namespaces", "create", "acme/shop")
    world.must("topic", "create", "acme/shop/paid", "-p", "8")
    world.must("produce", "acme/shop/paid", "-m", "{{n}}", "--key", "key-{{n}}", "-n", "40")
    world.must("backup", "--to", backup, "--tenant", "acme")
    world.must("restore", "--from", backup, "--tenant", "acme", "--into", "copy")
    assert len(world.must("consume", "copy/shop/paid", "--from", "earliest", "-n", "40").split()) == 40


def a_migration_needs_one_port_of_its_target_and_two_of_its_source(world):
    west_admin = f"http://{world.west.host}:{world.west.ports['http']}"
    west_service = f"pulsar://{world.west.host}:{world.west.ports['pulsar']}"
    for tenant, source_admin, source_service, target in (
        ("inbound", west_admin, west_service, world.forwarded_port),
        ("outbound", world.http, world.pulsar, west_admin),
    ):
        topic = f"{tenant}/shop/paid"
        world.must("admin", "tenants", "create", tenant, url=source_admin)
        world.must("admin", "namespaces", "create", f"{tenant}/shop", url=source_admin)
        world.must("topic", "create", topic, "-p", str(PARTITIONS), url=source_admin)
        world.must("admin", "topics", "create-subscription", topic, "-s", "app", url=source_admin)
        world.must("produce", topic, "-m", "{{n}}", "--key", "key-{{n}}", "-n", "96", url=source_admin)
        source = ("--from", source_service, "--from-admin", source_admin, "--from-auth-token", f"token:{world.token}")
        world.must("migrate", *source, "--tenant", tenant, "--once", "--verify", "--yes", url=target)
        assert len(world.must("consume", topic, "-s", "app", "-n", "96", url=target).split()) == 96


def benchmarks_run_through_one_port(world):
    files = ("--out", Path(world.folder, "bench.json"), "--disk", world.folder)
    for url in (world.forwarded_port, world.pulsar):
        world.must("bench", "publish", "--service-url", url, *files, "--duration", "1s", "--rounds", "1", "--rate", "2000")
        world.must("bench", "topics", "--service-url", url, *files, "--count", "30")


def geo_commands_need_one_port_of_each_region(world):
    east = world.east.nodes[0]
    for own, other in ((east, world.west), (world.west, east)):
        own.http("PUT", f"/admin/v2/clusters/{other.name}", other.http("GET", f"/admin/v2/clusters/{other.name}"))
    namespace = ("--namespace", "acme/shop")
    world.must("geo", "protect", *namespace, "--primary", "east", "--standby", "west")
    until("west can take over", lambda: world.run("geo", "check", *namespace, "--to", "west").returncode == 0)
    world.must("geo", "verify", *namespace)
    world.must("geo", "switchover", *namespace, "--to", "west")
    west = f"http://{world.west.host}:{world.west.ports['http']}"
    world.must("geo", "switchover", *namespace, "--to", "east", "--region", f"east={world.http}", url=west)


def addresses_that_drop_packets_are_given_up(world):
    world.set_routes("delete")
    for node in range(NODES):
        world.net.cut(CLI, node)
    round_trip(world, "silent")
    check_doctor(world)
    world.set_routes("add")


def doctor_still_finds_a_dead_node(world):
    victim = world.east.nodes[-1]
    victim.kill()
    report = world.run("doctor", "--timeout", "30s", url=world.forwarded_port)
    assert report.returncode != 0 and "2 of 3 voters" in report.stdout and victim.host in report.stdout, report


def main(folder):
    haproxy = find_haproxy()
    if reason := netns.possible() or (None if haproxy else "needs HAProxy; run .ci/haproxy"):
        print(f"NOT RUN: {reason}")
        return
    os.makedirs(folder, exist_ok=True)
    use_shards(2)
    checks = [
        messages_pass_through_any_single_port,
        diagnostics_cover_every_node,
        topic_commands_reach_each_owner,
        the_owner_sees_the_client_address_and_role,
        only_authenticated_requests_to_nodes_are_forwarded,
        a_backup_is_taken_and_restored,
        a_migration_needs_one_port_of_its_target_and_two_of_its_source,
        benchmarks_run_through_one_port,
        geo_commands_need_one_port_of_each_region,
        addresses_that_drop_packets_are_given_up,
        doctor_still_finds_a_dead_node,
    ]
    with ExitStack() as stack:
        net = netns.Net(NODES + 1)
        stack.callback(net.remove)
        world = World(folder, net, haproxy, stack)
        for check in checks:
            check(world)
            print(f"{check.__name__}: passed", flush=True)


if __name__ == "__main__":
    main(sys.argv[1])
