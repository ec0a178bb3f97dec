"""Change capture and the sink stay exact while the worker, PostgreSQL and the broker are killed.

KILLS is the number of kills inside the snapshot, and again inside one large transaction."""

import itertools
import json
import math
import os
import select
import socket
import socketserver
import threading
from contextlib import ExitStack, suppress

from database import Postgres
from fixture import FOLDER, Connectors, eventually, grants, kill_worker, receive, run_checks
from region import Region

KILLS = int(os.environ.get("KILLS", 2))
# Enough for one full batch, but not for two.
STEP_BYTES, ROW_BYTES = 1_200_000, 1800
ROWS = (KILLS + 1) * STEP_BYTES // ROW_BYTES


class Relay(socketserver.BaseRequestHandler):
    """A proxy before PostgreSQL. A connection stalls after `limit` bytes of responses, or after a COMMIT."""

    limit, holds_commits, keep_alives = math.inf, False, 0

    def handle(self):
        left = Relay.limit
        with suppress(OSError), socket.create_connection(("127.0.0.1", pg.port)) as server:
            for end in (server, self.request):
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := (ready := select.select([server, self.request], [], [])[0][0]).recv(65536):
                if ready is not server:
                    left = 0 if Relay.holds_commits and b"COMMIT\0" in data else left
                    Relay.keep_alives += data.startswith(b"d\0\0\0&r")
                    server.sendall(data)
                elif left > 0:
                    left -= len(data)
                    self.request.sendall(data)


def kill_next():
    victim = next(victims)
    if victim == "worker":
        kill_worker(node)
    elif victim == "postgres":
        pg.crash()
        pg.start()
    else:
        node.kill()
        node.start()


def position(key):
    status, positions = sources.ask("GET", "items/positions")
    return json.loads(positions.get(key, "null")) if status == 200 else None


def insert(first):
    """The order of these keys differs between the column's collation and their bytes."""
    key = "n % 3, substr('aBcD', n % 4 + 1, 1) || n"
    return f"insert into items select {key}, 0, repeat('x', {ROW_BYTES}) from generate_series({first}, {first + ROWS}) n"


def replay(consumer):
    """Applies the events up to a new row. Each must follow from the previous one of its key."""
    pg.sql("insert into items values (9, 'end', 0, '')")
    state = {}
    while (9, "end") not in state:
        message = consumer.receive(60_000)
        event, key = json.loads(message.data()), tuple(json.loads(message.partition_key()).values())
        assert (key in state) == (event["op"] in "ud"), (key, event["op"])
        version = state.pop(key, None)
        if event["op"] != "d":
            state[key] = event["after"]["version"]
            assert version is None or state[key] == version + 1, key
    assert state == {(row["shard"], row["name"]): row["version"] for row in pg.rows("select shard, name, version from items")}


def a_source_that_waits_for_a_commit_to_be_visible_sends_keep_alives():
    pg.sql("create table late (id int primary key, large text); alter table late alter large set storage external")
    pg.sql("insert into late values (1, repeat('x', 9000))")
    sources.create("late", "postgres", configs=relayed | {"tables": "late"})
    sources.reports("late", "streaming changes")
    pg.admin("alter system set synchronous_standby_names = absent; select pg_reload_conf()")
    eventually(lambda: pg.admin("show synchronous_standby_names"), "absent")
    # The checkpointer activates that setting.
    pg.admin("checkpoint")
    threading.Thread(target=pg.sql, args=["update late set id = 2"], daemon=True).start()
    eventually(lambda: pg.admin("select count(*) from pg_stat_activity where wait_event = 'SyncRep'"), lambda count: count != "0")
    before = Relay.keep_alives
    eventually(lambda: Relay.keep_alives >= before + 2)
    pg.admin("alter system reset synchronous_standby_names; select pg_reload_conf()")
    assert json.loads(receive(sources.subscribe("late-out"), 3)[2].data())["after"] == {"id": 2, "large": "x" * 9000}
    sources.call("DELETE", "late")


def every_change_is_published_once():
    pg.sql('create table items (shard int, name text collate "en-x-icu", version int, filler text, primary key (shard, name))')
    pg.sql(f"create table copy (like items including all); {insert(0)}")
    sinks.create("copy", "postgres", inputs=["items-out"], configs=pg.settings | {"tableName": "copy"})
    Relay.limit, last = STEP_BYTES, None
    sources.create("items", "postgres", configs=relayed | {"tables": "items"})
    for kill in range(KILLS):
        last = eventually(lambda: position('table/"public"."items"'), lambda now, last=last: "up_to" in str(now) and now != last)
        some = "(shard, name) in (select shard, name from items order by random() limit 40)"
        pg.sql(f"""update items set version = version + 1 where {some}; delete from items where {some};
            update items set shard = 2 - shard where shard <> 1 and {some};
            insert into items values (0, 'A{kill}', 0, ''), (2, 'z{kill}', 0, '')""")
        Relay.limit = STEP_BYTES if kill < KILLS - 1 else math.inf
        kill_next()
    sources.reports("items", "streaming changes")
    sources.call("POST", "items/stop")
    eventually(lambda: pg.sql("select active from pg_replication_slots"), "f")
    Relay.limit, last = STEP_BYTES, int(pg.sql("select pg_current_wal_lsn() - '0/0'"))
    pg.sql(f"begin; {insert(2 * ROWS)}; update items set version = version + 1 where name like '%00'; commit")
    sources.call("POST", "items/start")
    for kill in range(KILLS):
        last = eventually(lambda: position("stream"), lambda now, last=last: now and now[1]["change_lsn"] > last)[1]["change_lsn"]
        # The server sends the transaction from its start again.
        Relay.limit = Relay.limit + STEP_BYTES if kill < KILLS - 1 else math.inf
        kill_next()
    replay(Connectors(node, "source").subscribe("items-out"))
    eventually(
        lambda: pg.sql("select count(*) from ((table items except table copy) union (table copy except table items)) d"), "0"
    )


def a_batch_that_was_committed_but_not_acknowledged_is_not_inserted_again():
    pg.sql("create table journal (n int)")
    sinks.create("journal", "postgres", configs=relayed | {"tableName": "journal", "insertMode": "insert", "batchSize": 70})
    Relay.holds_commits = True
    Connectors(node, "sink").send("journal-in", [json.dumps({"n": n}) for n in range(200)])
    eventually(lambda: pg.sql("select count(*) > 0 from journal"), "t")
    Relay.holds_commits = False
    kill_worker(node)
    eventually(lambda: sinks.backlog("journal"), 0)
    assert pg.sql("select n from journal order by n").split() == [str(n) for n in range(200)]


with ExitStack() as stack:
    pg, node = Postgres(FOLDER, stack), Region(FOLDER, "one", *grants())
    stack.callback(node.kill)
    relay = socketserver.ThreadingTCPServer(("127.0.0.1", 0), Relay)
    relay.daemon_threads = True
    threading.Thread(target=relay.serve_forever, daemon=True).start()
    relayed, victims = pg.settings | {"port": relay.server_address[1]}, itertools.cycle(["worker", "postgres", "broker"])
    sources, sinks = Connectors(node, "source"), Connectors(node, "sink")
    sources.retain()
    eventually(lambda: sources.ask("GET", "")[0], 200)
    run_checks(
        [
            a_source_that_waits_for_a_commit_to_be_visible_sends_keep_alives,
            every_change_is_published_once,
            a_batch_that_was_committed_but_not_acknowledged_is_not_inserted_again,
        ]
    )
