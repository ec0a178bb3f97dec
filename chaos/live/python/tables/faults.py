"""A table in S3 stays exact on three nodes while its workers are killed within commits, a node dies, and its bucket is gone.

KILLS sets at how many of a commit's writes the worker is killed; 8 covers the time before and after each."""

import itertools
import os
import random
import threading
from contextlib import ExitStack

from cluster import Cluster
from fixture import FOLDER, Tables, Worker, eventually, run_checks
from offload.proxy import error
from offload.stores import BUCKET, SeaweedFS

WRITES = [".parquet", ".list.avro", ".metadata.json", "version-hint.text"]
KILLS = int(os.environ.get("KILLS", "2"))


class Setup:
    def __init__(self, stack: ExitStack) -> None:
        self.store, self.cluster, self.sent = SeaweedFS(FOLDER, stack), Cluster(FOLDER), 0
        stack.callback(self.cluster.stop)
        os.environ.update(self.store.wait().variables)
        flags = [f"--tables=s3://{BUCKET}/lake", f"--tables-endpoint={self.store.proxy.url}", "--tables-region=us-east-1"]
        self.workers = {name: Worker(name, self.cluster.nodes, *flags) for name in "ab"}
        for worker in self.workers.values():
            stack.callback(worker.kill)
        self.tables = Tables(self.cluster.nodes[0], region=self.cluster)
        stack.callback(self.tables.client.close)
        self.cluster.http("POST", "/admin/v2/namespaces/public/default/deduplication", True)
        self.tables.enable("t", partitions=2)

    def send(self, topic: str = "t") -> None:
        self.tables.send(topic, range(self.sent, self.sent + 100))
        self.sent += 100

    def check(self) -> None:
        self.tables.wait_for("t", state="running", rows=self.sent, backlog=0)
        login = {"s3.endpoint": f"http://127.0.0.1:{self.store.port}", "s3.region": "us-east-1", "s3.access-key-id": "node", "s3.secret-access-key": self.store.SECRET}
        assert sorted(map(int, self.tables.rows("t", "value", **login))) == list(range(self.sent))


def kill_at(s: Setup, suffix: str, is_stored: bool) -> None:
    victim, killed = s.workers[s.tables.wait_for("t", state="running", backlog=0)["worker"]], threading.Event()

    def fault(method, target, body, forward):
        if killed.is_set() or method != "PUT" or not target.endswith(suffix):
            return forward(body)
        victim.kill()
        response = forward(body) if is_stored else error(500, "InternalError")
        killed.set()
        return response

    s.store.proxy.fault = fault
    s.send()
    assert killed.wait(60)
    victim.start()


def killed_workers(s: Setup) -> None:
    for suffix, is_stored in random.sample(list(itertools.product(WRITES, (False, True))), KILLS):
        print("kill", "after" if is_stored else "before", suffix)
        kill_at(s, suffix, is_stored)
    s.check()


def missing_bucket(s: Setup) -> None:
    quota = {"limitSize": 100, "policy": "producer_exception"}
    s.cluster.http("POST", "/admin/v2/namespaces/public/default/backlogQuota", quota)
    s.store.proxy.fault = lambda *_: error(404, "NoSuchBucket")
    s.send()
    s.tables.reports("t", "NoSuchBucket")
    s.send()
    batches = s.tables.status("t")["backlog"]
    assert batches >= 2, batches
    s.cluster.http("POST", "/admin/v2/namespaces/public/default/clearBacklog")
    s.tables.admin("POST", "t/all_subscription/expireMessages/0")
    s.tables.wait_for("t", backlog=batches)
    s.store.proxy.fault = None
    s.check()


def killed_node_and_new_partition(s: Setup) -> None:
    s.tables.admin("POST", "t/partitions", 3)
    s.send("t-partition-2")
    s.send("t-partition-0")
    owner = s.cluster.owner(s.tables.topic("t-partition-0"))
    owner.kill()
    owner.start()
    s.check()


def unused_files(s: Setup) -> None:
    s.tables.enable("t", partitions=3, snapshotRetentionSeconds=1)
    files = s.tables.wait_for("t", snapshots=1)["files"]
    eventually(lambda: sum(key.endswith(".parquet") for key in s.store.objects()), files)
    s.check()


if __name__ == "__main__":
    with ExitStack() as exits:
        run_checks([killed_workers, missing_bucket, killed_node_and_new_partition, unused_files], Setup(exits))
