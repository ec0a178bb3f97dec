"""A stream of numbered messages for the function `count`, and the check that each was processed once and in order."""

import threading
from collections import Counter
from typing import Any

import pulsar
from fixture import Functions, eventually, receive

KEYS = [f"key-{index}" for index in range(12)]


class Stream:
    """Publishes the numbers 1, 2, 3 and so on under every key, until `stop`. The namespace needs deduplication."""

    def __init__(self, f: Functions, name: str) -> None:
        self.name, self.rounds, self.stopping = name, 0, threading.Event()
        self.results: list[Any] = []
        options = {"send_timeout_millis": 0, "batching_enabled": True, "block_if_queue_full": True}
        self.producer = f.client.create_producer(f.topic(f"{name}-in"), **options)
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()

    def run(self) -> None:
        while not self.stopping.wait(0.08):
            self.rounds += 1
            for key in KEYS:
                self.producer.send_async(b"%d" % self.rounds, lambda result, _: self.results.append(result), partition_key=key)

    def stop(self) -> int:
        self.stopping.set()
        self.thread.join()
        eventually(lambda: Counter(self.results), {pulsar.Result.Ok: self.rounds * len(KEYS)}, 120)
        self.producer.close()
        return len(self.results)

    def await_progress(self, f: Functions) -> None:
        before = eventually(lambda: f.state(self.name, "total"), lambda total: isinstance(total, int))
        eventually(lambda: f.state(self.name, "total"), lambda total: isinstance(total, int) and total > before)

    def check(self, f: Functions) -> None:
        total = self.stop()
        eventually(lambda: f.state(self.name, "total"), total)
        seen: Counter[str] = Counter()
        consumer = f.subscribe(f"{self.name}-out")
        for message in receive(consumer, total):
            seen[message.partition_key()] += 1
            number = seen[message.partition_key()]
            assert message.data().decode() == f"{number} {number} {number - 1}", (message.partition_key(), number, message.data())
        consumer.close()
        assert {key: f.state(self.name, key) for key in KEYS} == seen == dict.fromkeys(KEYS, self.rounds)
