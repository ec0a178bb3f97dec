"""`meridian topic` and `meridian group`, metrics and the console's API with groups of every protocol, on three nodes."""

import json
import re
import sys
import time
from datetime import timedelta
from pathlib import Path

import pulsar
from confluent_kafka import TopicPartition
from kafka.kafka_clients import Clients, take, values
from region import free_ports, run, until
from services.fixtures import Mqtt, ThreeNodes, amqp_channel, amqp_take, run_checks
from tokens import Keys

FOLDER, NAMESPACE = sys.argv[1], "acme/shop"
GROUPS = f"/admin/v2/meridian/groups/{NAMESPACE}"
ODD_NAME = '<b>50% "für"+a?'
# By name and kind: the topic, the consumers and the lag.
EXPECTED = {
    ("analytics", "kafka"): ("clicks", 0, 270),
    (ODD_NAME, "subscription"): ("clicks", 0, 300),
    ("billing", "subscription"): ("orders", 0, 500),
    ("invoices", "queue"): ("invoices", 0, 120),
    ("sensor-7", "mqtt"): ("mqtt", 0, 7),
}


class Nodes(ThreeNodes):
    def config(self, index, ports, founders=None, join=None):
        ports["kafka"] = free_ports(1)[0]
        return super().config(index, ports, founders, join).replace("[server]\n", f"[server]\nkafka_port = {ports['kafka']}\n")


class Setup:
    def __init__(self):
        self.keys = Keys(FOLDER, "secret")
        self.cluster = Nodes(FOLDER, extra=Path(self.keys.config(f"{FOLDER}/auth.toml")).read_text())
        self.nodes, self.token = self.cluster.nodes, self.keys.token("boss")
        for node in self.nodes:
            node.token = self.keys.token("admin")
        self.cluster.http("PUT", "/admin/v2/tenants/acme", {"adminRoles": ["boss"], "allowedClusters": ["east"]})
        self.cluster.http("PUT", f"/admin/v2/namespaces/{NAMESPACE}")
        login = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN", "log_level": 2}
        login |= {"sasl.username": NAMESPACE, "sasl.password": f"token:{self.token}"}
        self.kafka = Clients(*(node.ports["kafka"] for node in self.nodes), settings=login)
        self.pulsar = self.cluster.client(authentication=pulsar.AuthenticationToken(self.token))
        self.started = time.time()
        self.fill()
        self.filled = time.time()

    def fill(self):
        assert self.cli("topic", "create", "clicks", "-p", "3") == "created topic clicks: 3 partitions, retention 7 days\n"
        self.cli("topic", "create", "orders", "--retention", "30d")
        self.pulsar.subscribe(f"{NAMESPACE}/clicks", ODD_NAME).close()
        self.pulsar.subscribe(f"{NAMESPACE}/orders", "billing").close()
        self.kafka.send("clicks", [record | {"partition": index} for index in range(3) for record in values(100)])
        with self.kafka.consumer("analytics") as consumer:
            consumer.commit(offsets=[TopicPartition("clicks", index, 10 * index) for index in range(3)], asynchronous=False)
        producer = self.pulsar.create_producer(f"{NAMESPACE}/orders", batching_enabled=True, batching_max_messages=100)
        for number in range(500):
            producer.send_async(b"%d" % number, lambda *_: None)
        producer.flush()
        producer.close()
        channel = self.amqp()
        channel.queue_declare("invoices", durable=True)
        for number in range(120):
            channel.basic_publish("", "invoices", b"%d" % number)
        channel.connection.close()
        with self.mqtt("sensor-7", clean=False, SessionExpiryInterval=3600) as device:
            device.subscribe("commands/7")
        with self.mqtt("operator") as operator:
            for _ in range(7):
                operator.publish("commands/7", b"x")

    def amqp(self):
        return amqp_channel(self.cluster.any(), NAMESPACE, (NAMESPACE, f"token:{self.token}"))

    def mqtt(self, name, **options):
        return Mqtt(
            self.cluster.any(), name, prepare=lambda own: own.username_pw_set(NAMESPACE, f"token:{self.token}"), **options
        )

    def command(self, *words, code=0, token=None, node=None):
        url = f"http://127.0.0.1:{(node or self.cluster.any()).ports['http']}"
        exit_code, out, error = run(*words, "--admin-url", url, "--auth-token", f"token:{token or self.token}")
        assert exit_code == code, (words, exit_code, out, error)
        return out + error

    def cli(self, *words, **options):
        return self.command(*words, "--namespace", NAMESPACE, **options)

    def groups(self, *words, **options):
        listed, _ = json.JSONDecoder().raw_decode(self.cli("group", "list", "--json", *words, **options))
        return {(group["name"], group["kind"]): group for group in listed}

    def lags(self, *words, **options):
        groups = self.groups(*words, **options).items()
        return {key: (group["topic"].rsplit("/", 1)[1], group["consumers"], group["lag"]) for key, group in groups}

    def check_ages(self):
        least = int(time.time() - self.filled)
        ages = {key: group["lagSeconds"] for key, group in self.groups().items()}
        assert all(age is not None and least <= age <= time.time() - self.started for age in ages.values()), (least, ages)


def every_node_lists_the_groups_of_every_protocol(setup):
    until("all groups have their lag", lambda: setup.lags() == EXPECTED)
    for node in setup.nodes:
        assert setup.lags(node=node) == EXPECTED
    until("the backlogs are old", lambda: time.time() - setup.filled > 2)
    setup.check_ages()
    table = setup.cli("group", "list").splitlines()
    assert table[0].split() == ["GROUP", "KIND", "TOPIC", "STATE", "CONSUMERS", "LAG", "OLDEST", "UNACKED"]
    assert table[1].split()[:6] == ["billing", "subscription", "orders", "inactive", "0", "500"], table
    assert set(setup.lags("--topic", "clicks")) == {("analytics", "kafka"), (ODD_NAME, "subscription")}
    assert set(setup.lags("--kind", "QUEUE")) == {("invoices", "queue")}


def internal_readers_are_hidden(setup):
    with setup.kafka.consumer("peek") as consumer:
        consumer.assign([TopicPartition("clicks", 0, 0)])
        take(consumer, 1)
        stats = setup.cluster.http("GET", f"/admin/v2/persistent/{NAMESPACE}/clicks-partition-0/stats")
        assert len(stats["subscriptions"]) == 2, "Pulsar's stats keep the fetch's subscription"
        assert setup.lags() == EXPECTED
        for text in (
            setup.cli("topic", "describe", "clicks"),
            setup.command("admin", "topics", "partitioned-stats", f"{NAMESPACE}/clicks", "--summary"),
        ):
            assert re.search(r"^analytics +kafka +Empty +0 +270 ", text, re.MULTILINE) and "rdkafka" not in text, text
    text = setup.command("admin", "topics", "stats", f"{NAMESPACE}/invoices", "--summary")
    assert re.search(r"^invoices +queue +running +0 +120 .* 0$", text, re.MULTILINE) and "SUBSCRIPTION" not in text, text


def a_member_without_commits_is_listed(setup):
    with setup.kafka.consumer("new") as consumer:
        consumer.subscribe(["clicks"])
        take(consumer, 1)
        assert setup.lags()["new", "kafka"] == ("clicks", 1, None)


def metrics_and_the_console_have_the_same_lags(setup):
    wanted = {(name, kind): lag for (name, kind), (_, _, lag) in EXPECTED.items()}

    def of_metrics(pages):
        found = dict.fromkeys(wanted, 0)
        for name, kind, lag in re.findall(
            r'^meridian_group_lag_messages{.*group="(.*)",kind="(\w+)"} (\d+)$', pages, re.MULTILINE
        ):
            found[name.replace('\\"', '"'), kind] += int(lag)
        return found

    def of_console():
        found = dict.fromkeys(wanted, 0)
        for node in setup.nodes:
            for row in node.http("GET", f"/admin/v2/meridian/console/subscriptions/{NAMESPACE}")["subscriptions"]:
                found[row["name"], row["kind"]] += row["backlog"]
                assert row["lagSeconds"] is not None, row
        return found

    pages = "".join(node.http("GET", "/metrics") for node in setup.nodes)
    assert of_metrics(pages) == wanted
    assert {kind for _, kind in wanted} == set(
        re.findall(r'^meridian_group_lag_seconds{.*kind="(\w+)"} [1-9]', pages, re.MULTILINE)
    )
    assert of_metrics(setup.nodes[0].http("GET", "/admin/v2/tenants/acme/metrics", token=setup.token)) == wanted
    until("the console has the lags", lambda: of_console() == wanted)


def a_role_sees_only_what_its_protocols_show(setup):
    setup.cluster.http("POST", f"/admin/v2/namespaces/{NAMESPACE}/permissions/writer", ["produce"])
    writer = setup.keys.token("writer")
    assert {kind for _, kind in setup.lags(token=writer)} == {"subscription", "queue"}
    for node in setup.nodes:
        for route in ("subscriptions", "figures"):
            path = f"/admin/v2/meridian/console/{route}/{NAMESPACE}?rank=backlog"
            assert not re.search("sensor-7|analytics", json.dumps(node.http("GET", path, token=writer))), path
    assert "HTTP 403" in setup.cli("group", "list", token=setup.keys.token("stranger"), code=1)
    assert "--namespace" in setup.command("group", "list", code=1), "the hint for a tenant's user"


def each_kind_is_diagnosed(setup):
    for name, code in (
        ("analytics", "no-members"),
        ("billing", "no-consumer"),
        ("invoices", "no-consumer"),
        ("sensor-7", "no-consumer"),
    ):
        assert f"problem  {code}:" in setup.cli("group", "describe", name)
        assert f"is blocked: {code}" in setup.command("explain", "group", NAMESPACE, name, code=1)
    (group,) = json.loads(setup.cli("group", "describe", "analytics", "--json"))
    assert [(own["partition"], own["lag"]) for own in group["partitions"]] == [(0, 100), (1, 90), (2, 80)]
    assert re.search(r"^clicks +kafka +2 +80 .* 20 +100 +-$", setup.cli("group", "describe", "analytics"), re.MULTILINE)
    with setup.kafka.consumer("partial") as consumer:
        consumer.commit(offsets=[TopicPartition("clicks", 0, 100)], asynchronous=False)
    text = setup.cli("explain", "group", "partial")
    assert "no-commits: clicks" in text and "caught-up" not in text, text
    setup.cli("group", "delete", "partial")
    assert "analytics (kafka):" in setup.command("explain", "topic", f"{NAMESPACE}/clicks", code=1)
    assert "(did you mean analytics?)" in setup.cli("group", "describe", "analytic", code=1)
    channel = setup.amqp()
    amqp_take(channel, "invoices", 5, auto_ack=False)
    assert setup.groups()["invoices", "queue"].items() >= {"lag": 120, "unacked": 5}.items()
    channel.connection.close()


def lags_survive_the_loss_of_each_node(setup):
    for node in setup.nodes:
        node.kill()
        until("the list is complete", lambda: setup.cluster.http("GET", GROUPS)["isComplete"], 60)
        until("the other nodes have all groups", lambda: setup.lags() == EXPECTED, 60)
        setup.check_ages()
        node.start()
    until("the list is complete", lambda: setup.cluster.http("GET", GROUPS)["isComplete"], 60)


def groups_are_reset_and_deleted(setup):
    def lag_after(name, *words):
        return sum(group["lag"] for group in json.loads(setup.cli("group", "reset", name, "--json", *words)))

    for name, total in (("analytics", 300), ("billing", 500), (ODD_NAME, 300)):
        assert [lag_after(name, "--to", to) for to in ("latest", "earliest", "latest", "1h")] == [0, total, 0, total], name
    assert "cannot return" in setup.cli("group", "reset", "invoices", "--to", "earliest", code=1)
    assert lag_after("invoices", "--to", "latest") == 0
    setup.pulsar.subscribe(f"{NAMESPACE}/clicks", "billing").close()
    assert "--all-topics" in setup.cli("group", "reset", "billing", "--to", "latest", code=1)
    live = setup.pulsar.subscribe(f"{NAMESPACE}/orders", "analytics")
    assert "--kind" in setup.cli("group", "delete", "analytics", code=1)
    assert "--force" in setup.cli("group", "delete", "analytics", "--kind", "subscription", code=1)
    live.close()
    assert setup.groups("--topic", "orders")["billing", "subscription"]["lag"] == 500, "a refusal changes nothing"
    setup.cli("group", "delete", "analytics", "--kind", "subscription")
    for name in ("analytics", "billing", ODD_NAME, "invoices", "sensor-7"):
        setup.cli("group", "delete", name, "--all-topics")
    assert setup.groups() == {}


def delayed_messages_count_once_they_are_due(setup):
    setup.pulsar.subscribe(f"{NAMESPACE}/reminders", "mailer", consumer_type=pulsar.ConsumerType.Shared).close()
    producer = setup.pulsar.create_producer(f"{NAMESPACE}/reminders")
    producer.send(b"later", deliver_after=timedelta(hours=1))
    assert setup.lags() == {("mailer", "subscription"): ("reminders", 0, 0)}
    producer.send(b"now")
    producer.close()
    (group,) = setup.groups().values()
    assert group["lag"] == 1 and group["lagSeconds"] is not None, group
    setup.cli("topic", "delete", "reminders")


def a_reset_does_not_erase_a_stream(setup):
    channel = setup.amqp()
    channel.queue_declare("events", durable=True, arguments={"x-queue-type": "stream"})
    channel.basic_publish("", "events", b"x")
    assert "is a stream" in setup.cli("group", "reset", "events", "--to", "latest", code=1)
    assert channel.queue_declare("events", passive=True).method.message_count == 1
    channel.queue_delete("events")
    channel.connection.close()


def a_partitioned_topic_is_one_topic(setup):
    setup.kafka.create("from-kafka", 2)
    setup.command("admin", "topics", "create", f"{NAMESPACE}/plain")
    listed = {topic["name"].rsplit("/", 1)[1]: topic["partitions"] for topic in json.loads(setup.cli("topic", "list", "--json"))}
    assert listed.items() >= {"clicks": 3, "orders": 1, "from-kafka": 2, "plain": 0}.items() and "partition-" not in str(
        listed
    ), listed
    assert re.search(r"^Retention +30 days$", setup.cli("topic", "describe", "orders"), re.MULTILINE)
    assert "already exists" in setup.cli("topic", "create", "clicks", code=1)
    assert "(did you mean clicks?)" in setup.cli("topic", "describe", "clikcs", code=1)
    assert "name the whole topic" in setup.cli("topic", "delete", "clicks-partition-1", code=2)
    assert "`meridian topic delete " in setup.command("admin", "topics", "delete", f"{NAMESPACE}/from-kafka", code=1)
    assert setup.cli("topic", "delete", "from-kafka", "plain") == "deleted topic from-kafka\ndeleted topic plain\n"
    assert not {"from-kafka", "plain"} & setup.kafka.topics()


def a_description_says_what_is_kept(setup):
    for name, config, retention, compaction in (
        ("brief", {"retention.ms": "90000"}, "90 s", None),
        ("latest", {"cleanup.policy": "compact"}, "7 days", "on; the latest value of each key outlasts the retention"),
        ("recent", {"cleanup.policy": "compact,delete"}, "7 days", "on; the retention also deletes the latest values"),
    ):
        setup.kafka.create(name, 2, config)
        lines = dict(re.findall(r"^(Retention|Compaction) +(.*)$", setup.cli("topic", "describe", name), re.MULTILINE))
        assert (lines["Retention"], lines.get("Compaction")) == (retention, compaction), (name, lines)
        assert json.loads(setup.cli("topic", "describe", name, "--json"))["compacted"] == bool(compaction)
        setup.cli("topic", "delete", name)


def a_long_list_has_each_group_once(setup):
    setup.cli("topic", "create", "wide", "wider", "-p", "600")
    for topic in ("wide", "wider", "clicks"):
        setup.command("admin", "topics", "create-subscription", f"{NAMESPACE}/{topic}", "-s", f"of-{topic}")
    setup.command("admin", "topics", "create-subscription", f"{NAMESPACE}/zebra", "-s", "last")
    page = setup.cluster.http("GET", GROUPS)
    assert page["next"] and not page["isComplete"], page["next"]
    names = [group["name"] for group in json.loads(setup.cli("group", "list", "--json"))]
    assert sorted(names) == ["last", "of-clicks", "of-wide", "of-wider"], names


def main():
    setup = Setup()
    checks = [
        every_node_lists_the_groups_of_every_protocol,
        internal_readers_are_hidden,
        a_member_without_commits_is_listed,
        metrics_and_the_console_have_the_same_lags,
        a_role_sees_only_what_its_protocols_show,
        each_kind_is_diagnosed,
        lags_survive_the_loss_of_each_node,
        groups_are_reset_and_deleted,
        delayed_messages_count_once_they_are_due,
        a_reset_does_not_erase_a_stream,
        a_partitioned_topic_is_one_topic,
        a_description_says_what_is_kept,
        a_long_list_has_each_group_once,
    ]
    run_checks(checks, setup.nodes, setup)


if __name__ == "__main__":
    main()
