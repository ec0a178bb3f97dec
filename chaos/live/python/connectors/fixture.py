"""A client of the sources and sinks API, and what the scenarios of connectors share."""

import os
import signal
from contextlib import suppress
from pathlib import Path
from typing import Any

from functions.fixture import FOLDER, Functions, Worker, eventually, receive, run_checks, texts
from region import run

__all__ = ["FOLDER", "Connectors", "Worker", "eventually", "grants", "kill_worker", "receive", "run_checks", "texts"]


def grants(*directories: Path | str) -> list[str]:
    """The flags of a server with a worker, whose tenants `public` and `acme` may use loopback and these directories."""
    flags = [f"--secrets-dir={FOLDER / 'secrets'}"]
    for tenant in ("public", "acme"):
        flags += [f"--allow-net={tenant}={host}:*" for host in ("127.0.0.1", "localhost")]
        flags += [f"--allow-dir={tenant}={directory}" for directory in directories]
    return ["--worker", *(f"--worker-arg={flag}" for flag in flags)]


def kill_worker(node: Any) -> None:
    """Kills the worker of a server, which starts another."""

    def find() -> int | None:
        with suppress(OSError):
            for children in Path(f"/proc/{node.process.pid}/task").glob("*/children"):
                for pid in children.read_text().split():
                    if b"--supervised" in Path(f"/proc/{pid}/cmdline").read_bytes():
                        return int(pid)
        return None

    os.kill(eventually(find, bool), signal.SIGKILL)


class Connectors(Functions):
    """The sources or the sinks of one namespace. Source NAME writes NAME-out, and sink NAME reads NAME-in."""

    def __init__(self, node: Any, kind: str, namespace: str = "public/default", **options: Any) -> None:
        super().__init__(node, namespace, **options)
        self.kind = kind

    def ask(self, method: str, path: str, **form: Any) -> tuple[int, Any]:
        return super().ask(method, path if path.startswith("/") else f"/admin/v3/{self.kind}s/{self.namespace}/{path}", **form)

    def submit(self, name: str, code: Path | str, query: str = "", **settings: Any) -> tuple[int, Any]:
        """`code` is the type of the connector."""
        topics: dict[str, dict[str, Any]] = {
            "source": {"topicName": self.topic(f"{name}-out")},
            "sink": {"inputs": [self.topic(f"{name}-in")], "sourceSubscriptionPosition": "Earliest"},
        }
        config = {"archive": f"builtin://{code}"} | topics[self.kind] | settings
        return self.ask("POST", name + query, **{f"{self.kind}Config": config})

    def update(self, name: str, **settings: Any) -> None:
        self.call("PUT", name, **{f"{self.kind}Config": settings})

    def status(self, name: str) -> Any:
        """Of the first instance."""
        return eventually(lambda: self.ask("GET", f"{name}/0/status"), lambda got: got[0] == 200)[1]

    def dead_letters(self, name: str, count: int) -> list[Any]:
        """The first messages of the dead-letter topic. Their cause is the property CONNECTOR_ERROR."""
        consumer = self.subscribe(f"{name}-DLQ")
        messages = receive(consumer, count)
        consumer.close()
        return messages

    def retain(self) -> None:
        """Makes the namespace keep all messages."""
        forever = {"retentionTimeInMinutes": -1, "retentionSizeInMB": -1}
        self.node.http("POST", f"/admin/v2/namespaces/{self.namespace}/retention", forever)

    def geo(self, *words: str) -> None:
        """Runs `meridian geo` for the namespace in this region."""
        result = run("geo", *words, "--namespace", self.namespace, "--admin-url", f"http://127.0.0.1:{self.node.ports['http']}")
        assert result[0] == 0, (words, result)

    def throttle_replication(self, topic: str) -> None:
        rate = {"dispatchThrottlingRateInMsg": 1, "dispatchThrottlingRateInByte": -1, "ratePeriodInSecond": 3600}
        self.admin("POST", f"{topic}/replicatorDispatchRate", rate)

    def stall_replication(self, topic: str) -> None:
        """Creates a topic whose replication rate is used up by empty messages."""
        self.admin("PUT", topic)
        self.throttle_replication(topic)

        def backlog() -> int:
            self.send(topic, [""])
            return sum(link["replicationBacklog"] for link in self.admin("GET", f"{topic}/stats")["replication"].values())

        eventually(backlog, lambda count: count > 3)
