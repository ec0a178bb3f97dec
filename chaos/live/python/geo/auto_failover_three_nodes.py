"""Three-node regions with a witness: no lost node causes a failover, and a cut, a kill and a freeze of the region do."""

import sys
from contextlib import closing

from geo.auto_failover import fail_over_three_times
from geo.connected import ConnectedClients
from geo.witness import PROBE, await_eligible, protect, record, regions_with_witness
from region import until

TIMEOUT_S = 5


def leases_lost(site):
    return sum(node.logged().count("no majority of the voters") for node in site.nodes)


def is_connected(node):
    status, voters = node.ask("GET", "/admin/v2/meridian/geo/failover")
    return status == 200 and voters["witnesses"]["witness"]["isUp"]


def lose_each_node(site, clients, end):
    """The node that has been alive longest is the gateway, so each turn moves that."""
    for node in site.nodes:
        with clients.publishing():
            end(node)
            until("the others are connected", lambda node=node: all(is_connected(one) for one in site.nodes if one is not node))
        node.start()
        until(f"{site.name}-{node.index} is connected", lambda node=node: is_connected(node))


def main(folder):
    _, east, west, _ = regions_with_witness(folder, 3)
    protect(east, "--auto-failover", f"{TIMEOUT_S}s")
    url = "pulsar://" + ",".join(f"127.0.0.1:{node.ports['pulsar']}" for node in east.nodes + west.nodes)
    with closing(ConnectedClients(folder, url, ["python"])) as clients:
        lose_each_node(east, clients, lambda node: node.stop())
        lose_each_node(east, clients, lambda node: node.kill())
        lose_each_node(west, clients, lambda node: node.kill())
        until("every node serves", lambda: all(node.ask("GET", PROBE)[0] == 200 for node in east.nodes))
        assert (record(west)["term"], leases_lost(east)) == (0, 0), (record(west), leases_lost(east))
        await_eligible(east, west)
        clients.check(east, "lost nodes", may_repeat=True)
        fail_over_three_times(east, west, clients)


if __name__ == "__main__":
    main(sys.argv[1])
