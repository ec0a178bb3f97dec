"""A mirror or an exact copy that has missed change events stops, and a new snapshot repairs it."""

import json
from contextlib import ExitStack
from typing import Any
from urllib.parse import quote

from connectors.database import Postgres
from connectors.fixture import Connectors, grants
from fixture import FOLDER, eventually, run_checks
from mirrored import HOUR_MS, Mirrors, topic_of
from region import Region, run

GAP = "2 of the source's events were removed"


def create_table(name: str) -> None:
    pg.sql(f"create table {name} (id int primary key); create table copy.{name} (id int primary key)")
    pg.sql(f"insert into {name} select generate_series(1, 5)")


def copied(name: str) -> str:
    return " ".join(pg.sql(f"table copy.{name} order by id").split())


def sink_configs(name: str, **configs: Any) -> Any:
    return pg.settings | {"tableName": f"copy.{name}", "sourceTable": name} | configs


def capture(name: str, topic: str) -> None:
    create_table(name)
    m.sources.create(f"{name}-source", "postgres", topicName=topic, configs=pg.settings | {"tables": name})
    eventually(lambda: m.sources.status(f"{name}-source")["numWritten"], 5)


def copy(name: str) -> None:
    capture(name, f"{name}-in")
    sinks.create(name, "postgres", configs=sink_configs(name))
    eventually(lambda: copied(name), "1 2 3 4 5")


def lose_two_deletes(sink: str, table: str) -> None:
    sinks.call("POST", f"{sink}/stop")
    (subscription,) = sinks.admin("GET", f"{sink}-in/subscriptions")
    eventually(lambda: sinks.admin("GET", f"{sink}-in/stats")["subscriptions"][subscription]["consumers"], [])
    pg.sql(f"delete from {table} where id < 3")
    eventually(lambda: m.sources.status(f"{table}-source")["numWritten"], 7)
    sinks.admin("POST", f"{sink}-in/subscription/{quote(subscription, safe='')}/skip_all")


def a_sink_that_lacks_the_last_events_stops_until_a_snapshot() -> None:
    copy("idle")
    lose_two_deletes("idle", "idle")
    sinks.call("POST", "idle/start")
    eventually(lambda: sinks.status("idle"), lambda status: status["gap"] and GAP in status["error"])
    m.sources.update("idle-source", configs=pg.settings | {"tables": "idle", "snapshotVersion": 2})
    eventually(lambda: copied("idle"), "3 4 5")
    eventually(lambda: sinks.status("idle"), lambda status: status["running"] and not status["gap"])


def a_sink_applies_nothing_after_a_gap_unless_it_may_differ() -> None:
    copy("busy")
    lose_two_deletes("busy", "busy")
    pg.sql("insert into busy values (6)")
    sinks.call("POST", "busy/start")
    eventually(lambda: pg.sql("select sum((watermark->'missed')::int) from copy.meridian_sink_positions"), "2")
    sinks.call("POST", "busy/restart")
    eventually(lambda: GAP in sinks.status("busy")["error"], True)
    sinks.update("busy", configs=sink_configs("busy", exactCopy=False))
    eventually(lambda: sinks.status("busy")["running"], True)
    pg.sql("insert into busy values (7)")
    eventually(lambda: copied("busy"), "1 2 3 4 5 7")
    sinks.reports("busy", "has a gap")


def the_gap_of_another_source_does_not_stop_a_sink() -> None:
    capture("other", "shared-in")
    copy("shared")
    lose_two_deletes("shared", "other")
    pg.sql("insert into other values (6)")
    eventually(lambda: m.sources.status("other-source")["numWritten"], 8)
    pg.sql("insert into shared values (6)")
    sinks.call("POST", "shared/start")
    eventually(lambda: copied("shared"), "1 2 3 4 5 6")


def mirror_with_uncommitted_deletes(name: str) -> str:
    create_table(name)
    m.create(name)
    m.await_equal(name)
    m.tables.enable(topic_of(name), commitIntervalMs=HOUR_MS)
    m.await_equal(name)
    pg.sql(f"delete from {name} where id < 3")
    eventually(lambda: m.queried(topic_of(name)), m.expected(name))
    return topic_of(name)


def a_mirror_commits_its_buffer_when_the_topic_is_truncated() -> None:
    m.tables.admin("DELETE", f"{mirror_with_uncommitted_deletes('buffered')}/truncate")
    m.await_equal("buffered")


def restart(flags: list[str]) -> None:
    node.kill()
    node.flags = flags
    node.start()


def a_mirror_that_has_lost_events_stops_until_it_is_reloaded() -> None:
    topics = {name: mirror_with_uncommitted_deletes(name) for name in ("last", "middle")}
    # Without a worker, no writer can commit them.
    restart([])
    for topic in topics.values():
        m.tables.admin("DELETE", f"{topic}/truncate")
    pg.sql("insert into middle values (6)")
    restart(grants())
    for name, topic in topics.items():
        m.tables.reports(topic, GAP)
        assert GAP in m.queried(topic)
        m.sources.call("PUT", f"{name}?reload=true", sourceConfig={})
        m.await_equal(name)


def a_deployment_warns_of_what_it_cannot_capture_or_clean_up() -> None:
    pg.admin("create database second owner app")
    pg.sql("""create schema odd; create table odd.derived (n int, id int generated always as (n + 1) stored primary key);
        create table odd.hidden (id int primary key);
        alter table odd.hidden enable row level security, force row level security""")
    command = ["admin", "sources", "mirror", "--name", "odd", "--admin-url", f"http://127.0.0.1:{node.ports['http']}"]
    for database, warnings in [("shop", ["key has a generated column", "BYPASSRLS"]), ("second", ["pg_drop_replication_slot"])]:
        result = run(*command, "--source-config", json.dumps(pg.settings | {"tables": "odd.*", "database": database}))
        assert result[0] == 0 and all(warning in str(result) for warning in warnings), result


with ExitStack() as stack:
    pg, node = Postgres(FOLDER, stack), Region(FOLDER, "one", *grants())
    m, sinks = Mirrors(node, pg, stack), Connectors(node, "sink")
    stack.callback(sinks.client.close)
    sinks.retain()
    pg.sql("create schema copy")
    checks = [
        a_sink_that_lacks_the_last_events_stops_until_a_snapshot,
        a_sink_applies_nothing_after_a_gap_unless_it_may_differ,
        the_gap_of_another_source_does_not_stop_a_sink,
        a_mirror_commits_its_buffer_when_the_topic_is_truncated,
        a_mirror_that_has_lost_events_stops_until_it_is_reloaded,
        a_deployment_warns_of_what_it_cannot_capture_or_clean_up,
    ]
    run_checks(checks)
