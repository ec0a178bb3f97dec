"""A namespace moves to the other region and back under load, half of the acknowledgements out of order: every message is delivered
once, and publishing pauses for two seconds at most. Stock clients follow by themselves: Python, and Java where it could be made."""

import json
import os
import subprocess
import sys
import time

from region import BINARY, joined, run, until
from traffic import Traffic
from speed_goals import speed_goal

TOPIC, NAMESPACE = "persistent://acme/orders/home", "acme/orders"
PAUSE_MAX = 2.0
regions = joined(sys.argv[1])
east, west = regions["east"], regions["west"]
for region in regions.values():
    region.http("POST", f"/admin/v2/namespaces/{NAMESPACE}/deduplication", True)


def geo(command, to, *flags):
    address = f"http://127.0.0.1:{east.ports['http']}"
    code, said, why = run("geo", command, "--to", to, "--admin-url", address, "--json", *flags)
    return code, [json.loads(line) for line in said.splitlines()], why


def record(key, what="homes"):
    return east.http("GET", f"/admin/v2/meridian/geo/{what}/{NAMESPACE}")[key]


def start_java():
    """The Java client, on a topic of its own, once messages flow; `None` where there is none."""
    folder = os.path.join(os.environ.get("MERIDIAN_CLIENTS", ""), "java")
    if not os.path.exists(os.path.join(folder, "Moving.class")):
        return print("without the Java client")
    said = {"URL": f"pulsar://127.0.0.1:{east.ports['pulsar']}", "TOPIC": TOPIC + "-java"}
    java = subprocess.Popen(["java", "-cp", f"{folder}:{folder}/*", "Moving"], env={**os.environ, **said}, text=True,
                            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
    assert java.stdout.readline() == "flows\n"
    return java


def serves(region):
    """Whether the topic's producer and consumer are here."""
    stats = region.stats(TOPIC)
    return len(stats["publishers"]) == 1 and len(stats["subscriptions"]["s"]["consumers"]) == 1


traffic = Traffic(f"pulsar://127.0.0.1:{east.ports['pulsar']}", TOPIC)
java = start_java()
until("messages flow", lambda: len(traffic.acked) > 200)
code, [found], why = geo("switchover", "west", "--dry-run")
assert (code, found["outcome"], found["from"]) == (0, "would", "east") and len(found["steps"]) > 2, (found, why)
assert serves(east), "a look changes nothing"
for there, region in (("west", west), ("east", east)):
    before, began = len(traffic.acked), time.monotonic()
    code, [moved], why = geo("switchover", there, "--namespace", NAMESPACE)
    assert (code, moved["outcome"]) == (0, "moved"), (moved, why)
    until(f"{there} serves", lambda: serves(region))
    until("messages flow again", lambda: len(traffic.acked) > before + 400)
    gap = traffic.longest_gap(began - 0.5)
    print(f"to {there}: nobody was served for {moved['pauseMs']} ms, no receipt for {gap * 1000:.0f} ms")
    speed_goal(gap <= PAUSE_MAX and moved["pauseMs"] <= PAUSE_MAX * 1000, (gap, moved))
    code, [again], why = geo("switchover", there, "--namespace", NAMESPACE)
    assert (code, again["outcome"]) == (0, "there"), (again, why)

# Whoever drives a move goes away in the middle of it, and the next one brings it to its end.
traffic.holds.set()
until("messages are delivered and not acknowledged", lambda: record("unacked", "drain") > 0)
driver = subprocess.Popen([BINARY, "geo", "switchover", "--to", "west", "--namespace", NAMESPACE, "--pause", "9", "--admin-url",
                           f"http://127.0.0.1:{east.ports['http']}"], stdout=subprocess.DEVNULL)
until("the home is being left", lambda: record("phase") == "leaving")
driver.kill()
driver.wait()
traffic.holds.clear()
code, [moved], why = geo("switchover", "west", "--namespace", NAMESPACE)
assert (code, moved["outcome"]) == (0, "moved"), (moved, why)
until("west serves", lambda: serves(west))
if java:
    said, _ = java.communicate("stop\n", timeout=60)
    last = said.splitlines()[-1]
    assert last.startswith("sent ") and last.endswith(" missing 0 twice 0"), said
    print(f"Java: {last}")
traffic.finish(until)
assert not traffic.refused, f"{len(traffic.refused)} were refused"
assert not traffic.twice(), f"delivered again: {traffic.twice()[:20]} of {traffic.sent}"
code, _, why = geo("switchover", "north")
assert code == 1 and "region north is not registered" in why, (code, why)
print(f"{traffic.sent} messages, each delivered once")
traffic.client.close()
for region in regions.values():
    region.stop()
