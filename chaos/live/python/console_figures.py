"""Measures the console on one server with many loaded topics: its size, its first view in Chromium with an empty cache, and
what a publisher feels of five open pages. The browser shares the machine with the server, so it runs under `nice`. Prints JSON.

    MERIDIAN_BIN=target/release/meridian .venv/bin/python chaos/live/python/console_figures.py FOLDER
"""

import argparse
import json
import os
import statistics
import tempfile
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor
from pathlib import Path

from admin_figures import FILLERS, TENANT, TOPICS_EACH, Samples, fill, publish, summary
from browser import FILES, Chromium, chromium, program
from region import Region

VIEWS = ("overview", "topics", "topics?order=backlog", "tenants", "nodes")
TURNS = 3
# Notes the frame in which the first row of numbers is drawn, in milliseconds since the navigation began.
WATCH = """window.drawn = new Promise((done) => new MutationObserver(() => {
    if (document.querySelector("tbody tr")) requestAnimationFrame(() => done(performance.now()));
}).observe(document, { childList: true, subtree: true }));"""


def first_view(browser: Chromium, url: str) -> float:
    """Milliseconds."""
    page = browser.page()
    page.add_init_script(WATCH)
    page.goto(url)
    drawn: float = round(page.evaluate("window.drawn"), 1)
    page.context.close()
    return drawn


def publish_in_turns(browser: Chromium, pool: ProcessPoolExecutor, url: str, port: int, seconds: float) -> Samples:
    """Legs without and with pages take turns, so that both meet the same moods of the machine."""
    samples: Samples = {}
    for views in ((), VIEWS) * TURNS:
        pages = [browser.page() for _ in views]
        for page, view in zip(pages, views, strict=True):
            page.goto(f"{url}#/{view}")
            page.locator("tbody tr").first.wait_for()
        samples.setdefault(f"{len(views)} pages", []).extend(pool.submit(publish, port, "persistent", seconds).result())
        for page in pages:
            page.context.close()
    return samples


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
            for view in VIEWS[:2]:
                times = [first_view(browser, f"{url}#/{view}") for _ in range(5)]
                figures[f"first view of {view}, ms"] = {"median": statistics.median(times), "each": times}
            samples = publish_in_turns(browser, pool, url, region.ports["pulsar"], seconds)
    return figures | {f"receipt with {name}, ms": summary(own) for name, own in samples.items()}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("folder", type=Path, help="for the server's data while it runs")
    parser.add_argument("--namespaces", type=int, default=1000, help=f"of {TOPICS_EACH} topics each")
    parser.add_argument("--seconds", type=float, default=5, help=f"of each of the publisher's {2 * TURNS} legs")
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
