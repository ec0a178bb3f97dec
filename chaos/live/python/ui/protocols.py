"""The console lists the groups of all protocols together, declares AMQP objects, and creates topics that suit Kafka."""

import re
from contextlib import closing

import pulsar
from browser import chromium, program
from confluent_kafka import Consumer, Producer, ShareConsumer, TopicPartition
from playwright.sync_api import Locator, Page, expect
from region import until
from services.fixtures import TIMEOUT, Mqtt, Server, amqp_channel, amqp_take
from ui.steps import FOLDER, go, press, screenshot, submit

MARKUP = "<img src=x onerror=alert(1)> 50%+ü?#&"
AMQP = "/admin/v2/meridian/amqp/public/default"
AGE = re.compile(r"^(< 1|\d+) (s|min)$")


def kafka_config(server: Server) -> dict[str, str | int]:
    return {"bootstrap.servers": f"127.0.0.1:{server.ports['kafka']}", "log_level": 0}


def row(page: Page, text: str) -> Locator:
    return page.locator("tbody tr").filter(has_text=text)


def navigate(page: Page, title: str) -> None:
    page.get_by_label("Views").get_by_role("link", name=title).click()
    expect(page.get_by_role("heading", level=1)).to_have_text(title)


def submit_dialog(page: Page, verb: str, fields: dict[str, str]) -> None:
    dialog = page.get_by_role("dialog")
    for label, value in fields.items():
        dialog.get_by_label(label).fill(value)
    dialog.get_by_role("button", name=verb, exact=True).click()


def check_created_topics(page: Page, server: Server) -> None:
    """A Kafka group that starts later gets the records that a subscription has acknowledged."""
    server.http("PUT", "/admin/v2/namespaces/public/archive", {})
    forever = {"retentionTimeInMinutes": -1, "retentionSizeInMB": -1}
    server.http("POST", "/admin/v2/namespaces/public/archive/retention", forever)
    week = {"retentionTimeInMinutes": 7 * 24 * 60, "retentionSizeInMB": -1}
    for namespace, name, partitions, retention in (
        ("default", "clicks", "2", week),
        ("default", "audit", "0", week),
        ("archive", "old", "0", forever),
    ):
        go(page, server, f"namespace?name=public/{namespace}")
        press(page, "Create topic…")
        submit_dialog(page, "Create", {"Topic name": name, "Partitions": partitions})
        expect(page.get_by_role("heading", level=1)).to_have_text(name)
        assert server.http("GET", f"/admin/v2/persistent/public/{namespace}/{name}/retention?applied=true") == retention
    producer = Producer(kafka_config(server))
    client = server.client()
    looker = client.subscribe("audit", "look", initial_position=pulsar.InitialPosition.Earliest)
    for number in range(20):
        producer.produce("audit", b"%d" % number)
    assert producer.flush(TIMEOUT) == 0
    for _ in range(20):
        looker.acknowledge(looker.receive(TIMEOUT * 1000))
    looker.unsubscribe()
    client.close()
    server.stop()
    server.start()
    consumer = Consumer({**kafka_config(server), "group.id": "late", "auto.offset.reset": "earliest"})
    consumer.assign([TopicPartition("audit", 0)])
    assert [one.value() for one in consumer.consume(20, TIMEOUT)] == [b"%d" % number for number in range(20)]
    consumer.close()


def check_declarations(page: Page, server: Server) -> None:
    go(page, server, "amqp?name=public/default")
    press(page, "Declare queue…")
    submit_dialog(page, "Declare", {"Name": "invoices", "Arguments": "x-max-length"})
    expect(page.get_by_role("alert")).to_contain_text("write name=value")
    submit_dialog(page, "Declare", {"Arguments": "x-max-length=many"})
    expect(page.get_by_role("alert")).to_contain_text("x-max-length")
    screenshot(page, "declare-queue")
    submit_dialog(page, "Declare", {"Arguments": "x-max-length = 500"})
    expect(row(page, "invoices")).to_contain_text("No consumers")
    page.get_by_role("link", name="Exchanges").click()
    press(page, "Declare exchange…")
    page.get_by_label("Type").select_option("topic")
    submit_dialog(page, "Declare", {"Name": MARKUP})
    expect(row(page, MARKUP)).to_contain_text("topic")
    screenshot(page, "exchanges")
    page.get_by_role("link", name="Bindings").click()
    press(page, "Add binding…")
    submit_dialog(page, "Bind", {"From exchange": MARKUP, "Routing key": "eu.#", "Destination": "absent", "Arguments": "n=1"})
    expect(page.get_by_role("alert")).to_contain_text("absent")
    screenshot(page, "bind")
    submit_dialog(page, "Bind", {"Destination": "invoices"})
    expect(row(page, "eu.#")).to_contain_text("invoices")

    channel = amqp_channel(server)
    channel.queue_declare("invoices", durable=True, arguments={"x-max-length": 500})
    channel.basic_publish(MARKUP, "eu.paris", b"routed")
    assert amqp_take(channel, "invoices", 1)[0][2] == b"routed"
    channel.connection.close()

    page.get_by_role("link", name="invoices").click()
    press(page, "Add binding…")
    submit_dialog(page, "Bind", {"From exchange": "amq.direct", "Routing key": "due"})
    expect(page.locator("tbody tr")).to_have_count(2)
    screenshot(page, "queue")
    row(page, "eu.#").get_by_role("button", name="Unbind").click()
    submit_dialog(page, "Unbind", {})
    expect(page.locator("tbody tr")).to_have_text([re.compile("amq.direct.*due")])
    page.get_by_role("link", name="Exchanges").click()
    press(page, f"Delete {MARKUP}")
    submit_dialog(page, "Delete", {"to confirm": MARKUP})
    expect(row(page, MARKUP)).to_have_count(0)
    assert server.http("GET", AMQP)["bindings"] == 1


def check_navigation(page: Page, server: Server) -> None:
    navigate(page, "Kafka")
    expect(page.get_by_label("Search groups")).to_be_visible()
    page.get_by_label("Namespace", exact=True).select_option("public/archive")
    expect(page.locator("main")).to_contain_text("No Kafka consumer has used a group")
    navigate(page, "MQTT")
    expect(page.get_by_label("Namespace", exact=True)).to_have_value("public/archive")
    expect(page.locator("main")).to_contain_text("No MQTT client has a session")
    server.http("PUT", "/admin/v2/tenants/empty", {"allowedClusters": ["standalone"]})
    navigate(page, "AMQP")
    page.get_by_label("Tenant", exact=True).select_option("empty")
    expect(page.locator("main")).to_contain_text("This tenant has no namespace")
    page.get_by_label("Tenant", exact=True).select_option("public")
    expect(row(page, "invoices")).to_have_count(1)
    screenshot(page, "amqp")


def fall_behind(server: Server) -> None:
    """Each protocol gets a group without consumers."""
    producer = Producer(kafka_config(server))
    for number in range(5_000):
        producer.produce("clicks", b"%d" % number, partition=number % 2)
    assert producer.flush(TIMEOUT) == 0
    consumer = Consumer({**kafka_config(server), "group.id": MARKUP, "enable.auto.commit": False})
    consumer.commit(offsets=[TopicPartition("clicks", index, 150) for index in range(2)], asynchronous=False)
    consumer.close()
    client = server.client()
    client.subscribe("clicks", "billing").close()
    own = client.create_producer("clicks", batching_enabled=False)
    for _ in range(30):
        own.send(b"x")
    client.close()
    channel = amqp_channel(server)
    for _ in range(120):
        channel.basic_publish("", "invoices", b"x")
    channel.connection.close()
    with Mqtt(server, "thermostat", SessionExpiryInterval=3_600) as device:
        device.subscribe("rooms/#")
    with Mqtt(server, "sensor") as sensor:
        for _ in range(7):
            sensor.publish("rooms/1", b"21")


def check_groups(page: Page, server: Server) -> None:
    go(page, server, "overview")
    expect(page.locator(".heading")).to_contain_text("Healthy")
    fall_behind(server)
    # A Kafka consumer reads through a subscription, which must stay hidden.
    live = Consumer({**kafka_config(server), "group.id": "dashboard", "auto.offset.reset": "earliest"})
    live.subscribe(["audit"])
    until("the live group reads", lambda: live.poll(0.5))
    live.commit(asynchronous=False)
    expect(page.locator("main")).to_contain_text(f"Kafka group “{MARKUP}” has no consumers and is 4,730 messages")
    expect(page.locator(".heading")).not_to_contain_text("Healthy")
    screenshot(page, "overview")
    navigate(page, "Groups")
    for name, kind, lag in (
        (MARKUP, "Kafka group", "4,730"),
        ("invoices", "AMQP queue", "120"),
        ("billing", "Subscription", "30"),
        ("thermostat", "MQTT session", "7"),
    ):
        cells = [re.compile(re.escape(name)), kind, re.compile("public/default/"), "No consumers", lag, AGE]
        expect(row(page, name).locator("td:nth-child(-n + 6)")).to_have_text(cells)
    expect(row(page, "invoices").locator("td").nth(6)).to_have_text("0")  # Unacknowledged.
    expect(row(page, "dashboard")).to_contain_text("1 consumer")
    names = page.locator("tbody td:first-child > a").all_inner_texts()
    assert set(names) - {"late"} == {MARKUP, "invoices", "billing", "thermostat", "dashboard"}, names
    screenshot(page, "groups")
    go(page, server, "topic?name=public/default/audit")
    expect(row(page, "dashboard")).to_contain_text("1 consumer")
    expect(row(page, "Subscription")).to_have_count(0)
    live.close()
    go(page, server, "topic?name=public/default/invoices")
    expect(page.locator("tbody tr")).to_have_text([re.compile("invoices.*AMQP queue.*No consumers120")], use_inner_text=False)
    expect(page.get_by_label("Topic sections")).to_contain_text("Consumers 0")
    go(page, server, "topic?name=public/default/clicks")
    expect(page.locator("tbody tr")).to_have_text([re.compile("Kafka group.*4,730"), re.compile("billing.*30")])
    expect(page.locator(".tile", has_text="Backlog")).to_contain_text("4,760")
    screenshot(page, "topic-groups")


def check_group_links(page: Page, server: Server) -> None:
    page.get_by_role("link", name=f"Manage {MARKUP}").click()
    press(page, "Reset offsets")
    page.get_by_label("New position").select_option("toLatest")
    submit(page, "Reset", {"to confirm": MARKUP})
    press(page, "Close")
    screenshot(page, "kafka-group")
    for name, button in (("thermostat", "Delete session"), ("billing", "Skip billing"), ("invoices", "Purge queue")):
        navigate(page, "Groups")
        row(page, name).locator("td > a").first.click()
        expect(page.get_by_role("button", name=button)).to_be_visible()
    go(page, server, "overview")
    expect(page.locator(".heading")).to_contain_text("Healthy")


def check_share_group(page: Page, server: Server) -> None:
    def has_joined() -> bool:
        consumer.poll(0.2)
        return "workers" in str(server.http("GET", "/admin/v2/persistent/public/default/audit/subscriptions"))

    with closing(ShareConsumer({**kafka_config(server), "group.id": "workers"})) as consumer:
        consumer.subscribe(["audit"])
        until("the member has its subscription", has_joined, 60)
    go(page, server, "topic?name=public/default/audit")
    expect(row(page, "workers")).to_have_text([re.compile("Share group")])
    page.get_by_role("link", name="Manage workers").click()
    expect(page.locator("main")).to_contain_text("share group · lag")


def main() -> None:
    program()
    server = Server(FOLDER, protocols=("kafka", "mqtt", "amqp"))
    try:
        with chromium() as browser:
            page = browser.page()
            for check in (
                check_created_topics,
                check_declarations,
                check_navigation,
                check_groups,
                check_group_links,
                check_share_group,
            ):
                check(page, server)
                print(check.__name__, flush=True)
    finally:
        server.kill()


main()
