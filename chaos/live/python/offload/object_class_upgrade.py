"""The storage class `object` waits for the last node's upgrade, and then keeps older versions out.
`MERIDIAN_OLDEST_BIN` names a binary from before format 18."""

import sys
from pathlib import Path

from cluster import Cluster, Node
from kafka.kafka_clients import run_checks
from offload.object_class import POLICY, data_format
from offload.stores import Directory
from region import BINARY, free_ports, until
from upgrade import OLDEST, is_whole


def upgrade() -> None:
    first = cluster.nodes[0]
    for node in cluster.nodes:
        assert node is first or "upgrade every node" in str(first.ask("POST", POLICY, "object"))
        node.stop()
        node.program, node.before = (
            BINARY,
            ["env", "MERIDIAN_OFFLOAD__DRIVER=filesystem", f"MERIDIAN_OFFLOAD__BUCKET={store.root}"],
        )
        node.start()
        until("the region is whole", lambda: is_whole(cluster), 90)
    first.http("POST", POLICY, "object")
    client = cluster.client()
    producer, folders = client.create_producer("orders"), [Path(node.folder, "data") for node in cluster.nodes]
    until("all nodes have format 18", lambda: producer.send(b"x") and set(map(data_format, folders)) == {18})
    client.close()


def assert_refused(node: Node, reason: str) -> None:
    node.program, node.before = OLDEST, []
    node.launch()
    try:
        until(f"the log says '{reason}'", lambda: reason in node.logged())
    finally:
        node.kill()


def older_nodes() -> None:
    ports = dict(zip(("pulsar", "http", "quic", "peer"), free_ports(4), strict=True))
    new = Node(cluster.folder, cluster.name, 3, ports, cluster.config(3, ports, join=cluster.founders), "127.0.0.1")
    by_region = "cannot read the storage class object"
    assert_refused(new, by_region)
    cluster.nodes[2].stop()
    # Version 0.1.0 does not check the format of its data directory.
    assert_refused(cluster.nodes[2], by_region if OLDEST.endswith("1831921") else "has format 18")


if __name__ == "__main__":
    if not Path(OLDEST).is_file():
        print("NOT RUN: there is no binary of the oldest version; `cargo xtask oldest` builds it")
        sys.exit(0)
    folder = Path(sys.argv[1]).resolve()
    store = Directory(folder)
    cluster = Cluster(str(folder), program=OLDEST)
    run_checks([upgrade, older_nodes], cluster.nodes[:2])
