"""Runs the programs that `.ci/kubernetes` installs, and waits for conditions."""

import os
import subprocess
import time
from collections.abc import Callable
from pathlib import Path

ROOT = Path(__file__).resolve().parents[4]
TOOLS = [ROOT / "target/kubernetes/bin", ROOT / "target/helm/bin", ROOT / "target/haproxy/bin"]
COMMAND_TIMEOUT_S = 300
# Most conditions cost a request to the API server, which shares the cores with the nodes under test.
POLL_INTERVAL_S = 0.25


def add_tools_to_path() -> None:
    os.environ["PATH"] = os.pathsep.join([*map(str, TOOLS), os.environ["PATH"], "/usr/sbin"])


def must(*command: str | Path) -> str:
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=COMMAND_TIMEOUT_S)
    assert done.returncode == 0, f"{' '.join(map(str, command))}: exit {done.returncode}: {done.stdout}{done.stderr}"
    return done.stdout


def spawn(log: Path, *command: str | Path) -> subprocess.Popen[bytes]:
    """Starts a server in the directory of its log. It ends with the PID namespace at the latest."""
    with log.open("ab") as output:
        return subprocess.Popen(command, cwd=log.parent, stdin=subprocess.DEVNULL, stdout=output, stderr=output)


def flags(values: dict[str, object]) -> list[str]:
    return [f"--{name}={value}" for name, value in values.items()]


def report(text: str) -> None:
    """Prints with the time in UTC, which the pods' logs use too."""
    print(time.strftime("%H:%M:%S", time.gmtime()), text, flush=True)


def wait_for(what: str, condition: Callable[[], object], seconds: float = 300, is_quiet: bool = False) -> None:
    deadline = time.monotonic() + seconds
    while not condition():
        assert time.monotonic() < deadline, f"not within {seconds} s: {what}"
        time.sleep(POLL_INTERVAL_S)
    if not is_quiet:
        report(f"  {what}")


def assert_stays(what: str, condition: Callable[[], object], seconds: float) -> None:
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        assert condition(), f"no longer true: {what}"
        time.sleep(POLL_INTERVAL_S)
    report(f"  for {seconds} s, {what}")
