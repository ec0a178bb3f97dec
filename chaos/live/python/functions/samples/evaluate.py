"""A function that evaluates its input, so that a scenario shows each call next to its result."""

import importlib
from typing import Any

from pulsar import Function

MODULES = ("asyncio", "os", "pathlib", "shutil", "socket", "subprocess", "sys", "threading", "time")


def spin() -> None:
    while True:
        pass


class Evaluate(Function):  # type: ignore[misc]
    def process(self, input: str, context: Any) -> str:
        names = {name: importlib.import_module(name) for name in MODULES}
        try:
            return repr(eval(input, {"context": context, "spin": spin, **names}))
        except OSError as error:
            return repr(type(error).__name__)
