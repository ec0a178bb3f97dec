"""Publishes to enough topics that every disk has some, and checks that each acknowledged message is read back."""

import itertools

import pulsar

TOPICS = [f"persistent://public/default/topic-{number}" for number in range(24)]


class Receipts:
    def __init__(self, region):
        self.region, self.rounds, self.client, self.producers = region, [], None, []
        region.http(
            "POST", "/admin/v2/namespaces/public/default/retention", {"retentionTimeInMinutes": -1, "retentionSizeInMB": -1}
        )

    def publish(self):
        if self.client is None:
            self.client = self.region.client()
            self.producers = [self.client.create_producer(topic, send_timeout_millis=60_000) for topic in TOPICS]
        self.rounds.append(b"round %d" % len(self.rounds))
        for producer in self.producers:
            producer.send(self.rounds[-1])

    def verify(self):
        """Also publishes a last round, and disconnects. A message repeats if its ledger was fenced before the receipt."""
        self.publish()
        for topic in TOPICS:
            reader, got = self.client.create_reader(topic, pulsar.MessageId.earliest), []
            while self.rounds[-1] not in got:
                got.append(reader.read_next(30_000).data())
            assert [body for body, _ in itertools.groupby(got)] == self.rounds, (topic, got)
        self.client.close()
        self.client = None
