"""The home of a namespace is killed under load. The other region takes over and says since when it heard nothing; clients go on there.
The region comes back, sends what only it had, is proven equal and becomes the home again: nothing is missing, and only what was
acknowledged in the last moment before the end comes twice."""

import json
import sys
import time

from region import joined, run, until
from traffic import Traffic

TOPIC, NAMESPACE = "persistent://acme/orders/lost", "acme/orders"
RECOVERY_MAX = 5.0
# Regions tell each other of acknowledgements every 100 ms, and this client collects them as long before it sends them. There is no way
# between these regions; a busy machine may be late by the rest.
UNTOLD_MAX = 0.1 + 0.1 + 0.3
regions = joined(sys.argv[1])
east, west = regions["east"], regions["west"]
for region in regions.values():
    region.http("POST", f"/admin/v2/namespaces/{NAMESPACE}/deduplication", True)


def geo(command, *flags):
    address = f"http://127.0.0.1:{west.ports['http']}"
    code, said, why = run("geo", command, "--admin-url", address, "--json", *flags)
    return code, [json.loads(line) for line in said.splitlines()], why


both = ",".join(f"127.0.0.1:{region.ports['pulsar']}" for region in (east, west))
traffic = Traffic(f"pulsar://{both}", TOPIC)
code, [moved], why = geo("switchover", "--to", "east", "--namespace", NAMESPACE)
assert code == 0, (moved, why)
until("messages flow", lambda: len(traffic.acked) > 400)
code, [refused], why = geo("failover", "--to", "west", "--namespace", NAMESPACE)
assert code == 1 and refused["outcome"] == "stays" and "east is still reachable" in why and "--accept-loss" in why, (refused, why)

east.kill()
killed = time.monotonic()
code, [taken], why = geo("failover", "--to", "west", "--namespace", NAMESPACE)
assert (code, taken["outcome"]) == (0, "moved"), (taken, why)
took = time.monotonic() - killed
[missing] = taken["missing"]
assert missing["region"] == "east" and abs(time.time() * 1000 - missing["lastHeardMs"]) < 10_000, missing
assert [topic["topic"] for topic in missing["topics"]] == [TOPIC], missing
until("messages are stored and delivered again", lambda: max(list(traffic.stored.values())) > killed + took
      and any(times[-1] > killed + took for times in list(traffic.got.values())))
recovered = time.monotonic() - killed
print(f"the command took {took:.1f} s; published and delivered {recovered:.1f} s after the end of the region")
assert recovered <= RECOVERY_MAX, recovered
before = len(traffic.acked)
until("messages flow", lambda: len(traffic.acked) > before + 200)

east.start()
code, [back], why = geo("failback", "--to", "east", "--namespace", NAMESPACE)
assert (code, back["outcome"]) == (0, "moved") and "the same in all regions" in back["proof"], (back, why)
before = len(traffic.acked)
until("messages flow", lambda: len(traffic.acked) > before + 200)
traffic.finish(until)
assert not traffic.refused, f"{len(traffic.refused)} were refused"
oldest = max([killed - traffic.acked[number] for number in traffic.twice()], default=0)
assert oldest <= UNTOLD_MAX, f"acknowledged {oldest:.2f} s before the end, and delivered again"
code, found, why = geo("verify", "--topic", TOPIC)
assert code == 0 and found[0]["isEqual"] and found[0]["subscriptions"]["compared"] == 1, (found, why)
print(f"{traffic.sent} messages, none missing; {len(traffic.twice())} came again, acknowledged {oldest * 1000:.0f} ms before the end "
      f"or later; nobody was served for {back['pauseMs']} ms on the way back")
traffic.client.close()
for region in regions.values():
    region.stop()
