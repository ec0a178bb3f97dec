"""Charts on three nodes with two shards: history without an open page, gaps while a node is away, and none after a deletion."""

import threading
import time

import pulsar
from browser import chromium, program
from cluster import Cluster
from playwright.sync_api import Page, expect
from region import Region, until, use_shards
from ui.steps import FOLDER, go, screenshot

HISTORY, PARTITIONS, RATE = "/admin/v2/meridian/console/history", 12, 20
TOPIC = "persistent/acme/shop/orders"
VIEWS = {
    "": "overview",
    "/acme": "tenant?name=acme",
    "/acme/shop": "namespace?name=acme/shop",
    f"/{TOPIC}": "topic?name=acme/shop/orders",
}


def points(node: Region, path: str) -> list[dict]:
    return node.http("GET", HISTORY + path)["points"]


def publish(producer: pulsar.Producer, over: threading.Event) -> None:
    """At `RATE` on average, also on a busy machine."""
    due = time.monotonic()
    while not over.wait(max(0, (due := due + 1 / RATE) - time.monotonic())):
        producer.send_async(b"x" * 100, lambda *_: None)


def create_tenant(node: Region, name: str) -> None:
    node.http("PUT", f"/admin/v2/tenants/{name}", {"allowedClusters": ["east"]})
    node.http("PUT", f"/admin/v2/namespaces/{name}/shop", {"bundles": {"numBundles": 16}})


def check_totals(cluster: Cluster) -> None:
    """Every message is counted once, in each scope that has it and in no other."""
    for path, expected in (*((path, 600) for path in VIEWS), ("/globex", 0), (f"/{TOPIC}-partition-0", 600 / PARTITIONS)):

        def counted(path: str = path) -> int:
            found = [point for node in cluster.nodes for point in points(node, path)]
            return round(sum(point["values"][0] * (point["from"] - point["until"]) / 1_000 for point in found))

        until(f"the history of '{path}' has {expected} messages", lambda expected=expected: counted() == expected, 60)


def lines(page: Page, kind: str) -> list[tuple[float, float]]:
    """The left and right end of each line of the rate in, in percent of the axis."""
    found = page.get_by_label("Messages per second").locator(f".line-0 polyline{kind}")
    drawn = [text.split() for text in found.evaluate_all("all => all.map(line => line.getAttribute('points'))")]
    return [(float(line[0].split(",")[0]), float(line[-1].split(",")[0])) for line in drawn]


def check_views(page: Page, node: Region) -> None:
    for view in VIEWS.values():
        go(page, node, view)
        page.reload()
        expect(page.get_by_label("Messages per second").locator(".line-0 polygon")).to_have_count(1)
        [(left, right)] = lines(page, ":not(.partial)")
        measured = points(node, "")[0]["from"] / 3_000
        assert 100 - measured <= left < right, (view, measured, left, right)
        screenshot(page, view.split("?")[0])


def check_absence(page: Page, cluster: Cluster) -> None:
    node, _, other = cluster.nodes
    go(page, node, "tenant?name=acme")
    chart = page.get_by_label("Messages per second")
    other.kill()
    expect(chart.locator("polygon")).to_have_count(0)
    expect(chart).to_contain_text("some nodes only")
    restarted = time.monotonic()
    other.start()
    until("the node has sampled again", lambda: len(points(other, "")) > 1, 60)
    expect(chart.locator(".line-0 polygon")).to_have_count(1)
    [(left, _)] = lines(page, ":not(.partial)")
    assert left >= 100 - (time.monotonic() - restarted) / 3, left
    assert all(right < left for _, right in lines(page, ".partial"))
    screenshot(page, "restarted")


def check_deletion(node: Region) -> None:
    assert any(any(point["values"]) for point in points(node, "/acme"))
    node.http("DELETE", f"/admin/v2/{TOPIC}/partitions?force=true")
    node.http("DELETE", "/admin/v2/namespaces/acme/shop")
    node.http("DELETE", "/admin/v2/tenants/acme")
    assert node.ask("GET", f"{HISTORY}/acme")[0] == 404
    create_tenant(node, "acme")
    assert not any(any(point["values"]) for path in ("/acme", "/acme/shop") for point in points(node, path))


def main() -> None:
    program()
    use_shards(2)
    cluster, over = Cluster(FOLDER), threading.Event()
    try:
        node, client = cluster.nodes[0], cluster.client()
        for tenant in ("acme", "globex"):
            create_tenant(node, tenant)
        node.http("PUT", f"/admin/v2/{TOPIC}/partitions", PARTITIONS)
        client.subscribe("acme/shop/orders", "billing").close()
        producer = client.create_producer("acme/shop/orders", batching_enabled=False)
        for _ in range(600):
            producer.send_async(b"x" * 100, lambda *_: None)
        producer.flush()
        check_totals(cluster)
        threading.Thread(target=publish, args=(producer, over), daemon=True).start()
        until("the nodes have sampled without a page", lambda: all(len(points(one, "")) > 3 for one in cluster.nodes), 90)
        with chromium() as browser:
            page = browser.page()
            check_views(page, node)
            check_absence(page, cluster)
        over.set()
        client.close()
        check_deletion(node)
    finally:
        over.set()
        cluster.stop()


main()
