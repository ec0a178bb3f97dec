"""Data folders that older versions wrote open whole: every message, hole, schema, policy and right is there, and they go on."""

import json
import os
import sys
import tarfile
from unittest.mock import patch

import pulsar
from cluster import Cluster
from compaction.compacted_topic import CompactedTopic
from confluent_kafka import Consumer, Producer
from formats import amqp_permissions, mqtt_pages, mqtt_shards, past_clock
from kept import ABROAD, COPIED, KAFKA_PORT_VARIABLE, PLANS, Loopback, alone_in, settings_in
from region import until
from security.acl_fixtures import ACLS, list_acls
from security.protocol_logins import MECHANISMS, NAMESPACE, USERS, accepts
from services import streams
from storage.disk_layout import ClusterWithDisks, storage_section
from tokens import Keys

KEPT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "data-folders")
# A namespace that has not set this policy shows the region's, as in Pulsar; the manifests of format 1 have null.
AUTO_UPDATE = "is_allow_auto_update_schema"
SOURCES = "/admin/v3/sources/acme/hooks"


def check(what, server, held):
    client = server.client()
    for path, value in held["policies"].items():
        now = server.http("GET", f"/admin/v2/{path}")
        if isinstance(value, dict) and value.get(AUTO_UPDATE, False) is None:
            value = {**value, AUTO_UPDATE: True}
        assert contains(now, value), (what, path, value, now)
    schema = server.http("GET", "/admin/v2/schemas/acme/orders/placed/schema")["data"]
    assert json.loads(schema) == json.loads(held["schema"]), (what, schema)
    backlog = server.stats(COPIED)["replication"][ABROAD]["replicationBacklog"]
    assert backlog == len(held["unread"][f"{COPIED} here"]), (what, backlog)
    # Before the messages are acknowledged, which lets the broker delete their ledgers.
    for topic in held.get("released", []):
        ledgers = server.http("GET", f"/admin/v2/{topic.replace('://', '/')}/internalStats")["ledgers"]
        assert ledgers[0]["bookkeeperDeleted"], (what, ledgers)
    for group, state in held.get("groups", {}).items():
        check_group(what, server, group, state)
    for schema_id, schema in held.get("registry", {}).items():
        assert server.http("GET", f"/schema-registry/schemas/ids/{schema_id}")["schema"] == schema, what
    for subscription, texts in held["unread"].items():
        check_unread(what, client, *subscription.split(), texts)
    for name, values in held.get("compacted", {}).items():
        topic = CompactedTopic(name)
        topic.expected = values
        topic.assert_current(client)
        topic.assert_lookups(server, values)
    client.close()


def contains(now, then):
    """Whether an answer still says all that it said; newer versions may say more."""
    if isinstance(then, dict):
        return isinstance(now, dict) and all(contains(now.get(key), value) for key, value in then.items())
    if isinstance(then, list):
        return isinstance(now, list) and len(now) == len(then) and all(map(contains, now, then))
    return now == then


def check_unread(what, client, topic, name, texts):
    """A subscription gets exactly what it had not acknowledged, and then what is published now."""
    kind = pulsar.ConsumerType.Exclusive if "parts" in topic else pulsar.ConsumerType.Shared
    consumer = client.subscribe(topic, name, kind, batch_index_ack_enabled=True)
    client.create_producer(topic).send(b"new")
    got = []
    while len(got) <= len(texts):
        message = consumer.receive(20_000)
        got.append(message.data().decode())
        consumer.acknowledge(message)
    assert sorted(got) == sorted([*texts, "new"]), (what, topic, name, texts, got)
    consumer.close()


def check_group(what, server, group, state):
    """A Kafka consumer continues at its group's offset."""
    consumer = Consumer({"bootstrap.servers": server.addresses["kafka"], "group.id": group, "auto.offset.reset": "earliest"})
    consumer.subscribe([state["topic"]])
    records = consumer.consume(len(state["texts"]), 30)
    got = [(record.offset(), record.value().decode()) for record in records]
    assert got == list(enumerate(state["texts"], state["offset"])), (what, got)
    consumer.close()
    old = "persistent://public/default/__meridian_groups"
    until(f"{what} deletes the groups' topic of format 8", lambda: old not in server.http("GET", "/admin/v2/persistent/public/default"))


def check_users(what, region, folder, users):
    """Restarts the region with authentication. A restore finds nothing missing, because the deletion is remembered."""
    server = region.nodes[0] if isinstance(region, Cluster) else region
    listed = server.http("GET", USERS)["users"]
    assert all(contains(now, then) for now, then in zip(listed, users["listed"], strict=True)), (what, listed)
    assert server.http("POST", USERS, users["records"]) == {"missing": 0, "names": []}, what
    region.stop()
    key = Keys(folder, "secret").private
    with patch.dict(os.environ, MERIDIAN_AUTH__AUTHENTICATION_ENABLED="true", MERIDIAN_AUTH__TOKEN_SECRET_KEY=key):
        region.start()
    assert not [role for role, secret in users["ended"] if accepts(server, secret)], what
    for role, secret in users["valid"]:
        assert accepts(server, secret), (what, role)
        for mechanism in MECHANISMS:
            login = {"sasl.mechanism": mechanism, "sasl.username": f"{role}@{NAMESPACE}", "sasl.password": secret}
            client = Producer({"bootstrap.servers": server.addresses["kafka"], "security.protocol": "SASL_PLAINTEXT", **login})
            assert client.list_topics(timeout=20).brokers, (what, role, mechanism)


def restart_with_authorization(region, keys, has_worker):
    """Returns a node that sends a super user's token."""
    region.stop()
    settings = {f"MERIDIAN_AUTH__{name}_ENABLED": "true" for name in ("AUTHENTICATION", "AUTHORIZATION")}
    settings |= {"MERIDIAN_AUTH__TOKEN_SECRET_KEY": keys.private, "MERIDIAN_AUTH__SUPER_USER_ROLES": "admin"}
    with patch.dict(os.environ, settings, MERIDIAN_WORKER__ENABLED=json.dumps(has_worker)):
        region.start()
    server = region.nodes[0] if isinstance(region, Cluster) else region
    server.token = keys.token("admin")
    return server


def check_owners(what, server, owners):
    for name, is_revoked in owners.items():
        def is_restored(name=name, is_revoked=is_revoked):
            status = server.ask("GET", f"{SOURCES}/{name}/status")[1]
            return status.get("owner") == name and ("revoked" in str(status.get("ownerError")) if is_revoked else status["numRunning"])

        until(f"{what} has the source of {name}", is_restored, 60)


def check_audit(what, server, events):
    now = server.http("GET", "/admin/v2/tenants/acme/audit?limit=1000")["events"]
    assert not (lost := [then for then in events if not any(contains(one, then) for one in now)]), (what, lost)


def check_acls(what, region, folder, acls, has_worker):
    """Restarts the region with authorization. A restore creates nothing, because the deletion is remembered."""
    server = region.nodes[0] if isinstance(region, Cluster) else region
    assert server.http("POST", f"{ACLS}/{NAMESPACE}?restore=true", {"create": acls["created"]})["created"] == 0, what
    assert list_acls(server) == acls["listed"], what
    restart_with_authorization(region, Keys(folder, "secret"), has_worker)
    client = Producer({"bootstrap.servers": server.addresses["kafka"], "security.protocol": "SASL_PLAINTEXT", **acls["login"]})
    assert sorted(client.list_topics(timeout=20).topics) == acls["visible"], what


def open_alone(folder, archive):
    with tarfile.open(archive) as kept:
        kept.extractall(folder, filter="data")
    os.rename(os.path.join(folder, "data"), os.path.join(folder, "standalone"))
    data = os.path.join(folder, "standalone")
    return alone_in(folder, storage_section(data) if os.path.exists(os.path.join(data, "disks.json")) else "")


def open_three(folder, archive):
    with tarfile.open(archive) as kept:
        kept.extractall(folder, filter="data")
    os.rename(os.path.join(folder, "identity"), os.path.join(folder, "east-identity"))
    for index in range(3):
        os.makedirs(os.path.join(folder, f"east-{index}"))
        os.rename(os.path.join(folder, f"data-{index}"), os.path.join(folder, f"east-{index}", "data"))
    kind = ClusterWithDisks if os.path.exists(os.path.join(folder, "east-0", "data", "disks.json")) else Cluster
    return kind(folder, extra=settings_in(folder), net=Loopback(), plans=PLANS)


def main():
    out = os.path.abspath(sys.argv[1])
    os.environ[KAFKA_PORT_VARIABLE] = os.environ[streams.PORT_VARIABLE] = os.environ[mqtt_shards.PORT_VARIABLE] = "0"
    for version in sys.argv[2:] or sorted(os.listdir(KEPT)):
        for name, start in (("alone", open_alone), ("three", open_three)):
            what = f"{version}/{name}"
            folder = os.path.join(out, f"{version}-{name}")
            os.makedirs(folder)
            os.chdir(folder)
            archive = os.path.join(KEPT, version, f"{name}.tar.xz")
            past_clock.set_to_date_of(archive, out)
            region = start(folder, archive)
            with open(os.path.join(folder, "manifest.json")) as file:
                held = json.load(file)
            node = region if name == "alone" else region.nodes[0]
            until(f"{what} answers for its topics", lambda node=node: node.ask("GET", "/admin/v2/persistent/public/default/backlog/stats")[0] == 200)
            check(what, node, held)
            if "amqp" in held:
                streams.check_state(node, held["amqp"])
            if "mqtt" in held:
                mqtt_shards.check_state(node, held["mqtt"])
            if "mqtt pages" in held:
                mqtt_pages.check_state(node, held["mqtt pages"])
            if "users" in held:
                check_users(what, region, folder, held["users"])
            if "acls" in held:
                check_acls(what, region, folder, held["acls"], has_worker="revoked owners" in held)
            if "amqp permissions" in held:
                amqp_permissions.check_state(restart_with_authorization(region, Keys(folder, "secret"), has_worker=False))
            check_owners(what, node, held.get("revoked owners", {}))
            if "audit" in held:
                check_audit(what, node, held["audit"])
            region.stop()
            print(what, "opened whole")


if __name__ == "__main__":
    main()
    os._exit(0)
