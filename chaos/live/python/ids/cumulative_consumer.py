"""One Python consumer acknowledges cumulatively and is never restarted, while its namespace moves between east (region 1) and
west (region 2). It gets every message under growing ids: new ones, a backlog that was stored before the move, and messages that
a lost region delivers when it returns. Readers and seeks continue exactly after ids of the other region."""

import sys

import pulsar
from region import joined, run, until

NAMESPACE = "acme/orders"
TOPIC = f"persistent://{NAMESPACE}/ids"
WAIT_MS = 30_000

regions = joined(sys.argv[1])
east, west = regions["east"], regions["west"]
for region in regions.values():
    region.http("POST", f"/admin/v2/namespaces/{NAMESPACE}/retention", {"retentionTimeInMinutes": -1, "retentionSizeInMB": -1})
client = pulsar.Client(
    f"pulsar://127.0.0.1:{east.ports['pulsar']},127.0.0.1:{west.ports['pulsar']}",
    logger=pulsar.ConsoleLogger(pulsar.LoggerLevel.Error),
)
receipts, delivered = {}, {}


def move(command, to, *flags):
    address = f"http://127.0.0.1:{to.ports['http']}"
    code, output, errors = run("geo", command, "--to", to.name, "--namespace", NAMESPACE, "--admin-url", address, *flags)
    assert code == 0, (output, errors)


def publish(region, *names):
    publisher = region.client()
    producer = publisher.create_producer(TOPIC)
    for name in names:
        receipts[name] = producer.send(name.encode())
    publisher.close()


def expect(*names):
    """The consumer's next messages, apart from redeliveries. Returns the last one."""
    for name in names:
        message = consumer.receive(WAIT_MS)
        while message.data().decode() != name:
            assert message.data().decode() in delivered, f"{message.data()} came instead of {name}"
            message = consumer.receive(WAIT_MS)
        assert all(message.message_id() > before for before in delivered.values()), f"the id of {name} went backwards"
        assert max(message.message_id().ledger_id(), message.message_id().entry_id()) < 2**53
        delivered[name] = message.message_id()
    return message


def first_read(local, start, inclusive):
    reader = local.create_reader(TOPIC, start, start_message_id_inclusive=inclusive)
    first = reader.read_next(WAIT_MS).data()
    reader.close()
    return first


def backlog(region):
    return region.stats(TOPIC)["subscriptions"].get("s", {}).get("msgBacklog")


def acknowledge(message, *live):
    consumer.acknowledge_cumulative(message)
    until("the acknowledgement is stored", lambda: all(backlog(region) == 0 for region in live))


until("the regions are connected", lambda: run("geo", "status", "--admin-url", f"http://127.0.0.1:{east.ports['http']}")[0] == 0)
move("switchover", west)
consumer = client.subscribe(
    TOPIC, "s", initial_position=pulsar.InitialPosition.Earliest, replicate_subscription_state_enabled=True
)
publish(west, "first")
acknowledge(expect("first"), east, west)
assert delivered["first"] == receipts["first"]

for step, target in enumerate((east, west, east, west)):
    move("switchover", target)
    publish(target, f"new-{step}")
    acknowledge(expect(f"new-{step}"), east, west)

# East stores a backlog. Then west stores one more message that east does not get, and is lost.
publish(west, "backlog-0", "backlog-1")
until("east has the backlog", lambda: backlog(east) == 2)
east.kill()
publish(west, "late")
west.kill()
east.start()
move("failover", east, "--accept-loss")
until("the consumer is in east", lambda: east.stats(TOPIC)["subscriptions"]["s"]["consumers"])
publish(east, "after")
acknowledge(expect("backlog-0", "backlog-1", "after"), east)
west.start()
acknowledge(expect("late"), east, west)
move("switchover", west)
publish(west, "last")
acknowledge(expect("last"), east, west)

# Each region has stored "new-1" at another position, and the consumer saw a third id for it.
for region in regions.values():
    local = region.client()
    for start in (receipts["new-1"], delivered["new-1"]):
        # After the restarts the regions need a second to exchange their positions. Until then a reader starts too early.
        until("an inclusive reader starts at its id", lambda local=local, start=start: first_read(local, start, True) == b"new-1")
        assert first_read(local, start, False) == b"new-2", (region.name, str(start))
    seeker = local.subscribe(TOPIC, f"seeker-{region.name}")
    seeker.seek(delivered["new-1"])
    assert [seeker.receive(WAIT_MS).data() for _ in range(2)] == [b"new-2", b"new-3"], region.name
    local.close()

print(f"{len(delivered)} messages under growing ids through five switchovers and a failover")
client.close()
for region in regions.values():
    region.stop()
