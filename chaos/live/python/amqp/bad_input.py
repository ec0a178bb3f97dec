"""Malformed AMQP 0-9-1 and misbehaving clients get the protocol's errors, and other clients are still served."""

import socket
import struct
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

from pika import frame, spec
from region import until
from services.fixtures import TIMEOUT, Server, amqp_channel, amqp_take, run_checks

PROTOCOL_HEADER = b"AMQP\0\0\x09\x01"


def sized(content):
    return struct.pack(">I", len(content)) + content


def raw_frame(kind, payload):
    return struct.pack(">BH", kind, 1) + sized(payload) + b"\xce"


def method(command, channel=1):
    return frame.Method(channel, command).marshal()


def publish(size, properties=b"\0\0"):
    return method(spec.Basic.Publish()) + raw_frame(2, struct.pack(">HHQ", 60, 0, size) + properties)


OPENING = (
    PROTOCOL_HEADER
    + method(spec.Connection.StartOk({}, response="\0guest\0guest"), 0)
    + method(spec.Connection.TuneOk(), 0)
    + method(spec.Connection.Open(), 0)
    + method(spec.Channel.Open())
)


class RawClient:
    def __init__(self, server, data):
        self.socket = socket.socket()
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 65536)
        self.socket.settimeout(TIMEOUT)
        self.socket.connect(("127.0.0.1", server.ports["amqp"]))
        self.input = self.socket.makefile("rb")
        self.socket.sendall(data)

    def read_until(self, *kinds):
        while True:
            head = self.input.read(7)
            assert head, f"the connection ended before {kinds}"
            _, received = frame.decode_frame(head + self.input.read(int.from_bytes(head[3:]) + 1))
            if isinstance(received.method, kinds):
                return received.method

    def close(self):
        self.input.close()
        self.socket.close()


def assert_served(channel):
    channel.queue_declare("bystander")
    channel.basic_publish("", "bystander", "a")
    assert channel.basic_get("bystander", True)[2] == b"a"


def malformed_frames(server, channel):
    nested = sized(b"")
    for _ in range(10_000):
        nested = sized(b"\x01tF" + nested)
    for name, code, data in [
        ("unknown frame type", 501, raw_frame(9, b"")),
        ("oversized frame", 501, b"\x01\0\x01\xff\xff\xff\xff"),
        ("no end marker", 501, method(spec.Tx.Select())[:-1] + b"\0"),
        ("unknown method", 501, raw_frame(1, b"\0\x63\0\x63")),
        ("truncated table", 501, publish(0, b"\x20\0\xff\xff\xff\xff")),
        ("body beyond its size", 501, publish(1) + raw_frame(3, b"ab")),
        ("invalid UTF-8", 502, method(spec.Queue.Declare(queue=b"\xff"))),
        ("nested headers", 502, publish(0, b"\x20\0" + nested)),
        ("nested arguments", 502, raw_frame(1, b"\0\x32\0\x0a\0\0\x01q\0" + nested)),
        ("a server's method", 503, method(spec.Basic.QosOk())),
        ("unopened channel", 504, method(spec.Tx.Select(), 2)),
        ("body without a publish", 505, raw_frame(3, b"a")),
        ("method within a message", 505, publish(1) + method(spec.Tx.Select())),
        ("channel beyond the limit", 530, method(spec.Channel.Open(), 65535)),
        ("oversized message", 406, publish(2**64 - 1)),
    ]:
        with closing(RawClient(server, OPENING + data)) as client:
            close = client.read_until(spec.Connection.Close, spec.Channel.Close)
            assert close.reply_code == code, (name, close)
    with closing(RawClient(server, b"AMQP\x09\x09\x09\x09")) as client:
        assert client.input.read() == PROTOCOL_HEADER
    assert_served(channel)


def reconnect_storm(server, channel):
    def connect(number):
        with closing(RawClient(server, OPENING + method(spec.Queue.Declare(exclusive=True)) + publish(1000))) as client:
            client.read_until([spec.Connection.Start, spec.Channel.OpenOk, spec.Queue.DeclareOk][number % 3])

    def listed(kind):
        return server.http("GET", f"/admin/v2/meridian/amqp/public/default/{kind}")["items"]

    with ThreadPoolExecutor(16) as pool:
        storm = pool.map(connect, range(150))
        assert_served(channel)
        list(storm)
    until("only the bystander is left", lambda: len(listed("connections")) == len(listed("queues")) == 1)


def consumer_that_never_reads(server, channel):
    channel.queue_declare("unread")
    with closing(RawClient(server, OPENING + method(spec.Basic.Consume(queue="unread")))) as client:
        client.read_until(spec.Basic.ConsumeOk)
        for number in range(60):
            channel.basic_publish("", "unread", bytes([number]) * 500_000)
        # Only the socket's buffers have taken messages.
        assert channel.queue_declare("unread").method.message_count >= 30
        assert_served(channel)
    assert sorted(body[0] for _, _, body in amqp_take(channel, "unread", 60)) == list(range(60))


def dead_letter_cycle(_, channel):
    channel.exchange_declare("cycle", "fanout")
    channel.queue_declare("loop", arguments={"x-message-ttl": 0, "x-dead-letter-exchange": "cycle"})
    channel.queue_declare("witness")
    for queue in ("loop", "witness"):
        channel.queue_bind(queue, "cycle")
    for body in (b"a", b"b", b"c"):
        channel.basic_publish("", "loop", body)
        assert amqp_take(channel, "witness", 1)[0][2] == body


if __name__ == "__main__":
    node = Server(sys.argv[1])
    run_checks(
        [malformed_frames, reconnect_storm, consumer_that_never_reads, dead_letter_cycle], [node], node, amqp_channel(node)
    )
