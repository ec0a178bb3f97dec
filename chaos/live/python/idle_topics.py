"""Three nodes evict every idle topic. Clients, policies and metrics do not notice, also when nodes are killed."""

import json
import sys
import urllib.request

from cluster import Cluster
from kafka.kafka_clients import Clients, run_checks, take, values
from region import free_ports, run, until

TOPICS = 40
MESSAGES = 3
COORDINATOR = "__transaction_kafka_groups"


class KafkaCluster(Cluster):
    def config(self, index, ports, founders=None, join=None):
        ports["kafka"] = free_ports(1)[0]
        return super().config(index, ports, founders, join).replace("[server]\n", f"[server]\nkafka_port = {ports['kafka']}\n")


def of_node(node, name, label=""):
    with urllib.request.urlopen(f"http://127.0.0.1:{node.ports['http']}/metrics", timeout=10) as page:
        lines = page.read().decode().splitlines()
    return sum(float(line.rsplit(" ", 1)[1]) for line in lines if line.startswith(name + "{") and label in line)


def total(cluster, name, label=""):
    return sum(of_node(node, name, label) for node in cluster.nodes if node.running())


def loads(node):
    """Grows with each topic that the node loads."""
    return of_node(node, "meridian_broker_topic_evictions_total") + of_node(node, "pulsar_broker_topics_count")


def is_loaded(cluster, name):
    return any(name in str(node.http("GET", "/admin/v2/broker-stats/bookieops")) for node in cluster.nodes)


def backlog(cluster, namespace):
    return total(cluster, "pulsar_msg_backlog", f'namespace="{namespace}"')


def evicted(cluster):
    return total(cluster, "meridian_broker_topics_evicted")


def fill(cluster, namespace, policies):
    cluster.http("PUT", f"/admin/v2/namespaces/{namespace}", policies)
    names = [f"persistent://{namespace}/t{number}" for number in range(TOPICS)]
    before = evicted(cluster)
    client = cluster.client()
    for name in names:
        client.subscribe(name, "s").close()
        producer = client.create_producer(name, batching_enabled=False)
        for number in range(MESSAGES):
            producer.send(f"{name} {number}".encode())
        producer.close()
    client.close()
    until("all topics are evicted", lambda: evicted(cluster) == before + TOPICS)
    return names


def backlogs_show_and_are_delivered_after_kills(cluster):
    names = fill(cluster, "public/kept", {})
    assert backlog(cluster, "public/kept") == TOPICS * MESSAGES

    victim = cluster.owner(names[0])
    before = {node: loads(node) for node in cluster.nodes if node is not victim}
    victim.kill()
    until("the other nodes show all backlogs", lambda: backlog(cluster, "public/kept") == TOPICS * MESSAGES, 60)
    assert {node: loads(node) for node in before} == before, "the new owners have only read the summaries"

    url = f"http://127.0.0.1:{cluster.any().ports['http']}"
    code, out, err = run("group", "list", "--namespace", "public/kept", "--admin-url", url, "-o", "json")
    assert code == 0, err
    groups = json.loads(out)
    assert [(group["lag"], group["lagSeconds"] is not None) for group in groups] == [(MESSAGES, True)] * TOPICS, out
    victim.start()

    client = cluster.client()
    for name in names:
        consumer = client.subscribe(name, "s")
        received = [consumer.receive(20_000) for _ in range(MESSAGES)]
        assert [message.data().decode() for message in received] == [f"{name} {number}" for number in range(MESSAGES)]
        consumer.acknowledge_cumulative(received[-1])
        consumer.close()
    client.close()
    until("the topics are evicted again", lambda: evicted(cluster) == TOPICS and backlog(cluster, "public/kept") == 0, 60)


def a_new_policy_reaches_evicted_topics(cluster):
    fill(cluster, "public/expiring", {})
    cluster.http("POST", "/admin/v2/namespaces/public/expiring/messageTTL", 1)
    label = 'namespace="public/expiring"'
    until("the messages are deleted", lambda: total(cluster, "pulsar_storage_size", label) == 0, 60)
    assert total(cluster, "pulsar_topics_count", label) == TOPICS


def a_kafka_group_continues_in_an_evicted_topic(cluster):
    kafka = Clients(*(node.ports["kafka"] for node in cluster.nodes))
    kafka.create("clicks", 1)
    kafka.send("clicks", values(10), {"enable.idempotence": True})
    with kafka.consumer("g") as consumer:
        consumer.subscribe(["clicks"])
        consumer.commit(take(consumer, 4)[3], asynchronous=False)
    # A scrape would load the topic, to read the age of the group's oldest record.
    assert is_loaded(cluster, COORDINATOR)
    until("the topic is evicted", lambda: not is_loaded(cluster, "clicks"), 60)
    until("the coordinator is evicted", lambda: not is_loaded(cluster, COORDINATOR), 60)
    assert total(cluster, "meridian_group_lag_messages", 'group="g"') == 6

    assert kafka.send("clicks", [{"value": b"more"}], {"enable.idempotence": True}) == [10]
    with kafka.consumer("g") as consumer:
        consumer.subscribe(["clicks"])
        assert [record.offset() for record in take(consumer, 7)] == list(range(4, 11))


if __name__ == "__main__":
    region = KafkaCluster(sys.argv[1], extra="\n[resources]\nidle_topic_bytes = 1")
    checks = [
        backlogs_show_and_are_delivered_after_kills,
        a_new_policy_reaches_evicted_topics,
        a_kafka_group_continues_in_an_evicted_topic,
    ]
    run_checks(checks, region.nodes, region)
