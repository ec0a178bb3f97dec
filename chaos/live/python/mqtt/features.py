"""The features of MQTT 3.1, 3.1.1 and 5 on one node, with paho."""

import socket
import sys

import paho.mqtt.client as paho
from paho.mqtt.publish import single
from paho.mqtt.subscribeoptions import SubscribeOptions
from region import until
from services.fixtures import Mqtt, Server, run_checks

ADMIN = "/admin/v2/meridian/mqtt/public/default"
TOPIC = "/admin/v2/persistent/public/default/mqtt"


def payloads(client, count):
    return [message.payload.decode() for message in client.take(count)]


def every_version_transport_and_qos(server):
    for version, transport in ((4, "tcp"), (5, "tcp"), (4, "websockets"), (5, "websockets")):
        with Mqtt(server, version=version, transport=transport) as client:
            assert client.subscribe("qos/+", 2).value == 2
            for qos in range(3):
                client.publish(f"qos/{qos}", bytes(300_000 * qos), qos)
            got = [(message.topic, message.qos, len(message.payload)) for message in client.take(3)]
            assert got == [(f"qos/{qos}", qos, 300_000 * qos) for qos in range(3)], got


def a_publish_just_before_disconnect_arrives(server):
    with Mqtt(server) as client:
        client.subscribe("brief")
        for protocol in (paho.MQTTv31, paho.MQTTv311, paho.MQTTv5):
            single("brief", "x", hostname="127.0.0.1", port=server.ports["mqtt"], protocol=protocol)
        assert payloads(client, 3) == ["x"] * 3


def subscription_options(server):
    with Mqtt(server) as client, Mqtt(server) as other:
        other.publish("options/a", "retained", qos=0, retain=True)
        other.publish("elsewhere")  # Its PUBACK follows the message before it.
        client.publish("options/0", "own", retain=True)
        client.subscribe("options/#", SubscribeOptions(1, noLocal=True), SubscriptionIdentifier=1)
        client.subscribe("options/#", SubscribeOptions(1, noLocal=True, retainHandling=1), SubscriptionIdentifier=1)
        options = SubscribeOptions(0, noLocal=True, retainAsPublished=True, retainHandling=2)
        client.subscribe("options/+", options, SubscriptionIdentifier=200)
        client.publish("options/a", "own")
        other.publish("options/a", "both", retain=True)
        other.publish("options/a/b", "one", retain=True)
        got = [(each.payload, each.qos, each.retain, sorted(each.properties.SubscriptionIdentifier)) for each in client.take(3)]
        assert got == [(b"retained", 0, True, [1]), (b"both", 1, True, [1, 200]), (b"one", 1, False, [1])], got


def request_and_response(server):
    with Mqtt(server) as caller, Mqtt(server) as callee:
        caller.subscribe("responses")
        callee.subscribe("requests")
        caller.publish("requests", ResponseTopic="responses", CorrelationData=b"\xff", UserProperty=[("a", "2"), ("a", "1")])
        request = callee.take(1)[0].properties
        assert request.UserProperty == [("a", "2"), ("a", "1")]
        callee.publish(request.ResponseTopic, CorrelationData=request.CorrelationData)
        assert caller.take(1)[0].properties.CorrelationData == b"\xff"


def aliases_and_maximum_packet_size(server):
    with Mqtt(server, TopicAliasMaximum=1, MaximumPacketSize=100) as client:
        client.subscribe("alias")
        for topic, payload in (("alias", bytes(100)), ("", "1"), ("", "2")):
            client.publish(topic, payload, TopicAlias=7)
        got = [(message.topic, message.properties.TopicAlias, message.payload) for message in client.take(2)]
        assert got == [("alias", 1, b"1"), ("", 1, b"2")], got


def shared_subscription(server):
    with Mqtt(server) as first, Mqtt(server, version=4) as second:
        for member in (first, second):
            member.subscribe("$share/workers/jobs/#")
        for number in range(10):
            first.publish("jobs/a", number)
        assert sorted(payloads(first, 5) + payloads(second, 5)) == list("0123456789")


def a_lost_connection_publishes_the_will(server):
    with Mqtt(server) as watcher, Mqtt(server, prepare=lambda client: client.will_set("will", "gone", 1)) as device:
        watcher.subscribe("will")
        device.paho.socket().shutdown(socket.SHUT_RDWR)
        assert payloads(watcher, 1) == ["gone"]


def a_deleted_topic_is_created_again(server):
    with Mqtt(server) as client:
        client.subscribe("again")
        server.http("DELETE", f"{TOPIC}?force=true")
        until("the subscription is back", lambda: server.ask("GET", f"{TOPIC}/subscriptions") == (200, ["mqtt"]))
        client.publish("again", "x")
        assert payloads(client, 1) == ["x"]


def sessions_and_retained_messages_survive_a_kill(server):
    with Mqtt(server, "a/device", version=4, clean=False) as device:
        device.subscribe("kept/#", 2)
    until("the device is offline", lambda: not server.http("GET", f"{ADMIN}/sessions/a%2Fdevice")["connected"])
    with Mqtt(server) as client:
        for number in range(20):
            client.publish("kept/a", number, retain=True)
    server.kill()
    server.start()
    with Mqtt(server, "a/device", version=4, clean=False) as device:
        assert device.session_present
        device.subscribe("kept/a")
        got = [(int(message.payload), message.retain) for message in device.take(21)]
        assert got == [*((number, False) for number in range(20)), (19, True)], got


if __name__ == "__main__":
    node = Server(sys.argv[1], protocols=["mqtt"])
    checks = [
        every_version_transport_and_qos,
        a_publish_just_before_disconnect_arrives,
        subscription_options,
        request_and_response,
        aliases_and_maximum_packet_size,
        shared_subscription,
        a_lost_connection_publishes_the_will,
        a_deleted_topic_is_created_again,
        sessions_and_retained_messages_survive_a_kill,
    ]
    run_checks(checks, [node], node)
