"""Measures how a node scales with `--shards`: the message rate, and each thread's share of the server's CPU time.

The client repeats pre-encoded frames and only counts receipts, so that the cores are left to the server. There are two loads:

- publish: unbatched messages of 100 bytes. Sockets and the disk take much of the time, on threads of their own.
- filter: each message is also tested by the selectors of many subscriptions, and matches none. The shards do nearly all the work.
"""

import argparse
import itertools
import select
import statistics
import time
from pathlib import Path
from typing import Any

from measured_server import measured_server, report
from region import until, use_shards
from wire import Raw, command, frame, payload, varint

SUBSCRIPTIONS = {"publish": 0, "filter": 32}
# At least this many; each shard that owns bundles gets the same number.
TOPICS_MIN = 4
BLOCK_MESSAGES, WINDOW_MESSAGES = 500, 4000
# Occurs once in a receipt.
SEQUENCE_ID = 0x5A17_C3E9_4B6D
BLOCK = BLOCK_MESSAGES * frame(command("send", producer_id=1, sequence_id=SEQUENCE_ID), payload(bytes(100), SEQUENCE_ID))
RECEIPT_MARK = b"\x10" + varint(SEQUENCE_ID) + b"\x1a"


class Publisher:
    def __init__(self, region: Any, port: int, topic: str, subscriptions: int) -> None:
        self.topic, self.raw = topic, Raw(port, 60).log_in()
        self.sent, self.receipts, self.tail = 0, 0, b""
        assert self.raw.ask("producer", topic=topic, producer_id=1)[0] == "producer_success"
        for index in range(subscriptions):
            path = f"/admin/v2/{topic.replace('://', '/')}/subscription/s{index}"
            region.http("PUT", path, {"properties": {"jms.selector": f"shop = {index} OR item LIKE 'gift-%'"}})
            assert self.raw.ask("subscribe", topic=topic, subscription=f"s{index}", type=1, consumer_id=index)[0] == "success"
            self.raw.send("flow", consumer_id=index, permits=1000)

    def fileno(self) -> int:
        return int(self.raw.socket.fileno())

    def fill_window(self) -> None:
        while self.sent - self.receipts + BLOCK_MESSAGES <= WINDOW_MESSAGES:
            self.raw.raw(BLOCK)
            self.sent += BLOCK_MESSAGES

    def read(self) -> None:
        received = self.raw.socket.recv(1 << 18)
        assert received, "the server closed the connection"
        data = self.tail + received
        self.receipts += data.count(RECEIPT_MARK)
        self.tail = data[1 - len(RECEIPT_MARK) :]


def connect(region: Any, shards: int, subscriptions: int) -> list[Publisher]:
    by_port: dict[int, list[str]] = {}
    for number in range(32 * shards):
        url = region.http("GET", f"/lookup/v2/topic/persistent/public/default/t{number}")["brokerUrl"]
        by_port.setdefault(int(url.rsplit(":", 1)[1]), []).append(f"persistent://public/default/t{number}")
    each = -(-TOPICS_MIN // len(by_port))
    return [Publisher(region, port, topic, subscriptions) for port, topics in by_port.items() for topic in topics[:each]]


def thread_seconds(pid: int) -> dict[tuple[str, str], float]:
    """CPU time by thread name and id."""
    seconds = {}
    for task in Path(f"/proc/{pid}/task").iterdir():
        try:
            seconds[(task / "comm").read_text().strip(), task.name] = int((task / "schedstat").read_text().split()[0]) / 1e9
        except OSError:
            continue  # The thread has exited.
    return seconds


def measure(region: Any, publishers: list[Publisher], seconds: float) -> dict[str, float]:
    def has_backlog(publisher: Publisher) -> bool:
        return any(each["msgBacklog"] for each in region.stats(publisher.topic)["subscriptions"].values())

    before, client_before, start = thread_seconds(region.process.pid), time.process_time(), time.monotonic()
    for publisher in publishers:
        publisher.fill_window()
    while waiting := [publisher for publisher in publishers if publisher.receipts < publisher.sent]:
        readable = select.select(waiting, [], [], 60)[0]
        assert readable, "no receipt for 60 s"
        for publisher in readable:
            publisher.read()
            if time.monotonic() < start + seconds:
                publisher.fill_window()
    until("the subscriptions have tested every message", lambda: not any(map(has_backlog, publishers)), 600)
    elapsed, messages = time.monotonic() - start, sum(publisher.sent for publisher in publishers)
    used = {thread: total - before.get(thread, 0) for thread, total in thread_seconds(region.process.pid).items()}
    total = sum(used.values())
    figures = {
        "messages/s": messages / elapsed,
        "server cores": total / elapsed,
        "client cores": (time.process_time() - client_before) / elapsed,
        "CPU s per million": total / messages * 1e6,
        "busiest thread, %": 100 * max(used.values()) / total,
    }
    for name, threads in itertools.groupby(sorted(used), lambda thread: thread[0]):
        if (share := 100 * max(used[thread] for thread in threads) / total) >= 0.5:
            figures[f"busiest {name}, %"] = share
    return figures


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("directory", type=Path)
    parser.add_argument("--shards", type=int, nargs="+", default=[1, 2, 8])
    parser.add_argument("--loads", nargs="+", choices=list(SUBSCRIPTIONS), default=list(SUBSCRIPTIONS))
    parser.add_argument("--seconds", type=float, default=2)
    parser.add_argument("--rounds", type=int, default=5, help="the median is reported")
    options = parser.parse_args()
    samples: dict[str, list[float]] = {}
    for load, _, shards in itertools.product(options.loads, range(options.rounds), options.shards):
        use_shards(shards)
        with measured_server(options.directory) as server:
            result = measure(server.region, connect(server.region, shards, SUBSCRIPTIONS[load]), options.seconds)
        if one := samples.get(f"{load}, 1 shards: messages/s") if shards > 1 else None:
            result["rate ÷ one shard"] = result["messages/s"] / one[-1]
        for name, value in result.items():
            samples.setdefault(f"{load}, {shards} shards: {name}", []).append(value)
    goals = {"filter, 2 shards: rate ÷ one shard": "≥ 1.7"}
    goals |= {f"{load}, 8 shards: busiest thread, %": "≤ 15" for load in SUBSCRIPTIONS}
    report(options.directory / "shards.json", {name: statistics.median(each) for name, each in samples.items()}, goals)


if __name__ == "__main__":
    main()
