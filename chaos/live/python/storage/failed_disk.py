"""A disk of one node in three fails and is repaired online. It then stays away, and returns when another is lost."""

import glob
import os
import shutil
import sys

from faults import Traced
from limbo import metric
from region import run, until
from storage.disk_layout import ClusterWithDisks, disks, states
from storage.receipts import TOPICS, Receipts


class FsyncsFail(Traced):
    inject_as = "error=EIO"

    def paths(self, node):
        return [os.path.realpath(path) for path in glob.glob(disks(node)[1]["path"] + "/log-*")]


def has_replicas(node, receipts):
    """Whether the node's online disks have the first message of every topic."""
    replicas = 0
    for disk in disks(node):
        if disk["state"] == "online":
            for path in sorted(glob.glob(disk["path"] + "/log-*"))[:1]:
                with open(path, "rb") as file:
                    replicas += file.read(8 << 20).count(receipts.rounds[0])
    return replicas >= len(TOPICS)


def wait_for_replicas(node, receipts):
    until("the node has its replicas", lambda: has_replicas(node, receipts), 120)


def fail_disk(cluster, node, receipts):
    fault = FsyncsFail("fsyncs fail", "other")
    fault.inject(cluster, None, node)
    receipts.publish()
    until("the disk has failed", lambda: states(node) == ["online", "failed"])
    fault.end_tracer()
    receipts.verify()
    wait_for_replicas(node, receipts)
    until("limbo has ended", lambda: metric([cluster.leader()], "meridian_ledgers_in_limbo") == 0, 120)
    until("the failure is recorded", lambda: "marked for repair" in node.logged())
    assert node.running() and metric([node], "meridian_disk_failed") == 1
    url, disk = f"http://127.0.0.1:{node.ports['http']}", disks(node)[1]
    table = run("admin", "--admin-url", url, "cluster", "disks")
    assert table[1].splitlines()[2].split()[:2] == [disk["id"], "failed"], table
    report = run("doctor", "--admin-url", url)
    assert "a disk has failed" in report[1] and disk["path"] in report[1], report


def main():
    if not shutil.which("strace"):
        print("NOT RUN: needs strace", flush=True)
        return
    cluster = ClusterWithDisks(os.path.abspath(sys.argv[1]))
    node, receipts = next(node for node in cluster.nodes if node is not cluster.leader()), Receipts(cluster)
    until("all nodes are up", lambda: metric(cluster.nodes, "meridian_members_up") == 9)
    receipts.publish()
    wait_for_replicas(node, receipts)
    first, second = disks(node)
    fail_disk(cluster, node, receipts)

    node.kill()
    os.rename(second["path"], second["path"] + "-unmounted")
    node.start()
    assert states(node) == ["online", "failed"] and not os.path.exists(second["path"])

    # The stale disk returns, and the disk with the marks and the new replicas of its ledgers is lost.
    node.kill()
    os.rename(second["path"] + "-unmounted", second["path"])
    shutil.rmtree(first["path"])
    code, _, error = run("server", "--config", node.config)
    assert code == 78 and f"--lost-disk {first['id']}" in error, (code, error)
    with open(node.config, "a") as file:
        file.write(f'lost_disks = ["{first["id"]}"]\n')
    node.start()
    assert states(node) == ["online", "online"] and disks(node)[0]["id"] != first["id"]
    receipts.verify()
    wait_for_replicas(node, receipts)
    cluster.stop()


if __name__ == "__main__":
    main()
    os._exit(0)
