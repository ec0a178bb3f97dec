"""Crosses each quota with the protocols that it applies to, and with each kind of caller.

Every cell has its own tenant. The variable `CELLS` selects cells by a regular expression.
"""

import json
import os
import re
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from itertools import islice, product

from backups import furnish
from kafka.kafka_wire import Closed
from region import until
from security import matrix_consumers, matrix_kafka, matrix_probes
from security.acl_fixtures import ACLS, acl, create_acls, token_of
from security.matrix_consumers import BODY, CONSUMERS, QUERIES, SUBSCRIBERS
from security.matrix_kafka import Request, int8
from security.matrix_probes import publish_mqtt, publish_pulsar
from security.matrix_rules import EVERYTHING
from security.matrix_session import TOPIC, MatrixServer, Refused, Session, fresh
from security.protocol_logins import grant
from services.fixtures import run_checks

RATE, COUNT = 2, 8
ADMINS = ("tenant admin", "super user")
ALL = ("granted role", "user with ACLs", *ADMINS)


class Cell:
    def __init__(self, server, field, protocol, client, caller, uses_tls):
        self.server, self.field, self.protocol, self.client, self.caller = server, field, protocol, client, caller
        tenant = fresh("tenant")
        self.path, namespace = f"/admin/v2/tenants/{tenant}", f"{tenant}/orders"
        self.role = dict(zip(ALL, ("app", f"{tenant}.app", "boss", "admin"), strict=True))[caller]
        furnish(server, namespace, adminRoles=["boss"])
        token = token_of(server.keys, self.role)
        if caller == "granted role":
            grant(server, self.role, namespace)
        elif caller == "user with ACLs":
            token = server.http("PUT", f"/admin/v2/meridian/users/{tenant}/app")["secret"]
            create_acls(server, self.role, *EVERYTHING, namespace=namespace)
        self.admin = Session(server, server.token, namespace=namespace)
        self.session = partial(Session, server, token, self.admin, namespace, uses_tls=uses_tls)

    def limit(self, value, **others):
        value = {self.role: value} if self.field == "roleQuotas" else value
        self.server.http(
            "POST", self.path, {"allowedClusters": [self.server.name], "adminRoles": ["boss"], self.field: value, **others}
        )

    def create_topic(self, topic=TOPIC):
        self.server.http("PUT", f"/admin/v2/{self.admin.path(topic)}/subscription/backlog")

    def feed(self, count):
        (publish_mqtt if "MQTT" in self.protocol else publish_pulsar)(self.admin, TOPIC, [BODY] * count)

    def refusal(self, *arguments, client=None):
        """The error of a call on a new connection, or an empty string."""
        try:
            with self.session() as session:
                (client or self.client)(session, *arguments)
        except (Refused, Closed, ConnectionResetError) as error:
            return repr(error)
        return ""

    def accepts(self, *arguments):
        assert not (error := self.refusal(*arguments)), error

    def refuses_until_lifted(self, *arguments, client=None):
        assert self.refusal(*arguments, client=client), "it was accepted"
        self.limit(None)
        until("it is accepted without the quota", lambda: not self.refusal(*arguments, client=client))

    def throttles(self):
        return {one["limit"] for one in self.server.http("GET", f"{self.path}/throttling")["throttles"]}

    def was_delayed(self, started, limit):
        """Of four seconds' worth of messages, those of the first and the last second need not wait."""
        assert time.monotonic() - started > 2, "the messages were not delayed"
        assert limit in self.throttles(), "no throttling is reported"


def refuses_publish(cell, limit):
    """Another client has used up the quota: one topic, connection and producer, and some bytes."""
    cell.create_topic("used")
    publish_pulsar(cell.admin, "used", [BODY])
    cell.limit(limit)
    if cell.field == "maxMemoryBytes":
        until("the quota applies", lambda: cell.refusal(fresh(TOPIC), [], client=publish_pulsar))
    elif cell.field != "maxTopics":
        until("the quota applies", lambda: cell.refusal("used", [BODY], client=publish_pulsar))
    cell.refuses_until_lifted(TOPIC, [BODY])


def throttles_publish(cell, limit):
    cell.accepts(TOPIC, [BODY])
    cell.limit(limit)
    started = time.monotonic()
    cell.accepts(TOPIC, [BODY] * COUNT)
    cell.was_delayed(started, "publishRate" if cell.field == "roleQuotas" else cell.field)


def allows_burst(cell, limit):
    cell.limit(limit, publishRate={"publishThrottlingRateInMsg": 1})
    publish_pulsar(cell.admin, "used", [BODY])
    # Only idle time saves up a burst.
    time.sleep(limit)
    cell.accepts(TOPIC, burst := [BODY] * (limit - 1))
    assert "publishRate" not in cell.throttles(), "the burst was throttled"
    until("the burst is used up", lambda: cell.accepts(TOPIC, burst) or "publishRate" in cell.throttles())


def limits_connects(cell, limit):
    cell.accepts(TOPIC, [BODY])
    cell.limit(limit)
    with ThreadPoolExecutor(3) as pool:
        until("a connection is refused", lambda: any(pool.map(lambda _: cell.refusal(TOPIC, [BODY]), range(3))))
    assert cell.field in cell.throttles(), "no throttling is reported"
    until("a later one is accepted", lambda: not cell.refusal(TOPIC, [BODY]))


def limits_requests(cell, limit):
    """A super user is exempt, and a Kafka request waits instead of failing."""
    cell.create_topic()
    cell.limit(limit)
    started = time.monotonic()
    if cell.caller == "super user" or cell.protocol == "Kafka":
        for _ in range(4):
            cell.accepts()
        assert cell.caller == "super user" or time.monotonic() - started > 2, "the requests were not delayed"
    else:
        until("a request is refused", cell.refusal)
    if cell.field == "lookupRate":
        assert (cell.field in cell.throttles()) == (cell.caller != "super user"), cell.throttles()
    cell.limit(None)
    until("it is accepted without the quota", lambda: not cell.refusal())


def receive(messages, count):
    assert len(list(islice(messages, count))) == count, "messages are missing"


def throttles_dispatch(cell, limit):
    cell.create_topic()
    cell.limit(limit)
    with cell.session() as session, cell.client(session) as messages:
        started = time.monotonic()
        cell.feed(COUNT)
        receive(messages, COUNT)
        cell.was_delayed(started, "dispatchRate")


def refuses_consumer(cell, limit):
    """The topic has a subscription, and the tenant has a consumer."""

    def consume(session):
        with cell.client(session) as messages:
            cell.feed(1)
            receive(messages, 1)

    cell.create_topic()
    with matrix_consumers.pulsar(cell.admin, "used"):
        cell.limit(limit)
        cell.refuses_until_lifted(client=consume)


def pauses_delivery(cell, limit):
    cell.create_topic()
    cell.limit(limit)
    with cell.session() as session, cell.client(session) as messages:
        cell.feed(COUNT)
        receive(messages, limit)
        subscriptions = cell.server.stats(session.full_name())["subscriptions"].values()
        assert (held := sum(one["unackedMessages"] for one in subscriptions)) == limit, f"{held} messages are unacknowledged"
        cell.limit(None)
        receive(messages, COUNT - limit)


def refuses_second(cell, limit):
    cell.limit(limit)
    cell.accepts()
    cell.refuses_until_lifted()


def fails_query(query, error, cell, limit):
    cell.create_topic()
    cell.feed(1)
    cell.limit(limit)
    assert error in (found := cell.refusal(query)), found


def publish_in_one_request(session, topic, bodies):
    session.http("POST", f"/topics/{session.path(topic)}", {"messages": [{"payload": body.decode()} for body in bodies]})


def look_up_over_rest(session):
    session.http("GET", f"/lookup/v2/topic/{session.path()}")


def create_user(session):
    session.http("PUT", f"/admin/v2/meridian/users/{session.tenant}/{fresh('u')}")


def create_scram_user(session):
    Request(51, 0, ([], [(fresh(f"{session.tenant}.u"), int8(1), 4096, "salt", "p" * 32)]), "4[se")(session)


def create_acl(session):
    session.http("POST", f"{ACLS}/{session.namespace}", {"create": [acl(fresh("role"), "read topic t")]})


def create_kafka_acl(session):
    Request(30, 1, ([matrix_kafka.acl(fresh(TOPIC))],), "4[e")(session)


def deploy(session):
    """A source that waits for requests, with one core and 64 MiB."""
    config = {"archive": "builtin://http", "topicName": session.full_name(), "resources": {"cpu": 1, "ram": 64 << 20}}
    config["configs"] = {"secret": "b3RoZXI="}
    form = f'--b\r\nContent-Disposition: form-data; name="sourceConfig"\r\n\r\n{json.dumps(config)}\r\n--b--\r\n'
    session.http("POST", f"/admin/v3/sources/{session.namespace}/{fresh('s')}", form.encode(), "multipart/form-data; boundary=b")


PUBLISHERS = {f"{protocol} on {port}": publish for (port, protocol), (_, publish) in matrix_probes.PUBLISHERS.items()}
# Each HTTP request is a producer of its own.
PRODUCERS = PUBLISHERS | {"HTTP on http": publish_in_one_request}
LOOKUPS = {
    "Pulsar": matrix_probes.PROBES["pulsar"]["lookup"][1],
    "Kafka": matrix_kafka.metadata(TOPIC, False),
    "HTTP": partial(matrix_probes.publish_http, topic=TOPIC, bodies=[BODY]),
    "WebSocket": partial(matrix_probes.publish_websocket, topic=TOPIC, bodies=[BODY]),
}
ACL_WRITERS = {"HTTP": create_acl, "Kafka": create_kafka_acl}
ENDLESS = f"select sum(n.value % 7) from {TOPIC} cross join generate_series(1, 1000000000000) n"
LARGE = f"select length(repeat(count(*)::text, 200000000)) from {TOPIC}"
BYTES = RATE * len(BODY)

# The field, its value, the check, the clients by protocol, and the callers that may use them.
QUOTAS = [
    ("maxStoredBytes", 1, refuses_publish, PUBLISHERS, ALL),
    ("maxTopics", 1, refuses_publish, PUBLISHERS, ALL),
    ("maxMemoryBytes", 1, refuses_publish, PUBLISHERS, ALL),
    ("maxConnections", 1, refuses_publish, PUBLISHERS, ALL),
    ("maxProducers", 1, refuses_publish, PUBLISHERS, ALL),
    ("maxMessageSize", len(BODY) // 2, refuses_publish, PUBLISHERS, ALL),
    ("publishRate", {"publishThrottlingRateInMsg": RATE}, throttles_publish, PUBLISHERS, ALL),
    ("producerPublishRate", {"publishThrottlingRateInByte": BYTES}, throttles_publish, PRODUCERS, ALL),
    ("roleQuotas", {"publishMessages": RATE}, throttles_publish, PUBLISHERS, ALL),
    ("publishBurstSeconds", 5, allows_burst, PUBLISHERS, ALL),
    ("connectionRate", 1, limits_connects, PUBLISHERS, ALL),
    ("dispatchRate", {"dispatchThrottlingRateInMsg": RATE}, throttles_dispatch, CONSUMERS, ALL),
    ("roleQuotas", {"dispatchBytes": BYTES}, throttles_dispatch, CONSUMERS, ALL),
    ("maxConsumers", 1, refuses_consumer, CONSUMERS, ALL),
    ("maxSubscriptionsPerTopic", 1, refuses_consumer, SUBSCRIBERS, ALL),
    ("maxUnackedMessagesPerSubscription", 2, pauses_delivery, SUBSCRIBERS, ALL),
    ("lookupRate", 1, limits_requests, LOOKUPS, ALL),
    ("adminRate", 1, limits_requests, ACL_WRITERS, ADMINS),
    ("adminRate", 1, limits_requests, {"REST lookup": look_up_over_rest}, ALL),
    ("maxAcls", 1, refuses_second, ACL_WRITERS, ADMINS),
    ("maxUsers", 1, refuses_second, {"HTTP": create_user, "Kafka": create_scram_user}, ADMINS),
    ("maxFunctionCpuMillis", 1000, refuses_second, {"HTTP": deploy}, ADMINS),
    ("maxFunctionMemoryBytes", 64 << 20, refuses_second, {"HTTP": deploy}, ADMINS),
    ("maxSqlQueries", 0, partial(fails_query, matrix_probes.QUERY, "maxSqlQueries"), QUERIES, ALL),
    ("maxSqlSeconds", 1, partial(fails_query, ENDLESS, "time limit of 1s"), QUERIES, ALL),
    ("maxSqlMemoryBytes", 64 << 20, partial(fails_query, LARGE, "memory limit of 64 MiB"), QUERIES, ALL),
]


def run_cell(check, limit, *arguments):
    cell = Cell(*arguments)
    with cell.admin:
        check(cell, limit)
    cell.server.http("DELETE", f"{cell.path}?force=true")


def quotas_apply(server, uses_tls=False):
    results = {}
    with ThreadPoolExecutor(12) as pool:
        for caller, (field, limit, check, clients, callers) in product(ALL, QUOTAS):
            for protocol, client in clients.items():
                name = f"{field}={limit}, {protocol}, {caller}"
                if caller in callers and re.search(os.environ.get("CELLS", ""), name):
                    results[name] = pool.submit(run_cell, check, limit, server, field, protocol, client, caller, uses_tls)
        for name, done in results.items():
            if done.exception():
                print(f"{name}: {done.exception()!r:.300}", flush=True)
    print(f"{len(results)} cells")
    assert results and not any(done.exception() for done in results.values())


if __name__ == "__main__":
    node = MatrixServer(sys.argv[1])
    run_checks([quotas_apply], [node], node)
