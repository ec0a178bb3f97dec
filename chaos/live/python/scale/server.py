"""A fresh server whose CPU time, peak memory and slow steps are recorded across restarts."""

import json
import re
import time
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from pipeline import MessageId, Pipeline
from region import Region


@dataclass
class Usage:
    cpu_seconds: float = 0.0
    peak_mib: float = 0.0
    longest_step_ms: float = 0.0
    slow_steps: int = 0
    # The log's slow steps, each with the phase of the workload that it occurred in.
    slow_lines: list[str] = field(default_factory=list)


def admin_path(topic: str) -> str:
    return topic.replace("://", "/")


class Server:
    def __init__(self, directory: str) -> None:
        self.directory = directory
        self.region = Region(directory, "east", "--region-number", "1")
        self.usage = Usage(cpu_seconds=-self.cpu_seconds())
        self.phase, self.log_offset = "setup", 0
        self.connections: list[Pipeline] = []
        self.peers: list[Any] = []

    def cpu_seconds(self) -> float:
        """Of all threads. The clock id is what clock_getcpuclockid(3) returns on Linux."""
        return time.clock_gettime(~self.region.process.pid << 3 | 2)

    def connect(self) -> Pipeline:
        self.connections.append(Pipeline(self.region.ports["pulsar"]))
        return self.connections[-1]

    def admin(self, method: str, path: str, body: object = None) -> Any:
        return self.region.http(method, f"/admin/v2/{path}", body)

    def create_tenant(self, name: str, **quotas: object) -> None:
        """With the namespace `name/app`."""
        self.admin("PUT", f"tenants/{name}", {"allowedClusters": ["east"], **quotas})
        self.admin("PUT", f"namespaces/{name}/app")

    def join_second_region(self, tenant: str) -> Any:
        """Starts a region, which is not measured, and replicates the new namespace `tenant/app` to it."""
        west = Region(self.directory, "west", "--region-number", "2")
        self.peers.append(west)
        for region, other in ((self.region, west), (west, self.region)):
            path = f"/admin/v2/clusters/{other.name}"
            region.http("PUT", path, other.http("GET", path))
            region.http("PUT", f"/admin/v2/tenants/{tenant}", {"allowedClusters": ["east", "west"]})
        self.admin("PUT", f"namespaces/{tenant}/app", {"replication_clusters": ["east", "west"]})
        return west

    def message_ids(self, topic: str) -> list[MessageId]:
        stats = self.admin("GET", f"{admin_path(topic)}/internalStats")
        return [(ledger["ledgerId"], entry) for ledger in stats["ledgers"] for entry in range(ledger["entries"])]

    def begin(self, phase: str) -> None:
        """Attributes the slow steps that are logged from now on to `phase`."""
        log = self.region.logged()
        for line in log[self.log_offset :].splitlines():
            if "slow step on the node thread" in line:
                record = json.loads(line)
                fields = record.get("fields", record)
                self.usage.slow_lines.append(f"{self.phase}: {fields['cpu_ms']} ms ({fields['kind']})")
        self.phase, self.log_offset = phase, len(log)

    def record(self) -> None:
        """Adds the figures of the running process. The scrape is part of every workload, as it is in production."""
        self.begin("scrape")
        page = self.region.http("GET", "/metrics")
        status = Path(f"/proc/{self.region.process.pid}/status").read_text()
        usage = self.usage
        usage.cpu_seconds += self.cpu_seconds()
        usage.peak_mib = max(usage.peak_mib, number_after("VmHWM:", status) / 1024)
        usage.longest_step_ms = max(usage.longest_step_ms, 1000 * number_after("meridian_longest_step_seconds", page))
        usage.slow_steps += int(number_after("meridian_slow_steps_total", page))
        self.begin("shutdown")

    def restart(self) -> None:
        self.record()
        self.region.stop()
        self.begin("restart")
        self.region.start()

    def close(self) -> None:
        for region in (self.region, *self.peers):
            region.kill()
        for connection in self.connections:
            connection.close()


def number_after(name: str, text: str) -> float:
    found = re.search(rf"^{name}(?:{{.*}})?\s+(\S+)", text, re.MULTILINE)
    if found is None:
        raise LookupError(f"the server does not report {name}")
    return float(found[1])
