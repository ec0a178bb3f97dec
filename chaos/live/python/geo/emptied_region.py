"""A region that restarts on empty disks with its certificates is no second primary, and serves nothing of its own."""

import shutil
import sys
from pathlib import Path

from geo.auto_failover import await_takeover, produce, refuses
from geo.kinds import NAMESPACE, kafka, publish, read_all
from geo.links import Network, Site
from geo.witness import await_eligible, protect, regions_with_witness, serves
from kafka.kafka_clients import Clients
from region import until

EMPTIED = "/admin/v2/meridian/geo/emptied"
# Protected without an automatic failover.
MANUAL = "public/manual"
JOBS = f"persistent/{MANUAL}/jobs"


def restart_on_empty_disks(site: Site) -> None:
    site.kill()
    start_on_empty_disks(site)


def start_on_empty_disks(site: Site) -> None:
    for node in site.nodes:
        data = next(Path(node.folder).rglob("format.json")).parent
        for path in set(data.iterdir()) - {data / "identity"}:
            if path.is_dir():
                shutil.rmtree(path)
            else:
                path.unlink()
    site.start()


def assert_no_receipt(site: Site) -> None:
    assert site.http("GET", EMPTIED) == [NAMESPACE, MANUAL] and not serves(site)
    code, said = site.cli("doctor", "--running")
    assert code != 0 and "started on old or empty disks" in said, (code, said)
    status, answer = site.ask("POST", f"/topics/persistent/{NAMESPACE}/ledger", {"messages": [{"payload": "lost"}]})
    assert status >= 500 and "geo start-fresh" in str(answer), (status, answer)


def clients_of_both_regions_find_the_primary(emptied: Site, primary: Site) -> None:
    both = Clients(emptied.node.ports["kafka"], primary.node.ports["kafka"], settings={"log_level": 2})
    for number in range(8):
        produce(both.producer(), str(number))
    assert len(kafka(primary).read("events")) == 8


def rejoin(network: Network, emptied: Site, primary: Site) -> None:
    """The operator registers the primary again. The namespace that has no other primary yet stays marked."""
    network.divert(emptied, primary, "PUT")
    until("it has copied the elected primary", lambda: emptied.http("GET", EMPTIED) == [MANUAL], 90)
    refuses(emptied, "has its data", "start-fresh", "--accept-loss")


def protect_with_a_backlog(primary: Site, standby: Site) -> None:
    primary.http("PUT", f"/admin/v2/namespaces/{MANUAL}", {})
    primary.must("geo", "protect", "--namespace", MANUAL, "--primary", primary.name, "--standby", standby.name)
    primary.http("PUT", f"/admin/v2/{JOBS}/subscription/app")
    primary.http("POST", f"/topics/{JOBS}", {"messages": [{"payload": "job"}]})
    until("the standby has it", lambda: standby.ask("GET", f"/admin/v2/{JOBS}/subscriptions") == (200, ["app"]))
    until("the standby has its backlog", lambda: backlog(standby) == 1)


def backlog(site: Site) -> int:
    return site.http("GET", f"/admin/v2/{JOBS}/stats")["subscriptions"]["app"]["msgBacklog"]


def fail_over_by_hand(emptied: Site, standby: Site) -> None:
    """The emptied region has its record back, which names it as the primary."""
    path = f"/admin/v2/meridian/geo/homes/{MANUAL}"
    until("it has the record", lambda: emptied.ask("GET", path)[0] == 200 and emptied.http("GET", path)["home"])
    assert emptied.http("GET", path)["home"] == emptied.name
    status, answer = emptied.ask("POST", f"/topics/{JOBS}", {"messages": [{"payload": "lost"}]})
    assert status >= 500 and "empty disks" in str(answer), (status, answer)
    code, said = emptied.cli("geo", "status", "--namespace", MANUAL)
    assert code == 1 and "geo failover --to STANDBY --accept-loss" in said, (code, said)
    refuses(standby, "geo switchover", "remove-region", emptied.name)
    standby.must("geo", "failover", "--namespace", MANUAL, "--to", standby.name, "--accept-loss")
    assert backlog(standby) == 1


def main(folder: str, nodes: int = 1) -> None:
    network, east, west, witness = regions_with_witness(folder, nodes)
    protect(east, "--auto-failover", "5s")
    east.must("admin", "namespaces", "set-retention", NAMESPACE, "--time", "-1", "--size", "-1")
    east.must("admin", "namespaces", "set-geo-durability", NAMESPACE, "--mode", "sync", "--regions", "1")
    kafka(east).create("events")
    publish(east, "ledger", ["before"])
    protect_with_a_backlog(east, west)
    await_eligible(east, west)

    # East is back before the election, and the second loss must not erase what it has noted.
    for _ in range(2):
        restart_on_empty_disks(east)
        assert_no_receipt(east)
    await_takeover(east, west, True)
    clients_of_both_regions_find_the_primary(east, west)
    east.http("PUT", "/admin/v2/namespaces/public/other", {})
    east.http("POST", "/topics/persistent/public/other/t", {"messages": [{"payload": "never protected"}]})

    rejoin(network, east, west)
    fail_over_by_hand(east, west)
    publish(west, "ledger", ["after"])
    assert (got := read_all(west, "ledger")) == ["before", "after"], got
    west.must("geo", "remove-region", "east")

    # Now the operator reuses east on its own.
    restart_on_empty_disks(east)
    refuses(east, "--accept-loss", "start-fresh")
    assert_no_receipt(east)
    east.must("geo", "start-fresh", "--accept-loss")
    publish(east, "ledger", ["fresh"])
    lists = list(Path(folder).rglob("protected-namespaces.json"))
    until("the list is empty", lambda: all(NAMESPACE not in path.read_text() for path in lists if "east" in str(path)))
    restart_on_empty_disks(east)
    publish(east, "ledger", ["without peers"])
    for voter in (east, west, witness):
        voter.kill()


if __name__ == "__main__":
    main(sys.argv[1], *map(int, sys.argv[2:]))
