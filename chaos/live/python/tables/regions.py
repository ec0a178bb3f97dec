"""Tables follow permissions, a failover with late messages and a restore, and stay with their tenant."""

import os

import pytest
from backups import Operator
from fixture import FOLDER, Tables, eventually, run_checks
from pyiceberg.exceptions import ForbiddenError, UnauthorizedError
from region import Region, joined, run

KEY, CONFIG = FOLDER / "secret.key", FOLDER / "broker.conf"
FLAGS = ["--worker", f"--tables={FOLDER / 'tables'}", f"--broker-conf={CONFIG}"]


def cli(*words: str) -> str:
    code, out, error = run(*words)
    assert code == 0, (words, out, error)
    return out.strip()


def token(role: str) -> str:
    return cli("token", "create", "--secret-key", str(KEY), "--subject", role)


def operate(t: Tables, *words: str) -> None:
    cli(*words, *Operator([t.node], "", t.token).region)


def service_url(t: Tables) -> str:
    return f"--service-url=pulsar://127.0.0.1:{t.node.ports['pulsar']}"


def permissions(east: Tables, _: Tables) -> None:
    for topic, action in (("open", "consume"), ("closed", "produce")):
        east.enable(topic)
        east.admin("POST", f"{topic}/permissions/analyst", [action])
    analyst = token("analyst")
    catalog = east.catalog(token=analyst)
    assert (catalog.list_namespaces(), catalog.list_namespaces("acme")) == ([("acme",)], [("acme", "orders")])
    assert catalog.list_tables("acme.orders") == [("acme", "orders", "open")]
    assert east.rows("open", token=analyst) == east.rows("open__errors", token=analyst) == []
    for name in ("acme.orders.closed", "acme.orders.closed__errors", "acme.orders.missing", "public.default.other"):
        with pytest.raises(ForbiddenError):
            catalog.load_table(name)
    with pytest.raises(UnauthorizedError):
        east.catalog(token="wrong")
    [subscription] = east.admin("GET", "open/subscriptions")
    for path in (east.route("open"), f"/admin/v2/persistent/acme/orders/open/subscription/{subscription}?force=true"):
        assert east.node.ask("DELETE", path, token=analyst)[0] in (401, 403)
    for topic in ("open", "closed"):
        east.node.http("DELETE", east.route(topic))


def queried(t: Tables) -> list[int]:
    result = t.node.http("POST", "/admin/v2/sql", {"query": "select value::text::int from acme.orders.t order by 1"})
    return [value for [value] in result["rows"]]


def subscriptions(t: Tables, topic: str) -> list[str]:
    status, names = t.node.ask("GET", f"/admin/v2/persistent/acme/orders/{topic}/subscriptions")
    return [] if status == 404 else names


def failover(east: Tables, west: Tables) -> None:
    east.enable("t")
    east.send("t", range(10))
    east.wait_for("t", rows=10, backlog=0)
    west.wait_for("t", state="standby", backlog=0)
    assert queried(west) == list(range(10))
    west.node.kill()
    # The standby region lacks both of these, and the table has the first.
    east.send("t", range(10, 20))
    east.wait_for("t", rows=20)
    (FOLDER / "tables").rename(FOLDER / "away")
    east.send("t", range(20, 30))
    east.reports("t", "cannot open directory")
    east.node.kill()
    (FOLDER / "away").rename(FOLDER / "tables")
    west.node.start()
    operate(west, "geo", "failover", "--namespace", "acme/orders", "--to", "west")
    west.send("t", range(30, 40))
    assert queried(west) == [*range(20), *range(30, 40)]
    west.wait_for("t", rows=30)
    east.node.start()
    west.wait_for("t", rows=40, backlog=0)
    # Each region removes the subscriptions of the disabled tables by itself, and a failback is refused while they differ.
    eventually(lambda: [name for t in (east, west) for topic in ("open", "closed") for name in subscriptions(t, topic)], [])
    operate(west, "geo", "failback", "--namespace", "acme/orders", "--to", "east", "--pause", "9s")
    east.send("t", range(40, 50))
    assert queried(east) == list(range(50))
    east.wait_for("t", state="running", backlog=0)
    assert sorted(map(int, west.rows("t", "value"))) == list(range(50))
    east.node.http("DELETE", east.route("t"))
    eventually(lambda: west.admin("GET", "t/subscriptions"), [])


def restore_and_new_owner(east: Tables, _: Tables) -> None:
    namespace, source = "/admin/v2/namespaces/acme/local", Tables(east.node, "acme/local")
    east.node.http("PUT", namespace, {"replication_clusters": ["east"]})
    east.node.http("POST", f"{namespace}/retention", {"retentionTimeInMinutes": -1, "retentionSizeInMB": -1})
    source.enable("t")
    source.send("t", range(3))
    old = source.wait_for("t", rows=3, backlog=0)["location"]
    operate(source, "backup", service_url(source), "--to", f"{FOLDER}/backups")
    north = Region(FOLDER, "north", *FLAGS)
    north.token = east.token
    target = Tables(north, "acme/local")
    operate(target, "restore", service_url(target), "--only", "acme/local", "--from", f"{FOLDER}/backups")
    target.send("t", [3])
    assert target.wait_for("t", rows=4, backlog=0)["location"] != old
    assert len(source.rows("t")) == 3
    source.admin("DELETE", "t?force=true")
    east.node.http("DELETE", f"{namespace}?force=true")
    east.node.http("PUT", namespace, {"replication_clusters": ["east"]})
    source.admin("PUT", "t")
    assert not source.catalog().table_exists("acme.local.t")
    assert source.enable("t")["location"] != old and source.rows("t") == []
    source.client.close()
    target.client.close()
    north.stop()


def encrypted_tenant(east: Tables, _: Tables) -> None:
    east.node.http("PUT", "/admin/v2/tenants/bank", {"adminRoles": [], "allowedClusters": ["east"]})
    east.node.http("PUT", "/admin/v2/tenants/bank/encryption")
    east.node.http("PUT", "/admin/v2/namespaces/bank/a")
    east.node.http("PUT", "/admin/v2/persistent/bank/a/t")
    assert "--allow-unencrypted" in east.node.ask("PUT", "/admin/v2/persistent/bank/a/t/table")[1]["reason"]
    east.node.http("PUT", "/admin/v2/persistent/bank/a/t/table", {"allowUnencrypted": True})


if __name__ == "__main__":
    os.environ["MERIDIAN_ENCRYPTION__MASTER_KEY_FILE"] = f"{FOLDER}/master.key"
    cli("master-key", "create", "--out", f"{FOLDER}/master.key")
    KEY.write_bytes(os.urandom(32))
    CONFIG.write_text(
        f"authenticationEnabled=true\nauthorizationEnabled=true\nsuperUserRoles=root\ntokenSecretKey={KEY}\nforceDeleteNamespaceAllowed=true\n"
    )
    both = [Tables(region, "acme/orders") for region in joined(FOLDER, *FLAGS, token=token("root")).values()]
    operate(both[0], "geo", "set-primary", "--namespace", "acme/orders", "--to", "east")
    run_checks([permissions, failover, restore_and_new_owner, encrypted_tenant], *both)
    for tables in both:
        tables.client.close()
        tables.node.stop()
