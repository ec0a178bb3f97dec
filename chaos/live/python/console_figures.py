"""Measures the console on one server with many loaded topics: its size, its first view in Chromium with an empty cache, and
what a publisher feels of five open pages. Users' browsers run on other machines, so beside the pages themselves, which share the
machine with the server under `nice`, their requests are recorded and sent again without a browser. Prints JSON.

    MERIDIAN_BIN=target/release/meridian .venv/bin/python chaos/live/python/console_figures.py FOLDER
"""

import argparse
import json
import os
import statistics
import tempfile
import time
from collections.abc import Iterator
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor
from contextlib import closing, contextmanager
from functools import partial
from itertools import chain, product
from pathlib import Path
from urllib.parse import urlsplit

from admin_figures import FILLERS, TENANT, TOPICS_EACH, Admin, fill, publish, summary
from browser import FILES, Chromium, chromium, program
from playwright.sync_api import Page
from region import Region

VIEWS = ("overview", "topics", "topics?order=backlog", "tenants", "nodes")
TURNS = 5
# How long a snapshot serves.
SNAPSHOT_S_MIN, SNAPSHOT_S_EACH = 1.5, 0.0005
# Notes the frame in which the first row of numbers is drawn, in milliseconds since the navigation began.
WATCH = """window.drawn = new Promise((done) => new MutationObserver(() => {
    if (document.querySelector("tbody tr")) requestAnimationFrame(() => done(performance.now()));
}).observe(document, { childList: true, subtree: true }));"""
MADE = """performance.getEntriesByType("resource").map((one) => [performance.timeOrigin + one.startTime, one.name])"""
# When, in seconds, and what.
Requests = list[tuple[float, str]]


def first_view(browser: Chromium, url: str, topics: int, is_new_tab: bool) -> float:
    """Milliseconds, for somebody who comes when the node's snapshot is too old. The process of a new tab is still starting."""
    stale_s = SNAPSHOT_S_MIN + topics * SNAPSHOT_S_EACH
    time.sleep(stale_s if is_new_tab else 0)
    page = browser.page()
    page.add_init_script(WATCH)
    time.sleep(0 if is_new_tab else stale_s)
    page.goto(url)
    drawn: float = round(page.evaluate("window.drawn"), 1)
    page.context.close()
    return drawn


@contextmanager
def opened(browser: Chromium, url: str) -> Iterator[list[Page]]:
    pages = [browser.page() for _ in VIEWS]
    for page, view in zip(pages, VIEWS, strict=True):
        page.goto(f"{url}#/{view}")
        page.locator("tbody tr").first.wait_for()
    yield pages
    for page in pages:
        page.context.close()


def requests_of(page: Page, since_ms: float, seconds: float) -> Requests:
    made = [(start, urlsplit(url)) for start, url in page.evaluate(MADE)]
    within = [((start - since_ms) / 1000, f"{url.path}?{url.query}") for start, url in made]
    return [(at, target) for at, target in within if 0 <= at < seconds]


def replay(region: Region, requests: Requests) -> None:
    began = time.monotonic()
    with closing(Admin(region.host, region.ports["http"])) as connection:
        for at, target in requests:
            time.sleep(max(0, began + at - time.monotonic()))
            connection.request("GET", target, headers={"Content-Type": "application/json"})
            answer = connection.getresponse()
            text = answer.read()
            assert answer.status == 200, (target, text)


def publish_in_turns(browser: Chromium, pool: ProcessPoolExecutor, region: Region, url: str, seconds: float) -> dict[str, object]:
    """The legs take turns, so that all meet the same moods of the machine."""
    legs: dict[str, list[list[float]]] = {}
    asked = 0
    for domain in ("persistent", "non-persistent") * TURNS:
        leg = partial(publish, region.ports["pulsar"], domain, seconds)
        with opened(browser, url) as pages:
            since_ms = time.time() * 1000
            legs.setdefault(f"{domain}, five pages in Chromium", []).append(pool.submit(leg).result())
            recorded = [requests_of(page, since_ms, seconds) for page in pages]
        assert all(recorded), "a page asked nothing: raise --seconds"
        asked += sum(map(len, recorded))
        legs.setdefault(f"{domain}, no page", []).append(pool.submit(leg).result())
        with ThreadPoolExecutor(len(recorded)) as senders:
            publishing = pool.submit(leg)
            list(senders.map(partial(replay, region), recorded))
            legs.setdefault(f"{domain}, the requests of five pages", []).append(publishing.result())
    figures: dict[str, object] = {"requests a second": round(asked / (2 * TURNS * seconds), 1)}
    for name, own in legs.items():
        figures[f"receipt, ms: {name}"] = summary(list(chain(*own))) | {"p99 of each": [summary(one)["p99"] for one in own]}
    return figures


def measure(region: Region, namespaces: int, seconds: float) -> dict[str, object]:
    region.http("PUT", f"/admin/v2/tenants/{TENANT}", {"adminRoles": [], "allowedClusters": [region.name]})
    with ThreadPoolExecutor(FILLERS) as fillers:
        list(fillers.map(lambda first: fill(region, range(first, namespaces, FILLERS)), range(FILLERS)))
    url = f"http://{region.host}:{region.ports['http']}/ui/"
    figures: dict[str, object] = {"topics loaded": region.http("GET", "/admin/v2/meridian/console/health")["topics"]}
    figures["front end, KiB"] = round(sum(file.stat().st_size for file in FILES.iterdir()) / 1024)
    with ProcessPoolExecutor(1) as pool:
        pool.submit(int).result()  # The publisher's process begins before this one gives way.
        os.nice(19)
        with chromium() as browser:
            for view, tab in product(VIEWS[:2], ("new", "open")):
                times = [first_view(browser, f"{url}#/{view}", namespaces * TOPICS_EACH, tab == "new") for _ in range(5)]
                figures[f"first view of {view}, {tab} tab, ms"] = {"median": statistics.median(times), "each": times}
            return figures | publish_in_turns(browser, pool, region, url, seconds)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("folder", type=Path, help="for the server's data while it runs")
    parser.add_argument("--namespaces", type=int, default=1000, help=f"of {TOPICS_EACH} topics each")
    parser.add_argument("--seconds", type=float, default=6, help=f"of each of the publisher's {6 * TURNS} legs")
    asked = parser.parse_args()
    if min(asked.namespaces, asked.seconds) <= 0:
        parser.error("--namespaces and --seconds must be above 0")
    program()
    asked.folder.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=asked.folder) as data:
        region = Region(data)
        try:
            print(json.dumps(measure(region, asked.namespaces, asked.seconds), indent=1))
        finally:
            region.kill()


if __name__ == "__main__":
    main()
