"""A generated history of a topic with Pulsar clients, and what such clients then observe."""

import random

import pulsar
from backups import FOREVER, path, read
from region import until

KEYS = ["a", "b", "c", "d", "e", "f"]
BATCHING = {"batching_enabled": True, "batching_max_publish_delay_ms": 60_000}
EARLIEST = {"ledgerId": -1, "entryId": -1}


def compact(region, admin):
    """A request fails while the topic runs a compaction of its own."""
    until("compaction starts", lambda: region.ask("PUT", f"{admin}/compaction")[0] == 204)
    until("compaction ends", lambda: region.http("GET", f"{admin}/compaction")["status"] == "SUCCESS")


def trim(region, admin):
    """Closes the open ledger, and deletes the ledgers that nothing needs."""
    region.http("PUT", f"{admin}/unload")
    region.http("POST", f"{admin}/trim")


def contents(messages):
    """The properties tell tombstones apart."""
    return [(message.partition_key(), message.data(), message.properties()["n"]) for message in messages]


class PulsarHistory:
    def __init__(self, seed, namespace):
        self.rng, self.name, self.published = random.Random(seed), f"{namespace}/pulsar-{seed}", 0
        self.admin, self.steps = path(self.name), []
        self.keeps_values = self.keeps_all = False
        # What each subscription has acknowledged since its last seek. Those named table-… read compacted.
        self.acknowledged = {}

    def generate(self, region, client):
        region.http("PUT", self.admin)
        first = self.rng.choice([self.compact, self.compact, self.compact, self.set_threshold, self.retain, self.write])
        weights = {
            self.write: 5,
            self.compact: 3,
            self.subscribe: 2,
            self.consume: 4,
            self.seek: 1,
            self.trim: 3,
            self.clear: 0.5,
        }
        for step in [first, *self.rng.choices(list(weights), list(weights.values()), k=self.rng.randrange(2, 20))]:
            self.steps.append((step.__name__, step(region, client)))

    def send(self, client, pairs, batched=False):
        producer, results = client.create_producer(self.name, **(BATCHING if batched else {})), []
        for number, (key, value) in enumerate(pairs, self.published):
            labels = {"properties": {"n": str(number)}} | ({"partition_key": key} if key else {})
            producer.send_async(value, lambda result, _: results.append(result), **labels)
        producer.flush()
        until("all receipts", lambda: len(results) == len(pairs))
        assert set(results) == {pulsar.Result.Ok}, results
        producer.close()
        return pairs

    def write(self, _region, client):
        keys = self.rng.choices([*KEYS, None], k=self.rng.randrange(1, 9))
        pairs = self.send(
            client, [(key, b"" if key and self.rng.random() < 0.25 else b"v") for key in keys], self.rng.random() < 0.5
        )
        self.published += len(pairs)
        return pairs

    def clear(self, _region, client):
        self.published += len(self.send(client, [(key, b"") for key in [*KEYS, "end"]]))

    def compact(self, region, _client):
        compact(region, self.admin)
        self.keeps_values = True

    def set_threshold(self, region, _client):
        region.http("POST", f"{self.admin}/compactionThreshold", 1 << 40)
        region.http("POST", f"{self.admin}/retention?isGlobal=true", {"retentionTimeInMinutes": 0, "retentionSizeInMB": 0})
        self.keeps_values = True

    def retain(self, region, _client):
        region.http("POST", f"{self.admin}/retention", FOREVER)
        self.keeps_all = True

    def trim(self, region, _client):
        trim(region, self.admin)

    def subscribe(self, region, _client):
        name = f"{self.rng.choice(['table', 'table', 'plain'])}-{len(self.acknowledged)}"
        start = self.rng.choice(["earliest", "earliest", "latest"])
        region.http("PUT", f"{self.admin}/subscription/{name}", start)
        self.acknowledged[name] = set()
        return name, start

    def pick(self, region, client):
        if not self.acknowledged:
            self.subscribe(region, client)
        return self.rng.choice(sorted(self.acknowledged))

    def seek(self, region, client):
        name = self.pick(region, client)
        targets = [message.message_id() for message in read(client, self.name, is_read_compacted=True)]
        # The messages that exist depend on the time of a trim, which must not change the later steps.
        target = [None, *targets][int(self.rng.random() * (len(targets) + 1))]
        place = {"ledgerId": target.ledger_id(), "entryId": target.entry_id()} if target else EARLIEST
        region.http("POST", f"{self.admin}/subscription/{name}/resetcursor", place)
        self.acknowledged[name] = set()
        return name, place

    def backlog(self, client, name):
        """A consumer, and its messages up to the last one that was published."""
        consumer = client.subscribe(self.name, name, is_read_compacted=name.startswith("table"), batch_index_ack_enabled=True)
        messages = [consumer.receive(30_000)]
        while messages[-1].properties()["n"] != str(self.published - 1):
            messages.append(consumer.receive(30_000))
        return consumer, messages

    def mark_end(self, *clients):
        for client in clients:
            self.send(client, [("end", b"v")])
        self.published += 1

    def consume(self, region, client):
        name, rng = self.pick(region, client), random.Random(self.rng.random())
        self.mark_end(client)
        consumer, messages = self.backlog(client, name)
        if rng.random() < 0.3:
            done = messages[: rng.randrange(len(messages)) + 1]
            consumer.acknowledge_cumulative(done[-1])
        else:
            done = [message for message in messages if rng.random() < 0.6]
            for message in done:
                consumer.acknowledge(message)
        consumer.close()
        self.acknowledged[name] |= set(contents(done))
        return name, [number for _, _, number in contents(done)]

    def observe(self, region, client):
        """What does not depend on the time of a trim."""
        seen = {"compaction": region.http("GET", f"{self.admin}/compaction")["status"]}
        seen["subscriptions"] = sorted(region.http("GET", f"{self.admin}/subscriptions"))
        if self.keeps_values or self.keeps_all:
            seen["table"] = contents(read(client, self.name, is_read_compacted=True))
            seen["lookups"] = [region.ask("GET", f"/topics/persistent/{self.name}/keys/{key}")[0] for key in KEYS]
        if self.keeps_all:
            seen["log"] = contents(read(client, self.name))
        return seen

    def drain(self, client, name):
        consumer, messages = self.backlog(client, name)
        consumer.acknowledge_cumulative(messages[-1])
        consumer.close()
        return contents(messages)

    def compare(self, source, target):
        """Each argument is a region and its client."""
        before, after = self.observe(*source), self.observe(*target)
        assert before == after, (before, after)
        self.mark_end(source[1], target[1])
        for name, acknowledged in self.acknowledged.items():
            old, new = self.drain(source[1], name), self.drain(target[1], name)
            if name.startswith("plain"):
                # The values of deleted ledgers are in the restored log, where every consumer gets them.
                extra, new = set(new[: -len(old)]), new[-len(old) :]
                assert extra <= set(before.get("table", [])) - acknowledged, (name, extra)
            assert old == new, (name, old, new)
        for step in [self.trim, self.compact, self.trim] if self.keeps_values else [self.trim]:
            for side in (source, target):
                step(*side)
            before, after = self.observe(*source), self.observe(*target)
            assert before == after, (step.__name__, before, after)
