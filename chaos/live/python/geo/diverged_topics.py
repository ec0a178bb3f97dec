"""Topics that differ between two regions: `geo status`, `geo verify` and planned moves report them until they are repaired."""

import sys

from region import Region, drain, joined, run, until

NAMESPACE = "acme/orders"
ADMIN = f"/admin/v2/persistent/{NAMESPACE}"


def topic(name: str) -> str:
    return f"persistent://{NAMESPACE}/{name}"


def geo(region: Region, *words: str) -> tuple[int, str]:
    code, out, err = run("geo", *words, "--admin-url", f"http://127.0.0.1:{region.ports['http']}")
    return code, out + err


def publish(region: Region, name: str, count: int) -> None:
    client = region.client()
    producer = client.create_producer(topic(name))
    for number in range(count):
        producer.send(f"{region.name}-{number}".encode())
    client.close()


def read(region: Region, name: str, count: int) -> int:
    client = region.client()
    messages = drain(client, topic(name), count, 30)
    client.close()
    return len(messages)


def expect_reported(region: Region, to: str, text: str) -> None:
    until(f"status reports: {text}", lambda: text in geo(region, "status")[1])
    code, said = geo(region, "status")
    assert code == 1 and "no replicated message would be lost" not in said, (code, said)
    for command in ("switchover", "set-primary"):
        code, said = geo(region, command, "--namespace", NAMESPACE, "--to", to)
        assert code == 1 and text in said, (command, code, said)


def expect_healthy(*regions: Region) -> None:
    until("every region reports a healthy status", lambda: all(geo(region, "status")[0] == 0 for region in regions))


def partitioning(east: Region, west: Region) -> None:
    west.stop()
    east.http("PUT", f"{ADMIN}/mixed/partitions", 2)
    publish(east, "mixed", 4)
    east.stop()
    west.start()
    publish(west, "mixed", 3)
    east.start()
    text = "partitioned in region east and non-partitioned in region west"
    expect_reported(east, "west", text)
    code, said = geo(east, "verify")
    assert code == 1 and text in said and topic("other") in said, (code, said)
    assert read(west, "mixed", 3) == 3
    west.http("DELETE", f"{ADMIN}/mixed?force=true")
    expect_healthy(east, west)
    assert read(west, "mixed", 4) == 4


def termination(east: Region, west: Region) -> None:
    east.http("POST", f"{ADMIN}/other/terminate")
    expect_reported(east, "west", "terminated in region east")
    west.http("POST", f"{ADMIN}/other/terminate")
    expect_healthy(east, west)


def topic_policy(east: Region, west: Region) -> None:
    """The namespace is local in each region, and one topic is replicated."""
    for region in (east, west):
        region.http("PUT", "/admin/v2/namespaces/acme/local", {"replication_clusters": [region.name]})
        for name in ("shared", "private"):
            region.http("PUT", f"/admin/v2/persistent/acme/local/{name}")
        region.http("POST", "/admin/v2/persistent/acme/local/shared/replication", ["east", "west"])
    code, said = geo(east, "verify", "--namespace", "acme/local")
    assert code == 0 and "local/shared" in said and "local/private" not in said, (code, said)


def unloaded(east: Region, west: Region) -> None:
    west.stop()
    publish(east, "idle", 5)
    east.http("PUT", f"{ADMIN}/idle/unload")
    code, said = geo(east, "status", "--topic", topic("idle"))
    assert "5 messages" in said or (code == 1 and "not loaded" in said), (code, said)
    until("the topic is loaded and counted", lambda: "5 messages" in geo(east, "status", "--topic", topic("idle"))[1])


def main(folder: str) -> None:
    east, west = joined(folder).values()
    try:
        forever = {"retentionTimeInMinutes": -1, "retentionSizeInMB": -1}
        for region in (east, west):
            region.http("POST", f"/admin/v2/namespaces/{NAMESPACE}/retention", forever)
        publish(east, "other", 1)
        expect_healthy(east, west)
        for scenario in (partitioning, termination, topic_policy, unloaded):
            scenario(east, west)
    finally:
        east.kill()
        west.kill()


if __name__ == "__main__":
    main(sys.argv[1])
