"""The HTTP source authenticates and deduplicates webhooks, and the HTTP sink retries, signs and rejects."""

import hmac
import json
import ssl
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pulsar.schema
from certificates import CLIENT, SERVER, Authority
from endpoint import SECRET, Endpoint, deliver, post, signed
from fixture import FOLDER, Connectors, eventually, grants, receive, run_checks, texts
from region import Region


def signatures(sources: Connectors, _: Connectors) -> None:
    body, now = b'{"id": "one"}', int(time.time())
    github, stripe = (hmac.digest(SECRET.encode(), text, "sha256").hex() for text in (body, f"{now}.".encode() + body))
    schemes = {
        "standard-webhooks": signed("one", body),
        "github": {"X-Hub-Signature-256": f"sha256={github}", "X-GitHub-Delivery": "one"},
        "stripe": {"Stripe-Signature": f"t={now},v1=00,v1={stripe}"},
        "token": {"Authorization": f"Bearer {SECRET}", "Idempotency-Key": "one"},
    }
    for name, headers in schemes.items():
        sources.create(name, "http", configs={"authentication": name, "secret": "b3RoZXI="})
        assert post(sources, name, body, headers) == 401, name
        sources.update(name, secrets={"previousSecret": SECRET})
        sources.running(name)
        assert [post(sources, name, body, headers) for _ in range(2)] == [200, 200], name
        (message,) = receive(sources.subscribe(f"{name}-out"), 1)
        assert (message.data(), message.properties(), sources.status(name)["numWritten"]) == (body, {"webhook-id": "one"}, 1)
    assert post(sources, "github", body + b" ", schemes["github"]) == 401
    assert post(sources, "standard-webhooks", body, signed("old", body, str(now - 400))) == 401
    assert post(sources, "unknown", body, {}) == 404


def duplicates_and_positions(sources: Connectors, _: Connectors) -> None:
    sources.create("once", "http", secrets={"secret": SECRET})
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda text: deliver(sources, "once", text), "a" * 8))
    sources.call("POST", "once/restart")
    for text in "ab":
        deliver(sources, "once", text)
    assert sources.ask("DELETE", "once/positions")[0] == 409
    sources.call("POST", "once/stop")
    assert post(sources, "once", b"c", signed("c", b"c")) == 503
    saved = sources.call("GET", "once/positions")
    sources.call("DELETE", "once/positions")
    assert sources.call("GET", "once/positions") == {}
    sources.node.http("PUT", "/admin/v3/sources/public/default/once/positions", {"0": saved["0"]})
    sources.call("POST", "once/start")
    for text in "abc":
        deliver(sources, "once", text)
    assert texts(sources.subscribe("once-out"), 4) == list("abbc")


def messages_beyond_the_topics_limit(sources: Connectors, _: Connectors) -> None:
    output = sources.subscribe("large-out")
    sources.admin("POST", "large-out/maxMessageSize", 1000)
    sources.create("large", "http", configs={"secret": SECRET, "keyHeader": "X-Key"})
    assert post(sources, "large", b"long key", signed("1", b"long key") | {"X-Key": "k" * 10_000}) == 200
    assert post(sources, "large", b"x" * 5000, signed("2", b"x" * 5000)) == 200
    assert texts(output, 1) == ["x" * 5000]
    (letter,) = sources.dead_letters("large", 1)
    assert letter.data() == b"long key" and "too large" in letter.properties()["CONNECTOR_ERROR"]


def retries_and_dead_letters(_: Connectors, sinks: Connectors) -> None:
    endpoint = Endpoint()
    script = {"a": [429], "b": [401, 403, 404], "c": [422], "d": [307, 503], "e": [500, 500], "f": []}
    for body, statuses in script.items():
        endpoint.script[body].extend(statuses)
    sinks.create(
        "out", "http", configs={"url": endpoint.url, "secret": SECRET, "authorization": "Bearer sesame", "maxRetries": 1}
    )
    sinks.send("out-in", script, partition_key="é\r\n", properties={"colour": "red", "no header": "x"})
    eventually(lambda: sinks.backlog("out"), 0)
    assert endpoint.accepted() == list("abdf")
    first, second = endpoint.requests[:2]
    assert second.time - first.time >= 1
    assert (first.headers["PulsarKey"], first.headers["PulsarProperties-colour"]) == ("%C3%A9%0D%0A", "red")
    assert len({request.headers["Idempotency-Key"] for request in endpoint.requests}) == len(script)
    for body, headers, *_rest in endpoint.requests:
        assert signed(headers["Webhook-Id"], body.encode(), headers["Webhook-Timestamp"]).items() <= dict(headers).items()
    letters, status = sinks.dead_letters("out", 2), sinks.status("out")
    assert [letter.data() for letter in letters] == [b"c", b"e"]
    assert letters[0].properties()["CONNECTOR_ERROR"].endswith("422 Unprocessable Entity: you sent Bearer ***")
    assert (status["numWrittenToSink"], status["numDeadLetters"]) == (4, 2), status
    assert "sesame" not in json.dumps(status) + sinks.node.logged()
    assert sinks.admin("GET", "out-DLQ/stats")["subscriptions"]["unprocessed"]["msgBacklog"] > 0

    endpoint.stop()
    sinks.send("out-in", "g")
    eventually(lambda: sinks.status("out"), lambda status: "no response" in status["error"] and status["lagMessages"] == 1)
    endpoint.start()
    sinks.running("out")
    assert endpoint.accepted() == list("abdfg")


class Order(pulsar.schema.Record):
    item = pulsar.schema.String()


def avro_as_json_over_mutual_tls(_: Connectors, sinks: Connectors) -> None:
    authority, tls = Authority(FOLDER), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(*authority.issue("localhost", SERVER))
    tls.load_verify_locations(authority.certificate)
    tls.verify_mode = ssl.CERT_REQUIRED
    endpoint = Endpoint(tls)
    producer = sinks.client.create_producer("tls-in", schema=pulsar.schema.AvroSchema(Order))
    assert "tlsTrustCerts" in sinks.submit("tls", "http", configs={"url": endpoint.url})[1]["reason"]
    trust, certificate, key = (Path(file).read_text() for file in (authority.certificate, *authority.issue("sink", CLIENT)))
    sinks.create(
        "tls", "http", configs={"url": endpoint.url, "tlsTrustCerts": trust, "tlsCertificate": certificate, "tlsKey": key}
    )
    producer.send(Order(item="tea"))
    eventually(endpoint.accepted, ['{"item":"tea"}'])


if __name__ == "__main__":
    node = Region(FOLDER, "one", *grants())
    both = Connectors(node, "source"), Connectors(node, "sink")
    both[0].retain()
    of_sources = [signatures, duplicates_and_positions, messages_beyond_the_topics_limit]
    run_checks([*of_sources, retries_and_dead_letters, avro_as_json_over_mutual_tls], *both)
    for connectors in both:
        connectors.client.close()
    node.stop()
