"""What the console's test looks at: region east of three nodes, region west, tokens, two tenants, and topics of every kind."""

import struct
import threading
import time

import pulsar
from cluster import Cluster
from pulsar import schema
from region import Region, until
from tokens import Keys

SCRIPT = "<img src=x onerror=alert(1)><script>alert(2)"
FORMULA = "=HYPERLINK(1)"
NAMESPACE = "persistent://acme/orders"
EARLIEST = pulsar.InitialPosition.Earliest
ORDERS = 120


class Line(schema.Record):
    article = schema.String()
    price = schema.Double()


class Order(schema.Record):
    number = schema.Long()
    customer = schema.String()
    lines = schema.Array(Line())


class Refund(schema.Record):
    reason = schema.String()


def order(number):
    return Order(number=number, customer=f"Zoë {number}", lines=[Line(article="tea", price=2.5)])


class World:
    def __init__(self, folder):
        self.keys = Keys(folder, "secret")
        config = self.keys.config(f"{folder}/auth.toml")
        with open(config) as file:
            self.east = Cluster(folder, extra=file.read())
        self.west = Region(folder, "west", "--region-number", "2", "--config", config)
        self.token = self.keys.token("admin")
        for server in (*self.east.nodes, self.west):
            server.token = self.token
        self.node = self.east.nodes[0]
        self.url = f"http://127.0.0.1:{self.node.ports['http']}/ui/"
        self.join()
        self.client = self.east.client(authentication=pulsar.AuthenticationToken(self.token))
        self.fill()
        self.over = threading.Event()
        self.traffic = threading.Thread(target=self.flow, daemon=True)
        self.traffic.start()

    def join(self):
        for here, there, name in ((self.node, self.west, "west"), (self.west, self.node, "east")):
            here.http("PUT", f"/admin/v2/clusters/{name}", there.http("GET", f"/admin/v2/clusters/{name}"))
            for path, record in (
                ("tenants/acme", {"adminRoles": ["acme-admin"], "allowedClusters": ["east", "west"]}),
                ("namespaces/acme/shared", {"replication_clusters": ["east", "west"]}),
            ):
                # The link may have brought it already.
                assert here.ask("PUT", f"/admin/v2/{path}", record)[0] in (204, 409), path
        quota = {"publishRate": {"publishThrottlingRateInMsg": 20}, "maxTopics": 10}
        self.node.http("PUT", "/admin/v2/tenants/globex", {"adminRoles": [], "allowedClusters": ["east"], **quota})
        for namespace in ("acme/orders", "globex/events"):
            self.node.http("PUT", f"/admin/v2/namespaces/{namespace}", {"replication_clusters": ["east"]})
        for index in range(55):
            self.node.http("PUT", f"/admin/v2/persistent/acme/orders/unused-{index:02}/partitions", 1)
        self.node.http("PUT", "/admin/v2/persistent/acme/orders/spread/partitions", 12)
        known = "/admin/v2/persistent/acme/orders/spread/partitions"
        until(
            "all nodes know the topics",
            lambda: all(node.ask("GET", known)[1] == self.node.http("GET", known) for node in self.east.nodes),
        )

    def producer(self, topic, subscription="billing", **options):
        """Of a topic whose subscription keeps what is sent."""
        kind = {"schema": options["schema"]} if "schema" in options else {}
        self.client.subscribe(topic, subscription, **kind).close()
        return self.client.create_producer(topic, **options)

    def fill(self):
        batches = {"batching_enabled": True, "batching_max_messages": 10, "batching_max_publish_delay_ms": 60_000}
        packed = {"schema": schema.AvroSchema(Order), "compression_type": pulsar.CompressionType.LZ4, **batches}
        placed = self.producer(f"{NAMESPACE}/placed", producer_name="checkout", **packed)
        for number in range(ORDERS):
            shop = "lyon" if number % 40 == 7 else "oslo"
            placed.send_async(order(number), lambda *_: None, partition_key=f"order-{number}", properties={"shop": shop})
        placed.flush()
        self.producer(f"{NAMESPACE}/refunds", schema=schema.JsonSchema(Refund)).send(Refund(reason="cold"))
        self.producer(f"{NAMESPACE}/{SCRIPT}", FORMULA).send(SCRIPT.encode(), partition_key=FORMULA, properties={SCRIPT: SCRIPT})
        self.node.http("POST", "/admin/v2/schemas/acme/orders/counts/schema", {"type": "INT64", "schema": ""})
        self.producer(f"{NAMESPACE}/counts").send(struct.pack(">q", -(2**62) - 1))
        spread = self.producer(f"{NAMESPACE}/spread")
        for _ in range(240):
            spread.send_async(b"x", lambda *_: None)
        spread.flush()
        self.bury()

    def bury(self):
        """Five orders become dead letters by the client's own policy; a sixth claims to come from another tenant."""
        avro = schema.AvroSchema(Order)
        dead = f"{NAMESPACE}/shipped-DLQ"
        forger = self.producer(dead, "keep", schema=avro)
        forger.send(order(99), properties={"REAL_TOPIC": "persistent://globex/events/clicks"})
        policy = pulsar.ConsumerDeadLetterPolicy(max_redeliver_count=1, dead_letter_topic=dead)
        options = {"consumer_type": pulsar.ConsumerType.Shared, "negative_ack_redelivery_delay_ms": 100, "schema": avro}
        refuse = lambda consumer, message: consumer.negative_acknowledge(message)  # noqa: E731
        consumer = self.client.subscribe(
            f"{NAMESPACE}/shipped", "ship", dead_letter_policy=policy, message_listener=refuse, **options
        )
        producer = self.client.create_producer(f"{NAMESPACE}/shipped", schema=avro)
        for number in range(5):
            producer.send(order(number), partition_key=f"order-{number}", properties={"shop": "oslo"})
        until("the dead letters are there", lambda: self.backlog(dead, "keep") == 6)
        until("they have left their subscription", lambda: self.backlog(f"{NAMESPACE}/shipped", "ship") == 0)
        consumer.close()

    def backlog(self, topic, subscription):
        return self.node.stats(topic)["subscriptions"][subscription]["msgBacklog"]

    def flow(self):
        """Globex publishes more than it may, and acme a little that is replicated and consumed."""
        shared = "persistent://acme/shared/stock"
        acknowledge = lambda consumer, message: consumer.acknowledge(message)  # noqa: E731
        consumer = self.client.subscribe(shared, "shelves", consumer_name="shelf-1", message_listener=acknowledge)
        clicks = self.client.create_producer("persistent://globex/events/clicks", max_pending_messages=20)
        stock = self.client.create_producer(shared, producer_name="till-7")
        while not self.over.wait(0.05):
            for producer in (clicks, clicks, stock):
                producer.send_async(f"at {time.time()}".encode(), lambda *_: None)
        consumer.close()

    def quieten(self):
        self.over.set()
        self.traffic.join()

    def stop(self):
        self.quieten()
        self.client.close()
        for server in (*self.east.nodes, self.west):
            server.kill()
