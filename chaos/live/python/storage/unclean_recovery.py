"""Open ledgers lose two of three replicas, or their only one. Their topics return once a node has `unclean_recovery`."""

import os
import shutil
import sys

import pulsar
from cluster import Node
from limbo import metric
from region import Region, until
from storage.disk_layout import ClusterWithDisks, disks
from storage.failed_disk import wait_for_replicas
from storage.receipts import TOPICS, Receipts


def is_available(region):
    client = region.client(operation_timeout_seconds=3)
    try:
        client.create_producer(TOPICS[0])
    except pulsar.PulsarException:
        return False
    finally:
        client.close()
    return True


def erase(lost):
    for disk in lost:
        shutil.rmtree(disk["path"])
    return [disk["id"] for disk in lost]


def append_setting(node, line):
    with open(node.config, "a") as file:
        print(line, file=file)


def check_two_of_three(directory):
    cluster = ClusterWithDisks(directory)
    (*damaged, intact), receipts = cluster.nodes, Receipts(cluster)
    until("all nodes are up", lambda: metric(cluster.nodes, "meridian_members_up") == 9)
    receipts.verify()
    wait_for_replicas(intact, receipts)
    lost = {node: disks(node) for node in damaged}
    # All stop together, so that none recovers another's ledgers.
    for step in (lambda node: node.process.kill(), Node.kill):
        for node in cluster.nodes:
            step(node)
    for node in damaged:
        append_setting(node, f"lost_disks = {erase(lost[node])}")
    for step in (Node.launch, Node.ready):
        for node in cluster.nodes:
            step(node)
    assert not is_available(cluster)

    damaged[0].kill()
    append_setting(damaged[0], "unclean_recovery = true")
    damaged[0].start()
    receipts.verify()
    assert "can drop acknowledged messages" in damaged[0].logged()
    cluster.stop()


def check_only_replica(directory):
    node = Region(directory, "standalone", f"--log-dir={directory}/only")
    receipts, client = Receipts(node), node.client()
    consumer = client.subscribe(TOPICS[0], "reader")
    receipts.verify()
    consumer.acknowledge(consumer.receive(30_000))
    client.close()
    lost = disks(node)
    node.kill()
    config = os.path.join(directory, "standalone.toml")
    with open(config, "w") as file:
        file.write(f"[storage]\nlost_disks = {erase(lost)}\nunclean_recovery = true\n")
    node.flags = [*node.flags, f"--config={config}"]
    node.start()
    receipts.rounds = []
    receipts.verify()
    node.http("DELETE", f"/admin/v2/{TOPICS[0].replace('://', '/')}?force=true")
    node.stop()


if __name__ == "__main__":
    check_two_of_three(os.path.abspath(sys.argv[1]))
    check_only_replica(os.path.abspath(sys.argv[1]))
    os._exit(0)
