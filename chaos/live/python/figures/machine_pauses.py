"""Runs a command, and reports how often the whole machine paused meanwhile: `machine_pauses.py COMMAND…`, as root.

A hypervisor that enforces a CPU quota suspends a busy virtual machine, which then shows in every latency. A thread with real-time
priority sleeps for 1 ms at a time. No other process can keep it from waking, so a late wake-up is a pause of the machine.
"""

import os
import statistics
import subprocess
import sys
import time
from itertools import pairwise

PAUSE_MIN_S = 0.005


def main() -> None:
    os.sched_setscheduler(0, os.SCHED_FIFO | os.SCHED_RESET_ON_FORK, os.sched_param(50))
    wakeups = []
    with subprocess.Popen(sys.argv[1:]) as command:
        while command.poll() is None:
            time.sleep(0.001)
            wakeups.append(time.monotonic())
    pauses = [(end, end - start) for start, end in pairwise(wakeups) if end - start >= PAUSE_MIN_S]
    print(f"pauses of the machine: {len(pauses)}")
    if len(pauses) > 1:
        ends, lengths = zip(*pauses, strict=True)
        interval = statistics.median(after - before for before, after in pairwise(ends))
        print(f"median length: {1000 * statistics.median(lengths):.0f} ms; median interval: {1000 * interval:.0f} ms")
    sys.exit(command.returncode)


if __name__ == "__main__":
    main()
