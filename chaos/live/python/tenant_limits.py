"""Limits that need more than one server, or time, to be seen: producers counted over three nodes, a rate over two regions, how
far a backlog passes its quota, and a storm of topic names. Prints what it measured; `--names` says how large the storm is."""

import json
import os
import sys
import time

import pulsar
from cluster import Cluster
from region import Region, joined, run, until
from teams import flood

FLOODING = {"batching_enabled": False, "send_timeout_millis": 0, "max_pending_messages": 10_000}


def admin(region, line):
    ended, out, error = run("admin", *line.split(), "--admin-url", f"http://127.0.0.1:{region.ports['http']}")
    assert ended == 0, (line, out, error)


def used(region):
    return region.http("GET", "/admin/v2/tenants/acme/throttling")["quotas"][0]["used"]


def count_producers(folder):
    cluster = Cluster(folder)
    try:
        admin(cluster.nodes[0], "tenants create acme --quota producers=2")
        admin(cluster.nodes[0], "namespaces create acme/default")
        topics = {cluster.owner(topic).index: topic for topic in (f"persistent://acme/default/t{n}" for n in range(24))}
        client = cluster.client(operation_timeout_seconds=3)
        producers = [client.create_producer(topics[index]) for index in (0, 1)]
        until("the third node has heard", lambda: used(cluster.nodes[2]) == 2)
        with cluster.nodes[2].raw().log_in() as third:
            third.send("producer", topic=topics[2], producer_id=1, request_id=1)
            assert "has 2 producers open, its limit maxProducers is 2" in str(third.wait_for("error"))
        producers[0].close()
        until("the third node has heard of the close", lambda: used(cluster.nodes[2]) == 1)
        client.create_producer(topics[2]).send(b"x")
        client.close()
    finally:
        cluster.stop()


def share_rate(folder, rate=200, measured_s=4):
    regions = list(joined(folder).values())
    try:
        clients = [region.client() for region in regions]
        for region in regions:
            admin(region, f"tenants update acme --quota publish-messages={rate},regions=all")
            admin(region, f"namespaces create acme/{region.name}")
        topics = [f"acme/{region.name}/t" for region in regions]
        receipts = flood(
            [client.create_producer(topic, **FLOODING) for client, topic in zip(clients, topics, strict=True)], 8_000
        )

        def lately():
            now = time.monotonic()
            return (
                sum(at > now - measured_s for at in receipts) / measured_s if receipts and receipts[0] < now - measured_s else 0
            )

        # Each by itself would allow the whole rate.
        until("both together keep the rate", lambda: 0.9 * rate < lately() < 1.1 * rate)
        until("each counts the other", lambda: all(0.9 * rate < used(region) < 1.1 * rate for region in regions))
        return {"quota": rate, "bothRegions": lately()}
    finally:
        for region in regions:
            region.kill()


def pass_backlog(region, limit=200_000, rate=1_000, size=200):
    admin(region, "namespaces create public/bounded")
    admin(region, f"namespaces set-backlog-quota public/bounded --limit {limit} --policy producer_exception")
    client, topic = region.client(), "persistent://public/bounded/t"
    client.subscribe(topic, "s").close()
    producer, begin, results = client.create_producer(topic, batching_enabled=False), time.monotonic(), []
    for sent in range(20 * rate):
        if any(result != pulsar.Result.Ok for result in results[-10:]) or not producer.is_connected():
            break
        time.sleep(max(0, begin + sent / rate - time.monotonic()))
        producer.send_async(b"x" * size, lambda result, _: results.append(result))
    stats = region.stats(topic)
    each = stats["backlogSize"] / stats["subscriptions"]["s"]["msgBacklog"]
    seconds = (stats["backlogSize"] - limit) / each / rate
    assert 0 <= seconds <= 1, (seconds, stats)
    return round(seconds, 3)


def storm_of_names(region, names, at_once=1_000):
    admin(region, "tenants create acme --quota topics=100")
    admin(region, "namespaces create acme/default")
    before, begin, made = region.memory(), time.monotonic(), 0
    with region.raw(seconds=60).log_in() as connection:
        for first in range(0, names, at_once):
            for number in range(first, first + at_once):
                connection.send("producer", topic=f"acme/default/t{number}", producer_id=number, request_id=number)
            made += sum(connection.receive()[0] == "producer_success" for _ in range(at_once))
    assert made == used(region) == 100, made
    return {"names": names, "seconds": round(time.monotonic() - begin, 1), "memory": [before, region.memory()]}


def main(folder, names):
    for name in ("nodes", "regions", "one"):
        os.makedirs(f"{folder}/{name}")
    count_producers(f"{folder}/nodes")
    figures = {"rate": share_rate(f"{folder}/regions")}
    region = Region(f"{folder}/one")
    try:
        figures |= {"storm": storm_of_names(region, names), "backlogOvershootSeconds": pass_backlog(region)}
    finally:
        region.kill()
    print(json.dumps(figures), flush=True)


if __name__ == "__main__":
    main(sys.argv[1], int(sys.argv[3]) if sys.argv[2:3] == ["--names"] else 5_000)
    os._exit(0)
