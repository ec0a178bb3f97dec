"""False alarms: a region of three under all the load that it takes, and no fault. `chaos.py OUT MINUTES --calm` runs it.

Counted is what the nodes' logs tell of. Topics are deleted every few seconds, so that the disk does not fill. In the end the
leader is stopped on purpose: a kind of alarm that this does not raise could not have been counted, and fails the run.
"""

import itertools
import json
import os
import re
import shutil
import signal
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pulsar
from cluster import Cluster
from region import until

# Of each producer, the bytes of a message: large ones fill disk and lines, small ones the nodes' own threads.
SIZES = (256 << 10, 256 << 10, 256 << 10, 256 << 10, 1 << 10)
WINDOW = 32  # messages without a receipt, for each producer
TOPIC_S = 4.0
DISK_BYTES_MAX = 20 << 30
ALARMS = {
    "nodes given up": r"node \d+ is given up",
    "elections": r"leads the metadata in term \d+",
    "watchdog kills": r"process \d+ stood still",
    "connections lost": r"node \d+ is disconnected",
}


class Flood:
    """One producer that publishes as fast as receipts come, to one topic after the other."""

    def __init__(self, cluster: Cluster, number: int, size: int) -> None:
        self.cluster, self.number, self.payload = cluster, number, os.urandom(size)
        self.window = threading.Semaphore(WINDOW)
        self.receipts, self.errors = 0, 0

    def answered(self, result: pulsar.Result, _id: pulsar.MessageId) -> None:
        self.receipts += result == pulsar.Result.Ok
        self.errors += result != pulsar.Result.Ok
        self.window.release()

    def run(self, over: threading.Event) -> None:
        client = self.cluster.client()
        try:
            for turn in itertools.takewhile(lambda _: not over.is_set(), itertools.count()):
                name = f"public/default/flood-{self.number}-{turn}"
                producer = client.create_producer(f"persistent://{name}", batching_enabled=False)
                # Each at a pace of its own, so that the others go on while one changes its topic.
                end = time.monotonic() + TOPIC_S + self.number / len(SIZES)
                while time.monotonic() < end and not over.is_set():
                    self.window.acquire()
                    producer.send_async(self.payload, self.answered)
                producer.flush()
                producer.close()
                self.delete(name)
        finally:
            over.set()
            client.close()

    def delete(self, name: str) -> None:
        def is_gone() -> bool:
            owner = self.cluster.owner(f"persistent://{name}")
            return owner.ask("DELETE", f"/admin/v2/persistent/{name}?force=true")[0] in (204, 404)

        until(f"{name} is deleted", is_gone)


def alarms(cluster: Cluster) -> dict[str, int]:
    """Since the start. All nodes tell of an election and of a node that is given up: these count once."""
    logs = [node.logged() for node in cluster.nodes]
    found = {kind: [re.findall(words, log) for log in logs] for kind, words in ALARMS.items()}
    counts = {kind: sum(map(len, lines)) for kind, lines in found.items()}
    return counts | {"elections": len(set().union(*found["elections"])), "nodes given up": max(map(len, found["nodes given up"]))}


def is_whole(cluster: Cluster) -> bool:
    """Whether each node says that all are up and vote."""
    told = [one for node in cluster.nodes for one in node.http("GET", "/admin/v2/cluster/status")["nodes"]]
    return sum(one["up"] and one["metadata"] in ("leader", "voter") for one in told) == len(cluster.nodes) ** 2


def disk_bytes(folder: str) -> int:
    # It complains of files that are deleted while it counts.
    return int(subprocess.run(["du", "-sk", folder], capture_output=True, check=False).stdout.split()[0]) << 10


def processor_ticks() -> tuple[int, int]:
    """Of the whole machine: those in which it neither worked nor waited for a disk, and all."""
    ticks = [int(word) for word in Path("/proc/stat").read_text().split()[1:9]]
    return ticks[3], sum(ticks)


def load(cluster: Cluster, minutes: float) -> tuple[dict[str, float], list[str]]:
    """Figures of the load, and why it ended early."""
    floods, over = [Flood(cluster, number, size) for number, size in enumerate(SIZES)], threading.Event()
    began, before, disk = time.monotonic(), processor_ticks(), 0
    with ThreadPoolExecutor(len(floods)) as pool:
        runs = [pool.submit(flood.run, over) for flood in floods]
        try:
            while time.monotonic() < began + 60 * minutes and disk <= DISK_BYTES_MAX and not over.wait(1):
                disk = max(disk, disk_bytes(cluster.folder))
        finally:
            over.set()
    seconds, after = time.monotonic() - began, processor_ticks()
    wrong = [f"a producer ended: {run.exception()!r}" for run in runs if run.exception()]
    wrong += [f"node {node.index} ended with {node.process.returncode}" for node in cluster.nodes if not node.running()]
    if disk > DISK_BYTES_MAX:
        wrong.append(f"the nodes took more than {DISK_BYTES_MAX >> 30} GiB of disk")
    return {
        "minutes": round(seconds / 60, 1),
        "MB/s acknowledged": round(sum(flood.receipts * len(flood.payload) for flood in floods) / seconds / 1e6),
        "errors seen by clients": sum(flood.errors for flood in floods),
        "processors idle, %": round(100 * (after[0] - before[0]) / (after[1] - before[1])),
        "disk at most, GiB": round(disk / (1 << 30), 1),
    }, wrong


def unseen(cluster: Cluster) -> list[str]:
    """Stops the leader; says so if that is not counted as an alarm of each kind."""
    before = alarms(cluster)
    cluster.leader().process.send_signal(signal.SIGSTOP)
    try:
        until("a true alarm of each kind is counted", lambda: all(n > before[kind] for kind, n in alarms(cluster).items()))
    except SystemExit as missed:
        return [str(missed)]
    return []


def main(out: str, minutes: float) -> None:
    folder = Path(out, "region")
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    cluster = Cluster(str(folder))
    try:
        until("three voters", lambda: is_whole(cluster))
        before = alarms(cluster)
        figures, wrong = load(cluster, minutes)
        raised = {kind: count - before[kind] for kind, count in alarms(cluster).items()}
        wrong = wrong or unseen(cluster)
        wrong += [f"{kind}: {count}" for kind, count in raised.items() if count]
        rows = "".join(f"| {name} | {value} |\n" for name, value in (figures | raised).items())
        verdict = f"WRONG: {'; '.join(wrong)}" if wrong else "No false alarm"
        report = f"# Full load and no fault, {os.cpu_count()} cores\n\n{verdict}.\n\n| what | measured |\n|---|---|\n{rows}"
        Path(out, "report.json").write_text(json.dumps({"load": figures, "false_alarms": raised, "wrong": wrong}, indent=1))
        Path(out, "report.md").write_text(report)
        print(report, flush=True)
    finally:
        cluster.stop()
        for node in cluster.nodes:
            shutil.rmtree(Path(node.folder, "data"))
    assert not wrong, wrong
