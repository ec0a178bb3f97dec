"""The rows, as commands to two drivers of one client against one server."""

import time
import uuid
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass

from . import cpu
from .driver import Driver
from .failure import Failure
from .plan import PACE, Client, Server
from .record import Leg


def checked(command: str, answer: Sequence[str]) -> list[int]:
    """The latencies in the answer to a `write` or `read`, once it accounts for every message."""
    count, pace = map(int, command.split()[1:])
    done, *latencies = map(int, answer)
    if done != count or len(latencies) != (count if pace else 0):
        raise Failure(f"`{command}` accounts for {done} messages and {len(latencies)} latencies")
    return latencies


@dataclass(frozen=True)
class Turn:
    """One client against one server in one round. A leg begins when the processes in `resting` are idle."""

    round: int
    client: Client
    server: Server
    first: Driver
    second: Driver
    scale: float
    resting: Sequence[int]

    def run(self, rows: Sequence[str]) -> Iterator[Leg]:
        if "publish" in rows or "read" in rows:
            with self._topic("publish") as topic:
                published = self._publish("publish", topic, "batched")
                if "publish" in rows:
                    yield published
                if "read" in rows:
                    yield self._read(topic, published.messages)
        if "publish-two" in rows:
            yield self._publish_two()
        if "tail" in rows:
            yield self._follow("tail", "batched", 0)
        if "unbatched" in rows:
            with self._topic("unbatched") as topic:
                yield self._publish("unbatched", topic, "single")
        if "latency" in rows:
            yield self._follow("latency", "prompt", PACE)

    def drill(self) -> None:
        """Unbatched messages on every path. A JVM compiles what has run thousands of times, and batches make few entries."""
        with self._topic("drill") as topic:
            self._read(topic, self._publish("drill", topic, "single").messages)
        self._follow("drill", "single", 0)

    def _publish(self, row: str, topic: str, batching: str) -> Leg:
        count = self.client.count(row, self.scale)
        self.first.ask(f"writer {topic} {batching}")
        return self._measure(row, count, [(self.first, f"write {count} 0")])

    def _read(self, topic: str, count: int) -> Leg:
        # A consumer fetches ahead as soon as it is open, so opening it is on the clock.
        return self._measure("read", count, [(self.second, f"reader {topic}"), (self.second, f"read {count} 0")])

    def _publish_two(self) -> Leg:
        count = self.client.count("publish-two", self.scale)
        with self._topic("one-of-two") as one, self._topic("one-of-two") as other:
            self.first.ask(f"writer {one} batched")
            self.second.ask(f"writer {other} batched")
            half = f"write {count // 2} 0"
            return self._measure("publish-two", count, [(self.first, half), (self.second, half)])

    def _follow(self, row: str, batching: str, pace: int) -> Leg:
        count = self.client.count(row, self.scale)
        with self._topic(row) as topic:
            self.second.ask(f"reader {topic}")
            self.first.ask(f"writer {topic} {batching}")
            return self._measure(row, count, [(self.first, f"write {count} {pace}"), (self.second, f"read {count} {pace}")])

    @contextmanager
    def _topic(self, use: str) -> Iterator[str]:
        """`URL TOPIC` of a new topic. After a failure it stays: the server may answer nothing."""
        topic = f"{self.server.url} peers-{use}-{uuid.uuid4().hex[:12]}"
        self.first.ask(f"create {topic}")
        yield topic
        self.first.ask("close")
        self.second.ask("close")
        self.first.ask(f"drop {topic}")

    def _measure(self, row: str, count: int, commands: Sequence[tuple[Driver, str]]) -> Leg:
        if self.resting:
            cpu.await_rest(self.resting)
        pids = {driver.pid for driver, _ in commands}
        both = [*pids, *self.server.pids]
        compilers = cpu.of_threads(both, cpu.COMPILER)
        threads, machine = cpu.of_threads(pids), cpu.of_machine()
        client, server = cpu.of_processes(pids), cpu.of_processes(self.server.pids)
        began = time.monotonic()
        for driver, command in commands:
            driver.tell(command)
        answers = [(command.split()[0], command, driver.answer()) for driver, command in commands]
        latencies = {verb: checked(command, answer) for verb, command, answer in answers if verb != "reader"}
        return Leg(
            round=self.round,
            row=row,
            client=self.client.name,
            server=self.server.name,
            messages=count,
            seconds=max(driver.answered_at for driver, _ in commands) - began,
            client_cpu=cpu.of_processes(pids) - client,
            server_cpu=cpu.of_processes(self.server.pids) - server if self.server.pids else None,
            machine_cpu=cpu.of_machine() - machine,
            busiest_client_thread_cpu=max(cpu.since(threads, cpu.of_threads(pids)), default=0),
            compiler_cpu=sum(cpu.since(compilers, cpu.of_threads(both, cpu.COMPILER))),
            receipt_us=latencies.get("write", []),
            delivery_us=latencies.get("read", []),
        )
