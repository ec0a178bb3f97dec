"""The class `object` with Pulsar transactions, delayed messages and AMQP 1.0 through kills, and with competing tenants."""

import sys
import time
from contextlib import ExitStack
from pathlib import Path

import pulsar
from amqp1 import host_failure
from backups import furnish
from cluster import Cluster
from delayed import reminders
from java_client import exit_unless_built
from kafka.kafka_clients import run_checks
from limbo import metric
from offload.object_class import POLICY
from offload.stores import Directory, Google
from offload.tiered import TieredRegion, toml
from region import until
from services.fixtures import ThreeNodes
from transactions import atomicity, target

WINDOW_MIB, FLOOD_MIB, STORE_DELAY_S = 16, 300, 1


def settings(name: str, ledger_entries: int) -> str:
    return str(toml(Directory(folder / name), ledger_entries, flush_interval_ms=20, journal_seconds=2))


def use_class(cluster: Cluster, stack: ExitStack, policy: str = POLICY) -> None:
    for node in cluster.nodes:
        stack.callback(node.kill)
    cluster.http("POST", policy, "object")


def assert_journal_used(name: str) -> None:
    assert any((folder / name).glob("cold/east/.journal/*/*"))


def transactions() -> None:
    with ExitStack() as stack:
        broker = target.ThreeNodes(str(folder / "transactions"), settings("transactions", 100))
        namespace = broker.create_namespace()
        use_class(broker.cluster, stack, f"/admin/v2/namespaces/{namespace}/storageClass")
        atomicity.check(broker, namespace)
        assert_journal_used("transactions")


def delayed_messages() -> None:
    with ExitStack() as stack:
        cluster = Cluster(str(folder / "delayed"), extra=settings("delayed", 20_000))
        use_class(cluster, stack)
        client = cluster.client(operation_timeout_seconds=60)
        reminders.many_messages(cluster, client)
        client.close()
        assert_journal_used("delayed")


def amqp_1_0() -> None:
    with ExitStack() as stack:
        cluster = ThreeNodes(str(folder / "amqp"), extra=settings("amqp", 300))
        use_class(cluster, stack)
        survivors, host = host_failure.prepare(cluster)
        host_failure.accepted_messages_survive(survivors[0], host)
        assert_journal_used("amqp")


def quiet_tenant() -> None:
    """Its messages do not queue behind those of a tenant that fills the shard's window."""
    with ExitStack() as stack:
        store = Google(folder, stack)
        region = TieredRegion(folder, store, ledger_entries=1000)
        stack.callback(region.kill)
        with region.config.open("a") as config:
            config.write(f"[resources]\nshards = 1\npublish_buffer_bytes = {WINDOW_MIB << 20}\n")
        region.restart()
        for tenant in ("quiet", "noisy"):
            furnish(region, f"{tenant}/logs")
            region.http("POST", f"/admin/v2/namespaces/{tenant}/logs/storageClass", "object")
        quiet = region.client().create_producer("quiet/logs/events")
        floods = [region.client().create_producer(f"noisy/logs/{name}", send_timeout_millis=0) for name in "abcdef"]
        store.proxy.delay = STORE_DELAY_S
        results: list[pulsar.Result] = []
        for number in range(FLOOD_MIB):
            floods[number % len(floods)].send_async(bytes(1 << 20), lambda result, _: results.append(result))
        until("the window fills", lambda: metric([region], "meridian_journal_pending_bytes") >= (WINDOW_MIB << 20) // 2)
        for _ in range(3):
            started = time.monotonic()
            quiet.send(b"quiet")
            print(f"a receipt after {time.monotonic() - started:.1f} s; the other tenant has {len(results)}", flush=True)
        assert len(results) < FLOOD_MIB - WINDOW_MIB, "the quiet tenant has waited for the other one"
        store.proxy.delay = 0
        until("every message has a receipt", lambda: results == [pulsar.Result.Ok] * FLOOD_MIB, 120)


if __name__ == "__main__":
    exit_unless_built("TransactionWorkers")
    folder = Path(sys.argv[1]).resolve()
    run_checks([transactions, delayed_messages, amqp_1_0, quiet_tenant], [])
