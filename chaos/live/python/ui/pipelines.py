"""The console draws a pipeline with its lag and errors, operates a function, connectors and a table, and runs SQL.

Screenshots go to FOLDER/screenshots.
"""

import json
import os
import re
import sys
from pathlib import Path

from browser import chromium, program
from functions.plain import FLAGS, deploy
from playwright.sync_api import Locator, Page, expect
from region import Region, run

FOLDER = sys.argv[1]
FILES = Path(FOLDER).resolve() / "files"
RAW, VALID, DEAD = (f"persistent://public/default/{name}" for name in ("raw", "valid", "dead"))
LIST = "namespace?name=public/default&tab=functions"
MARKUP = "<img src=x onerror=alert(1)>"
KEY = "a/b 50% ü?"
PARSE = "def process(input):\n    print('parsing', input)\n    return str(int(input))\n"
TOTAL = f"""from pulsar import Function
class Total(Function):
    def process(self, input, context):
        context.incr_counter({KEY!r}, int(input))
"""
# A JavaScript number cannot hold it.
LARGE = 2**60 + 1


def go(page: Page, region: Region, view: str) -> None:
    page.goto(f"http://127.0.0.1:{region.ports['http']}/ui/#/{view}")


def box(page: Page, name: str) -> Locator:
    return page.get_by_role("group", name=f"Function {name}")


def follow(page: Page, *links: str) -> None:
    for name in links:
        page.get_by_role("main").get_by_role("link", name=name, exact=True).first.click()


def control(page: Page, verb: str, confirmation: str = "") -> None:
    page.get_by_role("button", name=f"{verb}…", exact=True).click()
    dialog = page.get_by_role("dialog")
    if confirmation:
        dialog.get_by_role("textbox").fill(confirmation)
    dialog.get_by_role("button", name=verb, exact=True).click()
    expect(dialog).to_have_count(0)


def screenshot(page: Page, name: str) -> None:
    for width in (390, 1280):
        page.set_viewport_size({"width": width, "height": 800})
        page.screenshot(path=f"{FOLDER}/screenshots/{name}-{width}.png")
        assert page.evaluate("document.documentElement.scrollWidth") <= width, name


def check_graph(page: Page, region: Region) -> None:
    retries = {"maxMessageRetries": 0, "deadLetterTopic": DEAD}
    deploy(region, "public/default/parse", PARSE, pipeline="sums", inputs=[RAW], output=VALID, **retries)
    deploy(region, "public/default/total", TOTAL, pipeline="sums", inputs=[VALID], className="step.Total")
    expect(page.get_by_role("heading", name="Pipeline sums")).to_be_visible()
    expect(box(page, "total")).to_contain_text(re.compile("1/1 running.*lag 0"))
    follow(page, "total")
    control(page, "Stop")
    expect(page.get_by_role("cell", name="Not running")).to_be_visible()
    client = region.client()
    producer = client.create_producer(RAW)
    for text in (str(LARGE), MARKUP):
        producer.send(text.encode())
    client.close()
    follow(page, "public/default")
    expect(box(page, "total")).to_contain_text(re.compile("Stopped.*lag 1"))
    expect(box(page, "parse")).to_contain_text("1 error")
    expect(page.get_by_text(MARKUP)).to_be_visible()
    screenshot(page, "graph")


def check_function(page: Page) -> None:
    follow(page, "parse")
    for tab, text in (("Errors", MARKUP), ("Logs", f"parsing {LARGE}"), ("Settings", DEAD), ("Instances", "Mean latency")):
        follow(page, tab)
        expect(page.locator(".panel")).to_contain_text(text)
        screenshot(page, tab.lower())
    control(page, "Restart")
    follow(page, "public/default", "total")
    control(page, "Start")
    follow(page, "public/default")
    expect(box(page, "total")).to_contain_text("lag 0")
    follow(page, "total", "State")
    for key, text in ((KEY, str(LARGE)), ("unknown", "no such key")):
        page.get_by_label("Key").fill(key)
        page.get_by_role("button", name="Look up").click()
        expect(page.locator(".panel")).to_contain_text(text)
    control(page, "Delete", "total")
    expect(box(page, "parse")).to_contain_text("1/1 running")
    expect(box(page, "total")).to_have_count(0)


def check_tenant(page: Page, region: Region) -> None:
    path, quotas = "/admin/v2/tenants/public", {"maxFunctionCpuMillis": 4000, "maxFunctionMemoryBytes": 8 << 30}
    region.http("POST", path, region.http("GET", path) | quotas)
    go(page, region, "tenant?name=public")
    panel = page.get_by_role("region", name="Functions")
    expect(panel).to_contain_text("CPU quota: 4,000 millicores · Memory quota: 8 GiB")
    expect(panel.get_by_role("cell", name="3", exact=True).first).to_be_visible()
    screenshot(page, "tenant")


def check_connectors(page: Page, region: Region) -> None:
    (FILES / "in/a.json").write_text(f'{{"n": 1}}\n{MARKUP}\n')
    steps = [
        {"name": "read", "source": "file", "output": "lines", "configs": {"inputDirectory": f"{FILES}/in", "format": "json"}},
        {"name": "write", "sink": "file", "configs": {"directory": f"{FILES}/out", "batchTimeMs": 100}},
    ]
    region.http("POST", "/admin/v2/namespaces/public/default/retention", {"retentionTimeInMinutes": -1, "retentionSizeInMB": -1})
    manifest, url = json.dumps({"pipelines": [{"name": "copy", "steps": steps}]}), f"http://127.0.0.1:{region.ports['http']}"
    applied = run("admin", "apply", "-", "--yes", "--admin-url", url, stdin=manifest)
    assert applied[0] == 0, applied
    go(page, region, LIST)
    expect(page.get_by_role("group", name="Sink write")).to_contain_text(re.compile("1/1 running.*lag 0"))
    screenshot(page, "connector-graph")
    follow(page, "Connectors")
    expect(page.get_by_role("row", name="file source")).to_contain_text("1/1 running")
    screenshot(page, "connectors")
    follow(page, "read")
    for tab, text in (("Errors", "JSON"), ("Positions", "a.json"), ("Settings", "inputDirectory"), ("Instances", "Running")):
        follow(page, tab)
        expect(page.locator(".panel")).to_contain_text(text)
    screenshot(page, "source")
    follow(page, "public/default", "write")
    control(page, "Stop")
    expect(page.get_by_role("cell", name="Not running")).to_be_visible()
    control(page, "Delete", "write")
    expect(page.get_by_role("row", name="file")).to_have_count(1)


def check_table_and_sql(page: Page) -> None:
    follow(page, "lines", "Table")
    control(page, "Enable")
    expect(page.locator("dl")).to_contain_text(re.compile("running.*Rows1"))
    screenshot(page, "table")
    follow(page, "Query with SQL")
    page.get_by_role("button", name="Run").click()
    expect(page.get_by_role("region", name="Result")).to_contain_text("1 row")
    screenshot(page, "sql")
    for statement, place, text in (
        (f"select {LARGE} as n, '{MARKUP}' as t", page.get_by_role("table"), f"{LARGE}{MARKUP}"),
        ("select * from missing", page.get_by_role("alert"), "missing"),
    ):
        page.get_by_label("Statement").fill(statement)
        page.keyboard.press("Control+Enter")
        expect(place).to_contain_text(text)
    page.go_back()
    control(page, "Disable", "lines")
    expect(page.get_by_text("no Iceberg table")).to_be_visible()


def main() -> None:
    program()
    # The worker runs the python3 on its PATH, and this one has the package `pulsar`.
    os.environ["PATH"] = os.pathsep.join([os.path.dirname(sys.executable), os.environ["PATH"]])
    for directory in ("in", "out"):
        (FILES / directory).mkdir(parents=True)
    region = Region(FOLDER)
    try:
        with chromium() as browser:
            page = browser.page()
            go(page, region, LIST)
            expect(page.get_by_text("Functions need a worker")).to_be_visible()
            region.stop()
            region.flags += (*FLAGS, f"--allow-dir=public={FILES}")
            region.start()
            expect(page.get_by_text("No functions yet")).to_be_visible()
            check_graph(page, region)
            check_function(page)
            check_tenant(page, region)
            check_connectors(page, region)
            check_table_and_sql(page)
    finally:
        region.kill()


main()
