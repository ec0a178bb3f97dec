"""Queries on three nodes: the log alone, tables with the log after them, pruning, and the loss of a node."""

import os
import threading
from concurrent.futures import ThreadPoolExecutor

from cluster import Cluster
from fixture import FOLDER, Sql, equal, run_checks
from pulsar.schema import AvroSchema, Double, Long, Record, String
from region import until


def topic_without_schema(sql):
    producer = sql.producer("Raw-Events")
    for payload in ['{"a": {"b": [1, 20]}, "s": "é"}'.encode(), b'\xef\xbb\xbf{"a": {"b": [300]}, "s": null}\r\n', b"\xff"]:
        producer.send(payload, partition_key="k", properties={"h": "v"})
    query = "\ufeffSELECT (value->'a'->'b'->>-1)::int, value->>'s', __key, __headers['h']\r\n"
    expected = [[20, "é", "k", "v"], [300, None, "k", "v"], [None, None, "k", "v"]]
    sql.returns(query + 'FROM PUBLIC.default."Raw-Events" ORDER BY __offset;\r\n\r\n', expected)
    sql.returns('select value, __headers from "Raw-Events" where __offset = $1', [["/w==", {"h": "v"}]], parameters=[2])
    _, body = sql.ask('select * from "Raw-Events"', maxRows=2)
    equal((len(body["rows"]), body["truncated"]), (2, True))
    sql.fails("select * from raw-events", 400, '"my-topic"')
    sql.fails('select * from "raw-events"', 404, "does not exist")
    sql.returns("show tables like '%vents'", [["public", "default", "Raw-Events"]])
    assert ["__headers", "map(key text, value text)"] in sql.rows('describe "Raw-Events"')
    until("no subscription is left", lambda: not sql.admin("GET", "Raw-Events/stats")["subscriptions"])


def literals_and_patterns(sql):
    prices = "(select column1::numeric(12, 2) d, column1::float8 f from (values ('1234567.89'), ('-0.07')))"
    conditions = "d = 1234567.89, d > 1234567.89, d in (1234567.89, -0.07), d = $1, d = f, d > 1e-300"
    expected = [[False, False, True, False, True, False], [True, False, True, True, True, True]]
    sql.returns(f"select {conditions} from {prices} order by d", expected, parameters=[1234567.89])
    sql.producer("bytes").send(b"\xff")
    sql.returns(r"select '\xff'::bytea, try_cast(value as text) from bytes where value = '\xFF'", [["/w==", None]])
    sql.returns("select to_char(date '2026-01-02', '%d.%m.')", [["02.01."]])
    sql.returns("select to_char(date '2026-01-02', 'DD.MM.')", [["02.01."]])
    sql.fails("select 'abc' similar to 'a%'", 400, "use LIKE")


def changed_types_without_a_table(sql):
    class Order(Record):
        id = Double()

    sql.send_orders("retyped", [1])
    sql.admin("PUT", "retyped/schemaCompatibilityStrategy", "ALWAYS_COMPATIBLE")
    sql.producer("retyped", schema=AvroSchema(Order)).send(Order(id=0.5))
    sql.returns("select sum(id) from retyped", [[1.5]])


def seeks_in_the_log(sql):
    sql.send_orders("long", range(10))
    [[middle]] = sql.rows("select now()")
    sql.send_orders("long", range(10, 20))
    for condition, expected in [("__offset between 16 and 18", [16, 18]), (f"__time > '{middle}'", [10, 19])]:
        sql.returns(f"select min(id), max(id) from long where {condition}", [expected])
    sent = sql.admin("GET", "long/stats")["msgOutCounter"]
    assert sent < 20, sent
    producer = sql.producer("chunks", chunking_enabled=True)
    for size in (1, 11 << 20):
        producer.send(b"x" * size)
    sql.returns("select octet_length(value::text) from chunks where __offset = 3", [[11 << 20]])


def compacted_topic(sql):
    producer = sql.producer("compacted")
    for key in "abb":
        producer.send(b"1", partition_key=key)
    sql.admin("PUT", "compacted/compaction")
    until("compaction ends", lambda: sql.admin("GET", "compacted/compaction")["status"] != "RUNNING")
    equal(sql.admin("GET", "compacted/compaction"), {"status": "SUCCESS", "lastError": ""})
    sql.admin("PUT", "compacted/unload")
    sql.producer("compacted").send(b"1", partition_key="c")
    sql.admin("POST", "compacted/trim")
    sql.returns("select __key, __offset from compacted where __time > '2020-01-01' order by 1", [["a", 0], ["b", 2], ["c", 3]])


def table_and_log(sql):
    class Order(Record):
        id = Long()
        city = String()
        note = String(default=None, required_default=True)

    sql.admin("PUT", "orders/partitions", 3)
    sql.send_orders("orders-partition-0", range(10))
    sql.commit("orders", 10)
    [[middle]] = sql.rows("select now()")
    sql.send_orders("orders-partition-0", range(10, 15))
    sql.producer("orders-partition-1", schema=AvroSchema(Order)).send(Order(id=15, note="new"))
    sql.returns("select count(*), sum(id), count(note) from orders", [[16, 120, 1]])
    steps = "with recursive r(n) as (select 0 union all select n + 8 from r join orders on id = n)"
    sql.returns(f"{steps} select distinct abs(n) from r order by abs(n)", [[0], [8], [16]])
    sql.returns("select count(*) from orders", [[16]])
    sql.explains("select id from orders limit 1", "columns=[id]", "limit=1", "files=1/", "row_groups=1/1")
    sql.explains("select id from orders where __partition = 2", "log_partitions=1/3", "files=0/")
    sql.explains("select id from orders where __offset > 20", "log_0=[offset 21..]", "files=0/")
    sql.explains("select id from orders where __time < now() - interval '1 day'", "log_0=[time ..2", "files=0/")
    sql.returns("select min(id), count(*) from orders where __time > $1", [[10, 6]], parameters=[middle])


def latest_values_and_errors(sql):
    producer = sql.producer("stock")
    producer.send(b"no key")
    for key, value in ["a1", "b1", "b2", "c1"]:
        producer.send(value.encode(), partition_key=key)
    sql.commit("stock", 3, mode="latest")
    for key, value in ["a2", "a3", ("c", ""), "d1"]:
        producer.send(value.encode(), partition_key=key)
    producer.send(b"none again")
    sql.returns("select __key || value::text from stock order by 1", [["a3"], ["b2"], ["d1"]])
    sql.returns("select count(*) from stock", [[3]])
    sql.returns("select __key from stock where __offset < 5", [["b"]])
    sql.returns("select value::text from stock__errors where error like '%key%' order by 1", [["no key"], ["none again"]])


def corrupt_records_and_recursive_schemas(sql):
    sql.send_orders("mixed", [1])
    sql.producer("mixed").send(b"\xff" * 12)
    sql.returns("select id from mixed union all select -__offset from mixed__errors order by 1", [[-1], [1]])
    sql.producer("tree").send(b"\0")
    schema = '{"type": "record", "name": "N", "fields": [{"name": "next", "type": ["null", "N"]}]}'
    sql.node.http("POST", "/admin/v2/schemas/public/default/tree/schema", {"type": "AVRO", "schema": schema, "properties": {}})
    sql.fails("select * from tree", 400, "recursive")
    sql.returns("select value from tree__errors", [["AA=="]])


def log_trimmed_during_a_query(sql):
    sql.send_orders("moving", [0])
    sql.commit("moving", 1)
    sql.send_orders("moving", [1, 2])
    sql.send_orders("slow", range(5))
    rate = {"dispatchThrottlingRateInMsg": 1, "dispatchThrottlingRateInByte": -1, "ratePeriodInSecond": 600}
    sql.admin("POST", "slow/dispatchRate", rate)
    with ThreadPoolExecutor() as pool:
        result = pool.submit(sql.rows, "select id from moving where id < (select count(*) from slow) order by 1")
        until("the subquery waits", lambda: sql.admin("GET", "slow/stats")["subscriptions"])
        sql.commit("moving", 3)
        sql.admin("DELETE", "moving/truncate")
        assert not result.done()
        sql.admin("DELETE", "slow/dispatchRate")
        equal(result.result(), [[0], [1], [2]])
    assert sql.admin("GET", "slow/stats")["msgOutCounter"] >= 10, "the query has run only once"


def missing_files(sql):
    sql.send_orders("lost", [1])
    sql.commit("lost", 1)
    for file in (FOLDER / "tables").rglob("*.parquet"):
        if "lost" in str(file.relative_to(FOLDER)):
            file.unlink()
    sql.fails("select id from lost", 503, "cannot read persistent://public/default/lost")
    sql.send_orders("lost", [2])


def exact_during_commits_and_after_a_kill(sql):
    sql.admin("PUT", "flow/partitions", 2)
    sql.admin("PUT", "flow/table", {"commitIntervalMs": 200})
    producer, stopped, sent = sql.producer("flow"), threading.Event(), []

    def publish():
        while not stopped.wait(0.01):
            sent.append(producer.send(str(len(sent)).encode()))

    thread = threading.Thread(target=publish, daemon=True)
    thread.start()
    try:
        for _ in range(int(os.environ.get("QUERIES", "4"))):
            before = len(sent)
            query = "select count(*) - count(distinct value), count(*) filter (where value::text::int < $1) from flow"
            sql.returns(query, [[0, before]], parameters=[before])
    finally:
        stopped.set()
        thread.join()
    sql.client.close()
    cluster.owner("persistent://public/default/flow-partition-0").kill()
    survivor, query = Sql(cluster.any()), "select count(distinct value), count(*) from flow"
    until("a query succeeds", lambda: survivor.ask(query)[0] == 200, 60)
    with survivor.connect() as connection:
        equal(connection.execute(query).fetchall(), [(len(sent), len(sent))])


if __name__ == "__main__":
    os.environ["MERIDIAN_SERVER__SQL_PORT"] = "0"
    cluster = Cluster(FOLDER, extra=f'[worker]\nenabled = true\nargs = ["--tables={FOLDER / "tables"}"]')
    checks = [topic_without_schema, seeks_in_the_log, compacted_topic, table_and_log, latest_values_and_errors]
    checks += [corrupt_records_and_recursive_schemas, log_trimmed_during_a_query, missing_files]
    checks += [literals_and_patterns, changed_types_without_a_table, exact_during_commits_and_after_a_kill]
    run_checks(checks, Sql(cluster.nodes[0], peers=cluster.nodes[1:]), cluster.stop)
