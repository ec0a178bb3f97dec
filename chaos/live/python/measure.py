"""Measures a release build beside what the disk allows, and keeps the raw data: `cargo xtask bench [FOLDER]`.

Durability class: D2, one copy, written and synced before the receipt; with three nodes D3, two of three.
Loads and floors are those of `meridian bench` (docs/guides/benchmarking.md).
"""

import contextlib
import json
import os
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable

import pulsar
from cluster import Cluster
from region import BINARY, Region, joined, until
from services.fixtures import Mqtt, Server

OUT = os.path.abspath(sys.argv[1])
os.makedirs(OUT, exist_ok=True)
work = tempfile.TemporaryDirectory(dir=OUT)
FOLDER = work.name
FOREVER = {"retentionTimeInMinutes": -1, "retentionSizeInMB": -1}
SMALL = bytes(range(256)) * 4
results = {}


def note(name, value):
    results[name] = value
    print(f"{name}: {json.dumps(value)}", flush=True)


def rss_mib(region, which="VmRSS"):
    with open(f"/proc/{region.process.pid}/status") as file:
        status = file.read()
    return round(int(status.split(f"{which}:")[1].split()[0]) / 1024, 1)


def bench(scenario, region, name, *flags, nodes=(), before=()):
    """A leg against one server, or against one of several `nodes` that are looked at together."""
    pids = ",".join(str(node.process.pid) for node in nodes or [region])
    command = [*before, BINARY, "bench", scenario, "--service-url", f"pulsar://127.0.0.1:{region.ports['pulsar']}",
               "--server-pid", pids, "--disk", FOLDER, "--out", os.path.join(OUT, f"{name}.json"), *flags]
    done = subprocess.run(command, capture_output=True, text=True)
    print("\n".join(f"    {line}" for line in (done.stdout + done.stderr).splitlines()), flush=True)
    done.check_returncode()
    return json.load(open(os.path.join(OUT, f"{name}.json")))


def middle(values):
    values = sorted(value for value in values if value is not None)
    return round(values[len(values) // 2], 3) if values else None


def timed(act):
    began = time.monotonic()
    act()
    return round(time.monotonic() - began, 3)


@contextlib.contextmanager
def server(name, *flags):
    region = Region(FOLDER, name, *flags)
    try:
        yield region
    finally:
        region.stop()


def start_and_rest():
    took = timed(lambda: subprocess.run([BINARY, "--version"], check=True, capture_output=True))
    note("version_s", took)
    began = time.monotonic()
    with server("idle") as region:
        note("ready_s", round(time.monotonic() - began, 3))
        note("idle_rss_mib", rss_mib(region))


def rows(*chosen: str) -> None:
    """The rows of `meridian bench all`, which starts its own servers."""
    out = os.path.join(OUT, f"{'-'.join(chosen) or 'rows'}.json")
    subprocess.run([BINARY, "bench", "all", "--disk", FOLDER, "--out", out, *(f"--rows={row}" for row in chosen)], check=True)
    with open(out) as file:
        for name, row in json.load(file)["rows"].items():
            results[name] = {figure["figure"]: figure["medians"]["meridian"] for figure in row["figures"]}


def latency() -> None:
    rows("latency")


def publish() -> None:
    rows("publish", "unbatched")


@contextlib.contextmanager
def nodes_of(who):
    """The nodes of a new region: one, three, or three whose entries travel in clear. What it stored goes with it."""
    with tempfile.TemporaryDirectory(dir=FOLDER) as folder, contextlib.ExitStack() as after:
        if who == "single":
            nodes = [Region(folder, who)]
            after.callback(nodes[0].stop)
        else:
            cluster = Cluster(folder, extra="encrypt_entries = false" if who == "clear" else "")
            nodes = cluster.nodes
            after.callback(cluster.stop)
            time.sleep(3)  # Until the first beats of a new region are over.
        yield nodes


def three_nodes():
    """A region of three nodes on this one disk beside a single node, in turn: receipts after two of three copies are synced."""
    idle, peak = [], []
    for name, scenario, flags in [("publish", "publish", ("--rounds", "1", "--seconds", "4")),
                                  ("latency", "latency", ("--rounds", "1", "--seconds", "6"))]:
        legs = {who: [] for who in ("single", "three", "clear")}
        for number in range(5):
            for who in list(legs)[::1 if number % 2 else -1]:
                with nodes_of(who) as nodes:
                    idle += [rss_mib(node) for node in nodes if who == "three"]
                    told = bench(scenario, nodes[0], f"three-nodes-{name}-{who}-{number}", *flags, nodes=nodes)
                    peak += [rss_mib(node, "VmHWM") for node in nodes if who == "three"]
                    legs[who] += told["rounds"]
        compare_three(name, "three_nodes", legs["single"], legs["three"])
        compare_three(name, "three_nodes_entries_in_clear", legs["single"], legs["clear"])
    with nodes_of("three") as nodes:
        for in_flight in ("64", "512"):
            flags = ("--count", "6000", "--in-flight", in_flight)
            _, leg = bench("topics", nodes[0], f"three-nodes-topics-{in_flight}", *flags, nodes=nodes)["legs"]
            note(f"topic_creates_per_raw_sync_with_{in_flight}_in_flight", round(leg["creates_per_raw_sync"], 1))
            note(f"topic_creates_per_s_with_{in_flight}_in_flight", round(leg["count"] / leg["seconds"]))
        peak += [rss_mib(node, "VmHWM") for node in nodes]
    note("three_nodes_idle_rss_mib_max", max(idle))
    note("three_nodes_peak_rss_mib_max", max(peak))


class SlowDisk:
    """Stands before the servers of a cluster: every sync takes so much longer."""

    def __init__(self, delay_us):
        self.hosts = ["127.0.0.1"] * 3
        self.words = ["strace", "-D", "-f", "--seccomp-bpf", "-qq", "-o", "/dev/null", "-e", "trace=fdatasync,fsync",
                      "-e", f"inject=fdatasync,fsync:delay_enter={delay_us}"]

    def command(self, _):
        return self.words


def topics_on_slow_disks():
    """New topics where a sync costs what it costs on other disks: the raw syncs beside it are held back alike. Needs strace."""
    for delay_ms, count in ((1, 3000), (2, 3000), (5, 1500)):
        disk = SlowDisk(1000 * delay_ms)
        with contextlib.ExitStack() as after:
            three = Cluster(os.path.join(FOLDER, f"slow-{delay_ms}"), net=disk)
            after.callback(three.stop)
            flags = ("--count", str(count), "--in-flight", "1024")
            name = f"topics-syncs-of-{delay_ms}-ms"
            _, leg = bench("topics", three.nodes[0], name, *flags, nodes=three.nodes, before=disk.words)["legs"]
            note(f"topic_creates_per_raw_sync_of_{delay_ms}_ms", round(leg["creates_per_raw_sync"], 1))
            note(f"topic_creates_per_s_at_syncs_of_{delay_ms}_ms", round(leg["count"] / leg["seconds"]))


def compare_three(name, said, single, three):
    def ratio(of: Callable[[dict], float]) -> float:
        return middle(of(b) / of(a) for a, b in zip(single, three, strict=True))

    if name == "publish":
        note(f"{said}_publish_mb_per_s", middle(r["mb_per_s"] for r in three))
        note(f"{said}_publish_to_single", ratio(lambda r: r["mb_per_s"]))
        note(f"{said}_cpu_s_per_gb", middle(r["server"]["cpu_s_per_gb"] for r in three))
        note(f"{said}_cpu_per_gb_to_single", ratio(lambda r: r["server"]["cpu_s_per_gb"]))
    else:
        for share in ("p50", "p99"):
            note(f"{said}_latency_ms_{share}", middle(r["latency_from_send"][share] / 1000 for r in three))
            note(f"{said}_latency_{share}_to_single", ratio(lambda r, share=share: r["latency_from_send"][share]))


def official_client():
    """The official Python client, its own batching, receipts awaited."""
    with server("python") as region:
        client = region.client()
        producer = client.create_producer("bench", block_if_queue_full=True, batching_enabled=True,
                                          max_pending_messages=10000)

        def run(count=200_000):
            for _ in range(count):
                producer.send_async(SMALL, lambda result, _: None)
            producer.flush()

        run(20_000)
        note("python_client_mb_per_s", middle(200_000 * len(SMALL) / 1e6 / timed(run) for _ in range(3)))
        client.close()


def topics():
    with server("topics") as region:
        legs = bench("topics", region, "topics", "--count", "1000")["legs"]
        note("topics_1000_one_by_one_s", round(legs[0]["seconds"], 2))
        note("topics_1000_with_64_in_flight_s", round(legs[1]["seconds"], 2))
    with server("many-topics") as region:
        bench("topics", region, "many-topics", "--count", "5000", "--subscription", "s")
        note("topics_10000_subscribed_rss_mib", rss_mib(region))
        rounds = bench("publish", region, "publish-many-topics", "--rounds", "3", "--seconds", "3")["rounds"]
        note("publish_mb_per_s_beside_10000_topics", middle(r["mb_per_s"] for r in rounds))
        note("server_cpu_s_per_gb_beside_10000_topics", middle(r["server"]["cpu_s_per_gb"] for r in rounds))


def recovery():
    region = Region(FOLDER, "recovery")
    region.http("POST", "/admin/v2/namespaces/public/default/retention", FOREVER)
    while log_gib(region) < 1.0:
        bench("publish", region, "recovery-load", "--rounds", "1", "--seconds", "3")
    note("recovery_log_gib", round(log_gib(region), 2))
    times = []
    for _ in range(5):
        region.kill()
        times.append(timed(region.start))
    note("recovery_ready_s", times)
    region.stop()


def log_gib(region):
    folder = os.path.join(region.folder, "log")
    return sum(os.stat(os.path.join(folder, name)).st_blocks * 512 for name in os.listdir(folder)) / 2**30


def geo():
    regions = joined(FOLDER)
    east, west = regions["east"], regions["west"]
    lag = bench("geo", east, "geo-lag", "--to-url", f"pulsar://127.0.0.1:{west.ports['pulsar']}",
                "--topic", "acme/orders/lag", "--seconds", "10")["lag"]
    note("geo_lag_ms", {key: lag[key] / 1000 for key in lag if key.startswith("p")})
    catch_up(east, west)
    for region in regions.values():
        region.stop()


def catch_up(east, west):
    """1 GiB of backlog builds up while the other region is frozen; then live traffic goes on beside it."""
    topic = "persistent://acme/orders/backlog"
    with contextlib.closing(east.client()) as client, contextlib.closing(west.client()) as far:
        far.subscribe(topic, "keep", initial_position=pulsar.InitialPosition.Earliest)
        producer = client.create_producer(topic, block_if_queue_full=True, batching_enabled=True,
                                          max_pending_messages=20000)
        live = client.create_producer("persistent://acme/orders/live")
        producer.send(b"first")

        def backlog() -> int:
            return east.stats(topic)["replication"]["west"]["replicationBacklog"]

        until("the link works", lambda: backlog() == 0)
        west.freeze()
        body = os.urandom(64 << 10)
        for _ in range((1 << 30) // len(body)):
            producer.send_async(body, lambda result, _: None)
        producer.flush()
        stop, waits = threading.Event(), []

        def go_on():
            while not stop.wait(0.01):
                waits.append(timed(lambda: live.send(b"live")))

        thread = threading.Thread(target=go_on)
        thread.start()
        west.process.send_signal(signal.SIGCONT)
        took = timed(lambda: until("the backlog is gone", lambda: backlog() == 0, 300))
        stop.set()
        thread.join()
    note("geo_catch_up_mb_per_s", round((1 << 30) / 1e6 / took, 1))
    note("live_publish_during_catch_up_ms", {"p50": round(1000 * middle(waits), 2), "max": round(1000 * max(waits), 2)})


def cpu_s(region, act):
    """The CPU time of all threads of a server while `act` runs."""
    clock = ~region.process.pid << 3 | 2  # What clock_getcpuclockid(3) returns.
    before = time.clock_gettime(clock)
    act()
    return time.clock_gettime(clock) - before


def register(region, subjects):
    """Registers a new Avro schema under each of these subjects. Each is compatible with the one before."""
    for number, subject in enumerate(subjects):
        schema = {"type": "record", "name": "R", "fields": [{"name": f"f{number}", "type": "int", "default": 0}]}
        region.http("POST", f"/schema-registry/subjects/{subject}-value/versions", {"schema": json.dumps(schema)})


def registry():
    """Registers 100 and 1,000 schemas, each time on a new server. The goal is at most 15 times the CPU time."""
    for shape, pattern in (("subjects", "t{}"), ("versions", "t")):
        costs = {100: [], 1000: []}
        for number in range(3):
            for count, rounds in costs.items():
                with server(f"registry-{shape}-{count}-{number}") as region:
                    register(region, ["warm-up"] * 5)
                    rounds.append(cpu_s(region, lambda: register(region, map(pattern.format, range(count)))))
        for count, rounds in costs.items():
            note(f"registry_{count}_{shape}_cpu_s", middle(rounds))
        note(f"registry_{shape}_cpu_ratio", middle(large / small for small, large in zip(*costs.values(), strict=True)))


def retained():
    """500 wildcard subscriptions that match one retained MQTT message each. Ten times as many messages should cost no more."""
    region = Server(FOLDER, "retained", protocols=("mqtt",))

    def subscribe(device):
        for number in range(500):
            device.subscribe(f"+/device{number}/config", qos=0)
            assert device.take(1)[0].topic.endswith(f"/device{number}/config")

    def is_idle():
        return cpu_s(region, lambda: time.sleep(1)) < 0.05

    with contextlib.ExitStack() as after:
        after.callback(region.stop)
        publisher, costs = after.enter_context(Mqtt(region, "publisher")), []
        for numbers in (range(10_000), range(10_000, 100_000)):
            for number in numbers:
                topic = f"site{number % 10}/device{number}/config"
                if number % 500 < 499:
                    publisher.paho.publish(topic, b"x" * 100, qos=0, retain=True)
                else:
                    publisher.responses.clear()  # Packet identifiers recur.
                    publisher.publish(topic, b"x" * 100, retain=True)
            until("the messages are stored", is_idle, 120)
            assert region.http("GET", "/admin/v2/meridian/mqtt/public/default")["retainedMessages"] == numbers.stop
            rounds = []
            for _ in range(5):
                with Mqtt(region) as device:
                    rounds.append(cpu_s(region, lambda: subscribe(device)))
            costs.append(middle(rounds))
            note(f"mqtt_500_subscriptions_with_{numbers.stop}_retained_cpu_s", costs[-1])
    note("mqtt_retained_cpu_ratio", round(costs[1] / costs[0], 2))


def main():
    now = time.strftime("%Y-%m-%dT%H:%MZ", time.gmtime())
    note("machine", {"cores": os.cpu_count(), "load_before": os.getloadavg(), "at": now})
    chosen = sys.argv[2:] or ["start_and_rest", "rows", "official_client", "topics", "recovery", "geo", "three_nodes"]
    for part in chosen:
        globals()[part]()
    with open(os.path.join(OUT, "summary.json"), "w") as file:
        json.dump(results, file, indent=2)
    work.cleanup()


main()
