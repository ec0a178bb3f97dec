"""Flink's Pulsar sink with EXACTLY_ONCE writes every number once, through a task failure, three broker kills, and a kill of Flink
itself that is followed by a restore from its last checkpoint.

Not part of CI. It needs `mvn` and `javac`, and fetches Flink into `target/flink`. `RECORDS` and `KILLS` set the size.
"""

import os
import subprocess
from collections import Counter
from pathlib import Path

import target
from region import until

COUNT = int(os.environ.get("RECORDS", "30000"))
KILLS = int(os.environ.get("KILLS", "3"))
LIVE = Path(__file__).resolve().parents[2]
SOURCES, CLASSES = LIVE / "clients/java/flink", LIVE.parents[1] / "target/flink"
OPENS = [f"--add-opens=java.base/{package}=ALL-UNNAMED" for package in ("java.lang", "java.util", "sun.net")]
PATIENCE = 300


def build():
    if not any(CLASSES.glob("*.jar")):
        subprocess.run(
            ["mvn", "-q", "-B", "dependency:copy-dependencies", f"-DoutputDirectory={CLASSES}"], cwd=SOURCES, check=True
        )
    subprocess.run(["javac", "-proc:none", "-cp", f"{CLASSES}/*", "-d", CLASSES, SOURCES / "ExactlyOnceJob.java"], check=True)


def start_job(directory, *arguments):
    command = ["java", "-XX:TieredStopAtLevel=1", *OPENS, "-cp", f"{CLASSES}:{CLASSES}/*", "ExactlyOnceJob", *map(str, arguments)]
    with open(directory / "flink.log", "ab") as log:
        return subprocess.Popen(command, stdout=log, stderr=log)


def read_log(directory, job):
    assert job.poll() is None, f"the job ended early: raise RECORDS, or see {directory}/flink.log"
    return (directory / "flink.log").read_text()


def await_checkpoints(directory, job):
    def completed():
        return read_log(directory, job).count("Completed checkpoint")

    goal = completed() + 3
    until("three more checkpoints", lambda: completed() >= goal, PATIENCE)


def abort_abandoned(broker):
    """Transactions that no checkpoint covers would hold consumers back until their timeout, which is three hours."""
    abandoned = broker.http("GET", "/admin/v3/transactions/slowTransactions/0")
    for name in abandoned:
        broker.http("POST", "/admin/v3/transactions/abortTransaction/" + name.strip("()").replace(",", "/"))
    return len(abandoned)


def main():
    options = target.arguments(__doc__)
    build()
    directory, broker = Path(options.directory).resolve(), target.start(options)
    topic, checkpoints = f"persistent://{broker.create_namespace()}/numbers", directory / "checkpoints"
    broker.http("PUT", f"/admin/v2/{topic.replace('://', '/')}/partitions", 2)
    broker.http("PUT", f"/admin/v2/{topic.replace('://', '/')}/subscription/keep")

    job = start_job(directory, broker.url, topic, COUNT, checkpoints)
    until("the job has restarted", lambda: "from state RESTARTING to RUNNING" in read_log(directory, job), PATIENCE)
    for _ in range(KILLS):
        await_checkpoints(directory, job)
        broker.crash(f"{topic}-partition-0")
    await_checkpoints(directory, job)
    job.kill()
    job.wait()
    latest = max((path.parent for path in checkpoints.glob("*/chk-*/_metadata")), key=lambda path: int(path.name[4:]))
    code = start_job(directory, broker.url, topic, COUNT, checkpoints, latest).wait(PATIENCE)
    assert code == 0, f"the restored job exited with code {code}; see {directory}/flink.log"
    abandoned = abort_abandoned(broker)

    client = broker.client()
    copies = Counter(int(value) for partition in range(2) for value in target.read_all(client, f"{topic}-partition-{partition}"))
    duplicates = copies.total() - len(copies)
    print(
        f"{len(copies)} of {COUNT} numbers, {duplicates} duplicates; {KILLS} broker kills; restored from {latest.name}; "
        f"{abandoned} abandoned transactions",
        flush=True,
    )
    assert copies == Counter(range(COUNT))
    broker.stop()


main()
os._exit(0)
