"""Resource settings take effect. At its memory limit a node refuses new clients, serves the connected ones, and recovers."""

import json
import os
import re
import struct
import sys
from pathlib import Path

from region import Region, run, until
from wire import Raw

MIB = 1 << 20
TOPIC = "persistent://public/default/limited"
CONNECTIONS_RESERVED = 100


def metric(region: Region, name: str, label: str = "") -> float | None:
    found = re.search(rf"^meridian_{name}{{.*{label}.*}} (\S+)", region.http("GET", "/metrics?nodeOnly=true"), re.MULTILINE)
    return float(found[1]) if found else None


def huge_pages(process: str) -> list[str]:
    return re.findall(r"THP_enabled:.*", Path(f"/proc/{process}/status").read_text())


def check_refusals(directory: Path) -> None:
    data = directory / "refused"
    for flags, expected in (("--shards 0", "1 to 64"), ("--shards 16 --memory-limit 256M", "raise --memory-limit")):
        code, _, error = run("server", "--data", str(data), *flags.split())
        assert code == 78 and expected in error and not data.exists(), (flags, code, error)


def check_settings(region: Region) -> None:
    assert metric(region, "memory_limit_bytes") == 256 * MIB
    assert metric(region, "memory_budget_bytes", "entry_cache") == 32 * MIB
    assert metric(region, "threads", '"io"') == 3
    until("the log has the effective values", lambda: "limit 256, entry_cache 32" in region.logged())


def check_pressure(region: Region) -> None:
    client = region.client()
    consumer, producer = client.subscribe(TOPIC, "reader"), client.create_producer(TOPIC)

    def delivers() -> bool:
        body = os.urandom(MIB)
        producer.send(body)
        message = consumer.receive(30_000)
        consumer.acknowledge(message)
        return message.data() == body

    # No budget covers messages that have arrived in part.
    uploads = [Raw(region.ports["pulsar"], seconds=30) for _ in range(CONNECTIONS_RESERVED)]
    for upload in uploads:
        upload.log_in()
    for upload in uploads:
        upload.raw(struct.pack(">II", 4 * MIB, 8) + bytes(3 * MIB))
    until("the node is at its limit", lambda: metric(region, "memory_pressure") == 2)
    assert huge_pages(str(region.process.pid)) == ["THP_enabled:\t0"], "a small limit keeps huge pages off"
    with region.raw() as refused:
        assert "memory limit" in refused.wait_for("error")["message"]
    report = json.loads(run("doctor", "--admin-url", f"http://127.0.0.1:{region.ports['http']}", "--json")[1])
    assert [found["level"] for found in report["findings"] if found["code"] == "memory"] == ["problem"], report
    assert delivers()

    for upload in uploads:
        upload.socket.close()
    until("the node is below its limit, without further traffic", lambda: metric(region, "memory_pressure") == 0)
    assert delivers()
    client.close()


def main(directory: Path) -> None:
    check_refusals(directory)
    config = directory / "node.toml"
    config.write_text("[resources]\nio_threads = 3\n")
    region = Region(str(directory), "standalone", "--config", str(config), "--memory-limit", "256M")
    try:
        check_settings(region)
        check_pressure(region)
        region.kill()
        region = Region(str(directory), "standalone", "--memory-limit", "1G")
        assert huge_pages(str(region.process.pid)) == huge_pages("self"), "a larger limit allows huge pages from the start"
    finally:
        region.kill()


if __name__ == "__main__":
    main(Path(sys.argv[1]))
