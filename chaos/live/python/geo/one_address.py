"""Clients of five protocols follow automatic failovers through HAProxy with deploy/haproxy/haproxy.cfg.

Each trial kills the primary region, then freezes the next one. Prints the time from the fault to each client's first receipt.
Every node has its own loopback address and the same client ports as the proxy, as on separate machines.
"""

import argparse
import statistics
import time
from collections import defaultdict
from contextlib import ExitStack, closing, suppress

from geo.kinds import NAMESPACE
from geo.proxied_regions import (
    ProxiedSite,
    Proxy,
    await_receipts,
    check_nothing_is_missing,
    client_ports,
    find_haproxy,
    p99,
    protect_with_witness,
    start_nodes,
)
from geo.proxy_clients import HOST, PUBLISHERS, Endpoint
from geo.witness import Witness, await_eligible, serves
from region import Region, free_ports, until


class OneNode(Region):
    def __init__(self, folder, name, number, host, ports, advertises_proxy):
        self.host, self.client_ports, flags = host, ports, []
        if advertises_proxy:
            schemes = ("pulsar", "kafka", "http")
            self.client_ports = ports | dict(zip(schemes, free_ports(len(schemes)), strict=True))
            for flag, at in (("--advertised-listeners", HOST), ("--bind-addresses", host)):
                flags += [flag, ",".join(f"lb:{scheme}://{at}:{ports[scheme]}" for scheme in schemes)]
        super().__init__(folder, name, "--region-number", str(number), "--bind", host, *flags)

    def start(self):
        self.ports |= self.client_ports
        super().start()


class LoopbackSite(ProxiedSite):
    """A region whose nodes have the addresses 127.0.NUMBER.1 and up."""

    def __init__(self, folder, name, number, count, ports, advertises_proxy):
        hosts = [f"127.0.{number}.{index + 1}" for index in range(count)]
        if count == 1:
            nodes = [OneNode(folder, name, number, hosts[0], ports, advertises_proxy)]
        else:
            nodes = start_nodes(folder, name, number, hosts, ports)
        super().__init__(name, nodes)


def await_closed(connection):
    with connection, suppress(ConnectionResetError):
        while connection.recv(4096):
            pass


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


def start_regions(stack, folder, count, ports, advertises_proxy):
    sites = []
    for number, name in enumerate(("east", "west"), 1):
        sites.append(LoopbackSite(folder, name, number, count, ports, advertises_proxy))
        stack.callback(sites[-1].kill)
    east, west = sites
    witness = Witness(folder)
    stack.callback(witness.kill)
    protect_with_witness(east, west, witness)
    return east, west


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder")
    parser.add_argument("--nodes", type=int, choices=(1, 3), default=1, help="nodes in each region")
    parser.add_argument("--trials", type=int, default=1, help="how many times each fault happens")
    parser.add_argument("--defaults", action="store_true", help="also run clients with default settings, which takes minutes")
    parser.add_argument("--listener", action="store_true", help="one-node regions advertise the proxy's address")
    options = parser.parse_args()
    if not (program := find_haproxy()):
        print("NOT RUN: there is no haproxy; .ci/haproxy fetches it")
        return
    ports = client_ports()
    times = defaultdict(list)
    with ExitStack() as stack:
        primary, standby = start_regions(stack, options.folder, options.nodes, ports, options.listener)
        proxy = stack.enter_context(closing(Proxy(program, options.folder, (primary, standby), ports)))
        until("the proxy routes to east", lambda: proxy.routes_to(primary))
        publishers = [kind(Endpoint(ports), True) for kind in PUBLISHERS]
        publishers += [kind(Endpoint(ports), False) for kind in PUBLISHERS if options.defaults]
        for fault in ("kill", "freeze") * options.trials:
            for name, seconds in fail_over(fault, primary, standby, proxy, publishers).items():
                times[fault, name].append(seconds)
            primary, standby = standby, primary
        switch_over(primary, standby, proxy, publishers)
        for publisher in publishers:
            publisher.stop()
    if options.trials > 1:
        for (fault, name), values in times.items():
            print(f"{fault:6} {name:15} median {statistics.median(values):5.1f} s, p99 {p99(values):5.1f} s")


if __name__ == "__main__":
    main()
