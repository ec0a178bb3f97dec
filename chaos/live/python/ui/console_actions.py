"""A tenant admin creates, publishes, tails and edits in the console, on three nodes. Screenshots: FOLDER/screenshots."""

import json
import re
import sys
import time
from pathlib import Path
from urllib.parse import quote, urlencode

import pulsar
from browser import chromium, program
from cluster import Cluster
from console_world import SCRIPT, Order, Refund
from playwright.sync_api import expect
from pulsar import schema
from region import until
from tokens import Keys

FOLDER = sys.argv[1]
NAMESPACE = "/admin/v2/namespaces/acme/shop"
ODD_NAME = "<b>50% für+a?b#c"
ODD_ROLE = "<i>ops/50% für"
PARTITIONS = 6


class Setup:
    def __init__(self):
        self.keys = Keys(FOLDER, "secret")
        self.cluster = Cluster(FOLDER, extra=Path(self.keys.config(f"{FOLDER}/auth.toml")).read_text())
        token = self.keys.token("admin")
        for node in self.cluster.nodes:
            node.token = token
        self.node = self.cluster.nodes[0]
        self.node.http("PUT", "/admin/v2/tenants/acme", {"adminRoles": ["acme-admin"], "allowedClusters": ["east"]})
        self.client = self.cluster.client(authentication=pulsar.AuthenticationToken(token))

    def get(self, path):
        return self.node.http("GET", path)

    def subscribe(self, name, **options):
        return self.client.subscribe(full(name), "check", **options)


def full(name):
    return f"persistent://acme/shop/{name}"


def admin_path(name):
    return f"/admin/v2/persistent/acme/shop/{quote(name, safe='')}"


def screenshot(page, name):
    """Light on a desktop and dark on a phone, where nothing may be wider than the screen."""
    page.screenshot(path=f"{FOLDER}/screenshots/{name}.png")
    page.set_viewport_size({"width": 390, "height": 800})
    page.emulate_media(color_scheme="dark")
    page.screenshot(path=f"{FOLDER}/screenshots/{name}-phone.png")
    assert page.evaluate("document.documentElement.scrollWidth") <= 390, name
    page.set_viewport_size({"width": 1280, "height": 800})
    page.emulate_media(color_scheme="light")


def go(page, view, **query):
    page.goto(f"{page.url.split('#')[0]}#/{view}?{urlencode(query)}")


def open_topic(page, name, tab=""):
    go(page, "topic", name=full(name), tab=tab)
    expect(page.get_by_role("heading", level=1)).to_have_text(name)


def row(page, text):
    return page.locator("tbody tr").filter(has_text=text)


def press(place, name):
    place.get_by_role("button", name=name, exact=True).click()


def submit(page, verb, fields, *, result=None, error=None):
    """Fills and submits the open dialog. Without a `result` or an `error` it must close."""
    dialog = page.get_by_role("dialog")
    for label, text in fields.items():
        dialog.get_by_label(label).fill(text)
    press(dialog, verb)
    if result or error:
        expect(dialog.get_by_role("alert" if error else "status").last).to_contain_text(result or error)
    else:
        expect(dialog).to_have_count(0)


def dismiss(page):
    page.keyboard.press("Escape")
    expect(page.get_by_role("dialog")).to_have_count(0)


def log_in(page, setup, role):
    page.get_by_label("Token").fill(setup.keys.token(role))
    page.keyboard.press("Enter")
    expect(page.get_by_role("button", name=f"Log out {role}")).to_be_visible()


def check_create(page, setup):
    go(page, "topics")
    press(page, "Create namespace…")
    submit(page, "Create", {"Namespace name": "a b"}, error="invalid namespace name 'a b'")
    screenshot(page, "create-namespace")
    submit(page, "Create", {"Namespace name": "shop"})
    expect(page.get_by_role("heading", level=1)).to_have_text("acme/shop")
    assert setup.get(f"{NAMESPACE}/replication") == ["east"]
    go(page, "namespace", name="acme/missing")
    press(page, "Create topic…")
    expect(page.get_by_role("dialog").get_by_role("alert")).to_contain_text("“missing” does not exist")
    expect(page.get_by_role("dialog").get_by_role("button", name="Create")).to_be_disabled()
    dismiss(page)
    for name, partitions in ((ODD_NAME, 0), ("events", PARTITIONS)):
        go(page, "namespace", name="acme/shop")
        press(page, "Create topic…")
        if partitions:
            submit(page, "Create", {"Topic name": "a/b"}, error="slash")
            submit(page, "Create", {"Topic name": ODD_NAME}, error="already exists")
            screenshot(page, "create-topic")
        submit(page, "Create", {"Topic name": name, "Partitions": str(partitions)})
        expect(page.get_by_role("heading", level=1)).to_have_text(name)
    assert setup.get(f"{admin_path('events')}/partitions")["partitions"] == PARTITIONS
    assert full(ODD_NAME) in setup.get(f"{NAMESPACE}/topics")


def check_publish_and_search(page, setup):
    consumer = setup.subscribe("events", consumer_type=pulsar.ConsumerType.Shared)
    open_topic(page, "events", "messages")
    press(page, "Publish…")
    page.get_by_label("Format").select_option("json")
    submit(page, "Publish", {re.compile("^Value"): "{"}, error="not valid JSON")
    value = json.dumps({"big": 2**70, "text": SCRIPT})
    submit(page, "Publish", {re.compile("^Value"): value, "Key": ODD_ROLE, "Properties": "a = b=c\n\nü=1"}, result="Published as")
    message = consumer.receive(30_000)
    assert (message.data().decode(), message.partition_key(), message.properties()) == (value, ODD_ROLE, {"a": "b=c", "ü": "1"})
    stored = message.message_id()
    expect(page.get_by_role("dialog").locator("code")).to_have_text(
        f"{stored.ledger_id()}:{stored.entry_id()}:{stored.partition()}"
    )
    screenshot(page, "publish")
    submit(page, "Publish", {"Delay": "2h"}, result="Published as")
    dismiss(page)
    expect(row(page, SCRIPT)).to_have_count(2)
    stats = f"{admin_path('events')}/partitioned-stats"
    until("the second message is delayed", lambda: setup.get(stats)["subscriptions"]["check"]["msgDelayed"] == 1)
    consumer.close()

    producer = setup.client.create_producer(full("events"), batching_enabled=False)
    for number in range(120):
        producer.send_async(f"event {number}".encode(), lambda *_: None, partition_key=f"c{number}")
    producer.flush()
    press(page, "Search")
    expect(page.locator("footer [role=status]")).to_have_text(
        f"50 found in 50 messages of {PARTITIONS} partitions; there are more."
    )
    screenshot(page, "messages")
    for total in (100, 122):
        press(page, "Load more")
        expect(page.locator("footer [role=status]")).to_contain_text(f"{total} messages")
    found_in = set()
    for number in range(2):
        page.get_by_label("Key", exact=True).fill(f"c{number}")
        press(page, "Search")
        expect(page.locator("td.value")).to_have_text([f"event {number}"])
        found_in.add(page.locator("tbody td").nth(1).inner_text())
    assert len(found_in) == 2, found_in
    producer.send(b"spaces", partition_key=" c1 ")
    page.get_by_label("Key", exact=True).fill(" c1 ")
    press(page, "Search")
    expect(page.locator("td.value")).to_have_text(["spaces"])


def check_tail(page, setup):
    parts = [full(f"events-partition-{index}") for index in range(PARTITIONS)]
    producers = [setup.client.create_producer(part, batching_enabled=False, send_timeout_millis=0) for part in parts]

    def send(text):
        for producer in producers:
            producer.send(text.encode(), partition_key="till-7")

    open_topic(page, "events", "tail")
    expect(page.locator("header [role=status]")).to_have_text("Live")
    send("first")
    expect(page.locator("td.value")).to_have_text(["first"] * PARTITIONS)
    assert sorted(page.locator("tbody td:nth-child(2)").all_inner_texts()) == [str(index) for index in range(PARTITIONS)]
    press(page, "Pause")
    send("paused")
    expect(page.locator("header [role=status]")).to_have_text(f"Paused, {PARTITIONS} new")
    expect(row(page, "paused")).to_have_count(0)
    press(page, "Resume")
    expect(row(page, "paused")).to_have_count(PARTITIONS)

    owner = setup.cluster.owner(parts[0])
    target = next(node for node in setup.cluster.nodes if node is not owner)
    bundle = setup.get("/lookup/v2/topic/persistent/acme/shop/events-partition-0/bundle")
    owner.http("PUT", f"{NAMESPACE}/{bundle}/unload?destinationBroker={target.host}:{target.ports['http']}")
    until("the partition has moved", lambda: setup.cluster.owner(parts[0]) is target)
    send("moved")
    expect(row(page, "moved")).to_have_count(PARTITIONS)
    expect(page.locator("tbody tr")).to_have_count(3 * PARTITIONS)
    screenshot(page, "tail")

    for number in range(600):
        producers[0].send_async(f"burst {number}".encode(), lambda *_: None)
    expect(page.locator("td.value").first).to_have_text("burst 599")
    expect(page.locator("main")).to_contain_text(" of 500")

    # Created only now, because an idle non-persistent topic is deleted after a minute.
    go(page, "namespace", name="acme/shop")
    press(page, "Create topic…")
    page.get_by_role("checkbox", name="Persistent").uncheck()
    submit(page, "Create", {"Topic name": "volatile"})
    assert setup.get("/admin/v2/non-persistent/acme/shop") == ["non-persistent://acme/shop/volatile"]
    page.get_by_role("link", name="Live tail").click()
    expect(page.locator("header [role=status]")).to_have_text("Live")
    stats = f"{admin_path('events')}/partitioned-stats"
    until("the tail leaves no subscription", lambda: list(setup.get(stats)["subscriptions"]) == ["check"])
    press(page, "Publish…")
    submit(page, "Publish", {"Value": "not stored"}, result="no message ID")
    dismiss(page)
    expect(page.locator("td.value")).to_have_text(["not stored"])


def check_tail_of_changing_topic(page, setup):
    """Two schema versions fit the same bytes, and then the topic is deleted and created again."""
    path = admin_path("prices")
    setup.node.http("PUT", f"{path}/partitions", 2)
    status = page.locator("header [role=status]")
    producers = []
    for names in (("price", "qty"), ("qty", "price")):
        definition = {"type": "record", "name": "Price", "fields": [{"name": name, "type": "int"} for name in names]}
        producers.append(setup.client.create_producer(full("prices"), schema=schema.AvroSchema(None, definition)))
    open_topic(page, "prices", "tail")
    expect(status).to_have_text("Live")
    with page.expect_response(lambda response: response.url.endswith("/lastMessageId") and response.ok) as probe:
        for producer in producers:
            producer.send({"price": 100, "qty": 2}, partition_key="k")
            producer.close()
    assert probe.value.json()["entryId"] in (0, 1)
    expect(page.locator("td.value")).to_have_text(['{"qty":2,"price":100}', '{"price":100,"qty":2}'])
    setup.node.http("DELETE", f"{path}/partitions?force=true")
    expect(status).to_have_text("Stopped")
    setup.node.http("PUT", f"{path}/partitions", 3)
    expect(status).to_have_text("Live")
    expect(page.locator("main")).to_contain_text("The topic was recreated")


def check_schemas(page, setup):
    path = f"/admin/v2/schemas/acme/shop/{quote(ODD_NAME, safe='')}"
    first = Order.schema()
    open_topic(page, ODD_NAME, "schema")
    press(page, "Upload schema…")
    file = {"name": "order.avsc", "mimeType": "text/plain", "buffer": json.dumps(first).encode("utf-16")}
    page.get_by_label("Load from a file").set_input_files(file)
    expect(page.get_by_label(re.compile("^Definition"))).to_have_value(json.dumps(first))
    submit(page, "Upload", {}, result="Registered version 0")
    dismiss(page)
    expect(page.get_by_label("Schema definition")).to_contain_text('"customer"')
    press(page, "Upload schema…")
    for extra, outcome in (
        ({}, {"error": "compatibility strategy is FULL"}),
        ({"default": ""}, {"result": "Registered version 1"}),
    ):
        second = {**first, "fields": [*first["fields"], {"name": "coupon", "type": "string", **extra}]}
        submit(page, "Upload", {re.compile("^Definition"): json.dumps(second, indent=2)}, **outcome)
        if "error" in outcome:
            screenshot(page, "schema-upload")
    dismiss(page)
    expect(page.get_by_label("Schema definition")).to_contain_text("coupon")
    screenshot(page, "schema")
    page.get_by_label("Version").select_option("0")
    expect(page.get_by_label("Schema definition")).not_to_contain_text("coupon")

    consumer = setup.subscribe(ODD_NAME, schema=schema.AvroSchema(Order))
    open_topic(page, ODD_NAME, "tail")
    expect(page.locator("header [role=status]")).to_have_text("Live")
    press(page, "Publish…")
    expect(page.get_by_label("Value")).to_have_value(re.compile("coupon"))
    submit(page, "Publish", {"Value": '{"lines": [{"price": "free"}]}'}, error="lines.0.price: expected double")
    screenshot(page, "publish-avro")
    submit(page, "Publish", {"Value": '{"number": -70000, "customer": "Zoë", "lines": [{"price": 2.5}]}'}, result="Published as")
    order = consumer.receive(30_000).value()
    assert (order.number, order.customer, order.lines[0].price) == (-70000, "Zoë", 2.5)
    consumer.close()
    setup.node.http("POST", f"{NAMESPACE}/schemaValidationEnforced", True)
    until(
        "all nodes enforce schemas",
        lambda: all(node.http("GET", f"{NAMESPACE}/schemaValidationEnforced") for node in setup.cluster.nodes),
    )
    submit(page, "Publish", {}, error="cannot declare one of type AVRO")
    dismiss(page)
    expect(page.locator("td.value")).to_contain_text('"customer":"Zoë"')
    open_topic(page, ODD_NAME, "schema")
    press(page, "Delete schema…")
    submit(page, "Delete", {"to confirm": ODD_NAME})
    expect(page.locator("main")).to_contain_text("This topic has no schema")
    assert setup.node.ask("GET", f"{path}/schema")[0] == 404

    for name, kind, text in (
        ("refunds", schema.JsonSchema(Refund), '{"reason": "cold"}'),
        ("notes", schema.StringSchema(), "Zoë"),
    ):
        consumer = setup.subscribe(name, schema=kind)
        open_topic(page, name)
        press(page, "Publish…")
        submit(page, "Publish", {"Value": text}, result="Published as")
        dismiss(page)
        assert consumer.receive(30_000).data().decode() == text
        assert len(setup.get(f"/admin/v2/schemas/acme/shop/{name}/schemas")["getSchemaResponses"]) == 1
    setup.node.http("POST", f"{NAMESPACE}/schemaValidationEnforced", False)


def check_policies(page, setup):
    quota = {"limitSize": 2**63 - 1, "policy": "producer_request_hold"}
    setup.node.http("POST", f"{NAMESPACE}/backlogQuota", quota)
    go(page, "namespace", name="acme/shop", tab="policies")
    press(page, "Edit Backlog size quota")
    page.get_by_label("When exceeded").select_option("reject producers")
    submit(page, "Save", {})
    stored = setup.get(f"{NAMESPACE}/backlogQuotaMap")["destination_storage"]
    assert (stored["limitSize"], stored["policy"]) == (2**63 - 1, "producer_exception")
    press(page, "Reset Backlog size quota")
    submit(page, "Reset", {})
    expect(page.get_by_role("button", name="Reset Backlog size quota")).to_have_count(0)
    press(page, "Edit Retention")
    setup.node.http("POST", f"{NAMESPACE}/retention", {"retentionTimeInMinutes": 1, "retentionSizeInMB": 9})
    submit(page, "Save", {"Time": "1 h"})
    assert setup.get(f"{NAMESPACE}/retention") == {"retentionTimeInMinutes": 60, "retentionSizeInMB": 9}
    press(page, "Edit Retention")
    submit(page, "Save", {"Time": "7", "Size": "1.5 GB"}, error="is not a duration")
    screenshot(page, "policy-edit")
    submit(page, "Save", {"Time": "7d"})
    assert setup.get(f"{NAMESPACE}/retention") == {"retentionTimeInMinutes": 10080, "retentionSizeInMB": 1536}
    press(page, "Edit Backlog size quota")
    submit(page, "Save", {re.compile("^Size"): "2 GiB"}, error="exceeds configured retention")
    submit(page, "Save", {re.compile("^Size"): "1 GiB"})
    assert setup.get(f"{NAMESPACE}/backlogQuotaMap")["destination_storage"]["limitSize"] == 2**30
    open_topic(page, ODD_NAME, "policies")
    press(page, "Edit Backlog age quota")
    submit(page, "Save", {re.compile("^Age"): "1h 30min"})
    assert setup.get(f"{admin_path(ODD_NAME)}/backlogQuotaMap")["message_age"]["limitTime"] == 5400
    for title, text in (
        ("Retention", "Time: 7 dSize: 1.5 GiBnamespace"),
        ("Backlog size quota", "1 GiBWhen exceeded: block producersnamespace"),
        ("Backlog age quota", "1.5 hWhen exceeded: block producersthis topic"),
        ("Message TTL", "neverregion default"),
    ):
        expect(row(page, title).first).to_contain_text(text)
    screenshot(page, "policies")
    press(page, "Reset Backlog age quota")
    submit(page, "Reset", {})
    assert setup.get(f"{admin_path(ODD_NAME)}/backlogQuotaMap") == {}


def check_every_policy(page, setup):
    """Each row of the table can be saved, is then reported as set at this level, and can be reset."""
    script = """async () => {
        const find = async (selector) => {
            for (const deadline = Date.now() + 45_000; !document.querySelector(selector); ) {
                if (Date.now() > deadline) throw new Error(`not found: ${selector}`);
                await new Promise((resolve) => setTimeout(resolve, 5));
            }
            return document.querySelector(selector);
        };
        const titles = [...document.querySelectorAll("td strong")].map((cell) => cell.textContent);
        for (const title of titles) {
            for (const [verb, outcome] of [["Edit", ":is"], ["Reset", ":not"]]) {
                (await find(`[aria-label="${verb} ${title}"]`)).click();
                const form = await find("dialog form");
                if (title === "Schema enforcement" && verb === "Edit") form.field.value = "enabled";
                form.requestSubmit();
                const saved = `main:not(:has(dialog))${outcome}(:has([aria-label="Reset ${title}"]))`;
                const done = await find(`dialog [role=alert], ${saved}`);
                if (done.role === "alert") throw new Error(`${verb} ${title}: ${done.textContent}`);
            }
        }
        return titles.length;
    }"""
    for view, name in (("topic", full(ODD_NAME)), ("namespace", "acme/shop")):
        go(page, view, name=name, tab="policies")
        expect(row(page, "Message size" if view == "topic" else "Automatic topic creation")).to_have_count(1)
        assert page.evaluate(script) >= 19
    assert setup.get(f"{admin_path(ODD_NAME)}/policies") == {}
    assert not setup.get(f"{NAMESPACE}/retention")


def check_permissions(page, setup):
    def grant(role, action):
        press(page, "Grant…")
        page.get_by_role("checkbox", name=action).check()
        submit(page, "Grant", {"Role": role})
        expect(row(page, role).last).to_contain_text(action)

    go(page, "namespace", name="acme/shop", tab="permissions")
    grant(ODD_ROLE, "produce")
    grant(ODD_ROLE, "consume")
    assert setup.get(f"{NAMESPACE}/permissions") == {ODD_ROLE: ["produce", "consume"]}
    press(page, f"Edit {ODD_ROLE}")
    page.get_by_role("checkbox", name="produce").uncheck()
    submit(page, "Save", {})
    open_topic(page, "events", "permissions")
    grant("till", "produce")
    expect(page.locator("tbody tr")).to_have_text([f"{ODD_ROLE}consumenamespace", "tillproducethis topicRevokeEdit"])
    screenshot(page, "permissions")
    client = setup.cluster.client(authentication=pulsar.AuthenticationToken(setup.keys.token("till")))
    client.create_producer(full("events")).send(b"allowed")
    client.close()
    press(page, "Revoke till")
    submit(page, "Revoke", {"to confirm": "till"})
    assert setup.get(f"{admin_path('events')}/permissions") == {ODD_ROLE: ["consume"]}
    grant("till", "produce")


def check_refusals(page, setup, browser):
    press(page, "Log out acme-admin")
    log_in(page, setup, ODD_ROLE)
    go(page, "topics")
    expect(row(page, "events")).to_have_count(1)
    expect(page.get_by_role("button", name=re.compile("^Create"))).to_have_count(0)
    open_topic(page, "events")
    press(page, "Publish…")
    submit(page, "Publish", {"Value": "refused"}, error=f"role '{ODD_ROLE}' may not")
    dismiss(page)
    press(page, f"Log out {ODD_ROLE}")
    log_in(page, setup, "till")
    open_topic(page, "events", "tail")
    expect(page.get_by_role("alert")).to_contain_text("role 'till' may not")
    page.close()
    # Chromium logs each refused handshake.
    browser.faults[:] = [fault for fault in browser.faults if not fault.startswith("WebSocket connection to")]


def main():
    program()
    setup = Setup()
    try:
        with chromium() as browser:
            page = browser.page()
            page.goto(f"http://127.0.0.1:{setup.node.ports['http']}/ui/")
            log_in(page, setup, "acme-admin")
            for check in (
                check_create,
                check_publish_and_search,
                check_tail,
                check_tail_of_changing_topic,
                check_schemas,
                check_policies,
                check_every_policy,
                check_permissions,
            ):
                began = time.monotonic()
                check(page, setup)
                print(f"{check.__name__}: {time.monotonic() - began:.1f} s", flush=True)
            check_refusals(page, setup, browser)
    finally:
        setup.client.close()
        for node in setup.cluster.nodes:
            node.kill()


main()
