"""A role that may only consume finds and decodes the messages of Kafka, MQTT and AMQP clients in the console."""

import json
import re
from collections.abc import Callable
from typing import Any

import paho.mqtt.publish
import pika
from browser import chromium, program
from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, NewTopic
from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.rpc.error_details_pb2 import BadRequest, RetryInfo
from opentelemetry.proto.metrics.v1.metrics_pb2 import Metric
from playwright.sync_api import Page, expect
from region import Region
from tokens import Keys
from ui.steps import FOLDER, go, press, screenshot, submit

RECORDS, LONG_RECORDS = 600, 200_000
# 2024-01-01T05:30:00 in the browser's time zone, long before the records are stored.
FIRST_MS = 1_704_067_200_000
TOPICS = {"orders": 3, "mixed": 1, "long": 1}
PORTS = ("--kafka-port", "0", "--mqtt-port", "0", "--amqp-port", "0")


def port(region: Region, protocol: str) -> int:
    return int(region.addresses[protocol].rsplit(":", 1)[1])


def record(name: str, /, **fields: str) -> str:
    return json.dumps({"type": "record", "name": name, "fields": [{"name": key, "type": kind} for key, kind in fields.items()]})


def fill_kafka(region: Region) -> Callable[[], None]:
    """Returns a function that produces the records of `mixed`."""
    settings = {"bootstrap.servers": f"127.0.0.1:{port(region, 'kafka')}", "log_level": 3}
    admin, producer = AdminClient(settings), Producer({**settings, "linger.ms": 200, "compression.type": "lz4"})
    for created in admin.create_topics([NewTopic(*topic, config={"retention.ms": -1}) for topic in TOPICS.items()]).values():
        created.result()
    registry = SchemaRegistryClient({"url": f"http://127.0.0.1:{region.ports['http']}/schema-registry", "timeout": 40})
    registry.register_schema("customer", Schema(record("Customer", name="string"), "AVRO"))
    order = Schema(record("Order", id="long", by="Customer"), "AVRO", [SchemaReference("Customer", "customer", 1)])
    to_value, to_key = AvroSerializer(registry, order), AvroSerializer(registry, '"string"')
    for number in range(RECORDS):
        value = to_value({"id": number, "by": {"name": f"Zoë {number}"}}, SerializationContext("orders", MessageField.VALUE))
        key = to_key(f"order-{number}", SerializationContext("orders", MessageField.KEY))
        producer.produce("orders", value, key, partition=number % 3, timestamp=FIRST_MS + number * 1_000)
    for number in range(LONG_RECORDS):
        producer.produce("long", b"line %d" % number)
        if number % 50_000 == 0:
            producer.flush()

    def serialized(subject: str, serializer: Any, value: Any) -> bytes:
        return serializer(value, SerializationContext(subject, MessageField.VALUE))

    point = {"sum": 1.5, "attributes": [{"key": "host", "value": {"string_value": "oslo-1"}}]}
    messages = [
        Metric(name="latency", histogram={"data_points": [point]}),
        RetryInfo(retry_delay={"seconds": 3}),
        BadRequest.FieldViolation(field="amount"),
    ]
    values = [serialized(type(one).__name__, ProtobufSerializer(type(one), registry), one) for one in messages]
    values.append(serialized("json", JSONSerializer('{"title": "Visit", "type": "object"}', registry), {"city": "Tromsø"}))
    values += [values[0][:-3], b"\0\0\0\0\x07unknown"]

    def produce_mixed() -> None:
        for value in values:
            producer.produce("mixed", value, to_key("k" * 100, SerializationContext("orders", MessageField.KEY)))
        assert producer.flush(60) == 0

    return produce_mixed


def fill_mqtt_and_amqp(region: Region) -> None:
    region.http("POST", "/admin/v2/namespaces/public/default/retention", {"retentionTimeInMinutes": 60, "retentionSizeInMB": -1})
    names = ("plant/1/heat", "plant/2/heat", "plant/2/noise")
    paho.mqtt.publish.multiple([(name, f"at {name}", 1) for name in names], "127.0.0.1", port(region, "mqtt"))
    with pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", port(region, "amqp"))) as connection:
        channel = connection.channel()
        channel.confirm_delivery()
        channel.queue_declare("jobs", durable=True)
        channel.queue_bind("jobs", "amq.topic", "job.*")
        for name in ("print", "mail"):
            channel.basic_publish("amq.topic", f"job.{name}", name.encode())


def browse(page: Page, region: Region, topic: str, query: str = "") -> None:
    go(page, region, f"topic?name=public/default/{topic}&tab=messages&{query}")


def expect_ids(page: Page, *numbers: int) -> None:
    expect(page.locator("td.value")).to_have_text([re.compile(f'^{{"id":{number},') for number in numbers])


def expect_mixed(page: Page) -> None:
    expect(page.locator("td.value")).to_have_text(
        [
            re.compile("^0x0000000007"),
            re.compile("^0x00"),
            '{"city":"Tromsø"}',
            '{"field":"amount"}',
            '{"retry_delay":"3s"}',
            re.compile(r'^{"name":"latency","histogram":.*"sum":1.5.*{"key":"host","value":{"string_value":"oslo-1"}}'),
        ]
    )
    expect(page.locator("td.name").first).to_have_text(f'"{"k" * 100}"')


def check_search(page: Page, region: Region) -> None:
    rows = page.locator("tbody tr")
    expect(rows).to_have_count(50)
    first = ["2", "199", "2024-01-01 05:39:59.000", '"order-599"', '{"id":599,"by":{"name":"Zoë 599"}}']
    expect(rows.first.locator("td")).to_contain_text(first)
    screenshot(page, "avro")
    for source, following in (("", 299), ("oldest", 303)):
        browse(page, region, "orders", f"source={source}&offset=100")
        expect(rows.nth(3)).to_contain_text(f'"order-{following}"')
        assert [rows.nth(at).locator("td").nth(2).inner_text() for at in range(3)] == ["100"] * 3
        browse(page, region, "orders", f"source={source}&from=2024-01-01T05:31:00&until=2024-01-01T05:31:03")
        expect_ids(page, *sorted(range(60, 64), reverse=not source))
    browse(page, region, "orders", "source=oldest&offset=200")
    expect(page.locator("main")).to_contain_text("No messages found.")
    browse(page, region, "orders", "key=order-77")
    expect_ids(page, 77)
    submit(page, "Search", {"Key or value contains": "ZOË 77"})
    expect(page.locator("footer [role=status]")).to_have_text(f"1 found in {RECORDS} messages of 3 partitions.")
    expect(page.locator(".coverage")).to_contain_text(re.compile(r"05:30:00.000 to .* offsets 0.199 of partition 0"))
    screenshot(page, "search")
    page.get_by_role("button", name=re.compile("^Message ")).click()
    expect(page.get_by_role("dialog")).to_contain_text(re.compile(r"Partition2Offset25.*Key schemaAvro, id \d+.*SchemaAvro"))
    screenshot(page, "record")
    page.keyboard.press("Escape")


def check_formats(page: Page, region: Region) -> None:
    browse(page, region, "mixed")
    expect_mixed(page)
    screenshot(page, "formats")
    for at, text in enumerate(("Cannot read schema 7", "Cannot decode as Protobuf", "JSON Schema", "BadRequest.FieldViolation")):
        page.get_by_role("button", name=re.compile("^Message ")).nth(at).click()
        expect(page.get_by_role("dialog")).to_contain_text(text)
        page.keyboard.press("Escape")
    submit(page, "Search", {"Key or value contains": "tromsø"})
    expect(page.locator("tbody tr")).to_have_count(1)
    expect(page.locator(".coverage")).to_contain_text("2 values could not be decoded")


def check_stop_and_continue(page: Page, region: Region) -> None:
    status, held = page.locator("footer [role=status]"), []
    page.route("**/console/messages/**", lambda route: held.append(route))
    with page.expect_request("**/console/messages/**"):
        browse(page, region, "long", f"source=oldest&text=line+{LONG_RECORDS - 1}")
    press(page, "Stop")
    page.unroute("**/console/messages/**")
    expect(status).to_have_text("0 found in 0 messages; there are more.")
    while "there are more" in (before := status.inner_text()):
        press(page, "Load more")
        expect(status).to_have_text(re.compile(f"^(?!Scanning|{re.escape(before)})"))
    expect(status).to_have_text(f"1 found in {LONG_RECORDS:,} messages.")


def check_mqtt_and_amqp(page: Page, region: Region) -> None:
    for topic, key, title, found in (
        ("mqtt", "plant/%2B/heat", "Topic name", ["plant/2/heat", "plant/1/heat"]),
        ("jobs", "job.mail", "Routing key", ["job.mail"]),
    ):
        browse(page, region, topic, f"key={key}")
        expect(page.locator("td.name")).to_have_text(found)
        expect(page.locator("thead")).to_contain_text(title)
        screenshot(page, topic)


def backlogs(region: Region) -> dict[tuple[str, str], int]:
    return {
        (topic, name): one["msgBacklog"]
        for topic in region.http("GET", "/admin/v2/persistent/public/default")
        for name, one in region.stats(topic)["subscriptions"].items()
        if one["isDurable"]
    }


def main() -> None:
    program()
    keys = Keys(FOLDER, "secret")
    region = Region(FOLDER, "east", *PORTS)
    try:
        produce_mixed = fill_kafka(region)
        fill_mqtt_and_amqp(region)
        with chromium() as browser:
            page = browser.page()
            go(page, region, "topic?name=public/default/mixed&tab=tail")
            expect(page.get_by_role("status")).to_have_text("Live")
            produce_mixed()
            expect_mixed(page)
            page.close()
            del produce_mixed  # Its producer would keep reconnecting.

            for topic in (*TOPICS, "mqtt", "jobs"):
                region.http("POST", f"/admin/v2/persistent/public/default/{topic}/permissions/viewer", ["consume"])
            region.stop()
            region.flags += ["--config", keys.config(f"{FOLDER}/auth.toml")]
            region.start()
            region.token = keys.token("admin")
            before, page = backlogs(region), browser.page()
            browse(page, region, "orders")
            submit(page, "Log in", {"Token": keys.token("viewer")})
            for check in (check_search, check_formats, check_stop_and_continue, check_mqtt_and_amqp):
                check(page, region)
            assert backlogs(region) == before and 2 in before.values(), before
    finally:
        region.kill()


main()
