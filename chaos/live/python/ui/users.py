"""The console's Users panel, and logins with a password or a user's secret. Screenshots go to FOLDER/screenshots."""

import re
from pathlib import Path

from browser import chromium, program
from playwright.sync_api import Locator, Page, expect
from region import Region, run
from tokens import Keys
from ui.steps import FOLDER, go, press, screenshot, submit

USERS = "/admin/v2/meridian/users/acme"
TENANT, TAIL = "tenant?name=acme", "topic?name=acme/shop/orders&tab=tail"
USER, PASSWORD = "zoë", "pä:ss 密码'"
MARKUP = "<img src=x onerror=alert(1)>"
APPS = [f"app-{index:02}" for index in range(21)]


def panel(page: Page) -> Locator:
    return page.get_by_role("region", name="Users")


def take_secret(page: Page) -> str:
    """Copies the secret and closes its dialog, after which the page must not have it."""
    dialog = page.get_by_role("dialog", name="New secret")
    press(page, "Copy secret")
    expect(dialog).to_contain_text("Copied.")
    secret = page.evaluate("navigator.clipboard.readText()")
    expect(dialog.locator("dd")).to_have_text(["acme.billing", secret])
    press(page, "Close")
    expect(page.locator("dialog")).to_have_count(0)
    assert secret not in page.content() + page.url + page.evaluate("JSON.stringify([localStorage, sessionStorage])")
    return secret


def check_password_login(page: Page, region: Region) -> None:
    urls = []
    page.on("websocket", lambda socket: urls.append(socket.url))
    go(page, region, TAIL)
    press(page, "Use a user name and password")
    with page.expect_response(lambda response: "authorization" in response.request.headers) as rejected:
        submit(page, "Log in", {"User name": USER, "Password": "wrong"})
    assert rejected.value.header_value("www-authenticate") == "Bearer", "a Basic challenge opens the browser's own prompt"
    expect(page.get_by_role("alert")).to_contain_text("The login was not accepted")
    screenshot(page, "login")
    submit(page, "Log in", {"Password": PASSWORD})
    expect(page.get_by_role("button", name=f"Log out {USER}")).to_be_visible()
    page.reload()
    expect(page.get_by_text("Live", exact=True)).to_be_visible()
    assert urls and all(url.endswith("receiverQueueSize=100") for url in urls), "the URL must not have the password"
    region.http("POST", "/topics/persistent/acme/shop/orders", {"messages": [{"payload": "for a password"}]})
    expect(page.locator("tbody")).to_contain_text("for a password")


def check_create_and_rotate(page: Page, region: Region) -> str:
    go(page, region, TENANT)
    expect(panel(page)).to_contain_text("No users yet")
    press(page, "Create user…")
    for name, expiry, error in (("..", "", "1 to 64"), ("billing", "soon", "not a duration"), ("billing", "0", "at least 1 s")):
        submit(page, "Create", {"Name": name, "Expires in": expiry})
        expect(page.get_by_role("alert")).to_contain_text(error)
    submit(page, "Create", {"Expires in": "90 d"})
    expect(page.get_by_role("dialog", name="New secret")).to_be_visible()
    screenshot(page, "secret")
    first = take_secret(page)
    press(page, "Rotate acme.billing")
    expect(page.get_by_label("Expires in")).to_have_value("90 d")
    submit(page, "Rotate", {"Overlap": "1 h", "Expires in": ""})
    second = take_secret(page)
    new, old = region.http("GET", f"{USERS}/billing", token=first)["secrets"]
    assert old["expiresAt"] - new["createdAt"] == 3_600_000, (new, old)
    cells = panel(page).locator("td")
    expect(cells.nth(1)).to_have_text(USER)
    expect(cells.nth(2).locator("p")).to_have_text(["Never expires", re.compile(r"^Expires \d")])
    expect(cells.nth(3).locator("p")).to_have_text(["never", re.compile("now|ago")])
    screenshot(page, "users")
    return second


def check_secret_login(page: Page, region: Region, secret: str) -> None:
    press(page, f"Log out {USER}")
    assert not any(page.evaluate("Object.values(sessionStorage)"))
    press(page, "Use a user name and password")
    submit(page, "Log in", {"User name": "acme.billing", "Password": secret})
    go(page, region, TAIL)
    expect(page.get_by_text("Live", exact=True)).to_be_visible()
    # The new secret must stay on the screen although this rotation ends the session.
    go(page, region, TENANT)
    press(page, "Rotate acme.billing")
    submit(page, "Rotate", {"Overlap": "0"})
    expect(page.locator("main")).to_contain_text("Your session has ended")
    # As over plain HTTP, where there is no Clipboard API.
    page.evaluate("navigator.clipboard.writeText = undefined")
    secret = take_secret(page)
    press(page, "Use a token")
    submit(page, "Log in", {"Token": secret})
    expect(page.get_by_role("button", name="Log out acme.billing")).to_be_visible()


def check_paging_and_delete(page: Page, region: Region, creator: str) -> None:
    for name in APPS:
        region.http("PUT", f"{USERS}/{name}", token=creator)
    page.reload()
    roles = panel(page).locator("bdi.strong")
    expect(panel(page)).to_contain_text("22 users")
    expect(panel(page).locator("td").nth(1)).to_have_text(MARKUP)
    press(page, "Next")
    expect(roles).to_have_text(["acme.app-20", "acme.billing"])
    press(page, "Delete acme.app-20")
    expect(page.get_by_role("button", name="Delete", exact=True)).to_be_disabled()
    submit(page, "Delete", {"to confirm": "app-20"})
    expect(page.get_by_role("dialog")).to_contain_text("was deleted")
    press(page, "Close")
    expect(roles).to_have_text(["acme.billing"])
    press(page, "Previous")
    expect(roles).to_have_text([f"acme.{name}" for name in APPS[:20]])


def check_older_node(page: Page) -> None:
    page.route(re.compile(USERS), lambda route: route.fulfill(status=404, json={"reason": f"no such path: {USERS}"}))
    expect(panel(page)).to_have_count(0)
    expect(page.get_by_role("region", name="Quotas")).to_be_visible()
    expect(page.get_by_role("alert")).to_have_count(0)


def main() -> None:
    program()
    keys, passwords = Keys(FOLDER, "secret"), Path(FOLDER) / "passwords"
    passwords.write_text(run("password", USER, stdin=f"{PASSWORD}\n")[1], "utf-8")
    token = keys.token("admin")
    region = Region(FOLDER, "east", "--config", keys.config(f"{FOLDER}/auth.toml", basic_auth_conf=str(passwords)))
    try:
        region.token = token
        region.http("PUT", "/admin/v2/tenants/acme", {"adminRoles": [USER, MARKUP, "acme.billing"], "allowedClusters": ["east"]})
        region.http("PUT", "/admin/v2/namespaces/acme/shop", {})
        region.http("PUT", "/admin/v2/persistent/acme/shop/orders")
        with chromium() as browser:
            page = browser.page()
            page.context.grant_permissions(["clipboard-read", "clipboard-write"])
            check_password_login(page, region)
            check_secret_login(page, region, check_create_and_rotate(page, region))
            check_paging_and_delete(page, region, keys.token(MARKUP))
            check_older_node(page)
    finally:
        region.kill()


main()
