"""A user's secret opens SQL and Iceberg inside its tenant, and an idle SQL connection ends with its credentials."""

import select
import time
from typing import Any

import psycopg
import pytest
from fixture import FOLDER, Tables, run_checks
from pyiceberg.catalog.rest import RestCatalog
from pyiceberg.exceptions import ForbiddenError, UnauthorizedError
from region import Region, free_ports
from tokens import Keys

KEYS, USERS, [PORT] = Keys(FOLDER, "secret"), "/admin/v2/meridian/users/acme", free_ports(1)
QUERY = "select value::text from t"


def connect(user: str, password: str) -> Any:
    login = {"host": "127.0.0.1", "port": PORT, "dbname": "acme/n", "user": user, "password": password}
    return psycopg.connect(**login, gssencmode="disable", autocommit=True)


def create_user(t: Tables, name: str) -> str:
    for namespace in ("acme/n", "public/default"):
        t.node.http("POST", f"/admin/v2/namespaces/{namespace}/permissions/acme.{name}", ["consume"])
    return t.node.http("PUT", f"{USERS}/{name}")["secret"]


def secrets(t: Tables) -> None:
    secret, uri = create_user(t, "app"), f"http://127.0.0.1:{t.node.ports['http']}/iceberg"
    for user, password in (("acme.app", secret), ("acme.app@acme/n", secret), ("any", secret), ("any", f"token:{secret}")):
        with connect(user, password) as connection:
            assert connection.execute(QUERY).fetchall() == [("row",)]
            with pytest.raises(psycopg.errors.InsufficientPrivilege):
                connection.execute("select * from public.default.t")
    for login in ({"credential": f"acme.app:{secret}", "oauth2-server-uri": f"{uri}/v1/oauth/tokens"}, {"token": secret}):
        catalog = RestCatalog("meridian", uri=uri, **login)
        assert catalog.load_table("acme.n.t").scan().to_arrow()["value"].to_pylist() == [b"row"]
        with pytest.raises(ForbiddenError):
            catalog.load_table("public.default.t")
    t.node.http("DELETE", f"{USERS}/app")
    with pytest.raises(UnauthorizedError):
        t.catalog(token=secret)


def idle_connections(t: Tables) -> None:
    stays, *ended = [connect(f"acme.{name}", create_user(t, name)) for name in ("stays", "deleted", "rotated")]
    ended.append(connect("any", KEYS.token("revoked")))
    t.node.http("POST", f"{USERS}/stays/rotate", {"overlapSeconds": 3600})
    t.node.http("POST", f"{USERS}/rotated/rotate", {"overlapSeconds": 0})
    t.node.http("DELETE", f"{USERS}/deleted")
    t.node.http("PUT", "/admin/v2/meridian/revoked-tokens", {"subject": "revoked"})
    deadline = time.monotonic() + 5
    for connection in ended:
        hangup = select.poll()
        hangup.register(connection.fileno(), select.POLLRDHUP)
        assert hangup.poll(max(0, deadline - time.monotonic()) * 1000), f"{connection.info.user} is still connected"
        with pytest.raises(psycopg.OperationalError, match=r"secret|revoked"):
            connection.execute(QUERY)
    assert stays.execute(QUERY).fetchall() == [("row",)]


if __name__ == "__main__":
    node = Region(FOLDER, "east", "--worker", f"--sql-port={PORT}", "--config", KEYS.config(str(FOLDER / "auth.toml")))
    try:
        node.token = KEYS.token("admin")
        node.http("PUT", "/admin/v2/tenants/acme", {"allowedClusters": ["east"]})
        node.http("PUT", "/admin/v2/namespaces/acme/n")
        tables = Tables(node, "acme/n")
        tables.enable("t")
        tables.send("t", ["row"])
        tables.wait_for("t", rows=1)
        tables.client.close()
        run_checks([secrets, idle_connections], tables)
    finally:
        node.stop()
