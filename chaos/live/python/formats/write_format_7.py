"""Writes the test data of format 7 into OUT: what `kept.py` writes, and a topic whose backlog is in the object store."""

from formats.with_store import write_test_data
from kept import fill
from region import until

TOPIC, ADMIN = "persistent://public/default/offloaded", "/admin/v2/persistent/public/default/offloaded"


def fill_all(server):
    """Two released ledgers, and one that is offloaded and still has its replicas."""
    held, texts = fill(server), []
    server.http("PUT", f"{ADMIN}/subscription/all")
    for ledger in range(3):
        client = server.client()
        producer = client.create_producer(TOPIC, batching_enabled=False)
        for entry in range(4):
            texts.append(f"entry {entry} of ledger {ledger}")
            producer.send(texts[-1].encode())
        client.close()
        server.http("PUT", f"{ADMIN}/unload")
    at_once = {"managedLedgerOffloadThresholdInBytes": 0, "managedLedgerOffloadDeletionLagInMillis": 0}
    server.http("POST", f"{ADMIN}/offloadPolicies", at_once)

    def tiers():
        return [(one["offloaded"], "bookkeeperDeleted" in one) for one in server.http("GET", f"{ADMIN}/internalStats")["ledgers"]]

    until("the ledgers are offloaded", lambda: tiers() == [(True, True), (True, True), (True, False)])
    held["unread"][f"{TOPIC} all"], held["released"] = texts, [TOPIC]
    return held


write_test_data(fill_all, TOPIC)
