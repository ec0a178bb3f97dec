"""A protected namespace goes through switchover, kill, failback, a cut link, an added region and a replaced region.

Usage: drill.py DIRECTORY [NODES [ROUND_TRIP_MS LOSS_PERCENT]]
"""

import os
import sys
import time

from geo.kinds import NAMESPACE, TOPICS, Truncation, all_kinds, kafka, meter, publish, read_all
from geo.links import Network, Site
from region import free_ports, until
from services.fixtures import Mqtt


class Drill:
    def __init__(self, folder, nodes=1, round_trip_ms=0, loss_percent=0):
        self.folder, self.nodes, self.network = folder, nodes, Network(round_trip_ms / 2000, loss_percent / 100)
        self.kinds, self.turn = all_kinds(), 0
        self.east, self.west = self.add("east"), self.add("west")

    def add(self, name):
        return self.network.join(Site(self.folder, name, len(self.network.sites) + 1, self.nodes))

    def geo(self, site, command, *flags):
        return site.must("geo", command, "--namespace", NAMESPACE, *flags)

    def await_ready(self, primary, standby):
        """Waits until the check passes and nothing is in flight, as an operator would before a failover drill."""
        said = ""

        def is_ready():
            nonlocal said
            code, said = primary.cli("geo", "check", "--namespace", NAMESPACE, "--to", standby.name)
            drain = primary.http("GET", f"/admin/v2/meridian/geo/drain/{NAMESPACE}")
            return code == 0 and drain["untold"] == 0 and not drain["behind"][standby.name]["messages"]

        try:
            until(f"{standby.name} is ready", is_ready, 60)
        finally:
            print(said, flush=True)

    def change(self, site, is_wanted=None):
        for kind in filter(is_wanted, self.kinds):
            kind.change(site, self.turn)

    def verify(self, site, event):
        for kind in self.kinds:
            kind.verify(site, self.turn)
        self.turn += 1
        print(f"{time.process_time():.0f} s of CPU, {event}: {len(self.kinds)} kinds are exact in {site.name}", flush=True)

    def switch_over(self, primary, standby, command="switchover"):
        self.geo(primary, command, "--to", standby.name, "--pause", "9s")


def await_offsets(site):
    """Kafka's offsets are no part of the drain status outside a switchover."""
    path = f"/admin/v2/kafka/{NAMESPACE}/groups/app"
    until("the standby has the offsets", lambda: [one["offset"] for one in site.ask("GET", path)[1].get("partitions", [])] == [5])


def cut_link(drill):
    """Both regions write, and the former primary deletes a topic that the new one goes on using."""
    east, west = drill.east, drill.west
    publish(east, "disputed", ["before"])
    drill.change(east)
    drill.await_ready(east, west)
    await_offsets(west)
    east.is_cut = True
    drill.geo(west, "failover", "--to", "west", "--accept-loss", "--region", f"east=http://127.0.0.1:{free_ports(1)[0]}")
    drill.verify(west, "cut link")
    east.http("DELETE", f"{TOPICS}/disputed?force=true")
    for site in (east, west):
        publish(site, "disputed", [site.name])
        with Mqtt(site.node) as client:
            client.publish("commands", site.name.encode())
    ports = {broker.port for broker in kafka(west).admin.list_topics(timeout=20).brokers.values()}
    assert ports <= {node.ports["kafka"] for node in west.nodes}, "the new primary names a node of the old one"
    east.is_cut = False
    until("nothing acknowledged is lost", lambda: read_all(west, "disputed") == ["before", "west", "east"], 60)
    with meter(west) as client:
        seen = set()
        while not seen >= {b"east", b"west"}:
            seen.add(client.take(1)[0].payload)
    # The former primary cannot get back the message that it has published and deleted.
    west.http("DELETE", f"{TOPICS}/disputed?force=true")
    drill.await_ready(west, east)


def main(drill):
    east, west = drill.east, drill.west
    east.http("POST", f"/admin/v2/namespaces/{NAMESPACE}/retention", {"retentionTimeInMinutes": -1, "retentionSizeInMB": -1})
    drill.change(east)
    print(drill.geo(east, "protect", "--primary", "east", "--standby", "west"))
    drill.await_ready(east, west)
    drill.switch_over(east, west)
    drill.verify(west, "switchover")

    drill.change(west)
    drill.await_ready(west, east)
    await_offsets(east)
    west.kill()
    drill.geo(east, "failover", "--to", "east")
    drill.verify(east, "kill")

    # A truncation is refused while a standby lacks the messages.
    drill.change(east, lambda kind: not isinstance(kind, Truncation))
    west.start()
    drill.change(east, lambda kind: isinstance(kind, Truncation))
    drill.await_ready(east, west)
    drill.switch_over(east, west, "failback")
    drill.verify(west, "failback")
    drill.switch_over(west, east)

    cut_link(drill)

    drill.change(west)
    north = drill.add("north")
    print(drill.geo(west, "protect", "--primary", "west", "--standby", "north"))
    drill.await_ready(west, north)
    drill.switch_over(west, north)
    drill.verify(north, "added region")

    # South gets what west has published from north alone.
    drill.switch_over(north, west)
    drill.change(west)
    drill.switch_over(west, north)
    north.must("admin", "namespaces", "set-clusters", NAMESPACE, "--clusters", "north")
    east.kill()
    south = drill.network.join(Site(drill.folder, "south", 4, drill.nodes), among=[north, west])
    print(drill.geo(north, "protect", "--primary", "north", "--standby", "south"))
    drill.await_ready(north, south)
    drill.switch_over(north, south)
    drill.verify(south, "replaced region")


if __name__ == "__main__":
    main(Drill(sys.argv[1], *map(int, sys.argv[2:])))
    print("passed", flush=True)
    # The clients' threads would delay a normal exit.
    os._exit(0)
