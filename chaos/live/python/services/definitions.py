"""`export` and `apply` carry AMQP exchanges, queues and bindings, through any node and under the caller's permissions."""

import json
import sys
from pathlib import Path

from region import run, until
from services.fixtures import ThreeNodes, amqp_channel, amqp_take, run_checks
from tokens import Keys

FOLDER = sys.argv[1]
KEYS = Keys(FOLDER, "secret")
ODD = "a/b %20+ü"
LIMITED = {"x-max-length": 1000, "x-message-ttl": 600_000, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": ODD}


def admin(node, role, *words, stdin=None):
    url = f"http://127.0.0.1:{node.ports['http']}"
    return run("admin", "--admin-url", url, "--auth-token", f"token:{KEYS.token(role)}", *words, stdin=stdin)


def apply(node, local, namespace, role="boss"):
    return admin(node, role, "apply", "-", "--yes", stdin=json.dumps({"tenants": {"acme": {"namespaces": {local: namespace}}}}))


def exported(node, local):
    code, out, error = admin(node, "boss", "export", "--namespace", f"acme/{local}", "-o", "json")
    assert code == 0, error
    return json.loads(out)["tenants"]["acme"]["namespaces"][local], error


def connect(node, local):
    return amqp_channel(node, f"acme/{local}", (f"acme/{local}", f"token:{KEYS.token('boss')}"))


def declare(channel):
    """Repeating this succeeds only if every definition is equivalent."""
    channel.exchange_declare("billing", "topic", durable=True, arguments={"alternate-exchange": "rest"})
    channel.exchange_declare("rest", "headers", internal=True, auto_delete=True)
    channel.exchange_declare("later", "x-delayed-message", durable=True, arguments={"x-delayed-type": "fanout"})
    channel.queue_declare("invoices", durable=True, arguments=LIMITED)
    channel.queue_declare(ODD, durable=True, arguments={"x-queue-type": "quorum", "x-delivery-limit": 3})


def round_trip(nodes):
    channel = connect(nodes[0], "old")
    declare(channel)
    channel.queue_bind("invoices", "billing", "invoice.#")
    channel.queue_bind(ODD, "rest", "", {"x-match": "any", "size": 7, "kind": "7"})
    channel.exchange_bind("billing", "amq.topic", "#")
    channel.queue_bind(channel.queue_declare("", exclusive=True).method.queue, "billing", "#.private")
    channel.queue_declare("", durable=True)
    old, notes = exported(nodes[1], "old")
    assert "server-named AMQP queues of acme/old (1)" in notes, notes
    assert (len(old["amqp"]["queues"]), len(old["amqp"]["bindings"])) == (2, 3), old
    for index, node in enumerate(nodes):
        code, _, error = apply(node, f"new{index}", old)
        assert code == 0, error
        assert exported(node, f"new{index}")[0]["amqp"] == old["amqp"]
        assert apply(node, f"new{index}", {"amqp": old["amqp"]})[1] == "no changes\n"
    channel = connect(nodes[0], "new0")
    channel.basic_publish("amq.topic", "invoice.eu", b"1", mandatory=True)
    assert amqp_take(channel, "invoices", 1)[0][2] == b"1"
    declare(channel)


def refusals(nodes):
    queue = {"amqp": {"queues": {"q": {}}}}
    code, _, error = apply(nodes[0], "tight", {"policies": {"maxTopicsPerNamespace": 1}, "topics": {"t": {}}})
    assert code == 0, error
    until(
        "all nodes know the limit",
        lambda: all(one.ask("GET", "/admin/v2/namespaces/acme/tight/maxTopicsPerNamespace")[1] == 1 for one in nodes),
    )
    code, _, error = apply(nodes[0], "tight", queue)
    assert code == 1 and "AMQP queue q" in error and "topic" in error, (code, error)
    nodes[0].http("POST", "/admin/v2/namespaces/acme/old/permissions/app", ["produce", "consume"])
    assert nodes[0].ask("PUT", "/admin/v2/meridian/amqp/acme/old/queues/q", {}, KEYS.token("app"))[0] in (401, 403)
    for route, body, status in (
        ("queues/invoices", {}, 412),
        ("queues/q", {"durabel": True}, 400),
        ("exchanges/amq.x", {"type": "topic"}, 403),
    ):
        assert nodes[0].ask("PUT", f"/admin/v2/meridian/amqp/acme/old/{route}", body)[0] == status, route


if __name__ == "__main__":
    cluster = ThreeNodes(FOLDER, extra=Path(KEYS.config(f"{FOLDER}/auth.toml")).read_text())
    for one in cluster.nodes:
        one.token = KEYS.token("admin")
    cluster.nodes[0].http("PUT", "/admin/v2/tenants/acme", {"allowedClusters": ["east"], "adminRoles": ["boss"]})
    cluster.nodes[0].http("PUT", "/admin/v2/namespaces/acme/old", {})
    until("all nodes know it", lambda: all(one.ask("GET", "/admin/v2/namespaces/acme/old")[0] == 200 for one in cluster.nodes))
    run_checks([round_trip, refusals], cluster.nodes, cluster.nodes)
