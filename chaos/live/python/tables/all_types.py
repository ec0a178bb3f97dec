"""Two tables that other engines must read: one with every column type, and a mirror with deletes and changed columns."""

from contextlib import ExitStack
from datetime import UTC, date, datetime, time
from decimal import Decimal
from typing import Any

from connectors.database import Postgres
from tables.fixture import FOLDER, record
from tables.mirrored import Mirrors, topic_of

TIME = {"type": "long", "logicalType": "time-micros"}
NOON = datetime(2024, 2, 29, 12, tzinfo=UTC)
# The Avro type, a value, and a condition on it that Spark and DuckDB understand.
COLUMNS: dict[str, tuple[Any, Any, str]] = {
    "b": ("boolean", True, "b"),
    "i": ("int", -1, "i = -1"),
    "l": ("long", 1 << 40, "l = 1099511627776"),
    "f": ("float", 0.5, "f = 0.5"),
    "d": ("double", 0.25, "d = 0.25"),
    "s": ("string", "a", "s = 'a'"),
    "raw": ("bytes", b"\xff", "hex(raw) = 'FF'"),
    "born": ({"type": "int", "logicalType": "date"}, date(1500, 1, 1), "born = date '1500-01-01'"),
    "t": (TIME, time(9, 30), "t = '09:30:00'"),
    "utc": ({"type": "long", "logicalType": "timestamp-micros"}, NOON, "extract(year from utc) = 2024"),
    "naive": ({"type": "long", "logicalType": "local-timestamp-micros"}, 3_600_000_000, "extract(hour from naive) = 1"),
    "times": ({"type": "array", "items": TIME}, [time(1)], "array_contains(times, '01:00:00')"),
    "counts": ({"type": "map", "values": "int"}, {"a": 1}, "counts['a'] = 1"),
    "shop": (record("Shop", opens=TIME), {"opens": time(2)}, "shop.opens = '02:00:00'"),
} | {
    f"n{digits}": (
        {"type": "bytes", "logicalType": "decimal", "precision": digits, "scale": 1},
        Decimal("-0.5"),
        f"n{digits} = -0.5",
    )
    for digits in (1, 9, 18, 38)
}


def create(node: Any, stack: ExitStack) -> list[tuple[str, str, list[int]]]:
    """Returns topics, each with a query that has `{}` for its table, and the only row of the result."""
    m = Mirrors(node, Postgres(FOLDER, stack), stack)
    m.tables.enable("typed")
    schema = record(**{name: kind for name, (kind, _, _) in COLUMNS.items()})
    m.tables.send_avro("typed", schema, [{name: value for name, (_, value, _) in COLUMNS.items()}])
    m.tables.wait_for("typed", rows=1)
    assert None not in m.tables.rows("typed", *COLUMNS)[0]
    m.pg.sql("create table stock (id int primary key, n text, gone int); insert into stock select generate_series(1, 99), '1'")
    m.create("stock")
    m.await_equal("stock")
    for statements in (
        "alter table stock alter n type int using id",
        "alter table stock drop gone, add extra int; delete from stock where id < 5; update stock set extra = 7 where id = 9",
    ):
        m.pg.sql(statements)
        m.await_equal("stock")
    assert int(m.tables.table(topic_of("stock")).current_snapshot().summary["total-position-deletes"]) > 0
    conditions = " AND ".join(condition for *_, condition in COLUMNS.values())
    return [
        ("typed", "SELECT count(*) FROM {} WHERE " + conditions, [1]),
        (topic_of("stock"), "SELECT count(*), sum(n), sum(extra) FROM {}", [95, 4940, 7]),
    ]
