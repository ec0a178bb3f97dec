"""The quotas of roles hold for every protocol, and dispatch quotas count decompressed bytes."""

import sys
from concurrent.futures import ThreadPoolExecutor
from functools import partial

import pulsar
from quotas.quota_clients import Tenant, seconds_of, start_server
from region import until
from security.protocol_logins import cli, must
from services.fixtures import run_checks
from tokens import Keys

PROTOCOLS = ("pulsar", "kafka", "websocket", "mqtt", "amqp")
# Two seconds' worth, after the first message.
COUNT, RATE = 21, 10_000


def assert_throttled(actions, seconds_min):
    with ThreadPoolExecutor(len(actions)) as pool:
        seconds = dict(zip(actions, pool.map(seconds_of, actions.values()), strict=True))
    print({name: round(value, 1) for name, value in seconds.items()})
    assert min(seconds.values()) >= seconds_min, seconds


def each_role_has_the_default_on_every_protocol(server, keys):
    tenant = Tenant(server, keys, "acme")
    boss, roles = tenant.role("boss"), {name: tenant.role(name) for name in PROTOCOLS}
    for queue in ("in", "out"):
        boss.amqp().queue_declare(queue, durable=True)
    boss.publish_pulsar("out", COUNT)
    subscriber = roles["mqtt"].mqtt()
    subscriber.subscribe("out")
    change = ("admin", "tenants", "set-role-quota", "acme", "--role")
    must(server, *change, "*", "--quota", f"publish-bytes={RATE},dispatch-bytes={RATE}", token=boss.token)
    must(server, *change, "boss", "--quota", "publish-bytes=1G", token=boss.token)
    assert cli(server, *change, "kafka", "--quota", "publish-bytes=1G", token=roles["kafka"].token)[0] != 0
    server.http("POST", tenant.path, {"allowedClusters": ["east"], "adminRoles": ["boss"]})

    assert_throttled({name: partial(getattr(role, f"publish_{name}"), "in", COUNT) for name, role in roles.items()}, 1.7)
    consumers = {name: partial(getattr(role, f"consume_{name}"), "out", COUNT) for name, role in roles.items() if name != "mqtt"}
    assert_throttled({**consumers, "mqtt": lambda: (boss.publish_mqtt("out", COUNT), subscriber.take(COUNT))}, 1.7)
    explained = cli(server, "explain", "throttle", "acme", token=boss.token)[1]
    for name in PROTOCOLS:
        assert f"dispatchRate of role {name}" in explained, explained
    assert "publishRate of role kafka" in explained and "publishRate of role mqtt" in explained, explained
    assert "role boss" not in explained, explained


def dispatch_quota_counts_decompressed_bytes(server, keys):
    size, tenants, consumers = 100_000, [], {}
    for name in ("kafka", "websocket", "amqp"):
        tenants.append(Tenant(server, keys, name, dispatchRate={"dispatchThrottlingRateInByte": 5 * size}))
        boss = tenants[-1].role("boss")

        def exchange(boss=boss, name=name):
            if name == "amqp":
                boss.amqp().queue_declare("t", durable=True)
                boss.kafka().send("t", [{"value": bytes(size)}] * 10, {"compression.type": "zstd", "batch.num.messages": 1})
            else:
                boss.publish_pulsar("t", 10, bytes(size), compression_type=pulsar.CompressionType.ZSTD)
            getattr(boss, f"consume_{name}")("t", 10)

        consumers[name] = exchange
    assert_throttled(consumers, 1.7)
    for tenant in tenants:
        until("the deliveries are billed", lambda tenant=tenant: tenant.usage()["bytesDelivered"] >= 10 * size)
        assert any(limit == "dispatchRate" for limit, _ in tenant.throttles())
        usage = tenant.usage()
        assert usage["bytesIn"] < size and usage["bytesDelivered"] < 11 * size, usage
        # An AMQP client's messages are counted at its connection, where they are decompressed.
        if usage["tenant"] == "amqp":
            assert usage["bytesEgress"] == usage["bytesDelivered"], usage
        else:
            assert usage["bytesEgress"] < size, usage


if __name__ == "__main__":
    signing = Keys(sys.argv[1], "secret")
    node = start_server(sys.argv[1], signing)
    run_checks([each_role_has_the_default_on_every_protocol, dispatch_quota_counts_decompressed_bytes], [node], node, signing)
