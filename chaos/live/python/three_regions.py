"""Three regions in a row: what is published at one end is read at the other, though the two have no connection. Then all are
connected, a message names its region, one connection is taken away under traffic, and a region leaves and comes back."""

import json
import sys

import pulsar
from region import Region, drain, run, until

NAMES = ("west", "middle", "east")
TOPIC = "persistent://acme/orders/row"
regions = {name: Region(sys.argv[1], name, "--region-number", str(number)) for number, name in enumerate(NAMES, 1)}
west, middle, east = regions.values()
records = {name: region.http("GET", f"/admin/v2/clusters/{name}") for name, region in regions.items()}


def without_address(name):
    return {key: value for key, value in records[name].items() if not key.startswith("replicator")}


for name, region in regions.items():
    for other in regions.keys() - {name}:
        known = records[other] if "middle" in (name, other) else without_address(other)
        region.http("PUT", f"/admin/v2/clusters/{other}", known)
    region.http("PUT", "/admin/v2/tenants/acme", {"adminRoles": [], "allowedClusters": list(regions)})
# One region is told of the namespace; the others learn it, by way of the middle too.
west.http("PUT", "/admin/v2/namespaces/acme/orders", {"replication_clusters": list(regions)})
until("the far end knows the namespace", lambda: "acme/orders" in east.http("GET", "/admin/v2/namespaces/acme"))


def way(here, to):
    """How a region is reached, in words."""
    code, said, _ = run("geo", "status", "--admin-url", f"http://127.0.0.1:{here.ports['http']}", "--json")
    return json.loads(said)["regions"][to]["state"]


clients = {name: region.client() for name, region in regions.items()}
for client in clients.values():
    client.subscribe(TOPIC, "keep", initial_position=pulsar.InitialPosition.Earliest)
producers = {name: client.create_producer(TOPIC, block_if_queue_full=True) for name, client in clients.items()}
sent = dict.fromkeys(NAMES, 0)


def publish(count, names=NAMES):
    for i in range(count):
        for name in names:
            producers[name].send_async(f"{name}:{sent[name]}".encode(), lambda result, _: None)
            sent[name] += 1
    for name in names:
        producers[name].flush()


def equal(names=NAMES):
    """Every region has everything, each origin's messages in order and once."""
    for name in names:
        got = drain(clients[name], TOPIC, sum(sent.values()))
        for origin in NAMES:
            numbers = [int(text.split(":")[1]) for text in got if text.startswith(origin + ":")]
            assert numbers == list(range(sent[origin])), f"{name} has {len(numbers)} of {sent[origin]} from {origin}"


publish(500)
equal()
assert way(west, "east").startswith("reached via middle"), way(west, "east")
assert way(west, "middle").startswith("connected"), way(west, "middle")

# A message for the far end only leaves nothing in the middle.
last = pulsar.InitialPosition.Latest
consumers = {name: clients[name].subscribe(TOPIC, "only", initial_position=last) for name in ("middle", "east")}
producers["west"].send(b"only", replication_clusters=["east"])
assert consumers["east"].receive(10_000).data() == b"only"
try:
    sys.exit(f"middle got {consumers['middle'].receive(500).data()}")
except pulsar.Timeout:
    pass

# All are connected with all …
west.http("POST", "/admin/v2/clusters/east", records["east"])
east.http("POST", "/admin/v2/clusters/west", records["west"])
until("the ends are connected", lambda: way(west, "east").startswith("connected"))
publish(200)
# … and one connection is taken away while messages are on it.
west.http("POST", "/admin/v2/clusters/east", {**records["east"], "replicatorUrl": None})
east.http("POST", "/admin/v2/clusters/west", {**records["west"], "replicatorUrl": None})
publish(500)
until("the way leads through the middle", lambda: way(west, "east").startswith("reached via middle"))
equal()

# A region that is taken out of the namespace holds up no log; it gets everything when it is back.
namespace = "/admin/v2/namespaces/acme/orders/replication"
west.http("POST", namespace, ["west", "middle"])
publish(200, ["west"])
until("nothing waits for the region that left", lambda: "east" not in west.stats(TOPIC)["replication"])
west.http("POST", namespace, list(NAMES))
publish(200, ["west"])
until("the region that is back has it all", lambda: west.stats(TOPIC)["replication"]["east"]["replicationBacklog"] == 0)
equal()

# One end stands still while the other publishes and is lost: only the middle has its last messages, and brings them.
east.freeze()
publish(200, ["west"])
until("the middle has it", lambda: west.stats(TOPIC)["replication"]["middle"]["replicationBacklog"] == 0)
clients["west"].close()
west.kill()
east.thaw()
equal(("middle", "east"))

for client in (clients["middle"], clients["east"]):
    client.close()
for region in (middle, east):
    region.stop()
