"""Clusters, brokers, bookies and what says where things go, as the admin clients read them."""

import uuid

import pytest

FAILOVER = {"policy_type": "min_available", "parameters": {"min_limit": "1", "usage_threshold": "80"}}
POLICY = {"namespaces": ["nobody/.*"], "primary": ["first.*"], "secondary": ["second.*"], "auto_failover_policy": FAILOVER}


@pytest.fixture
def cluster(broker):
    """The path of a cluster of the case's own."""
    path = f"/admin/v2/clusters/zone-{uuid.uuid4().hex[:12]}"
    assert broker.http("PUT", path, {}) == ""
    yield path
    assert broker.ask("DELETE", path) == (204, "")


def test_a_cluster_shows_what_is_set(broker, cluster):
    urls = {"brokerServiceUrl": "pulsar://127.0.0.1:1"}
    flags = dict.fromkeys(["brokerClientTlsEnabled", "tlsAllowInsecureConnection", "brokerClientTlsEnabledWithKeyStore"], False)
    assert broker.http("POST", cluster, urls) == ""
    assert broker.http("GET", cluster) == urls | flags
    assert broker.ask("GET", f"{cluster}/migrate")[0] == 404
    assert broker.ask("POST", f"{cluster}/peers", ["none"]) == (412, {"reason": "Peer cluster none does not exist"})


def test_isolation_policies(broker, cluster):
    policies = f"{cluster}/namespaceIsolationPolicies"
    policy = POLICY | {"unload_scope": "none"}
    assert broker.ask("GET", policies)[0] == 404
    assert broker.ask("POST", "/admin/v2/clusters/none/namespaceIsolationPolicies/p", policy)[0] == 412
    assert broker.ask("POST", f"{policies}/p", policy | {"primary": ["("]})[0] == 400
    assert broker.ask("POST", f"{policies}/p", policy) == (204, "")
    assert (broker.http("GET", policies), broker.http("GET", f"{policies}/p")) == ({"p": policy}, policy)
    [own] = broker.http("GET", "/admin/v2/brokers")
    assert broker.http("GET", f"{policies}/brokers") == [{"brokerName": own, "namespaceRegex": [], "primary": False}]
    for name, primary in [("first:1", True), ("second:1", False)]:
        shown = {"brokerName": name, "policyName": "p", "namespaceRegex": ["nobody/.*"], "primary": primary}
        assert broker.http("GET", f"{policies}/brokers/{name}") == shown
    assert broker.ask("DELETE", cluster)[0] == 412
    assert [broker.ask(method, f"{policies}/p")[0] for method in ("DELETE", "DELETE", "GET")] == [204, 204, 404]
    assert broker.http("GET", policies) == {}


def test_a_broker_is_in_one_failure_domain(broker, cluster):
    domains, domain = f"{cluster}/failureDomains", {"brokers": ["first:1"]}
    assert broker.http("GET", domains) == {}
    assert [broker.ask("POST", f"{domains}/{name}", domain)[0] for name in "aab"] == [204, 204, 409]
    assert (broker.http("GET", domains), broker.http("GET", f"{domains}/a")) == ({"a": domain}, domain)
    assert [broker.ask(method, f"{domains}/a")[0] for method in ("DELETE", "DELETE", "GET")] == [200, 404, 404]


def test_a_bookie_is_in_one_group(broker):
    racks, bookie, info = "/admin/v2/bookies/racks-info", "127.0.0.1:1", {"rack": "/r1"}
    assert [list(one) for one in broker.http("GET", "/admin/v2/bookies/all")["bookies"]] == [["bookieId"]]
    assert broker.ask("POST", f"{racks}/{bookie}", info)[0] == 412
    assert broker.ask("POST", f"{racks}/{bookie}?group=a", {"rack": "/a/b"})[0] == 412
    assert [broker.ask("POST", f"{racks}/{bookie}?group={group}", info)[0] for group in "ab"] == [204, 204]
    shown = broker.http("GET", racks), broker.http("GET", f"{racks}/{bookie}")
    assert [broker.ask(method, f"{racks}/{bookie}")[0] for method in ("DELETE", "DELETE", "GET")] == [204, 404, 404]
    assert shown == ({"b": {bookie: info}}, info)


def test_a_bundle_has_the_default_quota_or_its_own(broker, namespace):
    usual = {"msgRateIn": 40, "msgRateOut": 120, "bandwidthIn": 100_000, "bandwidthOut": 300_000, "memory": 80, "dynamic": True}
    quota = f"/admin/v2/resource-quotas/{namespace}/0x00000000_0x40000000"
    assert broker.http("GET", "/admin/v2/resource-quotas") == broker.http("GET", quota) == usual
    assert broker.ask("POST", quota, {"msgRateIn": 5}) == (204, "")
    assert broker.http("GET", quota) == dict.fromkeys(usual, 0) | {"msgRateIn": 5, "dynamic": True}
    assert [broker.ask("DELETE", quota)[0] for _ in range(2)] == [204, 404]
    assert broker.ask("GET", quota.replace("0x4", "0x3"))[0] == 412


def test_affinities_are_set_and_removed(broker, namespace):
    for policy, value in [("antiAffinity", "g"), ("persistence/bookieAffinity", {"bookkeeperAffinityGroupPrimary": "a"})]:
        path = f"/admin/v2/namespaces/{namespace}/{policy}"
        assert broker.ask("POST", path, value) == (204, "")
        assert [broker.ask(method, path) for method in ("GET", "DELETE", "GET")] == [(200, value), (204, ""), (200, "")]


def test_a_broker_checks_itself(broker):
    [own] = broker.http("GET", "/admin/v2/brokers")
    assert broker.ask("GET", f"/admin/v2/brokers/health?brokerId={own}") == (200, "ok")
    assert broker.ask("GET", "/admin/v2/brokers/health?brokerId=nobody")[0] == 404
    assert broker.ask("GET", "/admin/v2/brokers/backlog-quota-check") == (204, "")
