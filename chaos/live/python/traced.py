"""Spans of messages with a `traceparent`, from their producer in one region to their consumers in two, as a collector of this
test's own reads them with OpenTelemetry's official protocol classes. A collector that refuses or stands still holds nobody up."""

import contextlib
import gzip
import http.server
import os
import re
import ssl
import sys
import threading
import time
from types import SimpleNamespace

import pulsar
from certificates import SERVER, Authority
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest, ExportTraceServiceResponse
from opentelemetry.proto.trace.v1.trace_pb2 import Span
from region import Region, joined, run, until

TOPIC = "persistent://acme/orders/paid"
PARENT = "00f067aa0ba902b7"
# No server of this test sends anything to a collector that the machine knows.
for name in [name for name in os.environ if name.startswith(("OTEL_", "MERIDIAN_TRACING__"))]:
    del os.environ[name]


class Collector(http.server.ThreadingHTTPServer):
    """Keeps the spans that it takes. `answers` are the statuses of the next requests; while `going` is unset it answers none."""

    def __init__(self, tls=None):
        super().__init__(("127.0.0.1", 0), Door)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        self.url = f"{'https' if tls else 'http'}://127.0.0.1:{self.server_port}"
        self.spans, self.requests, self.answers, self.rejects, self.going = [], [], [], 0, threading.Event()
        self.going.set()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def of(self, trace, count):
        """Waits for so many spans of a trace."""
        until(f"{count} spans of trace {trace}", lambda: sum(span.trace == trace for span in self.spans) >= count)
        return [span for span in self.spans if span.trace == trace]


class Door(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_POST(self):
        collector = self.server
        sent = self.rfile.read(int(self.headers["Content-Length"]))
        request = ExportTraceServiceRequest.FromString(gzip.decompress(sent) if self.headers["Content-Encoding"] else sent)
        collector.requests.append((self.path, self.headers))
        collector.going.wait()
        status, answer = collector.answers.pop(0) if collector.answers else 200, ExportTraceServiceResponse()
        answer.partial_success.rejected_spans = collector.rejects
        answer.partial_success.error_message = "the span is too old" if collector.rejects else ""
        if status == 200:
            collector.spans += [read(own.resource, span) for own in request.resource_spans for span in own.scope_spans[0].spans]
        body = answer.SerializeToString()
        with contextlib.suppress(ConnectionError):  # A server that stops does not wait for it.
            self.send_response(status)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

    def log_message(self, *_):
        pass


def read(resource, span):
    said = {one.key: getattr(one.value, one.value.WhichOneof("value")) for one in (*resource.attributes, *span.attributes)}
    step = (said["meridian.region"], said["messaging.operation.name"])
    trace = int.from_bytes(span.trace_id, "big")
    return SimpleNamespace(trace=trace, id=span.span_id.hex(), parent=span.parent_span_id.hex(), step=step, said=said, raw=span)


def context(trace, flags="01"):
    return {"traceparent": f"00-{trace:032x}-{PARENT}-{flags}"}


def counted(region, series):
    found = re.search(rf"^meridian_spans_{series}.* (\d+)$", region.http("GET", "/metrics?nodeOnly=true"), re.M)
    return found and int(found.group(1))


def batching(client, topic, count, **more):
    limits = {"batching_max_messages": count, "batching_max_publish_delay_ms": 60_000, "block_if_queue_full": True}
    return client.create_producer(topic, batching_enabled=True, **limits, **more)


def check_one_message(collector, east, clients, consumers):
    producer = clients[0].create_producer(TOPIC, producer_name="till", batching_enabled=False)
    for properties in ({}, context(9, flags="00"), {"traceparent": "nonsense"}):
        producer.send(b"untraced", properties=properties)
    properties, began = {**context(1), "tracestate": "a=b"}, time.time_ns()
    sent = producer.send(b"traced", properties=properties)
    for consumer in consumers:
        got = [consumer.receive(10_000) for _ in range(4)]
        assert got[-1].properties() == properties, "the message is not changed"
        consumer.acknowledge_cumulative(got[-1])
    spans = {span.step: span for span in collector.of(1, 4)}
    stored, copied = spans["east", "store"], spans["west", "replicate"]
    assert len(collector.spans) == 4 == len({span.id for span in spans.values()}), collector.spans
    assert (stored.parent, copied.parent) == (PARENT, stored.id)
    assert (spans["east", "deliver"].parent, spans["west", "deliver"].parent) == (stored.id, copied.id)
    assert (stored.raw.name, stored.raw.kind, copied.raw.trace_state) == (f"store {TOPIC}", Span.SPAN_KIND_CONSUMER, "a=b")
    assert (stored.said["messaging.client.id"], stored.said["service.name"]) == ("till", "queue"), stored
    assert copied.said["meridian.origin.region"] == "east"
    assert spans["west", "deliver"].said["messaging.destination.subscription.name"] == "s"
    for span in spans.values():
        assert began - 10**6 <= span.raw.start_time_unix_nano <= span.raw.end_time_unix_nano <= time.time_ns(), span
    assert stored.said["messaging.message.id"] == f"{sent.ledger_id()}:{sent.entry_id()}:-1"
    assert (
        "producer till" in run("trace", stored.said["messaging.message.id"], "--admin-url", f"127.0.0.1:{east.ports['http']}")[1]
    )
    for path, headers in collector.requests:
        assert (path, headers["Content-Type"], headers["X-Key"]) == ("/v1/traces", "application/x-protobuf", "a canary")
    until("they are counted", lambda: counted(east, "exported_total") == 2)


def check_batches(collector, clients, consumers):
    producer = batching(clients[0], TOPIC, 4)
    for properties in ({}, context(2), context(2), {"Traceparent": context(3)["traceparent"]}):
        producer.send_async(b"batched", None, properties=properties)
    for consumer in consumers:
        consumer.acknowledge_cumulative([consumer.receive(10_000) for _ in range(4)][-1])
    spans = collector.of(2, 8) + collector.of(3, 4)
    by_id = {span.id: span for span in spans}
    assert len(by_id) == len(spans) == 12
    for span in spans:
        index = span.said["messaging.message.id"][-1]
        assert index in ("12" if span.trace == 2 else "3"), span
        assert span.parent == PARENT if span.step[1] == "store" else by_id[span.parent].said["messaging.message.id"][-1] == index


def check_restart(collector, east):
    """Nothing is kept of a span, and a delivery still names it; what waits at a stop is sent."""
    topic, client = "persistent://public/default/later", east.client()
    client.subscribe(topic, "s").close()
    client.create_producer(topic, batching_enabled=False).send(b"x", properties=context(4))
    east.stop()
    [stored] = [span for span in collector.spans if span.trace == 4]
    client.close()
    east.start()
    client = east.client()
    consumer = client.subscribe(topic, "s", consumer_type=pulsar.ConsumerType.Shared, negative_ack_redelivery_delay_ms=1)
    consumer.negative_acknowledge(consumer.receive(10_000))
    consumer.receive(10_000)
    _, first, second = collector.of(4, 3)
    assert first.parent == second.parent == stored.id and first.id != second.id
    assert (first.said["meridian.redeliveries"], second.said["meridian.redeliveries"]) == (0, 1)
    client.close()


def check_bad_collector(collector, east):
    client, topic = east.client(), "persistent://public/default/flood"
    producer = client.create_producer(topic, batching_enabled=False)
    collector.answers.append(503)
    producer.send(b"is sent again", properties=context(5))
    collector.of(5, 1)
    collector.answers.append(400)
    producer.send(b"is not", properties=context(6))
    until("a refused span is counted", lambda: counted(east, 'dropped_total.*"collector"') == 1)
    collector.rejects = 1
    producer.send(b"is rejected", properties=context(7))
    until("so is a rejected one", lambda: counted(east, 'dropped_total.*"collector"') == 2)
    until("the reason is logged", lambda: "rejected 1 spans of a request: the span is too old" in east.logged())
    collector.rejects = 0

    collector.going.clear()
    flood, results = batching(client, topic, 500), []
    for _ in range(20_000):
        flood.send_async(b"x", lambda result, _: results.append(result), properties=context(8))
    until("every message has its receipt while the collector stands still", lambda: len(results) == 20_000)
    assert set(results) == {pulsar.Result.Ok} and not any(span.trace == 8 for span in collector.spans)
    collector.going.set()
    until("what found no room is counted", lambda: counted(east, 'dropped_total.*"queue"') >= 20_000 - 16_384 - 1024)
    assert "takes no spans: it answers 400" in east.logged() and "canary" not in east.logged()

    collector.going.clear()
    producer.send(b"waits", properties=context(8))
    client.close()
    east.stop()
    collector.going.set()


def check_settings(folder):
    """Under TLS by the file, which wins over the variables; off with a variable that cannot be used."""
    authority, tls = Authority(folder), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(*authority.issue("localhost", SERVER))
    collector, config = Collector(tls), os.path.join(folder, "tracing.toml")
    with open(config, "w") as file:
        file.write(f'[tracing]\nendpoint = "{collector.url}/own"\ntrust_certs_file = "{authority.certificate}"\n')
    os.environ["OTEL_EXPORTER_OTLP_PROTOCOL"] = "grpc"
    os.environ.update(OTEL_EXPORTER_OTLP_COMPRESSION="gzip", OTEL_RESOURCE_ATTRIBUTES="team=a%20b")
    for name, flags in (("on", ["--config", config]), ("off", [])):
        region = Region(folder, name, *flags)
        try:
            client = region.client()
            client.create_producer("t").send(b"x", properties=context(1))
            client.close()
            if flags:
                assert collector.of(1, 1)[0].step == ("on", "store") and collector.requests[0][0] == "/own"
                assert (collector.requests[0][1]["Content-Encoding"], collector.spans[0].said["team"]) == ("gzip", "a b")
            else:
                assert counted(region, "exported_total") is None
                until("the log says why", lambda region=region: "http/protobuf" in region.logged())
        finally:
            region.stop()


def main(folder):
    collector = Collector()
    os.environ.update(OTEL_EXPORTER_OTLP_ENDPOINT=collector.url, OTEL_EXPORTER_OTLP_HEADERS="x-key=a%20canary")
    os.environ.update(OTEL_SERVICE_NAME="queue")
    east, west = joined(folder).values()
    try:
        clients = [east.client(), west.client()]
        consumers = [client.subscribe(TOPIC, "s") for client in clients]
        check_one_message(collector, east, clients, consumers)
        check_batches(collector, clients, consumers)
        for client in clients:
            client.close()
        check_restart(collector, east)
        check_bad_collector(collector, east)
    finally:
        for region in (east, west):
            region.kill()
    check_settings(folder)


if __name__ == "__main__":
    main(sys.argv[1])
