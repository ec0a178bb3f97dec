"""Brokers join, leave and are killed, and a storage node is drained, while Pulsar and Kafka clients publish."""

import json
import os
import shutil
import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from typing import Any

from cluster import Cluster, Node
from kafka.kafka_clients import Clients
from limbo import metric
from members import CONFIG, admin, join, nodes, number
from region import free_ports, run, until
from steady import read_all

TOPICS = [f"persistent://public/roles/t{index}" for index in range(12)]
SINGLE = [f"persistent://public/single/t{index}" for index in range(16)]
PARTITIONS = 6


class Pools(Cluster):
    """Founded by three storage nodes. Every node has a Kafka port."""

    role = "storage"

    def config(self, index: int, ports: dict[str, int], founders: Any = None, join: Any = None) -> str:
        ports["kafka"] = free_ports(1)[0]
        text: str = super().config(index, ports, founders, join)
        return text.replace("[node]\n", f'kafka_port = {ports["kafka"]}\n[node]\nrole = "{self.role}"\n')

    def url(self) -> str:
        return f"pulsar://127.0.0.1:{self.nodes[0].ports['pulsar']}"

    def add(self, role: str) -> Node:
        self.role = role
        node: Node = join(self, len(self.nodes))
        self.nodes.append(node)
        node.start()
        return node

    def bundles(self, role: str) -> list[int]:
        return [node["bundles"] for node in nodes(self).values() if node["role"] == role]

    def is_even(self, brokers: int) -> bool:
        counts = self.bundles("broker")
        return len(counts) == brokers and max(counts) - min(counts) <= 1


class Publisher(threading.Thread):
    """Publishes numbers one by one, and records how long each took."""

    def __init__(self, send: Callable[[bytes], object]) -> None:
        super().__init__(daemon=True)
        self.send, self.stopped = send, threading.Event()
        self.latencies: list[float] = []
        self.start()

    def run(self) -> None:
        while not self.stopped.wait(0.05):
            began = time.monotonic()
            self.send(str(len(self.latencies)).encode())
            self.latencies.append(time.monotonic() - began)


Load = dict[str, list[Publisher]]


@contextmanager
def step(name: str, load: Load) -> Iterator[None]:
    """Prints how long a step took, and the longest pause of each protocol."""
    began, before = time.monotonic(), {one: len(one.latencies) for group in load.values() for one in group}
    yield
    seconds, after = time.monotonic() - began, {one: len(one.latencies) for one in before}
    until(f"publishing continues after: {name}", lambda: all(len(one.latencies) > after[one] + 5 for one in after))
    pauses = {key: round(max(max(one.latencies[before[one] :]) for one in group), 2) for key, group in load.items()}
    print(f"{name}: {seconds:.1f} s; longest pause {pauses}", flush=True)


def doctor(cluster: Pools) -> str:
    return str(run("doctor", "--admin-url", f"http://127.0.0.1:{cluster.any().ports['http']}")[1])


def refuse_bad_roles(cluster: Pools) -> None:
    status, response = cluster.any().ask("GET", "/lookup/v2/topic/persistent/public/default/early")
    assert (status, "--node-role broker" in str(response)) == (503, True), response
    assert "no broker is up" in doctor(cluster)
    assert "add one first" in admin(cluster, "cluster", "remove-node", "2", "--drain")[2]
    ports = [f"--{name}-port={port}" for name, port in zip(("pulsar", "http", "quic"), free_ports(3), strict=True)]
    alone = ["--data", f"{cluster.folder}/alone", *ports]
    spare = cluster.add("storage")
    spare.stop()
    for flags, role, words in (
        (alone, "broker", "set [node] join"),
        (alone, "storage", "cannot run alone"),
        (alone, "bookie", "use broker, storage or all"),
        (["--config", cluster.nodes[0].config], "broker", "founders"),
        (["--config", spare.config], "broker", "Nothing was changed"),
        (["--config", spare.config], "all", "Nothing was changed"),
    ):
        code, _, error = run("server", *flags, "--node-role", role)
        assert (code, words in error) == (CONFIG, True), (code, error)
    spare.start()


def change_brokers(cluster: Pools, first: Node, load: Load) -> None:
    copied = metric(cluster.nodes[:4], "replication_worker_NUM_BYTES_WRITTEN")
    for count in (2, 3):
        with step(f"broker {count} starts and takes its share", load):
            last = cluster.add("broker")
            until("the bundles are spread evenly", partial(cluster.is_even, count), 10)
    with step("a broker leaves", load):
        first.stop()
    assert metric(cluster.nodes[:4], "replication_worker_NUM_BYTES_WRITTEN") == copied
    for is_wiped in (True, False):
        old = number(cluster, last)
        with step("a broker is killed", load):
            last.kill()
        assert not Path(last.folder, "data/log").exists()
        if is_wiped:
            shutil.rmtree(Path(last.folder, "data"))
        last.start()
        until("only the running brokers are listed, each with its share", partial(cluster.is_even, 2))
        assert old not in nodes(cluster)
    assert last.http("GET", "/admin/v2/brokers/health") == "ok"
    assert {node["metadata"] for node in nodes(cluster).values() if node["role"] == "broker"} == {"learner"}
    assert "nodes that serve topics: 2; that store them: 4" in doctor(cluster)
    with step("a paused broker is removed, and exits when it continues", load):
        last.freeze()
        until("the silent broker is removed", partial(cluster.is_even, 1), 60)
        last.thaw()
        until("it exits", lambda: not last.running())
    assert "Start it again with the same command" in Path(last.log.name).read_text()


def leave_unregistered_start(node: Node) -> None:
    """Leaves the directory as a start does whose registration was refused."""
    file = Path(node.folder, "data/node.json")
    identity = json.loads(file.read_text())
    file.write_text(json.dumps(identity | {"taking": identity["incarnation"] + 1}))


def drain_storage_node(cluster: Pools, load: Load) -> None:
    """Ledgers with one replica survive only if they are copied from the drained node itself."""
    cluster.http("PUT", "/admin/v2/namespaces/public/single")
    quorums = {"bookkeeperEnsemble": 1, "bookkeeperWriteQuorum": 1, "bookkeeperAckQuorum": 1}
    cluster.http("POST", "/admin/v2/namespaces/public/single/persistence", quorums)
    client = cluster.client()
    for topic in SINGLE:
        client.subscribe(topic, "kept").close()
        client.create_producer(topic).send(b"7")
    cluster.http("PUT", "/admin/v2/namespaces/public/wide")
    cluster.http("POST", "/admin/v2/namespaces/public/wide/persistence", dict.fromkeys(quorums, 4))
    client.subscribe("public/wide/t", "kept").close()
    client.create_producer("public/wide/t").send(b"7")
    cluster.http("DELETE", "/admin/v2/namespaces/public/wide/persistence")
    client.close()
    node = cluster.nodes[2]
    remove = partial(admin, cluster, "cluster", "remove-node", str(number(cluster, node)))
    cancel = partial(admin, cluster, "cluster", "cancel-drain", str(number(cluster, node)))
    assert "ledgers need 4 storage nodes" in remove("--drain")[2]
    code, _, error = admin(cluster, "namespaces", "delete", "public/wide", "--force")
    assert code == 0, error
    with step("a storage node is drained, restarted and removed", load):
        until("the drain is accepted", lambda: remove("--drain")[0] == 0)
        assert cancel()[0] == 0
        assert "is not being drained" in cancel()[2]
        until("the drain is accepted again", lambda: remove("--drain")[0] == 0)
        node.stop()
        leave_unregistered_start(node)
        node.start()
        until("the node is up", lambda: nodes(cluster)[number(cluster, node)]["up"])
        until("the drain is complete", lambda: remove()[0] == 0, 90)
        until("the removed node exits", lambda: not node.running())
    assert all(read_all(cluster, 1, topic) == [7] for topic in SINGLE)


def check(cluster: Pools) -> None:
    refuse_bad_roles(cluster)
    first = cluster.add("broker")
    cluster.http("PUT", "/admin/v2/namespaces/public/roles", {"bundles": {"numBundles": 12}})
    cluster.http("POST", "/admin/v2/namespaces/public/roles/deduplication", True)
    client, kafka = cluster.client(), Clients(cluster.nodes[0].ports["kafka"])
    for topic in TOPICS:
        client.subscribe(topic, "kept").close()
    kafka.create("orders", PARTITIONS)
    assert [it.port for it in kafka.admin.list_topics(timeout=10).brokers.values()] == [first.ports["kafka"]]
    producer = kafka.producer({"enable.idempotence": True, "message.timeout.ms": 0})

    def produce(value: bytes) -> None:
        for partition in range(PARTITIONS):
            producer.produce("orders", value, partition=partition)
        producer.flush()

    senders = [client.create_producer(topic, send_timeout_millis=0, batching_enabled=False) for topic in TOPICS]
    load = {"pulsar": [Publisher(sender.send) for sender in senders], "kafka": [Publisher(produce)]}
    until("Kafka's producer has started", lambda: load["kafka"][0].latencies)
    change_brokers(cluster, first, load)
    drain_storage_node(cluster, load)
    with step("a storage node is killed", load):
        until("three nodes vote", lambda: len(cluster.http("GET", "/admin/v2/cluster/quorum")["voters"]) == 3)
        cluster.nodes[1].kill()
    assert not any(cluster.bundles("storage"))
    partitions = [(f"orders-partition-{index}", load["kafka"][0]) for index in range(PARTITIONS)]
    for topic, publisher in [*zip(TOPICS, load["pulsar"], strict=True), *partitions]:
        publisher.stopped.set()
        publisher.join(30)
        assert read_all(cluster, len(publisher.latencies), topic) == list(range(len(publisher.latencies))), topic


if __name__ == "__main__":
    pools = Pools(sys.argv[1])
    try:
        check(pools)
    finally:
        pools.stop()
    os._exit(0)
