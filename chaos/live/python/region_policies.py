"""In a region of three nodes a resource group has its rate over all of them, a setting changed at one node holds on all, and
after a restart topics that nobody opens are deleted as their policy says."""

import json
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import pulsar
from cluster import Cluster
from region import until

NAMESPACES = ["public/one", "public/two"]
SETTINGS = "/admin/v2/brokers/configuration"
RATE = 30
# Shares follow use within this time.
SETTLING_S = 3.5
MEASURED_S = 3


def topic_of_each_node(cluster: Cluster) -> list[str]:
    topics = [f"persistent://{NAMESPACES[number % 2]}/t{number}" for number in range(24)]
    found = {cluster.owner(topic).index: topic for topic in topics}
    assert len(found) == 3, found
    return list(found.values())


def rate_of(producers: list[pulsar.Producer]) -> float:
    """Receipts a second of all together, each as fast as it may."""
    begin = time.monotonic() + SETTLING_S

    def count(producer: pulsar.Producer) -> int:
        receipts = 0
        while time.monotonic() < begin + MEASURED_S:
            producer.send(b"x")
            receipts += begin <= time.monotonic() < begin + MEASURED_S
        return receipts

    with ThreadPoolExecutor() as pool:
        return sum(pool.map(count, producers)) / MEASURED_S


def share_a_rate(cluster: Cluster) -> None:
    cluster.http("PUT", "/admin/v2/resourcegroups/gold", {"publishRateInMsgs": RATE})
    for namespace in NAMESPACES:
        cluster.http("PUT", f"/admin/v2/namespaces/{namespace}")
        cluster.http("POST", f"/admin/v2/namespaces/{namespace}/resourcegroup/gold")
    client = cluster.client()
    producers = [client.create_producer(topic) for topic in topic_of_each_node(cluster)]
    rates = {"three_nodes": rate_of(producers), "one_node": rate_of(producers[:1])}
    client.close()
    print(json.dumps(rates), flush=True)
    # Without shares the first would be three times the rate, with fixed ones the second a third of it.
    assert all(0.45 * RATE < rate < 1.5 * RATE for rate in rates.values()), rates


def delete_after_a_restart(cluster: Cluster) -> None:
    def topics() -> list[str]:
        return [topic for namespace in NAMESPACES for topic in cluster.answered("GET", f"/admin/v2/persistent/{namespace}")]

    cluster.http("POST", f"{SETTINGS}/brokerDeleteInactiveTopicsMaxInactiveDurationSeconds/1")
    for node in cluster.nodes:
        node.kill()
    for node in cluster.nodes:
        node.launch()
    for node in cluster.nodes:
        node.ready()
    assert len(topics()) == 3
    cluster.answered("POST", f"{SETTINGS}/brokerDeleteInactiveTopicsEnabled/true")
    until("every node has deleted its topic", lambda: not topics(), 90)


def main(folder: str) -> None:
    cluster = Cluster(folder)
    try:
        share_a_rate(cluster)
        delete_after_a_restart(cluster)
    finally:
        cluster.stop()


if __name__ == "__main__":
    main(sys.argv[1])
