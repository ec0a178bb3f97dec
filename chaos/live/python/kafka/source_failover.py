"""A Kafka source that starts at the latest records skips no later one when its region fails before anything is replicated."""

from connectors.fixture import FOLDER, Connectors, eventually, grants, texts
from kafka_clients import run_checks, values
from other_cluster import OtherCluster
from region import joined


def unreplicated_records_are_read_again():
    east.retain()
    east.geo("set-primary", "--to", "east")
    east.stall_replication("copy-out")
    topic = other.new_topic("latest")
    other.send(topic, values(3))
    configs = {"bootstrapServers": f"127.0.0.1:{other.port}", "topic": topic, "autoOffsetReset": "latest"}
    east.create("copy", "kafka", configs=configs)
    eventually(lambda: east.call("GET", "copy/positions").get(f"{topic}/0"), "3")
    other.send(topic, values(2, 3))
    eventually(lambda: west.ask("GET", "copy/positions")[1].get(f"{topic}/0"), "5")
    east.node.kill()
    west.geo("failover", "--to", "west")
    output, received = west.subscribe("copy-out"), []
    while "4" not in received:
        received += texts(output, 1)
    assert [text for text in received if text] == ["3", "4"], received


if __name__ == "__main__":
    other = OtherCluster(FOLDER)
    east, west = (Connectors(region, "source", "acme/orders") for region in joined(FOLDER, *grants()).values())
    run_checks([unreplicated_records_are_read_again], [west.node, *other.nodes])
