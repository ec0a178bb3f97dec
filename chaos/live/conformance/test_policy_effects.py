"""Policies that refuse what a client asks for."""

import time

from wire import NOT_ALLOWED, payload


def test_a_consumer_that_subscribes_too_often_is_refused_and_another_one_is_not(broker, namespace):
    rate = {"subscribeThrottlingRatePerConsumer": 1, "ratePeriodInSecond": 600}
    broker.http("POST", f"/admin/v2/namespaces/{namespace}/subscribeRate", rate)
    topic = f"persistent://{namespace}/t"

    def error_of(name):
        with broker.raw(topic) as connection:
            _, answer = connection.ask("subscribe", topic=topic, subscription="s", type=1, consumer_id=1, consumer_name=name)
            return answer.get("error")

    assert [error_of(name) for name in "aab"] == [None, NOT_ALLOWED, None]


def test_a_delay_above_the_maximum_is_refused(broker, namespace):
    policy = {"active": True, "tickTime": 1000, "maxDeliveryDelayInMillis": 5000}
    broker.http("POST", f"/admin/v2/namespaces/{namespace}/delayedDelivery", policy)
    topic, now = f"persistent://{namespace}/t", int(time.time() * 1000)
    with broker.raw(topic) as connection:
        connection.ask("producer", topic=topic, producer_id=1)
        connection.send("send", payload("x", 0, time=now, deliver_at=now + 5001), producer_id=1, sequence_id=0)
        assert connection.wait_for("send_error")["error"] == NOT_ALLOWED
        connection.send("send", payload("x", 1, time=now, deliver_at=now + 5000), producer_id=1, sequence_id=1)
        assert connection.wait_for("send_receipt")["sequence_id"] == 1
