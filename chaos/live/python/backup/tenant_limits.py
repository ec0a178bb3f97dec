"""A suspended tenant at all of its limits is backed up by a super user, unbilled, and comes back with the same record.
`restore --verify` finds a quota or a policy that was added or removed since."""

import sys
from contextlib import ExitStack

from backups import Operator, ended, numbered, path, publish
from pulsar import AuthenticationToken
from region import Region, until
from tokens import Keys

TENANT = "/admin/v2/tenants/acme"
NAMESPACE = "/admin/v2/namespaces/acme/orders"
TRICKLE = {"dispatchThrottlingRateInMsg": 1, "ratePeriodInSecond": 3600}
QUOTAS = {
    "dispatchRate": TRICKLE,
    "maxConsumers": 0,
    "maxSubscriptionsPerTopic": 1,
    "maxStoredBytes": 8 << 30,
    "connectionRate": 1,
    "quotasOverAllRegions": True,
}


def fill(region):
    record = {"adminRoles": ["owner"], "allowedClusters": [region.name]}
    region.http("PUT", TENANT, record)
    region.http("PUT", NAMESPACE, {"clusterDispatchRate": {region.name: TRICKLE}})
    region.http("PUT", path("acme/orders/t/subscription/s"))
    client = region.client(authentication=AuthenticationToken(region.token))
    publish(client, "acme/orders/t", numbered(0, 50))
    client.close()
    region.http("POST", f"{NAMESPACE}/subscriptionTypesEnabled", ["Shared"])
    region.http("POST", TENANT, record | QUOTAS)


def a_retried_restore_counts_all_messages(region, operator):
    tenant, record = "/admin/v2/tenants/slow", {"allowedClusters": [region.name]}
    region.http("PUT", tenant, record | {"publishRate": {"publishThrottlingRateInMsg": 5}})
    restore = operator.start("restore", "--only", "acme", "--into", "slow", "--existing", "keep")

    def stored():
        status, stats = region.ask("GET", path("slow/orders/t/internalStats"))
        return stats["numberOfEntries"] if status == 200 else 0

    until("the restore publishes", stored)
    region.http("PUT", path("slow/orders/t/unload"))
    assert stored() < 50
    region.http("POST", tenant, record | {"publishRate": {"publishThrottlingRateInMsg": -1}})
    summary = ended(restore)
    assert " 50 messages" in summary, summary


def jobs_share_the_limits_of_a_tenant_admin(region, operator):
    tenant, record = "/admin/v2/tenants/small", {"adminRoles": ["owner"], "allowedClusters": [region.name]}
    region.http("PUT", tenant, record)
    region.http("PUT", "/admin/v2/namespaces/small/orders")
    client = region.client(authentication=AuthenticationToken(region.token))
    for index in range(8):
        region.http("PUT", path(f"small/orders/t{index}/subscription/s"))
        publish(client, f"small/orders/t{index}", numbered(0, 5))
    client.close()
    for limit in ("maxConsumers", "maxConnections"):
        region.http("POST", tenant, record | {limit: 1})
        assert operator.backup("--tenant", "small", "--full")["added"]["messages"] == 40


def main():
    folder = sys.argv[1]
    keys, place = Keys(folder, "secret"), f"{folder}/place"
    with ExitStack() as stack:
        source = Region(folder, "east", "--config", keys.config(f"{folder}/east.toml"))
        stack.callback(source.kill)
        target = Region(folder, "north")
        stack.callback(target.kill)
        source.token = keys.token("admin")
        fill(source)
        Operator([source], f"{folder}/own", keys.token("owner")).refused("is not enabled", "backup", "--tenant", "acme")
        source.http("POST", TENANT, source.http("GET", TENANT) | {"suspended": True})
        assert Operator([source], place, source.token).backup()["size"]["messages"] == 50
        source.http("PUT", path("acme/orders/t/unload"))
        until("the usage is written", lambda: source.http("GET", f"{TENANT}/usage")["msgIn"] == 50)
        usage = source.http("GET", f"{TENANT}/usage")
        assert (usage["msgOut"], usage["msgEgress"]) == (0, 0), usage

        operator = Operator([target], place)
        operator.restore()
        record = target.http("GET", TENANT)
        assert record == source.http("GET", TENANT) | {"allowedClusters": [target.name]}, record
        assert target.http("GET", f"{NAMESPACE}/dispatchRate")["ratePeriodInSecond"] == 3600
        for change in ({"maxStoredBytes": None}, {"maxTopics": 9}):
            target.http("POST", TENANT, record | change)
            operator.refused(next(iter(change)), "restore", "--verify")
        target.http("POST", TENANT, record)
        target.http("POST", f"{NAMESPACE}/messageTTL", 86_400)
        operator.refused("messageTTL", "restore", "--verify")
        a_retried_restore_counts_all_messages(target, operator)
        jobs_share_the_limits_of_a_tenant_admin(source, Operator([source], f"{folder}/small", keys.token("owner")))


if __name__ == "__main__":
    main()
