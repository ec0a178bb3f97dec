"""The primary region stops responding without closing its connections, and the standby takes over.

Checks `geo set-primary`, `geo remove-primary` and the warning about `sync`, and prints how long a producer waits after the
failover. Usage: silent_primary.py FOLDER [MODE...], where a mode is `reconnect`, `watchdog` or, taking a minute, `default`.
"""

import contextlib
import itertools
import json
import os
import signal
import sys
import time

import pulsar
from region import QUIET, Region, joined, run, until

NAMESPACE = "acme/orders"
TOPIC = f"persistent://{NAMESPACE}/t"
DURABILITY = f"/admin/v2/namespaces/{NAMESPACE}/geoDurability"


def geo(region: Region, *words: str) -> tuple[int, str]:
    code, out, err = run("geo", *words, "--namespace", NAMESPACE, "--admin-url", f"http://127.0.0.1:{region.ports['http']}")
    return code, out + err


def primary(region: Region) -> str | None:
    return region.http("GET", f"/admin/v2/meridian/geo/homes/{NAMESPACE}")["home"]


def set_and_remove(east: Region, west: Region) -> None:
    for words, wanted in ((("set-primary", "--to", "west"), "west"), (("remove-primary",), None)):
        for is_changed in (True, False):
            code, said = geo(east, *words, "--json")
            assert code == 0 and json.loads(said)["changed"] == is_changed, (code, said)
            assert (primary(east), primary(west)) == (wanted, wanted)
    assert geo(west, "set-primary", "--to", "east")[0] == 0
    code, said = geo(west, "set-primary", "--to", "west")
    assert code == 1 and "geo switchover" in said, (code, said)


def expect_sync_warning(west: Region) -> None:
    west.http("POST", DURABILITY, {"mode": "sync", "regions": 1})
    for flags in (("--dry-run",), ()):
        code, said = geo(west, "failover", "--to", "west", *flags)
        assert code == 0 and "warning: geoDurability is sync (1) and region east is unavailable" in said, (code, said)


class Publisher:
    """With `reconnects`, it creates a client for the next region after a timeout, as the disaster recovery guide recommends."""

    def __init__(self, regions: list[Region], reconnects: bool) -> None:
        hosts = [f"127.0.0.1:{region.ports['pulsar']}" for region in regions]
        self.hosts = itertools.cycle(hosts if reconnects else [",".join(hosts)])
        self.reconnects = reconnects
        self.connect()

    def connect(self) -> None:
        options = {"connection_timeout_ms": 1000} if self.reconnects else {}
        self.client = pulsar.Client(f"pulsar://{next(self.hosts)}", logger=QUIET, **options)
        self.producer = self.client.create_producer(TOPIC, send_timeout_millis=3000 if self.reconnects else 30_000)

    def send(self) -> bool:
        with contextlib.suppress(pulsar.Timeout):
            self.producer.send(b"order")
            return True
        if self.reconnects:
            self.client.shutdown()
            self.connect()
        return False


def measure(folder: str, mode: str) -> None:
    os.environ["MERIDIAN_NODE__WATCHDOG_SINGLE_NODE"] = str(mode == "watchdog").lower()
    east, west = joined(os.path.join(folder, mode)).values()
    try:
        until("the regions are connected", lambda: geo(east, "status")[0] == 0)
        set_and_remove(east, west)
        publisher = Publisher([east, west], reconnects=mode == "reconnect")
        until("the producer publishes in east", lambda: publisher.send() and len(east.stats(TOPIC)["publishers"]) == 1)
        east.process.send_signal(signal.SIGSTOP)
        code, said = geo(west, "failover", "--to", "west")
        assert code == 0 and "warning" not in said, (code, said)
        began = time.monotonic()
        until("the producer gets a receipt", publisher.send, 150)
        print(f"{mode}: first receipt {time.monotonic() - began:.1f} s after the failover", flush=True)
        assert len(west.stats(TOPIC)["publishers"]) == 1
        assert (east.process.poll() is not None) == (mode == "watchdog"), "only a watchdog kills a stopped server"
        publisher.client.shutdown()
        if mode == "watchdog":
            expect_sync_warning(west)
    finally:
        east.kill()
        west.kill()


if __name__ == "__main__":
    for chosen in sys.argv[2:] or ("reconnect", "watchdog"):
        measure(sys.argv[1], chosen)
