"""A node and a PostgreSQL 15 in which the role `app` may read the same tables, to compare a client's view of both."""

import difflib
import pprint
from contextlib import ExitStack
from dataclasses import dataclass
from datetime import UTC, date, datetime
from decimal import Decimal
from urllib.parse import quote

import psycopg
from connectors.database import Postgres
from fixture import FOLDER, Sql
from pulsar.schema import AvroSchema
from region import Region
from tokens import Keys

FIELDS = {
    "id": ("bigint", "long"),
    "city": ("text", "string"),
    "itemCount": ("integer", "int"),
    "paid": ("boolean", "boolean"),
    "weight": ("double precision", "double"),
    "amount": ("numeric(10,2)", {"type": "bytes", "logicalType": "decimal", "precision": 10, "scale": 2}),
    "due": ("date", {"type": "int", "logicalType": "date"}),
    "placed": ("timestamptz", {"type": "long", "logicalType": "timestamp-micros"}),
    "code": ("bytea", "bytes"),
}
METADATA = """__partition int, __offset bigint, __time timestamptz, __publish_time timestamptz, __event_time timestamptz,
    __key text, __region int, __message_id text, __headers json"""
ROWS = [
    (n, city, 2 * n, n > 2, n / 4, Decimal("1.25") * n, date(2026, 2, n), datetime(2026, 1, n, 12, tzinfo=UTC), bytes([n, 255]))
    for n, city in enumerate(["Oslo", "Köln", 'a "b", {c}', None, "Oslo"], 1)
]
READABLE = [("default", "orders"), ("default", "Order-Events"), ("shop", "items")]
# PostgreSQL lacks these, so a catalog that shows them differs.
FORBIDDEN = [("default", "salaries"), ("staff", "reviews")]


@dataclass
class Login:
    port: int
    password: str

    def url(self, scheme="postgresql"):
        return f"{scheme}://app:{quote(self.password)}@127.0.0.1:{self.port}/acme"

    def connect(self, **options):
        return psycopg.connect(self.url(), gssencmode="disable", **options)


class SameTables:
    def __init__(self):
        self.stack = ExitStack()
        self.postgres = self.start_postgres()
        self.meridian = self.start_node()

    def start_postgres(self):
        server = Postgres(FOLDER, self.stack, version=15, timezone="UTC", search_path='"default"')
        server.admin("create role acme; create database acme owner acme")
        columns = ", ".join(f'"{name}" {kind}' for name, (kind, _) in FIELDS.items())
        with psycopg.connect(host="127.0.0.1", port=server.port, user="postgres", dbname="acme") as admin:
            admin.execute("drop schema public; set role acme")
            for schema, name in READABLE:
                table = f'"{schema}"."{name}"'
                admin.execute(f'create schema if not exists "{schema}"; grant usage on schema "{schema}" to app')
                admin.execute(f"create table {table} ({columns}, {METADATA}); grant select on {table} to app")
                admin.cursor().executemany(f"insert into {table} values ({', '.join(['%s'] * len(FIELDS))})", ROWS)
                admin.execute(f"revoke all on {table} from acme")
        return Login(server.port, server.PASSWORD)

    def start_node(self):
        keys = Keys(str(FOLDER), "secret")
        node = Region(FOLDER, "standalone", "--config", keys.config(str(FOLDER / "server.toml")), "--worker", "--sql-port=0")
        self.stack.callback(node.stop)
        node.token = keys.token("admin")
        node.http("PUT", "/admin/v2/tenants/acme", {"allowedClusters": ["standalone"]})
        self.namespaces = {}
        for name in ("default", "shop", "staff"):
            node.http("PUT", f"/admin/v2/namespaces/acme/{name}")
            self.namespaces[name] = Sql(node, f"acme/{name}", keys.token("app"))
        for schema, name in READABLE + FORBIDDEN:
            self.add_topic(schema, name, "consume" if (schema, name) in READABLE else "produce")
        return Login(self.namespaces["default"].port(), keys.token("app"))

    def add_topic(self, schema, name, permission):
        fields = [{"name": field, "type": ["null", kind]} for field, (_, kind) in FIELDS.items()]
        sql = self.namespaces[schema]
        producer = sql.producer(name, schema=AvroSchema(None, {"type": "record", "name": "Order", "fields": fields}))
        sql.admin("PUT", f"{name}/subscription/retains")
        for row in ROWS:
            producer.send(dict(zip(FIELDS, row, strict=True)))
        producer.close()
        sql.admin("POST", f"{name}/permissions/app", [permission])

    def compare(self, observe):
        """`observe` takes a `Login`, and yields pairs of a label and what the client has seen."""
        expected, found = list(observe(self.postgres)), list(observe(self.meridian))
        differences = []
        for (label, left), (_, right) in zip(expected, found, strict=True):
            if left != right:
                lines = [pprint.pformat(side, width=200).splitlines() for side in (left, right)]
                differences += [label, *list(difflib.unified_diff(*lines, n=0))[3:15]]
        assert expected and not differences, "PostgreSQL (-) and Meridian (+) differ:\n" + "\n".join(differences)
