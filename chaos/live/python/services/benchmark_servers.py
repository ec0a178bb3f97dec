"""The servers that benchmark_protocols.py compares, each on free loopback ports and in a temporary directory."""

import os
import signal
import socket
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryDirectory

from mqtt.shards import set_shards
from region import free_ports, until
from services.fixtures import Server, ThreeNodes


@dataclass
class Process:
    """Its figures include its live descendants."""

    pid: int
    port: int = 0

    def stats(self) -> Iterator[list[str]]:
        """The fields of /proc/PID/stat after the name."""
        with suppress(FileNotFoundError, ProcessLookupError):
            yield Path(f"/proc/{self.pid}/stat").read_text().rsplit(")", 1)[1].split()
        for child in subprocess.run(["pgrep", "-P", str(self.pid)], capture_output=True, check=False).stdout.split():
            yield from Process(int(child)).stats()

    def cpu_seconds(self) -> float:
        return sum(int(fields[11]) + int(fields[12]) for fields in self.stats()) / os.sysconf("SC_CLK_TCK")

    def resident_mib(self) -> float:
        return sum(int(fields[21]) for fields in self.stats()) * os.sysconf("SC_PAGESIZE") / (1 << 20)


@contextmanager
def listening(command: list[str], port: int, log: Path, env: dict[str, str]) -> Iterator[Process]:
    with log.open("ab") as output:
        child = subprocess.Popen(command, env=env, stdin=subprocess.DEVNULL, stdout=output, stderr=output, start_new_session=True)

    def accepts() -> bool:
        assert child.poll() is None, f"{command[0]} has exited; see {log}"
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", port)) == 0

    try:
        until(f"{command[0]} listens; see {log}", accepts, 120)
        yield Process(child.pid, port)
    finally:
        with suppress(ProcessLookupError):
            os.killpg(child.pid, signal.SIGKILL)
        child.wait()


class Servers:
    """Starts servers, which `stack` kills and deletes. Their logs stay in `out`."""

    def __init__(self, out: Path, peers: Path, stack: ExitStack) -> None:
        self.out, self.stack = out, stack
        paths = [str(peers / path) for path in ("lib/rabbitmq/sbin", "sbin", "bin")]
        self.env = {"PATH": os.pathsep.join([*paths, os.environ["PATH"]]), "LANG": "C.UTF-8"}

    def directory(self) -> Path:
        return Path(self.stack.enter_context(TemporaryDirectory(dir=self.out, ignore_cleanup_errors=True)))

    def start(self, command: list[str], port: int, env: dict[str, str]) -> Process:
        return self.stack.enter_context(listening(command, port, self.out / f"{command[0]}.log", self.env | env))

    def meridian(self, protocol: str, count: int = 1, mqtt_shards: int = 1) -> list[Process]:
        nodes = [Server(self.directory())] if count == 1 else ThreeNodes(self.directory(), count=count).nodes
        for node in nodes:
            self.stack.callback(node.kill)
            os.rename(node.log.name, self.out / f"meridian-{node.process.pid}.log")
        if mqtt_shards > 1:
            set_shards(nodes[0], mqtt_shards)
        return [Process(node.process.pid, node.ports[protocol]) for node in nodes]

    def mosquitto(self) -> Process:
        (port,), config = free_ports(1), self.directory() / "mosquitto.conf"
        settings = ["allow_anonymous true", "max_queued_messages 0", "connection_messages false"]
        config.write_text("\n".join([f"listener {port} 127.0.0.1", *settings, ""]))
        return self.start(["mosquitto", "-c", str(config)], port, {})

    def rabbitmq(self) -> Process:
        (port, epmd, distribution), home = free_ports(3), self.directory()
        (home / "rabbitmq.conf").write_text(f"listeners.tcp.1 = 127.0.0.1:{port}\ndistribution.listener.interface = 127.0.0.1\n")
        (home / "plugins").write_text("[].\n")
        env = {
            "HOME": str(home),
            "ERL_EPMD_ADDRESS": "127.0.0.1",
            "ERL_EPMD_PORT": str(epmd),
            "RABBITMQ_NODENAME": "benchmark@localhost",
            "RABBITMQ_DIST_PORT": str(distribution),
            "RABBITMQ_CONFIG_FILE": str(home / "rabbitmq.conf"),
            "RABBITMQ_ENABLED_PLUGINS_FILE": str(home / "plugins"),
            "RABBITMQ_MNESIA_BASE": str(home / "data"),
            "RABBITMQ_LOG_BASE": str(self.out),
        }
        # RabbitMQ would start one that outlives it.
        self.start(["epmd"], epmd, env)
        return self.start(["rabbitmq-server"], port, env)
