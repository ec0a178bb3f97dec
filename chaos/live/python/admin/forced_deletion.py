"""A partitioned topic on three nodes is deleted by force under a connected producer, and then recreated with fewer partitions.

The producer reconnects during the deletion. It must not leave partitions behind, whose messages no consumer would receive.
"""

import sys
import threading

import pulsar
from cluster import Cluster
from region import until

TOPICS = "/admin/v2/persistent/public/default"
ROUNDS = 20
PARTITIONS = 8


def delete_under_load(cluster: Cluster, client: pulsar.Client, topic: str) -> None:
    producer = client.create_producer(topic, send_timeout_millis=500)
    receipts: list[pulsar.Result] = []
    stop = threading.Event()

    def publish() -> None:
        while not stop.wait(0.005):
            producer.send_async(b"old", lambda result, _: receipts.append(result))

    publisher = threading.Thread(target=publish, daemon=True)
    publisher.start()
    until("every partition has messages", lambda: receipts.count(pulsar.Result.Ok) >= 2 * PARTITIONS)
    cluster.http("DELETE", f"{TOPICS}/{topic}/partitions?force=true")
    stop.set()
    publisher.join()
    try:
        producer.send(b"after")
    except pulsar.PulsarException:
        assert not [name for name in cluster.http("GET", TOPICS) if f"/{topic}-partition-" in name], topic
    else:
        sys.exit(f"a message to the deleted topic {topic} was acknowledged")


def check_recreated(cluster: Cluster, client: pulsar.Client, topic: str) -> None:
    cluster.http("PUT", f"{TOPICS}/{topic}/partitions", 2)
    consumer, producer = client.subscribe(topic, "s"), client.create_producer(topic)
    sent = [b"new %d" % number for number in range(4)]
    for payload in sent:
        producer.send(payload)
    assert sorted(consumer.receive(15_000).data() for _ in sent) == sent


def main(folder: str) -> None:
    cluster = Cluster(folder)
    try:
        for number in range(ROUNDS):
            topic, client = f"topic{number}", cluster.client()
            cluster.http("PUT", f"{TOPICS}/{topic}/partitions", PARTITIONS)
            delete_under_load(cluster, client, topic)
            client.close()
            client = cluster.client()
            check_recreated(cluster, client, topic)
            client.close()
    finally:
        cluster.stop()


if __name__ == "__main__":
    main(sys.argv[1])
