"""Java workers copy each input message to four topics in a transaction, while nodes are killed. Every input must appear exactly
once in every output, and no consumer may ever see a message of a transaction that did not commit.

`TRANSACTIONS` (default 300) and `KILLS` (default 3) set the size.
"""

import os
import threading
import time
from collections import Counter

import pulsar
from java_client import JavaProgram, exit_unless_built
from region import until
from transactions import target

COUNT = int(os.environ.get("TRANSACTIONS", "300"))
KILLS = int(os.environ.get("KILLS", "3"))
PATIENCE = 120 + COUNT // 10 // (KILLS + 1)


def publish_inputs(client, topic):
    client.subscribe(topic, "workers").close()
    producer = client.create_producer(topic, batching_enabled=True, batching_max_messages=3, block_if_queue_full=True)
    for number in range(COUNT):
        producer.send_async(str(number).encode(), None)
    producer.flush()
    producer.close()


def watch(client, topic):
    """The set of values that a consumer gets during the run. It does not acknowledge, so the topic keeps its messages."""
    seen = set()
    consumer = client.subscribe(
        topic,
        "watcher",
        initial_position=pulsar.InitialPosition.Earliest,
        message_listener=lambda _, message: seen.add(message.data().decode()),
    )
    return consumer, seen


def check(broker, namespace):
    client = broker.client()
    source, *outputs = (f"persistent://{namespace}/{name}" for name in ("input", "a", "b", "c", "d"))
    publish_inputs(client, source)
    watchers = [watch(client, topic) for topic in outputs]
    workers = JavaProgram("TransactionWorkers", broker.url, source, *outputs)
    outcomes, started = {"committed": set(), "aborted": set(), "unknown": set()}, time.monotonic()

    def record():
        for line in workers.output:
            outcome, text = line.strip().split(" ", 1)
            outcomes[outcome].add(text)

    recorder = threading.Thread(target=record, daemon=True)
    recorder.start()
    for kill in range(KILLS):
        goal = COUNT * (kill + 1) // (KILLS + 1)
        until(f"{goal} commits", lambda goal=goal: len(outcomes["committed"]) >= goal or not recorder.is_alive(), PATIENCE)
        assert recorder.is_alive(), "the workers have exited"
        broker.crash(outputs[kill % len(outputs)])
    until("every input is in every output", lambda: all(len(seen) >= COUNT for _, seen in watchers), PATIENCE)
    workers.close()
    recorder.join()

    stored = [target.read_all(client, topic) for topic in outputs]
    visible = set().union(*stored, *(seen for _, seen in watchers))
    partial = visible - set.intersection(*map(set, stored))
    counts = ", ".join(f"{len(texts)} {outcome}" for outcome, texts in outcomes.items())
    print(f"{counts}; {KILLS} kills in {time.monotonic() - started:.0f} s; {len(partial)} partly visible", flush=True)
    assert not partial, sorted(partial)
    assert not visible & outcomes["aborted"], sorted(visible & outcomes["aborted"])
    assert outcomes["committed"] <= visible, sorted(outcomes["committed"] - visible)
    assert isinstance(broker, target.External) or not outcomes["unknown"], sorted(outcomes["unknown"])
    for topic, values in zip(outputs, stored, strict=True):
        copies = Counter(int(value.split()[0]) for value in values)
        wrong = {number: copies[number] for number in range(COUNT) if copies[number] != 1}
        assert not wrong, f"inputs that are not in {topic} exactly once: {wrong}"
    stats = f"/admin/v2/{source.replace('://', '/')}/stats"
    until("every input is acknowledged", lambda: broker.http("GET", stats)["subscriptions"]["workers"]["msgBacklog"] == 0)
    client.close()


if __name__ == "__main__":
    options = target.arguments(__doc__)
    exit_unless_built("TransactionWorkers")
    server = target.start(options)
    check(server, server.create_namespace())
    server.stop()
    os._exit(0)
