"""Transactions across a restart, between tenants and between regions, and on a server that has them disabled."""

import os
import sys
from pathlib import Path

import pulsar
from java_client import exit_unless_built
from region import Region, joined, run, until
from shell import TOPIC, Shell
from target import read_all
from tokens import Keys

KEY = "/topics/persistent/acme/orders/placed/keys/k"


def outcomes_survive_a_kill(shell, east, west):
    shell.connect("first", east)
    committed, aborted, pending = (shell.write("first", value) for value in ("committed", "aborted", "pending"))
    shell.ok("first", "commit", committed)
    shell.ok("first", "abort", aborted)
    assert shell.ok("first", "ack", pending, TOPIC, "s") == "committed"
    shell.ok("first", "close")
    east.kill()
    east.start()

    shell.connect("second", east)
    shell.ok("second", "commit", committed)
    assert shell.fails("second", "commit", aborted).startswith("TransactionNotFoundException")
    east_client, west_client = east.client(), west.client()
    east_client.create_producer(TOPIC).send(b"plain")
    until("west has the committed message", lambda: read_all(west_client, TOPIC) == ["committed"])
    assert read_all(east_client, TOPIC) == ["committed"]
    assert east.http("GET", KEY) == west.http("GET", KEY) == "committed"
    consumer = east_client.subscribe(TOPIC, "s")
    _, explanation, _ = run("explain", "subscription", TOPIC, "s", "--admin-url", f"http://127.0.0.1:{east.ports['http']}")
    assert pending in explanation, explanation

    shell.ok("second", "commit", pending)
    until("west has the rest", lambda: read_all(west_client, TOPIC) == ["committed", "pending", "plain"])
    assert east.http("GET", KEY) == west.http("GET", KEY) == "pending"
    assert consumer.receive(30_000).data() == b"pending"
    shell.ok("second", "close")
    east_client.close()
    west_client.close()


def deletion_needs_force(shell, server):
    partitions = "/admin/v2/persistent/acme/orders/split/partitions"
    server.http("PUT", partitions, 2)
    shell.connect("gone", server)
    txn = shell.ok("gone", "begin", 600)
    shell.ok("gone", "send", txn, "persistent://acme/orders/split", "k", "open")
    shell.ok("gone", "close")
    until("the open transaction is named", lambda: "open transaction" in str(server.ask("DELETE", partitions)))
    server.http("DELETE", f"{partitions}?force=true")


def regions(shell, directory):
    east, west = joined(directory).values()
    east.http("PUT", "/admin/v2/persistent/acme/orders/placed/subscription/keep")
    west.http("PUT", "/admin/v2/persistent/acme/orders/placed/subscription/keep")
    outcomes_survive_a_kill(shell, east, west)
    deletion_needs_force(shell, east)
    east.stop()
    west.stop()


def tenants(shell, directory):
    keys = Keys(directory, "secret")
    server = Region(directory, "secured", "--config", keys.config(os.path.join(directory, "secured.toml")))
    server.token = keys.token("admin")
    for tenant in ("acme", "rival"):
        server.http("PUT", f"/admin/v2/tenants/{tenant}", {"allowedClusters": ["secured"]})
        server.http("PUT", f"/admin/v2/namespaces/{tenant}/orders")
        server.http("POST", f"/admin/v2/namespaces/{tenant}/orders/permissions/{tenant}-app", ["produce", "consume"])
        shell.connect(tenant, server, keys.token(f"{tenant}-app"))
    server.http("PUT", "/admin/v2/persistent/acme/orders/placed/subscription/keep")
    txn = shell.write("acme", "mine")
    for end in ("commit", "abort"):
        assert shell.fails("rival", end, txn).startswith("TransactionNotFoundException")
    # The transaction's own client registers the topic, for which its role has no permission.
    shell.fails("rival", "send", txn, "persistent://rival/orders/placed", "k", "foreign")
    route = "/admin/v3/transactions/abortTransaction/" + txn.strip("()").replace(",", "/")
    assert server.ask("POST", route, token=keys.token("rival-app"))[0] in (401, 403)
    shell.ok("acme", "commit", txn)
    client = server.client(authentication=pulsar.AuthenticationToken(server.token))
    assert read_all(client, TOPIC) == ["mine"]
    assert read_all(client, "persistent://rival/orders/placed") == []
    client.close()
    for tenant in ("acme", "rival"):
        shell.ok(tenant, "close")
    server.stop()


def disabled(shell, directory):
    config = Path(directory, "broker.conf")
    config.write_text("transactionCoordinatorEnabled=false\n")
    server = Region(directory, "disabled", "--broker-conf", str(config))
    response = shell.fails("disabled", "connect", f"pulsar://127.0.0.1:{server.ports['pulsar']}")
    assert "transaction coordinator" in response, response
    server.stop()


def main():
    exit_unless_built("TransactionShell")
    shell = Shell("TransactionShell")
    for check in (regions, tenants, disabled):
        check(shell, sys.argv[1])
    shell.close()


main()
os._exit(0)
