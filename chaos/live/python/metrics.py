"""`/metrics` is Prometheus text, and holds the names that Pulsar's dashboards read, with live values behind them."""

import re
import sys

import pulsar
from dashboards import CORE
from region import Region, until

TOPIC = "persistent://public/default/measured"
NAME, LABELS = r"[a-zA-Z_:][a-zA-Z0-9_:]*", r'\{(?:[a-zA-Z_][a-zA-Z0-9_]*="(?:[^"\\\n]|\\[\\"n])*",?)*\}'
SAMPLE = re.compile(rf"({NAME})({LABELS})? ([-+]?(?:\d+(?:\.\d+)?(?:[eE][-+]?\d+)?|Inf)|NaN)(?: -?\d+)?")
LABEL = re.compile(r'([a-zA-Z_][a-zA-Z0-9_]*)="((?:[^"\\]|\\.)*)"')


def parse(text):
    """name -> [(labels, value)]; every line must be of the format, every family have one TYPE above its lines."""
    families, kinds, last = {}, {}, None
    assert text.endswith("\n")
    for line in text.splitlines():
        if line.startswith("#"):
            word = re.fullmatch(rf"# (?:TYPE ({NAME}) (counter|gauge|histogram|summary|untyped)|HELP .*)", line)
            assert word, line
            if word.group(1):
                assert word.group(1) not in kinds, f"{word.group(1)} has two TYPE lines"
                kinds[word.group(1)] = word.group(2)
            continue
        sample = SAMPLE.fullmatch(line)
        assert sample, f"this is no sample: {line!r}"
        name, labels, value = sample.groups()
        own = re.sub("_(sum|count)$", "", name)
        family = own if kinds.get(own) == "summary" else name
        assert family in kinds, f"{name} has no TYPE"
        assert name == last or name not in families, f"the lines of {name} do not stand together"
        last = name
        pairs = dict(LABEL.findall(labels or ""))
        assert pairs not in [known for known, _ in families.get(name, [])], f"twice: {line}"
        families.setdefault(name, []).append((pairs, float(value)))
    for name, kind in kinds.items():
        assert (kind == "counter") == name.endswith("_total"), f"the ending of {name} does not go with its type"
    return families


def main():
    regions = {name: Region(sys.argv[1], name, "--region-number", str(number)) for name, number in (("east", 1), ("west", 2))}
    region = regions["east"]
    client = region.client()
    consumer = client.subscribe(TOPIC, 's"1\\', consumer_type=pulsar.ConsumerType.Shared)
    producer = client.create_producer(TOPIC, batching_enabled=False)
    for _ in range(10):
        producer.send(b"x" * 1000)
    for _ in range(4):
        consumer.acknowledge(consumer.receive(10000))
    for name, own in regions.items():
        for other, its in regions.items():
            if name != other:
                own.http("PUT", f"/admin/v2/clusters/{other}", its.http("GET", f"/admin/v2/clusters/{other}"))
        own.http("PUT", "/admin/v2/tenants/acme", {"adminRoles": [], "allowedClusters": list(regions)})
        own.http("PUT", "/admin/v2/namespaces/acme/orders", {"replication_clusters": [name]})
    for own in regions.values():
        own.http("POST", "/admin/v2/namespaces/acme/orders/replication", list(regions))
    client.create_producer("persistent://acme/orders/geo").send(b"over there")

    def read():
        return parse(region.http("GET", "/metrics"))

    def value(name, **labels):
        wanted = {"topic": TOPIC, **labels}
        found = [v for known, v in read().get("pulsar_" + name, []) if wanted.items() <= known.items()]
        return found[0] if len(found) == 1 else None

    until("replication is measured", lambda: "pulsar_replication_backlog" in read())
    families = read()
    missing = [name for name in CORE if name not in families]
    assert not missing, f"names that dashboards read are missing: {missing}"
    for name, samples in families.items():
        for labels, _ in samples:
            assert labels.get("cluster") == "east", (name, labels)
            assert "topic" not in labels or "namespace" in labels or "tenant" in labels, (name, labels)
    assert (value("in_messages_total"), value("producers_count"), value("subscriptions_count")) == (10, 1, 1)
    assert value("in_bytes_total") > 10_000 and value("storage_size") > 10_000
    until("acknowledgements are counted", lambda: value("msg_backlog") == 6)
    assert value("subscription_back_log", subscription='s\\"1\\\\') == 6, families["pulsar_subscription_back_log"]
    assert value("out_messages_total") >= 4
    assert (value("storage_write_latency_count"), value("entry_size_le_2_kb")) == (10, 10)
    assert families["pulsar_broker_publish_latency_count"][0][1] >= 10
    region.http("GET", "/status.html")
    client.close()
    region.stop()
    region.start()
    until("a backlog shows after a restart, though no client comes", lambda: value("msg_backlog") == 6)
    for own in regions.values():
        own.stop()


main()
