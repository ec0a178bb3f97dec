"""A primary region loses all of its brokers, and keeps its storage nodes. The standby takes over."""

import sys
from contextlib import closing

import pulsar
from geo.kinds import NAMESPACE
from geo.links import Network, Site
from geo.witness import Witness, add_witness, await_eligible, protect, serves
from region import QUIET, until
from storage.node_roles import Pools

TOPIC = f"persistent://{NAMESPACE}/orders"


class SiteWithRoles(Site):
    """Three storage nodes, and one broker."""

    def __init__(self, folder, name, number):
        self.name, self.is_cut, self.worker = name, False, None
        pools = Pools(folder, name, number=number)
        self.nodes = list(pools.nodes)
        self.node = self.nodes[0]
        self.broker = pools.add("broker")


def connect(node):
    return closing(pulsar.Client(f"pulsar://127.0.0.1:{node.ports['pulsar']}", logger=QUIET))


def main(folder):
    network = Network()
    east = network.join(SiteWithRoles(folder, "east", 1))
    west = network.join(Site(folder, "west", 2))
    add_witness(network, Witness(folder))
    protect(east, "--auto-failover", "5s", "--max-loss", "0")
    await_eligible(east, west)
    with connect(east.broker) as client:
        client.subscribe(TOPIC, "app").close()
        client.create_producer(TOPIC).send(b"before")

    east.broker.kill()
    until("west has taken over", lambda: serves(west), 60)
    assert any("this region has no broker" in node.logged() for node in east.nodes)
    with connect(west.node) as client:
        client.create_producer(TOPIC).send(b"after")
        reader = client.create_reader(TOPIC, pulsar.MessageId.earliest)
        assert [reader.read_next(30_000).data() for _ in range(2)] == [b"before", b"after"]

    east.broker.start()
    await_eligible(west, east)
    east.broker.kill()


if __name__ == "__main__":
    main(sys.argv[1])
