"""Three nodes of the oldest version are upgraded, restarted and rolled back, one after the other and under load, by the steps of
docs/guides/upgrade.md: nothing acknowledged is lost, publishing pauses as in a restart, and the oldest version finds all that
the new one wrote. Prints the pauses as JSON. `MERIDIAN_OLDEST_BIN` names the old program; `cargo xtask oldest` builds it.
The variable may also name a later version.
`--old-too` after the folder measures a restart of the old program as well."""

import json
import os
import re
import subprocess
import sys
import time

import kept
import old_folders
from cluster import Cluster
from region import BINARY, run, until
from speed_goals import speed_goal
from workload import Reader, Writer, prepare, read_back

OLDEST = os.environ.get("MERIDIAN_OLDEST_BIN", "")
TOPICS = [f"persistent://public/default/rolling-{index}" for index in range(4)]
LACKING = re.compile(r"^meridian_(?:under_replicated_entries|ledgers_unchecked)\{.*\} (\S+)$", re.MULTILINE)
REST_S = 0.02
# Clients double their waits, and the old program is built unoptimised. A pause that waits for a time-out of 5 s is longer still.
SLACK_S = 3.0


def is_whole(cluster):
    """What an operator looks at before the next node."""
    for node in cluster.nodes:
        status, shown = node.ask("GET", "/admin/v2/cluster/status")
        well = status == 200 and [one for one in shown["nodes"] if one["up"] and one["metadata"] in ("voter", "leader")]
        if not well or len(well) != len(cluster.nodes):
            return False
        if [float(number) for number in LACKING.findall(node.http("GET", "/metrics"))] != [0, 0]:
            return False
    return True


def go_on(writers):
    since = time.monotonic()
    until("every writer goes on", lambda: all(writer.since(since) >= 10 for writer in writers), 60)


def reported_version(program):
    """The oldest version does not tell the other nodes which it is."""
    version = subprocess.check_output([program, "--version"], text=True).split()[1]
    return "-" if version == "0.1.0" else version


def check_versions(cluster):
    """A node of this version tells who runs which."""
    expected = {node.ports["http"]: reported_version(node.program) for node in cluster.nodes}
    asked = next((node for node in cluster.nodes if node.program == BINARY), None)

    def shown():
        lines = run("admin", "--admin-url", f"http://{asked.host}:{asked.ports['http']}", "cluster", "status")[1]
        rows = [line.split() for line in lines.splitlines()[1:]]
        return {cluster.by_url(row[-2]).ports["http"]: row[-1] for row in rows}

    if asked:
        until(f"the versions are {expected}", lambda: shown() == expected)


def roll(cluster, writers, program):
    """The longest pause of any writer, for each node."""
    pauses = []
    for node in cluster.nodes:
        began = time.monotonic()
        node.stop()
        go_on(writers)
        node.program = program
        node.start()
        until("the region is whole", lambda: is_whole(cluster), 90)
        go_on(writers)
        pauses.append(max(writer.longest_pause(began, time.monotonic()) for writer in writers))
        check_versions(cluster)
    return pauses


def check_kept(node, held):
    """The oldest version words its answers about policies otherwise, so these are asked one by one."""
    for name, value in kept.POLICIES.items():
        assert node.http("GET", f"/admin/v2/namespaces/acme/orders/{name}") == value, name
    assert sorted(node.http("GET", "/admin/v2/namespaces/acme/orders/permissions")["app"]) == ["consume", "produce"]
    assert node.http("GET", "/admin/v2/tenants/acme")["adminRoles"] == ["boss"]
    old_folders.check("rolled back", node, {**held, "policies": {}})


def main(folder, *flags):
    if not os.path.exists(OLDEST):
        print("NOT RUN: there is no program of the oldest version; `cargo xtask oldest` builds it from the git history")
        return
    cluster = Cluster(folder, program=OLDEST)
    try:
        prepare(cluster)
        client = cluster.client()
        writers, readers = [Writer(client, topic, REST_S) for topic in TOPICS], [Reader(client, topic) for topic in TOPICS]
        for one in (*writers, *readers):
            one.start()
        go_on(writers)
        until("the region is whole", lambda: is_whole(cluster))
        pauses = {"restart_old": roll(cluster, writers, OLDEST)} if "--old-too" in flags else {}
        pauses["upgrade"] = roll(cluster, writers, BINARY)
        held = kept.fill(cluster.nodes[0])
        pauses |= {"restart": roll(cluster, writers, BINARY), "back": roll(cluster, writers, OLDEST)}
        for writer in writers:
            writer.stop()
        for writer, reader in zip(writers, readers, strict=True):
            until(f"{writer.topic} is consumed", lambda w=writer, r=reader: r.highest + 1 >= len(w.receipts))
            reader.stop()
            wrong = reader.wrong + read_back(client, writer.topic, len(writer.receipts))
            assert not wrong, wrong
        client.close()
        check_kept(cluster.nodes[0], held)
        figures = {"acknowledged": sum(len(writer.receipts) for writer in writers), "lost": 0, "pauses_s": pauses}
        print(json.dumps({**figures, "failed_sends": sum(len(writer.errors) for writer in writers)}), flush=True)
        speed_goal(max(pauses["upgrade"] + pauses["back"]) <= 2 * max(pauses["restart"]) + SLACK_S, pauses)
    finally:
        cluster.stop()


if __name__ == "__main__":
    main(*sys.argv[1:])
    os._exit(0)
