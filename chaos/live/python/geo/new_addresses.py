"""Regions and a witness learn the addresses of a region that scales or moves, and keep those that an operator has registered."""

import sys
from contextlib import ExitStack
from pathlib import Path

from cluster import Cluster
from geo.connect import CLUSTERS, must_connect, url
from geo.witness import Witness
from members import admin, join, nodes, number
from region import Region, free_ports, run, until

PORTS = {"replicatorUrl": "quic", "brokerServiceUrl": "pulsar", "serviceUrl": "http"}


def ports_in(server, cluster, field):
    addresses = server.http("GET", f"{CLUSTERS}/{cluster}")[field].split(",")
    return sorted(int(address.rpartition(":")[2]) for address in addresses)


class World:
    """North knows east's replication port and admin API under the address of one node, as under that of a load balancer."""

    def __init__(self, folder, stack):
        self.east = Cluster(folder)
        stack.callback(self.east.stop)
        self.west = Region(folder, "west", "--region-number", "2")
        stack.callback(self.west.kill)
        self.north = Region(folder, "north", "--region-number", "3")
        stack.callback(self.north.kill)
        self.witness = Witness(folder)
        stack.callback(self.witness.kill)

        self.first = self.east.nodes[0]
        for own, peer in ((self.first, self.west), (self.first, self.north), (self.west, self.north)):
            must_connect(own, peer)
        assert run("geo", "add-witness", "--url", self.witness.url, "--admin-url", url(self.first))[0] == 0
        self.by_operator = {"replicatorUrl": f"quic://127.0.0.1:{self.first.ports['quic']}", "serviceUrl": url(self.first)}
        self.north.http("POST", f"{CLUSTERS}/east", self.north.http("GET", f"{CLUSTERS}/east") | self.by_operator)

    def await_addresses(self):
        for server, fields in (
            (self.first, PORTS),
            (self.west, PORTS),
            (self.witness, ["replicatorUrl"]),
            (self.north, ["brokerServiceUrl"]),
        ):
            for field in fields:
                ports = sorted(node.ports[PORTS[field]] for node in self.east.nodes)

                def is_current(server=server, field=field, ports=ports):
                    return ports_in(server, "east", field) == ports

                until(f"{server.name} has the {field} of {len(ports)} nodes", is_current)
        assert self.by_operator.items() <= self.north.http("GET", f"{CLUSTERS}/east").items()


def scale_up(world):
    for index in (3, 4):
        node = join(world.east, index)
        world.east.nodes.append(node)
        node.start()
    world.await_addresses()


def scale_down_while_the_witness_is_stopped(world):
    world.witness.stop()
    for _ in range(2):
        node_id = number(world.east, world.east.nodes[-1])
        world.east.nodes.pop().stop()
        until("the node is down", lambda node_id=node_id: not nodes(world.east)[node_id]["up"])
        until("the node is removed", lambda node_id=node_id: admin(world.east, "cluster", "remove-node", str(node_id))[0] == 0)
    world.witness.start()
    world.await_addresses()


def move_one_node(world):
    node = world.east.nodes[-1]
    node.stop()
    node.ports |= dict(zip(PORTS.values(), free_ports(3), strict=True))
    Path(node.config).write_text(world.east.config(node.index, node.ports))
    node.start()
    world.await_addresses()


def move_the_witness(world):
    world.witness.stop()
    [port] = free_ports(1)
    world.witness.ports["quic"] = port
    world.witness.start()
    for server in (world.first, world.west, world.north):
        until(f"{server.name} has the new port", lambda server=server: ports_in(server, "witness", "replicatorUrl") == [port])


def main(folder):
    with ExitStack() as stack:
        world = World(folder, stack)
        for check in (scale_up, scale_down_while_the_witness_is_stopped, move_one_node, move_the_witness):
            check(world)
            print(f"{check.__name__}: passed", flush=True)


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve())
