"""Full and incremental backups carry the values of a topic whose ledgers compaction has freed. The restored topic has every
latest value, is compacted, and its subscription resumes where it was. Values that were truncated are not restored."""

import sys
from contextlib import ExitStack

import pulsar
from backups import Operator, furnish
from compacted_topic import CompactedTopic
from region import Region, until

BATCHING = {"batching_enabled": True, "batching_max_messages": 10, "compression_type": pulsar.CompressionType.LZ4}


def compact_and_free(region, topic):
    topic.compact(region)
    region.http("PUT", f"{topic.admin}/unload")
    until("the ledgers are freed", lambda: region.http("GET", f"{topic.admin}/internalStats")["numberOfEntries"] == 0, 60)


def consume(client, topic, count):
    """Acknowledges the next messages of the subscription one by one, and returns their keys."""
    options = {"initial_position": pulsar.InitialPosition.Earliest, "is_read_compacted": True, "batch_index_ack_enabled": True}
    consumer, keys = client.subscribe(topic.name, "table", **options), []
    for _ in range(count):
        message = consumer.receive(30_000)
        consumer.acknowledge(message)
        keys.append(message.partition_key())
    consumer.close()
    return keys


def backlog(region, topic):
    return region.stats(topic.name)["subscriptions"]["table"]["msgBacklog"]


def check_truncation(source, target, operator, topic):
    """Nothing follows the horizon, so the truncation does not move it."""
    source.http("DELETE", f"{topic.admin}/subscription/table")
    compact_and_free(source, topic)
    operator.backup()
    source.http("DELETE", f"{topic.admin}/truncate")
    operator.backup()
    Operator([target], operator.place).restore()
    topic.expected = dict.fromkeys(topic.expected, "")
    for region in (source, target):
        client = region.client()
        topic.assert_compacted(client)
        topic.assert_lookups(region, ["single0", "k1", "k4", "k7"])
        client.close()


def main():
    folder = sys.argv[1]
    with ExitStack() as stack:
        source, target, spare = (Region(folder, name) for name in ("east", "north", "south"))
        for region in (source, target, spare):
            stack.callback(region.kill)
        old, new = source.client(), target.client()
        for client in (old, new):
            stack.callback(client.close)
        furnish(source, "acme/orders")
        topic, operator = CompactedTopic("acme/orders/prices"), Operator([source], f"{folder}/place")
        source.http("PUT", topic.admin)
        topic.compact(source)
        topic.write(old, [(f"single{n}", "v0") for n in range(5)])
        topic.write(old, [(f"k{n}", "v1") for n in range(200)], **BATCHING)
        topic.write(old, [(f"k{n}", "v2" if n % 2 else "") for n in range(0, 200, 3)], **BATCHING)
        compact_and_free(source, topic)
        assert operator.backup()["size"]["messages"] == len(topic.live())

        topic.write(old, [("k1", "v3"), ("k2", "")])
        assert operator.backup()["added"]["messages"] == 2
        compact_and_free(source, topic)
        topic.write(old, [("k4", "v4"), ("k5", "")])
        seen = consume(old, topic, 5)
        operator.backup()
        operator.do("verify")

        Operator([target], operator.place).restore()
        assert topic.read(new) == topic.read(old)
        topic.assert_current(new)
        topic.assert_lookups(target, ["k1", "k2", "k4", "k5", "k6", "k7"])
        keys = [key for key, _ in topic.read(old)]
        assert seen + consume(new, topic, len(keys) - 5) == keys
        until("the subscription has no backlog", lambda: backlog(target, topic) == 0)
        check_truncation(source, spare, operator, topic)


if __name__ == "__main__":
    main()
