"""Runs workloads at their base size and at ten times that size, each on a fresh server, and prints a Markdown table.

A workload meets the goal if CPU time and peak memory grow at most 15 times and no step of the node thread uses more than 50 ms
of CPU time. Exits with code 1 if one misses it.

CPU time covers all server threads from `ready` to a final scrape, including setup. Peak memory is `VmHWM`, which includes what an
empty server needs. The longest step is `meridian_longest_step_seconds`: it is accurate to about 5 ms and covers the last one to
two minutes, while the count of slow steps covers the whole run.
"""

import argparse
import os
import sys
import tempfile
import time
from contextlib import closing
from pathlib import Path

FACTOR, GROWTH_MAX = 10, 15


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", type=Path, help="the meridian binary")
    parser.add_argument("workloads", nargs="*", help="names of workloads (default: all)")
    arguments = parser.parse_args()

    # The shared helper modules read the binary's path when they are imported.
    os.environ["MERIDIAN_BIN"] = str(arguments.binary.resolve())
    sys.path.append(str(Path(__file__).resolve().parents[1]))
    from server import Server, Usage
    from workloads import WORKLOADS

    if unknown := [name for name in arguments.workloads if name not in WORKLOADS]:
        parser.error(f"unknown workload {unknown[0]}; choose from {', '.join(WORKLOADS)}")

    def measure(name: str, size: int) -> Usage:
        with tempfile.TemporaryDirectory(prefix="growth-") as directory, closing(Server(directory)) as server:
            WORKLOADS[name].run(server, size)
            server.record()
            return server.usage

    print("| workload | size | CPU, s | peak memory, MiB | longest step, ms | steps over 50 ms | goal |")
    print("|---|---|---|---|---|---|---|")
    started, missed, slow_lines = time.monotonic(), False, []
    for name in arguments.workloads or WORKLOADS:
        _, size, unit = WORKLOADS[name]
        base, large = measure(name, size), measure(name, FACTOR * size)
        cpu, memory = large.cpu_seconds / base.cpu_seconds, large.peak_mib / base.peak_mib
        # Steps during a shutdown follow the last scrape, so only the log has them.
        has_slow_step = any(usage.slow_steps or usage.slow_lines for usage in (base, large))
        goals = {"CPU": cpu <= GROWTH_MAX, "memory": memory <= GROWTH_MAX, "step": not has_slow_step}
        misses = ", ".join(goal for goal, is_met in goals.items() if not is_met)
        missed |= bool(misses)
        cells = [
            f"`{name}`",
            f"{size:,} / {FACTOR * size:,} {unit}",
            f"{base.cpu_seconds:.2f} / {large.cpu_seconds:.2f} ({cpu:.1f}x)",
            f"{base.peak_mib:.0f} / {large.peak_mib:.0f} ({memory:.1f}x)",
            f"{base.longest_step_ms:.0f} / {large.longest_step_ms:.0f}",
            f"{base.slow_steps} / {large.slow_steps}",
            f"**missed: {misses}**" if misses else "met",
        ]
        print(f"| {' | '.join(cells)} |", flush=True)
        for factor, usage in ((1, base), (FACTOR, large)):
            slow_lines += [f"- `{name}` at {factor}x, {line}" for line in usage.slow_lines]
    if slow_lines:
        print("\nSlow steps in the log (at most ten a minute):\n", *slow_lines, sep="\n")
    print(f"\nElapsed: {time.monotonic() - started:.0f} s")
    return int(missed)


if __name__ == "__main__":
    sys.exit(main())
