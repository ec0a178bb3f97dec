"""A role's rate is shared by protocols and shards. Kafka's admin client manages it, and a standby and a backup have it."""

import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from backups import Operator
from java_client import CLASSES, FAST_START
from quotas.quota_clients import Role, Tenant, seconds_of, start_server
from region import until
from security.protocol_logins import cli, must
from services.fixtures import run_checks
from tokens import Keys


def protocols_and_shards_share_one_rate(keys, east, *_):
    tenant = Tenant(east, keys, "mixed", roleQuotas={"app": {"publishMessages": 40, "dispatchMessages": 40}})
    app, names = tenant.role("app"), ("pulsar", "kafka", "websocket", "amqp")
    tenant.role("boss").amqp().queue_declare("amqp", durable=True)
    for verb in ("publish", "consume"):
        with ThreadPoolExecutor(len(names)) as pool:
            seconds = list(pool.map(lambda name, verb=verb: seconds_of(getattr(app, f"{verb}_{name}"), name, 80), names))
        print(verb, seconds)
        # Eight seconds' worth. Each of the two shards allows the whole rate until the other reports.
        assert max(seconds) >= 6, seconds


def kafka_admin_client_manages_quotas(keys, east, *_):
    classes = CLASSES.with_name("java-kafka")
    if not (classes / "KafkaQuotas.class").exists():
        print("NOT RUN: the Java client could not be made")
        return
    tenant = Tenant(east, keys, "java", roleQuotas={"app": {"publishMessages": 7}})
    command = ["java", *FAST_START, "-cp", f"{classes}:{classes}/*", "KafkaQuotas", f"127.0.0.1:{east.ports['kafka']}"]
    subprocess.run([*command, tenant.namespace, keys.token("boss"), tenant.role("app").token], check=True, timeout=120)
    expected = {"*": {"dispatchBytes": 2000}, "app": {"publishMessages": 7, "publishBytes": 1000}}
    assert east.http("GET", f"{tenant.path}/roleQuotas") == expected


def quotas_reach_a_backup_and_a_standby(keys, east, west, new):
    quotas = {"*": {"dispatchBytes": 1}, "gone": {"publishBytes": 1}}
    tenant = Tenant(east, keys, "acme", roleQuotas=quotas)
    app, path, repository = tenant.role("app"), f"{tenant.path}/roleQuotas", str(Path(east.folder).with_name("backups"))
    app.publish_pulsar("t", 5)
    Operator([east], repository, east.token).backup("--tenant", "acme")
    Operator([new], repository, new.token).restore()
    assert new.http("GET", path) == quotas

    for own, other in ((east, west), (west, east)):
        own.http("PUT", f"/admin/v2/clusters/{other.name}", other.http("GET", f"/admin/v2/clusters/{other.name}"))
    must(east, "geo", "protect", "--tenant", "acme", "--primary", "east", "--standby", "west")
    assert west.http("GET", path) == quotas
    must(east, "admin", "tenants", "remove-role-quota", "acme", "--role", "gone")
    must(east, "admin", "tenants", "set-role-quota", "acme", "--role", "*", "--quota", "publish-messages=5,dispatch-bytes=none")
    until("west has the change", lambda: west.http("GET", path) == {"*": {"publishMessages": 5}})
    west.kill()
    west.start()
    until("`geo check` passes", lambda: cli(east, "geo", "check", "--tenant", "acme", "--to", "west")[0] == 0, 60)
    must(west, "geo", "switchover", "--tenant", "acme", "--to", "west")
    moved = Role(west, app.namespace, app.token)
    for publish in (moved.publish_pulsar, moved.publish_mqtt):
        assert seconds_of(publish, "t", 11) >= 1.7


if __name__ == "__main__":
    signing = Keys(sys.argv[1], "secret")
    nodes = [
        start_server(sys.argv[1], signing, name, "--region-number", str(number), "--shards", "2")
        for number, name in enumerate(("east", "west", "new"), 1)
    ]
    checks = [protocols_and_shards_share_one_rate, kafka_admin_client_manages_quotas, quotas_reach_a_backup_and_a_standby]
    run_checks(checks, nodes, signing, *nodes)
