"""The channel to the worker: the frames of src/frame.rs, which carry the calls of docs/reference/function-abi.md."""

from __future__ import annotations

import os
import struct
import threading
from collections.abc import Mapping
from typing import Any

CALL, ONE_WAY_CALL, REPORT, FAILED, FATAL, OUT_OF_MEMORY, DEBUG, INFO, WARN, ERROR = range(10)
RESPONSE_VALUE, RESPONSE_NO_VALUE, RESPONSE_ERROR = range(3)
PUBLISH, METRIC, SCHEMA, ACK, GET, PUT, DELETE, INCREMENT = (bytes([call]) for call in (1, 3, 7, 8, 16, 17, 18, 19))

HEADER = struct.Struct("<IB")
U32 = struct.Struct("<I")
BOOL = struct.Struct("?")
INPUT = struct.Struct("<16xI")
MESSAGE_ID = struct.Struct("<QQii")
TIMES = struct.Struct("<QQ")
NULL = 0xFFFFFFFF
TEXT_MAX = 4096


class Channel:
    def __init__(self) -> None:
        # Frees standard input, which user code may read or close.
        self._reader = os.fdopen(os.dup(0), "rb")
        self._writer = os.fdopen(os.dup(0), "wb")
        with open(os.devnull) as null:
            os.dup2(null.fileno(), 0)
        # Held between invocations, so a call from a background thread waits for the next one.
        self._round_trip = threading.Lock()

    def receive(self) -> bytes | None:
        header = self._reader.read(HEADER.size)
        if len(header) < HEADER.size:
            os._exit(0)
        length, kind = HEADER.unpack(header)
        body = self._reader.read(length)
        if kind == RESPONSE_ERROR:
            raise RuntimeError(body.decode())
        return body if kind == RESPONSE_VALUE else None

    def send(self, kind: int, body: bytes) -> None:
        self._writer.write(HEADER.pack(len(body), kind) + body)
        if kind != ONE_WAY_CALL:
            self._writer.flush()

    def exchange(self, kind: int, body: bytes) -> bytes | None:
        with self._round_trip:
            self.send(kind, body)
            return self.receive()


def shortened(text: str) -> bytes:
    return text[:TEXT_MAX].encode(errors="replace")


def field(value: str | bytes | None) -> bytes:
    if value is None:
        return U32.pack(NULL)
    data = value.encode() if isinstance(value, str) else bytes(memoryview(value))
    return U32.pack(len(data)) + data


def publish_call(
    topic: str | None, value: bytes, key: str | None, properties: Mapping[str, str], event_time: int = 0, deliver_at: int = 0
) -> bytes:
    parts = [PUBLISH, TIMES.pack(event_time, deliver_at), field(topic), field(key), field(value), U32.pack(len(properties))]
    return b"".join(parts + [field(text) for pair in properties.items() for text in pair])


class Reader:
    def __init__(self, data: bytes) -> None:
        self._data, self._offset = data, 0

    def unpack(self, layout: struct.Struct) -> tuple[Any, ...]:
        self._offset += layout.size
        return layout.unpack_from(self._data, self._offset - layout.size)

    def field(self) -> bytes:
        """An absent field is empty, as in Pulsar's Python client."""
        (length,) = U32.unpack_from(self._data, self._offset)
        start = self._offset + U32.size
        self._offset = start if length == NULL else start + length
        return self._data[start : self._offset]


class Message:
    ordering_key = b""
    has_new_schema = False

    def __init__(self, reader: Reader) -> None:
        self.id = reader.unpack(MESSAGE_ID)
        self.event_time: int = reader.unpack(TIMES)[1]
        self.topic, self.key, self.value = reader.field().decode(), reader.field().decode(), reader.field()
        self.properties = {reader.field().decode(): reader.field().decode() for _ in range(*reader.unpack(U32))}


def decode_input(data: bytes) -> list[Message]:
    reader = Reader(data)
    messages = [Message(reader) for _ in range(*reader.unpack(INPUT))]
    for message in messages:
        message.ordering_key, message.has_new_schema = reader.field(), reader.unpack(BOOL)[0]
    return messages
