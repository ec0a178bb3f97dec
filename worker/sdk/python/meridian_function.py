"""The SDK for Meridian functions. Define `process(message, context)` or `process_window(window, context)` in main.py.

A handler returns an `Output`, `bytes`, `str` or `None`. An exception discards the invocation's outputs and state changes.
Times are Unix milliseconds, or 0 if absent.
"""

import json
from collections.abc import Callable
from dataclasses import dataclass, field
from functools import cached_property
from typing import Any, Literal

# componentize-py generates these from function.wit.
from componentize_py_types import Err
from wit_world.imports import context as host
from wit_world.imports import state, types

MessageId = types.MessageId


class HostError(Exception):
    """The worker rejected a call, for example because it exceeds a limit."""


@dataclass
class Message:
    id: MessageId
    publish_time: int
    event_time: int
    topic: str
    key: str | None
    value: bytes | None
    properties: dict[str, str]
    _index: int

    def text(self) -> str:
        """The value as UTF-8; empty if it is null."""
        return (self.value or b"").decode()


@dataclass
class Window:
    """`start` and the exclusive `end` are times, or counts of messages."""

    start: int
    end: int
    messages: list[Message]


@dataclass
class Output:
    """A message to publish. Without a topic, it goes to the function's output topic."""

    value: bytes | str | None
    topic: str | None = None
    key: str | None = None
    properties: dict[str, str] = field(default_factory=dict)
    event_time: int = 0
    deliver_at: int = 0


class Context:
    """Access to the worker."""

    def publish(self, output: Output | bytes | str) -> None:
        """Publishes a message if the invocation succeeds."""
        if not isinstance(output, Output):
            output = Output(output)
        topic, key = (None if text is None else _text(text) for text in (output.topic, output.key))
        value = None if output.value is None else _payload(output.value)
        properties = [(_text(name), _text(text)) for name, text in output.properties.items()]
        _call(host.publish, types.Output(int(output.event_time), int(output.deliver_at), topic, key, value, properties))

    def log(self, level: Literal["debug", "info", "warn", "error"], text: object) -> None:
        host.log(types.Level[level.upper()], str(text))

    def metric(self, name: str, value: float) -> None:
        _call(host.metric, _text(name), float(value))

    @cached_property
    def info(self) -> dict[str, Any]:
        """The instance's identity and settings."""
        return dict(json.loads(host.info()))

    def config(self, name: str, default: Any = None) -> Any:
        """A value of the user config, with its JSON type."""
        return self.info["userConfig"].get(name, default)

    def secret(self, name: str) -> str | None:
        return host.secret(_text(name))

    def schema(self, message: Message) -> dict[str, str] | None:
        """The `type` and `definition` of the schema with which a message of this invocation was written."""
        schema = host.schema_of(message._index)
        return {"type": schema.kind, "definition": schema.definition} if schema else None

    def ack(self, topic: str, message_id: MessageId) -> None:
        """Acknowledges this or an earlier message. It has an effect only with the guarantee MANUAL."""
        _call(host.ack, _text(topic), message_id)

    def get(self, key: str) -> bytes | None:
        return state.get(_text(key))

    def put(self, key: str, value: bytes | str) -> None:
        _call(state.put, _text(key), _payload(value))

    def delete(self, key: str) -> None:
        state.remove(_text(key))

    def increment(self, key: str, amount: int = 1) -> int:
        """Adds to a counter, and returns its new value."""
        return _call(state.increment, _text(key), amount)

    def counter(self, key: str) -> int:
        """0 for an unknown key."""
        return _call(state.counter, _text(key))


# The generated bindings trap on a wrong type. These checks raise an exception instead, which names the caller's line.
def _text(value: object) -> str:
    if not isinstance(value, str):
        raise TypeError(f"names, keys and properties must be str, not {type(value).__name__}")
    return value


def _payload(value: object) -> types.Payload:
    if not isinstance(value, str | bytes | bytearray | memoryview):
        raise TypeError(f"a value must be bytes or str, not {type(value).__name__}; encode it, for example with json.dumps")
    # Not Payload_Binary, whose memory componentize-py never frees.
    return types.Payload_Latin1(str(value.encode() if isinstance(value, str) else value, "latin-1"))


def _call[**P, T](function: Callable[P, T], *args: P.args, **kwargs: P.kwargs) -> T:
    try:
        return function(*args, **kwargs)
    except Err as error:
        raise HostError(error.value) from None
