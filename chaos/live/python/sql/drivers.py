"""SQLAlchemy with pandas, asyncpg, and psycopg 2 and 3 get the same results from Meridian as from PostgreSQL."""

import asyncio
from contextlib import closing

import asyncpg
import psycopg
import psycopg2
import reflection
from fixture import equal, run_checks
from pytest import raises
from same_tables import FIELDS, ROWS, SameTables

# Values of each column, as an array parameter.
ARRAYS = [(name, [ROWS[0][index], None, ROWS[2][index]]) for index, name in enumerate(FIELDS)] + [("id", []), ("id", None)]
AGGREGATES = "select " + ", ".join(f'array_agg("{name}" order by id)' for name in FIELDS) + " from orders"
MOVES = """fetch 0;fetch 2;fetch 0;fetch prior;fetch prior;move 3;fetch relative -2;fetch all;fetch next;fetch backward 2
    ;fetch last;fetch absolute -2;fetch -9;move absolute 9;move backward all;fetch first;move forward all"""


def sqlalchemy_and_pandas(both):
    both.compare(lambda login: reflection.observe(login.url("postgresql+psycopg")))
    both.compare(lambda login: reflection.observe(login.url("postgresql+psycopg2")))


def asyncpg_pool(both):
    async def observe(login):
        settings = {"meridian.lists": "arrays"}
        async with asyncpg.create_pool(login.url(), min_size=1, max_size=2, server_settings=settings) as pool:
            async with pool.acquire() as connection, connection.transaction():
                for name, values in ARRAYS:
                    statement = await connection.prepare(f'select id from orders where "{name}" = any($1) order by id')
                    yield name, (statement.get_parameters(), await statement.fetch(values))
                async with connection.transaction():
                    cursor = await connection.cursor("select id from orders where id <> all($1::int[]) order by id", [2])
                    yield "cursor", (await cursor.fetch(1), await cursor.forward(1), await cursor.fetch(5))
                await connection.set_type_codec("uuid", schema="pg_catalog", encoder=str, decoder=str)
            yield "arrays", tuple(await pool.fetchrow(AGGREGATES))
            yield "catalog", await pool.fetch("select oid, typname, typlen, typtype from pg_type where oid = any($1)", [20])

    async def collect(login):
        return [pair async for pair in observe(login)]

    both.compare(lambda login: asyncio.run(collect(login)))


def psycopg_arrays(both):
    def observe(login):
        with login.connect(autocommit=True) as connection:
            for name, values in ARRAYS:
                query = f'select "{name}" = any(%t), "{name}" <> all(%b) from orders order by id'
                yield name, connection.execute(query, [values, values]).fetchall()
            connection.execute("set meridian.lists = arrays")
            yield "results", connection.execute(AGGREGATES).fetchall()
            yield "type", repr(psycopg.types.TypeInfo.fetch(connection, "numeric"))

    both.compare(observe)
    with both.meridian.connect() as connection, raises(psycopg.DataError, match="one dimension"):
        connection.execute("select id = any(%s) from orders", [[[1], [2]]])


def psycopg_cursors(both):
    def observe(login):
        with login.connect() as connection:
            equal(connection.execute("select pg_backend_pid()").fetchone(), (connection.info.backend_pid,))
            with raises(psycopg.errors.UndefinedColumn), connection.transaction(), connection.cursor("bad") as cursor:
                cursor.execute("select missing from orders")
            for binary in (False, True):
                with connection.cursor("My; cursor", binary=binary, withhold=True) as cursor:
                    cursor.execute("select id, amount from orders where id > %s order by id", [1])
                    yield "first", cursor.fetchone()
                    connection.commit()
                    yield "held", list(cursor)
            connection.execute("declare c scroll cursor for select id from orders order by id")
            for move in MOVES.split(";"):
                cursor = connection.execute(f"{move} from c")
                yield move, (cursor.statusmessage, cursor.description and cursor.fetchall())
            connection.rollback()
            with raises(psycopg.errors.InvalidCursorName):
                connection.execute("fetch c")

    both.compare(observe)


def large_cursor(both):
    with both.meridian.connect() as connection:
        connection.execute("declare c cursor for select n from generate_series(1, 10240) s(n) order by n; move all c")
        with raises(psycopg.errors.ProgramLimitExceeded, match="64 KiB"):
            connection.execute("fetch backward all c")
        equal(connection.execute("fetch backward 300 c").fetchall(), [(n,) for n in range(10240, 9940, -1)])
        equal(connection.execute("move backward all c").statusmessage, "MOVE 9940")
        equal(connection.execute("fetch absolute 257 c").fetchall(), [(257,)])
        connection.execute("declare wide cursor for select repeat('x', 2000000)")
        for _ in range(3):
            equal(len(connection.execute("fetch first wide").fetchone()[0]), 2_000_000)
        with raises(psycopg.errors.ProgramLimitExceeded, match="at most 3 times"):
            connection.execute("fetch first wide")


def psycopg_2(both):
    def observe(login):
        with closing(psycopg2.connect(login.url())) as connection, connection.cursor() as cursor:
            cursor.execute("savepoint first")
            with raises(psycopg2.errors.UndefinedColumn):
                cursor.execute("select missing from orders")
            cursor.execute("rollback to savepoint first")
            for name, values in ARRAYS:
                with connection.cursor("named") as named:
                    named.itersize = 1
                    named.execute(f'select id from orders where "{name}" = any(%s) order by id', [values])
                    yield name, list(named)

    both.compare(observe)


if __name__ == "__main__":
    servers = SameTables()
    checks = [sqlalchemy_and_pandas, asyncpg_pool, psycopg_arrays, psycopg_cursors, large_cursor, psycopg_2]
    run_checks(checks, servers, servers.stack.close)
