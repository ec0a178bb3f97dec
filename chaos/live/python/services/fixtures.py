"""Servers with MQTT and AMQP ports, and clients for them. All servers keep their ports over restarts."""

import queue
import threading

import paho.mqtt.client as paho
import pika
from cluster import Cluster
from kafka.kafka_clients import run_checks
from paho.mqtt.packettypes import PacketTypes
from paho.mqtt.properties import Properties
from region import Region, free_ports, run, until

__all__ = ["TIMEOUT", "Mqtt", "Regions", "Server", "ThreeNodes", "amqp_channel", "amqp_take", "amqp_url", "run_checks"]

TIMEOUT = 20
PROTOCOLS = ("mqtt", "amqp")


class Server(Region):
    """One node. `ports` has an entry for each of the `protocols`."""

    def __init__(self, folder, name="standalone", *flags, protocols=PROTOCOLS):
        self.protocol_ports = dict(zip(protocols, free_ports(len(protocols)), strict=True))
        super().__init__(folder, name, *flags)

    def start(self):
        self.ports |= self.protocol_ports
        super().start()


class ThreeNodes(Cluster):
    def config(self, index, ports, founders=None, join=None):
        ports |= {protocol: free_ports(1)[0] for protocol in PROTOCOLS if protocol not in ports}
        lines = "".join(f"{protocol}_port = {ports[protocol]}\n" for protocol in PROTOCOLS)
        return super().config(index, ports, founders, join).replace("[server]\n", f"[server]\n{lines}")

    def service_host(self, protocol, namespace="public/default"):
        """The node that runs a namespace's service."""
        return self.owner(f"persistent://{namespace}/__transaction_{protocol}")


class Regions:
    """The one-node regions `east` and `west`, which replicate public/default. It has no primary region at first."""

    def __init__(self, folder, *flags):
        names = ["east", "west"]
        self.nodes = [Server(folder, name, "--region-number", str(number), *flags) for number, name in enumerate(names, 1)]
        self.east, self.west = self.nodes
        for own, other in (self.nodes, reversed(self.nodes)):
            own.http("PUT", f"/admin/v2/clusters/{other.name}", other.http("GET", f"/admin/v2/clusters/{other.name}"))
            own.http("POST", "/admin/v2/tenants/public", {"adminRoles": [], "allowedClusters": names})
        for node in self.nodes:
            node.http("POST", "/admin/v2/namespaces/public/default/replication", names)

    def geo(self, command, to, *flags):
        """Runs `set-primary`, `switchover`, `failover` or `failback` to the region with this name."""
        url = f"http://127.0.0.1:{getattr(self, to).ports['http']}"
        code, out, err = run("geo", command, "--to", to, "--namespace", "public/default", "--admin-url", url, *flags)
        assert code == 0, out + err


def port_of(target, protocol):
    return target if isinstance(target, int) else target.ports[protocol]


class Mqtt:
    """A paho client of a node or a port, whose calls wait for the response. It does not reconnect.

    Keyword arguments with capitals are MQTT 5 properties under paho's names. `prepare` gets the paho client before it connects,
    to set a will, a login or TLS. With `check=False`, a refusal is only recorded in `reason`.
    """

    def __init__(
        self, target, client_id="", *, version=5, clean=True, keepalive=60, transport="tcp", prepare=None, check=True, **fields
    ):
        self.messages, self.responses, self.changed = queue.Queue(), {}, threading.Condition()
        options = {"protocol": paho.MQTTv5} if version == 5 else {"protocol": paho.MQTTv311, "clean_session": clean}
        client = paho.Client(
            paho.CallbackAPIVersion.VERSION2, client_id, transport=transport, reconnect_on_failure=False, **options
        )
        self.paho = client
        client.on_connect = lambda _client, _data, *connack: self.record("CONNACK", connack)
        client.on_disconnect = lambda _client, _data, _flags, reason, _properties: self.record("DISCONNECT", reason)
        client.on_publish = lambda _client, _data, packet_id, reason, _properties: self.record(packet_id, reason)
        client.on_subscribe = client.on_unsubscribe = client.on_publish
        client.on_message = lambda _client, _data, message: self.messages.put(message)
        if prepare:
            prepare(client)
        options = {"clean_start": clean, "properties": mqtt_properties(PacketTypes.CONNECT, **fields)} if version == 5 else {}
        host = getattr(target, "mqtt_host", "127.0.0.1")
        client.connect(host, port_of(target, "mqtt" if transport == "tcp" else "http"), keepalive, **options)
        client.loop_start()
        flags, self.reason, self.properties = self.wait("CONNACK")
        self.session_present = flags.session_present
        assert not (check and self.reason.is_failure), f"connection refused: {self.reason} {self.properties}"

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        self.paho.disconnect()
        self.paho.loop_stop()

    def record(self, key, response):
        with self.changed:
            self.responses[key] = response
            self.changed.notify_all()

    def wait(self, key):
        """The response with this packet id, or the reason code of "DISCONNECT"."""
        with self.changed:
            self.changed.wait_for(lambda: self.responses.keys() & {key, "DISCONNECT"}, TIMEOUT)
            if key not in self.responses:
                raise ConnectionError(f"no response for {key}: {self.responses.get('DISCONNECT', 'timed out')}")
            return self.responses.pop(key)

    def publish(self, topic, payload=b"", qos=1, retain=False, **fields):
        """Returns the reason code, like `subscribe`."""
        return self.wait(self.paho.publish(topic, payload, qos, retain, mqtt_properties(PacketTypes.PUBLISH, **fields)).mid)

    def subscribe(self, topic_filter, qos=1, **fields):
        """`qos` may also be paho's `SubscribeOptions`."""
        options = {"qos" if isinstance(qos, int) else "options": qos}
        _, packet_id = self.paho.subscribe(topic_filter, properties=mqtt_properties(PacketTypes.SUBSCRIBE, **fields), **options)
        return self.wait(packet_id)[0]

    def take(self, count):
        return [self.messages.get(timeout=TIMEOUT) for _ in range(count)]


def mqtt_properties(packet_type, **fields):
    properties = Properties(packet_type)
    for name, value in fields.items():
        setattr(properties, name, value)
    return properties if fields else None


def amqp_url(target):
    """For Proton and Celery."""
    return f"amqp://127.0.0.1:{port_of(target, 'amqp')}"


def amqp_channel(target, virtual_host="/", login=("guest", "guest"), confirms=True, host="127.0.0.1", **parameters):
    """A blocking pika channel on a new connection to a node or a port."""
    credentials = pika.PlainCredentials(*login)
    parameters = pika.ConnectionParameters(host, port_of(target, "amqp"), virtual_host, credentials, **parameters)
    channel = pika.BlockingConnection(parameters).channel()
    if confirms:
        channel.confirm_delivery()
    return channel


def amqp_take(channel, queue_name, count, auto_ack=True):
    """The next messages of a queue by `basic.get`, each as its method, properties and body."""
    messages = []

    def has_all():
        while len(messages) < count and (message := channel.basic_get(queue_name, auto_ack))[0]:
            messages.append(message)
        return len(messages) == count

    until(f"{count} messages arrive in {queue_name}", has_all, TIMEOUT)
    return messages
