"""Two regions behind HAProxy with deploy/haproxy/haproxy.cfg, and checks of the clients that publish through it."""

import math
import os
import re
import shutil
import socket
import subprocess
from collections.abc import Sequence
from pathlib import Path
from types import SimpleNamespace

from geo.kinds import NAMESPACE
from geo.links import Site, ThreeNodes
from geo.proxy_clients import HOST, PUBLISHERS
from geo.witness import PROBE, Witness, await_eligible, protect
from region import Region, free_ports, run, until

ROOT = Path(__file__).resolve().parents[4]
CONFIG = ROOT / "deploy/haproxy/haproxy.cfg"
# `.ci/haproxy` puts one there.
PLACES = os.pathsep.join([os.environ["PATH"], "/usr/sbin", str(ROOT / "target/haproxy/bin")])
TUNED_TIMEOUT_S, DEFAULTS_TIMEOUT_S = 30, 180


def find_haproxy() -> str | None:
    return shutil.which("haproxy", path=PLACES)


def client_ports() -> dict[str, int]:
    """The port of each protocol, on the proxy and on every node."""
    return dict(zip((kind.protocol for kind in PUBLISHERS), free_ports(len(PUBLISHERS)), strict=True))


def start_nodes(
    folder: str, name: str, number: int, hosts: list[str], ports: dict[str, int], command_prefix: Sequence[str] = ()
) -> list[Region]:
    """Starts a region with a node on each of the `hosts`."""
    plans = [ports | dict(zip(("quic", "peer"), free_ports(2), strict=True)) for _ in hosts]
    net = SimpleNamespace(hosts=hosts, command=lambda _index: command_prefix)
    return ThreeNodes(folder, name, len(hosts), number, net=net, plans=plans).nodes


class ProxiedSite(Site):
    """A region of running nodes, each with its own address."""

    def __init__(self, name: str, nodes: list[Region]) -> None:
        self.name, self.worker, self.nodes, self.node = name, None, nodes, nodes[0]

    def cli(self, *words):
        code, out, err = run(*words, "--admin-url", f"http://{self.node.host}:{self.node.ports['http']}")
        return code, out + err

    def freeze(self):
        for node in self.nodes:
            node.freeze()

    def thaw(self):
        for node in self.nodes:
            node.thaw()


def protect_with_witness(east: Site, west: Site, witness: Witness) -> None:
    """Connects the voters, and protects the namespace with east as its primary and unlimited retention."""
    for own, other in ((east, west), (west, east)):
        own.http("PUT", f"/admin/v2/clusters/{other.name}", other.http("GET", f"/admin/v2/clusters/{other.name}"))
    east.must("geo", "add-witness", "--url", witness.url)
    for site in (east, west):
        until(f"{site.name} is connected", lambda site=site: "is connected." in site.cli("geo", "status")[1])
    protect(east, "--auto-failover", "5s")
    east.must("admin", "namespaces", "set-retention", NAMESPACE, "--time", "-1", "--size", "-1")
    await_eligible(east, west)


class Proxy:
    def __init__(self, program, folder, sites, ports):
        self.ports, self.log = ports, Path(folder, "haproxy.log")
        self.servers = {f"{site.name}-{index}": node for site in sites for index, node in enumerate(site.nodes, 1)}
        variables = {name.upper().replace("-", "_"): node.host for name, node in self.servers.items()}
        variables |= {f"{protocol.upper()}_PORT": str(port) for protocol, port in ports.items()}
        variables |= {"NAMESPACE": NAMESPACE, "PATH": os.environ["PATH"]}
        with self.log.open("ab") as log:
            self.process = subprocess.Popen([program, "-f", CONFIG], env=variables, stdout=log, stderr=log)

    def routes_to(self, site):
        assert self.process.poll() is None, self.log.read_text()
        # A server is up until its first check fails.
        states = dict(re.findall(r"^Server primary/(\S+) is (UP|DOWN)", self.log.read_text(), re.M))
        return all((states.get(name, "UP") == "UP") == (node in site.nodes) for name, node in self.servers.items())

    def idle_connection(self):
        """A connection that has reached a node of the primary region."""
        connection = socket.create_connection((HOST, self.ports["http"]), TUNED_TIMEOUT_S)
        connection.sendall(f"GET {PROBE} HTTP/1.1\r\nHost: {HOST}\r\n\r\n".encode())
        assert (response := connection.recv(4096)).startswith(b"HTTP/1.1 200"), response
        return connection

    def close(self):
        self.process.kill()
        self.process.wait()


def await_receipts(publishers, since):
    for publisher in publishers:
        seconds = TUNED_TIMEOUT_S if publisher.is_tuned else DEFAULTS_TIMEOUT_S
        try:
            until(f"{publisher.name} gets a receipt", lambda publisher=publisher: publisher.first_receipt(since), seconds)
        except SystemExit as timeout:
            raise AssertionError(f"{timeout}; last error: {publisher.last_error!r}") from None


def check_nothing_is_missing(publisher):
    """Messages that only the former primary had arrive some time after it is back."""
    acknowledged = {number for number, _, _ in publisher.receipts}
    try:
        until(f"{publisher.name} has every acknowledged message", lambda: not publisher.missing(acknowledged))
    except SystemExit as timeout:
        raise AssertionError(f"{timeout}; missing: {sorted(acknowledged - publisher.received)}") from None


def p99(values: Sequence[float]) -> float:
    return sorted(values)[math.ceil(0.99 * len(values)) - 1]
