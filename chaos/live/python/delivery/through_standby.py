"""Go, Java and Python clients that know only the standby region of a deduplicating namespace keep working through a failover, a
failback, and the deletion of their topics in both regions."""

import os
import sys

from gap_trials import receive, start, start_clients
from region import joined, run, until

NAMESPACE = "acme/orders"
regions = joined(sys.argv[1])
east, west = regions["east"], regions["west"]


def geo(region, *words):
    code, output, errors = run("geo", *words, "--namespace", NAMESPACE, "--admin-url", f"http://127.0.0.1:{region.ports['http']}")
    print(output, errors, flush=True)
    return code == 0


def path(topic):
    return "/admin/v2/" + topic.replace("://", "/")


def serves(region, topic):
    if topic not in region.http("GET", f"/admin/v2/persistent/{NAMESPACE}"):
        return False
    stats = region.stats(topic)
    return stats["publishers"] and stats["subscriptions"].get("s", {}).get("consumers")


def await_clients(region):
    for _, topic in trials:
        until(f"{region.name} serves the clients of {topic}", lambda topic=topic: serves(region, topic), 60)


for region in regions.values():
    region.http("POST", f"/admin/v2/namespaces/{NAMESPACE}/deduplication", True)
until("east is the primary region", lambda: geo(east, "set-primary", "--to", "east"))
until("west knows it", lambda: west.http("GET", f"/admin/v2/meridian/geo/homes/{NAMESPACE}")["home"] == "east")
clients = list(start_clients(f"pulsar://127.0.0.1:{west.ports['pulsar']}"))
trials = start(clients, f"persistent://{NAMESPACE}/standby")
receive(trials, "drain")

east.kill()
assert geo(west, "failover", "--to", "west", "--accept-loss")
await_clients(west)
east.start()
# Acknowledgements that east had not passed on are missing, and the clients are not receiving now.
until("the failback succeeds", lambda: geo(west, "failback", "--to", "east", "--redeliver"), 60)
await_clients(east)

for _, topic in trials:
    for region in (west, east):
        region.http("DELETE", path(topic) + "?force=true")
await_clients(east)
receive(trials, highest=199)

for client in clients:
    client.process.kill()
for region in regions.values():
    region.stop()
os._exit(0)
