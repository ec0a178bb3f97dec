"""`geo connect` joins two regions, refuses conflicts without a change, and reconnects a region that has lost its disks."""

import json
import os
import shutil
import sys
from contextlib import ExitStack
from pathlib import Path

from geo.auto_failover import await_takeover
from geo.emptied_region import start_on_empty_disks
from geo.kinds import publish, read_all
from geo.links import Site
from geo.witness import Witness, await_eligible, protect
from region import Region, free_ports, run, until

CLUSTERS = "/admin/v2/clusters"


def url(node: Region) -> str:
    return f"http://127.0.0.1:{node.ports['http']}"


def connect(own: Region, peer: Region, *flags: str) -> tuple[int, str, str]:
    return run("geo", "connect", "--admin-url", url(own), "--peer-admin-url", url(peer), *flags)


def must_connect(own: Region, peer: Region, *flags: str) -> str:
    code, out, error = connect(own, peer, *flags)
    assert code == 0, (code, out, error)
    return out


def records(node: Region) -> dict[str, dict]:
    return {name: node.http("GET", f"{CLUSTERS}/{name}") for name in node.http("GET", CLUSTERS)}


def assert_refused(own: Region, peer: Region, expected: str) -> None:
    before = [records(own), records(peer)]
    code, _, error = connect(own, peer)
    assert code == 1 and expected in error and "what to do" in error, (code, error)
    assert [records(own), records(peer)] == before


def assert_newcomer_refused(folder: Path, own: Region, name: str, number: int, expected: str, *flags: str) -> None:
    newcomer = Region(folder / "newcomer", name, "--region-number", str(number), *flags)
    try:
        assert_refused(own, newcomer, expected)
        assert_refused(newcomer, own, expected)
    finally:
        newcomer.kill()
    shutil.rmtree(folder / "newcomer")


def joins_and_repeats(east: Region, west: Region) -> None:
    said = must_connect(east, west).splitlines()
    assert said == [
        f"registered region west in region east, at quic://127.0.0.1:{west.ports['quic']}",
        f"registered region east in region west, at quic://127.0.0.1:{east.ports['quic']}",
        "regions east and west are connected",
    ], said
    assert records(east) == records(west)
    assert json.loads(must_connect(west, east, "-o", "json")) == {"regions": ["west", "east"], "changes": []}


def replaces_a_wrong_address(east: Region, west: Region) -> None:
    [former] = free_ports(1)
    east.http("POST", f"{CLUSTERS}/west", records(east)["west"] | {"replicatorUrl": f"quic://127.0.0.1:{former}"})
    change = (
        f"replicatorUrl of region west in region east from quic://127.0.0.1:{former} to quic://127.0.0.1:{west.ports['quic']}"
    )
    assert must_connect(east, west) == f"changed {change}\nregions east and west are connected\n"


def refuses_conflicts(folder: Path, east: Region, witness: Witness) -> None:
    assert_refused(east, east, "both lead to region east")
    assert_refused(east, witness, "geo add-witness")
    for name, number, expected, *flags in (
        ("east", 5, "both regions are named east"),
        ("north", 1, "has number 1"),
        ("north", 2, "knows as that of west"),
        ("north", 9, "knows as that of witness"),
        ("witness", 5, "has a witness named witness"),
        ("west", 5, "has registered it as 2"),
        ("west", 2, "another certificate authority"),
        ("north", 5, "wildcard address 0.0.0.0", "--advertised", "0.0.0.0"),
        ("north", 5, "east advertises the loopback address", "--advertised", "north.invalid"),
    ):
        assert_newcomer_refused(folder, east, name, number, expected, *flags)


def reconnects_an_emptied_region(east: Site, west: Site) -> None:
    """The operator repeats neither `add-witness` nor `protect`."""
    protect(east, "--auto-failover", "5s", "--max-loss", "0")
    east.must("admin", "namespaces", "set-retention", "public/default", "--time", "-1", "--size", "-1")
    publish(east, "ledger", ["before"])
    await_eligible(east, west)
    east.kill()
    await_takeover(east, west, is_old_running=False)
    start_on_empty_disks(east)

    changes = json.loads(must_connect(west.node, east.node, "-o", "json"))["changes"]
    assert [(it["region"], it["cluster"], it["before"]) for it in changes] == [("east", "west", None), ("east", "witness", None)]
    until("east has copied the namespace", lambda: west.cli("geo", "check", "--to", "east")[0] == 0, 90)
    await_eligible(west, east)
    west.kill()
    await_takeover(west, east, is_old_running=False)
    assert read_all(east, "ledger") == ["before"]


def reconnects_a_region_that_has_also_lost_its_list(east: Site, west: Site) -> None:
    """As under the chart, whose identity directory is read-only. An empty region does not create this tenant."""
    west.start()
    await_eligible(east, west)
    east.http("PUT", "/admin/v2/tenants/acme", {"allowedClusters": ["east"]})
    east.http("PUT", "/admin/v2/namespaces/acme/orders", {})
    east.must("geo", "protect", "--namespace", "acme/orders", "--primary", "east", "--standby", "west")
    east.http("PUT", "/admin/v2/persistent/acme/orders/paid/subscription/app")
    east.http("POST", "/topics/persistent/acme/orders/paid", {"messages": [{"payload": "order"}]})
    west.kill()
    next(Path(west.node.folder).rglob("protected-namespaces.json")).unlink()
    start_on_empty_disks(west)

    must_connect(east.node, west.node)
    until("west has copied both namespaces", lambda: east.cli("geo", "check", "--to", "west")[0] == 0, 90)
    assert west.http("GET", "/admin/v2/persistent/acme/orders/paid/stats")["subscriptions"]["app"]["msgBacklog"] == 1


def refuses_a_removed_region(folder: Path, east: Site, west: Site) -> None:
    await_eligible(east, west)
    east.must("geo", "remove-region", "west")
    assert_refused(east.node, west.node, "region west was removed from region east")
    assert_newcomer_refused(folder, east.node, "north", 2, "as had region west")


def undoes_a_failed_attempt(folder: Path, stack: ExitStack) -> None:
    """Each region advertises a loopback address on which it does not listen."""
    north = Region(folder, "north", "--region-number", "3", "--advertised", "127.0.0.3")
    stack.callback(north.kill)
    south = Region(folder, "south", "--region-number", "4", "--advertised", "127.0.0.4")
    stack.callback(south.kill)
    north.http("PUT", f"{CLUSTERS}/south", {"regionNumber": 4})
    assert_refused(north, south, f"north -> south at quic://127.0.0.4:{south.ports['quic']}")


def start_guarded(folder: Path, name: str, number: int) -> Region:
    """A region with its own token key and context. Of its advertised addresses, only that for replication works."""
    key, config = folder / f"{name}.key", folder / f"{name}.toml"
    assert run("token", "keygen", "--out", str(key))[0] == 0
    settings = "authentication_enabled = true\nauthorization_enabled = true\nsuper_user_roles = ['admin']"
    config.write_text(f"[auth]\n{settings}\ntoken_secret_key = '{key}'\n")
    region = Region(folder, name, "--region-number", str(number), "--config", str(config))
    region.stop()
    listener = f"out:http://{name}.invalid:80,out:quic://localhost:{region.ports['quic']}"
    region.flags += ["--advertised-listeners", listener]
    region.start()
    region.token = run("token", "create", "--secret-key", str(key), "--subject", "admin")[1].strip()
    assert run("context", "add", name, "--admin-url", url(region), "--auth-token", f"token:{region.token}")[0] == 0
    return region


def uses_contexts_and_only_the_given_ports(folder: Path, stack: ExitStack) -> None:
    os.environ["XDG_CONFIG_HOME"] = str(folder / "config")
    left = start_guarded(folder, "left", 1)
    stack.callback(left.kill)
    right = start_guarded(folder, "right", 2)
    stack.callback(right.kill)
    code, _, error = connect(left, right, "--auth-token", f"token:{left.token}")
    assert code == 1 and "--peer-admin-url: " in error and "use a context for each" in error, (code, error)
    code, _, error = run("geo", "connect", "--context", "left", "--peer-admin-url", "right")
    assert code == 0, error
    record = records(left)["right"]
    assert (record["serviceUrl"], record.get("brokerServiceUrl")) == ("http://right.invalid:80", None), record


def main(folder: Path) -> None:
    with ExitStack() as stack:
        east = Site(folder, "east", 1)
        stack.callback(east.kill)
        west = Site(folder, "west", 2)
        stack.callback(west.kill)
        witness = Witness(folder)
        stack.callback(witness.kill)
        joins_and_repeats(east.node, west.node)
        replaces_a_wrong_address(east.node, west.node)
        east.must("geo", "add-witness", "--url", witness.url)
        refuses_conflicts(folder, east.node, witness)
        reconnects_an_emptied_region(east, west)
        reconnects_a_region_that_has_also_lost_its_list(east, west)
        refuses_a_removed_region(folder, east, west)
    for check in (undoes_a_failed_attempt, uses_contexts_and_only_the_given_ports):
        with ExitStack() as stack:
            check(folder, stack)


if __name__ == "__main__":
    main(Path(sys.argv[1]))
