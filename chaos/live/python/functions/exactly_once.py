"""Counts, outputs and windows stay exact on three nodes while workers and nodes are killed. KILLS sets how often."""

import os
import random
import signal
from collections import Counter
from pathlib import Path

from cluster import Cluster
from counting import KEYS, Stream
from fixture import FOLDER, Functions, Worker, eventually, module, texts
from tokens import Keys

KILLS = int(os.environ.get("KILLS", "4"))


def await_move(f: Functions, worker: Worker) -> None:
    eventually(lambda: worker.name not in [status["workerId"] for status in f.running("count")])


def main() -> None:
    count, join, copy, keys = module("count"), module("join"), module("copy"), Keys(FOLDER, "secret")
    cluster = Cluster(FOLDER, extra=Path(keys.config(FOLDER / "auth.toml")).read_text())
    token = keys.token("admin")
    for node in cluster.nodes:
        node.token = token
    workers = [Worker(name, cluster.nodes, f"--auth-token=token:{token}") for name in ("one", "two")]
    f = Functions(cluster.nodes[0], region=cluster)
    f.node.http("POST", "/admin/v2/namespaces/public/default/deduplication", True)
    f.node.http("POST", "/admin/v2/namespaces/public/default/retention", {"retentionTimeInMinutes": -1, "retentionSizeInMB": -1})
    eventually(lambda: f.ask("GET", "/admin/v2/worker/cluster"), lambda got: got[0] == 200 and len(got[1]) == 2)
    f.admin("PUT", "count-in/partitions", 4)
    f.admin("PUT", "count-out/partitions", 2)
    f.create("count", count, processingGuarantees="EFFECTIVELY_ONCE", parallelism=3)
    f.create("join", join, inputs=["count-in"], windowConfig={"windowLengthCount": len(KEYS)})
    f.create("copy", copy, inputs=["count-in"], parallelism=2)
    assert {status["workerId"] for status in f.running("count")} == {"one", "two"}
    stream = Stream(f, "count")
    for kill in range(KILLS):
        stream.await_progress(f)
        victim = random.choice(cluster.nodes if kill % 2 else workers)
        victim.kill()
        if kill % 4 == 0:
            await_move(f, victim)
        victim.start()
        f.running("count")
    # A worker that wakes up with old state and an open transaction must not commit beside its successor.
    workers[0].process.send_signal(signal.SIGSTOP)
    await_move(f, workers[0])
    stream.await_progress(f)
    workers[0].process.send_signal(signal.SIGCONT)
    f.update("count", parallelism=2)
    stream.await_progress(f)
    stream.check(f)
    numbers = [str(number + 1) for number in range(stream.rounds)]
    assert Counter(",".join(texts(f.subscribe("join-out"), stream.rounds)).split(",")) == dict.fromkeys(numbers, len(KEYS))
    missing, copies = {(key, number) for key in KEYS for number in numbers}, f.subscribe("copy-out")
    while missing:
        message = copies.receive(60_000)
        missing.discard((message.partition_key(), message.data().decode()))
    print(f"{stream.rounds * len(KEYS)} messages, {KILLS} kills and one frozen worker: counts, order and windows are exact")
    f.client.close()
    for worker in workers:
        worker.process.terminate()
        assert worker.process.wait(30) == 0
    cluster.stop()


if __name__ == "__main__":
    main()
