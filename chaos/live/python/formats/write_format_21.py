"""Writes the test data of format 21 into OUT: what `kept.py` writes, and an exact copy that was converted and has taken over."""

import tempfile
from typing import Any

from formats.with_kafka import write_test_data
from kafka.kafka_clients import TIMEOUT, Clients, KafkaServer
from kept import fill
from region import run, until

NAMESPACE = "bank/books"
PEER = "north"
LOG = f"persistent://{NAMESPACE}/debits-partition-0"
PATH = f"/admin/v2/{LOG.replace('://', '/')}"
LOGIN = {
    "security.protocol": "SASL_PLAINTEXT",
    "sasl.mechanism": "PLAIN",
    "sasl.username": NAMESPACE,
    "sasl.password": "token:none",
}


def geo(server: Any, *words: str) -> bool:
    return run("geo", *words, "--namespace", NAMESPACE, "--admin-url", f"http://{server.addresses['http']}")[0] == 0


def write(clients: Clients, text: str) -> Any:
    producer = clients.producer({"transactional.id": text})
    producer.init_transactions(TIMEOUT)
    producer.begin_transaction()
    producer.produce("debits", text)
    producer.flush(TIMEOUT)
    return producer


def backlog(server: Any) -> int | None:
    status, stats = server.ask("GET", f"{PATH}/stats")
    return stats["subscriptions"].get("app", {}).get("msgBacklog") if status == 200 else None


def take_over(server: Any, peer: Any) -> None:
    for own, other in ((server, peer), (peer, server)):
        own.http("PUT", f"/admin/v2/clusters/{other.name}", other.http("GET", f"/admin/v2/clusters/{other.name}"))
    for own in (server, peer):
        own.http("PUT", "/admin/v2/tenants/bank", {"allowedClusters": [PEER, server.name]})
        own.http("PUT", f"/admin/v2/namespaces/{NAMESPACE}", {"replication_clusters": [PEER, server.name]})
    clients = Clients(peer.ports["kafka"], settings=LOGIN)
    clients.create("debits")
    peer.http("PUT", f"{PATH}/subscription/app")
    write(clients, "replicated").commit_transaction(TIMEOUT)
    until("the replica has a record", lambda: server.ask("GET", f"{PATH}/lastMessageId")[1].get("entryId") == 0)

    assert geo(peer, "protect", "--primary", PEER, "--standby", server.name, "--convert")
    write(clients, "aborted").abort_transaction(TIMEOUT)
    write(clients, "copied").commit_transaction(TIMEOUT)
    until("the copy has the subscription", lambda: backlog(server) == 2)
    _open = write(clients, "open")
    until("the copy is complete", lambda: geo(peer, "verify"))
    peer.kill()
    assert geo(server, "failover", "--to", server.name)
    until("the open transaction is aborted", lambda: backlog(server) == 2)


def fill_all(server: Any) -> Any:
    held = fill(server)
    with tempfile.TemporaryDirectory() as folder:
        take_over(server, KafkaServer(folder, PEER, "--region-number", "77"))
    held["unread"][f"{LOG} app"] = ["replicated", "copied"]
    return held


write_test_data(fill_all)
