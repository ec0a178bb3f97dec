"""A temporary server for a measurement, with what Linux reports about its process."""

import json
import os
import re
import subprocess
import tempfile
import time
import urllib.request
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path

from region import Region

BULK = Path(os.environ.get("MERIDIAN_CLIENTS", "target/live-clients"), "go-bulk").resolve()


def status_mib(pid: int, name: str) -> float:
    """A size in the status of a process, such as `VmRSS`."""
    return int(re.findall(rf"^{name}:\s+(\d+)", Path(f"/proc/{pid}/status").read_text(), re.MULTILINE)[0]) / 1024


def cpu_seconds(pid: int) -> float:
    user, system = Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()[11:13]
    return (int(user) + int(system)) / os.sysconf("SC_CLK_TCK")


class MeasuredServer:
    def __init__(self, directory: str) -> None:
        self.region = Region(directory)
        self.url = f"pulsar://127.0.0.1:{self.region.ports['pulsar']}"

    def counter(self, file: str, name: str) -> int:
        text = Path(f"/proc/{self.region.process.pid}/{file}").read_text()
        return int(re.findall(rf"^{name}:\s+(\d+)", text, re.MULTILINE)[0])

    def peak_mib(self) -> float:
        """The largest resident size since the process started."""
        return status_mib(self.region.process.pid, "VmHWM")

    def restart(self) -> None:
        self.region.stop()
        self.region.start()

    def bulk(self, command: str, *arguments: object) -> str:
        """Runs `chaos/live/clients/go/bulk`."""
        return subprocess.run(
            [BULK, command, self.url, *map(str, arguments)], check=True, stdout=subprocess.PIPE, text=True
        ).stdout


@contextmanager
def measured_server(directory: Path) -> Iterator[MeasuredServer]:
    directory.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=directory) as data:
        server = MeasuredServer(data)
        try:
            yield server
        finally:
            server.region.kill()


def report(path: Path, figures: Mapping[str, float], goals: Mapping[str, str]) -> None:
    path.write_text(json.dumps(figures, indent=1) + "\n")
    for name, value in figures.items():
        print(f"{name:<58}{value:>16,.{0 if isinstance(value, int) else 2}f}  {'goal: ' + goals[name] if name in goals else ''}")


def scrape(region: Region, query: str = "") -> str:
    with urllib.request.urlopen(f"http://127.0.0.1:{region.ports['http']}/metrics{query}", timeout=120) as page:
        return str(page.read().decode())


def node_metric(region: Region, name: str) -> float:
    lines = scrape(region, "?nodeOnly=true").splitlines()
    return sum(float(line.rsplit(" ", 1)[1]) for line in lines if line.startswith(name + "{"))


def longest_step_ms(region: Region) -> float:
    """In the last one to two minutes."""
    return 1000 * node_metric(region, "meridian_longest_step_seconds")


def seconds_of(action: Callable[[], object]) -> float:
    started = time.monotonic()
    action()
    return time.monotonic() - started
