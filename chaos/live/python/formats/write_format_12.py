"""Writes the test data of format 12 into OUT: what `kept.py` writes, and a namespace with a hidden transaction."""

import tempfile

from formats.with_kafka import write_test_data
from kafka.kafka_clients import TIMEOUT, Clients, KafkaServer
from kept import fill
from region import run, until

NAMESPACE, PEER = "bank/books", "north"
LOG = f"persistent://{NAMESPACE}/debits-partition-0"
PATH = f"/admin/v2/{LOG.replace('://', '/')}"
LOGIN = {
    "security.protocol": "SASL_PLAINTEXT",
    "sasl.mechanism": "PLAIN",
    "sasl.username": NAMESPACE,
    "sasl.password": "token:none",
}


def geo(server, *words):
    code, out, err = run("geo", *words, "--namespace", NAMESPACE, "--admin-url", f"http://{server.addresses['http']}")
    assert code == 0, out + err


def write(clients, transactional_id, text):
    producer = clients.producer({"transactional.id": transactional_id})
    producer.init_transactions(TIMEOUT)
    producer.begin_transaction()
    producer.produce("debits", text)
    producer.flush(TIMEOUT)
    return producer


def take_over(server, peer):
    for own, other in ((server, peer), (peer, server)):
        own.http("PUT", f"/admin/v2/clusters/{other.name}", other.http("GET", f"/admin/v2/clusters/{other.name}"))
    peer.http("PUT", "/admin/v2/tenants/bank", {"allowedClusters": [PEER]})
    peer.http("PUT", f"/admin/v2/namespaces/{NAMESPACE}", {"replication_clusters": [PEER]})
    geo(peer, "protect", "--primary", PEER, "--standby", server.name)
    clients = Clients(peer.ports["kafka"], settings=LOGIN)
    clients.create("debits")
    peer.http("PUT", f"{PATH}/subscription/app")
    write(clients, "first", "whole").commit_transaction(TIMEOUT)
    until("the first transaction is decided", lambda: server.ask("GET", f"{PATH}/lastMessageId")[1].get("entryId") == 0)
    # Its record waits for the open transaction.
    hidden, _open = write(clients, "second", "hidden"), write(clients, "third", "open")
    hidden.commit_transaction(TIMEOUT)
    until("the second one has arrived", lambda: server.http("GET", f"{PATH}/stats")["msgInCounter"] == 2)
    peer.kill()
    geo(server, "failover", "--to", server.name)
    until("it is hidden", lambda: server.http("GET", f"{PATH}/stats")["subscriptions"]["app"]["msgBacklog"] == 1)


def fill_all(server):
    held = fill(server)
    with tempfile.TemporaryDirectory() as folder:
        take_over(server, KafkaServer(folder, PEER, "--region-number", "77"))
    held["unread"][f"{LOG} app"] = ["whole"]
    return held


write_test_data(fill_all)
