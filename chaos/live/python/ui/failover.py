"""An operator creates a tenant in the console, sets its quotas, checks a protected namespace, and fails it over."""

import re

from browser import chromium, program
from playwright.sync_api import Page, expect
from region import Region, joined, run, until
from tokens import Keys
from ui.steps import FOLDER, go, press, screenshot, submit

TENANT, HOME = "/admin/v2/tenants/shop", "/admin/v2/meridian/geo/homes/shop/default"
TOPIC = "persistent/shop/default/orders"


def log_in(page: Page, region: Region, view: str, token: str) -> None:
    go(page, region, view)
    submit(page, "Log in", {"Token": token})


def check_tenant(page: Page, east: Region) -> None:
    log_in(page, east, "tenants", east.token)
    press(page, "Create tenant…")
    for name, error in (("a b", "invalid tenant name"), ("acme", "already exists")):
        submit(page, "Create", {"Tenant name": name, "Admin roles": " boss \n\nshop.ops"})
        expect(page.get_by_role("alert")).to_contain_text(error)
    screenshot(page, "create-tenant")
    submit(page, "Create", {"Tenant name": "shop"})
    expect(page.get_by_label("Namespaces")).to_contain_text("shop/default")
    assert east.http("GET", TENANT) == {"adminRoles": ["boss", "shop.ops"], "allowedClusters": ["east", "west"]}

    press(page, "Edit quotas…")
    submit(page, "Save", {"Publish, bytes/s": "0", "Storage": "10 GiB", "Topics and partitions": "200"})
    expect(page.get_by_role("alert")).to_contain_text("Publish, bytes/s: 0 is too small")
    screenshot(page, "quotas")
    # Changes that are made while the form is open must survive.
    east.http("POST", TENANT, {**east.http("GET", TENANT), "maxUsers": 7, "roleQuotas": {"app": {"publishMessages": 5}}})
    submit(page, "Save", {"Publish, bytes/s": "2 MiB"})
    expect(page.get_by_role("region", name="Quotas")).to_contain_text("of 200 topics")
    screenshot(page, "tenant")
    press(page, "Edit quotas…")
    expect(page.get_by_label("Storage")).to_have_value("10 GiB")
    submit(page, "Save", {"Topics and partitions": ""})
    expect(page.get_by_role("dialog")).to_have_count(0)
    press(page, "Edit admins and regions…")
    submit(page, "Save", {"Admin roles": "boss"})
    expect(page.get_by_role("dialog")).to_have_count(0)
    record = east.http("GET", TENANT)
    assert record.pop("publishRate")["publishThrottlingRateInByte"] == 2 << 20
    kept = {"maxStoredBytes": 10 << 30, "maxUsers": 7, "roleQuotas": {"app": {"publishMessages": 5}}}
    assert record == {"adminRoles": ["boss"], "allowedClusters": ["east", "west"], **kept}, record


def check_readiness(page: Page, east: Region, west: Region, boss: str) -> None:
    east.http("PUT", "/admin/v2/persistent/acme/orders/new")
    east.http("PUT", "/admin/v2/persistent/acme/orders/new/subscription/audit")
    go(page, east, "namespace?name=acme/orders")
    press(page, "Check readiness acme/orders")
    dialog = page.get_by_role("dialog")
    expect(dialog).to_contain_text(re.compile("Not ready.*subscription audit .* is not replicated.*Remedy: run meridian", re.S))
    screenshot(page, "not-ready")
    press(page, "Close")

    address = ["--admin-url", f"http://127.0.0.1:{east.ports['http']}", "--auth-token", east.token]
    code, out, err = run("geo", "protect", "--namespace", "shop/default", "--primary", "east", "--standby", "west", *address)
    assert code == 0, out + err
    east.http("PUT", f"/admin/v2/{TOPIC}")
    east.http("PUT", f"/admin/v2/{TOPIC}/subscription/billing")
    east.http("POST", f"/topics/{TOPIC}", {"messages": [{"payload": "before"}]})
    stats = f"/admin/v2/{TOPIC}/stats"
    until("west has the message", lambda: (found := west.ask("GET", stats))[0] == 200 and found[1]["storageSize"] > 0)
    go(page, east, "regions")
    press(page, "Check readiness shop/default")
    expect(dialog).to_contain_text("A switchover to west would lose nothing")
    press(page, "Close")

    press(page, "Log out admin")
    log_in(page, east, "regions", boss)
    expect(page.get_by_label("Replicated namespaces")).to_contain_text("west: no known obstacle")
    expect(page.get_by_label("Replicated namespaces").get_by_role("button")).to_have_count(0)
    move = {"namespace": "shop/default", "to": "west", "dryRun": False, "acceptLoss": True}
    status, outcome = west.ask("POST", "/ui/api/failover", move, token=boss)
    assert status == 412 or outcome["outcome"] == "stays", (status, outcome)
    assert west.http("GET", HOME)["home"] == "east"


def check_failover(page: Page, east: Region, west: Region) -> None:
    log_in(page, west, "regions", west.token)
    press(page, "Fail over shop/default")
    dialog = page.get_by_role("dialog")
    confirm = dialog.get_by_role("button", name="Fail over", exact=True)
    expect(dialog).to_contain_text("its primary region east is still reachable")
    dialog.get_by_label("to confirm").fill("shop/default")
    expect(confirm).to_be_disabled()
    dialog.get_by_label("accept the loss").check()
    expect(confirm).to_be_enabled()
    screenshot(page, "primary-alive")
    press(page, "Cancel")

    east.kill()
    expect(page.get_by_role("alert")).to_contain_text("There is no connection to the primary region east")
    screenshot(page, "regions")
    press(page, "Fail over shop/default")
    expect(dialog).to_contain_text("Expected loss. Region east was last heard from")
    expect(dialog.locator("tbody")).to_contain_text("orders")
    expect(dialog.get_by_label("accept the loss")).to_have_count(0)
    expect(confirm).to_be_disabled()
    screenshot(page, "failover")
    assert west.http("GET", HOME)["home"] == "east"
    submit(page, "Fail over", {"to confirm": "shop/default"})
    expect(dialog).to_contain_text("west is now the primary region of shop/default")
    press(page, "Close")
    assert west.http("GET", HOME)["home"] == "west"
    west.http("POST", f"/topics/{TOPIC}", {"messages": [{"payload": "after"}]})
    assert west.http("GET", f"/admin/v2/{TOPIC}/stats")["subscriptions"]["billing"]["msgBacklog"] == 2
    expect(page.get_by_role("button", name="Fail over shop/default")).to_have_count(0)


def main() -> None:
    program()
    keys = Keys(FOLDER, "secret")
    east, west = joined(FOLDER, "--config", keys.config(f"{FOLDER}/auth.toml"), token=keys.token("admin")).values()
    try:
        with chromium() as browser:
            page = browser.page()
            check_tenant(page, east)
            check_readiness(page, east, west, keys.token("boss"))
            check_failover(page, east, west)
    finally:
        east.kill()
        west.kill()


main()
