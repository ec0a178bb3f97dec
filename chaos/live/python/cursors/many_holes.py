"""A subscription with more holes than one page of a listing holds keeps them through a crash, sends them to a region that was
down, and comes back from a backup. An optional second argument is the number of holes."""

import sys
from contextlib import ExitStack

from backups import Operator, furnish, path
from region import joined, run, until

HOLES = int(sys.argv[2]) if len(sys.argv) > 2 else 25_000
TOPIC = "acme/orders/t"
PATIENCE = 60 + HOLES // 1000


def subscription(region, topic=TOPIC):
    status, stats = region.ask("GET", f"{path(topic)}/stats")
    return stats["subscriptions"].get("s", {}) if status == 200 else {}


def has_the_holes(region, topic=TOPIC):
    stats = subscription(region, topic)
    return (stats.get("msgBacklog"), stats.get("ackHoles")) == (HOLES, HOLES)


def main():
    folder = sys.argv[1]
    with ExitStack() as stack:
        east, west = joined(folder).values()
        stack.callback(east.kill)
        stack.callback(west.kill)
        client = east.client()
        consumer = client.subscribe(TOPIC, "s", replicate_subscription_state_enabled=True)
        producer = client.create_producer(TOPIC, block_if_queue_full=True)
        for _ in range(2 * HOLES):
            producer.send_async(b"m", lambda *_: None)
        producer.flush()
        until("west has the messages", lambda: subscription(west).get("msgBacklog") == 2 * HOLES, PATIENCE)
        west.stop()
        for _ in range(HOLES):
            consumer.receive(30_000)
            consumer.acknowledge(consumer.receive(30_000))
        until("east has the acknowledgements", lambda: has_the_holes(east), PATIENCE)
        client.close()

        # The first write after a restart replaces the cursor ledger with a snapshot.
        east.stop()
        east.start()
        east.http("PUT", f"{path(TOPIC)}/subscription/s/properties", {"written": "again"})
        east.kill()
        east.start()
        assert has_the_holes(east), subscription(east)

        west.start()
        until("west has the acknowledgements", lambda: has_the_holes(west), PATIENCE)
        operator = Operator([east], f"{folder}/backups")
        code, out, error = run("geo", "verify", *operator.region)
        assert code == 0 and "1 subscription with matching acknowledgements" in out, (out, error)

        operator.backup("--tenant", "acme")
        furnish(east, "copy/orders")
        operator.restore("--into", "copy", "--existing", "keep")
        assert has_the_holes(east, "copy/orders/t"), subscription(east, "copy/orders/t")


if __name__ == "__main__":
    main()
