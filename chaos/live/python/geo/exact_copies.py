"""Standbys that are exact copies: a failover under an exactly-once pipeline, the return of the lost region, and a failback.

Usage: exact_copies.py DIRECTORY [NODES]
"""

import json
import sys

from geo import late_messages
from geo.kinds import NAMESPACE, TIMEOUT, kafka, meter
from geo.links import Network, Site
from geo.whole_transactions import INPUTS, OUTPUTS, KafkaPipeline, kafka_results
from geo.witness import protect
from kafka.kafka_clients import values
from region import until
from services.fixtures import amqp_channel


def set_up_clients(site: Site) -> None:
    for topic, partitions in [("events", 1), ("orders", 2), *((topic, 1) for topic in OUTPUTS)]:
        kafka(site).create(topic, partitions)
    kafka(site).send("orders", [order | {"partition": index % 2} for index, order in enumerate(values(INPUTS))])
    amqp_channel(site.node).queue_declare("billing", durable=True)
    with meter(site) as client:
        client.subscribe("commands")
    late_messages.publish(site, 0)

    def is_copied() -> bool:
        status = site.http("GET", f"/admin/v2/meridian/geo/drain/{NAMESPACE}")
        return not status["untold"] and not status["behind"]["west"]["messages"]

    until("west has everything", is_copied)


def lose_primary(east: Site, west: Site) -> list[int]:
    """Returns the inputs whose results east has committed. West lacks some of them, and one message of each protocol."""
    pipeline = KafkaPipeline(east)
    groups = f"/admin/v2/kafka/{NAMESPACE}/groups/billing"
    until("west has offsets", lambda: len(west.ask("GET", groups)[1].get("partitions", [])) == 2)
    east.is_cut = True
    copied = len(pipeline.committed)
    until("east commits more", lambda: len(pipeline.committed) > copied + 10)
    late_messages.publish(east, 1)
    east.kill()
    pipeline.is_stopped = True
    west.must("geo", "failover", "--namespace", NAMESPACE, "--to", "west", "--accept-loss")
    return pipeline.committed


def assert_each_result_once(site: Site, *topics: str) -> None:
    for topic in topics:
        counts, late = kafka_results(site, topic)
        wrong = {number: counts[number] for number in range(INPUTS) if counts[number] != 1}
        assert not wrong and not late, (topic, wrong, late)


def held(site: Site) -> dict[str, dict[str, int]]:
    """For each topic, the number of held messages by reason."""
    topics = json.loads(site.must("geo", "late", "list", "--namespace", NAMESPACE, "-o", "json"))["topics"]
    count = {one["topic"]: {reason: kind["messages"] for reason, kind in one["held"].items()} for one in topics}
    return {topic.rsplit("/", 1)[1].removesuffix("-partition-0"): reasons for topic, reasons in count.items() if reasons}


def offsets(site: Site, topic: str) -> list[tuple[int, bytes]]:
    return [(one.offset(), one.value()) for one in kafka(site).read(topic)]


def main(folder: str, nodes: int = 1) -> None:
    network = Network(delay_s=0.02)
    east, west = (network.join(Site(folder, name, number, nodes)) for number, name in enumerate(("east", "west"), 1))
    east.must("admin", "namespaces", "set-retention", NAMESPACE, "--time", "-1", "--size", "-1")
    protect(east)
    set_up_clients(east)

    lost = lose_primary(east, west)
    late_messages.publish(west, 2)
    again = KafkaPipeline(west)
    for thread in again.threads:
        thread.join()
    assert_each_result_once(west, *OUTPUTS)
    repeated = set(lost) & set(again.committed)
    assert repeated and len(again.committed) < INPUTS, "some transactions have crossed, and some have not"

    east.is_cut = False
    east.start()
    until("east holds the repeated results", lambda: held(west).keys() == set(OUTPUTS), 3 * TIMEOUT)
    assert all(reasons["input"] >= len(repeated) for reasons in held(west).values()), held(west)
    until(
        "the metrics show them",
        lambda: any("meridian_late_messages_held{" in node.ask("GET", "/metrics")[1] for node in east.nodes),
    )
    for protocol, found in late_messages.marks(west, 3).items():
        assert found == {0: None, 1: "east", 2: None}, (protocol, found)
    assert_each_result_once(west, *OUTPUTS)

    west.must("geo", "late", "publish", "--topic", f"{NAMESPACE}/debits", "--reason", "input")
    assert kafka_results(west, "debits")[1] >= repeated
    west.must("geo", "late", "drop", "--namespace", NAMESPACE)
    assert held(west) == {}
    assert_each_result_once(west, "credits")

    before = [offsets(west, topic) for topic in ("events", *OUTPUTS)]
    west.must("geo", "failback", "--namespace", NAMESPACE, "--to", "east")
    assert [offsets(east, topic) for topic in ("events", *OUTPUTS)] == before
    print(f"passed; {len(repeated)} of {len(lost)} inputs were processed again")


if __name__ == "__main__":
    main(sys.argv[1], *map(int, sys.argv[2:]))
