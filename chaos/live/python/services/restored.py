"""A restore brings back MQTT sessions, retained messages and permissions, and AMQP bindings and queue contents."""

import json
import sys

from backups import Operator
from region import until
from services.fixtures import Mqtt, Server, amqp_channel, amqp_take, run_checks
from tokens import Keys

FOLDER = sys.argv[1]
KEYS = Keys(FOLDER, "secret")
SOURCE = "acme/iot"


def mqtt(server, namespace, client_id="", role="boss", **options):
    password = f"token:{KEYS.token(role)}"
    return Mqtt(server, client_id, prepare=lambda client: client.username_pw_set(namespace, password), **options)


def device(server, namespace):
    return mqtt(server, namespace, "d1", "device", clean=False, SessionExpiryInterval=3600)


def amqp(server, namespace):
    return amqp_channel(server, namespace, (namespace, f"token:{KEYS.token('boss')}"))


def operator(server, role="admin"):
    return Operator([server], f"{FOLDER}/backups-{role}", KEYS.token(role))


def backlog(server, topic, subscription):
    return server.stats(f"persistent://{SOURCE}/{topic}")["subscriptions"][subscription]["msgBacklog"]


def back_up(source, _target):
    source.http("PUT", "/admin/v2/tenants/acme", {"allowedClusters": [source.name], "adminRoles": ["boss"]})
    source.http("PUT", f"/admin/v2/namespaces/{SOURCE}", {"mqttPermissions": {"device": {"to/${clientid}": ["consume"]}}})
    with device(source, SOURCE) as client:
        client.subscribe("to/d1")
    with mqtt(source, SOURCE) as publisher:
        publisher.publish("config", b"kept", retain=True)
        publisher.publish("to/d1", b"in the state")
        until("the state has the messages", lambda: backlog(source, "mqtt", "mqtt") == 0)
        # This must not touch the state topic's subscription.
        source.http("POST", f"/admin/v2/namespaces/{SOURCE}/clearBacklog")
        channel = amqp(source, SOURCE)
        channel.exchange_declare("orders", "topic", durable=True)
        channel.queue_declare("invoices", durable=True)
        channel.queue_bind("invoices", "orders", "paid.*")
        for body in ("held", "acknowledged", "ready"):
            channel.basic_publish("orders", "paid.eu", body)
        channel.basic_ack(amqp_take(channel, "invoices", 2, auto_ack=False)[1][0].delivery_tag)
        until("the acknowledgement is stored", lambda: backlog(source, "invoices", "amqp") == 2)
        # PUBCOMP follows a checkpoint, so for two seconds the message is both in the state and in the backlog.
        with mqtt(source, SOURCE, "sender", SessionExpiryInterval=3600) as sender:
            sender.publish("to/d1", b"recent", qos=2)
        operator(source).backup("--tenant", "acme")
        # The AMQP definitions are read last, when the quota is used up.
        source.http("POST", "/admin/v2/tenants/acme", {"allowedClusters": [source.name], "adminRoles": ["boss"], "adminRate": 10})
        boss = operator(source, "boss")
        said = boss.refused(f"retained messages of {SOURCE} are left out", "backup", "--tenant", "acme", "--fail-on-missing")
    assert "AMQP" not in said, said


def check_contents(server, namespace):
    with mqtt(server, namespace) as other, device(server, namespace) as client:
        other.publish("to/d1", b"new")
        assert client.session_present
        payloads = []
        while b"new" not in payloads:
            payloads.append(client.take(1)[0].payload)
        assert payloads == [b"in the state", b"recent", b"new"], payloads
        other.subscribe("config")
        assert [(message.payload, message.retain) for message in other.take(1)] == [(b"kept", True)]
    check_queue(server, namespace)


def check_queue(server, namespace):
    channel = amqp(server, namespace)
    channel.basic_publish("orders", "paid.us", "new", mandatory=True)
    assert [body for _, _, body in amqp_take(channel, "invoices", 3)] == [b"held", b"ready", b"new"]


def into_another_region(_source, target):
    operator(target).do("restore")
    check_contents(target, SOURCE)


def into_another_tenant(source, _target):
    operator(source).do("restore", "--into", "copy")
    check_contents(source, "copy/iot")


def by_a_tenant_admin(source, _target):
    source.http("PUT", "/admin/v2/tenants/own", {"allowedClusters": [source.name], "adminRoles": ["boss"]})
    report = json.loads(operator(source, "boss").do("restore", "--into", "own", "--existing", "keep", "--json"))
    assert len(report["missing"]) == 1 and "MQTT sessions" in report["missing"][0], report
    check_queue(source, "own/iot")


def verified_with_running_services(source, target):
    until("the state has the messages", lambda: backlog(source, "mqtt", "mqtt") == 0)
    operator(source).backup("--tenant", "acme")
    operator(target).do("restore", "--into", "drill")
    assert target.http("GET", "/admin/v2/meridian/mqtt/drill/iot")["retainedMessages"] == 1
    operator(target).do("restore", "--into", "drill", "--verify")


if __name__ == "__main__":
    servers = [Server(FOLDER, name, "--config", KEYS.config(f"{FOLDER}/auth.toml")) for name in ("east", "north")]
    for one in servers:
        one.token = KEYS.token("admin")
    checks = [back_up, into_another_region, into_another_tenant, by_a_tenant_admin, verified_with_running_services]
    run_checks(checks, servers, *servers)
