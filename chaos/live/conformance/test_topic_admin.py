"""What the admin clients ask of topics, their messages and their schemas."""

import json
import os
import urllib.request
from datetime import datetime, timedelta
from urllib.parse import quote_plus

import pulsar
import pytest
from broker import BATCHED, Broker, drain, eventually, send_all, send_batch
from certificates import openssl

FIRST = {"ledgerId": -1, "entryId": -1, "partitionIndex": -1}
PEEK = "/subscription/s/position/1"
ANALYZE = "/subscription/s/analyzeBacklog"


@pytest.fixture
def kept(broker, topic):
    """A topic with the subscription `s`, which has created it."""
    broker.of(topic, "/subscription/s", "PUT", FIRST)
    return topic


def entry(broker, topic, rest):
    with urllib.request.urlopen(f"{broker.http_url}/admin/v2/{topic.replace('://', '/')}{rest}", timeout=30) as answer:
        return answer.read(), answer.headers


def named(message_id, **more):
    return {**FIRST, "ledgerId": message_id.ledger_id(), "entryId": message_id.entry_id(), **more}


def test_a_topic_is_deleted_with_its_idle_subscriptions(client, broker, kept):
    producer = client.create_producer(kept)
    producer.send(b"unread")
    producer.close()
    assert broker.status(kept, "/partitions", "DELETE") == 409
    broker.of(kept, method="DELETE")
    assert broker.status(kept, "/stats") == 404


def test_a_subscription_creates_no_topic_where_that_is_off(broker, namespace):
    broker.http("POST", f"/admin/v2/namespaces/{namespace}/autoTopicCreation", {"allowAutoTopicCreation": False})
    eventually("no lookup finds it", lambda: broker.ask("GET", f"/lookup/v2/topic/persistent/{namespace}/t")[0] == 404)
    assert broker.status(f"persistent://{namespace}/t", "/subscription/s", "PUT") == 412


def test_a_subscription_is_created_replicated(broker, topic):
    broker.of(topic, "/subscription/s?replicated=true", "PUT", {**FIRST, "properties": {"a": "b"}})
    assert broker.of(topic, "/subscription/s/replicatedSubscriptionStatus") == {topic: True}
    assert broker.of(topic, "/subscription/s/properties") == {"a": "b"}


def test_names_are_read_as_the_java_client_writes_them(broker, namespace):
    names = ["a b", "a%20b", "a%b", "a+b", "ü"]
    for name in names:
        topic = f"persistent://{namespace}/{quote_plus(name)}"
        broker.of(topic, f"/subscription/{quote_plus(quote_plus(name))}", "PUT")
        assert broker.of(topic, "/subscriptions") == [name]
    assert sorted(broker.of(f"persistent://{namespace}")) == [f"persistent://{namespace}/{name}" for name in names]


@pytest.mark.parametrize("kind", ["LZ4", "ZLib", "ZSTD", "SNAPPY"])
def test_a_compressed_batch_is_shown_decompressed(client, broker, kept, kind):
    send_batch(client.create_producer(kept, compression_type=getattr(pulsar.CompressionType, kind), **BATCHED), ["ab" * 500] * 3)
    body, headers = entry(broker, kept, PEEK)
    assert body.count(b"ab" * 500) == 3 and int(headers["X-Pulsar-uncompressed-size"]) == len(body)
    assert (headers["X-Pulsar-compression"], headers["X-Pulsar-num-batch-message"]) == (kind.upper(), "3")


def test_headers_are_spelled_and_dated_as_the_java_client_needs(client, broker, kept):
    properties = {"Key": "two\r\nlines"}
    client.create_producer(kept).send(b"x", properties=properties, ordering_key="o", deliver_after=timedelta(hours=1))
    headers = entry(broker, kept, PEEK)[1]
    assert json.loads(dict(headers.items())["X-Pulsar-PROPERTY"]) == properties
    published, due = (datetime.fromisoformat(headers[f"X-Pulsar-{name}-time"]) for name in ("publish", "deliver-at"))
    assert published < due and headers["X-Pulsar-Base64-ordering-key"] == "bw=="


def test_an_encrypted_message_is_shown_as_it_is_stored(client, broker, kept, tmp_path):
    private, public = str(tmp_path / "private.pem"), str(tmp_path / "public.pem")
    openssl("genrsa", "-out", private, "1024")
    openssl("rsa", "-in", private, "-pubout", "-out", public)
    options = {"encryption_key": "k", "crypto_key_reader": pulsar.CryptoKeyReader(public, private)}
    client.create_producer(kept, compression_type=pulsar.CompressionType.LZ4, **options).send(b"secret")
    body, headers = entry(broker, kept, PEEK)
    assert body and b"secret" not in body and headers["X-Pulsar-Is-Encrypted"] == "true"
    assert headers["X-Pulsar-Base64-encryption-keys"] and headers["X-Pulsar-Base64-encryption-param"]


def test_compressed_chunks_are_shown_as_they_are_stored_after_a_restart(server, topic):
    client, whole = server.client(), os.urandom(6 << 20)
    client.create_producer(topic, chunking_enabled=True, compression_type=pulsar.CompressionType.LZ4).send(whole)
    client.close()
    server.stop()
    server.start()
    body, headers = entry(Broker("", f"http://127.0.0.1:{server.ports['http']}"), topic, "/examinemessage")
    assert 0 < len(body) < len(whole) and body.endswith(whole[-5:])
    assert (headers["X-Pulsar-chunk-id"], headers["X-Pulsar-num-chunks-from-msg"]) == ("1", "2")


def test_messages_are_examined_from_both_ends(client, broker, kept):
    assert broker.status(kept, "/examinemessage") == 412
    send_all(client.create_producer(kept), "abcd")
    for end, nth, text in [("earliest", 2, b"b"), ("earliest", 9, b"d"), ("latest", 2, b"c"), ("latest", 0, b"d")]:
        assert entry(broker, kept, f"/examinemessage?initialPosition={end}&messagePosition={nth}")[0] == text


def test_a_backlog_is_measured_and_expired_by_id(client, broker, kept):
    ids = send_all(client.create_producer(kept), "abcd")
    assert broker.of(kept, "/backlogSize", "PUT", FIRST) == 2 * broker.of(kept, "/backlogSize", "PUT", named(ids[1])) > 0
    assert broker.of(kept, "/messageid/9999999999999")["entryId"] == 4
    assert broker.status(kept, "/subscription/s/expireMessages", "POST", named(ids[1], entryId=99)) == 409
    assert broker.status(kept, "/subscription/s/expireMessages", "POST", named(ids[1], partitionIndex=3)) == 412
    broker.of(kept, "/subscription/s/expireMessages", "POST", named(ids[1]))
    eventually("two have expired", lambda: entry(broker, kept, PEEK)[0] == b"c")
    info = broker.of(kept, "/internal-info")
    assert info["ledgers"][0]["ledgerId"] == info["cursors"]["s"]["markDelete"]["ledgerId"] == ids[0].ledger_id()


@pytest.mark.parametrize(("index", "excluded", "left"), [(1, False, "bcd"), (1, True, "cd"), (2, True, "d")])
def test_a_subscription_is_moved_into_a_batch(client, broker, kept, index, excluded, left):
    producer = client.create_producer(kept, **BATCHED)
    ids = send_batch(producer, "abc") + send_batch(producer, "d")
    broker.of(kept, "/subscription/s/resetcursor", "POST", named(ids[0], batchIndex=index, excluded=excluded))
    assert drain(client.subscribe(kept, "s", batch_index_ack_enabled=True), len(left)) == list(left)


def test_a_long_analysis_stops_and_is_continued(client, broker, kept):
    ids = send_batch(client.create_producer(kept, block_if_queue_full=True), ["x"] * 10_000)
    ids += send_batch(client.create_producer(kept, **BATCHED), "abc")
    first = broker.of(kept, ANALYZE, "POST")
    assert (first["entries"], first["aborted"]) == (10_000, True)
    assert first["lastMessageId"] == f"{ids[9_999].ledger_id()}:{ids[9_999].entry_id()}"
    rest = broker.of(kept, ANALYZE, "POST", named(ids[-1]))
    assert (rest["entries"], rest["filterAcceptedMessages"], rest["aborted"]) == (1, 3, False)


def test_a_truncated_topic_loses_what_retention_keeps_and_goes_on(client, broker, namespace):
    broker.http("POST", f"/admin/v2/namespaces/{namespace}/retention", {"retentionTimeInMinutes": -1, "retentionSizeInMB": -1})
    topic = f"persistent://{namespace}/t"
    broker.of(topic, "/subscription/s", "PUT", FIRST)
    producer = client.create_producer(topic)
    send_all(producer, "ab")
    broker.of(topic, "/unload", "PUT")  # Pulsar keeps the ledger that it writes to.
    broker.of(topic, "/trim", "POST")
    assert broker.backlog(topic) == 2
    broker.of(topic, "/truncate", "DELETE")
    assert broker.backlog(topic) == 0
    assert not client.create_reader(topic, pulsar.MessageId.earliest).has_message_available()
    producer.send(b"c")
    assert drain(client.subscribe(topic, "s"), 1) == ["c"]


def test_a_schema_of_bytes_is_kept_and_deleted(client, broker, kept):
    path = f"/admin/v2/schemas/{kept.removeprefix('persistent://')}"
    text = {"type": "STRING", "schema": "", "properties": {}}
    assert broker.http("GET", f"{path}/schemas") == {"getSchemaResponses": []}
    broker.http("POST", f"{path}/schema", {**text, "type": "BYTES", "properties": {"a": "b"}})
    shown = broker.http("GET", f"{path}/schema")
    assert (shown["type"], shown["properties"]) == ("NONE", {"a": "b"})
    assert broker.http("GET", f"{path}/metadata")["info"]["version"] == 0
    assert broker.http("POST", f"{path}/version", text) == {"version": -1}
    assert broker.ask("POST", f"{path}/schema", text)[0] == 409
    client.create_producer(kept).send(b"plain")
    assert broker.http("DELETE", f"{path}/schema") == {"version": 1}
    assert broker.ask("GET", f"{path}/schema")[0] == 404
