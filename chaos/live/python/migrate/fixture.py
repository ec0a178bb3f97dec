"""Runs `meridian migrate`. `KILLS` and `MESSAGES` (per kill) set the size of the scenarios."""

import json
import os
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from region import BINARY, Region, until

FOLDER = Path(sys.argv[1])
KILLS = int(os.environ.get("KILLS", 3))
MESSAGES = int(os.environ.get("MESSAGES", 1500))
FOREVER = {"retentionTimeInMinutes": -1, "retentionSizeInMB": -1}


class ExternalPulsar(Region):
    """A running server on this machine, by `PULSAR_PORT,HTTP_PORT`."""

    def __init__(self, ports: str) -> None:
        self.ports, self.token = dict(zip(("pulsar", "http"), map(int, ports.split(",")), strict=True)), None


def from_pulsar(source: Any) -> list[str]:
    return [f"--from=pulsar://127.0.0.1:{source.ports['pulsar']}", f"--from-admin=http://127.0.0.1:{source.ports['http']}"]


class Migration:
    def __init__(self, nodes: list[Any], *flags: str) -> None:
        http, service = (",".join(f"127.0.0.1:{node.ports[port]}" for node in nodes) for port in ("http", "pulsar"))
        self.command = [BINARY, "migrate", f"--service-url=pulsar://{service}", f"--admin-url=http://{http}", *flags]
        self.nodes, self.output = nodes, FOLDER / "migrate.json"

    def run(self, *flags: str, code: int = 0) -> str:
        """Returns standard output, or standard error if it is to fail."""
        done = subprocess.run([*self.command, *flags], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=120)
        assert done.returncode == code, (done.returncode, done.stdout[-1000:], done.stderr)
        return done.stderr if code else done.stdout

    def once(self, *flags: str) -> Any:
        return json.loads(self.run("--yes", "--once", "--json", *flags).splitlines()[-1])

    def start(self, *flags: str) -> None:
        with self.output.open("w") as output:
            self.process = subprocess.Popen([*self.command, "--yes", "--json", *flags], stdout=output)

    def status(self) -> Any:
        return json.loads(["{}", *self.output.read_text().split("\n")][-2])

    def reaches(self, *states: str) -> None:
        until(f"the state is one of {states}", lambda: self.is_running() and self.status().get("state") in states, 90)

    def is_running(self) -> bool:
        assert self.process.poll() is None, f"the migration exited with code {self.process.returncode}"
        return True

    @contextmanager
    def frozen(self) -> Iterator[None]:
        self.process.send_signal(signal.SIGSTOP)
        try:
            yield
        finally:
            self.process.send_signal(signal.SIGCONT)

    @contextmanager
    def at_prompt(self) -> Iterator[None]:
        """Runs the block between the plan and the copy of a run with `--once`."""
        keyboard, terminal = os.openpty()
        with self.output.open("w") as output:
            self.process = subprocess.Popen([*self.command, "--once"], stdin=terminal, stdout=output)
        until("the plan is shown", lambda: self.is_running() and "Plan" in self.output.read_text(), 60)
        yield
        os.write(keyboard, b"y\n")
        self.process.wait(90)
        os.close(keyboard)
        os.close(terminal)

    def interrupt(self) -> Any:
        self.process.send_signal(signal.SIGINT)
        assert self.process.wait(90) == 0
        return self.status()

    def kill_repeatedly(self, partition: str, publish: Callable[[], None]) -> None:
        """Kills the migration as soon as it appends to the partition. The last time, kills the target's owner of it instead."""

        def entries() -> Any:
            status, stats = self.nodes[0].ask("GET", f"/admin/v2/persistent/{partition}/internalStats")
            return stats["numberOfEntries"] + stats["pendingAddEntriesCount"] if status == 200 else 0

        for kills in range(KILLS + 1):
            publish()
            before, deadline = entries(), time.monotonic() + 60
            self.start()
            while entries() <= before:
                assert self.is_running() and time.monotonic() < deadline, self.status()
                time.sleep(0.01)
            if kills < KILLS:
                self.process.kill()
                self.process.wait()
        url = self.nodes[0].http("GET", f"/lookup/v2/topic/persistent/{partition}")["brokerUrl"]
        owner = next(node for node in self.nodes if url.endswith(f":{node.ports['pulsar']}"))
        owner.kill()
        owner.start()
