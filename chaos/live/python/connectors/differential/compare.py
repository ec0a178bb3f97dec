"""Reads a table, its copy and its mirror in one form: PostgreSQL's text of each value."""

import json
from collections import Counter
from datetime import date, datetime
from decimal import Decimal
from typing import Any

from .model import EXTREME, Table
from .values import quoted

Rows = list[dict[str, Any]]
TYPED = {"boolean": bool, "smallint": int, "integer": int, "bigint": int, "real": float, "double precision": float}
TYPED |= {"numeric(8,2)": Decimal, "bytea": bytes, "date": date, "timestamp with time zone": datetime, "integer[]": list}


def columns_of(database: Any, table: Table, condition: str = "true") -> dict[str, str]:
    query = "select attname, format_type(atttypid, atttypmod) from pg_attribute where attnum > 0 and not attisdropped"
    return dict(database.execute(f"{query} and attrelid = '{table.name}'::regclass and {condition}").fetchall())


def read(database: Any, table: Table, columns: dict[str, str]) -> Rows:
    texts = ", ".join('"{}"::text'.format(name.replace('"', '""')) for name in columns)
    return [dict(zip(columns, row, strict=True)) for row in database.execute(f"select {texts} from {table.rows}")]


def text_of(value: Any) -> str:
    if isinstance(value, list):
        return "{" + ",".join(map(element_of, value)) + "}"
    return "\\x" + value.hex() if isinstance(value, bytes) else str(value)


def element_of(value: Any) -> str:
    if value is None or isinstance(value, list):
        return "NULL" if value is None else text_of(value)
    return '"' + text_of(value).replace("\\", "\\\\").replace('"', '\\"') + '"'


def difference(expected: Rows, found: Rows) -> str | None:
    wanted, got = (Counter(tuple(row.items()) for row in rows) for rows in (expected, found))
    missing, extra = ([dict(row) for row in rows] for rows in (wanted - got, got - wanted))
    for row, other in ((row, other) for row in missing for other in extra if row["id"] == other["id"]):
        cells = [f"{name} is {other[name]!r:.80}, not {row[name]!r:.80}" for name in row if row[name] != other[name]]
        return f"row {row['id']}: {'; '.join(cells)}"
    return f"missing {[row['id'] for row in missing]}, extra {[row['id'] for row in extra]}" if missing or extra else None


def copy_difference(source: Any, copy: Any, table: Table) -> str | None:
    columns = columns_of(source, table)
    return difference(read(source, table, columns), read(copy, table, columns))


def mirror_difference(source: Any, mirror: Any, table: Table) -> str | None:
    """`mirror` is an Arrow table. PostgreSQL itself converts its values to text."""
    columns, found = columns_of(source, table, "attgenerated = ''"), []
    if odd := {name for name in mirror.column_names if not name.startswith("__")} ^ set(columns):
        return f"only one side has the columns {odd}"
    for row in mirror.to_pylist():
        casts = []
        for name, kind in columns.items():
            value = row[name]
            if name == EXTREME:
                value = json.loads(value) if value and value.endswith("]") else value
            elif value is not None and not isinstance(value, TYPED.get(kind, object)):
                return f"column {name} of the type {kind} has {value!r:.80}"
            casts.append("null" if value is None else f"{quoted(text_of(value))}::{kind}::text")
        found.append(dict(zip(columns, source.execute(f"select {', '.join(casts)}").fetchone(), strict=True)))
    return difference(read(source, table, columns), found)
