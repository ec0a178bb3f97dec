"""A region of exact copies rejoins under its name: on empty disks as the primary and as a standby, and on old ones.

Usage: rebuilt_region.py DIRECTORY [NODES]
"""

import shutil
import sys
from pathlib import Path

from geo.auto_failover import await_takeover
from geo.emptied_region import EMPTIED, restart_on_empty_disks
from geo.kinds import NAMESPACE, kafka, publish, read_all
from geo.links import Network, Site
from geo.witness import Witness, await_eligible, protect, record, regions_with_witness, serves
from kafka.kafka_clients import values
from region import until

# Of a tenant that an empty region does not create, and without an automatic failover.
MANUAL = "acme/manual"
JOBS = f"persistent/{MANUAL}/jobs"
REBUILD_S = 90


def protect_both(primary: Site, standby: Site) -> None:
    protect(primary, "--auto-failover", "3s")
    primary.must("admin", "namespaces", "set-retention", NAMESPACE, "--time", "-1", "--size", "-1")

    primary.http("PUT", "/admin/v2/tenants/acme", {"adminRoles": ["boss"], "allowedClusters": [primary.name]})
    primary.http("PUT", f"/admin/v2/namespaces/{MANUAL}", {})
    primary.must("geo", "protect", "--namespace", MANUAL, "--primary", primary.name, "--standby", standby.name)
    primary.http("PUT", f"/admin/v2/{JOBS}/subscription/app")
    primary.http("POST", f"/topics/{JOBS}", {"messages": [{"payload": "job"}]})
    until("the standby has the backlog", lambda: backlog(standby) == 1)


def backlog(site: Site) -> int | None:
    status, stats = site.ask("GET", f"/admin/v2/{JOBS}/stats")
    return stats["subscriptions"].get("app", {}).get("msgBacklog") if status == 200 else None


def offsets(site: Site) -> list[tuple[int, bytes]]:
    return [(one.offset(), one.value()) for one in kafka(site).read("events")]


def await_copy(primary: Site) -> None:
    def is_copied() -> bool:
        status = primary.http("GET", f"/admin/v2/meridian/geo/drain/{NAMESPACE}")
        return not status["untold"] and not any(lag["messages"] for lag in status["behind"].values())

    until("the standby has everything", is_copied)


def register(network: Network, emptied: Site, peer: Site, witness: Witness) -> None:
    """All that the operator does."""
    network.divert(emptied, peer, "PUT")
    # That is refused until the region has the newest primary records.
    until("the witness is added", lambda: emptied.cli("geo", "add-witness", "--url", witness.url)[0] == 0, REBUILD_S)


def await_rebuild(rebuilt: Site, primary: Site) -> None:
    until(f"{rebuilt.name} has copied everything", lambda: rebuilt.http("GET", EMPTIED) == [], REBUILD_S)
    await_eligible(primary, rebuilt)
    assert backlog(rebuilt) == 1 and rebuilt.http("GET", "/admin/v2/tenants/acme")["adminRoles"] == ["boss"]


def assert_takeover(primary: Site, standby: Site) -> None:
    """The standby is elected, which needs its own vote, and has the same offsets."""
    before = offsets(primary)
    await_copy(primary)
    primary.kill()
    await_takeover(primary, standby, False)
    assert offsets(standby) == before
    primary.start()
    await_eligible(standby, primary)


def restore_the_primary(primary: Site, standby: Site) -> None:
    folders = [next(Path(node.folder).rglob("format.json")).parent for node in primary.nodes]
    # Otherwise the standby could be elected while the disks are copied.
    primary.must("geo", "pause-failover", "--namespace", NAMESPACE)
    primary.kill()
    for folder in folders:
        shutil.copytree(folder, f"{folder}.old")
    primary.start()
    until("the primary serves again", lambda: serves(primary))
    primary.must("geo", "resume-failover", "--namespace", NAMESPACE)
    publish(primary, "ledger", ["after the snapshot"])
    await_eligible(primary, standby)
    await_copy(primary)

    primary.kill()
    for folder in folders:
        shutil.rmtree(folder)
        Path(f"{folder}.old").rename(folder)
    primary.start()
    until("the standby serves", lambda: serves(standby), REBUILD_S)
    await_rebuild(primary, standby)


def main(folder: str, nodes: int = 1) -> None:
    network, east, west, witness = regions_with_witness(folder, nodes)
    protect_both(east, west)
    kafka(east).create("events")
    kafka(east).send("events", values(10))
    publish(east, "ledger", ["first"])
    await_eligible(east, west)
    await_copy(east)

    restart_on_empty_disks(east)
    register(network, east, west, witness)
    until("west serves", lambda: serves(west), REBUILD_S)
    assert not serves(east) and backlog(west) == 1
    west.must("geo", "failover", "--namespace", MANUAL, "--to", "west", "--accept-loss")
    publish(west, "ledger", ["second"])
    await_rebuild(east, west)
    assert_takeover(west, east)

    kafka(east).send("events", values(10))
    east.must("geo", "switchover", "--namespace", MANUAL, "--to", "east")
    restart_on_empty_disks(west)
    register(network, west, east, witness)
    await_rebuild(west, east)
    assert_takeover(east, west)

    restore_the_primary(west, east)
    assert_takeover(east, west)
    assert record(west)["home"] == "west"
    assert (got := read_all(west, "ledger")) == ["first", "second", "after the snapshot"], got
    for voter in (east, west, witness):
        voter.kill()


if __name__ == "__main__":
    main(sys.argv[1], *map(int, sys.argv[2:]))
