"""Each quota with each protocol that publishes. Every pair has its own tenant."""

import time
from functools import partial

from backups import furnish
from kafka.kafka_wire import Closed
from region import until
from security.acl_fixtures import token_of
from security.matrix_probes import publish_pulsar
from security.matrix_session import TOPIC, Refused, Session, fresh
from security.protocol_logins import grant

BODY, RATE = b"x" * 1000, 4


class Tenant:
    def __init__(self, server, publisher):
        self.server, self.name, self.publisher = server, fresh("tenant"), publisher
        self.namespace = f"{self.name}/orders"
        furnish(server, self.namespace)
        grant(server, "app", self.namespace)

    def limit(self, quotas):
        self.server.http("POST", f"/admin/v2/tenants/{self.name}", {"allowedClusters": [self.server.name], **quotas})

    def session(self):
        return Session(self.server, token_of(self.server.keys, "app"), namespace=self.namespace)

    def accepts(self, count=1, publisher=None, topic=TOPIC):
        try:
            with self.session() as session:
                (publisher or self.publisher)(session, topic, [BODY] * count)
        except (Refused, Closed, ConnectionResetError):
            return False
        return True


def refuses(limit, tenant, field):
    """Another client has used up the quota: one topic, connection and producer, and some bytes."""
    with tenant.session() as other:
        tenant.server.http("PUT", f"/admin/v2/{other.path('used')}/subscription/backlog")
        publish_pulsar(other, "used", [BODY])
        tenant.limit({field: limit})
        until("the quota applies", lambda: field == "maxTopics" or not tenant.accepts(publisher=publish_pulsar, topic="used"))
        assert not tenant.accepts(), "a message was accepted"
        tenant.limit({})
        until("a message is accepted without the quota", tenant.accepts)


def throttles(limit, tenant, field):
    """Of four seconds' worth of messages, those of the first and the last second need not wait."""
    assert tenant.accepts()
    tenant.limit({field: limit})
    started = time.monotonic()
    assert tenant.accepts(4 * RATE), "a message was refused"
    assert time.monotonic() - started > 2, "the messages were not delayed"


QUOTAS = {
    "maxStoredBytes": partial(refuses, 1),
    "maxTopics": partial(refuses, 1),
    "maxConnections": partial(refuses, 1),
    "maxProducers": partial(refuses, 1),
    "maxMessageSize": partial(refuses, len(BODY) // 2),
    "publishRate": partial(throttles, {"publishThrottlingRateInMsg": RATE}),
    "roleQuotas": partial(throttles, {"app": {"publishMessages": RATE}}),
}
