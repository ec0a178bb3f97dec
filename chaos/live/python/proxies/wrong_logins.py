"""A login with wrong credentials in each client protocol, as bytes that need no response in between."""

import struct
from base64 import b64encode

USER, PASSWORD = b"public/default", b"token:wrong"
SASL_PLAIN = b"\0" + USER + b"\0" + PASSWORD


def sized(size_format: str, content: bytes) -> bytes:
    return struct.pack(size_format, len(content)) + content


def pulsar() -> bytes:
    connect = b"\x0a\x04test" + b"\x1a" + sized("B", b"wrong") + b"\x20\x15" + b"\x2a" + sized("B", b"token")
    return sized(">I", sized(">I", b"\x08\x02\x12" + sized("B", connect)))


def http() -> bytes:
    return b"GET /admin/v2/tenants HTTP/1.1\r\nHost: node\r\nAuthorization: Bearer wrong\r\n\r\n"


def kafka() -> bytes:
    client_id = sized(">H", b"test")
    handshake = struct.pack(">HHI", 17, 1, 1) + client_id + sized(">H", b"PLAIN")
    authenticate = struct.pack(">HHI", 36, 0, 2) + client_id + sized(">I", SASL_PLAIN)
    return sized(">I", handshake) + sized(">I", authenticate)


def mqtt() -> bytes:
    fields = sized(">H", b"device") + sized(">H", USER) + sized(">H", PASSWORD)
    return b"\x10" + sized("B", sized(">H", b"MQTT") + b"\x04\xc2\0\x3c" + fields)


def amqp() -> bytes:
    def method(class_id: int, method_id: int, arguments: bytes) -> bytes:
        return b"\x01\0\0" + sized(">I", struct.pack(">HH", class_id, method_id) + arguments) + b"\xce"

    start_ok = method(10, 11, sized(">I", b"") + sized("B", b"PLAIN") + sized(">I", SASL_PLAIN) + sized("B", b"en_US"))
    return b"AMQP\0\0\x09\x01" + start_ok


def sql() -> bytes:
    def with_length(content: bytes) -> bytes:
        return struct.pack(">I", 4 + len(content)) + content

    return with_length(b"\0\x03\0\0user\0token\0database\0public\0\0") + b"p" + with_length(PASSWORD + b"\0")


def rabbitmq_api() -> bytes:
    login = b64encode(b"token:" + PASSWORD)
    return b"GET /api/overview HTTP/1.1\r\nHost: node\r\nAuthorization: Basic " + login + b"\r\n\r\n"


WRONG_LOGINS = {login.__name__: login() for login in (pulsar, http, kafka, mqtt, amqp, sql, rabbitmq_api)}
