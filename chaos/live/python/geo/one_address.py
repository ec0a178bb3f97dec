"""Clients of five protocols follow automatic failovers through HAProxy with deploy/haproxy/haproxy.cfg.

Each trial kills the primary region, then freezes the next one. Prints the time from the fault to each client's first receipt.
Every node has its own loopback address and the same client ports as the proxy, as on separate machines.
"""

import argparse
import math
import os
import re
import shutil
import socket
import statistics
import subprocess
import time
from collections import defaultdict
from contextlib import ExitStack, closing, suppress
from pathlib import Path
from types import SimpleNamespace

from geo.kinds import NAMESPACE
from geo.links import Site, ThreeNodes
from geo.proxy_clients import HOST, PUBLISHERS
from geo.witness import PROBE, Witness, await_eligible, protect, serves
from region import Region, free_ports, run, until

ROOT = Path(__file__).resolve().parents[4]
CONFIG = ROOT / "deploy/haproxy/haproxy.cfg"
# `.ci/haproxy` puts one there.
PLACES = os.pathsep.join([os.environ["PATH"], "/usr/sbin", str(ROOT / "target/haproxy/bin")])
TUNED_TIMEOUT_S, DEFAULTS_TIMEOUT_S = 30, 180


class OneNode(Region):
    def __init__(self, folder, name, number, host, ports):
        self.host, self.client_ports = host, ports
        super().__init__(folder, name, "--region-number", str(number), "--bind", host)

    def start(self):
        self.ports |= self.client_ports
        super().start()


class LoopbackSite(Site):
    """A region whose nodes have the addresses 127.0.NUMBER.1 and up."""

    def __init__(self, folder, name, number, count, ports):
        self.name, self.worker = name, None
        hosts = [f"127.0.{number}.{index + 1}" for index in range(count)]
        if count == 1:
            self.nodes = [OneNode(folder, name, number, hosts[0], ports)]
        else:
            plans = [ports | dict(zip(("quic", "peer"), free_ports(2), strict=True)) for _ in hosts]
            net = SimpleNamespace(hosts=hosts, command=lambda _index: ())
            self.nodes = ThreeNodes(folder, name, count, number, net=net, plans=plans).nodes
        self.node = self.nodes[0]

    def cli(self, *words):
        code, out, err = run(*words, "--admin-url", f"http://{self.node.host}:{self.node.ports['http']}")
        return code, out + err

    def freeze(self):
        for node in self.nodes:
            node.freeze()

    def thaw(self):
        for node in self.nodes:
            node.thaw()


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


def await_closed(connection):
    with connection, suppress(ConnectionResetError):
        while connection.recv(4096):
            pass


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


def fail_over(fault, old, new, proxy, publishers):
    """Returns each client's seconds from the fault to its first receipt."""
    begin, end = {"kill": (old.kill, old.start), "freeze": (old.freeze, old.thaw)}[fault]
    await_receipts(publishers, time.monotonic())
    idle = proxy.idle_connection()
    began = time.monotonic()
    begin()
    down_at = time.monotonic()
    await_closed(idle)
    until(f"{new.name} takes over", lambda: serves(new))
    seconds = {"takeover": time.monotonic() - began}
    await_receipts(publishers, down_at)
    seconds |= {publisher.name: publisher.first_receipt(down_at) - began for publisher in publishers}
    print(f"{fault} {old.name}:", ", ".join(f"{name} {value:.1f} s" for name, value in seconds.items()), flush=True)
    end()
    await_eligible(new, old)
    until(f"the proxy routes to {new.name}", lambda: proxy.routes_to(new))
    for publisher in publishers:
        check_nothing_is_missing(publisher)
    return seconds


def switch_over(old, new, proxy, publishers):
    """The proxy also closes the connections to a healthy region that is no longer the primary."""
    idle = proxy.idle_connection()
    old.must("geo", "switchover", "--namespace", NAMESPACE, "--to", new.name, "--pause", "9s")
    until(f"the proxy routes to {new.name}", lambda: proxy.routes_to(new))
    # Shorter than the node's own timeout for idle connections.
    idle.settimeout(2)
    await_closed(idle)
    await_receipts(publishers, time.monotonic())
    for publisher in publishers:
        check_nothing_is_missing(publisher)


def start_regions(stack, folder, count, ports):
    sites = []
    for number, name in enumerate(("east", "west"), 1):
        sites.append(LoopbackSite(folder, name, number, count, ports))
        stack.callback(sites[-1].kill)
    east, west = sites
    witness = Witness(folder)
    stack.callback(witness.kill)
    for own, other in ((east, west), (west, east)):
        own.http("PUT", f"/admin/v2/clusters/{other.name}", other.http("GET", f"/admin/v2/clusters/{other.name}"))
    east.must("geo", "add-witness", "--url", witness.url)
    for site in sites:
        until(f"{site.name} is connected", lambda site=site: "is connected." in site.cli("geo", "status")[1])
    protect(east, "--auto-failover", "5s")
    east.must("admin", "namespaces", "set-retention", NAMESPACE, "--time", "-1", "--size", "-1")
    await_eligible(east, west)
    return east, west


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder")
    parser.add_argument("--nodes", type=int, choices=(1, 3), default=1, help="nodes in each region")
    parser.add_argument("--trials", type=int, default=1, help="how many times each fault happens")
    parser.add_argument("--defaults", action="store_true", help="also run clients with default settings, which takes minutes")
    options = parser.parse_args()
    if not (program := shutil.which("haproxy", path=PLACES)):
        print("NOT RUN: there is no haproxy; .ci/haproxy fetches it")
        return
    ports = dict(zip((kind.protocol for kind in PUBLISHERS), free_ports(len(PUBLISHERS)), strict=True))
    times = defaultdict(list)
    with ExitStack() as stack:
        primary, standby = start_regions(stack, options.folder, options.nodes, ports)
        proxy = stack.enter_context(closing(Proxy(program, options.folder, (primary, standby), ports)))
        until("the proxy routes to east", lambda: proxy.routes_to(primary))
        publishers = [kind(ports, True) for kind in PUBLISHERS]
        publishers += [kind(ports, False) for kind in PUBLISHERS if options.defaults]
        for fault in ("kill", "freeze") * options.trials:
            for name, seconds in fail_over(fault, primary, standby, proxy, publishers).items():
                times[fault, name].append(seconds)
            primary, standby = standby, primary
        switch_over(primary, standby, proxy, publishers)
        for publisher in publishers:
            publisher.stop()
    if options.trials > 1:
        for (fault, name), values in times.items():
            p99 = sorted(values)[math.ceil(0.99 * len(values)) - 1]
            print(f"{fault:6} {name:15} median {statistics.median(values):5.1f} s, p99 {p99:5.1f} s")


if __name__ == "__main__":
    main()
