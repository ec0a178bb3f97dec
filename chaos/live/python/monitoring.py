"""The alerts and dashboards in deploy/. Every alert is in the guide, has a remedy and passes its unit tests. A real Prometheus
has data for every panel and rule under traffic of all protocols, finds stuck groups, and notices a region that is killed."""

import json
import os
import re
import shlex
import shutil
import subprocess
import sys
from contextlib import ExitStack
from functools import partial
from itertools import permutations
from pathlib import Path
from string import Template
from typing import Any

import dashboards
import yaml
from functions.plain import FLAGS, deploy
from geo.witness import Witness
from kafka.kafka_clients import Clients, take
from offload.stores import Directory
from region import Region, joined, run, until, use_shards
from scraped import KEPT, NAMESPACE, PLACES, Prometheus, exchange
from services.fixtures import TIMEOUT, Mqtt, amqp_channel, amqp_take

ROOT = Path(__file__).resolve().parents[3]
RULES, TESTS = (ROOT / "deploy/prometheus" / name for name in ("rules.yml", "rules_test.yml"))
CHOSEN = {"cluster": "east", "namespace": NAMESPACE, "topic": KEPT, "remote": "west", "kind": "kafka", "group": "stuck-group"}
# These dashboards show `Traffic`, which is in public/default. Their queries must be above 0, except those of errors.
WITH_TRAFFIC = ("groups.json", "protocols.json")
ERRORS = re.compile(
    r"left_out|unavailable|rebalancing|rejected|dropped|discarded|errors|takeovers|refused|expired|overflowed|timeout"
)
# These series exist only while their alert fires, and no alert may fire here. geo/exact_copies.py checks them.
ONLY_WHILE_FIRING = {"meridian_late_messages_held"}


class Traffic:
    """Kafka, MQTT and AMQP clients of one region. Each protocol has a group that keeps up, and one that is stuck."""

    def __init__(self, region: Region, stack: ExitStack) -> None:
        kafka_port, mqtt_port, amqp_port = (int(region.addresses[name].rsplit(":", 1)[1]) for name in ("kafka", "mqtt", "amqp"))
        kafka = Clients(kafka_port, settings={"log_level": 2})
        for topic in ("clicks", "undecided"):
            kafka.create(topic)
        region.http("POST", "/admin/v2/kafka/public/default/groups/stuck-group/offsets", {"topic": "clicks", "toEarliest": True})
        self.consumer = stack.enter_context(kafka.consumer("busy"))
        self.consumer.subscribe(["clicks"])
        self.producer, self.undecided = (
            kafka.producer({"transactional.id": name, "transaction.timeout.ms": 600_000}) for name in ("busy", "undecided")
        )
        for producer, topic in ((self.producer, "clicks"), (self.undecided, "undecided")):
            producer.list_topics(topic, TIMEOUT)
            producer.init_transactions(TIMEOUT)
        self.undecided.begin_transaction()
        self.undecided.produce("undecided", b"x")
        assert self.undecided.flush(TIMEOUT) == 0

        with Mqtt(mqtt_port, "offline", clean=False, SessionExpiryInterval=3600) as device:
            device.subscribe("commands")
        with Mqtt(mqtt_port, "backend", clean=False, SessionExpiryInterval=3600) as backend:
            backend.subscribe("$share/stuck/commands")
        self.mqtt = stack.enter_context(Mqtt(mqtt_port, "busy"))
        self.mqtt.subscribe("commands")
        self.mqtt.publish("settings", b"x", retain=True)

        self.amqp = amqp_channel(amqp_port, heartbeat=0)
        self.amqp.queue_declare("stuck-queue", durable=True)
        self.amqp.queue_bind("stuck-queue", "amq.fanout")
        self.amqp.queue_declare("jobs", durable=True, arguments={"x-dead-letter-exchange": "amq.fanout"})
        self.amqp.basic_qos(prefetch_count=1)
        self.amqp.basic_consume("stuck-queue", lambda *_: None)

    def step(self) -> None:
        for end in (self.producer.abort_transaction, self.producer.commit_transaction):
            self.producer.begin_transaction()
            self.producer.produce("clicks", b"x")
            assert self.producer.flush(TIMEOUT) == 0
            end(TIMEOUT)
        self.consumer.commit(take(self.consumer, 1)[0], asynchronous=False)
        self.mqtt.publish("commands", b"x")
        self.mqtt.take(1)
        for queue in ("jobs", "unroutable"):
            self.amqp.basic_publish("", queue, b"x")
        for requeue in (True, False):
            ((delivery, _, _),) = amqp_take(self.amqp, "jobs", 1, auto_ack=False)
            self.amqp.basic_reject(delivery.delivery_tag, requeue)


def check_guide(rules: list[Any]) -> None:
    """The section has the critical alerts with their metrics, and then the others."""
    section = (ROOT / "docs/guides/monitoring.md").read_text().split("\n## Alerts\n")[1].split("\n## ")[0]
    critical, others = section.split("\n### Warnings\n")
    for text, is_critical in ((critical, True), (others, False)):
        written = set(re.findall(r"`(Meridian\w+)`", text))
        ruled = {rule["alert"] for rule in rules if (rule["labels"]["severity"] == "critical") == is_critical}
        assert written == ruled, f"only in monitoring.md: {written - ruled}; only in rules.yml: {ruled - written}"
    expressions = {rule["alert"]: rule["expr"] for rule in rules}
    for alert, metric in re.findall(r"^\| `(Meridian\w+)` \|.*`(.+)` \|$", critical, re.MULTILINE):
        assert metric in expressions[alert], (alert, metric)


def check_remedies(rules: list[Any]) -> None:
    for rule in rules:
        annotations = rule["annotations"]
        assert annotations["summary"] and re.search(r"`.+`", annotations["remedy"]), f"{rule['alert']} names no command"
    # The unit tests have the remedies with their labels filled in.
    for command in set(re.findall(r"`meridian ([^`]+)`", TESTS.read_text())):
        words = shlex.split(command)
        code, usage, error = run(*words, "--help")
        assert code == 0 and all(word in usage for word in words if word.startswith("--")), (command, error)


def check_tests(promtool: str, rules: list[Any]) -> None:
    cases = [case for test in yaml.safe_load(TESTS.read_text())["tests"] for case in test["alert_rule_test"]]
    tested = {(case["alertname"], "exp_alerts" in case) for case in cases}
    lacking = {(rule["alert"], fires) for rule in rules for fires in (True, False)} - tested
    assert not lacking, f"no test in which an alert fires (True) or keeps quiet (False): {lacking}"
    for words in (["check", "rules", str(RULES)], ["test", "rules", str(TESTS)]):
        subprocess.run([promtool, *words], check=True, timeout=120)


def check_board(prometheus: Prometheus, file: Path, traffic: Traffic, instance: str) -> int:
    """Every query has data, with one value of each variable chosen and with all, and gives the labels of its legend."""
    board = json.loads(file.read_text())
    offers = dashboards.choices(board)
    targets = [target for panel in board["panels"] for target in panel.get("targets", [])]
    queries = {target["expr"]: re.findall(r"{{(\w+)}}", target["legendFormat"]) for target in targets}
    one = CHOSEN | {"instance": instance} | ({"namespace": "public/default"} if file.name in WITH_TRAFFIC else {})

    def is_positive(query: str) -> bool:
        traffic.step()
        return any(value > 0 for value in prometheus.values(query))

    for query, labels in (queries | dict.fromkeys(offers.values(), ())).items():
        for chosen in (one, {**dict.fromkeys(one, ".*"), "cluster": "east"}):
            filled = Template(query).safe_substitute({"__rate_interval": "1m", **{name: chosen[name] for name in offers}})
            until(f"{file.name} has data for {filled}", partial(prometheus.series, filled))
            unnamed = [found for found in prometheus.series(filled) if not found["metric"].keys() >= set(labels)]
            assert not unnamed, f"{file.name}: the legend of {query} wants {labels}: {unnamed}"
        if file.name in WITH_TRAFFIC and not ERRORS.search(query):
            until(f"{file.name} is above 0 for {filled}", partial(is_positive, filled))
    return len(queries)


def check_stuck(prometheus: Prometheus, rules: list[Any], traffic: Traffic) -> None:
    """The rule's query, over 10 s instead of 10 minutes, finds neither the offline MQTT client nor the standby's subscription."""
    (query,) = (rule["expr"] for rule in rules if rule["alert"] == "MeridianGroupStuck")
    query = query.replace("offset 10m", "offset 10s").replace("> 540", "> 7")
    for exempt in ('cluster="west",namespace="acme/east"', 'cluster="east",group="offline"'):
        prometheus.expect(f"count(meridian_group_lag_seconds{{{exempt}}} > 12)", 1)
    stuck = {("kafka", "stuck-group"), ("queue", "stuck-queue"), ("mqtt", "$share/stuck/commands")}
    expected = {("east", *group) for group in (*stuck, ("subscription", "stuck-subscription"))}
    watched = {("east", "public/default"), ("east", "acme/east"), ("west", "acme/east")}

    def finds_them() -> bool:
        traffic.step()
        labels = [one["metric"] for one in prometheus.series(query)]
        ours = [one for one in labels if (one["cluster"], one["namespace"]) in watched]
        return {(one["cluster"], one["kind"], one["group"]) for one in ours} == expected

    until(f"the stuck groups are {expected}", finds_them)


def use_worker(region: Region, files: Path) -> None:
    """Gives a function, both kinds of connectors, a table and SQL their series."""
    deploy(region, "public/default/echo", "def process(input):\n    return input\n", inputs=["in"])
    region.http("PUT", "/admin/v2/persistent/public/default/lines")
    source, sink = (json.dumps({key: str(files)}) for key in ("inputDirectory", "directory"))
    for words in (
        ["admin", "sources", "create", "--name", "lines", "-t", "file", "--source-config", source],
        ["admin", "sinks", "create", "--name", "copy", "-t", "file", "-i", "lines", "--sink-config", sink],
        ["admin", "topics", "enable-table", "lines"],
        ["sql", "select count(*) from lines"],
    ):
        code, _, error = run(*words, "--admin-url", f"http://127.0.0.1:{region.ports['http']}")
        assert code == 0, (words, error)


def use_auto_failover(regions: dict[str, Region], witness: Witness) -> None:
    """Each region becomes the primary of a namespace, because only a primary reports whether its standbys are ready."""
    for primary, standby in permutations(regions):
        region, namespace = regions[primary], f"acme/{primary}"
        region.http("PUT", f"/admin/v2/namespaces/{namespace}", {"replication_clusters": [primary]})
        for words in (
            ["add-witness", "--url", witness.url],
            ["protect", "--namespace", namespace, "--primary", primary, "--standby", standby, "--auto-failover", "60s"],
        ):
            code, _, error = run("geo", *words, "--admin-url", f"http://127.0.0.1:{region.ports['http']}")
            assert code == 0, (words, error)


def main() -> None:
    rules = [rule for group in yaml.safe_load(RULES.read_text())["groups"] for rule in group["rules"]]
    check_guide(rules)
    check_remedies(rules)
    program, promtool = (shutil.which(name, path=PLACES) for name in ("prometheus", "promtool"))
    if not program or not promtool:
        print("NOT RUN: there is no prometheus with its promtool; .ci/prometheus fetches them")
        return
    check_tests(promtool, rules)
    folder = Path(sys.argv[1])
    files = folder.resolve() / "files"
    files.mkdir()
    with ExitStack() as stack:
        os.environ["MERIDIAN_AUDIT__ENABLED"] = "true"
        store = Directory(folder.resolve())
        os.environ |= {f"MERIDIAN_OFFLOAD__{name.upper()}": value for name, value in store.settings.items()}
        use_shards(2)
        regions = joined(folder, *FLAGS, f"--allow-dir=public={files}", "--kafka-port=0", "--mqtt-port=0", "--amqp-port=0")
        for region in regions.values():
            stack.callback(region.kill)
        for region in regions.values():
            use_worker(region, files)
        witness = Witness(folder)
        stack.callback(witness.kill)
        use_auto_failover(regions, witness)
        prometheus = Prometheus(program, folder / "prometheus", regions, [RULES])
        stack.enter_context(prometheus.process)
        stack.callback(prometheus.process.kill)
        clients = {name: region.client() for name, region in regions.items()}
        stack.callback(exchange(clients).clear)
        for client in clients.values():
            stack.callback(client.close)
        clients["east"].subscribe(KEPT, "nobody reads").close()
        clients["east"].subscribe("acme/east/orders", "stuck-subscription").close()
        clients["east"].create_producer("acme/east/orders").send(b"x")
        connections = stack.enter_context(ExitStack())
        traffic = {name: Traffic(region, connections) for name, region in regions.items()}
        for name, region in regions.items():
            region.http("POST", f"/admin/v2/kafka/{NAMESPACE}/groups/idle/offsets", {"topic": "kept", "toEarliest": True})
            traffic[name].step()
        metrics = {name for rule in rules for name in re.findall(r"\b(?:meridian|pulsar)_\w+", rule["expr"])}
        for name in metrics - ONLY_WHILE_FIRING:
            prometheus.expect(f"count(count by (cluster) ({name}))", 2)
        boards = sorted((ROOT / "deploy/grafana").glob("*.json"))
        instance = f"127.0.0.1:{regions['east'].ports['http']}"
        queries = sum(check_board(prometheus, file, traffic["east"], instance) for file in boards)
        assert queries > 0, boards
        check_stuck(prometheus, rules, traffic["east"])
        # The test does not control this machine's free disk space.
        prometheus.expect('absent(ALERTS{alertname!~"MeridianVolume.*|MeridianNotScraped"})', 1)
        connections.close()
        regions["west"].kill()
        prometheus.expect('count(ALERTS{alertname="MeridianNodeDown",kubernetes_pod_name="west-0"})', 1)
        prometheus.expect('count(ALERTS{alertname="MeridianVoterDisconnected",cluster="east",voter="west"})', 1)
        print(f"{len(rules)} alerts, {queries} queries of {len(boards)} dashboards")


if __name__ == "__main__":
    main()
