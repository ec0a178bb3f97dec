"""Temporary clusters on loopback."""

import json
import os
import socket
import subprocess
import tempfile
import time
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from pathlib import Path

from ..driver import Driver
from ..failure import Failure
from .trials import call

HOST = "127.0.0.1"
WAIT_SECONDS = 180
KAFKA_CLUSTER_ID = "bWVyaWRpYW4tY29tcGFyZQ"


def free_ports(count: int) -> list[int]:
    with ExitStack() as stack:
        return [stack.enter_context(socket.create_server((HOST, 0))).getsockname()[1] for _ in range(count)]


def is_listening(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex((HOST, port)) == 0


class Cluster:
    """Closing `stack` kills the nodes and deletes their data."""

    def __init__(self, stack: ExitStack, parent: Path, nodes: int, runner: Driver) -> None:
        self._stack, self._runner = stack, runner
        self._directory = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="data-", dir=parent.resolve())))
        self._processes: dict[Path, subprocess.Popen[bytes]] = {}
        ports = free_ports(2 * nodes)
        self._ports, self._peer_ports = ports[:nodes], ports[nodes:]
        self.address = ",".join(f"{HOST}:{port}" for port in self._ports)

    @property
    def pids(self) -> list[int]:
        return [process.pid for process in self._processes.values()]

    def start_meridian(self, binary: Path, flags: Sequence[str]) -> None:
        identity, seeds = self._directory / "identity", [f"{HOST}:{port}" for port in self._peer_ports]
        subprocess.run([binary, "identity", "create", "--region=standalone", "--out", identity], check=True, capture_output=True)
        for node, port in enumerate(self._ports):
            text = f'[server]\nbind = "{HOST}"\nkafka_port = {port}\npulsar_port = 0\nhttp_port = 0\nquic_port = 0\n'
            if len(seeds) > 1:
                text += f"[node]\nfounders = {json.dumps(seeds)}\npeer_port = {self._peer_ports[node]}\nidentity = '{identity}'\n"
            config = self._directory / f"{node}.toml"
            config.write_text(text)
            self._launch(binary, "server", "--config", config, "--data", self._directory / str(node), *flags)
        self._await_brokers()

    def start_kafka(self, java: Sequence[str]) -> None:
        for node, port in enumerate(self._ports):
            settings = {
                "node.id": node,
                "process.roles": "broker,controller",
                "listeners": f"PLAINTEXT://{HOST}:{port},CONTROLLER://{HOST}:{self._peer_ports[node]}",
                "controller.listener.names": "CONTROLLER",
                "controller.quorum.voters": ",".join(f"{voter}@{HOST}:{peer}" for voter, peer in enumerate(self._peer_ports)),
                "log.dirs": self._directory / str(node),
                "offsets.topic.replication.factor": len(self._ports),
                # These shorten only the pauses between the timed parts.
                "group.initial.rebalance.delay.ms": 0,
                "log.segment.delete.delay.ms": 100,
                "log.initial.task.delay.ms": 100,
            }
            config = self._directory / f"{node}.properties"
            config.write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
            call(self._runner, "storage", "format", "--cluster-id", KAFKA_CLUSTER_ID, "--config", config)
            self._launch(*java, "kafka.Kafka", config)
        self._await_brokers()

    def await_kafka_replicas(self, topic: str, count: int) -> None:
        """Kafka creates and deletes a topic's directories after it has responded."""
        self._wait(f"{count} replicas of {topic}", lambda: len(list(self._directory.glob(f"*/{topic}-*"))) == count)

    def _launch(self, *command: str | Path) -> None:
        log = self._directory / f"{len(self._processes)}.log"
        environment = {name: value for name, value in os.environ.items() if not name.startswith("MERIDIAN_")}
        with log.open("wb") as output:
            process = self._stack.enter_context(subprocess.Popen(command, stdout=output, stderr=output, env=environment))
        self._stack.callback(process.kill)
        self._processes[log] = process

    def _await_brokers(self) -> None:
        self._wait("the listeners", lambda: all(map(is_listening, self._ports)))
        self._wait("all brokers", lambda: int(call(self._runner, "brokers", self.address)) == len(self._ports))

    def _wait(self, what: str, condition: Callable[[], bool]) -> None:
        deadline = time.monotonic() + WAIT_SECONDS
        while not condition():
            for log, process in self._processes.items():
                if process.poll() is not None or time.monotonic() > deadline:
                    raise Failure(f"a server exited or timed out while waiting for {what}:\n{log.read_text()[-2000:]}")
            time.sleep(0.1)
