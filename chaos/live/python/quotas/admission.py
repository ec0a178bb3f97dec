"""Logins wait for their password check, and SQL connections count for their tenant like all others."""

import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path

import psycopg
import pytest
from quotas.quota_clients import Tenant
from region import until
from services.fixtures import Server, amqp_channel, run_checks
from tokens import Keys

USERS = 40


def connect_sql(server, tenant, user, password):
    return psycopg.connect(host="127.0.0.1", port=server.ports["sql"], dbname=tenant.namespace, user=user, password=password)


def is_closed(connection):
    try:
        connection.pgconn.consume_input()
    except psycopg.OperationalError:
        return True
    return False


def users_with_passwords_all_log_in_at_once(server, keys):
    tenant = Tenant(server, keys, "shop")
    for number in range(2 * USERS):
        server.http("POST", f"/admin/v2/meridian/users/shop/u{number}/password", {"password": f"secret {number}"})
        tenant.role(f"shop.u{number}")

    def log_in(number):
        login = (f"shop.u{number}", f"secret {number}")
        connection = (
            amqp_channel(server, tenant.namespace, login).connection if number < USERS else connect_sql(server, tenant, *login)
        )
        connection.close()

    with ThreadPoolExecutor(2 * USERS) as pool:
        list(pool.map(log_in, range(2 * USERS)))


def sql_connections_share_the_quota_and_end_with_a_suspension(server, keys):
    tenant = Tenant(server, keys, "acme", maxConnections=3)
    tokens = [tenant.role(f"app{number}").token for number in range(4)]
    with ExitStack() as stack:
        # A role without permissions in the tenant cannot use up its quota.
        strangers = [stack.enter_context(connect_sql(server, tenant, "any", keys.token("stranger"))) for _ in range(4)]
        own = [connect_sql(server, tenant, "any", token) for token in tokens[:3]]
        with pytest.raises(psycopg.OperationalError, match="tenant acme"):
            connect_sql(server, tenant, "any", tokens[3])

        server.http("POST", tenant.path, {"allowedClusters": ["east"], "adminRoles": ["boss"], "suspended": True})
        until("the suspension has closed them", lambda: all(map(is_closed, own)))
        assert not any(map(is_closed, strangers))


if __name__ == "__main__":
    signing = Keys(sys.argv[1], "secret")
    config = signing.config(Path(sys.argv[1], "auth.toml"))
    node = Server(sys.argv[1], "east", "--config", str(config), protocols=("amqp", "sql"))
    node.token = signing.token("admin")
    checks = [users_with_passwords_all_log_in_at_once, sql_connections_share_the_quota_and_end_with_a_suspension]
    run_checks(checks, [node], node, signing)
