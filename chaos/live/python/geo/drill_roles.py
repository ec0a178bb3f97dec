"""Two regions of storage nodes and brokers. Every broker is replaced between the drill's changes and their checks.

This covers MQTT sessions, AMQP queues, transactions and replication, also through a switchover and a failover.
"""

import os
import sys
from typing import Any

from confluent_kafka import Producer
from geo.drill import REGIONS, Drill
from geo.kinds import NAMESPACE, AmqpQueue, MqttSession, PlainSubscription, RecreatedKafkaTopic, kafka
from geo.links import Site, ThreeNodes
from geo.message_kinds import Transactions
from java_client import exit_unless_built
from members import join
from region import free_ports, until

TIMEOUT_S = 60


class Pools(ThreeNodes):  # type: ignore[misc]
    def config(self, index: int, ports: dict[str, int], founders: Any = None, join: Any = None) -> str:
        text: str = super().config(index, ports, founders, join)
        return text.replace("[node]\n", f'[node]\nrole = "{"broker" if join else "storage"}"\n')


class RolesSite(Site):  # type: ignore[misc]
    """Three storage nodes, of which clients use the first, and one broker."""

    def __init__(self, folder: str, name: str, pulsar_port: int) -> None:
        self.name, self.is_cut, self.worker = name, False, None
        plans = [dict(zip(("pulsar", "http", "quic", "peer"), free_ports(4), strict=True)) for _ in range(3)]
        plans[0]["pulsar"] = pulsar_port
        self.pools = Pools(folder, name, 3, REGIONS.index(name) + 1, plans=plans)
        self.nodes, self.node, self.last_index = list(self.pools.nodes), self.pools.nodes[0], 2

    def add_broker(self) -> None:
        self.last_index += 1
        self.nodes.append(join(self.pools, self.last_index))
        self.nodes[-1].start()

    def replace_broker(self, is_killed: bool) -> None:
        self.add_broker()
        former = self.nodes.pop(-2)
        (former.kill if is_killed else former.stop)()

        def is_replaced() -> bool:
            nodes = self.http("GET", "/admin/v2/cluster/status")["nodes"]
            return [node["up"] for node in nodes[-2:] if node["role"] == "broker"] in ([True], [False, True])

        until("only the new broker is up", is_replaced)


class RolesDrill(Drill):  # type: ignore[misc]
    def add(self, name: str, among: Any = None) -> Any:
        return self.network.join(RolesSite(self.folder, name, self.ports[name]), among)


def replace_in_transaction(drill: RolesDrill, producer: Producer, is_killed: bool) -> None:
    """Replaces the brokers of both regions while a Kafka transaction is open."""
    drill.change(drill.east)
    drill.await_ready(drill.east, drill.west)
    producer.begin_transaction()
    producer.produce("payments", b"before")
    assert producer.flush(TIMEOUT_S) == 0
    with drill.clients.publishing():
        drill.east.replace_broker(is_killed)
        drill.west.replace_broker(is_killed)
    producer.produce("payments", b"after")
    producer.commit_transaction(TIMEOUT_S)
    event = "brokers killed" if is_killed else "brokers stopped"
    drill.clients.check(drill.east, event, may_repeat=True)
    drill.verify(drill.east, event)


def check(drill: RolesDrill) -> None:
    east, west = drill.east, drill.west
    east.add_broker()
    west.add_broker()
    drill.kinds = [PlainSubscription(), RecreatedKafkaTopic(), MqttSession(), AmqpQueue(), Transactions()]
    east.http("POST", f"/admin/v2/namespaces/{NAMESPACE}/retention", {"retentionTimeInMinutes": -1, "retentionSizeInMB": -1})
    drill.geo(east, "protect", "--primary", "east", "--standby", "west")
    drill.connect_clients()
    clients = kafka(east)
    clients.create("payments")
    producer = clients.producer({"transactional.id": "payer", "transaction.timeout.ms": 300_000, "message.timeout.ms": 300_000})
    producer.init_transactions(TIMEOUT_S)
    for is_killed in (False, True):
        replace_in_transaction(drill, producer, is_killed)

    drill.change(east)
    drill.await_ready(east, west)
    drill.switch_over(east, west)
    drill.verify(west, "switchover")
    assert [record.value() for record in kafka(west).read("payments")] == [b"before", b"after"] * 2

    drill.change(west)
    drill.before_failover(west, east, is_primary_running=False)
    with drill.clients.publishing():
        west.kill()
        east.replace_broker(is_killed=True)
        drill.geo(east, "failover", "--to", "east")
    drill.verify(east, "failover to a new broker")
    west.start()
    drill.await_ready(east, west)
    drill.check_clients_after_failover(east, west, "failover")
    drill.clients.close()


if __name__ == "__main__":
    exit_unless_built("TransactionShell")
    roles_drill = RolesDrill(sys.argv[1])
    try:
        check(roles_drill)
    finally:
        roles_drill.east.kill()
        roles_drill.west.kill()
    print("passed", flush=True)
    os._exit(0)
