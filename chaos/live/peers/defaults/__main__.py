"""Starts Meridian and Kafka with default settings, runs Kafka's performance tools against them, and writes the results to OUT."""

import argparse
import itertools
import json
import math
import os
import shutil
import signal
import sys
import time
from collections.abc import Callable, Sequence
from contextlib import ExitStack, closing, nullcontext
from dataclasses import asdict
from pathlib import Path

from .. import build, cpu
from ..driver import Driver
from ..failure import Failure
from . import table
from .servers import Cluster
from .trials import WORKLOADS, Trial, Workload, call, measure, records_per_second

VARIANTS = ("fsync", "caching", "kafka")
# Disk space per byte of payload, with headers and preallocated files.
DISK_FACTOR = 1.3


class Comparison:
    def __init__(self, args: argparse.Namespace, stack: ExitStack) -> None:
        self.args, self.java = args, build.kafka_command(args.build)
        self.runner = stack.enter_context(self.start_runner())
        self.kafka_version = call(self.runner, "version")
        self.variants: list[str] = [*args.variants, *(["other"] if args.other else [])]
        self.trials: list[Trial] = []
        self.began = time.monotonic()

    def start_runner(self) -> closing[Driver]:
        # Some locales print decimal commas.
        return closing(Driver([*self.java, "-Duser.language=en", "-Duser.country=US", "ToolRunner"], self.args.patience))

    def run_rows(self, workloads: Sequence[Workload]) -> None:
        """Rows with the same number of nodes share Kafka's brokers, which keep their compiled code."""
        with ExitStack() as stack:
            kafka = Cluster(stack, self.args.out, workloads[0].nodes, self.runner) if "kafka" in self.variants else None
            if kafka:
                kafka.start_kafka(self.java)
            for workload in workloads:
                self.run_row(workload, kafka)
                if kafka and workload != workloads[-1]:
                    call(self.runner, "delete", kafka.address, workload.name)
                    kafka.await_kafka_replicas(workload.name, 0)

    def run_row(self, workload: Workload, kafka: Cluster | None) -> None:
        args, clusters = self.args, {"kafka": kafka} if kafka else {}
        records, rounds = math.ceil(args.records * workload.scale), range(-args.warm_up, args.rounds)
        needed = records * workload.record_bytes * workload.nodes * len(rounds) * len(self.variants) * DISK_FACTOR
        if needed > shutil.disk_usage(args.out).free:
            raise Failure(f"the row {workload.name} needs {needed / 1e9:.0f} GB in {args.out}; lower --records or --rounds")
        with ExitStack() as stack:
            for variant in self.variants:
                if variant != "kafka":
                    clusters[variant] = Cluster(stack, args.out, workload.nodes, self.runner)
                    binary = args.other if variant == "other" else args.binary
                    clusters[variant].start_meridian(binary, ["--write-caching"] if variant == "caching" else [])
                call(self.runner, "create", clusters[variant].address, workload.name, workload.partitions, workload.nodes)
            if kafka:
                kafka.await_kafka_replicas(workload.name, workload.partitions * workload.nodes)
            for number, turn in itertools.product(rounds, range(len(self.variants))):
                variant = self.variants[(number + turn) % len(self.variants)]
                os.sync()
                cpu.await_rest([self.runner.pid, *(pid for cluster in clusters.values() for pid in cluster.pids)])
                try:
                    self.run_tools(workload, records, variant, clusters[variant], number)
                except Failure as failure:
                    raise Failure(f"{workload.name}, {variant}, round {number}: {failure}") from failure

    def run_tools(self, workload: Workload, records: int, variant: str, cluster: Cluster, number: int) -> None:
        row, size = workload.name, workload.record_bytes
        common = ("--bootstrap-server", cluster.address, "--topic", row, "--num-records", records)
        tools = {"produce": ("--record-size", size, "--throughput", -1), "consume": ("--group", row, "--timeout", 60_000)}
        for tool, flags in tools.items():
            with self.start_runner() if self.args.cold_client else nullcontext(self.runner) as runner:
                output, usage = measure(runner, cluster.pids, tool, *common, *flags)
            rate = records_per_second(tool, output, records) * size / 1e6
            self.save(Trial(row, tool, variant, number, records * size, rate, usage, output))
        committed, sent = int(call(self.runner, "committed", cluster.address, row)), records * (self.args.warm_up + number + 1)
        if committed != sent:
            raise Failure(f"the group has committed {committed} of {sent} records")

    def save(self, trial: Trial) -> None:
        self.trials.append(trial)
        cores, trials = len(os.sched_getaffinity(0)), [asdict(trial) for trial in self.trials]
        raw = {"kafka": self.kafka_version, "cores": cores, "arguments": vars(self.args), "trials": trials}
        (self.args.out / "raw.json").write_text(json.dumps(raw, indent=1, default=str))
        (self.args.out / "table.md").write_text(table.render(self.trials, cores))
        title = f"{trial.row}, round {trial.round}, {trial.variant}, {trial.tool}"
        print(f"{time.monotonic() - self.began:4.0f} s  {title}: {trial.mb_per_s:.0f} MB/s", file=sys.stderr)


def subset_of(names: Sequence[str]) -> Callable[[str], list[str]]:
    def parse(text: str) -> list[str]:
        if unknown := set(text.split(",")) - set(names):
            raise argparse.ArgumentTypeError(f"{min(unknown)!r} is not one of {', '.join(names)}")
        return [name for name in names if name in text.split(",")]

    return parse


def executable(text: str) -> Path:
    if path := shutil.which(text):
        return Path(path).resolve()
    raise argparse.ArgumentTypeError(f"{text} is not an executable file")


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m peers.defaults", description=__doc__)
    parser.add_argument("binary", type=executable)
    parser.add_argument("out", type=Path, help="also holds the servers' data during the run")
    for flag, names in (("rows", [workload.name for workload in WORKLOADS]), ("variants", list(VARIANTS))):
        parser.add_argument(f"--{flag}", type=subset_of(names), default=names, help=f"default: {','.join(names)}")
    for flag, default in {"rounds": 5, "warm-up": 1, "records": 400_000, "patience": 300}.items():
        parser.add_argument(f"--{flag}", type=int, default=default, help=f"default: {default}")
    parser.add_argument("--other", type=executable, metavar="BINARY", help="a second Meridian, measured with fsync")
    parser.add_argument("--cold-client", action="store_true", help="start a JVM for every trial")
    parser.add_argument("--build", type=Path, default=Path("target/peers"))
    args = parser.parse_args()
    if min(args.rounds, args.records, args.patience, args.warm_up + 1) < 1:
        parser.error("--rounds, --records and --patience must be at least 1, and --warm-up at least 0")
    args.out.mkdir(parents=True, exist_ok=True)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with ExitStack() as stack:
        comparison = Comparison(args, stack)
        for _, workloads in itertools.groupby((row for row in WORKLOADS if row.name in args.rows), lambda row: row.nodes):
            comparison.run_rows(list(workloads))
    print((args.out / "table.md").read_text(), end="")


if __name__ == "__main__":
    try:
        main()
    except Failure as failure:
        sys.exit(f"error: {failure}")
    except KeyboardInterrupt:
        sys.exit(130)
