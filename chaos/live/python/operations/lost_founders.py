"""All founders lose their disks, while two nodes that joined later keep theirs. No second region is created."""

import sys
from pathlib import Path

from cluster import Cluster
from kafka.kafka_clients import run_checks
from members import join, number, votes
from operations.lost_majority import recover, wait_for_waiting_node
from operations.nodes import empty_disk, is_ready, wait_until_ready
from region import run, until

NAMESPACE = "public/kept"


def wait_for_five_voters():
    until("all five vote", lambda: all(votes(cluster, number(cluster, node)) for node in cluster.nodes))


def empty_founders_wait_for_the_later_nodes_and_name_the_remedy():
    for founder in founders:
        founder.kill()
    for founder in founders:
        empty_disk(founder)
        founder.launch()
    for founder in founders:
        wait_for_waiting_node(founder)
        until("its log names the remedy", lambda founder=founder: "cluster recover" in founder.logged())

    code, output, _ = run("admin", "--admin-url", f"http://127.0.0.1:{later_nodes[0].ports['http']}", "cluster", "status")
    assert code == 0 and "does not reach the majority" in output, output


def they_join_the_recovered_region():
    code, _, error = recover(later_nodes[0], "--accept-loss")
    assert code == 0, error
    for founder in founders:
        founder.ready()
        assert NAMESPACE in founder.http("GET", "/admin/v2/namespaces/public")
    wait_until_ready(cluster)
    wait_for_five_voters()


def they_also_join_if_they_start_only_after_the_recovery():
    for founder in founders:
        founder.kill()
        empty_disk(founder)
    code, _, error = recover(later_nodes[0], "--accept-loss")
    assert code == 0, error
    until("the survivors are ready", lambda: all(map(is_ready, later_nodes)))
    for founder in founders:
        founder.launch()
    for founder in founders:
        founder.ready()
        assert NAMESPACE in founder.http("GET", "/admin/v2/namespaces/public")


def they_create_a_new_region_once_the_later_nodes_are_gone():
    for node in cluster.nodes:
        node.kill()
    del cluster.nodes[3:]
    for founder in founders:
        empty_disk(founder)
    cluster.start()
    assert NAMESPACE not in cluster.http("GET", "/admin/v2/namespaces/public")

    code, _, error = run("server", "--config", later_nodes[0].config)
    assert code == 78 and "may have the only copy" in error, (code, error)


if __name__ == "__main__":
    cluster = Cluster(str(Path(sys.argv[1]).absolute()))
    founders = list(cluster.nodes)
    cluster.http("PUT", f"/admin/v2/namespaces/{NAMESPACE}")
    later_nodes = [join(cluster, index) for index in (3, 4)]
    for later_node in later_nodes:
        later_node.start()
    cluster.nodes += later_nodes
    wait_for_five_voters()
    checks = [
        empty_founders_wait_for_the_later_nodes_and_name_the_remedy,
        they_join_the_recovered_region,
        they_also_join_if_they_start_only_after_the_recovery,
        they_create_a_new_region_once_the_later_nodes_are_gone,
    ]
    run_checks(checks, cluster.nodes)
