"""Abandoned groups and transactional ids stay on disk, and neither displace nor lock out those that are still needed.

The default sizes just exceed the coordinators' memory budgets. Larger ones measure memory and the time of a restart.
"""

import argparse
import struct
import time
from collections.abc import Callable
from contextlib import ExitStack, closing

from kafka.kafka_wire import Connection, partition_zero, request, string
from region import until
from services.fixtures import Server

OFFSET_COMMIT, OFFSET_FETCH, LIST_GROUPS, INIT_PRODUCER_ID, ADD_PARTITIONS, END_TXN, LIST_TRANSACTIONS = 8, 9, 16, 22, 24, 26, 66
RETRIABLE = (14, 15, 16, 51)
PARTITIONS, CONNECTIONS, TOPIC = 200, 50, "catalogue.product-updates"
TIMEOUT = struct.pack(">i", 900_000)


def connect(server: Server) -> Connection:
    connection = Connection(server.ports["kafka"])
    connection.socket.settimeout(300)
    return connection


def last_code(response: bytes) -> int:
    return int.from_bytes(response[-2:])


def code_after_throttle_time(response: bytes) -> int:
    return int.from_bytes(response[4:6])


def send_all(server: Server, count: int, make: Callable[[int], bytes], code_of: Callable[[bytes], int]) -> list[bytes]:
    """Sends numbered requests on many connections, and repeats those with a retriable error. Returns the last responses."""
    with ExitStack() as stack:
        connections = [stack.enter_context(closing(connect(server))) for _ in range(min(count, CONNECTIONS))]
        unsent, responses = list(range(count - 1, -1, -1)), []
        while unsent:
            sent = [(connection, unsent.pop()) for connection in connections[: len(unsent)]]
            for connection, number in sent:
                connection.socket.sendall(make(number))
            responses = [connection.response() for connection, _ in sent]
            for (_, number), response in zip(sent, responses, strict=True):
                assert code_of(response) in (0, *RETRIABLE), (number, code_of(response))
                if code_of(response):
                    unsent.append(number)
        return responses


def call(server: Server, key: int, body: bytes, code_of: Callable[[bytes], int] = code_after_throttle_time) -> bytes:
    return send_all(server, 1, lambda _: request(key, 1, body), code_of)[0]


def group_name(number: int) -> str:
    """In no order, like the random names of applications."""
    return f"anonymous.{number * 0x9E3779B97F4A7C15 % 2**64:032x}"


def commit_request(group: str, offset: int) -> bytes:
    offsets = b"".join(struct.pack(">iqh", index, offset, 0) for index in range(PARTITIONS))
    topics = struct.pack(">i", 1) + string(TOPIC) + struct.pack(">i", PARTITIONS) + offsets
    return request(OFFSET_COMMIT, 2, string(group) + struct.pack(">ihq", -1, 0, -1) + topics)


def committed(server: Server, group: str) -> int:
    response = call(server, OFFSET_FETCH, string(group) + partition_zero(TOPIC), last_code)
    return int.from_bytes(response[len(partition_zero(TOPIC)) :][:8], signed=True)


def timed[T](name: str, action: Callable[[], T]) -> T:
    started = time.monotonic()
    result = action()
    print(f"{name}: {time.monotonic() - started:.2f} s", flush=True)
    return result


def restart(server: Server) -> None:
    print(f"resident size: {server.memory() >> 20} MiB", flush=True)
    server.kill()
    server.start()


def abandoned_groups_are_kept(server: Server, count: int) -> None:
    timed(
        f"{count} groups", lambda: send_all(server, count, lambda number: commit_request(group_name(number), number), last_code)
    )
    restart(server)
    assert timed("first offset after a kill", lambda: committed(server, group_name(0))) == 0
    assert timed("listing", lambda: call(server, LIST_GROUPS, b"")[6:10]) == struct.pack(">i", count)
    for number in range(0, count, max(1, count // 100)):
        assert committed(server, group_name(number)) == number
    send_all(server, 1, lambda _: commit_request("new", 7), last_code)
    assert committed(server, "new") == 7

    def is_within_budget() -> bool:
        return server.http("GET", "/admin/v2/tenants/public/throttling")["memory"]["kinds"]["groups"] < (50 << 20) + 2_000 * count

    until("only a cache is in memory", is_within_budget)


def open_transactions(server: Server) -> bytes:
    """The response to ListTransactions for the state Ongoing. Its header and fields are flexible."""
    listing = request(LIST_TRANSACTIONS, 0, b"\0\2\x08Ongoing\1\0")
    return send_all(server, 1, lambda _: listing, lambda response: int.from_bytes(response[5:7]))[0]


def begin(server: Server, name: str) -> bytes:
    """Returns the transactional id with its producer id and epoch."""
    producer = string(name) + call(server, INIT_PRODUCER_ID, string(name) + TIMEOUT)[6:]
    call(server, ADD_PARTITIONS, producer + partition_zero(TOPIC), last_code)
    return producer


def fnv1a(text: str, state: int = 0xCBF29CE484222325) -> int:
    for byte in text.encode():
        state = (state ^ byte) * 0x100000001B3 % 2**64
    return state


PADDING = "x" * 480
AFTER_PADDING = fnv1a(f"publicdefault{PADDING}")


def on_one_coordinator(name: str) -> str:
    """A long id, so that few of them exceed the budget of the first coordinator."""
    return next(f"{PADDING}{name}{last}" for last in "abcd" if fnv1a(name + last, AFTER_PADDING) % 4 == 0)


def a_stopped_job_repeats_its_commit(server: Server, count: int, make_id: Callable[[str], str]) -> None:
    commit = begin(server, make_id("first-0-7")) + b"\1"
    call(server, END_TXN, commit)
    begin(server, make_id("open"))

    def init(number: int) -> bytes:
        return string(make_id(f"running-{number % 20}-{number // 20}")) + TIMEOUT

    def init_request(number: int) -> bytes:
        return request(INIT_PRODUCER_ID, 1, init(number))

    timed(f"{count} transactional ids", lambda: send_all(server, count, init_request, code_after_throttle_time))
    call(server, END_TXN, commit)
    restart(server)
    timed("repeated commit after a kill", lambda: call(server, END_TXN, commit))
    listed = timed("listing", lambda: open_transactions(server))
    assert make_id("open").encode() in listed and listed.count(b"Ongoing") == 1, listed
    for number in range(0, count, max(1, count // 100)):
        response = call(server, INIT_PRODUCER_ID, init(number))
        assert int.from_bytes(response[-2:]) >= 1, f"id {number} has lost its epoch"
    print(f"resident size: {server.memory() >> 20} MiB", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("directory")
    parser.add_argument("--groups", type=int, default=1_500)
    parser.add_argument("--ids", type=int, default=30_000)
    parser.add_argument("--usual-ids", action="store_true", help="short ids, on all coordinators")
    options = parser.parse_args()
    server = Server(options.directory, "standalone", "--memory-limit", "1G", protocols=("kafka",))
    try:
        server.http("PUT", f"/admin/v2/persistent/public/default/{TOPIC}/partitions", PARTITIONS)
        abandoned_groups_are_kept(server, options.groups)
        a_stopped_job_repeats_its_commit(server, options.ids, str if options.usual_ids else on_one_coordinator)
    finally:
        server.kill()


if __name__ == "__main__":
    main()
