"""Converts between payloads and Python values, with a SerDe or a schema."""

from __future__ import annotations

import functools
import importlib.util
import io
import json
import re
from typing import Any

from .channel import CALL, SCHEMA, U32, Channel, Message
from .loader import SetupError, resolve

DEFAULT_SERDE = "serde.IdentitySerDe"
JSON_NUMBER = re.compile(r"\s*-?(0|[1-9][0-9]*)(\.[0-9]+)?([eE][+-]?[0-9]+)?\s*")


class SpelledNumber:
    """A number that prints as its payload, such as 007 or +47, which Python would spell differently."""

    text: str
    plain: object

    def __str__(self) -> str:
        return self.text

    def __reduce__(self) -> tuple[type, tuple[object]]:
        return type(self.plain), (self.plain,)


SPELLED: dict[type, type] = {kind: type(kind.__name__, (SpelledNumber, kind), {}) for kind in (int, float, complex)}
NUMBERS = (*SPELLED, *SPELLED.values())


def parse_number(kind: type, text: str) -> object:
    plain = kind(text)
    # Ordinary numbers keep their exact type, which functions compare with `int` and `float`.
    if str(plain) == text or JSON_NUMBER.fullmatch(text):
        return plain
    number = SPELLED[kind](plain)
    number.text, number.plain = text, plain
    return number


class IdentitySerDe:
    """Pulsar's default: a payload is a number if it parses as one, or else text, or else bytes."""

    def deserialize(self, payload: bytes) -> object:
        try:
            text = payload.decode()
        except UnicodeDecodeError:
            return payload
        for kind in SPELLED:
            try:
                return parse_number(kind, text)
            except ValueError:
                continue
        return text

    def serialize(self, value: object) -> bytes:
        if isinstance(value, bytes):
            return value
        if type(value) not in (str, *NUMBERS):
            raise TypeError(f"cannot publish a {type(value).__name__}; use str, bytes or a number, or set a SerDe or a schema")
        return str(value).encode()


@functools.cache
def load_serde(name: str) -> Any:
    # `serde` is Pulsar's module, unless the function has one of that name.
    if name == DEFAULT_SERDE:
        return IdentitySerDe()
    if name.startswith("serde.") and importlib.util.find_spec("serde") is None:
        name = "pulsar.functions." + name
    return resolve(name)()


class Codec:
    """The conversion for one input, or for the output."""

    def __init__(self, serde_name: str | None, schema_type: str | None, type_name: str | None, properties: object) -> None:
        kind = (schema_type or "").upper()
        self.schema: dict[str, str] | None = None
        self.record = resolve(type_name) if type_name and kind not in ("", "NONE", "BYTES", "STRING") else None
        if not schema_type or kind == "NONE":
            serde = load_serde(serde_name or DEFAULT_SERDE)
            self.encode, self.decode = serde.serialize, serde.deserialize
        elif kind == "BYTES":
            self.encode, self.decode = IdentitySerDe().serialize, bytes
        elif kind == "STRING":
            self.encode, self.decode, self.schema = str.encode, bytes.decode, {"type": kind, "definition": ""}
        else:
            schema = load_schema(schema_type, self.record, properties)
            self.encode, self.decode, info = schema.encode, schema.decode, schema.schema_info()
            if info.schema_type().name not in ("BYTES", "NONE"):
                self.schema = {"type": info.schema_type().name, "definition": info.schema().removeprefix("null")}
        self.is_avro = kind == "AVRO"
        self.is_default = kind in ("", "NONE") and serde_name in (None, "", DEFAULT_SERDE)


def load_schema(schema_type: str, record: Any, properties: object) -> Any:
    if schema_type.upper() in ("JSON", "AVRO"):
        if record is None:
            raise SetupError(f"schema type {schema_type} needs a Record class; set inputTypeClassName or outputTypeClassName")
        return resolve(f"pulsar.schema.{schema_type.capitalize()}Schema")(record)
    if "." not in schema_type:
        raise SetupError(f"Python functions have no schema type '{schema_type}'; use bytes, string, json, avro or MODULE.CLASS")
    import inspect  # Slow to import.

    custom = resolve(schema_type)
    count = len(inspect.signature(custom).parameters)
    return custom(properties) if count == 1 and record is None else custom(*(record, properties)[:count])


@functools.lru_cache(maxsize=64)
def avro_schemas(record: Any, writer_schema: bytes) -> tuple[Any, Any]:
    """The parsed schemas of the writer and the reader. As in Pulsar, the names of their records need not match."""
    parse, reader, written = resolve("fastavro.parse_schema"), record.schema(), json.loads(writer_schema)
    writer = {**json.loads(written["definition"]), "name": reader["name"]} if written["type"] == "AVRO" else reader
    return parse(writer), parse(reader)


class Inputs:
    """Decodes each message with the codec of its topic."""

    def __init__(self, config: dict[str, Any], channel: Channel) -> None:
        self._channel = channel
        self._writer_schema: bytes | None = None
        self._topics: dict[str, Codec] = {}
        self._patterns: dict[str, Codec] = {}
        type_name = config.get("inputTypeClassName")
        for name, spec in config["inputSpecs"].items():
            codec = Codec(spec.get("serdeClassName"), spec.get("schemaType"), type_name, spec.get("schemaProperties") or {})
            (self._patterns if spec.get("regexPattern") else self._topics)[name] = codec
        self._has_avro = any(codec.is_avro for codec in [*self._topics.values(), *self._patterns.values()])

    def decode(self, messages: list[Message]) -> list[object]:
        # Schemas come first, so that a payload that fails to decode does not hide a change of schema.
        schemas = []
        for index, message in enumerate(messages):
            if message.has_new_schema and self._has_avro:
                self._writer_schema = self._channel.exchange(CALL, SCHEMA + U32.pack(index))
            schemas.append(self._writer_schema)
        return list(map(self._decode, messages, schemas))

    def is_guessed_number(self, message: Message, value: object) -> bool:
        return type(value) in NUMBERS and self._topics[message.topic].is_default

    def _decode(self, message: Message, writer_schema: bytes | None) -> object:
        codec = self._topics.get(message.topic) or self._topics.setdefault(message.topic, self._find_codec(message.topic))
        if codec.is_avro and codec.record and writer_schema:
            read = resolve("fastavro.schemaless_reader")
            return codec.record(**read(io.BytesIO(message.value), *avro_schemas(codec.record, writer_schema)))
        return codec.decode(message.value)

    def _find_codec(self, partition: str) -> Codec:
        topic = re.sub(r"-partition-\d+$", "", partition)
        if topic in self._topics:
            return self._topics[topic]
        for pattern, codec in self._patterns.items():
            if len(self._patterns) == 1 or re.fullmatch(pattern, topic):
                return codec
        # A stored window can hold messages of an input that an update has removed.
        return Codec(None, None, None, None)
