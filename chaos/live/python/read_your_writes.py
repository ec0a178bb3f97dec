"""A node whose metadata lags serves what another node has just acknowledged, and keeps responding without a majority."""

import http.client
import sys
from collections.abc import Iterator
from contextlib import closing, contextmanager

from cluster import Cluster, Node
from region import until

ROUNDS = 5


@contextmanager
def lagging(node: Node) -> Iterator[None]:
    """The node gets the block's requests together with the metadata that they need."""
    node.freeze()
    try:
        yield
    finally:
        node.thaw()


def admin_requests(leader: Node, follower: Node, name: str) -> None:
    path = f"/admin/v2/namespaces/public/{name}"
    with closing(http.client.HTTPConnection(follower.host, follower.ports["http"], timeout=30)) as connection:
        for method, expected in (("PUT", 200), ("DELETE", 404)):
            with lagging(follower):
                leader.http(method, path)
                connection.request("GET", f"{path}/bundles")
            response = connection.getresponse()
            body = response.read()
            assert response.status == expected, (method, response.status, body)


def new_connection(leader: Node, follower: Node, name: str) -> None:
    path = f"/admin/v2/namespaces/public/{name}"
    leader.http("PUT", path)
    follower.http("GET", path)
    with lagging(follower):
        leader.http("DELETE", path)
        raw = follower.raw()
        raw.send("connect", client_version="raw", protocol_version=21)
        raw.send("lookup", topic=f"persistent://public/{name}/t", request_id=1)
    with raw:
        response = raw.wait_for("lookup_response")
        assert "does not exist; create it first" in str(response), response


def open_connection(leader: Node, follower: Node, name: str) -> None:
    topic = f"persistent://public/{name}/t"
    with follower.raw().log_in() as raw:
        with lagging(follower):
            leader.http("PUT", f"/admin/v2/namespaces/public/{name}")
            raw.send("lookup", topic=topic, request_id=1)
            raw.send("producer", topic=topic, producer_id=1, request_id=2)
            raw.send("subscribe", topic=topic, subscription="s", type=0, consumer_id=1, request_id=3)
        responses = [raw.receive() for _ in range(3)]
        assert "does not exist" not in str(responses), responses


def main() -> None:
    cluster = Cluster(sys.argv[1])
    try:
        until("all nodes are up", lambda: len(cluster.http("GET", "/admin/v2/brokers")) == 3)
        for check in (admin_requests, new_connection, open_connection):
            for number in range(ROUNDS):
                leader = cluster.leader()
                check(leader, next(node for node in cluster.nodes if node is not leader), f"{check.__name__}-{number}")
        last, *others = cluster.nodes
        namespaces = last.http("GET", "/admin/v2/namespaces/public")
        for node in others:
            node.kill()
        assert last.http("GET", "/admin/v2/namespaces/public") == namespaces
        with last.raw().log_in() as raw:
            assert raw.is_alive()
    finally:
        cluster.stop()


if __name__ == "__main__":
    main()
