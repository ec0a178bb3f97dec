"""A node crashes, and its journal loses objects. That is reported, and restoring them or an unclean recovery ends it."""

import sys
from pathlib import Path

from limbo import metric
from offload.stores import Directory
from offload.tiered import TieredRegion, Topic
from region import run, until

store = Directory(Path(sys.argv[1]).resolve())
node = TieredRegion(store.root.parent, store, flush_interval_ms=20)
node.http("POST", "/admin/v2/namespaces/public/default/storageClass", "object")


def objects() -> dict[Path, bytes]:
    return {path: path.read_bytes() for path in (store.root / node.name / ".journal").glob("*/*")}


def publish_and_lose(topic: Topic, later: int = 0) -> dict[Path, bytes]:
    """The topic's second message is lost."""
    topic.publish(1)
    before = objects()
    topic.publish(1)
    lost = {path: content for path, content in objects().items() if path not in before}
    if later:
        topic.publish(later)
    for path in lost:
        path.unlink()
    return lost


def crash() -> None:
    node.kill()
    node.start()


restored, cut, gap = (Topic(node, name) for name in ("restored", "cut", "gap"))
saved = publish_and_lose(restored)
publish_and_lose(cut)
publish_and_lose(gap, later=1)
crash()
status, reason = node.ask("GET", f"{cut.path}/stats")
assert status == 503 and "object store" in str(reason), (status, reason)
assert metric([node], "meridian_journal_damaged") == 1 and "does not exist" in node.logged()
code, out, _ = run("doctor", "--running", f"--admin-url=http://127.0.0.1:{node.ports['http']}")
assert code == 1 and "missing or damaged" in out, out

for path, content in saved.items():
    path.write_bytes(content)
restored.check()

node.variables = node.variables | {"MERIDIAN_OFFLOAD__UNCLEAN_RECOVERY": "true"}
crash()
cut.ids.pop()
cut.publish(1)
cut.check()
restored.check()
gap.check(first=2)
assert node.ask("GET", f"{gap.path}/ledger/{gap.ids[1].ledger_id()}/entry/1")[0] >= 500
gap.delete()
until("no loss is reported", lambda: metric([node], "meridian_journal_damaged") == 0, 70)
assert "unclean recovery gives up object" in node.logged()
node.stop()
