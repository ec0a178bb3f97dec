"""Groups in the admin API, the CLI, metrics and the console, on three nodes with tokens. Screenshots: FOLDER/*.png."""

import json
import re
import sys
import time
from contextlib import closing, contextmanager, suppress
from pathlib import Path

import pulsar
from browser import chromium, program
from confluent_kafka import Consumer, ShareConsumer, TopicPartition
from failover import KafkaCluster
from kafka_clients import TIMEOUT, Clients, run_checks, take, values
from playwright.sync_api import expect
from region import run, until
from speed_goals import speed_goal
from tokens import Keys

FOLDER, NAMESPACE = sys.argv[1], "acme/shop"
GROUPS, TOPICS = f"/admin/v2/kafka/{NAMESPACE}/groups", f"/admin/v2/persistent/{NAMESPACE}"
COORDINATOR = f"persistent://{NAMESPACE}/__transaction_kafka_groups"
PARTITIONS, RECORDS = range(6), 10
ODD_NAME = '<b>50% "für"+a/b?'


class Setup:
    def __init__(self):
        self.keys = Keys(FOLDER, "secret")
        self.cluster = KafkaCluster(FOLDER, extra=Path(self.keys.config(f"{FOLDER}/auth.toml")).read_text())
        self.nodes, self.node, self.token = self.cluster.nodes, self.cluster.nodes[0], self.keys.token("boss")
        for node in self.nodes:
            node.token = self.keys.token("admin")
        self.node.http("PUT", "/admin/v2/tenants/acme", {"adminRoles": ["boss"], "allowedClusters": ["east"]})
        self.node.http("PUT", f"/admin/v2/namespaces/{NAMESPACE}")
        login = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN", "log_level": 2}
        login |= {"sasl.username": NAMESPACE, "sasl.password": f"token:{self.token}"}
        self.clients = Clients(*(node.ports["kafka"] for node in self.nodes), settings=login)
        self.clients.create("orders", len(PARTITIONS))
        self.clients.send("orders", [record | {"partition": index} for index in PARTITIONS for record in values(RECORDS)])

    def commit(self, group, offset):
        with self.clients.consumer(group) as consumer:
            consumer.commit(offsets=[TopicPartition("orders", index, offset) for index in PARTITIONS], asynchronous=False)

    @contextmanager
    def member(self, group, protocol="classic"):
        """A member that has all partitions."""
        settings = {
            **self.clients.settings,
            "group.id": group,
            "enable.auto.commit": False,
            "group.protocol": protocol,
            "client.id": "till",
        }
        with closing(Consumer(settings)) as consumer:
            consumer.subscribe(["orders"])
            take(consumer, 1)
            yield

    def cli(self, *words, code=0):
        url = f"http://127.0.0.1:{self.node.ports['http']}"
        exit_code, out, error = run(*words, "--admin-url", url, "--auth-token", f"token:{self.token}")
        assert exit_code == code, (words, exit_code, out, error)
        return out + error

    def groups(self, verb, *words, code=0):
        return self.cli("admin", "kafka-groups", verb, NAMESPACE, *words, code=code)

    def verdict(self, group, code=0):
        return json.JSONDecoder().raw_decode(self.cli("explain", "group", NAMESPACE, group, "--json", code=code))[0]["verdict"]


def lag_series(nodes, group):
    pattern = rf'^meridian_kafka_group_lag{{.*group="{group}",topic="persistent://acme/shop/orders"}} (\d+)$'
    return [int(lag) for node in nodes for lag in re.findall(pattern, node.http("GET", "/metrics"), re.MULTILINE)]


def user_topic_with_the_name_of_format_8(setup):
    """It exists before the coordinator, and has a subscription with the name of the table's cursor."""
    topic = f"persistent://{NAMESPACE}/__meridian_groups"
    with closing(setup.cluster.client(authentication=pulsar.AuthenticationToken(setup.token))) as client:
        client.subscribe(topic, "__table").close()
        client.create_producer(topic).send(b"mine")
        setup.cluster.owner(topic).http("PUT", f"{TOPICS}/__meridian_groups/unload")
        setup.commit("first", 1)
        assert client.subscribe(topic, "__table").receive(TIMEOUT * 1000).data() == b"mine"
    assert topic in setup.node.http("GET", TOPICS)
    assert [record.value() for record in setup.clients.read("__meridian_groups")] == [b"mine"]


def members_and_lag(setup):
    for protocol in ("classic", "consumer"):
        setup.commit(protocol, 4)
        assert setup.verdict(protocol, code=1) == "no-members"
        with setup.member(protocol, protocol):
            for node in setup.nodes:
                group = node.http("GET", f"{GROUPS}/{protocol}")
                (member,) = group["members"]
                assert (group["type"], group["state"], group["lag"]) == (protocol, "Stable", 36), group
                assert (member["clientId"], member["assignment"]) == ("till", {"orders": list(PARTITIONS)}), member
                rows = [(row["offset"], row["endOffset"], row["lag"], row["memberId"]) for row in group["partitions"]]
                assert rows == [(4, RECORDS, 6, member["memberId"])] * len(PARTITIONS), rows
            assert re.search(rf"{protocol} +{protocol} +Stable +1 +36 +orders", setup.groups("list"))
            assert re.search(r"orders +5 +4 +10 +6 ", setup.groups("describe", protocol))
            assert setup.verdict(protocol) == "lagging"
            assert "stop its consumers" in setup.groups("delete", protocol, code=1)
            assert "stop its consumers" in setup.groups("reset-offsets", protocol, "--to-latest", code=1)
    until("one node reports the lag", lambda: lag_series(setup.nodes, "classic") == [36])


def share_group(setup):
    def has_joined():
        consumer.poll(0.2)
        status, group = setup.node.ask("GET", f"{GROUPS}/workers")
        return status == 200 and group["lag"] == 0 and [one["assignment"] for one in group["members"]] == [{"jobs": [0]}]

    setup.clients.create("jobs")
    with closing(ShareConsumer({**setup.clients.settings, "group.id": "workers"})) as consumer:
        consumer.subscribe(["jobs"])
        until("the member has its subscription", has_joined, 60)
    setup.clients.send("jobs", values(3), {"batch.num.messages": 1})
    until("the group lags", lambda: re.search(r"workers +share +Empty +0 +3 +jobs", setup.groups("list")), 60)
    assert "share group" in setup.groups("reset-offsets", "workers", "--to-latest", code=1)
    until("the group is deleted", lambda: setup.node.ask("DELETE", f"{GROUPS}/workers")[0] == 204)
    assert setup.node.http("GET", f"{TOPICS}/jobs/subscriptions") == []


def resets(setup):
    steps = [
        ("--topic orders --to-offset 3", [3, 3]),
        ("--to-latest --dry-run", [3, 3]),
        ("--topic orders --partitions 1 --shift-by -2", [3, 1]),
        ("--shift-by 8", [10, 9]),
        ("--to-time 1h", [0, 0]),
        ("--to-time 2999-01-01T00:00:00Z", [10, 10]),
        ("--to-earliest", [0, 0]),
    ]
    with setup.clients.consumer(ODD_NAME) as consumer:
        for flags, expected in steps:
            setup.groups("reset-offsets", ODD_NAME, *flags.split())
            committed = consumer.committed([TopicPartition("orders", index) for index in (0, 1)], TIMEOUT)
            assert [each.offset for each in committed] == expected, (flags, committed)
    setup.groups("delete", ODD_NAME)
    assert "does not exist" in setup.groups("describe", ODD_NAME, code=1)
    valid = {"topic": "orders", "toLatest": True}
    for change, status in [
        ({"toOffset": 1}, 400),
        ({"dryrn": True}, 400),
        ({"topic": "none"}, 404),
        ({"partitions": [0, 6]}, 404),
    ]:
        assert setup.node.ask("POST", f"{GROUPS}/unborn/offsets", valid | change)[0] == status, change
    assert setup.node.ask("GET", f"{GROUPS}/unborn")[0] == 404


def permissions(setup):
    node, narrow = setup.node, setup.keys.token("narrow")
    setup.clients.create("open")
    setup.commit("mixed", 2)
    node.http("POST", f"/admin/v2/namespaces/{NAMESPACE}/permissions/writer", ["produce"])
    assert node.http("GET", GROUPS, token=setup.keys.token("writer"))["groups"] == []
    node.http("POST", f"{TOPICS}/open/permissions/narrow", ["consume"])
    assert node.ask("GET", f"{GROUPS}/mixed", token=narrow)[0] == 403
    node.http("POST", f"/admin/v2/namespaces/{NAMESPACE}/permissions/subscription/mixed", ["narrow"])
    node.http("POST", f"{GROUPS}/mixed/offsets", {"topic": "open", "toLatest": True}, narrow)
    assert [row["topic"] for row in node.http("GET", f"{GROUPS}/mixed", token=narrow)["partitions"]] == ["open"]
    assert node.ask("POST", f"{GROUPS}/mixed/offsets", {"topic": "orders", "toLatest": True}, narrow)[0] == 403
    assert node.ask("DELETE", f"{GROUPS}/mixed", token=narrow)[0] == 403
    assert node.http("GET", f"{GROUPS}/mixed")["lag"] == 48


def console(setup):
    def confirm(verb):
        page.get_by_label("to confirm").fill(ODD_NAME)
        page.get_by_role("button", name=verb, exact=True).click()

    setup.commit(ODD_NAME, 3)
    with chromium() as browser:
        page = browser.page()
        page.goto(f"http://127.0.0.1:{setup.node.ports['http']}/ui/#/namespace?name={NAMESPACE}&tab=groups")
        page.get_by_label("Token").fill(setup.token)
        page.keyboard.press("Enter")
        with setup.member(ODD_NAME):
            expect(page.get_by_role("row").filter(has_text=ODD_NAME)).to_contain_text("42")
            page.screenshot(path=f"{FOLDER}/groups.png", full_page=True)
            page.get_by_role("link", name=ODD_NAME).click()
            expect(page.get_by_text("orders: 0, 1, 2, 3, 4, 5")).to_be_visible()
            page.screenshot(path=f"{FOLDER}/group.png", full_page=True)
        page.get_by_role("button", name="Reset offsets").click()
        page.get_by_label("New position").select_option("toLatest")
        confirm("Reset")
        expect(page.get_by_text("Reset 6 partitions.")).to_be_visible()
        page.get_by_role("button", name="Close").click()
        page.get_by_role("button", name="Delete group").click()
        confirm("Delete")
        expect(page.get_by_label("Search groups")).to_be_visible()
    assert ODD_NAME not in setup.groups("list")


def failed_nodes(setup):
    setup.groups("reset-offsets", "idle", "--topic", "orders", "--to-offset", "9")
    coordinator = setup.cluster.owner(COORDINATOR)
    others = [node for node in setup.nodes if node is not coordinator]
    frozen = max(others, key=lambda node: node.ports["kafka"] in setup.clients.leaders("orders").values())
    frozen.freeze()
    started = time.monotonic()
    assert lag_series([coordinator], "idle") in ([], [6]), "a partial sum is reported"
    speed_goal(time.monotonic() - started < 10, "the scrape exceeds Prometheus's default time-out")
    frozen.thaw()
    coordinator.kill()
    until("another node reports the group, which has no client", lambda: lag_series(others, "idle") == [6], 90)
    coordinator.start()


if __name__ == "__main__":
    checks = [user_topic_with_the_name_of_format_8, members_and_lag, share_group, resets, permissions]
    # Without Chromium it prints NOT RUN and exits.
    with suppress(SystemExit):
        program()
        checks.append(console)
    setup = Setup()
    run_checks([*checks, failed_nodes], setup.nodes, setup)
