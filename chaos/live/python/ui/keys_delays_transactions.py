"""Key lookup, delayed messages and transactions through HTTP, the CLI and the console, on three nodes with authentication.

Screenshots go to FOLDER/screenshots.
"""

import json
import sys
import time
import urllib.error
import urllib.request
from datetime import timedelta
from pathlib import Path
from urllib.parse import quote, urlencode

import pulsar
import wire
from browser import chromium, program
from cluster import Cluster
from playwright.sync_api import expect
from region import run, until
from tokens import Keys

FOLDER = sys.argv[1]
PRICES, REMINDERS, ORDERS = (f"persistent://acme/shop/{name}" for name in ("prices", "reminders", "orders"))
COORDINATOR = "persistent://pulsar/system/transaction_coordinator_assign"
ODD_KEY = "a/../b//50% +ü?#"
PAGE = "<script>alert(1)</script>"
PARTITIONS = 4
HOUR = timedelta(hours=1)

# The Python client has no transactions.
RESPONSE = {**wire.TXN, "error": (4, wire.NUMBER), "message": (5, wire.BYTES)}
wire.COMMANDS |= {"new_txn_response": (51, RESPONSE), "add_partition_response": (53, RESPONSE)}
wire.COMMANDS["new_txn"] = (50, {**wire.REQUEST, "timeout_ms": (2, wire.NUMBER), "tc_id": (3, wire.NUMBER)})
wire.COMMANDS["send"][1].update(least=(4, wire.NUMBER), most=(5, wire.NUMBER))
wire.NAMES |= {kind: name for name, (kind, _) in wire.COMMANDS.items()}


class Setup:
    def __init__(self):
        keys = Keys(FOLDER, "secret")
        self.cluster = Cluster(FOLDER, extra=Path(keys.config(f"{FOLDER}/auth.toml")).read_text())
        self.tokens = {role: keys.token(role) for role in ("admin", "app", "writer")}
        self.nodes, self.node = self.cluster.nodes, self.cluster.nodes[0]
        for node in self.nodes:
            node.token = self.tokens["admin"]
        self.client = self.cluster.client(authentication=pulsar.AuthenticationToken(self.tokens["app"]))

    def create(self):
        http = self.node.http
        http("PUT", "/admin/v2/tenants/acme", {"allowedClusters": ["east"]})
        http("PUT", "/admin/v2/namespaces/acme/shop", {})
        http("POST", "/admin/v2/namespaces/acme/shop/permissions/app", ["produce", "consume"])
        http("POST", "/admin/v2/namespaces/acme/shop/permissions/writer", ["produce"])
        for name in ("prices", "reminders"):
            path = f"/admin/v2/persistent/acme/shop/{name}/partitions"
            http("PUT", path, PARTITIONS)
        until("all nodes know the topics", lambda: all(node.ask("GET", path)[0] == 200 for node in self.nodes))

    def cli(self, *words, role="admin", code=0):
        url = f"http://127.0.0.1:{self.nodes[1].ports['http']}"
        found, out, error = run(*words, "--admin-url", url, "--auth-token", self.tokens[role])
        assert found == code, (words, found, out, error)
        return out + error

    def look_up(self, node, key, role="app"):
        """Status, headers and body."""
        url = f"http://127.0.0.1:{node.ports['http']}/topics/persistent/acme/shop/prices/keys/{quote(key, safe='')}"
        try:
            response = urllib.request.urlopen(f"{url}?token={self.tokens[role]}", timeout=30)
        except urllib.error.HTTPError as error:
            response = error
        with response:
            return response.status, response.headers, response.read()

    def publish(self, topic, value, **options):
        producer = self.client.create_producer(topic, compression_type=pulsar.CompressionType.LZ4)
        producer.send(value, **options)
        producer.close()


def go(page, view, **query):
    page.goto(f"{page.url.split('#')[0]}#/{view}?{urlencode(query)}")


def press(place, name):
    place.get_by_role("button", name=name, exact=True).click()


def submit(page, verb, label, text, result):
    dialog = page.get_by_role("dialog")
    dialog.get_by_label(label).fill(text)
    press(dialog, verb)
    expect(dialog.get_by_role("status")).to_contain_text(result)
    press(dialog, "Close")


def screenshot(page, name):
    page.screenshot(path=f"{FOLDER}/screenshots/{name}.png")
    page.set_viewport_size({"width": 390, "height": 800})
    page.screenshot(path=f"{FOLDER}/screenshots/{name}-phone.png")
    assert page.evaluate("document.documentElement.scrollWidth") <= 390, name
    page.set_viewport_size({"width": 1280, "height": 800})


def check_keys(page, setup):
    # Two clients that route differently: the later value is in the lower partition.
    for partition, values in ((3, {ODD_KEY: "old", "gone": "old"}), (0, {ODD_KEY: PAGE, "gone": ""})):
        began = time.time_ns() // 10**6
        until("the next millisecond", lambda began=began: time.time_ns() // 10**6 > began)
        for key, value in values.items():
            setup.publish(f"{PRICES}-partition-{partition}", value.encode(), partition_key=key, properties={"by": "ü"})
    large = bytes(range(256)) * 12_000
    setup.publish(PRICES, large, partition_key="large")
    for node in setup.nodes:
        status, headers, body = setup.look_up(node, ODD_KEY)
        assert (status, body.decode(), headers["X-Pulsar-partition"]) == (200, PAGE, "0"), (status, body)
        assert headers["Content-Type"] == "application/octet-stream" and json.loads(headers["X-Pulsar-PROPERTY"]) == {"by": "ü"}
        assert setup.look_up(node, "large")[2] == large
        for key, state in (("gone", "deleted"), (b"\xff\0", "unknown")):
            status, headers, _ = setup.look_up(node, key)
            assert (status, headers["X-Meridian-Key"]) == (404, state)
        assert setup.look_up(node, ODD_KEY, role="writer")[0] == 403

    assert setup.cli("get", PRICES, ODD_KEY, role="app") == PAGE + "\n"
    assert setup.cli("get", PRICES, ODD_KEY, "--raw") == PAGE
    assert json.loads(setup.cli("get", PRICES, ODD_KEY, "--json"))["properties"] == {"by": "ü"}
    assert "was deleted" in setup.cli("get", PRICES, "gone", code=1)
    assert "not found" in setup.cli("get", "acme/shop/none", "k", code=1)
    assert "at most 16384" in setup.cli("get", PRICES, "k" * 100_000, code=2)

    go(page, "topic", name=PRICES, tab="key")
    for key, shown in (("gone", "This key was deleted."), ("other", "no value for this key"), (ODD_KEY, PAGE)):
        page.get_by_label("Key", exact=True).fill(key)
        press(page, "Look up")
        expect(page.get_by_role("main")).to_contain_text(shown)
    screenshot(page, "key")


def check_delays(page, setup):
    consumer = setup.client.subscribe(REMINDERS, "s", consumer_type=pulsar.ConsumerType.Shared)
    for index in range(5):
        setup.publish(f"{REMINDERS}-partition-{index % PARTITIONS}", b"%d" % index, deliver_after=HOUR * (index + 1))

    def listed(*more):
        return json.loads(setup.cli("admin", "topics", "list-delayed", REMINDERS, "--json", *more, role="app"))

    first = listed("-n", "3")
    ids = [one["messageId"] for one in first["messages"] + listed("--after", first["next"])["messages"]]
    assert first["total"] == 5 and [one.split(":")[2] for one in ids] == list("01230"), ids
    assert "admin role" in setup.cli("admin", "topics", "cancel-delayed", REMINDERS, "-m", ids[0], role="app", code=1)
    setup.cli("admin", "topics", "cancel-delayed", REMINDERS, "-m", ids[0])
    setup.cli("admin", "topics", "reschedule-delayed", REMINDERS, "-m", ids[1], "--time", "0s")
    assert consumer.receive(30_000).data() == b"1"
    assert [line.split()[0] for line in setup.cli("admin", "topics", "list-delayed", REMINDERS).splitlines()[1:]] == ids[2:]

    go(page, "topic", name=REMINDERS, tab="delayed")
    expect(page.locator("tbody tr td:first-child")).to_have_text(ids[2:])
    screenshot(page, "delayed")
    press(page, f"Cancel {ids[2]}")
    submit(page, "Cancel delivery", "to confirm", ids[2], "was cancelled")
    press(page, f"Reschedule {ids[3]}")
    submit(page, "Reschedule", "Due time", "2020-01-02T03:04:05", "is due at 2020-01-02 03:04:05")
    assert consumer.receive(30_000).data() == b"3"
    expect(page.locator("tbody tr td:first-child")).to_have_text(ids[4:])


def open_transaction(setup, entries):
    """Publishes to `ORDERS` as the role `app`, which finds the coordinator over HTTP. Returns the two numbers of the id."""
    token, path = setup.tokens["app"], COORDINATOR.replace("://", "/")
    last = setup.node.http("GET", f"/admin/v2/{path}/partitions", token=token)["partitions"] - 1
    url = setup.node.http("GET", f"/lookup/v2/topic/{path}-partition-{last}", token=token)["brokerUrl"]
    with setup.cluster.by_url(url).raw().log_in(token) as coordinator, setup.cluster.owner(ORDERS).raw().log_in(token) as owner:
        _, began = coordinator.ask("new_txn", timeout_ms=600_000, tc_id=last)
        assert "error" not in began, began
        txn = {"most": began["most"], "least": began["least"]}
        _, added = coordinator.ask("add_partition_to_txn", partitions=ORDERS, **txn)
        assert "error" not in added, added
        owner.ask("producer", topic=ORDERS, producer_id=1)
        for index in range(entries):
            owner.send("send", wire.payload("hidden", index), producer_id=1, sequence_id=index, **txn)
        for _ in range(entries):
            owner.wait_for("send_receipt")
    return txn["most"], txn["least"]


def check_transactions(page, setup):
    consumer = setup.client.subscribe(ORDERS, "s")
    setup.publish(ORDERS, b"before")
    consumer.acknowledge(consumer.receive(30_000))
    (most, least), second = open_transaction(setup, 1), "({},{})".format(*open_transaction(setup, 120))
    lines = setup.cli("admin", "transactions", "list").splitlines()
    assert [line.split()[0] for line in lines[1:]] == [f"({most},{least})", second] and ORDERS in lines[1], lines
    assert "super user" in setup.cli("admin", "transactions", "list", role="app", code=1)
    url = f"http://127.0.0.1:{setup.node.ports['http']}"
    _, explained, _ = run("explain", "subscription", ORDERS, "s", "--admin-url", url, "--auth-token", setup.tokens["app"])
    assert f"open transaction ({most},{least}) of role app holds back 121 entries" in explained, explained
    metrics = "".join(node.http("GET", "/metrics") for node in setup.nodes)
    assert f'pulsar_txn_active_count{{cluster="east",coordinator_id="{most}"}} 2' in metrics
    for name, value in (("pulsar_txn_tb_active_total", 2), ("meridian_delayed_messages", 1)):
        assert sum(float(line.split()[-1]) for line in metrics.splitlines() if line.startswith(name + "{")) == value, name
    setup.cli("admin", "transactions", "abort-transaction", "-m", str(most), "-l", str(least))

    go(page, "topic", name=ORDERS, tab="messages")
    expect(page.locator("td.value")).to_have_text(["before"])
    setup.publish(ORDERS, b"after")
    go(page, "transactions")
    expect(page.locator("tbody tr td:first-child")).to_have_text([second])
    screenshot(page, "transactions")
    press(page, f"Abort {second}")
    submit(page, "Abort", "to confirm", second, "was aborted")
    expect(page.get_by_text("No transactions are open.")).to_be_visible()
    assert consumer.receive(30_000).data() == b"after"


def main():
    program()
    setup = Setup()
    try:
        setup.create()
        with chromium() as browser:
            page = browser.page()
            page.goto(f"http://127.0.0.1:{setup.node.ports['http']}/ui/")
            page.get_by_label("Token").fill(setup.tokens["admin"])
            page.keyboard.press("Enter")
            expect(page.get_by_role("button", name="Log out admin")).to_be_visible()
            for check in (check_keys, check_delays, check_transactions):
                began = time.monotonic()
                check(page, setup)
                print(f"{check.__name__}: {time.monotonic() - began:.1f} s", flush=True)
    finally:
        setup.client.close()
        for node in setup.nodes:
            node.kill()


main()
