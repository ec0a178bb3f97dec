"""A producer restarts in the standby region, reuses the sequence ids of unreplicated messages, and follows a failback. Then the
primary region is started from an old copy of its disk. Every message with a receipt reaches the standby region once."""

import shutil
import subprocess
import sys

from region import drain, joined, run, until

NAMESPACE = "/admin/v2/namespaces/acme/orders"
TOPIC = "persistent://acme/orders/recovered"

regions = joined(sys.argv[1])
east, west = regions["east"], regions["west"]
receipts = []


def geo(region, *words):
    return run("geo", *words, "--admin-url", f"http://{region.host}:{region.ports['http']}")[0] == 0


def publish(producer, prefix, count):
    for number in range(count):
        producer.send(f"{prefix}-{number}".encode())
        receipts.append(f"{prefix}-{number}")


def publish_in_east(prefix, count):
    client = east.client()
    publish(client.create_producer(TOPIC, producer_name="till"), prefix, count)
    client.close()


def wait_for_west():
    until("west has everything", lambda: east.stats(TOPIC)["replication"]["west"]["replicationBacklog"] == 0)


east.http("POST", NAMESPACE + "/retention", {"retentionTimeInMinutes": -1, "retentionSizeInMB": -1})
east.http("POST", NAMESPACE + "/deduplication", True)
until("west has the policy", lambda: west.http("GET", NAMESPACE + "/deduplication"))
until("east is the primary region", lambda: geo(east, "switchover", "--to", "east"))
publish_in_east("first", 5)
wait_for_west()
west.kill()
publish_in_east("unreplicated", 20)
east.kill()
west.start()
assert geo(west, "failover", "--to", "west")

moving = west.client()
restarted = moving.create_producer(TOPIC, producer_name="till")
assert restarted.last_sequence_id() == 4, restarted.last_sequence_id()
east.start()
until("the failback succeeds", lambda: geo(west, "failback", "--to", "east"))
publish(restarted, "reused", 10)
moving.close()
wait_for_west()

east.stop()
subprocess.run(["cp", "-a", "--sparse=always", east.folder, east.folder + "-copy"], check=True)
east.start()
publish_in_east("erased", 5)
wait_for_west()
east.kill()
west.kill()
shutil.rmtree(east.folder)
shutil.move(east.folder + "-copy", east.folder)
east.start()
publish_in_east("restored", 10)
west.start()
wait_for_west()

assert geo(east, "switchover", "--to", "west")
reader = west.client()
got = drain(reader, TOPIC, len(receipts))
assert got == receipts, got
reader.close()
assert "older copy of its disk" in east.logged()
for region in regions.values():
    region.stop()
