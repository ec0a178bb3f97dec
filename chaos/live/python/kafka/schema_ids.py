"""A schema id means the same on every node, after kills, in another region and after a restore."""

import json
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from cluster import Cluster
from confluent_kafka.schema_registry import Schema
from kafka_clients import run_checks
from region import Region, joined, run, until
from schema_registry import ID, avro, connect

ORDERS = "/namespaces/acme/orders"


def evolved(name):
    return avro(ID, {"name": name, "type": "int", "default": 0})


def field_of(client, schema_id):
    return json.loads(client.get_schema(schema_id).schema_str)["fields"][1]["name"]


def listing(node, path=""):
    return node.http("GET", f"/schema-registry{path}/schemas?deleted=true")


def three_nodes(folder, started):
    cluster = Cluster(str(folder / "cluster"))
    nodes = cluster.nodes
    started += nodes

    def register(number):
        schema_id = connect(nodes[number % 3]).register_schema("t-value", evolved(f"f{number // 2}"))
        assert field_of(connect(nodes[(number + 1) % 3]), schema_id) == f"f{number // 2}"
        return schema_id

    ids = list(ThreadPoolExecutor(12).map(register, range(24)))
    assert ids[::2] == ids[1::2]
    before = listing(nodes[0])
    assert [each["version"] for each in before] == list(range(1, 13))
    nodes[0].kill()
    assert listing(nodes[1]) == before
    nodes[0].start()
    assert listing(nodes[0]) == before


def two_regions(folder, started):
    east, west = joined(str(folder / "regions")).values()
    started += [east, west]
    ids = {"both": connect(east, path=ORDERS).register_schema("t-value", evolved("both"))}
    until("the schema is replicated", lambda: listing(west, ORDERS))
    # Each region registers a version 2 while the other is down.
    west.kill()
    ids["east"] = connect(east, path=ORDERS).register_schema("t-value", evolved("east"))
    east.kill()
    west.start()
    assert field_of(connect(west, path=ORDERS), ids["both"]) == "both"
    ids["west"] = connect(west, path=ORDERS).register_schema("t-value", evolved("west"))
    assert connect(west, path=ORDERS).register_schema("again", evolved("east")) == ids["east"]
    east.start()
    until("the regions agree", lambda: listing(east, ORDERS) == listing(west, ORDERS), 60)
    for region in (east, west):
        assert connect(region, path=ORDERS).get_versions("t-value") == [1, 2, 3]
        assert all(field_of(connect(region, path=ORDERS), schema_id) == name for name, schema_id in ids.items())


def backup_and_restore(folder, started):
    source, target = Region(str(folder / "source")), Region(str(folder / "target"))
    started += [source, target]
    client = connect(source)
    for topic in "tjp":
        source.http("PUT", f"/admin/v2/persistent/public/default/{topic}")
    source.http("POST", "/admin/v2/schemas/public/default/t/schema", {"type": "AVRO", "schema": evolved("a").schema_str})
    for name in "bc":
        client.register_schema("t-value", evolved(name))
    for version in (1, 3):
        client.delete_version("t-value", version)
    client.register_schema("j-value", Schema('{"type": "object"}', "JSON"))
    client.register_schema("p-value", Schema("message P {}", "PROTOBUF"))
    client.update_mode("imported", "IMPORT")
    source.http("POST", "/schema-registry/subjects/imported/versions", {"schema": evolved("d").schema_str, "id": 7, "version": 4})
    place = str(folder / "backup")
    restore = ["restore", "--from", place, "--into", "copy"]
    for region, words in (
        (source, ["backup", "--to", place, "--tenant", "public"]),
        (target, restore),
        (target, [*restore, "--verify"]),
    ):
        status, *output = run(*words, "--admin-url", f"http://127.0.0.1:{region.ports['http']}")
        assert status == 0, output
    copy = connect(target, path="/namespaces/copy/default")
    assert (copy.get_versions("t-value"), copy.get_mode("imported"), field_of(copy, 7)) == ([2], "IMPORT", "d")
    assert listing(target, "/namespaces/copy/default") == listing(source)


if __name__ == "__main__":
    servers = []
    run_checks([backup_and_restore, two_regions, three_nodes], servers, Path(sys.argv[1]), servers)
