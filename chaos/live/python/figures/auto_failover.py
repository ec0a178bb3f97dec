"""Measures what an automatic failover costs in two one-node regions with a witness: publish latency, and with many namespaces the
idle load, the witness's memory and the time until a standby serves them all. Writes `auto_failover.json` into DIRECTORY."""

import argparse
import statistics
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path
from typing import Any

from geo.witness import Witness
from measured_server import report
from protection import NAMESPACE, idle_percent
from region import joined, run, until

PUBLISHES = 2_000
PROTECT = ("protect", "--tenant", "acme", "--primary", "east", "--standby", "west")


def geo(region: Any, *words: str) -> None:
    code, _, said = run("geo", *words, "--admin-url", f"http://127.0.0.1:{region.ports['http']}")
    assert code == 0, said


def publish_ms(region: Any) -> float:
    """The median of one message at a time."""
    with closing(region.client()) as client:
        producer, times = client.create_producer(f"persistent://{NAMESPACE}/latency"), []
        for _ in range(PUBLISHES):
            start = time.monotonic()
            producer.send(b"x" * 100)
            times.append(time.monotonic() - start)
    return 1000 * statistics.median(times)


def anonymous_mib(node: Any) -> float:
    """Resident memory without the pages of files, which the kernel can drop."""
    return int(Path(f"/proc/{node.process.pid}/status").read_text().split("RssAnon:")[1].split()[0]) / 1024


def count_eligible(region: Any) -> int:
    records = region.http("GET", "/admin/v2/meridian/geo/homes?limit=10000")
    return sum(record["auto_failover"]["standbys"].get("west") == {"state": "eligible"} for record in records)


def measure(east: Any, west: Any, witness: Any, count: int) -> dict[str, float]:
    geo(east, "add-witness", "--url", witness.url)
    unprotected = idle_percent(east)
    geo(east, *PROTECT)
    figures = {"publish, ms, protected": publish_ms(east), "witness, MiB, idle": witness.memory() / 2**20}
    geo(east, *PROTECT, "--auto-failover", "5s")
    figures["publish, ms, automatic failover"] = publish_ms(east)
    names = [NAMESPACE, *(f"acme/n{number}" for number in range(count - 1))]
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda name: east.http("PUT", f"/admin/v2/namespaces/{name}"), names[1:]))
    until("west may be elected in all", lambda: count_eligible(west) == count, 300)
    figures |= {f"idle, % of a core, {one.name}": idle_percent(one) for one in (east, west, witness)}
    figures["idle, % of a core, east before"] = unprotected
    figures["witness, anonymous MiB, all namespaces"] = anonymous_mib(witness)
    figures["witness, MiB, all namespaces"] = witness.memory() / 2**20
    east.kill()
    start = time.monotonic()
    for name in names:
        until(f"west serves {name}", lambda path=f"/readyz/primary/{name}": west.ask("GET", path)[0] == 200)
    return figures | {"until west serves all, s": time.monotonic() - start}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("directory", type=Path)
    parser.add_argument("--namespaces", type=int, default=1_000)
    options = parser.parse_args()
    options.directory.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=options.directory) as data:
        voters = [*joined(data).values(), Witness(data)]
        try:
            figures = measure(voters[0], voters[1], voters[2], options.namespaces)
        finally:
            for voter in voters:
                voter.kill()
    report(options.directory / "auto_failover.json", figures, {"idle, % of a core, east": "< 1", "witness, MiB, idle": "< 30"})


if __name__ == "__main__":
    main()
