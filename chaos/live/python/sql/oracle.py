"""Loads the same tables into Meridian and PostgreSQL, and compares the results of queries."""

import io
import itertools
import json
import math
import re
from collections import Counter
from decimal import Decimal

import fastavro
import psycopg
import pulsar
from region import until

AVRO_TYPES = {
    "integer": "int",
    "bigint": "long",
    "real": "float",
    "double precision": "double",
    "text": "string",
    "boolean": "boolean",
    "bytea": "bytes",
    "date": {"type": "int", "logicalType": "date"},
    "integer[]": {"type": "array", "items": ["null", "int"]},
    "timestamp without time zone": {"type": "long", "logicalType": "local-timestamp-micros"},
    "timestamp with time zone": {"type": "long", "logicalType": "timestamp-micros"},
}
COLUMNS = "select attname, format_type(atttypid, atttypmod) from pg_attribute where attrelid = %s::regclass and attnum > 0"
EXPRESSIONS_PER_QUERY = 24
CRASH = "XX000"


def avro_type(kind):
    """Avro has no decimal without a scale, so `numeric` gets one."""
    if decimal := re.fullmatch(r"numeric(?:\((\d+),(\d+)\))?", kind):
        return {"type": "bytes", "logicalType": "decimal", "precision": int(decimal[1] or 12), "scale": int(decimal[2] or 3)}
    return AVRO_TYPES.get(kind, "string")


def is_number(value):
    return isinstance(value, int | float | Decimal) and not isinstance(value, bool)


def same(found, expected):
    """Allows only the differences in precision that docs/reference/sql-compatibility.md lists."""
    if isinstance(expected, list | tuple):
        return isinstance(found, list | tuple) and len(found) == len(expected) and all(map(same, found, expected, strict=True))
    if not (is_number(found) and is_number(expected)):
        return type(found) is type(expected) and found == expected
    if isinstance(found, float) or isinstance(expected, float):
        return (math.isnan(found) and math.isnan(expected)) or math.isclose(found, expected, rel_tol=1e-12, abs_tol=1e-14)
    is_quotient = isinstance(expected, Decimal) and expected.is_finite() and expected.as_tuple().exponent <= -16
    return found == expected or (is_quotient and math.isclose(found, expected, rel_tol=1e-15, abs_tol=1e-30))


def sort_key(row):
    return [f"{float(value) + 0.0:.9e}" if is_number(value) else str(value) for value in row]


def order_end(query):
    """Where the outermost ORDER BY ends, if there is one."""
    outer, count = re.subn(r"'[^']*'", lambda found: "_" * len(found[0]), query)[0], 1
    while count:
        outer, count = re.subn(r"\([^()]*\)", lambda found: "_" * len(found[0]), outer)
    found = re.search(r"\border\s+by\b.*?(?=\b(limit|offset|fetch|for)\b|\Z)", outer, re.IGNORECASE | re.DOTALL)
    return found and found.end()


def sort_within(rows, runs):
    ends = list(itertools.accumulate(runs))
    return [row for start, end in zip([0, *ends], [*ends, None], strict=True) for row in sorted(rows[start:end], key=sort_key)]


def run(connection, query):
    """The rows without a topic's own columns, or the server's error."""
    try:
        cursor = connection.execute(query)
        is_kept = [not column.name.startswith("__") for column in cursor.description or ()]
        return [tuple(itertools.compress(row, is_kept)) for row in cursor.fetchall()]
    except psycopg.Error as error:
        assert not connection.closed, (query, error)
        return error


class Oracle:
    def __init__(self, sql, postgres, database):
        postgres.admin(f"create database {database} template template0 lc_ctype 'C.UTF-8'")
        login = {"host": "127.0.0.1", "port": postgres.port, "user": "postgres", "dbname": database, "gssencmode": "disable"}
        self.postgres = psycopg.connect(**login, options="-c timezone=UTC -c jit=off", autocommit=True, prepare_threshold=None)
        until("the worker runs queries", lambda: sql.ask("select 1")[0] == 200, 60)
        self.sql, self.meridian = sql, sql.connect(autocommit=True, prepare_threshold=None)
        self.counts, self.refused = Counter(), {}

    def copy(self, table, topic):
        """Publishes the rows of a table of PostgreSQL, and returns the names of its columns."""
        columns = dict(self.postgres.execute(f"{COLUMNS} order by attnum", [table]).fetchall())
        fields = [{"name": name, "type": ["null", avro_type(kind)]} for name, kind in columns.items()]
        schema = {"type": "record", "name": "Row", "fields": fields}
        self.sql.admin("PUT", topic)
        self.sql.admin("PUT", f"{topic}/subscription/retain")
        definition = {"type": "AVRO", "schema": json.dumps(schema), "properties": {}}
        self.sql.node.http("POST", f"/admin/v2/schemas/{self.sql.namespace}/{topic}/schema", definition)
        producer = self.sql.producer(topic, batching_enabled=True, block_if_queue_full=True, send_timeout_millis=0)
        parsed, results = fastavro.parse_schema(schema), set()
        for row in self.postgres.execute(f"select * from {table}"):
            payload = io.BytesIO()
            fastavro.schemaless_writer(payload, parsed, dict(zip(columns, row, strict=True)))
            producer.send_async(payload.getvalue(), lambda result, _: results.add(result))
        producer.flush()
        producer.close()
        assert results <= {pulsar.Result.Ok}, results
        return list(columns)

    def accepts(self, query):
        return isinstance(run(self.postgres, query), list)

    def query(self, query, prefix=""):
        """Only Meridian gets the prefix."""
        self.judge(query, *self.aligned(query, run(self.meridian, prefix + query), run(self.postgres, query)))

    def aligned(self, query, found, expected):
        """Sorts the ties of both results, so that the order counts as far as the query determines it."""
        if isinstance(found, list) and isinstance(expected, list) and expected and not same(found, expected):
            runs = self.ties(query, expected)
            return sort_within(found, runs), sort_within(expected, runs)
        return found, expected

    def ties(self, query, rows):
        """The lengths of the runs of rows that may come in any order. PostgreSQL shows them when it breaks ties both ways."""
        end = order_end(query)
        if not end:
            return [len(rows)]
        columns = range(1, len(rows[0]) + 1)
        orders = ["".join(f", {column} {direction}" for column in columns) for direction in ("asc", "desc")]
        first, last = (run(self.postgres, f"{query[:end]}{order} {query[end:]}") for order in orders)
        if not (isinstance(first, list) and isinstance(last, list)):
            return [1] * len(rows)
        runs, start = [], 0
        for stop in range(1, len(rows) + 1):
            if same(sorted(first[start:stop], key=sort_key), sorted(last[start:stop], key=sort_key)):
                runs.append(stop - start)
                start = stop
        return runs

    def expressions(self, expressions, source, alone=()):
        """Compares many in each query, except those that are in `alone` or that PostgreSQL fails."""
        expected = {text: run(self.postgres, f"select {text} as c0 {source}") for text in expressions}
        together = [text for text, rows in expected.items() if isinstance(rows, list) and text not in alone]
        batches = [together[start : start + EXPRESSIONS_PER_QUERY] for start in range(0, len(together), EXPRESSIONS_PER_QUERY)]
        batches += [[text] for text in expected if text not in together]
        while batches:
            batch = batches.pop()
            rows = run(self.meridian, f"select {', '.join(f'{text} as c{index}' for index, text in enumerate(batch))} {source}")
            if isinstance(rows, list) or len(batch) == 1:
                for index, text in enumerate(batch):
                    self.judge(text, [row[index : index + 1] for row in rows] if isinstance(rows, list) else rows, expected[text])
            else:
                batches += [batch[: len(batch) // 2], batch[len(batch) // 2 :]]

    def judge(self, case, found, expected):
        has_failed = isinstance(found, psycopg.Error) and found.sqlstate != CRASH
        if has_failed and isinstance(expected, list):
            self.counts["refused"] += 1
            self.refused[case] = " ".join(str(found).split())[:200]
        elif has_failed or same(found, expected):
            self.counts["equal"] += 1
        else:
            self.counts["different"] += 1
            if isinstance(found, list) and isinstance(expected, list) and len(found) == len(expected):
                found, expected = next(pair for pair in zip(found, expected, strict=True) if not same(*pair))
            print(f"DIFFERENT {case}\n    Meridian {found!r:.200}, PostgreSQL {expected!r:.200}", flush=True)

    def conclude(self, known=(), refused_share=0.0):
        """Fails on a difference, and if more than this share is refused besides the known cases. Then counts anew."""
        counts, added = self.counts, {case: reason for case, reason in self.refused.items() if case not in known}
        self.counts, self.refused = Counter(), {}
        for case, reason in added.items():
            print(f"REFUSED {case}\n    {reason}")
        print(f"{counts['equal']} equal, {counts['refused']} refused, {counts['different']} different", flush=True)
        assert counts["equal"] > 0 and counts["different"] == 0, "results differ"
        assert len(added) <= refused_share * counts.total(), "more is refused than before"
