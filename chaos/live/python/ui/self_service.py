"""A tenant's admin uses the console for ACLs, quotas of roles, metrics and the audit log."""

import re

from browser import chromium, program
from playwright.sync_api import Page, expect
from region import Region
from tokens import Keys
from ui.steps import FOLDER, go, press, screenshot, submit

TENANT, MARKUP = "/admin/v2/tenants/acme", "<img src=x onerror=alert(1)>"


def check_acls(page: Page, region: Region, token: str) -> None:
    def publish() -> int:
        return region.ask("POST", "/topics/persistent/acme/shop/orders", {"messages": [{"payload": "x"}]}, token=token)[0]

    expect(page.locator("main")).to_contain_text("No ACLs.")
    assert publish() == 403
    for effect, name, status in (("allow", "ord*", 200), ("deny", "orders", 403)):
        press(page, "Add ACLs…")
        submit(page, "Add", {"Role": MARKUP, "Name or prefix": name})
        expect(page.get_by_role("alert")).to_contain_text("Select at least one operation")
        page.get_by_label("Effect").select_option(effect)
        page.get_by_label("write", exact=True).check()
        press(page, "Add")
        expect(page.locator("tbody")).to_contain_text(f"{effect} write")
        assert publish() == status
    press(page, "Add ACLs…")
    screenshot(page, "add-acls")
    page.get_by_label("Resource").select_option("namespace")
    page.get_by_label("create", exact=True).check()
    submit(page, "Add", {"Role": "deployer"})
    expect(page.locator("tbody tr")).to_have_count(3)
    screenshot(page, "acls")
    page.get_by_label("Filter").fill(MARKUP)
    press(page, f"Delete: deny {MARKUP} write on topic orders")
    press(page, "Delete")
    expect(page.locator("tbody tr")).to_have_text([re.compile(r"allow write.*topic ord\*")])
    assert publish() == 200


def check_role_quotas(page: Page, region: Region) -> None:
    go(page, region, "tenant?name=acme")
    panel = page.get_by_role("region", name="Limits per role")
    press(page, "Limit a role…")
    submit(page, "Save", {"Role": "app", "Publish messages": "0", "Dispatch bytes": "2 MiB"})
    expect(page.get_by_role("alert")).to_contain_text("a rate is from 1")
    submit(page, "Save", {"Publish messages": "500"})
    expect(panel).to_contain_text("Dispatch bytes: 2 MiB/s")
    expect(page.get_by_role("region", name="Memory")).to_contain_text("of 64 MiB")
    expect(page.get_by_role("region", name="Total usage")).to_contain_text("CPU time")
    screenshot(page, "tenant")
    press(page, "Edit the quota of app")
    submit(page, "Save", {"Publish messages": ""})
    expect(panel).not_to_contain_text("Publish messages")
    assert region.http("GET", f"{TENANT}/roleQuotas") == {"app": {"dispatchBytes": 2 << 20}}


def check_metrics_and_audit_log(page: Page, region: Region) -> None:
    rows = page.locator("tbody tr")
    page.get_by_role("link", name="Metrics").click()
    page.get_by_label("Filter").fill("pulsar_in_messages_total")
    expect(rows).to_have_text([re.compile(r'acme/shop/orders"2$')])
    screenshot(page, "metrics")
    for index in range(15):
        region.http("PUT", f"/admin/v2/persistent/acme/shop/t{index}")
    page.get_by_role("link", name="Audit log").click()
    expect(rows).to_have_count(20)
    press(page, "Older")
    expect(rows.last).to_contain_text(f"PUT {TENANT}")
    expect(page.locator("tbody")).to_contain_text("WriteAcls")
    screenshot(page, "audit")
    page.get_by_label("Kind of event").select_option("refusals")
    expect(rows.last).to_contain_text(MARKUP)
    expect(rows.filter(has_not_text="refused")).to_have_count(0)


def check_owners(page: Page, region: Region) -> None:
    """With a worker's response in place of a worker."""
    status = {"instances": [], "owner": "acme.etl", "ownerError": "its owner was deleted"}
    page.route("**/etl/status", lambda route: route.fulfill(json=status))
    for kind in ("Function", "Sink"):
        go(page, region, f"{kind.lower()}?name=acme/shop/etl")
        expect(page.locator(".heading")).to_contain_text(f"{kind} in acme/shop, owned by acme.etl")
        expect(page.get_by_role("alert")).to_have_text(status["ownerError"])


def main() -> None:
    program()
    keys = Keys(FOLDER, "secret")
    region = Region(FOLDER, "east", "--config", keys.config(f"{FOLDER}/auth.toml"))
    try:
        region.token = keys.token("admin")
        region.http("PUT", TENANT, {"adminRoles": ["boss"], "allowedClusters": ["east"], "maxMemoryBytes": 64 << 20})
        region.http("PUT", "/admin/v2/namespaces/acme/shop", {})
        region.http("PUT", "/admin/v2/persistent/acme/shop/orders")
        with chromium() as browser:
            page = browser.page()
            go(page, region, "namespace?name=acme/shop&tab=acls")
            submit(page, "Log in", {"Token": keys.token("boss")})
            check_acls(page, region, keys.token(MARKUP))
            check_role_quotas(page, region)
            check_metrics_and_audit_log(page, region)
            check_owners(page, region)
    finally:
        region.kill()


main()
