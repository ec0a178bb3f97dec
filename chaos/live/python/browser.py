"""Headless Chromium for the console. It notes whatever a page must never do: fail, break its policy, open a dialog of a script.

CONSOLE_FROM_DISK=1 answers the console's files from console/ui, so that they can be changed without building the program.
"""

import os
import shutil
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from urllib.parse import urlsplit

from playwright.sync_api import Browser, ConsoleMessage, Page, Route, expect, sync_playwright

FILES = Path(__file__).parents[3] / "console" / "ui"
PATIENCE_MS = 45_000
FLAGS = ["--disable-gpu", "--disable-quic", "--disable-background-networking", "--disable-component-update", "--disable-sync"]


def program() -> str:
    """Ends the scenario where there is none."""
    found = shutil.which("chromium") or shutil.which("chromium-browser")
    if not found:
        print("NOT RUN: needs Chromium, which .ci/chromium installs", flush=True)
        sys.exit(0)
    return found


class Chromium:
    def __init__(self, browser: Browser) -> None:
        self.browser = browser
        self.faults: list[str] = []

    def page(self) -> Page:
        """With a storage of its own, in a time zone that is not the server's."""
        context = self.browser.new_context(viewport={"width": 1280, "height": 800}, timezone_id="Asia/Kolkata")
        context.set_default_timeout(PATIENCE_MS)
        if os.environ.get("CONSOLE_FROM_DISK"):
            context.route(lambda url: (FILES / urlsplit(url).path.removeprefix("/ui/")).is_file(), from_disk)
        page = context.new_page()
        page.on("pageerror", lambda error: self.faults.append(f"{error} {error.stack}"))
        page.on("dialog", lambda dialog: self.faults.append(f"a script said {dialog.message}"))
        page.on("console", self.note)
        return page

    def note(self, message: ConsoleMessage) -> None:
        # Refusals are part of the API.
        if message.type == "error" and not message.text.startswith("Failed to load resource"):
            self.faults.append(message.text)


def from_disk(route: Route) -> None:
    route.fulfill(path=FILES / urlsplit(route.request.url).path.removeprefix("/ui/"))


@contextmanager
def chromium() -> Iterator[Chromium]:
    expect.set_options(timeout=PATIENCE_MS)
    with sync_playwright() as playwright:
        browser = Chromium(playwright.chromium.launch(executable_path=program(), args=FLAGS))
        try:
            yield browser
        finally:
            print(*browser.faults, sep="\n", end="", file=sys.stderr)
            browser.browser.close()
        assert not browser.faults, browser.faults
