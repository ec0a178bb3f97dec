"""Steps that the console's scenarios share. Screenshots go to FOLDER/screenshots."""

import sys

from playwright.sync_api import Page
from region import Region

FOLDER = sys.argv[1]


def screenshot(page: Page, name: str) -> None:
    """Light on a desktop and dark on a phone, where the page must not scroll sideways."""
    page.screenshot(path=f"{FOLDER}/screenshots/{name}.png", full_page=True)
    page.set_viewport_size({"width": 390, "height": 800})
    page.emulate_media(color_scheme="dark")
    page.screenshot(path=f"{FOLDER}/screenshots/{name}-phone.png", full_page=True)
    assert page.evaluate("document.documentElement.scrollWidth") <= 390, name
    page.set_viewport_size({"width": 1280, "height": 800})
    page.emulate_media(color_scheme="light")


def go(page: Page, region: Region, view: str) -> None:
    page.goto(f"http://127.0.0.1:{region.ports['http']}/ui/#/{view}")


def press(page: Page, name: str) -> None:
    page.get_by_role("button", name=name, exact=True).click()


def submit(page: Page, verb: str, fields: dict[str, str]) -> None:
    for label, value in fields.items():
        page.locator("form").get_by_label(label).fill(value)
    press(page, verb)
