"""Loads the function, and calls it for each input from the worker."""

from __future__ import annotations

import io
import json
import logging
import os
import sys
import traceback
from pathlib import Path
from typing import Any

from . import channel as frames
from .channel import Channel, decode_input, publish_call, shortened
from .context import Context
from .loader import SetupError, install, resolve
from .serialization import Codec, Inputs


class LogHandler(logging.Handler):
    def __init__(self, channel: Channel) -> None:
        super().__init__()
        self._channel = channel

    def emit(self, record: logging.LogRecord) -> None:
        kind = frames.DEBUG + sum(record.levelno >= level for level in (logging.INFO, logging.WARNING, logging.ERROR))
        try:
            self._channel.send(kind, shortened(self.format(record)))
        except Exception:
            self.handleError(record)


class LogStream(io.FileIO):
    """Sends printed lines as frames, so that they arrive before the end of their invocation."""

    def __init__(self, descriptor: int, channel: Channel, kind: int) -> None:
        super().__init__(descriptor, "w", closefd=False)
        self._channel, self._kind = channel, kind

    def write(self, data: Any) -> int:
        for line in bytes(data).splitlines():
            self._channel.send(self._kind, line[: frames.TEXT_MAX])
        return len(data)


class Function:
    def __init__(self, channel: Channel, setup: dict[str, Any]) -> None:
        config = setup["config"]
        name = install(Path(setup["code"]), setup["fileName"], config.get("className"))
        target = resolve(name)
        self.has_context = isinstance(target, type)
        if self.has_context:
            target = target()
        if not hasattr(target, "process"):
            raise SetupError(f"'{name}' has no process(); set --classname to MODULE.CLASS, or to a MODULE with process(input)")
        self._process, self._channel = target.process, channel
        self._context, self._inputs = Context(channel, setup["info"], config), Inputs(config, channel)
        self._has_window, self._has_output = bool(config.get("windowConfig")), bool(setup["info"]["output"])
        # Without a context, a failed call has changed nothing in Meridian, and a retry would repeat its other effects too.
        self._may_repeat = not self.has_context and config.get("processingGuarantees") != "ATMOST_ONCE"
        self._has_repeated = False
        self.output = Codec(
            config.get("outputSerdeClassName"), config.get("outputSchemaType"), config.get("outputTypeClassName"), {}
        )

    def invoke(self, data: bytes) -> None:
        messages = decode_input(data)
        values = self._inputs.decode(messages)
        value = values if self._has_window else values[0]
        self._context.message = messages[-1]
        try:
            result = self._process(value, self._context) if self.has_context else self._process(value)
        except (AttributeError, TypeError) as error:
            if not self._inputs.is_guessed_number(messages[0], value):
                raise
            if not self._may_repeat:
                error.args = (f"{error}; the payload was passed as a number: for text, give the input the schema type string",)
                raise
            if not self._has_repeated:
                logging.warning("the function failed for a payload that was passed as a number (%s), so it gets the text", error)
            self._has_repeated = True
            result = self._process(messages[0].value.decode())
        if result is value and self.output.is_default and self._inputs.is_guessed_number(messages[0], value):
            result = messages[0].value
        payload = self.output.encode(result) if result is not None and self._has_output else None
        if payload is not None:
            self._channel.send(frames.ONE_WAY_CALL, publish_call(None, payload, None, {}))


def describe(error: Exception, channel: Channel) -> bytes:
    """Logs the traceback without the runner's frames, and returns a summary."""
    if isinstance(error, SetupError):
        return shortened(str(error))
    internal = (os.path.dirname(__file__), "<frozen ", os.path.join(os.path.dirname(os.__file__), "importlib"))
    stack = [frame for frame in traceback.extract_tb(error.__traceback__) if not frame.filename.startswith(internal)]
    text = f"{type(error).__name__}: {error}"
    if stack:
        lines = "".join(traceback.format_list(stack[-10:])).replace(os.environ.get("HOME", "") + "/function/", "")
        channel.send(frames.ERROR, shortened(f"Traceback (most recent call last):\n{lines}{text}"))
        text += f" ({Path(stack[-1].filename).name}, line {stack[-1].lineno})"
    if isinstance(error, ModuleNotFoundError):
        package = "pulsar-client" if error.name == "pulsar" else "it"
        text += f"; check the name, add its wheel to deps/ in a zip file, or ask the operator to install {package}"
    elif isinstance(error, PermissionError):
        text += "; the sandbox allows no subprocesses, and only the directories and ports that are granted"
    return shortened(text)


def serve(channel: Channel) -> None:
    function = Function(channel, json.loads(channel.receive() or b""))
    outcome = frames.REPORT, json.dumps({"has_context": function.has_context, "output_schema": function.output.schema}).encode()
    while data := channel.exchange(*outcome):
        try:
            function.invoke(data)
            outcome = frames.REPORT, b""
        except MemoryError:
            raise
        except Exception as error:
            outcome = frames.FAILED, describe(error, channel)


def main() -> None:
    channel = Channel()
    logging.basicConfig(level=logging.INFO, format="%(message)s", handlers=[LogHandler(channel)])
    sys.stdout = io.TextIOWrapper(LogStream(1, channel, frames.INFO), "utf-8", "replace", line_buffering=True)
    sys.stderr = io.TextIOWrapper(LogStream(2, channel, frames.WARN), "utf-8", "replace", line_buffering=True)
    try:
        serve(channel)
    except MemoryError:
        channel.send(frames.OUT_OF_MEMORY, b"")
    except SystemExit as error:
        channel.send(frames.FATAL, shortened(f"the function called sys.exit({error.code!r}); return or raise instead"))
    except Exception as error:
        channel.send(frames.FATAL, b"cannot load the function: " + describe(error, channel))
