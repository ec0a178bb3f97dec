"""Kafka's admin client and the CLI manage ACLs and SCRAM passwords on three nodes, and every protocol enforces them."""

import json
import re
import sys
from pathlib import Path

from amqp1.proton_clients import connect, send
from backups import furnish
from confluent_kafka import ConsumerGroupTopicPartitions, KafkaError, KafkaException, TopicPartition
from confluent_kafka.admin import (
    AclBinding,
    AclBindingFilter,
    NewTopic,
    ScramCredentialInfo,
    ScramMechanism,
    UserScramCredentialDeletion,
    UserScramCredentialUpsertion,
)
from kafka.kafka_clients import TIMEOUT, error_code, poll, result, run_checks, take, values
from kafka.kafka_wire import batch
from pika.exceptions import ChannelClosedByBroker
from proton.utils import LinkDetached
from pytest import raises
from region import until
from security.acl_fixtures import TOPICS, acl, create_acls, delete_acls, kafka_clients, list_acls, token_of
from security.protocol_logins import (
    CLOSE_SECONDS,
    NAMESPACE,
    USERS,
    Sasl,
    Unauthorized,
    assert_open,
    assert_refused,
    await_closed,
    cli,
    grant,
    log_in,
    must,
)
from security.users import SecureCluster
from services.fixtures import Mqtt, amqp_channel, amqp_take
from wire import readable

SHA_256, SHA_512 = ScramMechanism.SCRAM_SHA_256, ScramMechanism.SCRAM_SHA_512
LOGIN_256, LOGIN_512 = "Kafka SCRAM-SHA-256", "Kafka SCRAM-SHA-512"


class AclCluster(SecureCluster):
    def __init__(self, folder):
        super().__init__(folder)
        self.clients = kafka_clients(self.any(), self.boss)
        self.admin = self.clients.admin

    def set_password(self, role, mechanism, password, iterations=4096):
        change = UserScramCredentialUpsertion(role, ScramCredentialInfo(mechanism, iterations), password.encode())
        return error_code(self.admin.alter_user_scram_credentials([change]))

    def delete_password(self, role, mechanism):
        return error_code(self.admin.alter_user_scram_credentials([UserScramCredentialDeletion(role, mechanism)]))

    def user_secret(self, name):
        return self.http("PUT", f"{USERS}/{name}")["secret"]


def matching(resource="any", name=None, pattern="any", principal=None, host=None, operation="any", effect="any"):
    return AclBindingFilter(resource, name, pattern, principal, host, operation, effect)


def kafka_filters_select_acls(cluster):
    admin = cluster.admin
    literal, prefixed, wildcard, group, transactional, namespace = bindings = [
        AclBinding("topic", "eu-new", "literal", "User:ann", "*", "read", "allow"),
        AclBinding("topic", "eu-", "prefixed", "User:ann", "*", "write", "deny"),
        AclBinding("topic", "*", "literal", "User:*", "*", "describe_configs", "allow"),
        AclBinding("group", "eu-new", "literal", "User:CN=bob,O=a/b", "*", "read", "allow"),
        AclBinding("transactional_id", "pay 1&", "prefixed", "User:cy", "*", "all", "allow"),
        AclBinding("broker", "kafka-cluster", "literal", "User:cy", "*", "describe", "allow"),
    ]
    assert [done.result(TIMEOUT) for done in admin.create_acls(bindings).values()] == [None] * len(bindings)
    assert error_code(admin.create_acls([literal])) is None
    for wanted, expected in (
        (matching(), bindings),
        (matching(host="*"), bindings),
        (matching(host="127.0.0.1"), []),
        (matching("topic"), [literal, prefixed, wildcard]),
        (matching(name="eu-new"), [literal, group]),
        (matching(name="pay 1&"), [transactional]),
        (matching("topic", "eu-new", "match"), [literal, prefixed, wildcard]),
        (matching("topic", "us", "match"), [wildcard]),
        (matching("topic", "*", "literal"), [wildcard]),
        (matching("topic", "eu-", "literal"), []),
        (matching(pattern="prefixed"), [prefixed, transactional]),
        (matching("broker", "kafka-cluster", "literal"), [namespace]),
        (matching(principal=group.principal), [group]),
        (matching(principal="User:*"), [wildcard]),
        (matching(operation="read"), [literal, group]),
        (matching(operation="all"), [transactional]),
        (matching(effect="deny"), [prefixed]),
    ):
        assert sorted(admin.describe_acls(wanted).result(TIMEOUT)) == sorted(expected), wanted
    assert acl("ann", "deny write topic eu-*") in list_acls(cluster)
    for principal, host in (("User:ann", "127.0.0.1"), ("Group:staff", "*"), ("User:boss", "*")):
        invalid = AclBinding("topic", "t", "literal", principal, host, "read", "deny")
        assert error_code(admin.create_acls([invalid])) == KafkaError.INVALID_REQUEST, invalid
    viewer = kafka_clients(cluster.any(), token_of(cluster.keys, "cy"))
    assert len(viewer.admin.describe_acls(matching()).result(TIMEOUT)) == len(bindings)
    assert error_code(viewer.admin.delete_acls([matching()])) == KafkaError.CLUSTER_AUTHORIZATION_FAILED
    for wanted, expected in ((matching("topic", "eu-new", "match"), bindings[:3]), (matching(), bindings[3:]), (matching(), [])):
        assert sorted(result(admin.delete_acls([wanted]))) == sorted(expected), wanted


def scram_passwords_are_set_rotated_and_deleted(cluster):
    role, nodes = "acme.chosen", cluster.nodes
    grant(cluster, role)
    assert cluster.set_password(role, SHA_256, "first") is None
    assert_refused(nodes[:1], role, "first", [LOGIN_512, "Kafka PLAIN", "HTTP basic"])
    assert cluster.set_password(role, SHA_512, "second", 8192) is None
    described = cluster.admin.describe_user_scram_credentials().result(TIMEOUT)[role].scram_credential_infos
    assert {one.mechanism: one.iterations for one in described} == {SHA_256: 4096, SHA_512: 8192}
    for offset, (mechanism, password) in enumerate((("SCRAM-SHA-256", "first"), ("SCRAM-SHA-512", "second"))):
        assert cluster.kafka(mechanism, f"{role}@{NAMESPACE}", password).send("scram", values(1)) == [offset]

    connections = log_in(nodes, role, "first", [LOGIN_256])
    assert cluster.set_password(role, SHA_256, "third") is None
    await_closed(connections)
    assert_refused(nodes, role, "first", [LOGIN_256])
    connections = log_in(nodes, role, "third", [LOGIN_256])
    assert [cluster.delete_password(role, SHA_256) for _ in range(2)] == [None, KafkaError.RESOURCE_NOT_FOUND]
    await_closed(connections)
    assert_refused(nodes, role, "third", [LOGIN_256])
    connections = log_in(nodes, role, "second", [LOGIN_512])
    assert cluster.delete_password(role, SHA_512) is None
    await_closed(connections)
    assert error_code(cluster.admin.describe_user_scram_credentials([role])) == KafkaError.RESOURCE_NOT_FOUND

    for name, iterations in (("admin", 4096), ("other.app", 4096), (role, 100)):
        assert cluster.set_password(name, SHA_256, "password", iterations) == KafkaError.UNACCEPTABLE_CREDENTIAL, name


def application_stays_within_its_prefix(cluster):
    role, token = "acme.app", cluster.user_secret("app")
    create_acls(cluster, role, "all topic app-*", "read group app-*", "write transactional-id app-*", "deny all topic app-audit")
    app = kafka_clients(cluster.any(), token)
    app.create("app-events")
    for topic in ("foreign", "app-audit"):
        assert error_code(app.admin.create_topics([NewTopic(topic, 1)])) == KafkaError.TOPIC_AUTHORIZATION_FAILED
        cluster.clients.create(topic)
    offsets = [TopicPartition("app-events", 0, 1)]
    result(cluster.admin.alter_consumer_group_offsets([ConsumerGroupTopicPartitions("foreign", offsets)]))

    producer = app.producer({"transactional.id": "app-1"})
    with app.consumer("app-group") as consumer:
        consumer.subscribe(["app-events"])
        producer.list_topics("app-events", TIMEOUT)
        producer.init_transactions(TIMEOUT)
        producer.begin_transaction()
        producer.produce("app-events", b"committed")
        producer.commit_transaction(TIMEOUT)
        assert take(consumer, 1)[0].value() == b"committed"
        producer.begin_transaction()
        producer.send_offsets_to_transaction(offsets, consumer.consumer_group_metadata(), TIMEOUT)
        producer.commit_transaction(TIMEOUT)
        assert consumer.committed([TopicPartition("app-events", 0)], TIMEOUT)[0].offset == 1
    with raises(KafkaException, match="TRANSACTIONAL_ID_AUTHORIZATION_FAILED"):
        app.producer({"transactional.id": "foreign"}).init_transactions(TIMEOUT)
    with app.consumer("foreign") as consumer:
        consumer.subscribe(["app-events"])
        assert poll(consumer).error().code() == KafkaError.GROUP_AUTHORIZATION_FAILED

    assert (app.topics(), app.groups(), cluster.clients.groups()) == ({"app-events"}, {"app-group"}, {"app-group", "foreign"})
    visible = [f"persistent://{NAMESPACE}/app-events-partition-0"]
    for node in cluster.nodes:
        assert node.http("GET", TOPICS, token=token) == visible
        assert node.raw().log_in(token).ask("topics", namespace=NAMESPACE)[1]["topics"] == visible


def denial_reaches_open_connections(cluster):
    role, secret, topic = "acme.open", cluster.user_secret("open"), f"persistent://{NAMESPACE}/live"
    login = (f"{role}@{NAMESPACE}", secret)
    grant(cluster, role)
    granted = f"/admin/v2/namespaces/{NAMESPACE}/permissions"
    until("every node has the grant", lambda: all(role in node.http("GET", granted) for node in cluster.nodes))
    devices = [Mqtt(node, prepare=lambda paho: paho.username_pw_set(*login)) for node in cluster.nodes]
    channels = [amqp_channel(node, NAMESPACE, login) for node in cluster.nodes]
    channels[0].queue_declare("live", durable=True)
    sockets, owner = log_in(cluster.nodes, role, secret, ["WebSocket"]), cluster.owner(topic)
    pulsar, kafka = owner.raw().log_in(secret), Sasl(owner.ports["kafka"], "PLAIN")
    kafka.step("\0".join(("", *login)))
    assert kafka.produce("live", batch(b"1"))[0] == 0
    assert pulsar.ask("producer", topic=topic, producer_id=1)[0] == "producer_success"
    assert pulsar.ask("subscribe", topic=topic, subscription="inbox", type=0, consumer_id=1)[0] == "success"

    def amqp_publishes(channel):
        try:
            return channel.is_open and channel.basic_publish("", "live", b"") is None
        except ChannelClosedByBroker as error:
            assert error.reply_code == 403, error
            return False

    publishers = sockets | {"Kafka": lambda: not readable([kafka.socket], 0)}
    for index, (device, channel) in enumerate(zip(devices, channels, strict=True)):
        publishers["MQTT", index] = lambda device=device: device.publish("state") != "Not authorized"
        publishers["AMQP", index] = lambda channel=channel: amqp_publishes(channel)
    assert_open(publishers)
    other = next(node for node in cluster.nodes if node is not owner)
    create_acls(other, role, "deny write topic *")
    await_closed(publishers)
    pulsar.wait_for("close_producer")
    assert owner.stats(topic)["subscriptions"]["inbox"]["consumers"]
    create_acls(other, "*", "deny read group inbox")
    pulsar.wait_for("close_consumer")
    delete_acls(other, role, "deny write topic *")
    until("MQTT publishes again", lambda: not any(device.publish("state").is_failure for device in devices), CLOSE_SECONDS)


def cli_creates_lists_and_deletes(cluster):
    def run(*words):
        return must(cluster.any(), "acl", *words, "--namespace", NAMESPACE, token=cluster.boss)

    def listed(*flags):
        return json.loads(run("list", "--role", "ship", "-o", "json", *flags))

    denial = ("--role", "ship", "--operation", "write", "--topic", "ship-audit", "--deny")
    assert "created 4 of 4" in run("create", "--role", "ship", "--operation", "read,delete", "--topic", "ship-*", "--group", "*")
    run("create", *denial)
    assert listed("--deny") == [acl("ship", "deny write topic ship-audit")]
    assert listed("--topic", "ship-eu") == [acl("ship", "read topic ship-*"), acl("ship", "delete topic ship-*")]
    assert ["ship", "allow", "read", "topic", "ship-*"] in [line.split() for line in run("list").splitlines()]
    saved, file = listed(), Path(cluster.folder, "acls.json")
    file.write_text(json.dumps(saved))
    run("delete", *denial)
    code, _, error = cli(cluster.any(), "acl", "delete", *denial, "--namespace", NAMESPACE)
    assert code != 0 and "no such ACL" in error, error
    assert "created 1 of 5" in run("create", "--file", file)
    assert listed() == saved


def partial_import_is_reported(cluster):
    node, file = cluster.any(), Path(cluster.folder, "many.json")
    furnish(cluster, "importer/n", maxAcls=500)
    file.write_text(json.dumps([acl("app", f"read topic t{number}") for number in range(501)]))
    words = ("acl", "create", "--namespace", "importer/n", "--file", file)
    code, _, error = cli(node, *words)
    assert code != 0 and "500 of 501 ACLs were created" in error and "maxAcls" in error, error
    assert len(list_acls(node, "importer/n")) == 500
    must(node, "admin", "tenants", "update", "importer", "--quota", "acls=501")
    assert "created 1 of 501" in must(node, *words)


def metrics_show_quotas_of_users_and_acls(cluster):
    furnish(cluster, "counted/n", maxUsers=3, maxAcls=4)
    cluster.http("PUT", "/admin/v2/meridian/users/counted/app")
    create_acls(cluster, "counted.app", "read topic a", "read topic b", namespace="counted/n")

    def series():
        page = str(cluster.any().ask("GET", "/admin/v2/tenants/counted/metrics")[1])
        return set(map(" ".join, re.findall(r'meridian_tenant_quota_(\w+)\{.*quota="(maxUsers|maxAcls)".*\} (\d+)', page)))

    expected = {"limit maxUsers 3", "used maxUsers 1", "limit maxAcls 4", "used maxAcls 2"}
    until(f"the metrics are {expected}", lambda: series() == expected)


def denied_dead_letter_queue_refuses_new_queues(cluster):
    node, secret = cluster.any(), cluster.user_secret("rejecter")
    grant(cluster, "acme.rejecter")
    create_acls(node, "acme.rejecter", "deny write topic ActiveMQ.DLQ")
    with connect(node, user=NAMESPACE, password=f"token:{secret}") as denied:
        with raises(LinkDetached, match=r"unauthorized-access.*ActiveMQ\.DLQ"):
            denied.create_sender("tasks")
        assert f"persistent://{NAMESPACE}/tasks" not in node.http("GET", TOPICS)
        # The remedy that the error names: another role creates the queue.
        with connect(node, user=NAMESPACE, password=f"token:{cluster.boss}") as admin:
            send(admin, "tasks", b"rejected")
        receiver = denied.create_receiver("tasks")
        receiver.receive(TIMEOUT)
        receiver.reject()
        receiver.close()
    channel = amqp_channel(node, NAMESPACE, ("boss", f"token:{cluster.boss}"))
    channel.queue_declare("ActiveMQ.DLQ", durable=True)
    assert amqp_take(channel, "ActiveMQ.DLQ", 1)[0][2] == b"rejected"


def filter_permission_opens_only_mqtt(cluster):
    role, secret = "acme.device", cluster.user_secret("device")
    cluster.http("POST", f"/admin/v2/meridian/mqtt/{NAMESPACE}/permissions/{role}/state", ["produce", "consume"])
    log_in(cluster.nodes, role, secret, ["MQTT"])
    assert_refused(cluster.nodes, role, secret, ["AMQP", "HTTP token"], refusal=Unauthorized)


def audit_log_names_the_role_that_deletes_a_queue(cluster):
    def deletions():
        lines = (line for file in Path(cluster.folder).rglob("changes.jsonl") for line in file.read_text().split("\n")[:-1])
        return [event for event in map(json.loads, lines) if event["operation"] == "DeleteQueue"]

    create_acls(cluster, "acme.cleaner", "all topic jobs", "all group amqp")
    channel = amqp_channel(cluster.any(), NAMESPACE, ("acme.cleaner", cluster.user_secret("cleaner")))
    channel.queue_declare("jobs", durable=True)
    channel.queue_delete("jobs")
    until("the deletion is audited", deletions)
    (event,) = deletions()
    assert event["role"] == "acme.cleaner" and "jobs" in event["object"], event


def changes_survive_kill_of_all_nodes(cluster):
    role = "acme.survivor"
    assert cluster.set_password(role, SHA_512, "kept") is None
    create_acls(cluster, role, "create topic kept-*", "deny create topic kept-denied", "create topic deleted")
    delete_acls(cluster, role, "create topic deleted")
    before, token = list_acls(cluster), token_of(cluster.keys, role)
    for node in cluster.nodes:
        node.kill()
    cluster.start()
    log_in(cluster.nodes, role, "kept", [LOGIN_512])
    for node in cluster.nodes:
        assert list_acls(node) == before
        topics = (f"kept-{node.index}", "kept-denied", "deleted")
        assert [node.ask("PUT", f"{TOPICS}/{topic}/partitions", 1, token)[0] for topic in topics] == [204, 403, 403]


if __name__ == "__main__":
    region = AclCluster(sys.argv[1])
    checks = [
        kafka_filters_select_acls,
        scram_passwords_are_set_rotated_and_deleted,
        application_stays_within_its_prefix,
        denial_reaches_open_connections,
        cli_creates_lists_and_deletes,
        partial_import_is_reported,
        metrics_show_quotas_of_users_and_acls,
        denied_dead_letter_queue_refuses_new_queues,
        filter_permission_opens_only_mqtt,
        audit_log_names_the_role_that_deletes_a_queue,
        changes_survive_kill_of_all_nodes,
    ]
    run_checks(checks, region.nodes, region)
