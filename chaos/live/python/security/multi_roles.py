"""A token with several roles, on every node of a region and over every protocol. The members metric is checked at the end,
while the region is at hand."""

import json
import re
import sys
import urllib.error
import urllib.request
from contextlib import closing
from pathlib import Path
from typing import Any

import pulsar
import websocket
from cluster import Cluster, Node
from region import until
from tokens import Keys

NAMESPACE = "/admin/v2/namespaces/public/default"
TOPIC = "persistent/public/default/orders"


def ask(node: Node, path: str, token: str, body: Any = None, original: str = "") -> tuple[int, str]:
    headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json", "X-Original-Principal": original}
    data = json.dumps(body).encode() if body else None
    url = f"http://{node.host}:{node.ports['http']}{path}"
    while True:
        try:
            with urllib.request.urlopen(urllib.request.Request(url, data, headers), timeout=30) as response:
                return response.status, response.read().decode()
        except urllib.error.HTTPError as error:
            if error.code != 307:
                return error.code, error.read().decode()
            url = error.headers["Location"]  # urllib does not follow the redirect of a POST.


def check_admin(node: Node, keys: Keys, member: str) -> None:
    """Super users, tenant admins, the metrics role and the console all see further roles."""
    assert ask(node, "/admin/v2/tenants", keys.token("carol", "--roles", "guest,admin"))[0] == 200
    assert ask(node, "/admin/v2/tenants", member)[0] == 401
    assert ask(node, "/metrics", keys.token("carol", "--roles", "guest,scraper"))[0] == 200
    assert ask(node, "/metrics", member)[0] == 403
    owner = keys.token("carol", "--roles", "guest,owner")
    # Pulsar's proxy forwards the client's token and repeats its primary role.
    for original in ("", "carol"):
        assert ask(node, "/admin/v2/namespaces/acme", owner, original=original)[0] == 200
    status, text = ask(node, "/admin/v2/namespaces/acme", member)
    assert status == 403 and "role 'carol' (and 2 more in its token)" in text, (status, text)
    assert json.loads(ask(node, "/admin/v2/meridian/console/caller", owner)[1])["tenants"] == ["acme"]
    assert json.loads(ask(node, "/admin/v2/meridian/console/caller", member)[1])["namespaces"] == ["public/default"]


def check_messages(cluster: Cluster, member: str, reader: str) -> None:
    """One role may produce and another may consume. Two of the nodes do not own the topic, and relay their WebSockets."""
    with closing(cluster.client(authentication=pulsar.AuthenticationToken(member))) as client:
        consumer = client.subscribe("orders", "s")
        client.create_producer("orders").send(b"binary")
        assert consumer.receive(30_000).data() == b"binary"
        for node in cluster.nodes:
            body = {"messages": [{"payload": "http"}]}
            assert ask(node, f"/topics/{TOPIC}", reader, body)[0] == 403
            assert ask(node, f"/topics/{TOPIC}", member, body)[0] == 200
            assert consumer.receive(30_000).data() == b"http"
            url = f"ws://{node.host}:{node.ports['http']}/ws/v2/producer/{TOPIC}?token={member}"
            with closing(websocket.create_connection(url, timeout=30, redirect_limit=0)) as socket:
                socket.send(json.dumps({"payload": "d3M="}))
                assert json.loads(socket.recv())["result"] == "ok"
            assert consumer.receive(30_000).data() == b"ws"
            assert ask(node, f"/admin/v2/{TOPIC}/subscriptions", member) == (200, '["s"]')


def members(node: Node) -> list[str]:
    return re.findall(r"^meridian_members(?:_up)?\{.*\} (\d+)$", ask(node, "/metrics", node.token)[1], re.MULTILINE)


def check_members(cluster: Cluster) -> None:
    first, second, third = cluster.nodes
    until("three members are up", lambda: members(first) == ["3", "3"])
    third.kill()
    until("one member is missing", lambda: members(first) == ["3", "2"], 60)
    second.kill()
    until("the last node reports the lost majority", lambda: members(first) == ["3", "1"], 60)


def main(folder: str) -> None:
    keys = Keys(folder, "secret")
    settings = {"authorization_provider": "multi_roles", "authenticate_metrics_endpoint": True, "metrics_roles": ["scraper"]}
    cluster = Cluster(folder, extra=Path(keys.config(f"{folder}/auth.toml", **settings)).read_text())
    try:
        for node in cluster.nodes:
            node.token = keys.token("admin")
        cluster.http("PUT", "/admin/v2/tenants/acme", {"adminRoles": ["owner"], "allowedClusters": ["east"]})
        cluster.http("POST", f"{NAMESPACE}/permissions/writer", ["produce"])
        cluster.http("POST", f"{NAMESPACE}/permissions/reader", ["consume"])
        member, reader = keys.token("carol", "--roles", "writer,reader"), keys.token("carol", "--roles", "guest,reader")
        topics = "/admin/v2/persistent/public/default"
        until("every node has the grants", lambda: all(ask(node, topics, reader)[0] == 200 for node in cluster.nodes))
        check_admin(cluster.nodes[1], keys, member)
        check_messages(cluster, member, reader)
        cluster.http("PUT", "/admin/v2/meridian/revoked-tokens", {"subject": "writer"})
        until("every node refuses the token", lambda: all(ask(node, topics, member)[0] == 401 for node in cluster.nodes))
        assert ask(cluster.nodes[0], topics, reader)[0] == 200
        check_members(cluster)
    finally:
        for node in cluster.nodes:
            if node.running():
                node.kill()


if __name__ == "__main__":
    main(sys.argv[1])
