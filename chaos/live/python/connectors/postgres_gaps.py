"""Change capture continues exactly on a promoted standby, and stays stopped if the database has lost or hidden changes."""

import copy
import json
import shutil
import signal
import subprocess
import tempfile
from contextlib import ExitStack
from pathlib import Path

from database import NEWEST, OLDEST, OWNER, Postgres
from fixture import FOLDER, Connectors, eventually, grants, kill_worker, receive, run_checks
from region import Region, free_ports


def clone(pg):
    """A stopped server with a copy of the volume, slots included."""
    other = copy.copy(pg)
    other.data = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="postgres-")))
    pg.process.send_signal(signal.SIGINT)
    pg.process.wait()
    subprocess.run(["cp", "-a", f"{pg.data}/.", other.data], check=True)
    pg.start()
    stack.callback(other.crash)
    return other


def start_standby(pg, **options):
    standby = clone(pg)
    pg.admin("select pg_create_physical_replication_slot('standby', true)")
    with (pg.data / "pg_hba.conf").open("a") as rules:
        rules.write("host replication postgres 127.0.0.1/32 trust\n")
    pg.admin("select pg_reload_conf()")
    (standby.data / "standby.signal").touch()
    if OWNER:
        shutil.chown(standby.data / "standby.signal", OWNER)
    standby.port = free_ports(1)[0]
    standby.settings = pg.settings | {"port": standby.port}
    standby.options = pg.options | options | {"port": standby.port, "hot_standby_feedback": "on", "primary_slot_name": "standby"}
    standby.options["primary_conninfo"] = f"host=127.0.0.1 port={pg.port} user=postgres dbname=shop"
    standby.start()
    return standby


class Capture:
    """A source of a new table, which has the row 0."""

    def __init__(self, pg, name, **configs):
        self.name, self.configs = name, {"tables": name} | configs
        pg.sql(f"create table {name} (id int primary key); insert into {name} values (0)")
        sources.create(name, "postgres", configs=pg.settings | self.configs)
        self.consumer = sources.subscribe(f"{name}-out")
        self.expect("r0")

    def expect(self, *expected):
        events = [json.loads(message.data()) for message in receive(self.consumer, len(expected))]
        found = tuple(event["op"] + str((event["after"] or {}).get("id", "")) for event in events)
        assert found == expected, found

    def insert(self, pg, key):
        pg.sql(f"insert into {self.name} values ({key})")
        self.expect(f"c{key}")

    def stop(self, pg):
        sources.call("POST", f"{self.name}/stop")
        eventually(lambda: pg.admin("select count(*) from pg_stat_activity where usename = 'app'"), "0")

    def move(self, pg, **configs):
        sources.update(self.name, configs=pg.settings | self.configs | configs)
        sources.call("POST", f"{self.name}/start")

    def has_gap(self, cause):
        status = eventually(lambda: sources.status(self.name), lambda status: status.get("gap"))
        assert cause in status["error"] and "set snapshotVersion to" in status["error"] and not status["running"], status

    def gap_metric(self):
        lines = node.http("GET", "/metrics/functions").splitlines()
        return [line.split()[-1] for line in lines if line.startswith("meridian_connector_gap") and f'"{self.name}"' in line]


def write_other_log(pg):
    return pg.sql("create table other as select generate_series(1, 30000); drop table other; select pg_current_wal_lsn()")


def a_restored_volume_is_a_gap_although_its_log_has_passed_the_position():
    for version in (OLDEST, NEWEST):
        pg = Postgres(FOLDER, stack, version)
        capture = Capture(pg, f"restored{version}")
        restored = clone(pg)
        capture.insert(pg, 1)
        capture.stop(pg)
        pg.crash()
        restored.start()
        restored.sql(f"insert into {capture.name} values (2)")
        write_other_log(restored)
        capture.move(restored)
        capture.has_gap("restored to an earlier state")
        restored.crash()
        kill_worker(node)
        capture.has_gap("restored to an earlier state")
        eventually(capture.gap_metric, ["1"])
        restored.start()
        capture.move(restored, snapshotVersion=2)
        capture.expect("t", "r0", "r2")
        eventually(capture.gap_metric, ["0"])
        sources.call("DELETE", capture.name)


def a_promoted_standby_continues_the_stream():
    pg = Postgres(FOLDER, stack, NEWEST)
    standby = start_standby(pg, sync_replication_slots="on")
    pg.admin("alter system set synchronized_standby_slots = standby; select pg_reload_conf()")
    capture = Capture(pg, "promoted")
    capture.stop(pg)
    slot = pg.admin("select slot_name from pg_replication_slots where failover")
    pg.admin(f"ALTER_REPLICATION_SLOT {slot} (FAILOVER false)", "dbname=shop replication=database")
    capture.move(pg)
    capture.insert(pg, 1)

    def is_ready():
        pg.admin("select pg_log_standby_snapshot()")
        return standby.admin("select synced and failover and not temporary from pg_replication_slots")

    eventually(is_ready, "t", seconds=90)
    standby.crash()
    sources.reports("promoted", "waiting for the standby of slot standby")
    standby.start()
    sources.reports("promoted", "streaming changes")
    capture.insert(pg, 2)
    capture.stop(pg)
    pg.sql("insert into promoted values (3)")
    eventually(lambda: standby.sql("select max(id) from promoted"), "3")
    pg.crash()
    standby.admin("select pg_promote(); insert into promoted values (4)")
    capture.move(standby)
    capture.expect("c3", "c4")
    sources.call("DELETE", "promoted")


def a_standby_that_was_behind_is_a_gap_only_if_it_lacks_published_changes():
    pg = Postgres(FOLDER, stack, NEWEST)
    idle, busy = Capture(pg, "idle"), Capture(pg, "busy")
    standby = start_standby(pg)
    idle.insert(pg, 1)
    eventually(lambda: standby.sql("select max(id) from idle"), "1")
    standby.admin("select pg_promote(); insert into idle values (2)")
    busy.insert(pg, 1)
    lsn = write_other_log(pg)
    eventually(lambda: pg.admin(f"select min(confirmed_flush_lsn) >= '{lsn}' from pg_replication_slots"), "t")
    pg.crash()
    for capture in (idle, busy):
        capture.move(standby)
    idle.expect("c2")
    busy.has_gap("timeline 2 lacks changes")
    for name in ("idle", "busy"):
        sources.call("DELETE", name)


def a_publication_that_has_left_out_changes_is_a_gap():
    pg = Postgres(FOLDER, stack, NEWEST)
    pg.admin("create publication given for all tables")
    given = Capture(pg, "given", publicationName="given")
    given.stop(pg)
    pg.admin("alter publication given set (publish_via_partition_root)")
    given.move(pg)
    given.insert(pg, 1)
    pg.admin("""begin; alter publication given set (publish = 'insert'); delete from given where id = 0;
        alter publication given set (publish = 'insert, update, delete, truncate'); commit""")
    given.expect("t", "r1")
    pg.admin("alter publication given set (publish = 'insert')")
    given.has_gap("publication given was altered")
    eventually(lambda: pg.admin("select count(*) from pg_replication_slots"), "0")
    own = Capture(pg, "own")
    name = pg.admin("select pubname from pg_publication where pubname <> 'given'")
    pg.admin(f"alter publication {name} set (publish = 'delete'); insert into own values (1)")
    own.has_gap("was altered or dropped")
    own.move(pg, snapshotVersion=2)
    own.expect("t", "r0", "r1")
    own.insert(pg, 2)
    pg.admin(f"drop publication {name}")
    own.has_gap("was altered or dropped")


with ExitStack() as stack:
    node = Region(FOLDER, "one", *grants())
    stack.callback(node.kill)
    sources = Connectors(node, "source")
    sources.retain()
    eventually(lambda: sources.ask("GET", "")[0], 200)
    checks = [
        a_restored_volume_is_a_gap_although_its_log_has_passed_the_position,
        a_promoted_standby_continues_the_stream,
        a_standby_that_was_behind_is_a_gap_only_if_it_lacks_published_changes,
        a_publication_that_has_left_out_changes_is_a_gap,
    ]
    run_checks(checks)
