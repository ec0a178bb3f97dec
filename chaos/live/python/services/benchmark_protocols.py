"""Measures MQTT and AMQP beside mosquitto and RabbitMQ, and prints JSON lines. It is not a scenario; use a release build.

confirms  Persistent AMQP 0-9-1 messages of 16 bytes and 1 KiB, from 4 publishers with 256 unconfirmed each, to one consumer.
          The goal is twice the rate of a RabbitMQ quorum queue.
qos1      MQTT 5 messages of 64 bytes, from 100 publishers with 1 and with 20 in flight, to one persistent session.
          The goal is the rate of mosquitto.
idle      Resident memory with 50,000 subscribed MQTT connections, on three nodes if open files are short. The goal is 500 MiB.
matching  qos1 to 100 subscribers with 1,000 or 100,000 filters. The goal is at most twice the CPU time per message.
shards    Two MQTT shards beside one, under SHARD_LOADS. The goal is 1.6 times the rate. If `server_cores` and `client_cores` of
          one shard already fill the machine, the ratio shows only the overhead of shards.

Each server is one node with default settings, except that mosquitto's queues are unlimited. Meridian and RabbitMQ acknowledge
after an fsync, and mosquitto from memory. All get the same load generator, which encodes packets itself. The sides alternate,
figures are medians, and ratios are computed per round. A lost, repeated or reordered message fails the run.
"""

import argparse
import json
import os
import resource
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from statistics import median
from typing import Any
from unittest.mock import patch

from benchmark_servers import Process, Servers

ROWS = ["confirms", "qos1", "idle", "matching", "shards"]
SUBSCRIPTIONS = (1000, 100_000)
SHARD_LOADS: dict[str, dict[str, object]] = {
    "fanout_qos1": {"mode": "fanout", "subscribers": 400, "size": 16, "qos": 1},
    "fanout_qos0": {"mode": "fanout", "subscribers": 400, "size": 16, "qos": 0},
    "one_to_one": {"in_flight": 20, "subscribers": 100, "subscriptions": 1000},
    "shared_group": {"in_flight": 20, "subscribers": 20, "shared": True},
}
# Open files that a server needs besides its clients.
FILES_RESERVED = 1000
CONNECTIONS_PER_GENERATOR = 5000

Rounds = list[dict[str, float]]


class Load:
    """A connected load generator. `options` are the flags of clients/go/services."""

    def __init__(self, servers: Servers, server: Process, **options: object) -> None:
        flags = [f"-{name.replace('_', '-')}={value}" for name, value in options.items()]
        command = [str(servers.out / "load"), f"-port={server.port}", *flags]
        env = os.environ | {"GOMAXPROCS": str(max(1, len(os.sched_getaffinity(0)) // 2))}
        self.server = server
        self.child = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, env=env)
        servers.stack.enter_context(self.child)
        servers.stack.callback(self.child.kill)
        self.read_line()

    def read_line(self) -> str:
        assert self.child.stdout
        line: str = self.child.stdout.readline()
        assert line, f"the load generator failed: {self.child.args!r}"
        return line

    def run(self) -> Any:
        print(file=self.child.stdin, flush=True)
        return json.loads(self.read_line())

    def measure(self) -> dict[str, float]:
        processes = {"server_cpu_us": self.server, "client_cpu_us": Process(self.child.pid)}
        before = {name: process.cpu_seconds() for name, process in processes.items()}
        result = self.run()
        cpu = {name: 1e6 * (process.cpu_seconds() - before[name]) / result["count"] for name, process in processes.items()}
        rate = result["count"] / result["seconds"]
        return {"per_second": rate, **cpu, **{name.replace("cpu_us", "cores"): each * rate / 1e6 for name, each in cpu.items()}}


def summary(rounds: Rounds) -> dict[str, object]:
    medians = {figure: round(median(one[figure] for one in rounds), 2) for figure in rounds[0]}
    return {**medians, "rounds_per_second": [round(one["per_second"]) for one in rounds]}


def report(name: str, value: object) -> None:
    print(json.dumps({name: value}), flush=True)


class Benchmark:
    def __init__(self, options: argparse.Namespace) -> None:
        self.options = options

    @contextmanager
    def servers(self) -> Iterator[Servers]:
        with ExitStack() as stack:
            yield Servers(self.options.out.resolve(), self.options.peers.resolve(), stack)

    def load(self, servers: Servers, server: Process, **options: object) -> Load:
        return Load(servers, server, seconds=self.options.seconds, **options)

    def other(self, servers: Servers, protocol: str) -> dict[str, Process]:
        if not self.options.other:
            return {}
        with patch("region.BINARY", str(self.options.other)):
            return {"other": servers.meridian(protocol)[0]}

    def compare(self, row: str, figure: str, loads: dict[str, Load]) -> None:
        """Runs the loads in ABBA order after a warm-up. The ratio is that of the first to the second."""
        rounds: dict[str, Rounds] = {name: [] for name in loads}
        for load in loads.values():
            load.run()
        for number in range(self.options.rounds):
            for name in reversed(loads) if number % 2 else loads:
                rounds[name].append(loads[name].measure())
        ratio = median(first[figure] / second[figure] for first, second, *_ in zip(*rounds.values(), strict=True))
        report(row, {f"{figure}_ratio": round(ratio, 2), **{name: summary(own) for name, own in rounds.items()}})

    def confirms(self) -> None:
        with self.servers() as servers:
            both = {"meridian": servers.meridian("amqp")[0], "rabbitmq": servers.rabbitmq(), **self.other(servers, "amqp")}
            for size in (16, 1024):
                loads = {name: self.load(servers, both[name], mode="amqp", size=size, clients=4, in_flight=256) for name in both}
                self.compare(f"confirms_{size}_bytes", "per_second", loads)

    def qos1(self) -> None:
        for in_flight in (1, 20):
            with self.servers() as servers:
                both = {"meridian": servers.meridian("mqtt")[0], "mosquitto": servers.mosquitto(), **self.other(servers, "mqtt")}
                loads = {name: self.load(servers, both[name], clients=100, in_flight=in_flight) for name in both}
                self.compare(f"qos1_{in_flight}_in_flight", "per_second", loads)

    def matching(self) -> None:
        for name in ("meridian", "mosquitto"):
            with self.servers() as servers:
                loads = {}
                for count in reversed(SUBSCRIPTIONS):
                    server = servers.meridian("mqtt")[0] if name == "meridian" else servers.mosquitto()
                    loads[str(count)] = self.load(servers, server, in_flight=20, subscribers=100, subscriptions=count)
                self.compare(f"matching_{name}", "server_cpu_us", loads)

    def shards(self) -> None:
        for row, options in SHARD_LOADS.items():
            with self.servers() as servers:
                both = {"two_shards": servers.meridian("mqtt", mqtt_shards=2)[0], "one_shard": servers.meridian("mqtt")[0]}
                self.compare(f"shards_{row}", "per_second", {name: self.load(servers, both[name], **options) for name in both})

    def idle(self) -> None:
        wanted, capacity = self.options.connections, resource.getrlimit(resource.RLIMIT_NOFILE)[1] - FILES_RESERVED
        with self.servers() as servers:
            report("idle_meridian", self.hold(servers, servers.meridian("mqtt"), min(wanted, capacity)))
        with self.servers() as servers:
            report("idle_mosquitto", self.hold(servers, [servers.mosquitto()], min(wanted, capacity)))
        if wanted > capacity:
            with self.servers() as servers:
                report("idle_meridian_three_nodes", self.hold(servers, servers.meridian("mqtt", 3), min(wanted, 3 * capacity)))

    def hold(self, servers: Servers, nodes: list[Process], count: int) -> dict[str, object]:
        before = sum(node.resident_mib() for node in nodes)
        generators = len(nodes) * (1 + (count - 1) // (len(nodes) * CONNECTIONS_PER_GENERATOR))
        loads = []
        for index in range(generators):
            # One source address has too few ports.
            node, clients = nodes[index % len(nodes)], len(range(index, count, generators))
            loads.append(self.load(servers, node, mode="idle", clients=clients, source=f"127.0.0.{index + 1}"))
        time.sleep(self.options.seconds)
        assert sum(load.run()["count"] for load in loads) == count
        after = [round(node.resident_mib(), 1) for node in nodes]
        each = round((sum(after) - before) * 2**20 / count)
        return {"connections": count, "mib": round(sum(after), 1), "mib_by_node": after, "bytes_per_connection": each}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("out", type=Path, help="directory for data and logs, on the disk to measure")
    parser.add_argument("peers", type=Path, help="conda environment with mosquitto and rabbitmq-server")
    parser.add_argument("--rows", nargs="+", choices=ROWS, default=ROWS)
    parser.add_argument("--rounds", type=int, default=7, help="after one warm-up (default: 7)")
    parser.add_argument("--seconds", type=float, default=2, help="of each round (default: 2)")
    parser.add_argument("--connections", type=int, default=50_000, help="of the row idle (default: 50000)")
    parser.add_argument("--other", type=Path, help="a second build of Meridian, for the rows confirms and qos1")
    options = parser.parse_args()
    # Exit through the clean-up, which stops the servers.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    _, files_max = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    report("machine", {"cores": len(os.sched_getaffinity(0)), "load": round(os.getloadavg()[0], 2), "open_files": files_max})
    options.out.mkdir(parents=True, exist_ok=True)
    sources = Path(__file__).resolve().parents[2] / "clients/go/services"
    subprocess.run(["go", "build", "-buildvcs=false", "-o", options.out.resolve() / "load"], cwd=sources, check=True)
    for row in options.rows:
        getattr(Benchmark(options), row)()


if __name__ == "__main__":
    main()
