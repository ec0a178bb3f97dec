"""`meridian geo` beside a link that is cut: what lags, what would be lost, and that regions hold the same once it healed. A topic
that was deleted in one region and made anew there is told from a healthy one."""

import json
import sys

import pulsar
from region import joined, run, until

TOPIC = "persistent://acme/orders/geo"
regions = joined(sys.argv[1])
east, west = regions["east"], regions["west"]
address = f"http://127.0.0.1:{east.ports['http']}"


def geo(command, *flags):
    """Exit code, and what was said in JSON, a value a line where there are several."""
    code, said, _ = run("geo", command, "--admin-url", address, "--json", *flags)
    return code, [json.loads(said)] if command == "status" else [json.loads(line) for line in said.splitlines()]


def publish(region, count):
    client = region.client()
    producer = client.create_producer(TOPIC, batching_enabled=False)
    for i in range(count):
        producer.send_async(f"{region.name}:{i}".encode(), lambda result, _: None)
    producer.flush()
    client.close()


def held(found):
    """Messages that were compared, by the region that published them, if all are equal and none is on its way."""
    if found["isEqual"] and not any(origin["underWay"] for origin in found["origins"].values()):
        return {name: origin["messages"] for name, origin in found["origins"].items()}


# Somebody keeps what is published.
for region in regions.values():
    client = region.client()
    client.subscribe(TOPIC, "keep", initial_position=pulsar.InitialPosition.Earliest)
    client.close()
publish(east, 200)
publish(west, 100)
until("both regions hold the same", lambda: held(geo("verify", "--topic", TOPIC)[1][0]) == {"east": 200, "west": 100})
code, [status] = geo("status")
assert code == 0 and status["isWell"], status
assert status["regions"]["west"]["lag"]["messages"] == 0, status

# As silent as a link that is cut.
west.freeze()
publish(east, 50)
until("the way to west is unhealthy", lambda: geo("status", "--namespace", "acme/orders")[0] == 1)
code, [status] = geo("status")
way = status["regions"]["west"]
assert code == 1 and way["lag"]["messages"] == 50 and way["lag"]["bytes"] > 0 and way["lag"]["ageMs"] > 0, way
assert [row["name"] for row in way["laggingTopics"]] == [TOPIC] and way["advice"], way
assert [row["name"] for row in way["namespaces"]["rows"]] == ["acme/orders"], way
assert status["onlyHere"]["lag"]["messages"] == 50, status
code, said, why = run("geo", "status", "--admin-url", address)
assert code == 1 and "50 messages" in said and "what to do: " in said and "west is unhealthy" in why, (code, said, why)
print(said)
west.thaw()
until("the way to west is well again", lambda: geo("status")[0] == 0)
until("both regions hold the same again",
      lambda: held(geo("verify", "--topic", TOPIC)[1][0]) == {"east": 250, "west": 100})
code, said, why = run("geo", "verify", "--admin-url", address)
assert code == 0 and "1 topic compared, the same in all regions" in said, (code, said, why)
print(said)

west.http("DELETE", "/admin/v2/" + TOPIC.replace("://", "/") + "?force=true")
publish(west, 1)
code, said, why = run("geo", "verify", "--admin-url", address, "--region", f"west=http://127.0.0.1:{west.ports['http']}")
assert code == 1, (code, said, why)
assert all(part in why for part in (TOPIC, "origin west", "missing in region west, which published it", "what to do: ")), why
print(said, why)
code, _, why = run("geo", "verify", "--admin-url", address, "--region", "west")
assert code == 2 and "NAME=URL" in why, (code, why)
for region in regions.values():
    region.stop()
