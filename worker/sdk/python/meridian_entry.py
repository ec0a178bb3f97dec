"""The component's export, which calls the handlers of main.py. The top level of both files runs at build time."""

import importlib
import os
import random
import sys
import traceback
from functools import cache

import wit_world
from componentize_py_types import Err
from meridian_function import Context, Message, Window
from wit_world.imports import types

handlers = vars(importlib.import_module("main"))
if "process" not in handlers and "process_window" not in handlers:
    raise ImportError("main.py must define process(message, context) or process_window(window, context)")


@cache
def start() -> Context:
    # Otherwise every instance has the seed of the build.
    random.seed()
    return Context()


def dispatch(window: Window, context: Context) -> None:
    is_windowed = "process_window" in handlers and (window.end or "process" not in handlers)
    handler = handlers["process_window" if is_windowed else "process"]
    for argument in [window] if is_windowed else window.messages:
        if (output := handler(argument, context)) is not None:
            context.publish(output)


def describe(error: Exception) -> str:
    frames = traceback.walk_tb(error.__traceback__)
    places = [f"{os.path.basename(frame.f_code.co_filename)}:{line}" for frame, line in frames]
    stack = "".join(f"\n  at {place}" for place in reversed(places) if not place.startswith("meridian_"))
    return f"{type(error).__name__}: {error}{stack}"


class WitWorld(wit_world.WitWorld):
    def process(self, messages: list[types.Message], window: types.Window | None) -> None:
        inputs = [
            Message(raw.id, raw.publish_time, raw.event_time, raw.topic, raw.key, raw.value, dict(raw.properties), index)
            for index, raw in enumerate(messages)
        ]
        try:
            dispatch(Window(window.start, window.end, inputs) if window else Window(0, 0, inputs), start())
        except Exception as error:
            raise Err(describe(error)) from None
        finally:
            sys.stdout.flush()
            sys.stderr.flush()
