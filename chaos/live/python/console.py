"""The console in a real browser, as an operator and as a tenant's admin use it. Screenshots go to FOLDER/screenshots."""

import csv
import io
import re
import sys
import time
from datetime import datetime, timedelta, timezone
from pathlib import Path
from urllib.parse import urlencode

import pulsar
from browser import chromium, program
from console_world import FORMULA, NAMESPACE, ORDERS, SCRIPT, Order, World
from playwright.sync_api import expect
from pulsar import schema
from region import until

SHOTS = Path(sys.argv[1]) / "screenshots"
BROWSER_ZONE = timezone(timedelta(hours=5, minutes=30))


def shoot(page, name):
    """Light on a desk and dark on a phone, where nothing may be wider than the screen."""
    page.screenshot(path=SHOTS / f"{name}.png")
    page.set_viewport_size({"width": 390, "height": 800})
    page.emulate_media(color_scheme="dark")
    page.screenshot(path=SHOTS / f"{name}-phone.png")
    assert page.evaluate("document.documentElement.scrollWidth") <= 390, name
    page.set_viewport_size({"width": 1280, "height": 800})
    page.emulate_media(color_scheme="light")


def go(page, view, **query):
    page.goto(f"{page.url.split('#')[0]}#/{view}?{urlencode(query)}")


def row(page, text):
    return page.locator("tbody tr").filter(has_text=text)


def press(place, name):
    place.get_by_role("button", name=name, exact=True).click()


def log_in(page, token):
    page.get_by_label("Token").fill(token)
    page.keyboard.press("Enter")


def confirm(page, name, verb, said):
    """Nothing can be done before the whole name is typed."""
    dialog = page.get_by_role("dialog")
    dialog.get_by_label("to confirm").fill(name[:-1])
    expect(dialog.get_by_role("button", name=verb, exact=True)).to_be_disabled()
    dialog.get_by_label("to confirm").fill(name)
    press(dialog, verb)
    expect(dialog).to_contain_text(said)
    page.keyboard.press("Escape")
    expect(dialog).to_have_count(0)


def exported(page):
    with page.expect_download() as download:
        press(page, "Export CSV")
    return list(csv.reader(io.StringIO(Path(download.value.path()).read_text("utf-8-sig"))))


def check_login_and_overview(page, world):
    page.goto(world.url.removesuffix("/"))
    log_in(page, "a.b.c")
    expect(page.get_by_role("alert")).to_contain_text("The token was not accepted")
    shoot(page, "login")
    log_in(page, f' "Bearer {world.token}" ')
    expect(page.locator(".tile", has_text="Nodes up")).to_contain_text("3 of 3")
    expect(page.get_by_label("Messages per second").locator("strong").first).to_have_text(re.compile(r"^[1-9]\d"))
    expect(page.locator("main")).to_contain_text("1 tenant is throttled: globex")
    expect(page.locator("tbody tr").first).to_contain_text(
        re.compile(r"spread.*No consumers240")
    )  # Its partitions are on all nodes.
    shoot(page, "overview")


def check_list(page, world):
    page.keyboard.press("/")
    expect(page.locator("tbody tr")).to_have_count(50)
    expect(row(page, "unused-00")).to_contain_text("–")  # noqa: RUF001
    expect(row(page, SCRIPT)).to_contain_text(FORMULA)
    shoot(page, "topics")
    assert [f"{NAMESPACE}/{SCRIPT}", "1"] in [line[:2] for line in exported(page)]
    press(page, "Next")
    expect(page.locator("tbody tr").last).to_contain_text("globex/events/clicks")
    press(page, "Previous")
    expect(row(page, "unused-00")).to_have_count(1)
    page.keyboard.press("/")
    page.keyboard.type("ORDERS/PLA")
    expect(page.locator("tbody tr")).to_have_count(1)
    press(page, f"Favourite {NAMESPACE}/placed")
    go(page, "topics", order="favourites")
    page.reload()
    expect(page.locator("tbody tr")).to_have_text([re.compile("acme/orders/placed.*billing")])
    page.get_by_label("Show").select_option("backlog")
    expect(page.locator("tbody tr").first).to_contain_text("spread")


def check_messages(page, world):
    go(page, "topic", name="acme/orders/placed", tab="messages")
    expect(page.locator("tbody tr").first).to_contain_text(f'{{"number":{ORDERS - 1},"customer":"Zoë {ORDERS - 1}"')
    shoot(page, "messages")
    page.get_by_label("Property").fill("shop=lyon")
    press(page, "Search")
    expect(page.locator("tbody td.name")).to_have_text(["order-87", "order-47", "order-7"])
    page.get_by_label("Key", exact=True).fill("order-47")
    page.keyboard.press("Enter")
    expect(page.locator("tbody tr")).to_have_count(1)
    page.get_by_role("button", name=re.compile("^Message ")).click()
    expect(page.get_by_role("dialog")).to_contain_text('"price": 2.5')
    shoot(page, "message")
    press(page, "Seek to here…")
    confirm(page, "billing", "Seek", "The subscription was moved")
    consumer = world.client.subscribe(f"{NAMESPACE}/placed", "billing", schema=schema.AvroSchema(Order))
    assert consumer.receive(30_000).value().number == 47
    consumer.close()

    for topic, value in (("refunds", '"reason": "cold"'), ("counts", str(-(2**62) - 1)), (SCRIPT, SCRIPT)):
        go(page, "topic", name=f"{NAMESPACE}/{topic}", tab="messages")
        expect(page.locator("td.value")).to_contain_text(value)
    assert exported(page)[1][3] == f"'{FORMULA}"
    page.get_by_role("button", name=re.compile("^Message ")).click()
    expect(page.get_by_role("dialog").locator("dt").last).to_have_text(SCRIPT)
    page.keyboard.press("Escape")

    newest = "/admin/v2/meridian/console/messages/persistent/acme/shared/stock?limit=1"
    second = world.node.http("GET", newest)["entries"][0]["publishTime"] // 1000
    until("later messages follow", lambda: world.node.http("GET", newest)["entries"][0]["publishTime"] // 1000 > second)
    moment = datetime.fromtimestamp(second, BROWSER_ZONE).strftime("%Y-%m-%dT%H:%M:%S")
    for source in ("", "oldest"):
        go(page, "topic", name="acme/shared/stock", tab="messages", source=source, until=moment, **{"from": moment})
        expect(page.locator("footer [role=status]")).to_have_text(re.compile(r"^[1-9]\d* found in \d+ messages?\.$"))
        assert all(line[1].startswith(time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(second))) for line in exported(page)[1:])


def check_topic(page, world):
    for tab, text in (("producers", "till-7"), ("consumers", "shelf-1"), ("ledgers", r"open3\d, \d, \d")):
        go(page, "topic", name="acme/shared/stock", tab=tab)
        expect(page.locator("tbody")).to_contain_text(re.compile(text))
    shoot(page, "ledgers")
    # One that the node of the page does not serve.
    parts = (f"{NAMESPACE}/spread-partition-{index}" for index in range(12))
    part = next(part for part in parts if world.east.owner(part) is not world.node)
    go(page, "topic", name=f"{NAMESPACE}/spread")
    expect(row(page, "billing")).to_contain_text("240")
    shoot(page, "topic")
    page.get_by_label("Partition").select_option(part)
    expect(page.get_by_role("heading", level=1)).to_contain_text("-partition-")
    press(page, "Skip billing")
    page.get_by_label("Entries", exact=True).fill("3")
    shoot(page, "skip")
    confirm(page, "billing", "Skip", "3 entries")
    assert world.backlog(part, "billing") == 17
    page.get_by_role("link", name="Peek billing").click()
    expect(page.locator("tbody tr")).to_have_count(17)
    go(page, "topic", name=f"{NAMESPACE}/spread")
    press(page, "Seek billing")
    page.get_by_label("Time, in").fill("2020-01-02T03:04:05")
    confirm(page, "billing", "Seek", "The subscription was moved")
    assert world.backlog(part, "billing") == 20
    go(page, "topic", name=f"{NAMESPACE}/{SCRIPT}")
    press(page, f"Delete {FORMULA}")
    confirm(page, FORMULA, "Delete", "was deleted")
    expect(page.locator("main")).to_contain_text("No group reads this topic")
    for name, said in (("acme/orders/absent", "not found"), ("acme/orders/..", "meridian admin"), ("x", "tenant/namespace")):
        go(page, "topic", name=name)
        expect(page.get_by_role("alert")).to_contain_text(said)


def check_redrive(page, world):
    go(page, "topic", name=f"{NAMESPACE}/shipped-DLQ")
    press(page, "Redrive…")
    expect(page.get_by_label("Target topic")).to_have_value(f"{NAMESPACE}/shipped")
    shoot(page, "redrive")
    said = f"Redrove 5 messages to {NAMESPACE}/shipped. Skipped: 1 from another topic."
    confirm(page, "acme/orders/shipped", "Redrive", said)
    assert world.backlog(f"{NAMESPACE}/shipped-DLQ", "keep") == 1
    shared = {"consumer_type": pulsar.ConsumerType.Shared, "schema": schema.AvroSchema(Order)}
    consumer = world.client.subscribe(f"{NAMESPACE}/shipped", "ship", **shared)
    back = [consumer.receive(30_000) for _ in range(5)]
    got = sorted((one.value().number, one.partition_key(), one.properties(), one.schema_version()) for one in back)
    assert got == [(number, f"order-{number}", {"shop": "oslo"}, "\0" * 8) for number in range(5)], got
    consumer.close()


def check_tenants_and_nodes(page, world):
    go(page, "tenants")
    expect(page.locator("tbody tr").first).to_contain_text(re.compile("globex.*Throttled: publishRate.*of 20 messages/s"))
    shoot(page, "tenants")
    page.get_by_role("link", name="globex").click()
    expect(page.get_by_label("Throttling")).to_contain_text("meridian admin tenants update globex")
    expect(page.get_by_label("Quotas")).to_contain_text("1 of 10 topics")
    expect(page.get_by_label("Total usage")).to_contain_text(re.compile(r"globex/events [1-9]"))
    shoot(page, "tenant")
    go(page, "nodes")
    expect(page.get_by_label("Nodes and disks").locator("tbody tr")).to_have_text([re.compile(r"Up.*iB of .*iB")] * 3)
    shoot(page, "nodes")


def check_regions(page, world):
    world.west.kill()
    go(page, "regions")
    expect(page.get_by_label("Map of regions")).to_contain_text(re.compile(r"\d+ messages.*west"))
    expect(page.locator("main")).to_contain_text("messages would be lost")
    expect(page.get_by_label("Map of regions")).to_contain_text(re.compile("No connection.*Disconnected"))
    expect(page.get_by_label("Map of regions")).not_to_contain_text("/s")
    shoot(page, "regions")
    world.quieten()
    world.west.start()
    expect(page.get_by_label("Links")).to_contain_text("connected, nothing waits")
    home = "/admin/v2/meridian/geo/homes/acme/shared"
    # A backlog of a subscription that is not replicated would block the switchover.
    world.east.owner("persistent://acme/shared/stock").http(
        "POST", "/admin/v2/persistent/acme/shared/stock/subscription/shelves/skip_all"
    )
    press(page, "Switch over acme/shared")
    expect(page.get_by_label("Dry run").get_by_role("listitem").first).to_be_visible()
    shoot(page, "switchover")
    assert world.node.http("GET", home)["home"] is None
    confirm(page, "acme/shared", "Switch over", "west is now the primary region")
    assert world.west.http("GET", home)["home"] == "west"
    expect(row(page, "acme/shared").first).to_contain_text(re.compile("west.*(ago|now) by admin"))


def check_restart(page, world):
    go(page, "overview")
    expect(page.locator(".tile", has_text="Nodes up")).to_contain_text("3 of 3")
    world.node.kill()
    expect(page.locator(".banner")).to_contain_text("The server is not responding")
    shoot(page, "silent")
    page.route("**/ui/api/build", lambda route: route.fulfill(json="of an upgrade"))
    world.node.start()
    press(page.locator(".banner"), "Reload the page")
    expect(page.locator(".tile", has_text="Nodes up")).to_contain_text("3 of 3")
    expect(page.get_by_role("alert")).to_have_count(0)


def check_admin_of_a_tenant(page, world):
    press(page, "Log out admin")
    token = world.keys.token("acme-admin")
    answers = []

    def record(response):
        # Requests that the page made without a token, to find out that it needs one, may still be under way.
        if token in response.request.headers.get("authorization", ""):
            answers.append((response.status, response.url))

    page.on("response", record)
    log_in(page, token)
    views = ["Overview", "Topics", "Groups", "Kafka", "MQTT", "AMQP", "SQL", "Regions", "Tenants"]
    expect(page.get_by_label("Views").get_by_role("link")).to_have_text(views)
    for view, text in (("overview", "spread"), ("topics", "placed"), ("regions", "acme/shared"), ("tenants", "acme")):
        go(page, view)
        expect(page.locator("tbody").filter(has_text=text)).to_have_count(1)
        assert "globex" not in page.content(), view
    assert answers and not [answer for answer in answers if answer[0] in (401, 403)], answers
    go(page, "topic", name="globex/events/clicks")
    expect(page.get_by_role("alert")).to_contain_text("role 'acme-admin' may not")

    go(page, "topic", name="acme/orders/refunds")
    expect(row(page, "billing")).to_have_count(1)
    # As if time had passed under the open page.
    page.evaluate("token => sessionStorage.setItem('meridian.token', token)", world.keys.token("acme-admin", "--expiry", "1s"))
    expect(page.locator("main")).to_contain_text(re.compile("Your session has ended.*expired.*Enter a new token"))
    shoot(page, "expired")
    log_in(page, token)
    expect(page.get_by_role("heading", level=1)).to_have_text("refunds")


def main():
    program()
    world = World(sys.argv[1])
    try:
        with chromium() as browser:
            page = browser.page()
            for check in (
                check_login_and_overview,
                check_list,
                check_messages,
                check_topic,
                check_redrive,
                check_tenants_and_nodes,
                check_regions,
                check_admin_of_a_tenant,
            ):
                began = time.monotonic()
                check(page, world)
                print(f"{check.__name__}: {time.monotonic() - began:.1f} s", flush=True)
            press(page, "Log out acme-admin")
            log_in(page, world.token)
            check_restart(page, world)
    finally:
        world.stop()


main()
