"""Measures the time from the loss of the primary region to the first receipt from the new one, for stock clients of five
protocols behind HAProxy, and checks that no acknowledged message is lost. Two three-node regions and a witness each have a
network namespace, which needs root. Writes `failover_trials.json` into DIRECTORY.

The primary is killed, frozen, or cut off from everything including clients, and the regions swap roles after every trial. Each
client publishes up to ten messages per second, one at a time, over links without added delay. The time ends with the first
receipt for a message sent after the fault. Few messages are in flight at this rate, so the check for losses is a weak one.
"""

import argparse
import json
import math
import signal
import statistics
import sys
import time
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, suppress
from pathlib import Path
from typing import Any

from geo.isolated_regions import IsolatedSite, IsolatedWitness, RegionNet
from geo.kinds import NAMESPACE
from geo.proxied_regions import (
    DEFAULTS_TIMEOUT_S,
    Proxy,
    await_receipts,
    check_nothing_is_missing,
    client_ports,
    find_haproxy,
    p99,
    protect_with_witness,
)
from geo.proxy_clients import PUBLISHERS, Endpoint
from geo.witness import await_eligible, record, serves
from region import until

# How each fault begins and ends.
FAULTS = {
    "kill": (IsolatedSite.kill, IsolatedSite.start),
    "freeze": (IsolatedSite.freeze, IsolatedSite.thaw),
    "cut": (IsolatedSite.cut, IsolatedSite.reconnect),
}
# The readers of the other protocols consume their messages.
REPLAYING_PROTOCOLS = ("pulsar", "kafka", "http")


def check_messages(publishers: list[Any]) -> None:
    for publisher in publishers:
        if publisher.protocol in REPLAYING_PROTOCOLS:
            publisher.received.clear()
    with ThreadPoolExecutor() as pool:
        list(pool.map(check_nothing_is_missing, publishers))


def time_failover(fault: str, old: Any, new: Any, publishers: list[Any]) -> dict[str, float]:
    """Seconds from the fault to the takeover and to each client's first receipt; infinite for a client that gets none."""
    began = time.monotonic()
    FAULTS[fault][0](old)
    down_at = time.monotonic()
    until(f"{new.name} takes over", lambda: serves(new), DEFAULTS_TIMEOUT_S)
    seconds = {"takeover": time.monotonic() - began}
    with suppress(SystemExit):
        until("every client gets a receipt", lambda: all(one.first_receipt(down_at) for one in publishers), DEFAULTS_TIMEOUT_S)
    return seconds | {one.protocol: (one.first_receipt(down_at) or math.inf) - began for one in publishers}


def run_trials(
    options: argparse.Namespace, sites: list[Any], proxy: Any, publishers: list[Any], times: dict[str, list[float]]
) -> None:
    """The faults take turns, and the regions swap roles after each."""
    for number, fault in enumerate(list(FAULTS) * options.trials, 1):
        old, new = sites if number % 2 else reversed(sites)
        label = f"{number:3} {time.strftime('%T', time.gmtime())} {fault:6} {old.name}"
        seconds = time_failover(fault, old, new, publishers)
        print(f"{label}:", ", ".join(f"{name} {value:.1f} s" for name, value in seconds.items()), flush=True)
        for name, value in seconds.items():
            times[f"{fault} {name}"].append(value)
        if options.sync:
            check_messages(publishers)
        FAULTS[fault][1](old)
        await_eligible(new, old)
        await_clients(new, proxy, publishers)
        check_messages(publishers)
        if (term := record(new)["term"]) != number:
            print(f"{label}: the term is {term} after {number} faults", flush=True)


def await_clients(primary: Any, proxy: Any, publishers: list[Any]) -> None:
    until(f"the proxy routes to {primary.name}", lambda: proxy.routes_to(primary))
    await_receipts(publishers, time.monotonic())


def start_regions(stack: ExitStack, directory: Path, ports: dict[str, int]) -> list[Any]:
    net, sites = RegionNet(3), []
    stack.callback(net.remove)
    for index, name in enumerate(("east", "west")):
        sites.append(IsolatedSite(directory, name, net, index, ports))
        stack.callback(sites[-1].kill)
    witness = IsolatedWitness(directory, net, len(sites))
    stack.callback(witness.kill)
    protect_with_witness(*sites, witness)
    return sites


def summarize(path: Path, times: dict[str, list[float]]) -> None:
    path.write_text(json.dumps(times) + "\n")
    for name, values in times.items():
        figures = f"median {statistics.median(values):5.1f} s, p99 {p99(values):5.1f} s, maximum {max(values):5.1f} s"
        print(f"{name:16}{len(values):3} trials: {figures}")
    print("goal: p99 < 10 s with the documented settings", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("directory", type=Path)
    parser.add_argument("--trials", type=int, default=30, help="how many times each fault happens")
    parser.add_argument("--defaults", action="store_true", help="clients keep their default settings")
    parser.add_argument("--sync", action="store_true", help="set geoDurability sync; also check while the old primary is down")
    options = parser.parse_args()
    if not (haproxy := find_haproxy()):
        sys.exit("there is no haproxy; .ci/haproxy fetches it")
    options.directory.mkdir(parents=True, exist_ok=True)
    # Unwind the stack, because network namespaces outlive the process.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    ports = client_ports()
    times: dict[str, list[float]] = defaultdict(list)
    with ExitStack() as stack:
        sites = start_regions(stack, options.directory, ports)
        if options.sync:
            sites[0].must("admin", "namespaces", "set-geo-durability", NAMESPACE, "--mode", "sync", "--regions", "1")
        proxy = stack.enter_context(closing(Proxy(haproxy, options.directory, sites, ports)))
        await_clients(sites[0], proxy, [])
        publishers = [kind(Endpoint(ports), not options.defaults) for kind in PUBLISHERS]
        await_clients(sites[0], proxy, publishers)
        stack.callback(summarize, options.directory / "failover_trials.json", times)
        run_trials(options, sites, proxy, publishers, times)
        for publisher in publishers:
            publisher.stop()
    print(f"none of {sum(len(one.receipts) for one in publishers):,} acknowledged messages is missing")


if __name__ == "__main__":
    main()
