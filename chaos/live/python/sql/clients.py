"""psql, psycopg, JDBC and the statements of Grafana against one node, with logins, permissions and limits."""

import socket
import subprocess
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, date, datetime, time, timedelta
from decimal import Decimal

import psycopg
from certificates import CLIENT, SERVER, Authority
from connectors.database import binary
from fixture import ENDLESS, FOLDER, Sql, equal, run_checks
from java_client import CLASSES, FAST_START
from pytest import raises
from region import Region, run, until
from tokens import Keys

PSQL = binary("psql")
JDBC_CLASSES = CLASSES.with_name("java-jdbc")


def start():
    users = FOLDER / "users.htpasswd"
    users.write_text(run("password", "app", stdin="s3cret\n")[1])
    certificate, key = authority.issue("server", SERVER)
    flags = ["--config", keys.config(str(FOLDER / "server.toml"), basic_auth_conf=str(users)), "--worker"]
    flags += ["--tls-cert", certificate, "--tls-key", key, "--tls-client-ca", authority.certificate]
    node = Region(FOLDER, "standalone", *flags, "--sql-port=0", "--sql-tls-port=0", "--https-port=0")
    node.token = keys.token("admin")
    node.http("PUT", "/admin/v2/tenants/acme", {"allowedClusters": ["standalone"]})
    node.http("PUT", "/admin/v2/namespaces/acme/shop")
    sql = Sql(node, "acme/shop", keys.token("app"))
    for topic, action in [("orders", "consume"), ("salaries", "produce")]:
        sql.send_orders(topic, range(4))
        sql.admin("POST", f"{topic}/permissions/app", [action])
    return sql


def set_limits(sql, **limits):
    limits = {"maxSqlMemoryBytes": 1 << 30, "maxSqlSeconds": 120, "maxSqlQueries": 8} | limits
    sql.node.http("POST", "/admin/v2/tenants/acme", {"allowedClusters": ["standalone"], **limits})


def psql(sql):
    commands = ["set application_name = 'x;y'; show application_name; select count(*) from orders", r"\dt", r"\d orders"]
    command = [PSQL, "-XA", "-h127.0.0.1", f"-p{sql.port()}", *(f"-c{one}" for one in commands), "acme/shop"]
    done = subprocess.run(command, env={"PGPASSWORD": sql.token}, capture_output=True, text=True, timeout=120)
    expected = ["x;y", "count\n4", "shop|orders|table|acme\n(1 row)", "city|text|", "__time|timestamp with time zone|"]
    assert not done.stderr and all(part in done.stdout for part in expected), done


def time_zone_at_login(sql: Sql) -> None:
    command = [PSQL, "-XAt", "-h127.0.0.1", f"-p{sql.port()}", "-cselect 1", "acme/shop"]
    for zone, warnings in (("America/New_York", 1), ("UTC", 0)):
        done = subprocess.run(command, env={"PGPASSWORD": sql.token, "PGTZ": zone}, capture_output=True, text=True, timeout=120)
        equal((done.stdout, done.stderr.count("WARNING:  the session's time zone is always UTC")), ("1\n", warnings))


def psycopg_types_and_parameters(sql):
    values = (True, -7, 70_000, 1 << 40, 1.5, float("-inf"), Decimal("-10002.050"), "it's \\'; é", b"\0\xff", None)
    values += (date(1999, 12, 31), time(1, 2, 3, 400), datetime(1969, 1, 2, 3, 4, 5, 6), datetime(2300, 1, 2, tzinfo=UTC))
    values += (timedelta(days=-2, seconds=70, microseconds=500),)
    with sql.connect() as connection:
        for placeholder in ("%t", "%b"):
            query = f"select {', '.join([placeholder] * len(values))}, named_struct('a', array[1])"
            equal(connection.execute(query, values, binary=placeholder == "%b").fetchone(), (*values, {"a": [1]}))
        with raises(psycopg.errors.UndefinedColumn):
            connection.execute("select missing from orders")
        connection.rollback()
        query = "select city, count(*), count(*) from orders where id >= %s group by city order by count desc limit %s"
        equal(connection.execute(query, ("1", 1), prepare=True).fetchall(), [("Köln", 2, 2)])
        connection.pgconn.prepare(b"typed", b"select $1::int, city from orders where __time > $2 limit $3")
        described = connection.pgconn.describe_prepared(b"typed")
        equal([*map(described.param_type, range(3)), *map(described.ftype, range(2))], [23, 1184, 20, 23, 25])


def jdbc(sql):
    if not (JDBC_CLASSES / "JdbcProgram.class").exists():
        return print("NOT RUN: the Java client could not be made")
    url = f"jdbc:postgresql://127.0.0.1:{sql.port()}/acme.shop"
    command = ["java", *FAST_START, "-cp", f"{JDBC_CLASSES}:{JDBC_CLASSES}/*", "JdbcProgram", url, sql.token]
    subprocess.run(command, check=True, timeout=120)


def grafana(sql):
    """The constructs with which its data source lists tables and columns, and those that its time macros expand to."""
    path = "string_to_array(current_setting('search_path'), ',')"
    schema, table, parts = "quote_ident(table_schema)", "quote_ident(table_name)", "parse_ident('orders')"
    in_path = f"""{schema} in (select case when trim(s[i]) = '"$user"' then user else trim(s[i]) end
        from generate_series(array_lower({path}, 1), array_upper({path}, 1)) as i, {path} s)"""
    tables = f"""select case when {in_path} then {table} else {schema} || '.' || {table} end as "table"
        from information_schema.tables where {schema} not in ('pg_catalog') order by case when {in_path} then 0 else 1 end, 1"""
    columns = f"""select quote_ident(column_name) as "column", data_type as "type" from information_schema.columns
        where case when array_length({parts}, 1) = 2 then {schema} = ({parts})[1] and {table} = ({parts})[2]
        else {table} = 'orders' and {in_path} end"""
    series = """select floor(extract(epoch from __time)/1.5e+09)*1.5e+09 AS "time", city as metric, avg(id) from orders
        where __time BETWEEN '2020-01-02T03:04:05.678Z' AND '2100-01-01T00:00:00Z' group by 1, 2 order by 1, 2"""
    with sql.connect(autocommit=True) as connection:
        connection.execute("-- ping")
        equal(connection.execute("select current_setting('server_version_num')::int/100 as version").fetchall(), [(1500,)])
        equal(connection.execute("select extversion from pg_extension where extname = 'timescaledb'").fetchall(), [])
        equal(connection.execute(tables).fetchall(), [("orders",)])
        equal(connection.execute(columns).fetchall()[:2], [("id", "bigint"), ("city", "text")])
        equal(connection.execute(series).fetchall(), [(1.5e9, "Köln", 2), (1.5e9, "Oslo", 1)])
    sql.explains(series, "time 2020-01-02T03:04:05.678Z..2100")


def logins(sql):
    certificate, key = authority.issue("app", CLIENT)
    verified = {"sslmode": "verify-ca", "sslrootcert": authority.certificate}
    by_certificate = {"port": sql.port("sql_tls"), "password": None, "sslcert": certificate, "sslkey": key}
    for options in [verified, {"password": "s3cret", "sslmode": "disable"}, verified | by_certificate]:
        with sql.connect(**options) as connection:
            equal(connection.execute("select current_user").fetchall(), [("app",)])
    for options, reason in [
        ({"password": "wrong"}, "password"),
        ({"dbname": "my shop"}, "TENANT/NAMESPACE"),
        ({"client_encoding": "LATIN1"}, "use UTF8"),
        ({"port": sql.port("sql_tls"), "sslmode": "disable"}, "requires TLS"),
    ]:
        with raises(psycopg.OperationalError, match=reason):
            sql.connect(**options)
    with socket.create_connection(("127.0.0.1", sql.port()), timeout=30) as other:
        other.sendall(b"GET / HTTP/1.1\r\n\r\n")
        assert b"use a PostgreSQL client" in other.makefile("rb").read()


def permissions(sql):
    public = Sql(sql.node)
    public.send_orders("secret", [1])
    public.commit("secret", 1)
    for name in ("salaries", "public.default.secret", "public.default.secret__errors", "public.default.missing"):
        sql.fails(f"select 1 from orders where exists (select 1 from {name})", 403, "app")
    sql.returns("show tables", [["acme", "shop", "orders"]])
    with sql.connect(autocommit=True) as connection:
        sql.admin("POST", "salaries/permissions/app", ["consume"])
        connection.execute("describe salaries")
        sql.admin("DELETE", "salaries/permissions/app")
        with raises(psycopg.errors.InsufficientPrivilege):
            connection.execute("describe salaries")


def read_only(sql):
    file = FOLDER / "rows.csv"
    file.write_text("a\n1\n")
    writes = ["delete from orders", "select 1 into copy", "explain analyze drop table orders", f"copy orders to '{file}'"]
    for query in [*writes, f"create external table t (a int) stored as textfile location '{file}'"]:
        sql.fails(query, 400, "read-only")
    Sql(sql.node).fails(f"select * from '{file}'", 404, "topic")
    sql.fails("select 1; select 2", 400, "exactly one")
    equal(file.read_text(), "a\n1\n")


def limits(sql):
    set_limits(sql, maxSqlSeconds=1)
    sql.fails(ENDLESS, 400, "time limit of 1s")
    set_limits(sql, maxSqlMemoryBytes=64 << 20)
    sql.fails("select array_agg(repeat(value::text, 1000)) from generate_series(1, 100000000)", 400, "memory limit of 64 MiB")
    sql.fails("select length(repeat(city, 100000000)) from orders", 400, "memory limit of 64 MiB")
    set_limits(sql)
    sql.fails("select 1" + "+1" * 100_000, 400, "nested too deeply")
    with sql.connect(autocommit=True) as connection:
        with raises(psycopg.errors.ProgramLimitExceeded, match="64 MiB"):
            connection.execute("select repeat('x', 100000) from generate_series(1, 700)")
        with raises(psycopg.errors.QueryCanceled, match="100ms"):
            connection.execute(f"set statement_timeout = 100; {ENDLESS}")
    equal(sql.metric("queries_total", 'tenant="acme",outcome="memory_limit"'), 2)
    until("CPU time is accounted", lambda: sql.node.http("GET", "/admin/v2/tenants/acme/usage")["functionCpuMs"] > 0)


def concurrency_and_cancellation(sql):
    set_limits(sql, maxSqlQueries=1)
    connection = sql.connect(autocommit=True)
    with ThreadPoolExecutor() as pool:
        endless = pool.submit(connection.execute, ENDLESS)
        sql.wait_for_running(1)
        queued = pool.submit(sql.rows, "select count(*) from orders")
        sql.wait_for_running(2)
        Sql(sql.node).send_orders("other", [1])
        Sql(sql.node).returns("select id from other", [[1]])
        assert not queued.done()
        connection.cancel()
        assert "canceled" in str(endless.exception())
        equal(queued.result(), [[4]])
    connection.pgconn.send_query(ENDLESS.encode())
    sql.wait_for_running(1)
    connection.close()
    sql.wait_for_running(0)
    set_limits(sql, maxSqlQueries=0)
    sql.fails("select 1", 429, "maxSqlQueries")


if __name__ == "__main__":
    keys, authority = Keys(str(FOLDER), "secret"), Authority(str(FOLDER))
    shop = start()
    checks = [psql, time_zone_at_login, psycopg_types_and_parameters, jdbc, grafana, logins, permissions, read_only, limits]
    run_checks([*checks, concurrency_and_cancellation], shop, shop.node.stop)
