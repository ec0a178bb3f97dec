"""Nodes that are set to cache writes do so only once the last node is upgraded, and can be rolled back until then.
`MERIDIAN_OLDEST_BIN` names a binary from before format 17."""

import os
import sys

from cluster import Cluster
from kafka.kafka_clients import run_checks
from region import BINARY, until
from storage.write_caching_moves import POLICY, has_cached
from upgrade import OLDEST, REST_S, TOPICS, go_on, is_whole
from workload import Writer, prepare, read_back


def replace(node, program, writers):
    node.stop()
    node.program, node.before = program, ["env", "MERIDIAN_STORAGE__WRITE_CACHING=true"] if program == BINARY else []
    node.start()
    until("the region is whole", lambda: is_whole(cluster), 90)
    go_on(writers)


def mixed_versions():
    prepare(cluster)
    client, (first, second, last) = cluster.client(), cluster.nodes
    writers = [Writer(client, topic, REST_S) for topic in TOPICS]
    for writer in writers:
        writer.start()
    # The restart of the last node moves all topics to upgraded owners.
    for node, program in ((first, BINARY), (second, BINARY), (last, OLDEST)):
        replace(node, program, writers)
    assert any(cluster.owner(topic) is not last for topic in TOPICS)
    status, error = first.ask("POST", POLICY, True)
    assert status >= 400 and "upgrade every node" in str(error), (status, error)
    assert not has_cached(first) and not has_cached(second)
    for node, program in ((first, OLDEST), (last, BINARY), (first, BINARY)):
        replace(node, program, writers)
    until("writes are cached", lambda: sum(map(has_cached, cluster.nodes)) >= 2)
    first.http("POST", POLICY, True)
    owner = cluster.owner(TOPICS[0])
    owner.kill()
    owner.start()
    go_on(writers)
    for writer in writers:
        writer.stop()
        assert not (wrong := read_back(client, writer.topic, len(writer.receipts))), wrong


if __name__ == "__main__":
    if not os.path.exists(OLDEST):
        print("NOT RUN: there is no binary of the oldest version; `cargo xtask oldest` builds it from the git history")
        sys.exit()
    cluster = Cluster(os.path.abspath(sys.argv[1]), program=OLDEST)
    run_checks([mixed_versions], cluster.nodes)
