"""The primary and then the standby of a protected namespace lose their majority, and are recovered with every kind of state."""

import sys
from pathlib import Path

from geo.kinds import NAMESPACE, basic_kinds
from geo.links import Network, Site
from geo.witness import protect
from operations.nodes import empty_disk, is_ready
from region import until

CATCH_UP_S = 120


def lose_majority_and_recover(site):
    lost = site.nodes[1:]
    for node in lost:
        node.kill()
        empty_disk(node)
        node.launch()
    print(site.must("admin", "cluster", "recover", "--accept-loss"))
    for node in lost:
        node.ready()
    until("all nodes are ready", lambda: all(map(is_ready, site.nodes)), 60)


def rebuild_replicas_with_losses(standby, primary, folder):
    """As the guide says."""
    until("the losses are known", lambda: "has given up" in primary.cli("geo", "check", "--to", standby.name)[1], CATCH_UP_S)
    losses = standby.http("GET", "/admin/v2/meridian/recorded-losses")["topics"]
    topics = Path(folder, "topics.txt")
    topics.write_text("".join(loss["topic"] + "\n" for loss in losses if NAMESPACE in loss["topic"]))
    standby.must("admin", "topics", "delete", "--from-file", str(topics), "--force", "--rebuild")


def switch_over(primary, standby):
    def is_ready_for_it():
        code, output = primary.cli("geo", "check", "--to", standby.name)
        checks.append(output)
        return code == 0

    checks = []
    try:
        until(f"{standby.name} could take over", is_ready_for_it, CATCH_UP_S)
    finally:
        print(checks[-1])
    primary.must("geo", "switchover", "--namespace", NAMESPACE, "--to", standby.name)


def main(folder):
    network = Network()
    east = network.join(Site(folder, "east", 1, 3))
    west = network.join(Site(folder, "west", 2, 3))
    protect(east)
    east.must("admin", "namespaces", "set-retention", NAMESPACE, "--time", "-1", "--size", "-1")
    kinds = basic_kinds()

    def change(site, turn):
        for kind in kinds:
            kind.change(site, turn)

    def verify(site, turn):
        for kind in kinds:
            print(f"{site.name}, turn {turn}: {type(kind).__name__}", flush=True)
            kind.verify(site, turn)

    change(east, 0)
    lose_majority_and_recover(east)
    verify(east, 0)
    change(east, 1)
    switch_over(east, west)
    verify(west, 1)

    change(west, 2)
    lose_majority_and_recover(east)
    rebuild_replicas_with_losses(east, west, folder)
    switch_over(west, east)
    verify(east, 2)
    east.kill()
    west.kill()


if __name__ == "__main__":
    main(sys.argv[1])
