"""After generated histories, clients and the admin API observe the same in the original region and in a restored one.

No history reads a backup. `MERIDIAN_BACKUP_SEEDS=100:200` runs other seeds.
"""

import os
import sys
import time
import traceback

import pulsar
from backup.kafka_history import KafkaHistory
from backup.point_in_time import CHECKS
from backup.policy_history import PolicyHistory
from backup.pulsar_history import PulsarHistory, trim
from backups import Operator, furnish, path
from kafka.kafka_clients import Clients, KafkaServer, run_checks
from region import until

FOLDER = sys.argv[1]
SEEDS = range(*map(int, os.environ.get("MERIDIAN_BACKUP_SEEDS", "0:8").split(":")))


def check_restore(histories, source, target, *flags):
    """Each side is a region and its clients."""
    for history in histories:
        history.generate(*source)
    Operator([source[0]], f"{FOLDER}/backups").backup()
    Operator([target[0]], f"{FOLDER}/backups").restore(*flags)
    failed = []
    for history in histories:
        try:
            history.compare(source, target)
        except AssertionError, pulsar.PulsarException:
            failed.append(history.name)
            print(history.name, *history.steps, traceback.format_exc(), sep="\n  ")
    assert not failed, failed


def with_pulsar(region):
    return region, region.client()


def pulsar_topics(source, target):
    furnish(source, "acme/orders")
    check_restore(
        [PulsarHistory(seed, "acme/orders") for seed in SEEDS], with_pulsar(source), with_pulsar(target), "--tenant", "acme"
    )


def kafka_topics(source, target):
    sides = [(region, Clients(region.ports["kafka"])) for region in (source, target)]
    check_restore([KafkaHistory(seed) for seed in SEEDS[: len(SEEDS) // 2 + 1]], *sides, "--tenant", "public")


def policies(source, target):
    source.http("PUT", "/admin/v2/resourcegroups/gold", {"publishRateInMsgs": 1_000_000})
    histories = [PolicyHistory(seed) for seed in SEEDS[: len(SEEDS) // 6 + 1]]
    only = [word for history in histories for word in ("--only", history.name)]
    check_restore(histories, with_pulsar(source), with_pulsar(target), *only)


def changed_delays(source, target):
    """The first message is cancelled, and each of the others gets a new time."""
    furnish(source, "later/jobs")
    admin, hour_ms = path("later/jobs/t"), (int(time.time()) + 3600) * 1000
    source.http("PUT", f"{admin}/subscription/s")
    client = source.client()
    producer = client.create_producer("later/jobs/t")
    ids = [producer.send(payload, deliver_at=hour_ms) for payload in (b"cancelled", b"postponed", b"advanced")]
    cancelled, postponed, advanced = (f"{admin}/delayedMessages/{one.ledger_id()}:{one.entry_id()}" for one in ids)
    source.http("DELETE", cancelled)
    source.http("PUT", postponed, {"deliverAt": hour_ms + 1000})
    source.http("PUT", advanced, {"deliverAt": 1})
    trim(source, admin)
    Operator([source], f"{FOLDER}/backups").backup()
    Operator([target], f"{FOLDER}/backups").restore("--tenant", "later")
    assert [one["deliverAt"] for one in target.http("GET", f"{admin}/delayedMessages")["messages"]] == [hour_ms + 1000]
    client = target.client()
    consumer = client.subscribe("later/jobs/t", "s", consumer_type=pulsar.ConsumerType.Shared)
    assert consumer.receive(30_000).data() == b"advanced"
    until(
        "the cancelled message is acknowledged",
        lambda: target.stats("persistent://later/jobs/t")["subscriptions"]["s"]["msgBacklog"] == 2,
    )


def times_and_sequence_ids(source, target):
    """Deduplication knows a producer whose messages are trimmed, and a seek finds a message by its publish time."""
    furnish(source, "once/jobs")
    source.http("POST", "/admin/v2/namespaces/once/jobs/deduplication", True)
    client, admin = source.client(), path("once/jobs/t")
    client.create_producer("once/jobs/t", producer_name="gone").send(b"trimmed", sequence_id=4)
    source.http("DELETE", f"{admin}/truncate")
    source.http("PUT", f"{admin}/subscription/s")
    producer = client.create_producer("once/jobs/t")
    producer.send(b"before")
    between_ms = int(time.time() * 1000) + 1
    until("the clock has advanced", lambda: time.time() * 1000 > between_ms + 1)
    producer.send(b"after")
    Operator([source], f"{FOLDER}/backups").backup()
    Operator([target], f"{FOLDER}/backups").restore("--tenant", "once")
    target.http("PUT", f"{admin}/unload")
    client = target.client()
    assert client.create_producer("once/jobs/t", producer_name="gone").last_sequence_id() == 4
    target.http("POST", f"{admin}/subscription/s/resetcursor/{between_ms}")
    assert client.subscribe("once/jobs/t", "s").receive(30_000).data() == b"after"


if __name__ == "__main__":
    os.environ["MERIDIAN_TOPICS__LEDGER_MAX_ENTRIES"] = "4"
    servers = [KafkaServer(f"{FOLDER}/{name}") for name in ("source", "target")]
    run_checks([pulsar_topics, kafka_topics, changed_delays, times_and_sequence_ids, policies, *CHECKS], servers, *servers)
