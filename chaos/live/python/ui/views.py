"""The console's read-only views on three nodes: counts of partitioned topics, groups by lag, namespaces and charts.

Screenshots go to FOLDER/screenshots.
"""

import re
import sys
from pathlib import Path

from browser import chromium, program
from console_world import World
from playwright.sync_api import Locator, Page, expect
from region import until

SHOTS = Path(sys.argv[1]) / "screenshots"
SALES = "persistent://acme/sales/orders"
PARTITIONS = 12
IDLE = [f"idle-{index:02}" for index in range(55)]


def screenshot(page: Page, name: str) -> None:
    """Light on a desktop and dark on a phone, where the page must not scroll sideways."""
    page.screenshot(path=SHOTS / f"{name}.png")
    page.set_viewport_size({"width": 390, "height": 800})
    page.emulate_media(color_scheme="dark")
    page.screenshot(path=SHOTS / f"{name}-phone.png")
    assert page.evaluate("document.documentElement.scrollWidth") <= 390, name
    page.set_viewport_size({"width": 1280, "height": 800})
    page.emulate_media(color_scheme="light")


def log_in(page: Page, world: World, token: str) -> None:
    page.goto(world.url)
    page.get_by_label("Token").fill(token)
    page.keyboard.press("Enter")


def tile(page: Page, label: str) -> Locator:
    return page.locator(".tile", has=page.get_by_text(label, exact=True)).locator("strong")


def cells(page: Page, text: str) -> Locator:
    return page.locator("tbody tr").filter(has_text=text).locator("td")


def prepare(world: World) -> list[object]:
    """A partitioned topic with one producer, one consumer of `audit`, and a backlog in `invoices`. Returns its clients."""
    world.node.http("PUT", "/admin/v2/namespaces/acme/sales", {"replication_clusters": ["east"]})
    path = "/admin/v2/persistent/acme/sales/orders/partitions"
    world.node.http("PUT", path, PARTITIONS)
    created = (200, world.node.http("GET", path))
    until("all nodes know the topic", lambda: all(node.ask("GET", path) == created for node in world.east.nodes))
    producer = world.producer(SALES, "invoices")
    for _ in range(50 * PARTITIONS):
        producer.send_async(b"x", lambda *_: None)
    producer.flush()
    owners = {world.east.owner(f"{SALES}-partition-{index}") for index in range(PARTITIONS)}
    assert len(owners) > 1, "the partitions are spread over nodes"
    for name in IDLE:
        world.client.subscribe("persistent://globex/events/quiet", name).close()
    return [producer, world.client.subscribe(SALES, "audit")]


def check_counts(page: Page, world: World) -> None:
    first = page.locator("tbody tr").first.locator("td")
    expect(first).to_contain_text(["invoices", "Subscription", "acme/sales/orders", "No consumers", "600"])
    page.get_by_role("link", name="acme/sales/", exact=True).click()
    for label, value in (("Topics", "1"), ("Producers", "1"), ("Consumers", "1"), ("Backlog", "600")):
        expect(tile(page, label)).to_have_text(value)
    expect(page.locator(".tiles")).to_contain_text("2 groups")
    for column in (5, 6):  # Producers and consumers.
        expect(cells(page, "orders").nth(column)).to_have_text("1")
    expect(page.get_by_label("Replication", exact=True)).to_contain_text("east (not replicated)")
    page.get_by_label("Namespace sections").get_by_role("link", name="Groups").click()
    expect(page.locator("tbody tr")).to_have_text([re.compile("invoices.*No consumers"), re.compile("audit.*1 consumer")])

    page.goto(f"{world.url}#/topics")
    expect(page.locator("tbody tr")).to_have_count(50)
    page.get_by_role("button", name="Next").click()
    expect(page.locator("tbody tr").last).to_contain_text("globex/events/quiet")
    expect(page.locator(".heading p")).to_have_text(f"{50 + page.locator('tbody tr').count()} topics")


def check_namespace_and_topic(page: Page, world: World) -> None:
    primary = {"do": "settle", "home": "east", "term": 0, "step": 0}
    world.node.http("POST", "/admin/v2/meridian/geo/homes/acme/shared", primary)
    page.goto(f"{world.url}#/tenant?name=acme")
    page.get_by_label("Namespaces").get_by_role("link", name="acme/shared").click()
    replication = re.compile("Regions east, west.*Primary region east.*Last changed .* by admin")
    expect(page.get_by_label("Replication", exact=True)).to_contain_text(replication)
    expect(cells(page, "stock").first).to_be_visible()
    screenshot(page, "namespace")
    page.get_by_role("link", name="stock", exact=True).click()
    chart = page.get_by_label("Messages per second")
    expect(chart.locator("polyline")).not_to_have_count(0)
    screenshot(page, "topic")
    expect(chart.locator("strong")).to_have_text([re.compile(r"^[1-9]")] * 2)
    page.set_viewport_size({"width": 390, "height": 800})
    expect(cells(page, "shelves").first.get_by_text("1 consumer")).to_be_visible()
    page.set_viewport_size({"width": 1280, "height": 800})
    page.locator(".heading").get_by_role("link", name="acme/shared").click()
    expect(page.get_by_role("heading", level=1)).to_have_text("acme/shared")
    page.goto(f"{world.url}#/namespace?name=acme/absent")
    expect(page.get_by_role("alert")).to_contain_text(re.compile("namespace", re.IGNORECASE))


def check_subscriptions(page: Page, world: World) -> None:
    page.goto(f"{world.url}#/subscriptions")
    names = page.locator("tbody td:first-child > a")
    expect(names).to_have_count(50)
    expect(names.first).to_have_text("invoices")
    expect(cells(page, "invoices").nth(4)).to_have_text("600")
    expect(cells(page, "invoices").nth(5)).to_have_text(re.compile(r"^\d+ (s|min)$"))
    expect(cells(page, "acme/orders/spread").nth(4)).to_have_text("240")
    screenshot(page, "subscriptions")
    page.get_by_label("Search groups").fill("IDLE-")
    expect(names).to_have_text(IDLE[:50])
    page.get_by_role("button", name="Next").click()
    expect(names).to_have_text(IDLE[50:])
    expect(page.get_by_role("button", name="Next")).to_be_disabled()


def check_restricted_roles(page: Page, world: World) -> None:
    world.node.http("POST", "/admin/v2/namespaces/acme/sales/permissions/clerk", ["consume"])
    for role, previous, hidden in (("acme-admin", "admin", "globex"), ("clerk", "acme-admin", "acme/orders")):
        page.get_by_role("button", name=f"Log out {previous}").click()
        log_in(page, world, world.keys.token(role))
        page.get_by_label("Views").get_by_role("link", name="Groups").click()
        expect(cells(page, "invoices").nth(5)).to_have_text(re.compile(r"^\d"))
        assert hidden not in page.content(), role
        page.goto(f"{world.url}#/namespace?name=acme/sales")
        expect(tile(page, "Backlog")).to_have_text("600")
        expect(page.get_by_role("alert")).to_have_count(0)
        page.goto(f"{world.url}#/namespace?name=globex/events")
        expect(page.get_by_role("alert")).to_contain_text(f"role '{role}' may not")


def main() -> None:
    program()
    world = World(sys.argv[1])
    try:
        _clients = prepare(world)
        with chromium() as browser:
            page = browser.page()
            log_in(page, world, world.token)
            for check in (check_counts, check_namespace_and_topic, check_subscriptions, check_restricted_roles):
                check(page, world)
    finally:
        world.stop()


main()
