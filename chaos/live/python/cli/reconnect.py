"""`meridian produce` and `consume` continue after an unload, the loss of a node and a switchover, and stop at final errors."""

import json
import signal
import subprocess
import sys
import threading
from pathlib import Path

from cluster import Cluster
from region import BINARY, joined, run, until

FOLDER = Path(sys.argv[1])
ADMIN = "/admin/v2/persistent/public/default"
PREFIX = "persistent://public/default/"
started = []


class Command:
    """A running command whose output goes to files."""

    def __init__(self, url, *words):
        self.out, self.err = (FOLDER / f"{len(started)}.{stream}" for stream in ("out", "err"))
        with self.out.open("wb") as out, self.err.open("wb") as err:
            command = [BINARY, *map(str, words), "--service-url", url]
            self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=out, stderr=err, bufsize=0)
        started.append(self.process)

    def lines(self):
        return self.out.read_text().split("\n")[:-1]

    def wait_for(self, what, condition):
        def holds():
            is_running, is_met = self.process.poll() is None, condition(self.lines())
            assert is_met or is_running, (what, self.process.args, self.err.read_text())
            return is_met

        until(what, holds, 60)

    def finish(self, code):
        assert self.process.wait(timeout=60) == code, (self.process.args, self.process.returncode, self.err.read_text())
        return self.err.read_text()


class Load(Command):
    """Produces the numbers from 1 until it is stopped, with up to 500 of them unconfirmed."""

    def __init__(self, url, topic):
        super().__init__(url, "produce", topic, "--lines", "--ids", "--batch", 5, "--reconnect-timeout", 60)
        self.count, self.stopping = 0, threading.Event()
        self.thread = threading.Thread(target=self.feed, daemon=True)
        self.thread.start()

    def feed(self):
        while not self.stopping.wait(0.01):
            if self.count - len(self.lines()) < 500:
                self.process.stdin.write(b"".join(b"%d\n" % (self.count + step) for step in range(1, 21)))
                self.count += 20

    def advance(self):
        """Waits for receipts of messages that are not written yet."""
        goal = self.count + 200
        self.wait_for("more receipts", lambda lines: len(lines) >= goal)

    def stop(self):
        self.stopping.set()
        self.thread.join()
        self.process.stdin.close()
        assert "reconnecting" in self.finish(0)
        numbers = list(range(1, self.count + 1))
        assert sorted(int(line.split()[0]) for line in self.lines()[:-1]) == numbers
        return numbers


def consume(url, *words):
    return Command(url, "consume", *words, "-o", "json", "--reconnect-timeout", 60)


def received(consumer, numbers):
    """The printed payloads, once all `numbers` are among them. The first deliveries of each partition are in order."""
    consumer.wait_for("all messages", lambda lines: {json.loads(line)["payload"] for line in lines} == set(numbers))
    consumer.process.terminate()
    messages = [json.loads(line) for line in consumer.lines()]
    for partition in {message["partition"] for message in messages}:
        payloads = list(dict.fromkeys(message["payload"] for message in messages if message["partition"] == partition))
        assert payloads == sorted(payloads), (partition, payloads)
    return sorted(message["payload"] for message in messages)


def assert_stored_once(url, topic, numbers):
    audit = consume(url, topic, "-s", "audit", "--non-durable", "--from", "earliest")
    assert received(audit, numbers) == numbers


def subscribed(cluster, topic, *names):
    def has_consumers():
        status, stats = cluster.owner(PREFIX + topic).ask("GET", f"{ADMIN}/{topic}/stats")
        return status == 200 and all(stats["subscriptions"].get(name, {}).get("consumers") for name in names)

    until(f"{names} are subscribed to {topic}", has_consumers)


def check_final_errors(cluster):
    url, topics = cluster.url(), ("deleted", "terminated")
    producers = {topic: Command(url, "produce", topic, "--lines", "--ids") for topic in topics}
    for producer in producers.values():
        producer.process.stdin.write(b"a\n")
        producer.wait_for("a receipt", len)
    consumers = [consume(url, "deleted", "-s", "durable"), consume(url, "deleted", "-s", "look", "--non-durable")]
    subscribed(cluster, "deleted", "durable", "look")
    cluster.owner(PREFIX + "deleted").http("DELETE", f"{ADMIN}/deleted?force=true")
    assert "was deleted" in producers["deleted"].finish(1)
    for consumer in consumers:
        assert "no longer exists" in consumer.finish(1)
    until("the topic stays deleted", lambda: PREFIX + "deleted" not in cluster.http("GET", ADMIN))

    owner = cluster.owner(PREFIX + "terminated")
    owner.http("POST", f"{ADMIN}/terminated/terminate")
    owner.http("PUT", f"{ADMIN}/terminated/unload")
    assert "TopicTerminatedError" in producers["terminated"].finish(1)


def check_start_position(cluster):
    """A non-durable consumer that has printed nothing gets what was published while it was away, and nothing older."""
    url = cluster.url()
    Command(url, "produce", "quiet", "-m", "older").finish(0)
    consumer = Command(url, "consume", "quiet", "-s", "look", "--non-durable", "-n", 2)
    subscribed(cluster, "quiet", "look")
    owner = cluster.owner(PREFIX + "quiet")
    # The consumer has recorded its start once it reports the lost connection.
    owner.http("PUT", f"{ADMIN}/quiet/unload")
    until("it reconnects", lambda: "reconnecting" in consumer.err.read_text())
    consumer.process.send_signal(signal.SIGSTOP)
    cluster.owner(PREFIX + "quiet").http("PUT", f"{ADMIN}/quiet/unload")
    Command(url, "produce", "quiet", "-m", "{{n}}", "-n", 2).finish(0)
    consumer.process.send_signal(signal.SIGCONT)
    consumer.finish(0)
    assert consumer.lines() == ["1", "2"]


def check_duplicate(cluster):
    """Another producer of the same name uses the next sequence id while the first is disconnected."""
    words = (cluster.url(), "produce", "twice", "--producer-name", "p")
    producer = Command(*words, "--lines", "--ids")
    producer.process.stdin.write(b"a\n")
    producer.wait_for("a receipt", len)
    producer.process.send_signal(signal.SIGSTOP)
    cluster.owner(PREFIX + "twice").http("PUT", f"{ADMIN}/twice/unload")
    Command(*words, "-m", "b").finish(0)
    producer.process.send_signal(signal.SIGCONT)
    producer.process.stdin.write(b"b\n")
    producer.process.stdin.close()
    producer.finish(0)
    _, second, summary = producer.lines()
    assert second == "2 duplicate" and summary.startswith("1 message is") and summary.endswith("1 duplicate"), producer.lines()


def check_unload_and_kill(cluster):
    url, partitions = cluster.url(), [f"moving-partition-{index}" for index in range(3)]
    cluster.http("PUT", f"{ADMIN}/moving/partitions", len(partitions))
    until("all nodes know it", lambda: all(node.ask("GET", f"{ADMIN}/moving/partitions")[0] == 200 for node in cluster.nodes))
    durable, look = consume(url, "moving", "-s", "durable"), consume(url, "moving", "-s", "look", "--non-durable")
    pattern = consume(url, "--pattern", "mov.*", "-s", "pattern", "--type", "shared", "--from", "earliest")
    for partition in partitions:
        subscribed(cluster, partition, "durable", "look")
    load = Load(url, "moving")
    load.advance()
    for partition in partitions:
        cluster.owner(PREFIX + partition).http("PUT", f"{ADMIN}/{partition}/unload")
        load.advance()
    cluster.owner(PREFIX + partitions[0]).kill()
    load.advance()
    numbers = load.stop()
    received(durable, numbers)
    received(pattern, numbers)
    assert received(look, numbers) == numbers
    assert_stored_once(url, "moving", numbers)


def check_switchover_and_timeout(east, west):
    topic, namespace = "acme/orders/new", "/admin/v2/namespaces/acme/orders"
    east_url, west_url = (f"pulsar://127.0.0.1:{region.ports['pulsar']}" for region in (east, west))

    def geo(*words):
        code, out, error = run(
            "geo", *words, "--namespace", "acme/orders", "--admin-url", f"http://127.0.0.1:{east.ports['http']}"
        )
        assert code == 0, (out, error)

    for region in (east, west):
        region.http("POST", f"{namespace}/deduplication", True)
    geo("set-primary", "--to", "east")
    billing = "/admin/v2/persistent/acme/orders/new/subscription/billing"
    east.http("PUT", f"{billing}?replicated=true")
    consumer, load = consume(east_url, topic, "-s", "billing"), Load(east_url, topic)
    load.advance()
    geo("switchover", "--to", "west", "--pause", "9s", "--redeliver")
    load.advance()
    numbers = load.stop()
    received(consumer, numbers)
    assert_stored_once(west_url, topic, numbers)

    producer = Command(west_url, "produce", "lost", "--lines", "--ids", "--reconnect-timeout", "500ms")
    producer.process.stdin.write(b"a\n")
    producer.wait_for("a receipt", len)
    consumer = Command(west_url, "consume", "lost", "--from", "earliest", "--reconnect-timeout", "500ms")
    consumer.wait_for("a message", len)
    west.kill()
    error = producer.finish(69)
    assert error.count("reconnecting") == 1 and "Sent 1 message" in error, error
    assert consumer.finish(69).count("reconnecting") == 1
    assert "reconnecting" not in Command(west_url, "produce", "lost", "-m", "first connection").finish(69)


nodes, regions = Cluster(sys.argv[1], name="three"), {}
try:
    nodes.http("POST", "/admin/v2/namespaces/public/default/deduplication", True)
    check_final_errors(nodes)
    check_start_position(nodes)
    check_duplicate(nodes)
    check_unload_and_kill(nodes)
    regions = joined(sys.argv[1])
    check_switchover_and_timeout(**regions)
finally:
    for process in (*started, *(region.process for region in regions.values())):
        process.kill()
    nodes.stop()
