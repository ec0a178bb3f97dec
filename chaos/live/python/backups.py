"""What the scenarios of `meridian backup` and `meridian restore` share."""

import json
import os
import subprocess

import pulsar
from region import BINARY, until

EARLIEST = pulsar.InitialPosition.Earliest
FOREVER = {"retentionTimeInMinutes": -1, "retentionSizeInMB": -1}
# No bucket and no login of whoever runs the tests is used.
CLEAN = {name: value for name, value in os.environ.items() if not name.startswith(("AWS_", "MERIDIAN_", "PULSAR_", "MINIO_"))}


class Operator:
    """Runs the commands against some servers of one region, and one place."""

    def __init__(self, servers, place, token=None, variables=None):
        self.place, self.variables = place, CLEAN | (variables or {})
        self.region = ["--admin-url", "http://" + ",".join(f"{one.host}:{one.ports['http']}" for one in servers)]
        self.region += ["--auth-token", f"token:{token}"] if token else []

    def start(self, verb, *flags):
        words = {
            "backup": ["backup", "--json", "--to", self.place, *self.region],
            "restore": ["restore", "--from", self.place, *self.region],
        }.get(verb, ["backup", verb, "--from", self.place])
        return subprocess.Popen([BINARY, *words, *flags], env=self.variables, text=True, stdout=-1, stderr=-1)

    def do(self, verb, *flags):
        return ended(self.start(verb, *flags))

    def refused(self, words, verb, *flags, code=1):
        process = self.start(verb, *flags)
        said = "".join(process.communicate(timeout=120))
        assert process.returncode == code and words in said, (verb, flags, process.returncode, said)
        return said

    def backup(self, *flags):
        return json.loads(self.do("backup", *flags))

    def restore(self, *flags):
        """Restores and verifies."""
        self.do("restore", *flags)
        self.do("restore", "--verify", *flags)

    def states(self):
        return [row["state"] for row in json.loads(self.do("list", "--json"))]


def ended(process):
    out, error = process.communicate(timeout=120)
    assert process.returncode == 0, (process.args, process.returncode, out, error)
    return out


def path(topic):
    return f"/admin/v2/persistent/{topic}"


def furnish(region, namespace, **record):
    """A tenant with one namespace."""
    region.http("PUT", f"/admin/v2/tenants/{namespace.split('/')[0]}", {"allowedClusters": [region.name], **record})
    region.http("PUT", f"/admin/v2/namespaces/{namespace}")


def publish(client, topic, payloads, **options):
    producer = client.create_producer(topic, block_if_queue_full=True, **options)
    results = []
    for number, payload in enumerate(payloads):
        labels = {"partition_key": f"k{number % 7}", "properties": {"n": str(number)}, "event_timestamp": 1000 + number}
        producer.send_async(payload, lambda result, _: results.append(result), **labels)
    producer.flush()
    until("all receipts", lambda: len(results) == len(payloads))
    assert set(results) == {pulsar.Result.Ok}, set(results)
    producer.close()


def numbered(start, stop, size=0):
    return [str(number).encode().ljust(size) for number in range(start, stop)]


def read(client, topic, **options):
    """Every message that a topic has."""
    reader, messages = client.create_reader(topic, pulsar.MessageId.earliest, **options), []
    while reader.has_message_available():
        messages.append(reader.read_next(30_000))
    reader.close()
    return messages


def payloads(client, topic):
    return [message.data() for message in read(client, topic)]


def backlog(client, topic, subscription, **options):
    """What a subscription gets before a message that is published now."""
    consumer, got = client.subscribe(topic, subscription, **options), []
    publish(client, topic, [b"the end"])
    while (payload := consumer.receive(30_000).data()) != b"the end":
        got.append(payload)
    consumer.close()
    return got


def files(folder):
    return sorted(os.path.join(place, name) for place, _, names in os.walk(folder) for name in names)
