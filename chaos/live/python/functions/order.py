"""The steps of a pipeline keep the order of each key through retries, parallel instances and kills."""

import json
import time
from contextlib import ExitStack
from datetime import timedelta
from typing import Any

import pulsar.schema
from connectors.fixture import kill_worker
from fixture import FOLDER, Functions, eventually, receive, run_checks, texts
from region import Region

CODE = FOLDER / "flaky.py"
CODE.write_text("""failed = set()
def process(input):
    if input == "poison" or ("flaky" in input and input not in failed):
        failed.add(input)
        raise TimeoutError()
    return input
""")


def send(name: str, messages: list[tuple[str | None, str]]) -> None:
    """Sends pairs of key and value, with several keys in a batch."""
    producer = f.client.create_producer(f.topic(f"{name}-in"), batching_enabled=True, block_if_queue_full=True)
    for key, value in messages:
        producer.send_async(value.encode(), lambda *_: None, partition_key=key)
    producer.flush()
    producer.close()


def step(name: str, **settings: Any) -> Any:
    f.create(name, CODE, pipeline="p", **settings)
    return f.subscribe(f"{name}-out")


def a_failed_message_holds_back_only_its_key() -> None:
    output = step("held", maxMessageRetries=3)
    send("held", [("a", "poison"), ("a", "a flaky"), ("a", "a last"), (None, "poison"), ("b", "b first"), (None, "keyless")])
    assert texts(output, 4) == ["b first", "keyless", "a flaky", "a last"]


def changes_of_a_database_keep_their_order_across_keys() -> None:
    changes = [("b", "c", "flaky"), (None, "t", "flaky"), ("b", "c", ""), (None, "t", ""), ("a", "c", "")]
    events = [(key, json.dumps({"op": op, "after": after, "source": {}})) for key, op, after in changes]
    for name, setting, value in [("changes", "parallelism", 2), ("sorted", "retainKeyOrdering", True)]:
        output = step(name, **{setting: value})
        send(name, events)
        assert [(message.partition_key() or None, message.data().decode()) for message in receive(output, 5)] == events
    step("unordered", retainOrdering=False)
    send("unordered", events)
    f.reports("unordered", "can be reordered")


def no_row_passes_the_marker_of_a_truncation() -> None:
    output, producer = step("marked"), f.client.create_producer(f.topic("marked-in"))
    producer.send_async(b"flaky row", lambda *_: None, partition_key="a")
    for marker in (b"marker", b"flaky marker"):
        producer.send_async(marker, lambda *_: None, properties={"MERIDIAN_TRUNCATED": "[]"})
    producer.send(b"row", partition_key="b")
    assert texts(output, 4) == ["flaky row", "marker", "flaky marker", "row"]


def a_delayed_message_waits() -> None:
    output, started = step("delayed"), time.time()
    f.send("delayed-in", ["later"], deliver_after=timedelta(seconds=2))
    f.send("delayed-in", ["now"])
    arrivals = {texts(output, 1)[0]: time.time() - started for _ in range(2)}
    assert arrivals["later"] >= 1.99 and "now" in arrivals, arrivals


def parallel_instances_never_skip_ahead_after_a_kill() -> None:
    for topic in ("killed-in", "killed-out"):
        f.admin("PUT", f"{topic}/partitions", 3)
    output, count, last = step("killed", parallelism=2), 200, dict.fromkeys("abcdefgh", -1)

    def read() -> None:
        key, number, *_ = texts(output, 1)[0].split()
        assert int(number) <= last[key] + 1, (key, number, last)
        last[key] = int(number)

    send("killed", [(key, f"{key} {n}" + " flaky" * (n % (ord(key) - 94) == 0)) for n in range(count) for key in last])
    for kill in (lambda: kill_worker(node), lambda: (node.kill(), node.start())):
        receive(output, 400)
        kill()
    output.close()
    stats = "killed-in/partitioned-stats"
    eventually(lambda: f.admin("GET", stats)["subscriptions"]["public/default/killed"]["msgBacklog"], 0)
    send("killed", [(key, f"{key} {count}") for key in last])
    output = f.subscribe("killed-out")
    while min(last.values()) < count:
        read()


def schemas_are_forwarded_in_order() -> None:
    output, fields, versions = step("typed", forwardSourceSchema=True), [], []
    for name in "ab":
        fields.append({"name": name, "type": ["null", "int"], "default": None})
        schema = pulsar.schema.AvroSchema(None, schema_definition={"type": "record", "name": "Row", "fields": fields})
        versions.append(f.client.create_producer(f.topic("typed-in"), schema=schema))
    for index in (0, 1, 0):
        versions[index].send({"a": 1})
    assert [message._message.int_schema_version() for message in receive(output, 3)] == [0, 1, 0]
    given, found = (node.http("GET", f"/admin/v2/schemas/public/default/typed-{end}/schema")["data"] for end in ("in", "out"))
    assert given == found


with ExitStack() as stack:
    node = Region(FOLDER, "one", "--worker", "--process-functions")
    stack.callback(node.kill)
    f = Functions(node)
    eventually(lambda: f.ask("GET", "")[0], 200)
    checks = [
        a_failed_message_holds_back_only_its_key,
        changes_of_a_database_keep_their_order_across_keys,
        no_row_passes_the_marker_of_a_truncation,
        a_delayed_message_waits,
        schemas_are_forwarded_in_order,
        parallel_instances_never_skip_ahead_after_a_kill,
    ]
    run_checks(checks)
