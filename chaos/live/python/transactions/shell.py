"""Drives the Java client's transaction API one call at a time."""

from java_client import JavaProgram

TOPIC = "persistent://acme/orders/placed"


class Shell(JavaProgram):
    def ok(self, *words):
        outcome, _, result = self.request(*words).partition(" ")
        assert outcome == "ok", (words, outcome, result)
        return result

    def fails(self, *words):
        response = self.request(*words)
        assert not response.startswith(("ok", "Timeout")), (words, response)
        return response

    def connect(self, name, server, *token):
        self.ok(name, "connect", f"pulsar://127.0.0.1:{server.ports['pulsar']}", *token)

    def write(self, name, value):
        """Returns a new transaction that has published the value under the key `k`."""
        txn = self.ok(name, "begin", 600)
        self.ok(name, "send", txn, TOPIC, "k", value)
        return txn
