"""What the admin API answers about policies, and work on all topics of a namespace."""

import zlib

import pytest
from broker import eventually, send_all


@pytest.fixture
def doors(broker, namespace):
    """The paths of a namespace and of a topic in it."""
    topic = f"/admin/v2/persistent/{namespace}/t"
    broker.http("PUT", topic)
    return f"/admin/v2/namespaces/{namespace}", topic


def test_what_is_not_set_has_the_answer_that_clients_expect(broker, doors):
    namespace, topic = doors
    for path, answer in {
        f"{namespace}/retention": (200, ""),
        f"{namespace}/messageTTL": (200, ""),
        f"{namespace}/property/none": (200, ""),
        f"{namespace}/maxTopicsPerNamespace": (200, 0),
        f"{namespace}/isAllowAutoUpdateSchema": (200, True),
        f"{namespace}/offloadThreshold": (200, -1),
        f"{namespace}/schemaAutoUpdateCompatibilityStrategy": (204, ""),
        f"{topic}/retention": (200, ""),
        f"{topic}/s/dispatchRate": (200, ""),
        f"{topic}/publishRate": (204, ""),
        f"{topic}/schemaValidationEnforced": (200, False),
        f"{topic}/autoSubscriptionCreation?applied=true": (200, {"allowAutoSubscriptionCreation": True}),
    }.items():
        assert broker.ask("GET", path) == answer, path
    assert None not in broker.http("GET", namespace).values()


def test_global_and_local_policies_are_kept_apart_and_deleted_together(broker, doors):
    path = f"{doors[1]}/maxProducers"

    def both():
        return broker.http("GET", path), broker.http("GET", f"{path}?isGlobal=true")

    broker.http("POST", f"{path}?isGlobal=true", 7)
    eventually("only the global one is set", lambda: both() == ("", 7))
    broker.http("POST", path, 3)
    eventually("both are set", lambda: both() == (3, 7))
    broker.http("DELETE", f"{doors[1]}/policies")
    eventually("none is set", lambda: both() == ("", ""))


def test_a_quota_stays_below_a_retention_that_has_only_a_size(broker, doors):
    broker.http("POST", f"{doors[0]}/retention", {"retentionTimeInMinutes": -1, "retentionSizeInMB": 1})
    status, answer = broker.ask("POST", f"{doors[0]}/backlogQuota", {"limitSize": 1 << 21, "policy": "producer_exception"})
    assert status == 412
    assert answer["reason"].startswith("Backlog Quota exceeds configured retention quota for namespace")


def test_a_bundle_tells_where_its_topics_lie(broker, namespace, doors):
    topic = f"persistent://{namespace}/t"
    bundle = broker.http("GET", f"/lookup/v2/topic/persistent/{namespace}/t/bundle")
    answer = broker.http("GET", f"{doors[0]}/{bundle}/topicHashPositions")
    assert (answer["bundle"], answer["topicHashPositions"][topic]) == (bundle, zlib.crc32(topic.encode()))
    assert broker.ask("DELETE", f"{doors[0]}/{bundle}")[0] == 409


def test_the_backlog_of_unloaded_topics_is_cleared(client, broker, namespace):
    path, topics = f"/admin/v2/namespaces/{namespace}", [f"persistent://{namespace}/{name}" for name in "ab"]
    for topic in topics:
        client.subscribe(topic, "s").close()
        producer = client.create_producer(topic)
        send_all(producer, ["a", "b"])
        producer.close()
        assert broker.backlog(topic) == 2
        broker.of(topic, "/unload", "PUT")
    broker.http("POST", f"{path}/clearBacklog")
    assert [broker.backlog(topic) for topic in topics] == [0, 0]
    with_consumer = client.subscribe(topics[0], "s")
    assert broker.ask("POST", f"{path}/unsubscribe/s")[0] == 412
    with_consumer.close()
    broker.http("POST", f"{path}/unsubscribe/s")
    assert [broker.of(topic, "/subscriptions") for topic in topics] == [[], []]


def test_grants_are_kept_before_authorization_is_on(broker, namespace, doors):
    grant = {"topic": f"persistent://{namespace}/t", "role": "app", "actions": ["consume"]}
    broker.http("POST", "/admin/v2/namespaces/grantPermissionsOnTopics", [grant])
    assert broker.http("GET", f"{doors[1]}/permissions") == {"app": ["consume"]}
