"""Confluent's registry client and its three serializers against one node with authentication."""

import json
import sys
from contextlib import closing

import pulsar
import pytest
from confluent_kafka.schema_registry import (
    Schema,
    SchemaReference,
    SchemaRegistryClient,
    SchemaRegistryError,
    record_subject_name_strategy,
)
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.rpc.error_details_pb2 import ErrorInfo, RetryInfo
from kafka_clients import run_checks
from opentelemetry.proto.metrics.v1.metrics_pb2 import Metric
from scram_and_certificates import ACME, BOSS, PASSWORD, PasswordServer, sasl

ID, NOTE = {"name": "id", "type": "long"}, {"name": "note", "type": ["null", "string"], "default": None}


def avro(*fields, name="Order", references=()):
    return Schema(json.dumps({"type": "record", "name": name, "namespace": "shop", "fields": fields}), "AVRO", list(references))


def connect(server, settings=None, path=""):
    """A client with an empty cache."""
    url = f"http://127.0.0.1:{server.ports['http']}/schema-registry{path}"
    return SchemaRegistryClient({"url": url, "timeout": 40, **(settings or {})})


def boss(server):
    return connect(server, {"basic.auth.user.info": f"{BOSS}@{ACME}:{PASSWORD}"})


def code(call, *arguments):
    with pytest.raises(SchemaRegistryError) as caught:
        call(*arguments)
    assert str(caught.value.error_code).startswith(str(caught.value.http_status_code)), caught.value
    return caught.value.error_code


def round_trip(server, topic, serializer, deserializer, value, field=MessageField.VALUE):
    kafka, context = server.clients(sasl("SCRAM-SHA-256", f"{BOSS}@{ACME}")), SerializationContext(topic, field)
    kafka.send(topic, [{"value": serializer(value, context)}])
    assert deserializer(kafka.read(topic)[-1].value(), context) == value


def topic_schema(server, topic):
    return server.http("GET", f"/admin/v2/schemas/{ACME}/{topic}/schema")


def avro_serializer(server):
    boss(server).register_schema("item", avro(ID, name="Item"))
    order = avro({"name": "item", "type": "shop.Item"}, references=[SchemaReference("shop.Item", "item", 1)])
    for settings in ({}, {"auto.register.schemas": False}, {"subject.name.strategy": record_subject_name_strategy}):
        round_trip(
            server,
            "avro",
            AvroSerializer(boss(server), order, conf=settings),
            AvroDeserializer(boss(server)),
            {"item": {"id": 7}},
        )
    round_trip(server, "avro", AvroSerializer(boss(server), '"string"'), AvroDeserializer(boss(server)), "k", MessageField.KEY)
    latest = boss(server).get_latest_version("avro-value")
    assert boss(server).get_subjects_by_schema_id(latest.schema_id) == ["avro-value", "shop.Order"]
    assert boss(server).get_schema_by_guid(latest.guid).references == order.references
    assert boss(server).get_latest_version("avro-key").schema.schema_str == '"string"'
    assert boss(server).get_referenced_by("item", 1) == [latest.schema_id]
    assert code(boss(server).delete_subject, "item") == 42206
    assert json.loads(topic_schema(server, "avro")["data"])["fields"][0]["type"]["fields"] == [ID]


def json_serializer(server):
    boss(server).register_schema("id.json", Schema('{"type": "integer"}', "JSON"))
    text = json.dumps({"title": "Order", "type": "object", "properties": {"id": {"$ref": "id.json"}}})
    order = Schema(text, "JSON", [SchemaReference("id.json", "id.json", 1)])
    round_trip(
        server,
        "json",
        JSONSerializer(order, boss(server)),
        JSONDeserializer(None, schema_registry_client=boss(server)),
        {"id": 7},
    )
    for kind, expected in (("number", True), ("string", False)):
        changed = Schema(json.dumps({"type": "object", "properties": {"id": {"type": kind}}}), "JSON")
        assert boss(server).test_compatibility("json-value", changed) == expected
    assert topic_schema(server, "json")["type"] == "JSON"


def protobuf_serializer(server):
    """With references, built-in imports, maps, oneofs and optional fields."""
    point = {"sum": 1.5, "attributes": [{"key": "k", "value": {"int_value": 1}}]}
    for message in (
        Metric(histogram={"data_points": [point]}),
        RetryInfo(retry_delay={"seconds": 3}),
        ErrorInfo(metadata={"a": "b"}),
    ):
        kind, topic = type(message), type(message).__name__
        round_trip(server, topic, ProtobufSerializer(kind, boss(server)), ProtobufDeserializer(kind, {}, boss(server)), message)
        assert topic_schema(server, topic)["type"] == "PROTOBUF_NATIVE"
        # Registered as text, the schema keeps its id, and clients can load the descriptor made from it.
        latest = boss(server).get_latest_version(f"{topic}-value")
        assert f"message {topic} {{" in latest.schema.schema_str
        for permanent in (False, True):
            boss(server).delete_subject(f"{topic}-value", permanent)
        assert boss(server).register_schema(f"{topic}-value", latest.schema) == latest.schema_id
        serializer = ProtobufSerializer(kind, boss(server), {"auto.register.schemas": False})
        round_trip(server, topic, serializer, ProtobufDeserializer(kind, {}, boss(server)), message)


def versions_config_and_deletion(server):
    client, subject, breaking = boss(server), "a b/c+d", avro(ID, {"name": "total", "type": "int"})
    assert (client.get_compatibility(), client.get_global_mode()) == ("BACKWARD", "READWRITE")
    assert code(client.get_versions, subject) == 40401
    first, second = (client.register_schema(subject, schema) for schema in (avro(ID), avro(ID, NOTE)))
    assert boss(server).lookup_schema(subject, avro(ID, NOTE)).schema_id == second != first
    assert code(client.register_schema, subject, breaking) == 409
    assert code(client.register_schema, subject, Schema("{", "AVRO")) == 42201
    assert [code(client.get_version, subject, version) for version in (3, 0)] == [40402, 42202]
    assert (code(client.get_compatibility, subject), code(client.set_compatibility, subject, "SOME")) == (40408, 42203)
    client.set_compatibility(subject, "FORWARD")
    client.update_mode(subject, "READONLY")
    assert code(client.register_schema, subject, breaking) == 42205
    client.delete_mode(subject)
    client.register_schema(subject, breaking)
    assert (code(client.delete_version, subject, 1, True), code(client.delete_subject, subject, True)) == (40407, 40405)
    assert (client.delete_version(subject, 1), client.delete_subject(subject)) == (1, [2, 3])
    assert subject in set(client.get_subjects(deleted=True)) - set(client.get_subjects())
    assert json.loads(boss(server).get_schema(second).schema_str)["fields"] == [ID, NOTE]
    assert client.delete_subject(subject, True) == [1, 2, 3]
    assert code(boss(server).get_schema, second) == 40403


def pulsar_clients_share_the_schema(server):
    def produce(topic, schema):
        with closing(server.client(authentication=pulsar.AuthenticationToken(server.token))) as client:
            client.create_producer(f"{ACME}/{topic}", schema=pulsar.schema.AvroSchema(None, json.loads(schema.schema_str)))

    produce("shared", avro(ID))
    assert "shared-value" in boss(server).get_subjects()
    assert boss(server).lookup_schema("shared-value", avro(ID)).version == 1
    # The topic's strategy is FULL.
    assert code(boss(server).register_schema, "shared-value", avro(NOTE)) == 409
    boss(server).register_schema("shared-value", avro(ID, NOTE))
    assert json.loads(topic_schema(server, "shared")["data"])["fields"] == [ID, NOTE]
    boss(server).register_schema("typed-value", avro(ID))
    with pytest.raises(pulsar.IncompatibleSchema):
        produce("typed", avro({"name": "id", "type": "string"}))
    assert boss(server).delete_subject("shared-value") == [1, 2]
    assert server.ask("GET", f"/admin/v2/schemas/{ACME}/shared/schema")[0] == 404


def disabled_auto_update_keeps_the_topic_schema(server):
    policy = f"/admin/v2/namespaces/{ACME}/isAllowAutoUpdateSchema"
    server.http("POST", policy, False)
    for schema in (avro(ID), avro(ID, NOTE)):
        boss(server).register_schema("fixed-value", schema)
        assert json.loads(topic_schema(server, "fixed")["data"])["fields"] == [ID]
    server.http("POST", policy, True)


def logins_and_permissions(server):
    server.http("PUT", f"/admin/v2/persistent/{ACME}/own")
    server.http("POST", f"/admin/v2/persistent/{ACME}/own/permissions/carol", ["produce"])
    token, schema = server.keys.token("carol"), avro(ID, name="Own")
    bearer = {"bearer.auth.credentials.source": "STATIC_TOKEN", "bearer.auth.token": token, "bearer.auth.identity.pool.id": "x"}
    carol = connect(server, {"basic.auth.user.info": f"{ACME}:token:{token}"})
    own = carol.register_schema("own-value", schema)
    for cluster, path in ((ACME, ""), ("unused", f"/namespaces/{ACME}")):
        assert "Own" in connect(server, {**bearer, "bearer.auth.logical.cluster": cluster}, path).get_schema(own).schema_str
    assert {code(carol.register_schema, subject, schema) for subject in ("other-value", "shop.Own")} == {40301}
    assert code(carol.get_versions, "other-value") == code(carol.delete_subject, "own-value") == code(carol.get_subjects) == 40301
    for login, expected in ((f"alice:{PASSWORD}", 40403), (f"alice@{ACME}:{PASSWORD}", 40301), ("alice:wrong", 401)):
        assert code(connect(server, {"basic.auth.user.info": login}).get_schema, own) == expected
    assert code(connect(server).get_subjects) == 401
    assert (
        server.ask("DELETE", f"/admin/v2/schemas/{ACME}/__transaction_schema_registry/schema", token=server.keys.token(BOSS))[0]
        == 403
    )


def limits(server):
    assert code(boss(server).register_schema, "large", avro({**ID, "doc": "x" * 600_000})) == 42209
    server.http("PUT", "/admin/v2/tenants/small", {"allowedClusters": ["standalone"], "maxStoredBytes": 5000})
    server.http("PUT", "/admin/v2/namespaces/small/n")
    small = connect(server, {"basic.auth.user.info": f"small/n:{server.token}"})
    small.register_schema("a", avro({**ID, "doc": "a" * 3000}))
    assert code(small.register_schema, "b", avro({**ID, "doc": "b" * 3000})) == 422
    assert small.delete_subject("a") == [1]


if __name__ == "__main__":
    node = PasswordServer(sys.argv[1])
    checks = [versions_config_and_deletion, avro_serializer, json_serializer, protobuf_serializer]
    checks += [pulsar_clients_share_the_schema, disabled_auto_update_keeps_the_topic_schema]
    run_checks([*checks, logins_and_permissions, limits], [node], node)
