"""Every disk of a region is replaced in turn, and nodes are stopped beside one that is down. Nobody changes the membership."""

import os
import sys

from cluster import Cluster
from kafka.kafka_clients import run_checks
from limbo import metric
from members import admin, nodes, number, votes
from operations.nodes import Traffic, can_stop, empty_disk, is_ready, wait_until_ready
from region import until
from upgrade import go_on


def wait_for_exit(node):
    assert node.process.wait(120) == 0


def replace_all_as_soon_as_each_is_ready():
    """As under a disruption budget. A kill does not wait, so readiness alone must be enough."""
    for node in cluster.nodes:
        node.kill()
        empty_disk(node)
        node.start()
        wait_until_ready(cluster)
    assert sorted(nodes(cluster)) == [4, 5, 6]
    assert all(votes(cluster, one) for one in (4, 5, 6))
    code, _, error = admin(cluster, "cluster", "remove-node", "1")
    assert code == 0, error
    go_on(traffic.writers)


def replace_all_without_looking_at_readiness():
    """Each node gets SIGTERM as soon as the last one has started, so the wait for the region alone must be enough."""
    for node in cluster.nodes:
        node.process.terminate()
        wait_for_exit(node)
        empty_disk(node)
        node.start()
    wait_until_ready(cluster)
    assert sorted(nodes(cluster)) == [7, 8, 9]
    go_on(traffic.writers)


def a_stop_waits_for_a_node_that_is_down():
    other, leaving, sick = cluster.nodes
    sick.kill()
    until("the node counts as down", lambda: not nodes(cluster)[number(cluster, sick)]["up"])
    code, error = can_stop(cluster, leaving)
    assert code == 1 and "no majority" in error, (code, error)

    leaving.process.terminate()
    until("the node says why it waits", lambda: "no majority, with 1 of 3 voters" in leaving.logged())
    go_on(traffic.writers)
    assert leaving.running() and is_ready(leaving)
    assert metric([leaving], "meridian_node_awaits_stop") == 1
    assert "waiting to stop" in admin(cluster, "cluster", "status")[1]

    sick.start()
    wait_for_exit(leaving)
    assert can_stop(cluster, other)[0] == 1
    leaving.start()
    until("the next node may stop", lambda: can_stop(cluster, other)[0] == 0, 60)


def of_two_signalled_nodes_one_stops():
    first, second, _ = cluster.nodes
    first.process.terminate()
    second.process.terminate()
    until("one has exited", lambda: not first.running() or not second.running(), 60)
    stopped, waiting = (second, first) if first.running() else (first, second)
    go_on(traffic.writers)
    assert waiting.running()

    stopped.start()
    wait_for_exit(waiting)
    waiting.start()
    wait_until_ready(cluster)


def a_whole_region_stops_and_nothing_is_lost():
    cluster.stop()
    cluster.start()
    go_on(traffic.writers)
    traffic.verify()


if __name__ == "__main__":
    cluster = Cluster(os.path.abspath(sys.argv[1]), extra="stop_wait_seconds = 600")
    wait_until_ready(cluster)
    traffic = Traffic(cluster)
    go_on(traffic.writers)
    checks = [
        replace_all_as_soon_as_each_is_ready,
        replace_all_without_looking_at_readiness,
        a_stop_waits_for_a_node_that_is_down,
        of_two_signalled_nodes_one_stops,
        a_whole_region_stops_and_nothing_is_lost,
    ]
    run_checks(checks, cluster.nodes)
