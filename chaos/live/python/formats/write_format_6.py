"""Writes the test data of format 6 into OUT: what `kept.py` writes, and a compacted topic, a delay index and transactions.
`MERIDIAN_CLIENTS` must have the Java client."""

import os
import sys
import tempfile
import time

from cluster import Cluster
from compaction.compacted_topic import CompactedTopic
from java_client import JavaProgram
from kept import PLANS, Loopback, fill, pack
from region import Region, until

COMPACTED, DELAYED, TRANSACTIONAL = (f"public/default/{name}" for name in ("compacted", "delayed", "transactional"))
CENTURY_MS = 100 * 365 * 86_400_000


def write_compacted(server, client, held):
    topic = CompactedTopic(COMPACTED)
    server.http("PUT", f"{topic.admin}/subscription/temporary")
    topic.write(client, ((f"key-{n % 15}", f"value {n}") for n in range(20)), batching_enabled=True, batching_max_messages=10)
    topic.write(client, [("key-7", "")])
    topic.compact(server)
    server.http("DELETE", f"{topic.admin}/subscription/temporary")
    topic.write(client, [("key-0", "after compaction")])
    held["compacted"] = {COMPACTED: topic.expected}


def write_delayed(server, client, held):
    """One message is cancelled, one is rescheduled into the past, and one stays delayed."""
    route = f"persistent/{DELAYED}/delayedMessages"
    server.http("PUT", f"/admin/v2/persistent/{DELAYED}/subscription/all")
    producer, now = client.create_producer(f"persistent://{DELAYED}"), int(time.time() * 1000)
    for index, text in enumerate(("cancelled", "rescheduled", "delayed")):
        producer.send(text.encode(), deliver_at=now + CENTURY_MS + index)
    until("the messages are indexed", lambda: server.http("GET", f"/admin/v2/{route}")["total"] == 3)
    cancelled, rescheduled, delayed = server.http("GET", f"/admin/v2/{route}")["messages"]
    server.http("DELETE", f"/admin/v2/{route}/{cancelled['messageId']}")
    server.http("PUT", f"/admin/v2/{route}/{rescheduled['messageId']}", {"deliverAt": now})
    held["policies"][route] = {"messages": [delayed]}
    held["unread"][f"persistent://{DELAYED} all"] = ["rescheduled"]


def write_transactions(server, held):
    """The last transaction is open when the server stops, with a pending acknowledgement, and has expired by the next start."""
    server.http("PUT", f"/admin/v2/persistent/{TRANSACTIONAL}/subscription/all")
    shell, topic = JavaProgram("TransactionShell"), f"persistent://{TRANSACTIONAL}"

    def request(*words):
        response = shell.request("client", *words)
        assert response.startswith("ok"), (words, response)
        return response[3:]

    request("connect", f"pulsar://{server.host}:{server.ports['pulsar']}")
    for end in ("commit", "abort", "ack"):
        txn = request("begin", 60)
        request("send", txn, topic, "key", end)
        request(end, txn, topic, "all")
    shell.close()
    held["unread"][f"{topic} all"] = ["commit"]


def fill_all(server, owner):
    held, client = fill(server), server.client()
    write_compacted(owner(f"persistent://{COMPACTED}"), client, held)
    write_delayed(owner(f"persistent://{DELAYED}"), client, held)
    client.close()
    write_transactions(owner(f"persistent://{TRANSACTIONAL}"), held)
    return held


def main(out, folder):
    alone = Region(folder)
    held = fill_all(alone, lambda _: alone)
    alone.stop()
    pack(out, "alone", {"data": alone.folder}, held)
    region = Cluster(folder, net=Loopback(), plans=PLANS)
    held = fill_all(region.nodes[0], region.owner)
    region.stop()
    folders = {f"data-{node.index}": os.path.join(node.folder, "data") for node in region.nodes}
    pack(out, "three", folders | {"identity": region.identity}, held)


os.makedirs(sys.argv[1], exist_ok=True)
with tempfile.TemporaryDirectory() as scratch:
    main(sys.argv[1], scratch)
sys.stdout.flush()
os._exit(0)
