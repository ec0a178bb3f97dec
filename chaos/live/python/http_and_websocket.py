"""Publishing and reading with curl and with a stock WebSocket client: what arrives, who may, and what bad input does."""

import base64
import json
import os
import socket
import subprocess
import sys
import threading
import time

import pulsar
import websocket
from region import Region, parse, until
from tokens import Keys
from speed_goals import speed_goal

COUNT = 20
FOLDER = sys.argv[1]
keys = Keys(FOLDER, "secret")
region = Region(FOLDER, "standalone", "--config", keys.config(os.path.join(FOLDER, "server.toml")))
region.token = keys.token("admin")
APP, STRANGER = keys.token("app"), keys.token("stranger")
region.http("POST", "/admin/v2/namespaces/public/default/permissions/app", ["produce", "consume"])
WEB = f"{region.host}:{region.ports['http']}"


def curl(path, *words, token=APP, stdin=None):
    """Status and text of an answer."""
    command = ["curl", "-sS", "-w", "\n%{http_code}", "-H", f"Authorization: Bearer {token}", f"http://{WEB}{path}", *words]
    done = subprocess.run(command, capture_output=True, text=True, timeout=60, input=stdin)
    text, _, status = done.stdout.rpartition("\n")
    return int(status), text


def topic(name):
    return f"/topics/persistent/public/default/{name}"


def lines(text):
    return [json.loads(line) for line in text.splitlines() if line]


def payloads(text):
    return [line["payload"] for line in lines(text)]


def connect(path, token=APP, **options):
    return websocket.create_connection(f"ws://{WEB}/ws/v2/{path}", header=[f"Authorization: Bearer {token}"], timeout=20, **options)


def encoded(text):
    return base64.b64encode(text.encode()).decode()


def say(one, **fields):
    one.send(json.dumps(fields))


def hear(one):
    return json.loads(one.recv())


def refused(path, token=APP):
    """Status and reason of a handshake that fails."""
    try:
        connect(path, token).close()
    except websocket.WebSocketBadStatusException as error:
        return error.status_code, json.loads(error.resp_body)["reason"]
    sys.exit(f"{path} let somebody in")


def ended(one):
    """The code and the reason with which the server ends a WebSocket."""
    while True:
        kind, data = one.recv_data(control_frame=True)
        if kind == websocket.ABNF.OPCODE_CLOSE:
            return int.from_bytes(data[:2], "big"), data[2:].decode()


def official(token=APP):
    return region.client(authentication=pulsar.AuthenticationToken(token))


def curl_publishes_reads_and_acknowledges():
    orders = topic("orders")
    status, answer = curl(orders, "-d", "first")
    assert status == 200 and json.loads(answer)["messagePublishResults"][0]["messageId"], answer
    body = {"messages": [{"payload": f"m{number}", "key": "k"} for number in range(3)]}
    status, answer = curl(orders, "-H", "Content-Type: application/json", "-d", json.dumps(body))
    assert status == 200 and len(json.loads(answer)["messagePublishResults"]) == 3, answer
    status, first = curl(f"{orders}/subscription/audit?max=2&wait=10")
    assert status == 200 and payloads(first) == ["first", "m0"], first
    status, again = curl(f"{orders}/subscription/audit?max=2&wait=10")
    assert payloads(again) == ["first", "m0"], f"what nobody acknowledged comes again: {again}"
    assert curl(f"{orders}/subscription/audit/ack", "--data-binary", "@-", stdin=first) == (204, "")
    status, rest = curl(f"{orders}/subscription/audit?ack=auto&wait=2")
    assert payloads(rest) == ["m1", "m2"], rest
    assert curl(f"{orders}/subscription/audit?wait=1") == (200, ""), "all is acknowledged"
    assert payloads(curl(f"{orders}?max=4")[1]) == ["first", "m0", "m1", "m2"], "without a subscription"


def websockets_publish_and_read():
    producer = connect("producer/persistent/public/default/sockets")
    consumer = connect("consumer/persistent/public/default/sockets/s?subscriptionInitialPosition=Earliest")
    for number in range(COUNT):
        say(producer, payload=encoded(f"m{number}"), context=str(number), properties={"n": str(number)})
    for number in range(COUNT):
        answer = hear(producer)
        assert (answer["result"], answer["context"]) == ("ok", str(number)), answer
    got = [hear(consumer) for _ in range(COUNT)]
    assert [base64.b64decode(message["payload"]).decode() for message in got] == [f"m{n}" for n in range(COUNT)]
    for message in got[:-1]:
        say(consumer, messageId=message["messageId"])
    consumer.close()
    until("all but one are acknowledged", lambda: backlog("sockets", "s") == 1)
    consumer = connect("consumer/persistent/public/default/sockets/s")
    assert hear(consumer)["messageId"] == got[-1]["messageId"]
    say(consumer, type="unsubscribe")
    assert ended(consumer)[0] == 1000
    reader = connect(f"reader/persistent/public/default/sockets?messageId={got[4]['messageId'].replace('+', '%2B')}")
    assert hear(reader)["properties"] == {"n": "5"}
    reader.close()
    producer.close()


def websockets_outlive_a_topic_that_is_unloaded():
    producer = connect("producer/persistent/public/default/unloaded")
    consumer = connect("consumer/persistent/public/default/unloaded/s")
    for number in range(3):
        region.http("PUT", "/admin/v2/persistent/public/default/unloaded/unload")
        say(producer, payload=encoded(str(number)))
        answer = hear(producer)
        if answer["result"] != "ok":
            say(producer, payload=encoded(str(number)))
            answer = hear(producer)
        assert answer["result"] == "ok", answer
        message = hear(consumer)
        assert base64.b64decode(message["payload"]).decode() == str(number), message
        say(consumer, messageId=message["messageId"])
        # One that meets the unloading on its way may be in vain, as with any client.
        until("it is acknowledged", lambda: backlog("unloaded", "s") == 0)
    producer.close()
    consumer.close()


def backlog(name, subscription):
    return region.stats(f"persistent://public/default/{name}")["subscriptions"][subscription]["msgBacklog"]


def batches_of_the_official_client_are_opened():
    client = official()
    kinds = [pulsar.CompressionType.LZ4, pulsar.CompressionType.ZLib, pulsar.CompressionType.ZSTD, pulsar.CompressionType.SNAPPY]
    for kind in kinds:
        producer = client.create_producer("persistent://public/default/batches", batching_enabled=True, compression_type=kind,
                                          batching_max_publish_delay_ms=200)
        for number in range(COUNT):
            producer.send_async(f"{kind.name}-{number}".encode() * 10, None)
        producer.flush()
        producer.close()
    expected = [f"{kind.name}-{number}" * 10 for kind in kinds for number in range(COUNT)]
    consumer = connect("consumer/persistent/public/default/batches/s?subscriptionInitialPosition=Earliest&subscriptionType=Shared")
    got = [hear(consumer) for _ in expected]
    assert [base64.b64decode(message["payload"]).decode() for message in got] == expected
    for message in got[1::2]:
        say(consumer, messageId=message["messageId"])
    consumer.close()
    # Single messages of a batch stay acknowledged.
    time.sleep(0.5)
    status, rest = curl(f"{topic('batches')}/subscription/s?wait=2&ack=auto")
    assert payloads(rest) == expected[::2], rest[:500]
    client.close()


def batches_larger_than_the_queue_keep_coming():
    client = official()
    producer = client.create_producer("persistent://public/default/large-batches", batching_enabled=True,
                                      batching_max_messages=1000, batching_max_publish_delay_ms=1000, block_if_queue_full=True)
    for number in range(4000):
        producer.send_async(str(number).encode(), None)
    producer.flush()
    client.close()
    expected = [str(number) for number in range(4000)]
    status, text = curl(f"{topic('large-batches')}/subscription/s?ack=auto&max=4000&wait=10")
    assert payloads(text) == expected, len(payloads(text))
    small = "subscriptionInitialPosition=Earliest&receiverQueueSize=10"
    consumer = connect(f"consumer/persistent/public/default/large-batches/t?{small}")
    for number in expected:
        message = hear(consumer)
        assert base64.b64decode(message["payload"]).decode() == number, message
        say(consumer, messageId=message["messageId"])
    # Gone without a word, right after the last acknowledgement.
    consumer.shutdown()
    until("all are acknowledged", lambda: backlog("large-batches", "t") == 0)


def partitions_are_written_by_key_and_read_together():
    region.http("PUT", "/admin/v2/persistent/public/default/spread/partitions", 4)
    messages = [{"payload": str(number), "key": f"k{number % 8}"} for number in range(COUNT)]
    status, answer = curl(topic("spread"), "-H", "Content-Type: application/json", "-d", json.dumps({"messages": messages}))
    places = [result["messageId"].split(":")[2] for result in json.loads(answer)["messagePublishResults"]]
    assert len(set(places)) > 1 and all(places[n] == places[n % 8] for n in range(COUNT)), places
    consumer = connect("consumer/persistent/public/default/spread/s?subscriptionInitialPosition=Earliest")
    got = sorted(int(base64.b64decode(hear(consumer)["payload"])) for _ in range(COUNT))
    assert got == list(range(COUNT)), got
    consumer.close()
    status, text = curl(f"{topic('spread')}/subscription/t?max={COUNT}&wait=10")
    assert sorted(map(int, payloads(text))) == list(range(COUNT)), text
    assert curl(f"{topic('spread')}/subscription/t/ack", "--data-binary", "@-", stdin=text) == (204, "")
    assert curl(f"{topic('spread')}/subscription/t?wait=1") == (200, "")


def nobody_gets_more_than_their_rights():
    for path in ("producer/persistent/public/default/orders", "consumer/persistent/public/default/orders/s"):
        status, reason = refused(path, STRANGER)
        assert status == 403 and "stranger" in reason, (status, reason)
        status, reason = refused(path, "nonsense")
        assert status == 401 and reason, (status, reason)
        # Browsers have no other way.
        websocket.create_connection(f"ws://{WEB}/ws/v2/{path}?token={APP}", timeout=20).close()
    for words in ((topic("orders"), "-d", "x"), (f"{topic('orders')}/subscription/s",), (f"{topic('orders')}/subscription/s/ack", "-d", "1:1")):
        status, text = curl(*words, token=STRANGER)
        assert status == 403 and "stranger" in json.loads(text)["reason"], (words, status, text)


def a_quota_slows_a_websocket_and_no_neighbour():
    region.http("PUT", "/admin/v2/namespaces/public/limited")
    region.http("POST", "/admin/v2/namespaces/public/limited/permissions/app", ["produce", "consume"])
    region.http("POST", "/admin/v2/namespaces/public/limited/namespacePublishRate",
                {"publishThrottlingRateInMsg": 50, "publishThrottlingRateInByte": -1})

    def seconds(path, count):
        producer, start = connect(path), time.monotonic()
        for _ in range(count):
            say(producer, payload=encoded("x"))
        assert all(hear(producer)["result"] == "ok" for _ in range(count))
        producer.close()
        return time.monotonic() - start

    slow = seconds("producer/persistent/public/limited/t", 250)
    free = seconds("producer/persistent/public/default/free", 250)
    print(f"250 messages: {slow:.1f} s with a limit of 50/s, {free:.1f} s without", flush=True)
    assert 3 < slow < 7 and free < 2, (slow, free)


def a_reader_that_vanishes_gives_back_what_it_had():
    for number in range(COUNT):
        curl(topic("lost"), "-d", str(number))
    command = ["curl", "-sSN", "-H", f"Authorization: Bearer {APP}", f"http://{WEB}{topic('lost')}/subscription/s"]
    process = subprocess.Popen(command, stdout=subprocess.PIPE)
    for _ in range(COUNT):
        process.stdout.readline()
    assert curl(f"{topic('lost')}/subscription/s?wait=1") == (200, ""), "the first one has them"
    process.kill()
    process.wait()
    status, text = curl(f"{topic('lost')}/subscription/s?max={COUNT}&wait=10")
    assert payloads(text) == [str(number) for number in range(COUNT)], text


def bad_input_is_answered_with_a_reason():
    json_type = ("-H", "Content-Type: application/json")
    large = os.path.join(FOLDER, "large")
    with open(large, "wb") as file:
        file.write(b"x" * (8 << 20))
    over = os.path.join(FOLDER, "over")
    with open(over, "wb") as file:
        file.write(b"x" * (6 << 20))
    cases = {
        "no JSON": (400, topic("bad"), *json_type, "-d", "{"),
        "no messages": (400, topic("bad"), *json_type, "-d", "{}"),
        "a body too large": (413, topic("bad"), "--data-binary", f"@{large}"),
        "a message too large": (412, topic("bad"), "--data-binary", f"@{over}"),
        "no namespace": (404, "/topics/persistent/public/nowhere/t", "-d", "x"),
        "no subscription": (404, f"{topic('orders')}/subscription/nobody/ack", "-d", "1:1"),
        "no entry": (400, f"{topic('orders')}/subscription/audit/ack", "-d", "9223372036854775806:1"),
        "no path": (404, "/topics/persistent/public"),
        "no method": (405, topic("bad"), "-X", "DELETE"),
        "no number": (400, f"{topic('bad')}/subscription/s?max=many"),
        "no WebSocket": (426, "/ws/v2/producer/persistent/public/default/bad"),
    }
    for name, (expected, *words) in cases.items():
        status, text = curl(*words, token=region.token)
        assert status == expected and len(parse(text.encode())["reason"]) > 10, (name, status, text)
    assert refused("producer/persistent/public/nowhere/t", region.token)[0] == 404
    producer = connect("producer/persistent/public/default/bad")
    producer.send("hello")
    assert hear(producer)["result"] == "send-error:3"
    say(producer, payload=encoded("fine"))
    assert hear(producer)["result"] == "ok", "the connection goes on"
    producer.send("x" * (8 << 20))
    code, reason = ended(producer)
    assert code == 1009 and "bytes" in reason, (code, reason)
    consumer = connect("consumer/persistent/public/default/bad/s")
    consumer.send("hello")
    code, reason = ended(consumer)
    assert code == 1008 and "JSON" in reason, (code, reason)


def a_slow_reader_costs_bounded_memory():
    """Readers that take nothing, of a topic with far more than they are sent ahead."""
    client = official()
    producer = client.create_producer("persistent://public/default/heavy", batching_enabled=False, block_if_queue_full=True)
    for _ in range(200):
        producer.send_async(os.urandom(1 << 20), None)
    producer.flush()
    before = region.memory()
    readers = []
    for number in range(8):
        one = socket.create_connection((region.host, region.ports["http"]))
        one.sendall(f"GET {topic('heavy')}/subscription/s{number} HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer {APP}\r\n\r\n".encode())
        readers.append(one)
    time.sleep(5)
    grown = (region.memory() - before) >> 20
    print(f"8 readers that take nothing: {grown} MiB", flush=True)
    assert grown < 8 * 20, grown
    assert curl(topic("beside"), "-d", "x")[0] == 200
    for one in readers:
        one.close()
    until("they are gone", lambda: not any(
        subscription["consumers"]
        for subscription in region.stats("persistent://public/default/heavy")["subscriptions"].values()))
    client.close()


class Neighbour:
    """A Pulsar client that publishes and reads all the time."""

    def __init__(self):
        self.client, self.stop, self.longest = official(), threading.Event(), 0.0
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()

    def run(self):
        name = "persistent://public/default/neighbour"
        consumer, producer = self.client.subscribe(name, "s"), self.client.create_producer(name)
        while not self.stop.wait(0.02):
            start = time.monotonic()
            producer.send(b"x")
            consumer.acknowledge(consumer.receive(10_000))
            self.longest = max(self.longest, time.monotonic() - start)
        self.client.close()

    def end(self):
        self.stop.set()
        self.thread.join(20)
        assert not self.thread.is_alive(), "the neighbour was harmed"
        print(f"the neighbour waited {self.longest * 1000:.0f} ms at most", flush=True)
        speed_goal(self.longest < 5, self.longest)


neighbour = Neighbour()
for step in (curl_publishes_reads_and_acknowledges, websockets_publish_and_read,
             websockets_outlive_a_topic_that_is_unloaded, batches_of_the_official_client_are_opened,
             batches_larger_than_the_queue_keep_coming, partitions_are_written_by_key_and_read_together, nobody_gets_more_than_their_rights,
             a_quota_slows_a_websocket_and_no_neighbour, a_reader_that_vanishes_gives_back_what_it_had,
             bad_input_is_answered_with_a_reason, a_slow_reader_costs_bounded_memory):
    step()
    print(step.__name__, flush=True)
neighbour.end()
assert "panicked" not in region.logged()
last = connect("consumer/persistent/public/default/orders/last")
region.process.terminate()
code, reason = ended(last)
assert code == 1013 and reason, "whoever is connected hears that the server stops"
assert region.process.wait(timeout=10) == 0
os._exit(0)
