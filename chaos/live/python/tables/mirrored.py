"""Mirrors of a PostgreSQL server, and their comparison with it."""

from contextlib import ExitStack
from typing import Any

import psycopg
from connectors.database import Postgres
from connectors.fixture import Connectors
from tables.fixture import Tables, eventually

HOUR_MS = 3_600_000


def topic_of(name: str) -> str:
    return f"{name}.public.{name}"


class Mirrors:
    """Mirror NAME has the table NAME, whose first column is the key `id`."""

    def __init__(self, node: Any, pg: Postgres, stack: ExitStack, namespace: str = "public/default") -> None:
        self.node, self.pg = node, pg
        self.tables, self.sources = Tables(node, namespace), Connectors(node, "source", namespace)
        for end in (node.kill, self.tables.client.close, self.sources.client.close):
            stack.callback(end)
        eventually(lambda: self.sources.ask("GET", "")[0], 200)

    def create(self, name: str, **mirror: Any) -> None:
        configs = self.pg.settings | {"tables": name}
        self.sources.create(name, "postgres", configs=configs, mirror={"commitIntervalMs": 100} | mirror)

    def expected(self, name: str, columns: str = "*") -> list[dict[str, Any]]:
        with psycopg.connect(host="127.0.0.1", port=self.pg.port, user="postgres", dbname="shop") as connection:
            cursor = connection.cursor(row_factory=psycopg.rows.dict_row)
            return cursor.execute(f"select {columns} from {name} order by id").fetchall()

    def stored(self, topic: str) -> Any:
        """The rows that PyIceberg reads, or the status of a table that does not run."""
        if (status := self.tables.status(topic)).get("state") != "running":
            return status
        assert status["errorRows"] == 0, status
        return without_metadata(self.tables.rows(topic))

    def queried(self, topic: str) -> Any:
        """The rows of SQL, or its error."""
        request = {"query": f'select * from "{topic}"', "namespace": self.tables.namespace}
        code, result = self.node.ask("POST", "/admin/v2/sql", request)
        if code != 200:
            return result["reason"]
        names = [column["name"] for column in result["columns"]]
        return without_metadata([dict(zip(names, row, strict=True)) for row in result["rows"]])

    def await_equal(self, name: str, topic: str = "") -> None:
        """For columns whose values JSON can express."""
        expected, topic = self.expected(name), topic or topic_of(name)
        eventually(lambda: self.stored(topic), expected)
        eventually(lambda: self.queried(topic), expected)


def without_metadata(rows: list[dict[str, Any]]) -> list[dict[str, Any]]:
    own = [{name: value for name, value in row.items() if not name.startswith("__")} for row in rows]
    return sorted(own, key=lambda row: row["id"])
