"""Usage is exact after `kill -9`, again and again, while official clients publish and acknowledge; no node ever answers less than
one did before; REST, CSV, metrics and the command line agree; deleting takes nothing back; a quota on stored bytes refuses
producers and nobody else.

    accounting.py FOLDER [KILLS [NODES]]

prints what was counted as JSON. Without NODES it runs with one node and with three."""

import csv
import io
import json
import os
import random
import sys
import threading
import time

import pulsar
from cluster import Cluster
from region import Region, run, until

USAGE = "/admin/v2/tenants/acme/usage"
# The first namespace keeps everything, so that its logs show how many bytes came in.
TOPICS = [f"persistent://acme/{name}" for name in ("kept/a", "kept/b", "trimmed/a")]
HEAD_BYTES = 23


class Traffic:
    """A producer and two subscriptions of one topic. What the log holds is known from the ids that consumers see: a message that
    is sent again after a kill may be stored twice."""

    def __init__(self, client, topic, batches):
        self.sent, self.receipts, self.seen, self.going = 0, [], (set(), set()), True
        kinds = (pulsar.ConsumerType.Shared, pulsar.ConsumerType.Exclusive)
        self.consumers = [
            client.subscribe(topic, f"s{number}", kind, message_listener=self.listener(number))
            for number, kind in enumerate(kinds)
        ]
        self.producer = client.create_producer(topic, batching_enabled=batches, send_timeout_millis=0)
        self.thread = threading.Thread(target=self.publish, daemon=True)
        self.thread.start()

    def listener(self, number):
        def take(consumer, message):
            at = message.message_id()
            self.seen[number].add((at.ledger_id(), at.entry_id(), at.batch_index()))
            (consumer.acknowledge_cumulative if number else consumer.acknowledge)(message)

        return take

    def publish(self):
        while self.going:
            if self.sent - len(self.receipts) < 50:
                self.sent += 1
                self.producer.send_async(b"x" * random.randrange(1000), lambda result, _: self.receipts.append(result))
            time.sleep(0.004)

    def finish(self):
        self.going = False
        self.thread.join()
        self.producer.send(b"last")
        assert set(self.receipts) == {pulsar.Result.Ok}, set(self.receipts)


class Books:
    """Asks the nodes in turn, and holds every answer against the one before."""

    def __init__(self, nodes):
        self.nodes, self.last, self.asked = nodes, {}, 0

    def read(self):
        self.asked += 1
        status, usage = self.nodes[self.asked % len(self.nodes)].ask("GET", USAGE)
        if status == 503:
            return self.last
        assert status == 200, (status, usage)
        fell = [name for name in self.last if name.startswith(("msg", "bytes")) and usage[name] < self.last[name]]
        assert not fell, (fell, self.last, usage)
        self.last = usage
        return usage

    def expect(self, **wanted):
        deadline = time.monotonic() + 60
        while (got := {name: self.read().get(name) for name in wanted}) != wanted:
            assert time.monotonic() < deadline, f"usage is {got}, not {wanted}"
            time.sleep(0.1)


def admin(node, line):
    code, out, error = run(*line.split(), "--admin-url", f"http://127.0.0.1:{node.ports['http']}")
    assert code == 0, (line, out, error)
    return out


def is_consumed(node, topic):
    status, stats = node.ask("GET", f"/admin/v2/{topic.replace('://', '/')}/stats")
    return status == 200 and all(sub["msgBacklog"] == 0 for sub in stats["subscriptions"].values())


def check_kills(region, books, kills):
    client = region.client()
    traffic = [Traffic(client, topic, batches=number % 2 == 0) for number, topic in enumerate(TOPICS)]

    def kill():
        node = region.owner(random.choice(TOPICS)) if len(books.nodes) > 1 else region
        node.kill()
        node.start()

    def have_reached(marks):
        books.read()
        return all(len(one.receipts) >= mark for one, mark in zip(traffic, marks, strict=True))

    for _ in range(kills):
        # Some kills come before anything of this life is counted, some after.
        more = random.choice((1, 60, 300))
        marks = [len(one.receipts) + more for one in traffic]
        until("publishing goes on", lambda marks=marks: have_reached(marks), 120)
        kill()
    for one in traffic:
        one.finish()
    until("all is acknowledged", lambda: all(is_consumed(books.nodes[0], topic) for topic in TOPICS), 120)
    assert all(one.seen[0] == one.seen[1] and len(one.seen[0]) > one.sent for one in traffic)
    # Nobody comes back after this one.
    client.close()
    kill()
    stored = sum(len(one.seen[0]) for one in traffic)
    books.expect(msgIn=stored, msgOut=2 * stored, msgReplicatedIn=0, msgReplicatedOut=0)
    kept = books.last["namespaces"][0]
    assert kept["storedEntries"] == len({at[:2] for one in traffic[:2] for at in one.seen[0]}), kept
    assert kept["bytesIn"] == kept["storedBytes"] - HEAD_BYTES * kept["storedEntries"], kept
    assert books.last["bytesOut"] == 2 * books.last["bytesIn"], books.last
    return {
        "kills": kills + 1,
        "nodes": len(books.nodes),
        "stored": stored,
        "acknowledged": 2 * stored,
        **{name: books.last[name] for name in ("msgIn", "msgOut", "bytesIn", "bytesOut", "msgEgress")},
    }


def check_forms(node, usage):
    rows = list(csv.DictReader(io.StringIO(admin(node, "admin tenants usage acme --csv"))))
    assert [row["namespace"] for row in rows] == ["acme/kept", "acme/trimmed"], rows
    assert sum(int(row["bytesOut"]) for row in rows) == usage["bytesOut"], rows
    lines = [line.split() for line in admin(node, "admin tenants usage").splitlines()]
    assert lines[0][:2] == ["name", "msgIn"] and ["acme", str(usage["msgIn"])] in [line[:2] for line in lines], lines
    series = f'meridian_tenant_in_messages_total{{cluster="east",tenant="acme"}} {usage["msgIn"]}\n'
    until("the metrics show it", lambda: series in node.http("GET", "/metrics"))


def is_refused(client):
    try:
        client.create_producer(TOPICS[2]).close()
    except pulsar.ProducerBlockedQuotaExceededException:
        return True
    return False


def check_quota(region, books):
    node, client, before = books.nodes[-1], region.client(), books.last
    admin(node, "admin tenants update acme --quota stored-bytes=1K")
    until("producers are refused", lambda: is_refused(client))
    _, told, _ = run("explain", "throttle", "acme", "--admin-url", f"http://127.0.0.1:{node.ports['http']}")
    assert "maxStoredBytes of tenant acme is throttling" in told, told
    reader = client.create_reader(TOPICS[0], pulsar.MessageId.earliest, receiver_queue_size=1)
    reader.read_next(30_000)
    reader.close()
    admin(node, "admin namespaces delete acme/kept --force")
    admin(node, f"admin topics truncate {TOPICS[2]}")
    books.expect(storedBytes=0, storedEntries=0, msgIn=before["msgIn"], bytesIn=before["bytesIn"])
    until("producers are let in", lambda: not is_refused(client))
    client.close()


def check(folder, kills, count):
    os.makedirs(folder)
    region = Cluster(folder, count=count) if count > 1 else Region(folder, "east")
    nodes = region.nodes if count > 1 else [region]
    try:
        region.http("PUT", "/admin/v2/tenants/acme", {"allowedClusters": ["east"]})
        for name, minutes in (("kept", -1), ("trimmed", 0)):
            retention = {"retentionTimeInMinutes": minutes, "retentionSizeInMB": minutes}
            region.http("PUT", f"/admin/v2/namespaces/acme/{name}", {"retention_policies": retention})
        until("every node knows the tenant", lambda: all(node.ask("GET", USAGE)[0] == 200 for node in nodes))
        books = Books(nodes)
        print(json.dumps(check_kills(region, books, kills)), flush=True)
        check_forms(nodes[-1], books.last)
        check_quota(region, books)
    finally:
        for node in nodes:
            node.kill()


def main(folder, kills="3", nodes=None):
    for count in [int(nodes)] if nodes else [1, 3]:
        check(os.path.join(folder, str(count)), int(kills), count)


if __name__ == "__main__":
    main(*sys.argv[1:])
