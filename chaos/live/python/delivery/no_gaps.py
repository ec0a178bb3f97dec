"""Go, Java and Python consumers with prefetched messages skip none through an unload, a bundle move, a restart, a seek and a
switchover, with individual and with cumulative acknowledgements."""

import os
import subprocess
import sys

from cluster import Cluster
from gap_trials import receive, start, start_clients
from members import move
from region import BINARY, joined, until

# The Go client reconnects without a pause, and meets the topic while it closes in about one trial of five.
UNLOADS = 10


def within_a_region(folder):
    cluster = Cluster(folder, "local")
    cluster.http("PUT", "/admin/v2/namespaces/public/gaps", {"bundles": {"numBundles": 1}})
    clients, prefix = list(start_clients(cluster.url())), "persistent://public/gaps/"

    def owner():
        return cluster.owner(prefix + "any")

    def unload(_, topic):
        owner().http("PUT", f"/admin/v2/{topic.replace('://', '/')}/unload")

    for number in range(UNLOADS):
        receive(start(clients, f"{prefix}unload-{number}", unload))
    receive(start(clients, prefix + "seek", lambda client, topic: client.ask("seek", topic)), highest=0)
    trials, first = start(clients, prefix + "move"), owner()
    move(cluster, prefix + "any", next(node for node in cluster.nodes if node is not first))
    receive(trials)
    trials, second = start(clients, prefix + "restart"), owner()
    second.stop()
    second.start()
    receive(trials)
    for client in clients:
        client.process.kill()
    cluster.stop()


def between_regions(folder):
    regions = joined(folder)
    clients = list(start_clients(f"pulsar://127.0.0.1:{regions['east'].ports['pulsar']}"))
    admin = f"http://127.0.0.1:{regions['east'].ports['http']}"

    def is_leaving():
        return regions["east"].http("GET", "/admin/v2/meridian/geo/homes/acme/orders")["phase"] == "leaving"

    for to in ("west", "east"):
        trials = start(clients, f"persistent://acme/orders/to-{to}")
        arguments = ["--to", to, "--namespace", "acme/orders", "--pause", "9", "--admin-url", admin]
        switchover = subprocess.Popen([BINARY, "geo", "switchover", *arguments])
        # A planned move waits until the prefetched messages are acknowledged.
        until("the switchover has begun", is_leaving)
        receive(trials, "drain")
        assert switchover.wait(60) == 0
        receive(trials, highest=199)
    for client in clients:
        client.process.kill()
    for region in regions.values():
        region.stop()


within_a_region(sys.argv[1])
between_regions(sys.argv[1])
os._exit(0)
