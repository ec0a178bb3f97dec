"""A share group loses no record and repeats no accepted one when its nodes, or its region, are killed."""

import subprocess
import sys

from failover import KafkaCluster, coordinator_port
from kafka_clients import TIMEOUT, Clients, run_checks, values
from region import joined, until
from share_groups import ONE_BATCH, if_java, java_command, member, process, release_odd, start_at_earliest


def node_kills(nodes, _):
    """`KafkaShareLoad` checks the records."""
    by_port = {node.ports["kafka"]: node for node in nodes}
    clients = Clients(*by_port, settings={"log_level": 2})
    until("every node is advertised", lambda: len(clients.admin.list_topics(timeout=TIMEOUT).brokers) == len(nodes))
    clients.create("jobs", 6)
    load = subprocess.Popen(java_command("KafkaShareLoad", *nodes), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def await_progress(when):
        print(when, file=load.stdin, flush=True)
        assert load.stdout.readline().strip() == when, when

    try:
        await_progress("at the start")
        for role in ("leader", "coordinator"):
            port = coordinator_port(nodes[0])
            if role == "leader":
                port = min(set(clients.leaders("jobs").values()) - {port}, default=port)
            by_port[port].kill()
            await_progress(f"without the {role}")
            by_port[port].start()
            await_progress(f"after the former {role} has returned")
        confirmed, sent = map(int, load.communicate(timeout=180)[0].split())
        print(f"{confirmed} of {sent} acceptances were confirmed")
        assert load.returncode == 0 and confirmed > sent / 2
    finally:
        load.kill()


def clients_of(region):
    login = {
        "security.protocol": "SASL_PLAINTEXT",
        "sasl.mechanism": "PLAIN",
        "sasl.username": "acme/orders",
        "sasl.password": "token:unused",
    }
    return Clients(int(region.addresses["kafka"].rsplit(":", 1)[1]), settings=login | {"log_level": 2})


def region_kill(_, regions):
    east, west = regions["east"], regions["west"]
    clients = clients_of(east)
    clients.create("tasks")
    assert start_at_earliest(clients, "g") is None
    # The second batch is accepted whole, so the backlog shows when west has the acknowledgements.
    clients.send("tasks", values(100), ONE_BATCH)
    clients.send("tasks", values(1, 100))
    with member(clients, "g", "tasks") as consumer:
        assert process(consumer, 101, release_odd) == list(range(101))

    def has_caught_up():
        topic = "/admin/v2/persistent/acme/orders/tasks-partition-0"
        if west.ask("GET", f"{topic}/subscription/g/offset") != (200, 1):
            return False
        stats = west.http("GET", f"{topic}/stats")
        return (stats["msgInCounter"], stats["subscriptions"]["g"]["msgBacklog"]) == (101, 1)

    until("west has the records and acknowledgements", has_caught_up)
    until(
        "west has the group's config",
        lambda: "earliest" in west.http("GET", "/admin/v2/namespaces/acme/orders/properties").values(),
    )
    east.kill()
    with member(clients_of(west), "g", "tasks") as consumer:
        assert process(consumer, 50) == list(range(1, 100, 2))
    east.start()


if __name__ == "__main__":
    cluster, pair = KafkaCluster(sys.argv[1]), joined(sys.argv[1], "--kafka-port", "0")
    run_checks([region_kill, *if_java(node_kills)], [*cluster.nodes, *pair.values()], cluster.nodes, pair)
