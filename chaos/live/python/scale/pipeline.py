"""A pipelined Pulsar connection that counts responses without decoding them, so that one Python thread can load a server."""

import socket
import struct
from collections import Counter
from collections.abc import Iterable
from itertools import islice

import wire

TIMEOUT_SECONDS = 120
# Requests in flight, as a client library limits them.
WINDOW = 500
EXCLUSIVE, SHARED, FAILOVER, KEY_SHARED = range(4)

MessageId = tuple[int, int]


def command(kind: str, payload: bytes = b"", **fields: object) -> bytes:
    return bytes(wire.frame(wire.command(kind, **fields), payload))


def send(producer: int, body: bytes, **metadata: object) -> bytes:
    """A SEND frame. Deduplication is off, so the same frame may be sent any number of times."""
    return command("send", wire.payload(body, **metadata), producer_id=producer, sequence_id=0)


def subscribe(topic: str, name: str, consumer: int, mode: int = EXCLUSIVE) -> bytes:
    return command(
        "subscribe", topic=topic, subscription=name, type=mode, consumer_id=consumer, request_id=consumer, initial_position=1
    )


def flow(consumer: int, permits: int) -> bytes:
    return command("flow", consumer_id=consumer, permits=permits)


def with_ids(kind: str, field: int, ids: Iterable[MessageId], **fields: object) -> bytes:
    """A command with a list of message ids in the protobuf field of that number."""
    number, layout = wire.COMMANDS[kind]
    parts = [wire.encode(layout, fields)]
    for ledger, entry in ids:
        one = b"\x08" + wire.varint(ledger) + b"\x10" + wire.varint(entry)
        parts.append(bytes((field << 3 | 2, len(one))) + one)
    body = b"".join(parts)
    return bytes(wire.frame(b"\x08" + wire.varint(number) + wire.varint(number << 3 | 2) + wire.varint(len(body)) + body))


def ack(consumer: int, ids: Iterable[MessageId]) -> bytes:
    """An individual acknowledgement that the server confirms with `ack_response`."""
    return with_ids("ack", 3, ids, consumer_id=consumer, type=0, request_id=1)


class Pipeline:
    def __init__(self, port: int) -> None:
        self.socket = socket.create_connection(("127.0.0.1", port), timeout=TIMEOUT_SECONDS)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.unparsed = b""
        self.received: Counter[str] = Counter()
        self.request([command("connect", client_version="scale", protocol_version=21)], "connected")

    def write(self, frames: Iterable[bytes]) -> None:
        self.socket.sendall(b"".join(frames))

    def request(self, frames: Iterable[bytes], *responses: str) -> None:
        """Sends each frame and waits for one of `responses` to it."""
        remaining = iter(frames)
        while window := list(islice(remaining, WINDOW)):
            self.write(window)
            self.expect(len(window), *responses)

    def expect(self, count: int, *kinds: str) -> None:
        """Consumes `count` commands of these kinds. An error response that is not among them fails the workload."""
        while sum(self.received[kind] for kind in kinds) < count:
            self.read(kinds)
        for kind in kinds:
            taken = min(count, self.received[kind])
            self.received[kind] -= taken
            count -= taken

    def read(self, expected: tuple[str, ...]) -> None:
        chunk = self.socket.recv(1 << 20)
        if not chunk:
            raise ConnectionError("the server closed the connection")
        data, offset = self.unparsed + chunk, 0
        while offset + 10 <= len(data):
            # The command's first field is its type.
            size, number = struct.unpack_from(">I5xB", data, offset)
            if offset + 4 + size > len(data):
                break
            kind = wire.NAMES.get(number, "unknown")
            if kind == "ping":
                self.write([command("pong")])
            elif kind in ("error", "send_error") and kind not in expected:
                raise RuntimeError(f"the server refused a request: {data[offset : offset + 4 + size]!r}")
            self.received[kind] += 1
            offset += 4 + size
        self.unparsed = data[offset:]

    def create_producers(self, *topics: str) -> None:
        """Each producer's id is the index of its topic."""
        frames = (command("producer", topic=topic, producer_id=n, request_id=n) for n, topic in enumerate(topics))
        self.request(frames, "producer_success")

    def close(self) -> None:
        self.socket.close()
