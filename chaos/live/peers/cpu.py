"""CPU seconds of processes, their threads and the machine, as Linux counts them."""

import os
import time
from collections.abc import Iterable, Sequence
from contextlib import suppress
from pathlib import Path

from .failure import Failure

# In the names of the threads with which a JVM compiles.
COMPILER = b" CompilerThre"
REST_LOOK_SECONDS = 0.03
REST_LOOKS_MAX = 30
REST_CORES = 0.1


def of_processes(pids: Iterable[int]) -> float:
    seconds = 0.0
    for pid in pids:
        try:
            # The clock that clock_getcpuclockid(3) names: exact, while /proc/PID/stat counts in steps of 10 ms.
            seconds += time.clock_gettime(~pid << 3 | 2)
        except OSError as error:
            raise Failure(f"there is no process {pid}: it has ended, or the pid is not of this machine") from error
    return seconds


def of_threads(pids: Iterable[int], named: bytes = b"") -> dict[str, float]:
    """By thread id, of the threads whose names hold `named`."""
    seconds = {}
    for pid in pids:
        for thread in Path(f"/proc/{pid}/task").glob("*"):
            # A thread may end meanwhile.
            with suppress(FileNotFoundError, ProcessLookupError):
                if named in (thread / "comm").read_bytes():
                    seconds[thread.name] = int((thread / "schedstat").read_text().split()[0]) / 1e9
    return seconds


def since(before: dict[str, float], now: dict[str, float]) -> list[float]:
    """What each thread has used between two readings."""
    return [seconds - before.get(thread, 0) for thread, seconds in now.items()]


def of_machine() -> float:
    user, nice, system, _idle, _disk, hard, soft = map(int, Path("/proc/stat").read_text().split()[1:8])
    return (user + nice + system + hard + soft) / os.sysconf("SC_CLK_TCK")


def await_rest(pids: Sequence[int]) -> None:
    """Gives flushes, compilers and collectors up to a second, so that what one leg leaves behind does not slow the next."""
    for _ in range(REST_LOOKS_MAX):
        before = of_processes(pids)
        time.sleep(REST_LOOK_SECONDS)
        if of_processes(pids) - before < REST_CORES * REST_LOOK_SECONDS:
            return
