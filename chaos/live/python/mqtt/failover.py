"""MQTT on three nodes: a session moves between them, and kill -9 loses no message or will and repeats no QoS 2 message.

KILLS sets how often the service's host and the owner of its topic are killed in turn.
"""

import os
import sys
import threading
from itertools import cycle, islice

import paho.mqtt.client as paho
from region import until
from services.fixtures import Mqtt, ThreeNodes, run_checks

KILLS = int(os.environ.get("KILLS", "2"))
IN_FLIGHT = 5
SECONDS = 60


def takeover_on_every_node(cluster):
    def resume(node):
        return Mqtt(node, "nomad", clean=False, prepare=lambda client: client.manual_ack_set(True), SessionExpiryInterval=600)

    client = resume(cluster.nodes[-1])
    client.subscribe("nomad")
    client.publish("nomad", "unacknowledged")
    [first] = client.take(1)
    for node in cluster.nodes:
        previous, client = client, resume(node)
        assert client.session_present and previous.wait("DISCONNECT").value == 0x8E
        [again] = client.take(1)
        assert (again.payload, again.mid, again.dup) == (first.payload, first.mid, True)
    client.close()


class ConformingClient(paho.Client):
    """If its first attempt to reconnect fails, paho 2.2 repeats PUBLISH instead of PUBREL. That is a new message (MQTT-4.3.3)."""

    def _messages_reconnect_reset_out(self):
        for message in self._out_messages.values():
            if message.state == paho.mqtt_ms_resend_pubrel:
                message.state = paho.mqtt_ms_wait_for_pubcomp
        super()._messages_reconnect_reset_out()


def log_in(client, node):
    if node.token:
        client.username_pw_set("public/default", f"token:{node.token}")


def connect(node, client_id, **options):
    return Mqtt(node, client_id, prepare=lambda client: log_in(client, node), **options)


def reconnecting(node, client_id, **callbacks):
    client = ConformingClient(paho.CallbackAPIVersion.VERSION2, client_id, clean_session=False)
    for name, callback in callbacks.items():
        setattr(client, name, callback)
    log_in(client, node)
    client.reconnect_delay_set(0.1, 0.1)
    client.connect("127.0.0.1", node.ports["mqtt"])
    client.loop_start()
    return client


class Stream:
    """A publisher of consecutive numbers and its subscriber, both with persistent sessions."""

    def __init__(self, qos, publisher_node, subscriber_node):
        self.qos, self.topic, self.sent, self.received = qos, f"stream/{qos}", 0, []
        with connect(subscriber_node, f"subscriber-{qos}", version=4, clean=False) as client:
            client.subscribe(self.topic, qos)
        self.is_running, self.lock = True, threading.Lock()
        self.subscriber = reconnecting(subscriber_node, f"subscriber-{qos}", on_message=self.on_message)
        self.publisher = reconnecting(publisher_node, f"publisher-{qos}", on_connect=self.on_connect, on_publish=self.publish)

    def on_message(self, _client, _data, message):
        self.received.append(int(message.payload))

    def on_connect(self, client, *_):
        while self.sent < IN_FLIGHT:
            self.publish(client)

    def publish(self, client, *_):
        """Runs on paho's thread: during a reconnect, a message from another thread would overtake those that paho resends."""
        with self.lock:
            if self.is_running:
                client.publish(self.topic, self.sent, self.qos)
                self.sent += 1

    def await_progress(self, count=50):
        number = self.sent + count
        until(f"{self.topic} delivers new messages", lambda: number in self.received, SECONDS)

    def check(self):
        with self.lock:
            self.is_running = False
        until(f"{self.topic} delivers everything", lambda: len(set(self.received)) == self.sent, SECONDS)
        print(f"QoS {self.qos}: {self.sent} sent, {len(self.received)} received")
        assert (self.received if self.qos == 2 else list(dict.fromkeys(self.received))) == list(range(self.sent))


def kills(cluster):
    streams = [Stream(qos, *cluster.nodes[qos - 1 : qos + 1]) for qos in (1, 2)]
    Mqtt(cluster.service_host("mqtt"), keepalive=3, prepare=lambda client: client.will_set("will", "gone", 1, True))
    for topic in islice(cycle(("__transaction_mqtt", "mqtt")), KILLS):
        for stream in streams:
            stream.await_progress()
        victim = cluster.owner(f"persistent://public/default/{topic}")
        victim.kill()
        survivor = cluster.any()
        until("the other nodes serve clients", lambda node=survivor: can_publish(node), SECONDS)
        victim.start()
    for stream in streams:
        stream.await_progress()
        stream.check()
    retained = "/admin/v2/meridian/mqtt/public/default/retained?filter=will"
    until("the will is published", lambda: cluster.answered("GET", retained)["items"], SECONDS)


def can_publish(node):
    try:
        with Mqtt(node, check=False) as client:
            return not client.reason.is_failure and not client.publish("probe").is_failure
    except ConnectionError:
        return False


if __name__ == "__main__":
    nodes = ThreeNodes(sys.argv[1])
    run_checks([takeover_on_every_node, kills], nodes.nodes, nodes)
