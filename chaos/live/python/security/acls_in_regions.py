"""A namespace's ACLs follow it to a standby region and into a backup, and no deleted ACL returns."""

import sys
from pathlib import Path

from backups import Operator
from region import until
from security.acl_fixtures import ACLS, acl, create_acls, delete_acls, list_acls
from security.protocol_logins import NAMESPACE, await_closed, cli, log_in, must
from security.users_in_regions import await_ready, create, start_regions
from services.fixtures import run_checks


def writable(region, secret, *topics):
    body = {"messages": [{"payload": "hello"}]}
    statuses = {topic: region.ask("POST", f"/topics/persistent/{NAMESPACE}/{topic}", body, secret)[0] for topic in topics}
    assert set(statuses.values()) <= {200, 403}, statuses
    return [topic for topic in topics if statuses[topic] == 200]


def export_warns_of_acls(east, _west, _new):
    def warns():
        code, _, error = cli(east, "admin", "export")
        assert code == 0, error
        return f"the ACLs of {NAMESPACE} are not in the manifest" in error

    create_acls(east, "app", "deny read topic secret")
    assert warns()
    delete_acls(east, "app", "deny read topic secret")
    assert not warns()


def restore_adds_acls(east, _west, new):
    role, secret = create(east, "saved")
    create_acls(east, role, "deny write topic audit-*", "deny write topic lifted")
    delete_acls(east, role, "deny write topic lifted")
    # More than fit into one request of a restore, or one page between regions.
    for bulk in ("first", "second"):
        create_acls(east, bulk, *(f"read group g{number}" for number in range(300)))
    repository = str(Path(east.folder).with_name("backups"))
    Operator([east], repository, east.token).backup("--tenant", "acme")
    operator = Operator([new], repository, new.token)
    operator.do("restore", "--dry-run")
    operator.restore()
    assert list_acls(new) == list_acls(east)
    assert writable(new, secret, "audit-1", "lifted") == ["lifted"]
    operator.restore("--into", "copy")
    assert list_acls(new, "copy/orders") == list_acls(east)


def acls_follow_failover_and_failback(east, west, _new):
    role, secret = create(east, "mover")
    topics = ("early", "late", "meanwhile")
    create_acls(east, role, "deny write topic early")
    must(east, "geo", "protect", "--tenant", "acme", "--primary", "east", "--standby", "west")
    create_acls(east, role, "deny write topic late")
    await_ready(east, west)
    before = list_acls(east)
    east.kill()
    must(west, "geo", "failover", "--tenant", "acme", "--to", "west")
    assert list_acls(west) == before
    assert writable(west, secret, *topics) == ["meanwhile"]

    delete_acls(west, role, "deny write topic early")
    create_acls(west, role, "deny write topic meanwhile")
    east.start()
    await_ready(west, east)
    must(west, "geo", "failback", "--tenant", "acme", "--to", "east")
    assert list_acls(east) == list_acls(west)
    assert writable(east, secret, *topics) == ["early"]
    connections = log_in([east], role, secret, ["MQTT", "AMQP", "WebSocket"])
    create_acls(west, role, "deny all topic *")
    await_closed(connections)


def recreated_namespace_has_no_earlier_acls(east, west, _new):
    namespace, names = "shop/orders", ["east", "west"]
    path = f"/admin/v2/namespaces/{namespace}"

    def create_with_acl(role):
        for region in (east, west):
            assert region.ask("PUT", path, {"replication_clusters": names})[0] in (204, 409)
        create_acls(east, role, "all topic *", namespace=namespace)
        until(f"west has the ACL of {role}", lambda: acl(role, "all topic *") in list_acls(west, namespace))

    for region in (east, west):
        region.http("PUT", "/admin/v2/tenants/shop", {"allowedClusters": names})
    create_with_acl("former")
    for region in (east, west):
        region.http("POST", f"{path}/replication", [region.name])
        region.http("DELETE", f"{path}?force=true")
        assert region.ask("GET", f"{ACLS}/{namespace}")[0] == 404
    create_with_acl("successor")
    assert list_acls(east, namespace) == list_acls(west, namespace) == [acl("successor", "all topic *")]


def check_reports_a_standby_that_enforces_no_acls(east, west, _new):
    config = Path(east.folder).with_name("auth.toml")
    west.stop()
    config.write_text(config.read_text().replace("authorization_enabled = true", "authorization_enabled = false"))
    west.start()
    command = ("geo", "check", "--tenant", "acme", "--to", "west")
    until("`geo check` reports it", lambda: "region west does not enforce ACLs" in cli(east, *command)[1], 60)


if __name__ == "__main__":
    nodes = start_regions(sys.argv[1])
    checks = [
        export_warns_of_acls,
        restore_adds_acls,
        acls_follow_failover_and_failback,
        recreated_namespace_has_no_earlier_acls,
        check_reports_a_standby_that_enforces_no_acls,
    ]
    run_checks(checks, nodes, *nodes)
