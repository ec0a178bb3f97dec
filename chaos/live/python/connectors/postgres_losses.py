"""A copy detects missed events on partitions and through functions, or says that it cannot. Nothing else raises an alarm."""

import json
from contextlib import ExitStack
from typing import Any
from urllib.parse import quote

from confluent_kafka.admin import AdminClient, NewTopic
from database import Postgres
from fixture import FOLDER, Connectors, eventually, grants, kill_worker, receive, run_checks
from functions.fixture import Functions
from region import Region, free_ports, run

GAP = "of the source's events were removed"
[KAFKA_PORT] = free_ports(1)
FLAGS = ["--process-functions", f"--kafka-port={KAFKA_PORT}", *grants()]
FORWARD = "import json\ndef process(input): return json.dumps(json.loads(input))"
# It filters multiples of 3, always fails at 50, fails once at multiples of 40, and also publishes to a second topic.
SELECT = """import json
failed = set()
class Select:
    def process(self, input, context):
        key = json.loads(input)["after"]["id"]
        if key == 50 or (key % 40 == 0 and key not in failed):
            failed.add(key)
            raise ValueError(key)
        context.publish("persistent://public/default/fanned-in", input)
        return input if key % 3 else None
"""


def capture(name: str, topic: str, **settings: Any) -> None:
    pg.sql(f"create table {name} (id int primary key); insert into {name} select generate_series(1, 9)")
    sources.create(f"{name}-source", "postgres", topicName=topic, configs=pg.settings | {"tables": name}, **settings)
    eventually(lambda: sources.status(f"{name}-source")["numWritten"], 9)


def write(name: str, start: str = "Earliest", **configs: Any) -> None:
    pg.sql(f"create table copy.{name} (id int primary key)")
    sinks.create(
        name, "postgres", configs=pg.settings | {"tableName": f"copy.{name}"} | configs, sourceSubscriptionPosition=start
    )


def function(name: str, output: str, code: str = FORWARD, **settings: Any) -> None:
    path = FOLDER / f"{name}.py"
    path.write_text(code)
    functions.create(name, path, output=functions.topic(output), **{"retainOrdering": True} | settings)


def is_copied(name: str, rows: str = "") -> None:
    eventually(lambda: pg.sql(f"table copy.{name} order by id"), pg.sql(f"select * from {rows or name} order by id"))


def copy(name: str) -> None:
    write(name)
    capture(name, f"{name}-in")
    is_copied(name)


def change(name: str, statement: str, events: int) -> None:
    before = sources.status(f"{name}-source")["numWritten"]
    pg.sql(statement)
    eventually(lambda: sources.status(f"{name}-source")["numWritten"], before + events)


def stop(api: Functions, name: str, stats: str = "stats") -> None:
    api.call("POST", f"{name}/stop")
    eventually(lambda: api.admin("GET", f"{name}-in/{stats}")["subscriptions"][f"public/default/{name}"]["consumers"], [])


def skip(name: str) -> None:
    sinks.admin("POST", f"{name}-in/subscription/{quote(f'public/default/{name}', safe='')}/skip_all")


def has_gap(name: str) -> None:
    eventually(lambda: sinks.status(name), lambda status: status["gap"] and GAP in status["error"])


def repair(name: str, version: int = 2) -> None:
    sources.update(f"{name}-source", configs=pg.settings | {"tables": name, "snapshotVersion": version})
    is_copied(name)
    eventually(lambda: sinks.status(name), lambda status: status["running"] and not status["gap"])


def a_loss_on_a_partitioned_topic_is_a_gap() -> None:
    sinks.admin("PUT", "parts-in/partitions", 3)
    copy("parts")
    stop(sinks, "parts", "partitioned-stats")
    change("parts", "delete from parts where id < 3", 2)
    skip("parts")
    sinks.call("POST", "parts/start")
    has_gap("parts")


def numbering_keeps_the_partition_of_each_key() -> None:
    kafka = AdminClient({"bootstrap.servers": f"127.0.0.1:{KAFKA_PORT}"})
    kafka.create_topics([NewTopic("murmur", 3)])["murmur"].result(30)
    sinks.admin("PUT", "java/partitions", 3)
    for topic in ("murmur", "java"):
        consumer = sinks.subscribe(topic)
        capture(f"{topic}_numbered", topic)
        capture(f"{topic}_plain", topic, batchBuilder="KEY_BASED")
        messages = receive(consumer, 18)
        assert sum("MERIDIAN_SEQUENCE" in message.properties() for message in messages) == 9
        assert len({(message.partition_key(), message.topic_name()) for message in messages}) == 9
        for kind in ("numbered", "plain"):
            sources.call("DELETE", f"{topic}_{kind}-source")


def a_loss_before_between_or_after_functions_is_a_gap() -> None:
    write("chain", exactCopy=True)
    function("second", "chain-in", processingGuarantees="EFFECTIVELY_ONCE")
    function("first", "second-in")
    capture("chain", "first-in")
    is_copied("chain")
    for number, (api, name) in enumerate([(functions, "first"), (functions, "second"), (sinks, "chain")], 2):
        eventually(lambda name=name: functions.backlog(name), 0)
        stop(api, name)
        change("chain", f"delete from chain where id = {number}", 1)
        eventually(lambda name=name: functions.backlog(name) > 0)
        skip(name)
        if name == "second":
            pg.sql("insert into chain values (10)")
        api.call("POST", f"{name}/start")
        has_gap("chain")
        repair("chain", number)


def filters_retries_dead_letters_kills_and_new_partitions_raise_no_alarm() -> None:
    for topic in ("picker-in", "picked-in"):
        sinks.admin("PUT", f"{topic}/partitions", 2)
    for name in ("picked", "fanned"):
        write(name, exactCopy=True)
    failures = {"maxMessageRetries": 2, "deadLetterTopic": "failed"}
    function("picker", "picked-in", SELECT, className="picker.Select", parallelism=2, **failures)
    capture("picked", "picker-in")
    faults = [
        lambda: [sinks.admin("POST", f"{topic}/partitions", 3) for topic in ("picker-in", "picked-in")],
        lambda: kill_worker(node),
        lambda: functions.update("picker", parallelism=1),
    ]
    for fault in faults:
        pg.sql("insert into picked select max(id) + generate_series(1, 400) from picked")
        eventually(lambda: pg.sql("select max(id) + 390 > (select max(id) from picked) from copy.picked"), "t")
        fault()
        is_copied("picked", "picked where id % 3 > 0 and id <> 50")
        is_copied("fanned", "picked where id <> 50")
    for name in ("picked", "fanned"):
        assert not sinks.status(name)["latestSinkExceptions"], sinks.status(name)


def a_copy_that_cannot_be_checked_waits_or_warns() -> None:
    write("loose", exactCopy=True)
    function("unordered", "loose-in", retainOrdering=False)
    capture("loose", "unordered-in")
    eventually(lambda: "without sequence numbers" in sinks.status("loose")["error"])
    assert pg.sql("table copy.loose") == ""
    sinks.update("loose", configs=pg.settings | {"tableName": "copy.loose"})
    is_copied("loose")
    capture("late", "late-in")
    write("late", "Latest")
    copy("again")
    sources.call("DELETE", "again-source")
    pg.sql("drop table again")
    capture("again", "again-in")
    copy("emptied")
    pg.sql("drop table copy.emptied; create table copy.emptied (id int primary key)")
    for name in ("late", "emptied"):
        pg.sql(f"insert into {name} values (10)")
        is_copied(name, f"{name} where id = 10")
    kill_worker(node)
    for name, cause in {
        "loose": "without sequence",
        "late": "first events",
        "again": "second source",
        "emptied": "replaced",
    }.items():
        sinks.reports(name, cause)
    repair("late")
    sinks.call("POST", "late/restart")
    eventually(lambda: sinks.status("late"), lambda status: status["running"] and "may differ" not in json.dumps(status))


def old_rows_and_a_recreated_function_are_noticed() -> None:
    write("used", exactCopy=True)
    pg.sql("insert into copy.used values (99)")
    function("renewed", "used-in")
    function("dropper", "dropped", "def process(input): pass", inputs=[functions.topic("renewed-in")])
    capture("used", "renewed-in")
    sinks.reports("used", "empty it")
    pg.sql("truncate copy.used")
    is_copied("used")
    pg.sql("insert into copy.used values (99)")
    repair("used")
    functions.reports("dropper", "a truncation had no result")
    functions.call("DELETE", "renewed")
    change("used", "delete from used where id = 1", 1)
    function("renewed", "used-in", subscriptionPosition="Latest")
    functions.running("renewed")
    pg.sql("insert into used values (10)")
    sinks.reports("used", "first events")


def a_function_at_the_topic_quota_runs_without_numbers() -> None:
    write("limited")
    function("stateless", "limited-in")
    stop(functions, "stateless")
    capture("limited", "stateless-in")
    limit = "/admin/v2/namespaces/public/default/maxTopicsPerNamespace"
    node.http("POST", limit, 1)
    functions.call("POST", "stateless/start")
    is_copied("limited")
    sinks.reports("limited", "without sequence")
    node.http("DELETE", limit)


def an_evicted_backlog_is_a_gap() -> None:
    copy("evicted")
    stop(sinks, "evicted")
    change("evicted", "insert into evicted select generate_series(10, 509)", 500)
    sinks.admin("POST", "evicted-in/backlogQuota", {"limitSize": 1000, "policy": "consumer_backlog_eviction"})
    eventually(lambda: sinks.backlog("evicted"), 0)
    sinks.admin("DELETE", "evicted-in/backlogQuota")
    sinks.call("POST", "evicted/start")
    has_gap("evicted")
    repair("evicted")


def cli(*arguments: str) -> None:
    code, _, error = run(*arguments, "--admin-url", f"http://127.0.0.1:{node.ports['http']}")
    assert code == 0, error


def a_restored_source_stops_and_a_snapshot_repairs_its_copy() -> None:
    write("saved", exactCopy=True)
    function("saver", "saved-in")
    capture("saved", "saver-in")
    is_copied("saved")
    cli("backup", "--to", str(FOLDER / "repository"))
    lsn = pg.sql("insert into saved select generate_series(10, 99); select pg_current_wal_lsn()")
    is_copied("saved")
    eventually(lambda: pg.admin(f"select min(confirmed_flush_lsn) >= '{lsn}' from pg_replication_slots"), "t")
    node.kill()
    pg.sql("delete from saved where id > 5")
    node.folder = str(FOLDER / "restored")
    node.start()
    cli("restore", "--from", str(FOLDER / "repository"))
    sources.reports("saved-source", "is ahead of the source")
    repair("saved")
    stop(sinks, "saved")
    pg.sql("delete from saved where id = 1")
    eventually(lambda: sinks.backlog("saved") > 0)
    skip("saved")
    sinks.call("POST", "saved/start")
    has_gap("saved")


with ExitStack() as stack:
    pg, node = Postgres(FOLDER, stack), Region(FOLDER, "one", *FLAGS)
    stack.callback(node.kill)
    sources, sinks, functions = Connectors(node, "source"), Connectors(node, "sink"), Functions(node)
    for each in (sources, sinks, functions):
        stack.callback(each.client.close)
    eventually(lambda: sources.ask("GET", "")[0], 200)
    pg.sql("create schema copy")
    checks = [
        a_restored_source_stops_and_a_snapshot_repairs_its_copy,
        a_loss_on_a_partitioned_topic_is_a_gap,
        numbering_keeps_the_partition_of_each_key,
        a_loss_before_between_or_after_functions_is_a_gap,
        filters_retries_dead_letters_kills_and_new_partitions_raise_no_alarm,
        a_copy_that_cannot_be_checked_waits_or_warns,
        old_rows_and_a_recreated_function_are_noticed,
        an_evicted_backlog_is_a_gap,
        a_function_at_the_topic_quota_runs_without_numbers,
    ]
    run_checks(checks)
