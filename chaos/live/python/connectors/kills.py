"""Connectors on three nodes lose and repeat nothing while workers, nodes and the other side are killed. KILLS sets how often."""

import os
import random
import threading
from collections import defaultdict
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from cluster import Cluster
from endpoint import SECRET, Endpoint, deliver
from fixture import FOLDER, Connectors, Worker, eventually, receive, texts
from region import Region

KILLS = int(os.environ.get("KILLS", "3"))
KEYS = "abcdefgh"


def repeat(send: Callable[[str], None], done: threading.Event) -> list[str]:
    """Sends numbers at a steady rate, and returns them."""
    sent: list[str] = []
    while not done.wait(0.05):
        sent.append(str(len(sent)))
        send(sent[-1])
    send("end")
    return [*sent, "end"]


def main() -> None:
    cluster, remote, endpoint = Cluster(FOLDER), Connectors(Region(FOLDER, "other"), "source"), Endpoint()
    allowed = [f"--allow-net=public={host}:*" for host in ("127.0.0.1", "localhost")]
    workers = {name: Worker(name, cluster.nodes, *allowed) for name in ("one", "two")}
    sources, sinks = (Connectors(cluster.nodes[0], kind, region=cluster) for kind in ("source", "sink"))
    remote.node.http("POST", "/admin/v2/namespaces/public/default/deduplication", True)
    for api, topic, count in ((remote, "origin", 2), (sources, "copy-out", 3), (remote, "target", 2)):
        api.retain()
        api.admin("PUT", f"{topic}/partitions", count)
    eventually(lambda: sources.ask("GET", "/admin/v2/worker/cluster"), lambda got: got[0] == 200 and len(got[1]) == 2)
    url = {"serviceUrl": f"pulsar://127.0.0.1:{remote.node.ports['pulsar']}"}
    sources.create("copy", "pulsar", configs=url | {"topics": "origin"}, parallelism=2)
    sinks.create("back", "pulsar", configs=url | {"topic": "target"}, inputs=["copy-out"], parallelism=2)
    sources.create("hook", "http", configs={"secret": SECRET})
    sinks.create("call", "http", configs={"url": endpoint.url}, inputs=["hook-out"])
    options = {"send_timeout_millis": 0, "block_if_queue_full": True, "batching_enabled": True}
    producer = remote.client.create_producer("origin", **options)

    def publish(text: str) -> None:
        for key in KEYS:
            producer.send_async(text.encode(), lambda *_: None, partition_key=key)

    def await_progress() -> None:
        def counts() -> list[int]:
            return [len(endpoint.requests), *(status["numWrittenToSink"] for status in sinks.running("back"))]

        before = counts()
        eventually(counts, lambda after: all(new not in (0, old) for new, old in zip(after, before, strict=True)))

    done = threading.Event()
    with ThreadPoolExecutor() as pool:
        messages, hooks = (pool.submit(repeat, send, done) for send in (publish, lambda text: deliver(sources, "hook", text)))
        try:
            for kill in range(KILLS):
                await_progress()
                victim = [workers[sources.running("hook")[0]["workerId"]], random.choice(cluster.nodes), remote.node][kill % 3]
                print("killing", victim.name, flush=True)
                victim.kill()
                victim.start()
            await_progress()
        finally:
            done.set()
    by_key = defaultdict(list)
    for message in receive(remote.subscribe("target"), len(messages.result()) * len(KEYS)):
        by_key[message.partition_key()].append(message.data().decode())
    assert by_key == dict.fromkeys(KEYS, messages.result()), by_key
    assert texts(sources.subscribe("hook-out"), len(hooks.result())) == hooks.result()
    eventually(lambda: list({one.headers["Idempotency-Key"]: one.body for one in endpoint.requests[:]}.values()), hooks.result())
    print(f"{len(messages.result()) * len(KEYS)} messages and {len(hooks.result())} webhooks are exact after {KILLS} kills")
    for api in (sources, sinks, remote):
        api.client.close()
    for worker in workers.values():
        worker.kill()
    remote.node.stop()
    cluster.stop()


if __name__ == "__main__":
    main()
