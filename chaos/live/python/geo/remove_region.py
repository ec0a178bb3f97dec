"""`geo remove-region` retires a running region and a lost one, under `sync`, and the automatic failover goes on."""

import json
import sys

from geo.auto_failover import await_takeover, refuses
from geo.kinds import NAMESPACE, TOPICS, kafka, publish, read_all
from geo.links import Network, Site
from geo.witness import Witness, add_witness, await_eligible, protect, record, serves
from kafka.kafka_clients import take, values
from region import until

POLICIES = f"/admin/v2/namespaces/{NAMESPACE}"
SHARED = "public/shared"


def consume_and_commit(site: Site, count: int) -> list[bytes]:
    with kafka(site).consumer("app") as consumer:
        consumer.subscribe(["events"])
        records = take(consumer, count)
        consumer.commit(records[-1], asynchronous=False)
    return [one.value() for one in records]


def assert_forgotten(removed: str, sites: list[Site]) -> None:
    names = sorted(site.name for site in sites)
    for site in sites:
        assert site.http("GET", "/admin/v2/clusters") == names
        assert site.http("GET", "/admin/v2/tenants/public")["allowedClusters"] == names
        assert site.http("GET", f"{POLICIES}/replication") == names
        assert removed not in site.http("GET", f"{TOPICS}/ledger/replication?applied=true")
    assert "nothing to remove" in sites[0].must("geo", "remove-region", removed)


def refuses_to_lose_messages(east: Site, west: Site) -> None:
    """East accepts a message of a multi-writer namespace while it is cut off."""
    east.http("PUT", f"/admin/v2/namespaces/{SHARED}", {"replication_clusters": ["east", "west"]})
    until("west has the namespace", lambda: west.ask("GET", f"/admin/v2/namespaces/{SHARED}")[0] == 200)
    east.is_cut = True
    east.http("POST", f"/topics/persistent/{SHARED}/t", {"messages": [{"payload": "only in east"}]})
    refuses(west, f"region west lacks 1 message of {SHARED}", "remove-region", "east")
    east.is_cut = False
    until("it has arrived", lambda: west.cli("geo", "remove-region", "east", "--dry-run")[0] == 0, 60)


def retire_the_writer_of_the_record(east: Site, west: Site, north: Site) -> None:
    refuses(west, "geo switchover", "remove-region", "east")
    until("west is the primary", lambda: east.cli("geo", "switchover", "--namespace", NAMESPACE, "--to", "west")[0] == 0)
    refuses_to_lose_messages(east, west)
    assert "east" in record(west)["auto_failover"]["voters"], "neither a refusal nor a dry run changes anything"

    # The command may be sent to the region that it removes.
    said = east.must("geo", "remove-region", "east")
    assert "continues with the voters north, west, witness" in said and "lowered to sync (1)" in said, said
    assert "If this command is interrupted, it stays paused" in said, said
    assert_forgotten("east", [west, north])
    assert not serves(east)
    east.kill()
    await_eligible(west, north)


def remove_a_lost_region(north: Site) -> None:
    # The standard error follows, with the notice of the pause.
    report = json.loads(north.must("geo", "remove-region", "west", "-o", "json").splitlines()[0])
    assert report["failovers"] == {NAMESPACE: {"effect": "noStandby"}}, report
    assert report["loweredDurability"][NAMESPACE] == {"mode": "async"} and not report["losses"]["isComplete"], report
    assert_forgotten("west", [north])
    assert record(north)["auto_failover"]["state"] == "paused"


def main(folder: str) -> None:
    network, witness = Network(), Witness(folder)
    names = enumerate(("east", "west", "north"), 1)
    east, west, north = (network.join(Site(folder, name, number)) for number, name in names)
    add_witness(network, witness)
    protect(east, "--auto-failover", "3s", standbys="west,north")
    east.must("admin", "namespaces", "set-retention", NAMESPACE, "--time", "-1", "--size", "-1")
    east.must("admin", "namespaces", "set-geo-durability", NAMESPACE, "--mode", "sync", "--regions", "2")
    publish(east, "ledger", ["east"])
    east.http("POST", f"{TOPICS}/ledger/replication?isGlobal=true", ["east", "west", "north"])
    kafka(east).create("events")
    kafka(east).send("events", values(10))
    before = consume_and_commit(east, 4)

    retire_the_writer_of_the_record(east, west, north)
    publish(west, "ledger", ["west"])
    west.kill()
    await_takeover(west, north, False)
    refuses(north, "--skip-unreachable", "remove-region", "south")
    remove_a_lost_region(north)

    publish(north, "ledger", ["north"])
    assert (got := read_all(north, "ledger")) == ["east", "west", "north"], got
    after = consume_and_commit(north, 6)
    assert before + after == [one.value() for one in kafka(north).read("events")], (before, after)

    south = network.join(Site(folder, "south", 4), among=[north])
    north.must("geo", "add-witness", "--url", witness.url)
    protect(north, "--auto-failover", "3s", standbys="south")
    await_eligible(north, south)
    for voter in (north, south, witness):
        voter.kill()


if __name__ == "__main__":
    main(sys.argv[1])
