"""Invalid packets and clients that misbehave get MQTT's own errors, and another client is unharmed."""

import socket
import sys
from concurrent.futures import ThreadPoolExecutor

from paho.mqtt.properties import VariableByteIntegers
from region import until
from services.fixtures import TIMEOUT, Mqtt, Server, run_checks

ADMIN = "/admin/v2/meridian/mqtt/public/default"
CONNACK, SUBACK, DISCONNECT = 0x20, 0x90, 0xE0


def string(data):
    return len(data).to_bytes(2, "big") + data


def packet(first_byte, body):
    return bytes([first_byte]) + VariableByteIntegers.encode(len(body)) + body


def connect(client_id=b"", level=5):
    return packet(0x10, string(b"MQTT") + bytes([level, 2, 0, 0, 0]) + string(client_id))


def subscribe(topic_filter, qos):
    return packet(0x82, b"\0\1\0" + string(topic_filter) + bytes([qos]))


def send(server, data):
    """Opens a connection, and returns it as a file."""
    with socket.create_connection(("127.0.0.1", server.ports["mqtt"]), TIMEOUT) as connection:
        connection.sendall(data)
        return connection.makefile("rb")


def expect(stream, first_byte):
    """The body of the next packet."""
    header = stream.read(2)
    assert header[:1] == bytes([first_byte]), header
    while header[-1] & 0x80:
        header += stream.read(1)
    return stream.read(VariableByteIntegers.decode(header[1:])[0])


def round_trip(bystander, payload=b"alive"):
    bystander.publish("bystander", payload)
    assert bystander.take(1)[0].payload == payload


def invalid_handshakes(server, bystander):
    for data, response in ((b"GET / HTTP/1.1\r\n\r\n", b""), (b"\x10\xff\xff\xff\x7f", b""), (connect(level=9), b"\x20\2\0\1")):
        with send(server, data) as stream:
            assert stream.read() == response, data
    with send(server, connect(b"\xff")) as stream:
        assert expect(stream, CONNACK)[1] == 0x81
    round_trip(bystander)


def invalid_packets(server, bystander):
    cases = (
        (b"\x30\xff\xff\xff\xff\1", 0x81),
        (b"\x30\xff\xff\xff\x7f", 0x95),
        (packet(0x30, string(b"\xc0\x80") + b"\0"), 0x81),
        (packet(0x30, string(b"a/#") + b"\0"), 0x90),
        (connect(), 0x82),
    )
    for data, code in cases:
        with send(server, connect() + data) as stream:
            expect(stream, CONNACK)
            assert (expect(stream, DISCONNECT)[0], stream.read()) == (code, b""), data
    assert bystander.subscribe("+/" * 10_000 + "#").value == 0x8F
    round_trip(bystander)


def reconnect_storm(server, bystander):
    def reconnect(number):
        with send(server, connect(b"storm-%d" % (number % 3)) + subscribe(b"#", 1)) as stream:
            stream.read(number % 2)

    with ThreadPoolExecutor(8) as pool:
        attempts = pool.map(reconnect, range(500))
        round_trip(bystander)
        list(attempts)
    fields = ("connections", "sessions", "subscriptions")
    until("only the bystander is left", lambda: all(server.http("GET", ADMIN)[field] == 1 for field in fields))


def a_client_that_never_reads(server, bystander):
    with send(server, connect(b"stalled") + subscribe(b"#", 0)) as stream:
        expect(stream, CONNACK)
        expect(stream, SUBACK)
        for _ in range(60):
            round_trip(bystander, bytes(1 << 20))
        session = server.http("GET", f"{ADMIN}/sessions/stalled")
        assert session["dropped"] > 0 and session["queuedBytes"] < 34 << 20, session
        assert "does not read" in session["explanation"][0], session


def a_client_that_never_acknowledges(server, bystander):
    with Mqtt(server, "silent", prepare=lambda client: client.manual_ack_set(True), ReceiveMaximum=3) as client:
        client.subscribe("bystander")
        for _ in range(10):
            round_trip(bystander)
        session = server.http("GET", f"{ADMIN}/sessions/silent")
        assert (session["inFlight"], session["queuedMessages"]) == (3, 7), session


if __name__ == "__main__":
    node = Server(sys.argv[1], protocols=["mqtt"])
    other = Mqtt(node)
    other.subscribe("bystander")
    checks = [invalid_handshakes, invalid_packets, reconnect_storm, a_client_that_never_reads, a_client_that_never_acknowledges]
    run_checks(checks, [node], node, other)
