"""An unmounted or unshared directory is unavailable, and a node that starts without its store or with another one warns."""

import shutil
import sys
from contextlib import ExitStack, suppress
from pathlib import Path

from backups import FOREVER
from cluster import Cluster
from offload.stores import Directory
from offload.tiered import AT_ONCE, TieredRegion, Topic, confirm_copy, diagnose, toml
from region import until


def check_unmounted(folder, stack):
    store = Directory(folder / "single")
    region = TieredRegion(folder, store, "single", **AT_ONCE)
    stack.callback(region.kill)
    topic = Topic(region, "orders")
    topic.publish(30)
    topic.await_tiers("r")
    region.stop()
    mounted = store.root.rename(folder / "mounted")
    store.root.mkdir()
    region.start()
    until("startup warns", lambda: "the store lacks offloaded data" in region.logged())
    assert "mount the same file system" in topic.read_error()
    topic.publish(30)
    topic.await_error(str(store.root), "mount the same file system")
    assert diagnose(region)[0] == {"problem"} and list(store.root.iterdir()) == []
    mounted.rename(store.root)
    topic.await_tiers("rrr")
    topic.check()

    region.config.write_text("")
    region.restart()
    until("startup warns", lambda: f"offloaded to bucket {store.root} cannot be read" in region.logged())
    assert "no object store" in topic.read_error()
    levels, text = diagnose(region)
    assert levels == {"problem"} and "cannot be read or deleted" in text, text
    topic.publish(1)


def check_copied_data_directory(folder, stack):
    """A topic is deleted in an outdated copy that was confirmed by mistake. The original keeps its objects."""
    folder.mkdir()
    store = Directory(folder)
    region = TieredRegion(folder, store, **AT_ONCE)
    stack.callback(region.kill)
    topic = Topic(region, "orders")
    topic.publish(30)
    topic.await_tiers("r")
    region.restart()
    until("the stamp is written", lambda: any(file.name[7:].isdigit() for file in store.root.glob("east/.owner-*")))
    region.stop()
    data, (stamp,) = Path(region.folder), store.root.glob("east/.owner-*")
    copy, copied_at = shutil.copytree(data, folder / "copy"), stamp.read_text()
    region.start()
    until("the original raises the stamp", lambda: stamp.read_text() != copied_at)
    region.stop()

    original = data.rename(folder / "original")
    copy.rename(data)
    region.start()
    confirm_copy(region, store)
    topic.delete()
    until("the copy is recognized", lambda: f"delete object east/{stamp.name}" in region.logged())
    until("doctor reports it", lambda: stamp.name in diagnose(region)[1])
    region.stop()

    shutil.rmtree(data)
    original.rename(data)
    region.start()
    topic.check()
    topic.delete()
    stamp.unlink()
    until("the original deletes its objects", lambda: store.objects() == [])


class OwnDirectories:
    """A `net` in which each node has its own working directory."""

    def __init__(self, folder):
        self.hosts, self.directories = ["127.0.0.1"] * 3, [folder / f"machine-{index}" for index in range(3)]
        for directory in self.directories:
            directory.mkdir()

    def command(self, index):
        return ["env", "-C", str(self.directories[index])]


def check_not_shared(folder, stack):
    """The bucket has the same path on all nodes, which leads to another directory on each."""
    machines = OwnDirectories(folder)
    cluster = Cluster(str(folder), extra=toml(Directory(folder), bucket="/proc/self/cwd/cold", **AT_ONCE), net=machines)
    for node in cluster.nodes:
        stack.callback(node.kill)
    until("two nodes warn", lambda: sum("mount the same file system" in node.logged() for node in cluster.nodes) == 2)
    (creator,) = [node for node in cluster.nodes if "mount the same file system" not in node.logged()]
    cluster.http("POST", "/admin/v2/namespaces/public/default/retention", FOREVER)
    topics = (Topic(cluster, f"orders-{number}") for number in range(100))
    topic = next(topic for topic in topics if cluster.owner(topic.name) is creator)
    topic.publish(30)
    topic.await_error("no other node sees directory")
    assert topic.tiers() == "ol"
    policy = "/admin/v2/namespaces/public/default/storageClass"
    assert all("needs a shared store" in str(node.ask("POST", policy, "object")) for node in cluster.nodes)
    shared = machines.directories[creator.index] / "cold"
    for index, directory in enumerate(machines.directories):
        if index != creator.index:
            with suppress(FileNotFoundError):
                (directory / "cold").rmdir()
            (directory / "cold").symlink_to(shared)
    topic.await_tiers("r")
    assert diagnose(creator)[0] == {"ok"}
    for name in ("object", "disk"):
        creator.http("POST", policy, name)
    creator.kill()
    topic.check()


def main():
    folder = Path(sys.argv[1])
    with ExitStack() as stack:
        check_unmounted(folder, stack)
        check_not_shared(folder, stack)
        check_copied_data_directory(folder / "copied", stack)


if __name__ == "__main__":
    main()
