"""Tables that join or leave a mirror, and tables of compacted change events, have the source's rows or an error."""

import json
from contextlib import ExitStack
from typing import Any

from fixture import eventually
from mirror import main
from mirrored import Mirrors, topic_of
from region import run


def create(m: Mirrors, schema: str, *names: str) -> None:
    m.pg.sql(f"create schema if not exists {schema}")
    for name in names:
        m.pg.sql(f"create table {schema}.{name} (id int primary key); insert into {schema}.{name} values (1)")


def mirror(m: Mirrors, schema: str, *awaited: str) -> None:
    configs = m.pg.settings | {"tables": f"{schema}.*"}
    m.sources.create(schema, "postgres", topicName=None, configs=configs, mirror={"commitIntervalMs": 100})
    for name in awaited:
        m.await_equal(f"{schema}.{name}", f"{schema}.{schema}.{name}")


def compact(m: Mirrors, topic: str) -> None:
    m.tables.admin("PUT", f"{topic}/compaction")
    eventually(lambda: m.tables.admin("GET", f"{topic}/compaction")["status"], "SUCCESS")


def a_table_that_leaves_during_a_reload_or_a_recreation_stops(m: Mirrors) -> None:
    create(m, "s", "a", "b", "c")
    mirror(m, "s", "a", "b", "c")
    m.sources.update("s", configs=m.pg.settings | {"tables": ["s.b", "s.c"], "snapshotVersion": 2})
    m.tables.reports("s.s.a", "removed from the setting tables")
    m.await_equal("s.b", "s.s.b")
    m.sources.call("DELETE", "s")
    m.pg.sql("drop table s.b; insert into s.c values (2)")
    mirror(m, "s", "a", "c")
    eventually(lambda: "created again" in m.queried("s.s.b"))


def a_table_at_the_topic_quota_holds_back_no_other(main_tenant: Mirrors) -> None:
    node = main_tenant.node
    tenant: dict[str, Any] = {"adminRoles": [], "allowedClusters": [node.name]}
    node.http("PUT", "/admin/v2/tenants/acme", tenant)
    node.http("PUT", "/admin/v2/namespaces/acme/shop")
    with ExitStack() as stack:
        m = Mirrors(node, main_tenant.pg, stack, "acme/shop")
        create(m, "q", "a")
        mirror(m, "q", "a")
        node.http("POST", "/admin/v2/tenants/acme", tenant | {"maxTopics": 1})
        create(m, "q", "b")
        m.sources.reports("q", "table q.b is not captured")
        m.pg.sql("insert into q.b values (2); insert into q.a values (2)")
        m.await_equal("q.a", "q.q.a")
        node.http("POST", "/admin/v2/tenants/acme", tenant | {"maxTopics": 100})
        m.await_equal("q.b", "q.q.b")


def a_disabled_mirror_is_an_error_also_after_compaction(m: Mirrors) -> None:
    topic = topic_of("off")
    create(m, "public", "off")
    m.create("off")
    m.await_equal("off")
    compact(m, topic)
    m.tables.admin("DELETE", f"{topic}/table")
    assert "has no table" in m.queried(topic)
    m.sources.call("PUT", "off?reload=true", sourceConfig={})
    m.await_equal("off")


def a_new_table_of_a_compacted_topic_has_no_truncated_rows(m: Mirrors) -> None:
    create(m, "public", "stock")
    m.tables.admin("PUT", "stock-out")
    compact(m, "stock-out")
    m.sources.create("stock", "postgres", configs=m.pg.settings | {"tables": "stock", "format": "rows"})
    eventually(lambda: m.sources.status("stock")["numWritten"], 1)
    m.pg.sql("truncate stock; insert into stock values (77)")
    eventually(lambda: m.sources.status("stock")["numWritten"], 3)
    m.tables.admin("PUT", "stock-out/unload")
    compact(m, "stock-out")
    eventually(lambda: m.tables.admin("GET", "stock-out/internalStats")["numberOfEntries"], 0)
    m.tables.enable("stock-out", mode="latest")
    m.tables.wait_for("stock-out", rows=1, errorRows=0, backlog=0)
    assert m.tables.rows("stock-out", "__key") == ['{"id":77}']


def the_command_warns_of_generated_columns(m: Mirrors) -> None:
    m.pg.sql("""create table sums (id int primary key, twice int generated always as (2 * id) stored);
        create publication given for table sums""")
    login = ["--admin-url", f"http://127.0.0.1:{m.node.ports['http']}", "--auth-token", f"token:{m.node.token}"]
    for name, configs in [("own", {}), ("given", {"publicationName": "given"})]:
        config = json.dumps(m.pg.settings | {"tables": "sums"} | configs)
        result = run("admin", "sources", "mirror", "--name", name, "--source-config", config, *login)
        assert result[0] == 0 and "generated columns are not mirrored" in str(result), result


main(
    a_table_that_leaves_during_a_reload_or_a_recreation_stops,
    a_disabled_mirror_is_an_error_also_after_compaction,
    a_new_table_of_a_compacted_topic_has_no_truncated_rows,
    the_command_warns_of_generated_columns,
    # It ends the server.
    a_table_at_the_topic_quota_holds_back_no_other,
)
