"""Queries over HTTP, and what the scenarios of SQL share."""

import sys
import time
import traceback
from pathlib import Path

import psycopg
import pulsar
from pulsar.schema import AvroSchema, Long, Record, String
from region import until

FOLDER = Path(sys.argv[1])
ENDLESS = "select sum(a.value * b.value) from generate_series(1, 1000) a cross join generate_series(1, 1000000000000) b"


class Order(Record):
    id = Long()
    city = String()


class Sql:
    """One namespace, through one node."""

    def __init__(self, node, namespace="public/default", token=None, peers=()):
        self.node, self.namespace, self.token, self.peers = node, namespace, token, peers
        self.client = node.client(**({"authentication": pulsar.AuthenticationToken(node.token)} if node.token else {}))

    def ask(self, query, **options):
        return self.node.ask("POST", "/admin/v2/sql", {"query": query, "namespace": self.namespace, **options}, self.token)

    def rows(self, query, **options):
        status, body = self.ask(query, **options)
        assert status == 200, (query, status, body)
        return body["rows"]

    def returns(self, query, expected, **options):
        equal(self.rows(query, **options), expected)

    def fails(self, query, status, text, **options):
        found, body = self.ask(query, **options)
        assert found == status and text in body["reason"], (query[:200], found, str(body)[:500])

    def explains(self, query, *parts):
        plan = self.rows(f"explain analyze {query}")[0][1]
        assert all(part in plan for part in parts), plan

    def admin(self, method, path, body=None):
        """Tries each node, because urllib follows only the redirect of a GET."""
        responses = (node.ask(method, f"/admin/v2/persistent/{self.namespace}/{path}", body) for node in (self.node, *self.peers))
        status, found = next(response for response in responses if response[0] != 307)
        assert status < 300, (method, path, status, found)
        return found

    def producer(self, topic, **options):
        return self.client.create_producer(f"persistent://{self.namespace}/{topic}", **options)

    def send_orders(self, topic, ids):
        producer = self.producer(topic, schema=AvroSchema(Order))
        for number in ids:
            producer.send(Order(id=number, city=("Oslo", "Köln")[number % 2]))
        producer.close()

    def commit(self, topic, rows, **settings):
        """Lets the topic's table commit until it has this many rows. Later messages stay in the log."""
        self.admin("PUT", f"{topic}/table", {"commitIntervalMs": 100, "partitionBy": "none", **settings})
        until(f"{topic} has {rows} rows", lambda: self.admin("GET", f"{topic}/table")["rows"] == rows, 60)
        self.admin("PUT", f"{topic}/table", {"commitIntervalMs": 600_000, "partitionBy": "none", **settings})

    def port(self, name="sql"):
        return int(self.node.addresses[name].rsplit(":", 1)[1])

    def connect(self, **options):
        login = {"host": "127.0.0.1", "port": self.port(), "dbname": self.namespace, "user": "app", "password": self.token}
        return psycopg.connect(**login | {"gssencmode": "disable", "client_encoding": "UTF8"} | options)

    def metric(self, name, label=""):
        lines = self.node.http("GET", "/metrics/functions").splitlines()
        return sum(float(line.split()[-1]) for line in lines if line.startswith(f"meridian_sql_{name}{{") and label in line)

    def wait_for_running(self, count):
        until(f"{count} queries run", lambda: self.metric("running_queries", 'tenant="acme"') == count)


def equal(found, expected):
    assert found == expected, f"expected {expected!r}, found {found!r}"


def run_checks(checks, argument, stop):
    """Runs all checks, or those that the command line names, and exits."""
    by_name, failed = {check.__name__: check for check in checks}, False
    for name in sys.argv[2:] or by_name:
        started = time.monotonic()
        try:
            by_name[name](argument)
            print(f"ok {name} ({time.monotonic() - started:.1f} s)", flush=True)
        except Exception, SystemExit:
            traceback.print_exc()
            failed = True
    stop()
    sys.exit(int(failed))
