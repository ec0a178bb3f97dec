"""SQL on the columns that a mirror stores as strings gives the source's result, or an error with a remedy."""

import itertools
import re
from collections import Counter
from collections.abc import Iterator
from contextlib import ExitStack
from datetime import time, timedelta
from decimal import Decimal
from pathlib import Path
from typing import Any
from uuid import UUID

import psycopg
from tables.fixture import eventually
from tables.mirrored import HOUR_MS, Mirrors, topic_of

TOPIC = topic_of("o")


class Databases:
    """The table `o` in PostgreSQL and in its mirror."""

    def __init__(self, mirrors: Mirrors, stack: ExitStack) -> None:
        self.mirrors = mirrors
        port = mirrors.node.addresses["sql"].rsplit(":", 1)[1]
        login = f"host=127.0.0.1 user=postgres gssencmode=disable password={mirrors.node.token}"
        self.source = stack.enter_context(
            psycopg.connect(f"{login} port={mirrors.pg.port} dbname=shop", autocommit=True, prepare_threshold=None)
        )
        self.mirror = stack.enter_context(
            psycopg.connect(f"{login} port={port} dbname=public/default", autocommit=True, prepare_threshold=None)
        )
        self.source.execute("set time zone 'UTC'")
        self.mirror.execute("set meridian.lists = arrays")

    def difference(self, query: str, error: str = "", **options: Any) -> str | None:
        expected = comparable(self.source.execute(query, **options).fetchall()) if not error else None
        renamed = re.sub(r"(from|join) o\b( [xy]\b)?", lambda found: f'{found[1]} "{TOPIC}"{found[2] or " o"}', query)
        try:
            rows = comparable(self.mirror.execute(renamed, **options).fetchall())
        except psycopg.Error as failure:
            return None if error and error in str(failure) else f"{query}: {failure!s:.500}"
        is_equal = rows == expected if re.search(r"from o [^()]*order by", query) else Counter(rows) == Counter(expected)
        return None if is_equal and not error else f"{query}: {rows}, expected {error or expected}"


def comparable(value: Any) -> Any:
    if isinstance(value, list | tuple):
        return tuple(map(comparable, value))
    return str(value) if isinstance(value, UUID) or value != value else value


def cases() -> Iterator[tuple[str, str]]:
    for line in Path(__file__).with_suffix(".txt").read_text().splitlines()[1:]:
        query, _, error = line.partition(" => ")
        choices = [part.split() if index % 2 else [part] for index, part in enumerate(query.split("`"))]
        yield from (("".join(parts), error) for parts in itertools.product(*choices))


def assert_none(*differences: str | None) -> None:
    assert not any(differences), "\n".join(filter(None, differences))


def results_from_files(both: Databases) -> None:
    query = "select n, q, a, f, z, b, iv, t, u, ch, ns, us, odd, text_int, text_date, text_time, text_bytes from o"
    assert_none(both.difference(query), both.difference(query, binary=True))
    rows = both.mirrors.queried(TOPIC)
    assert (rows[0]["odd"], rows[0]["text_end"], rows[2]["n"], rows[2]["q"]) == ("NaN", "infinity", "9.50", 3), rows
    catalog = "select column_name, data_type from information_schema.columns where table_name = %s"
    types: dict[str, str] = dict(both.mirror.execute(catalog, [TOPIC]).fetchall())
    assert [types[name] for name in ("n", "q", "iv", "s")] == ["numeric", "integer", "interval", "text"], types


def parameters(both: Databases) -> None:
    key = "C4CA4238A0B923820DCC509A6F75849B"
    tests = [("n > %s", "10"), ("n * %s > 20", "2"), ("n = %s", Decimal("9.5")), ("t = %s", time(9)), ("iv > %s", timedelta(1))]
    tests += [("u = %s", key), ("u = %s", UUID(key)), ("u = any(%s)", [UUID(key)]), ("s = %s", "new"), ("ch = %s", "ab ")]
    tests += [("s = any(%s)", ["new"]), ("ch = any(%s)", ["ab   "]), ("j -> %s ->> 's' = 'x'", "o")]
    assert_none(*(both.difference(f"select id from o where {test}", params=[value]) for test, value in tests))


def queries_of_files_and_log(both: Databases) -> None:
    both.mirrors.tables.enable(TOPIC, commitIntervalMs=HOUR_MS)
    both.source.execute("update o set q = q + 1 where id > 8")
    eventually(lambda: both.difference("select id, q::int from o"), None)
    with_map = both.difference("select id, __headers from o except select id, __headers from o", "list the columns")
    assert_none(with_map, *(both.difference(query, error) for query, error in cases()))


def changed_types(both: Databases) -> None:
    both.source.execute('alter table o alter n type text, alter l type numeric using id, add "L" numeric default 2')
    for interval in (HOUR_MS, 100):
        both.mirrors.tables.enable(TOPIC, commitIntervalMs=interval)
        eventually(lambda: both.difference("select max(n), max(l) from o"), None)
    comments = {"n": None, "l": "PostgreSQL type numeric", "L_2": "PostgreSQL type numeric\nValues of the field L"}
    table = both.mirrors.tables.table
    eventually(lambda: {field.name: field.doc for field in table(TOPIC).schema().fields if field.name in comments}, comments)


def stopped_source(both: Databases) -> None:
    def warnings() -> list[str]:
        return both.mirrors.node.http("POST", "/admin/v2/sql", {"query": f'select count(*) from "{TOPIC}"'})["warnings"]

    eventually(warnings, [])
    both.mirrors.node.http("POST", "/admin/v3/sources/public/default/o/stop")
    eventually(lambda: ["is stopped" in text for text in warnings()], [True])


def string_columns(mirrors: Mirrors) -> None:
    script = Path(__file__).with_suffix(".sql").read_text()
    mirrors.pg.sql(script)
    mirrors.create("o", textColumns=re.findall(r"text_\w+", script))
    mirrors.tables.wait_for(TOPIC, rows=13)
    with ExitStack() as stack:
        both = Databases(mirrors, stack)
        for check in (results_from_files, parameters, queries_of_files_and_log, changed_types, stopped_source):
            check(both)
