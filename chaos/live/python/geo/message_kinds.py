"""The drill's delayed messages, compacted values and transactions. kinds.py describes the methods of a kind."""

import time
from contextlib import closing
from typing import Any

import pulsar
from compaction.compacted_topic import CompactedTopic
from functions.fixture import eventually
from geo.kinds import NAMESPACE, TIMEOUT, TOPICS, publish, read_all
from transactions.shell import Shell

HOUR_MS = 3_600_000


def now_ms() -> int:
    return int(time.time() * 1000)


class DelayedMessages:
    """Of three messages, one is cancelled, one is rescheduled, and one waits unchanged until the end of the drill."""

    TOPIC, ROUTE = f"persistent://{NAMESPACE}/reminders", f"{TOPICS}/reminders/delayedMessages"

    def __init__(self) -> None:
        self.due: list[int] = []

    def subscribe(self, client: Any) -> Any:
        return client.subscribe(self.TOPIC, "app", pulsar.ConsumerType.Shared)

    def listed(self, site: Any, field: str) -> list[Any]:
        return [message[field] for message in site.http("GET", self.ROUTE)["messages"]]

    def change(self, site: Any, turn: int) -> None:
        due = now_ms() + 2 * HOUR_MS
        with closing(site.node.client()) as client:
            self.subscribe(client)
            producer = client.create_producer(self.TOPIC)
            for index, name in enumerate(("unchanged", "cancelled", "rescheduled")):
                producer.send(f"{name}-{turn}".encode(), deliver_at=due + index)
        eventually(lambda: self.listed(site, "deliverAt"), [*self.due, due, due + 1, due + 2])
        cancelled, rescheduled = self.listed(site, "messageId")[-2:]
        site.http("DELETE", f"{self.ROUTE}/{cancelled}")
        site.http("PUT", f"{self.ROUTE}/{rescheduled}", {"deliverAt": due - HOUR_MS})
        self.due = [due - HOUR_MS, *self.due, due]

    def before_failover(self, standby: Any, _turn: int, _is_primary_running: bool) -> None:
        eventually(lambda: self.listed(standby, "deliverAt"), self.due)

    def verify(self, site: Any, turn: int) -> None:
        assert (got := self.listed(site, "deliverAt")) == self.due, (got, self.due)
        with closing(site.node.client()) as client:
            consumer, due = self.subscribe(client), now_ms() + 200
            site.http("PUT", f"{self.ROUTE}/{self.listed(site, 'messageId')[0]}", {"deliverAt": due})
            message = consumer.receive(TIMEOUT * 1000)
            assert message.data().decode() == f"rescheduled-{turn}", message.data()
            assert now_ms() >= due, f"{due - now_ms()} ms early"
            consumer.acknowledge(message)
            consumer.close()
        del self.due[0]
        eventually(lambda: site.http("GET", f"{TOPICS}/reminders/stats")["subscriptions"]["app"]["msgBacklog"], len(self.due))


class CompactedValues:
    """A key is overwritten, one is added and one is deleted."""

    def __init__(self) -> None:
        self.topic = CompactedTopic(f"{NAMESPACE}/prices")

    def change(self, site: Any, turn: int) -> None:
        pairs = [("changing", "stale"), ("changing", f"v{turn}"), (f"kept-{turn}", "kept"), (f"deleted-{turn}", "doomed")]
        with closing(site.node.client()) as client:
            self.topic.write(client, [*pairs, (f"deleted-{turn - 1}", "")])
        self.topic.compact_after_current_run(site)

    def verify(self, site: Any, _turn: int) -> None:
        self.topic.assert_lookups(site, self.topic.expected)
        with closing(site.node.client()) as client:
            self.topic.assert_current(client)
            eventually(lambda: sorted(self.topic.read(client)), sorted(self.topic.live().items()), TIMEOUT)


class Transactions:
    """The Java client copies inputs to two topics. One transaction commits; the next primary repeats the one that aborted."""

    OUTPUTS = ("debits", "credits")

    def __init__(self) -> None:
        self.shell = Shell("TransactionShell")
        self.committed: list[str] = []

    def copy(self, expected: str, end: str) -> None:
        txn = self.shell.ok("app", "begin", 600)
        assert (got := self.shell.ok("app", "ack", txn, f"persistent://{NAMESPACE}/transfers", "app")) == expected, got
        for topic in self.OUTPUTS:
            self.shell.ok("app", "send", txn, f"persistent://{NAMESPACE}/{topic}", "k", expected)
        self.shell.ok("app", end, txn)
        if end == "commit":
            self.committed.append(expected)

    def change(self, site: Any, turn: int) -> None:
        publish(site, "transfers", [f"first-{turn}", f"second-{turn}"])
        # Coordinators do not move with the namespace, so each region needs a new client.
        self.shell.connect("app", site.node)
        self.copy(f"first-{turn}", "commit")
        self.copy(f"second-{turn}", "abort")
        self.shell.ok("app", "close")

    def verify(self, site: Any, turn: int) -> None:
        for topic in self.OUTPUTS:
            assert read_all(site, topic) == self.committed
        self.shell.connect("app", site.node)
        self.copy(f"second-{turn}", "commit")
        self.shell.ok("app", "close")
