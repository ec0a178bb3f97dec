"""With only TLS ports open, clients with a certificate or a token publish and read through a node that is not the owner."""

import base64
import json
import ssl
import sys
import urllib.error
import urllib.request
from contextlib import closing

import websocket
from certificates import CLIENT, SERVER, Authority
from cluster import Cluster, Node
from members import move
from region import free_ports, parse, run, until

NAMESPACE = "/admin/v2/namespaces/public/default"
PARTITIONS = 12
ORDERS = "persistent/public/default/orders"
SPREAD = "persistent/public/default/spread"


class TlsCluster(Cluster):
    """Three nodes without plaintext ports. `ports["pulsar"]` and `ports["http"]` of a node are its TLS ports."""

    def __init__(self, folder: str) -> None:
        self.authority = Authority(folder)
        self.server = self.authority.issue("localhost", SERVER)
        self.secret = self.authority.path("secret.key")
        assert run("token", "keygen", "--out", self.secret)[0] == 0
        self.admin, self.app, self.stranger = (self.login(role) for role in ("admin", "app", "stranger"))
        ports = iter(free_ports(12))
        super().__init__(folder, plans=[{name: next(ports) for name in ("pulsar", "http", "quic", "peer")} for _ in range(3)])
        for node in self.nodes:
            node.ask = lambda method, path, body=None, _token=None, node=node: request(node, self.admin, method, path, body)

    def login(self, role: str | None) -> ssl.SSLContext:
        context = ssl.create_default_context(cafile=self.authority.certificate)
        context.verify_flags &= ~ssl.VERIFY_X509_STRICT
        if role:
            context.load_cert_chain(*self.authority.issue(role, CLIENT))
        return context

    def config(self, index: int, ports: dict[str, int]) -> str:
        return f"""{super().config(index, {**ports, "pulsar": '""', "http": '""'})}
[auth]
authentication_enabled = true
authorization_enabled = true
super_user_roles = ["admin"]
token_secret_key = "{self.secret}"
authentication_providers = ["token", "tls"]
[tls]
pulsar_port = {ports["pulsar"]}
https_port = {ports["http"]}
certificate_file = "{self.server[0]}"
key_file = "{self.server[1]}"
trust_certs_file = "{self.authority.certificate}"
"""

    def owner(self, topic: str) -> Node:
        return self.by_url(self.answered("GET", "/lookup/v2/topic/" + topic.replace("://", "/"))["brokerUrlTls"])


def request(node: Node, login: ssl.SSLContext, method: str, path: str, body: object = None) -> tuple[int, object]:
    data = None if body is None else json.dumps(body).encode()
    url = f"https://{node.host}:{node.ports['http']}{path}"
    sent = urllib.request.Request(url, method=method, data=data, headers={"Content-Type": "application/json"})
    try:
        with urllib.request.urlopen(sent, timeout=60, context=login) as response:
            return response.status, parse(response.read())
    except urllib.error.HTTPError as error:
        return error.code, parse(error.read())


def connect(node: Node, login: ssl.SSLContext, path: str) -> closing[websocket.WebSocket]:
    url = f"wss://{node.host}:{node.ports['http']}/ws/v2/{path}"
    connection = websocket.create_connection(url, sslopt={"context": login}, timeout=60, redirect_limit=0)
    assert connection.status == 101, f"not served by this node: {connection.status}"
    return closing(connection)


def publish(producer: websocket.WebSocket, payload: bytes) -> bool:
    producer.send(json.dumps({"payload": base64.b64encode(payload).decode()}))
    return json.loads(producer.recv())["result"] == "ok"


def receive(consumer: websocket.WebSocket) -> bytes:
    message = json.loads(consumer.recv())
    consumer.send(json.dumps({"messageId": message["messageId"]}))
    return base64.b64decode(message["payload"])


def assert_closed(connection: websocket.WebSocket) -> None:
    assert connection.recv_data()[0] == websocket.ABNF.OPCODE_CLOSE


def orders(cluster: TlsCluster) -> tuple[Node, Node]:
    """The owner of the topic, and another node."""
    owner = cluster.owner("persistent://public/default/orders")
    return owner, next(node for node in cluster.nodes if node is not owner)


def handles(owner: Node) -> list[dict]:
    stats = owner.stats("persistent://public/default/orders")
    return stats["publishers"] + stats["subscriptions"]["s"]["consumers"]


def check_websockets(cluster: TlsCluster) -> None:
    owner, other = orders(cluster)
    with (
        connect(other, cluster.app, f"consumer/{ORDERS}/s") as consumer,
        connect(other, cluster.app, f"producer/{ORDERS}") as producer,
    ):
        # More than the request, event and link windows hold.
        for number in range(20):
            payload = bytes([number]) * 500_000
            assert publish(producer, payload) and receive(consumer) == payload
        own = {"/{}:{}".format(*one.sock.getsockname()) for one in (producer, consumer)}
        assert {handle["address"] for handle in handles(owner)} == own, "the owner knows the client's address"
    until("both have left the owner", lambda: not handles(owner))
    assert owner.stats("persistent://public/default/orders")["subscriptions"]["s"]["msgBacklog"] == 0


def check_partitions(cluster: TlsCluster) -> None:
    cluster.http("PUT", f"/admin/v2/{SPREAD}/partitions", PARTITIONS)
    names = [f"persistent://public/default/spread-partition-{index}" for index in range(PARTITIONS)]
    if len({cluster.owner(name) for name in names}) == 1:
        move(cluster, names[0], next(node for node in cluster.nodes if node is not cluster.owner(names[0])))
    body = {"messages": [{"payload": str(number), "key": str(number)} for number in range(60)]}
    for node in cluster.nodes:
        status, response = request(node, cluster.app, "POST", f"/topics/{SPREAD}", body)
        assert status == 200 and not any("errorMsg" in result for result in response["messagePublishResults"]), response
    assert request(cluster.nodes[0], cluster.stranger, "POST", f"/topics/{SPREAD}", body)[0] == 403
    status, lines = request(cluster.nodes[0], cluster.app, "GET", f"/topics/{SPREAD}/subscription/t?ack=auto&max=180&wait=30")
    assert status == 200 and sorted(int(json.loads(line)["payload"]) for line in lines.splitlines()) == sorted([*range(60)] * 3)


def check_permissions(cluster: TlsCluster) -> None:
    """A role that may only produce passes the first node's lookup; the owner rejects or closes its consumer."""
    _, other = orders(cluster)
    code, token, said = run("token", "create", "--secret-key", cluster.secret, "--subject", "guest")
    assert code == 0, said
    path, anonymous = f"consumer/{ORDERS}/s?token={token.strip()}", cluster.login(None)
    cluster.http("POST", f"{NAMESPACE}/permissions/guest", ["produce", "consume"])
    wait_for_grant(cluster, "guest")
    with connect(other, anonymous, path) as consumer:
        cluster.http("POST", f"{NAMESPACE}/permissions/guest", ["produce"])
        assert_closed(consumer)
    try:
        with connect(other, anonymous, path):
            raise AssertionError("a role without the permission consumes")
    except websocket.WebSocketBadStatusException as error:
        assert error.status_code == 403, error


def check_deaths(cluster: TlsCluster) -> None:
    owner, other = orders(cluster)
    with connect(other, cluster.app, f"consumer/{ORDERS}/s"):
        assert len(handles(owner)) == 1
        other.kill()
        until("the owner ends the session of a dead node", lambda: not handles(owner))
    other.start()
    owner, other = orders(cluster)
    until("the nodes are connected", lambda: can_connect(other, cluster.app))
    with (
        connect(other, cluster.app, f"consumer/{ORDERS}/s") as consumer,
        connect(other, cluster.app, f"producer/{ORDERS}") as producer,
    ):
        owner.kill()
        until("the producer follows the topic", lambda: publish(producer, b"after"), 60)
        assert receive(consumer) == b"after"


def can_connect(node: Node, login: ssl.SSLContext) -> bool:
    try:
        with connect(node, login, f"producer/{ORDERS}"):
            return True
    except websocket.WebSocketBadStatusException as error:
        assert error.status_code == 503, error
        return False


def wait_for_grant(cluster: TlsCluster, role: str) -> None:
    until(
        "every node knows the grant", lambda: all(role in node.http("GET", f"{NAMESPACE}/permissions") for node in cluster.nodes)
    )


def main(folder: str) -> None:
    cluster = TlsCluster(folder)
    try:
        cluster.http("POST", f"{NAMESPACE}/permissions/app", ["produce", "consume"])
        wait_for_grant(cluster, "app")
        for node in cluster.nodes:
            until("the nodes are connected", lambda node=node: can_connect(node, cluster.app))
        for check in (check_websockets, check_partitions, check_permissions, check_deaths):
            check(cluster)
        assert not any("panicked" in node.logged() for node in cluster.nodes)
    finally:
        cluster.stop()


if __name__ == "__main__":
    main(sys.argv[1])
