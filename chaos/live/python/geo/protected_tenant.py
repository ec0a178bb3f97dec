"""`geo protect` and `geo check` of a tenant: encryption, differing server defaults, and a namespace that loses its standby.

Usage: protected_tenant.py DIRECTORY
"""

import os
import sys
from contextlib import closing
from pathlib import Path

from geo.emptied_region import restart_on_empty_disks
from geo.links import Network, Site
from region import run, until

SECRET = b"not-in-plaintext"
MASTER_KEY = "MERIDIAN_ENCRYPTION__MASTER_KEY_FILE"
TTL = "MERIDIAN_TOPICS__MESSAGE_TTL_SECONDS"


def send(site, namespace):
    with closing(site.node.client()) as client:
        client.subscribe(f"persistent://acme/{namespace}/t", "app").close()
        client.create_producer(f"persistent://acme/{namespace}/t").send(SECRET)


def restart(site, environment):
    site.kill()
    os.environ.update(environment)
    site.start()
    for name in environment:
        del os.environ[name]


def protect(east):
    return east.cli("geo", "protect", "--tenant", "acme", "--primary", "east", "--standby", "west")


def check(east):
    return east.cli("geo", "check", "--tenant", "acme", "--to", "west")


def encrypted_tenant(east, west, key):
    code, said = protect(east)
    assert code == 1 and "give region west a master key" in said, said
    assert west.http("GET", "/admin/v2/namespaces/acme") == []
    restart(west, key)
    code, said = protect(east)
    assert code == 0, said
    wait_for_encrypted_copy(west)


def wait_for_encrypted_copy(west):
    stats = "/admin/v2/persistent/acme/orders/t/stats"
    until("west has the message", lambda: west.ask("GET", stats)[0] == 200 and west.http("GET", stats)["msgInCounter"] == 1)
    assert not [path for path in Path(west.node.folder).rglob("*") if path.is_file() and SECRET in path.read_bytes()]


def emptied_standby(network, east, west, key):
    """It waits for a master key, which the primary reports, and then creates the tenant's key by itself."""
    restart_on_empty_disks(west)
    network.divert(west, east, "PUT")
    until("east names the key", lambda: "has no key of tenant acme" in east.cli("geo", "status")[1], 60)
    assert "the oldest 0.0 s old" not in east.cli("geo", "status")[1]
    restart(west, key)
    wait_for_encrypted_copy(west)
    until("the check passes", lambda: check(east)[0] == 0, 60)


def differing_defaults(east, west, key):
    restart(west, key | {TTL: "1"})
    until("the check names the TTL", lambda: "does not apply the message TTL" in check(east)[1], 30)
    code, said = east.cli("geo", "verify", "--namespace", "acme/orders")
    assert code == 1 and "message TTL" in said, said
    for site in (east, west):
        assert site.http("GET", "/admin/v2/persistent/acme/orders/t/stats")["subscriptions"]["app"]["msgBacklog"] == 1
    restart(west, key)
    until("the check passes", lambda: check(east)[0] == 0, 30)


def lost_standby(east, west):
    east.must("admin", "namespaces", "set-clusters", "acme/reports", "--clusters", "east")
    code, said = check(east)
    assert code == 1 and "not ready  acme/reports" in said, said
    until("west is removed", lambda: west.http("GET", "/admin/v2/namespaces/acme/reports/replication") == ["east"])
    east.kill()
    west.must("geo", "failover", "--tenant", "acme", "--to", "west")
    west.must("admin", "namespaces", "create", "acme/later")
    assert west.http("GET", "/admin/v2/meridian/geo/homes/acme/later")["home"] == "west"


def main(folder):
    key = {MASTER_KEY: os.path.join(folder, "master.key")}
    assert run("master-key", "create", "--out", key[MASTER_KEY])[0] == 0
    network = Network()
    east, west = (network.join(Site(folder, name, number, protocols=())) for number, name in enumerate(("east", "west"), 1))
    restart(east, key)
    east.http("PUT", "/admin/v2/tenants/acme", {"adminRoles": [], "allowedClusters": ["east"]})
    east.must("admin", "tenants", "encrypt", "acme")
    for namespace in ("orders", "reports"):
        east.must("admin", "namespaces", "create", f"acme/{namespace}")
        send(east, namespace)
    encrypted_tenant(east, west, key)
    emptied_standby(network, east, west, key)
    differing_defaults(east, west, key)
    lost_standby(east, west)
    print("passed")


if __name__ == "__main__":
    main(sys.argv[1])
