"""A keyed topic and the values that it must hold."""

import pulsar
from region import until


class CompactedTopic:
    def __init__(self, name):
        self.name, self.expected = f"persistent://{name}", {}
        self.admin, self.keys = f"/admin/v2/persistent/{name}", f"/topics/persistent/{name}/keys"

    def write(self, client, pairs, **options):
        """Publishes keys and values, and waits for their receipts. An empty value deletes its key."""
        producer, results, count = client.create_producer(self.name, block_if_queue_full=True, **options), [], 0
        for key, value in pairs:
            producer.send_async(value.encode(), lambda result, _: results.append(result), partition_key=key)
            self.expected[key], count = value, count + 1
        producer.flush()
        until("every message has a receipt", lambda: len(results) == count, 120)
        assert set(results) == {pulsar.Result.Ok}, set(results)
        producer.close()

    def live(self):
        return {key: value for key, value in self.expected.items() if value}

    def compact(self, server):
        """`server` must own the topic: a redirect is not followed."""
        response = server.ask("PUT", f"{self.admin}/compaction")
        assert response[0] == 204, response
        self.await_success(server)

    def compact_after_current_run(self, server):
        """For a topic that may have started a run by itself, which makes a request fail with 409."""
        until("compaction starts", lambda: server.ask("PUT", f"{self.admin}/compaction")[0] == 204, 120)
        self.await_success(server)

    def await_success(self, server):
        until("compaction ends", lambda: server.http("GET", f"{self.admin}/compaction")["status"] != "RUNNING", 120)
        status = server.http("GET", f"{self.admin}/compaction")
        assert status["status"] == "SUCCESS", status

    def read(self, client):
        """The keys and values that a compacted reader gets, in order."""
        reader, pairs = client.create_reader(self.name, pulsar.MessageId.earliest, is_read_compacted=True), []
        while reader.has_message_available():
            message = reader.read_next(30_000)
            pairs.append((message.partition_key(), message.data().decode()))
        reader.close()
        return pairs

    def assert_current(self, client):
        """Applying what a compacted reader gets gives the live values, whether or not the last run has finished."""
        table = {key: value for key, value in dict(self.read(client)).items() if value}
        assert table == self.live(), sorted({key for key, _ in table.items() ^ self.live().items()})[:20]

    def assert_compacted(self, client):
        """A compacted reader gets each live value once, and nothing else."""
        pairs = self.read(client)
        assert sorted(pairs) == sorted(self.live().items()), (len(pairs), len(self.live()))

    def assert_lookups(self, server, keys):
        for key in keys:
            status, value = server.ask("GET", f"{self.keys}/{key}")
            expected = self.expected.get(key)
            assert (status, value) == (200, expected) if expected else status == 404, (key, status, str(value)[:200])
