"""The workloads, and one run of a tool."""

import time
from collections.abc import Sequence
from dataclasses import dataclass

from .. import cpu
from ..driver import Driver
from ..failure import Failure


@dataclass(frozen=True)
class Workload:
    name: str
    partitions: int
    record_bytes: int = 1024
    nodes: int = 1
    # Multiplies --records.
    scale: float = 1


# The row with the most partitions is the last on its brokers.
WORKLOADS = (
    Workload("p1", 1),
    Workload("small", 1, record_bytes=100, scale=5),
    Workload("p200", 200),
    Workload("p2000", 2000),
    Workload("three-nodes", 6, nodes=3, scale=0.5),
)


@dataclass(frozen=True)
class Usage:
    """Seconds of one run of a tool, with its setup."""

    wall: float
    server: float
    server_compiler: float
    client: float
    # Only threads that outlive the run, so not the producer's sender.
    busiest_client_thread: float
    machine: float


@dataclass(frozen=True)
class Trial:
    row: str
    tool: str
    variant: str
    # Negative in the warm-up.
    round: int
    payload_bytes: int
    mb_per_s: float
    usage: Usage
    output: str


def call(runner: Driver, *words: object) -> str:
    return " ".join(runner.ask("\t".join(map(str, words))))


def measure(runner: Driver, servers: Sequence[int], *words: object) -> tuple[str, Usage]:
    def totals() -> tuple[float, ...]:
        return time.monotonic(), cpu.of_processes(servers), cpu.of_processes([runner.pid]), cpu.of_machine()

    compilers, threads, before = cpu.of_threads(servers, cpu.COMPILER), cpu.of_threads([runner.pid]), totals()
    output = call(runner, *words)
    wall, server, client, machine = (now - then for now, then in zip(totals(), before, strict=True))
    compiler = sum(cpu.since(compilers, cpu.of_threads(servers, cpu.COMPILER)))
    return output, Usage(wall, server, compiler, client, max(cpu.since(threads, cpu.of_threads([runner.pid]))), machine)


def records_per_second(tool: str, output: str, expected: int) -> float:
    """From a tool's last line. Both tools also end normally when records are missing."""
    fields = output.split(", ")
    try:
        count, rate = (fields[0].split()[0], fields[1].split()[0]) if tool == "produce" else (fields[4], fields[9])
        if int(count) == expected:
            return float(rate)
    except IndexError, ValueError:
        pass
    raise Failure(f"the tool did not {tool} {expected} records: {output}")
