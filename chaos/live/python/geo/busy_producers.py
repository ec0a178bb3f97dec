"""Producers of the Python client, which is built on the C++ one, keep sending through switchovers and do not deadlock.

Usage: busy_producers.py DIRECTORY
"""

import multiprocessing
import sys
from multiprocessing.sharedctypes import Synchronized

import pulsar
from geo.kinds import NAMESPACE
from geo.links import Network, Site
from geo.witness import protect
from region import until

SWITCHOVERS = 8
# A client deadlocks only if one of its producers is inside a call when the move reaches it.
PRODUCERS = 8


def send_without_pause(url: str, receipts: Synchronized[int]) -> None:
    """Runs in a process of its own, because a deadlocked client cannot be closed."""

    def count(result: pulsar.Result, _message_id: object) -> None:
        receipts.value += result == pulsar.Result.Ok

    client = pulsar.Client(url, logger=pulsar.ConsoleLogger(pulsar.LoggerLevel.Error))
    options = {"send_timeout_millis": 0, "block_if_queue_full": True, "max_pending_messages": 200}
    producers = [client.create_producer(f"persistent://{NAMESPACE}/busy-{index}", **options) for index in range(PRODUCERS)]
    while True:
        for producer in producers:
            producer.send_async(b"m", count)


def main(folder: str) -> None:
    network = Network()
    sites = [network.join(Site(folder, name, number)) for number, name in enumerate(("east", "west"), 1)]
    protect(sites[0])
    # A switchover is refused while the standby lags.
    sites[0].must("admin", "namespaces", "set-geo-durability", NAMESPACE, "--mode", "sync", "--regions", "1")
    context = multiprocessing.get_context("spawn")
    receipts = context.Value("q", 0)
    url = f"pulsar://127.0.0.1:{sites[0].node.ports['pulsar']}"
    sender = context.Process(target=send_without_pause, args=(url, receipts), daemon=True)
    sender.start()
    try:
        for turn in range(SWITCHOVERS + 1):
            if turn:
                sites[1 - turn % 2].must("geo", "switchover", "--namespace", NAMESPACE, "--to", sites[turn % 2].name)
            wanted = receipts.value + 400 * PRODUCERS
            until(f"the producers continue after switchover {turn}", lambda wanted=wanted: receipts.value >= wanted)
    finally:
        sender.kill()
    print("passed")


if __name__ == "__main__":
    main(sys.argv[1])
