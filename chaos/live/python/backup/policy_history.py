"""Generated policies and restrictions of a namespace and its topics, set and read through the REST API."""

import random
import re

from backups import furnish, numbered, path, publish

PUBLISH = {"publishThrottlingRateInMsg": 1000, "publishThrottlingRateInByte": 1 << 20}
DISPATCH = {
    "dispatchThrottlingRateInMsg": 900,
    "dispatchThrottlingRateInByte": 1 << 21,
    "ratePeriodInSecond": 2,
    "relativeToPublishRate": True,
}
FLAG, COUNT = [True, False], [7, 0]
# Some values of each policy, by its name in a file. A unit test of the file's layout fails if one is missing here.
OF_BOTH = {
    "replication": [["standalone"]],
    "geoDurability": [{"mode": "bounded", "seconds": 9}, {"mode": "async"}],
    "storageClass": ["disk"],
    "retention": [
        {"retentionTimeInMinutes": 600, "retentionSizeInMB": 100},
        {"retentionTimeInMinutes": -1, "retentionSizeInMB": -1},
    ],
    "backlogQuota": [{"limitSize": 1 << 20, "limitTime": 3000, "policy": "producer_exception"}],
    "messageTTL": [7200, 0],
    "subscriptionExpirationTime": [600, 0],
    "persistence": [
        {"bookkeeperEnsemble": 1, "bookkeeperWriteQuorum": 1, "bookkeeperAckQuorum": 1, "managedLedgerMaxMarkDeleteRate": 0.5}
    ],
    "publishRate": [PUBLISH],
    "dispatchRate": [DISPATCH],
    "subscriptionDispatchRate": [DISPATCH],
    "replicatorDispatchRate": [DISPATCH],
    "subscribeRate": [{"subscribeThrottlingRatePerConsumer": 50, "ratePeriodInSecond": 3}],
    "delayedDelivery": [{"active": False, "tickTime": 50, "maxDeliveryDelayInMillis": 9000}],
    "inactiveTopicPolicies": [
        {
            "deleteWhileInactive": True,
            "maxInactiveDurationSeconds": 9000,
            "inactiveTopicDeleteMode": "delete_when_subscriptions_caught_up",
        }
    ],
    "autoSubscriptionCreation": [{"allowAutoSubscriptionCreation": False}],
    "subscriptionTypesEnabled": [["Shared"], ["Failover", "Key_Shared"]],
    "maxConsumersPerSubscription": COUNT,
    "maxSubscriptionsPerTopic": [1, 0],
    "compactionThreshold": [1 << 40, 0],
    "deduplicationSnapshotInterval": COUNT,
    "schemaCompatibilityStrategy": ["ALWAYS_INCOMPATIBLE", "FULL"],
    "schemaValidationEnforced": FLAG,
    "entryFilters": [{"entryFilterNames": "jms"}],
    "replicateSubscriptionState": FLAG,
    "resourceGroup": ["gold"],
    "offloadPolicies": [{"managedLedgerOffloadThresholdInBytes": -1, "managedLedgerOffloadDeletionLagInMillis": 5}],
    "dispatcherPauseOnAckStatePersistent": [True],
}
OF_NAMESPACE = OF_BOTH | {
    "allowedClusters": [["standalone"]],
    "deduplication": FLAG,
    "autoTopicCreation": [
        {"allowAutoTopicCreation": True, "topicType": "partitioned", "defaultNumPartitions": 3},
        {"allowAutoTopicCreation": False},
    ],
    "namespacePublishRate": [PUBLISH],
    "namespaceDispatchRate": [DISPATCH],
    "namespaceReplicationRate": [DISPATCH],
    "maxProducersPerTopic": [1, 0],
    "maxConsumersPerTopic": COUNT,
    "maxUnackedMessagesPerConsumer": COUNT,
    "maxUnackedMessagesPerSubscription": COUNT,
    "maxTopicsPerNamespace": [1, 0],
    "encryptionRequired": FLAG,
    "subscriptionAuthMode": ["Prefix", "None"],
    "schemaAutoUpdateCompatibilityStrategy": ["AutoUpdateDisabled", "Backward"],
    "isAllowAutoUpdateSchema": [False, True],
    "writeCaching": FLAG,
    "antiAffinity": ["apart"],
    "bookieAffinity": [{"bookkeeperAffinityGroupPrimary": "default", "bookkeeperAffinityGroupSecondary": "spare"}],
    "offloadThreshold": [-2],
    "offloadThresholdInSeconds": [-2],
    "offloadDeletionLagMs": COUNT,
    "migration": FLAG,
    "allowedTopicPropertyKeysForMetrics": [["team"]],
    "scalableTopicAutoScalePolicy": [{"enabled": True}],
    "latencyStatsSampleRate": [{"a": 3}],
    "allowAutoUpdateSchemaWithReplicator": FLAG,
}
OF_TOPIC = OF_BOTH | {
    "deduplicationEnabled": FLAG,
    "maxProducers": [1, 0],
    "maxConsumers": COUNT,
    "maxMessageSize": [1, 0],
    "maxUnackedMessagesOnConsumer": COUNT,
    "maxUnackedMessagesOnSubscription": COUNT,
    "dispatchRateOfSubscription": [DISPATCH],
}
ROUTES = {"bookieAffinity": "persistence/bookieAffinity", "dispatchRateOfSubscription": "s/dispatchRate"}
NAMESPACE_ROUTES = ROUTES | {"resourceGroup": "resourcegroup/gold"}
PUT_IN_NAMESPACE = r"compactionThreshold|offload(Threshold|Deletion).*|schema.*Strategy"


class PolicyHistory:
    """Seed 0 sets every policy to its first value."""

    def __init__(self, seed):
        self.rng, self.is_complete, self.steps = random.Random(seed), seed == 0, []
        self.name = f"policies-{seed}/all"
        self.admin = f"/admin/v2/namespaces/{self.name}"
        self.topics = [path(f"{self.name}/plain"), path(f"{self.name}/parts"), f"/admin/v2/non-persistent/{self.name}/live"]

    def chosen(self, samples):
        if self.is_complete:
            return [(name, values[0]) for name, values in samples.items()]
        return [(name, self.rng.choice(values)) for name, values in samples.items() if self.rng.random() < 0.4]

    def generate(self, region, client):
        furnish(region, self.name, adminRoles=["boss"])
        plain, parts, live = self.topics
        region.http("PUT", plain, {"owner": "me"})
        region.http("PUT", f"{parts}/partitions", {"partitions": 2, "properties": {"a": "b"}})
        region.http("PUT", f"{live}/partitions", 1)
        for name in ("s", "t"):
            region.http("PUT", f"{plain}/subscription/{name}")
        publish(client, f"{self.name}/plain", numbered(0, 5))
        publish(client, f"{self.name}/parts", numbered(0, 14))
        region.http("PUT", f"{parts}-partition-1/properties", {"own": "1"})
        region.http("POST", f"{plain}/terminate")
        self.grant(region)
        for topic in self.topics:
            for is_global in ("true", "false"):
                for name, value in self.chosen(OF_TOPIC):
                    method = "PUT" if name == "schemaCompatibilityStrategy" else "POST"
                    self.set(region, method, f"{topic}/{ROUTES.get(name, name)}?isGlobal={is_global}", value)
        for name, value in self.chosen(OF_NAMESPACE):
            method = "PUT" if re.fullmatch(PUT_IN_NAMESPACE, name) else "POST"
            self.set(region, method, f"{self.admin}/{NAMESPACE_ROUTES.get(name, name)}?", value)

    def set(self, region, method, route, value):
        self.steps.append((route, value))
        region.http(method, route, value)
        if "/backlogQuota" in route:
            region.http(method, f"{route}&backlogQuotaType=message_age", value)

    def grant(self, region):
        region.http("PUT", f"{self.admin}/properties", {"team": "blue"})
        region.http("POST", f"{self.admin}/permissions/app", ["produce", "consume", "functions"])
        for topic in (*self.topics, f"{self.topics[1]}-partition-0"):
            region.http("POST", f"{topic}/permissions/audit", ["consume"])
        for subscription in ("s", "closed", "__compaction"):
            region.http("POST", f"{self.admin}/permissions/subscription/{subscription}", ["app"])
        region.http("DELETE", f"{self.admin}/permissions/closed/app")
        region.http("POST", f"/admin/v2/meridian/mqtt/{self.name}/permissions/sensor/a%2F%23", ["produce"])

    def observe(self, region):
        """Whole responses, so that a new field is compared too."""
        plain, parts, _ = self.topics
        routes = [self.admin, f"{self.admin}/antiAffinity", f"{self.admin}/persistence/bookieAffinity"]
        routes += [f"/admin/v2/tenants/{self.name.split('/')[0]}", f"{parts}-partition-1/properties", f"{plain}/subscriptions"]
        routes += [
            f"{topic}/{rest}"
            for topic in self.topics
            for rest in ("policies", "policies?isGlobal=true", "properties", "partitions")
        ]
        seen = {route: region.ask("GET", route) for route in routes}
        seen["backlog"] = region.stats(f"persistent://{self.name}/plain")["subscriptions"]["s"]["msgBacklog"]
        return seen | {"state": region.http("GET", f"{plain}/internalStats")["state"]}

    def compare(self, source, target):
        before, after = self.observe(source[0]), self.observe(target[0])
        assert before == after, [(route, before[route], after[route]) for route in before if before[route] != after[route]]
