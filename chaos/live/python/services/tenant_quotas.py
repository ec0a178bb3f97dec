"""A tenant's quotas, its usage and the deletion of its namespace, with MQTT and AMQP clients."""

import socket
import sys
import time

from pika.exceptions import AMQPConnectionError, ChannelClosedByBroker, NackError
from region import until
from services.fixtures import Mqtt, Server, amqp_channel, amqp_take, run_checks


class Tenant:
    def __init__(self, server, name, **quotas):
        self.server, self.path, self.namespace = server, f"/admin/v2/tenants/{name}", f"{name}/iot"
        server.http("PUT", self.path, {"allowedClusters": [server.name], **quotas})
        server.http("PUT", f"/admin/v2/namespaces/{self.namespace}")

    def limit(self, **quotas):
        self.server.http("POST", self.path, {"allowedClusters": [self.server.name], **quotas})

    def usage(self):
        return self.server.http("GET", f"{self.path}/usage")

    def mqtt(self, client_id="", subscribe=False, **options):
        client = Mqtt(self.server, client_id, prepare=lambda paho: paho.username_pw_set(self.namespace), **options)
        if subscribe:
            client.subscribe("t")
        return client

    def amqp(self):
        channel = amqp_channel(self.server, self.namespace)
        channel.queue_declare("q", durable=True)
        return channel


def connections(server):
    tenant = Tenant(server, "small", maxConnections=2, lookupRate=1, maxTopics=2)
    old, channel = tenant.mqtt("meter"), tenant.amqp()
    device = tenant.mqtt("meter")
    assert old.wait("DISCONNECT") == "Session taken over"
    assert not device.publish("t").is_failure
    assert tenant.mqtt(check=False).reason == "Quota exceeded"
    try:
        tenant.amqp()
    except AMQPConnectionError as error:
        assert "maxConnections" in str(error), error
    else:
        raise AssertionError("a third connection was accepted")
    channel.connection.close()
    until("the connection is free again", lambda: not tenant.mqtt(check=False).reason.is_failure)


def refusals(server):
    assert Tenant(server, "one", maxProducers=1).mqtt().publish("t") == "Quota exceeded"
    for quota in ("maxTopics", "maxConsumers"):
        channel = Tenant(server, quota, **{quota: 1}).amqp()
        try:
            channel.queue_declare("second")
        except ChannelClosedByBroker as error:
            assert error.reply_code == 406 and quota in error.reply_text, error
        else:
            raise AssertionError(f"{quota} allowed a second queue")


def what_is_in_use_works_after_a_restart_above_the_quotas(server):
    tenant = Tenant(server, "lowered")
    channel = tenant.amqp()
    channel.queue_declare("second", durable=True)
    for queue in ("q", "second"):
        channel.basic_publish("", queue, b"before")
    assert not tenant.mqtt().publish("t").is_failure
    tenant.limit(maxProducers=1, maxConsumers=1)
    server.kill()
    server.start()

    channel = tenant.amqp()
    for queue in ("q", "second"):
        channel.basic_publish("", queue, b"after")
        assert [message[2] for message in amqp_take(channel, queue, 2)] == [b"before", b"after"]
    assert not tenant.mqtt().publish("t").is_failure


def publish_rate(server):
    tenant = Tenant(server, "slow", publishRate={"publishThrottlingRateInMsg": 20})
    device, channel, started = tenant.mqtt(), tenant.amqp(), time.monotonic()
    for _ in range(25):
        assert not device.publish("t").is_failure
        channel.basic_publish("", "q", b"")
    assert time.monotonic() - started > 1.2


def each_delivery_is_billed_and_throttled(server):
    tenant = Tenant(server, "fanout", dispatchRate={"dispatchThrottlingRateInMsg": 100})
    devices, channel, started = [tenant.mqtt(subscribe=True) for _ in range(10)], tenant.amqp(), time.monotonic()
    for _ in range(30):
        devices[0].publish("t")
        for device in devices:
            device.take(1)
    assert time.monotonic() - started > 1.2
    for _ in range(20):
        channel.basic_publish("", "q", b"")
    amqp_take(channel, "q", 20)
    until("the messages are billed", lambda: tenant.usage()["msgIn"] >= 50 and tenant.usage()["msgOut"] >= 320)
    usage = tenant.usage()
    assert (usage["msgIn"], usage["msgOut"]) == (50, 320), usage
    metrics = [line for line in server.http("GET", "/metrics").splitlines() if 'namespace="fanout/iot"' in line]
    assert any(line.startswith("meridian_mqtt_connections{") and line.endswith(" 10") for line in metrics), metrics


def will_size(server):
    tenant = Tenant(server, "wills", maxMessageSize=200)

    def connect(size):
        def prepare(paho):
            paho.username_pw_set(tenant.namespace)
            paho.will_set("t", b"x" * size, qos=1)

        return Mqtt(server, prepare=prepare, check=False)

    watcher = tenant.mqtt(subscribe=True)
    assert connect(201).reason == "Quota exceeded"
    connect(200).paho.socket().shutdown(socket.SHUT_RDWR)
    assert len(watcher.take(1)[0].payload) == 200


def a_full_tenant_can_be_drained(server):
    tenant, session = Tenant(server, "full"), {"client_id": "away", "clean": False, "SessionExpiryInterval": 600}
    tenant.mqtt(subscribe=True, **session).close()
    long_filter = "long/" * 20 + "x" * 200
    with tenant.mqtt(**session) as device:
        device.subscribe(long_filter)
    device = tenant.mqtt()
    device.publish("t", b"kept")
    tenant.amqp().basic_publish("", "q", b"kept")
    tenant.limit(maxStoredBytes=1, maxMessageSize=200)
    until("the quota applies", lambda: device.publish("other") == "Quota exceeded")
    server.stop()
    server.start()
    device, channel = tenant.mqtt(**session), tenant.amqp()
    assert not device.subscribe(long_filter, qos=2).is_failure
    assert device.subscribe("new") == "Quota exceeded"
    assert (device.take(1)[0].payload, amqp_take(channel, "q", 1)[0][2]) == (b"kept", b"kept")
    channel.queue_delete("q")


def a_dead_letter_moves_at_the_storage_quota(server):
    tenant = Tenant(server, "rejecting", maxStoredBytes=1_000_000)
    channel = tenant.amqp()
    channel.queue_declare("work", durable=True, arguments={"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "q"})
    channel.basic_publish("", "work", b"rejected")
    channel.basic_publish("", "work", bytes(1_100_000))

    def is_refused():
        try:
            channel.basic_publish("", "work", b"")
        except NackError:
            return True
        return False

    until("the quota applies", is_refused)
    channel.basic_reject(channel.basic_get("work")[0].delivery_tag, requeue=False)
    assert amqp_take(channel, "q", 1)[0][2] == b"rejected"
    channel.queue_purge("work")
    until("the space is free", lambda: not is_refused())


def namespace_deletion(server):
    tenant, path = Tenant(server, "gone"), "/admin/v2/namespaces/gone/iot"
    device, channel = tenant.mqtt("kept", subscribe=True, SessionExpiryInterval=600), tenant.amqp()
    channel.basic_publish("", "q", b"old")
    server.http("DELETE", f"{path}?force=true")
    device.wait("DISCONNECT")
    assert tenant.mqtt(check=False).reason.is_failure
    server.http("PUT", path)
    assert server.http("GET", f"{path}/topics?includeSystemTopic=true") == []
    with tenant.mqtt("kept", clean=False) as device:
        assert not device.session_present
    channel = tenant.amqp()
    assert channel.basic_get("q")[0] is None
    channel.connection.close()
    for topic in server.http("GET", f"{path}/topics"):
        server.http("DELETE", f"/admin/v2/{topic.replace('://', '/')}?force=true")
    server.http("DELETE", path)


if __name__ == "__main__":
    node = Server(sys.argv[1])
    checks = [connections, publish_rate, each_delivery_is_billed_and_throttled, a_full_tenant_can_be_drained, namespace_deletion]
    checks += [a_dead_letter_moves_at_the_storage_quota, what_is_in_use_works_after_a_restart_above_the_quotas]
    run_checks([refusals, will_size, *checks], [node], node)
