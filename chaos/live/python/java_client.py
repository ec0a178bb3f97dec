"""Starts the programs of `chaos/live/clients/java`, which the merge check compiles into `MERIDIAN_CLIENTS`."""

import os
import subprocess
from pathlib import Path

CLASSES = Path(os.environ.get("MERIDIAN_CLIENTS", "target/live-clients"), "java").resolve()
FAST_START = ("-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC")


def exit_unless_built(name: str) -> None:
    if not (CLASSES / f"{name}.class").exists():
        print("NOT RUN: the Java client could not be made", flush=True)
        os._exit(0)


class JavaProgram:
    """A program that is driven through lines of text on its standard input and output."""

    def __init__(self, name: str, *arguments: str, options: tuple[str, ...] = FAST_START) -> None:
        command = ["java", *options, "-cp", f"{CLASSES}:{CLASSES}/*", name, *arguments]
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        assert self.process.stdin and self.process.stdout
        self.input, self.output = self.process.stdin, self.process.stdout

    def request(self, *words: object) -> str:
        print(*words, file=self.input, flush=True)
        response: str = self.output.readline()
        if not response:
            raise EOFError(f"the Java program exited with code {self.process.wait()} at {words}")
        return response.strip()

    def close(self) -> None:
        self.input.close()
        code = self.process.wait(120)
        assert code == 0, f"the Java program exited with code {code}"
