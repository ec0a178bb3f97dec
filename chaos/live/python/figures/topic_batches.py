"""Creates and uses many topics through one Pulsar connection, because a client library needs hours for a million of them."""

from collections.abc import Sequence
from itertools import batched

from region import Region
from wire import Raw, command, frame, payload

BATCH_TOPICS = 500
MESSAGE = payload(bytes(100))
RESPONSES = {"success", "producer_success", "send_receipt"}


class TopicBatches:
    """Topics have numbers, which are also the IDs of their producers and consumers."""

    def __init__(self, region: Region, namespace: str) -> None:
        self.connection: Raw = region.raw(seconds=120).log_in()
        self.namespace = namespace

    def close(self) -> None:
        self.connection.socket.close()

    def name(self, number: int) -> str:
        return f"persistent://{self.namespace}/t{number:08}"

    def exchange(self, frames: Sequence[bytes]) -> None:
        """Sends the requests at once, and waits for their responses."""
        self.connection.raw(b"".join(frames))
        missing = len(frames)
        while missing:
            name, fields = self.connection.receive()
            assert name not in ("error", "send_error"), fields
            missing -= name in RESPONSES

    def open_producers(self, numbers: Sequence[int]) -> None:
        self.exchange([frame(command("producer", topic=self.name(n), producer_id=n, request_id=n)) for n in numbers])

    def publish(self, numbers: Sequence[int]) -> None:
        self.exchange([frame(command("send", producer_id=n, sequence_id=0), MESSAGE) for n in numbers])

    def close_producers(self, numbers: Sequence[int]) -> None:
        self.exchange([frame(command("close_producer", producer_id=n, request_id=n)) for n in numbers])

    def create_subscriptions(self, numbers: Sequence[int]) -> None:
        fields = {"subscription": "s", "type": 0}
        self.exchange([frame(command("subscribe", topic=self.name(n), consumer_id=n, request_id=n, **fields)) for n in numbers])
        self.exchange([frame(command("close_consumer", consumer_id=n, request_id=n)) for n in numbers])

    def fill(self, topics: int) -> None:
        """Leaves each topic with a subscription and a message of 100 bytes, and without clients."""
        for numbers in batched(range(topics), BATCH_TOPICS, strict=False):
            self.create_subscriptions(numbers)
            self.open_producers(numbers)
            self.publish(numbers)
            self.close_producers(numbers)
