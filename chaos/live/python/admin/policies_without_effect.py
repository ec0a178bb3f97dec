"""Policies that Meridian does not act on are accepted with a warning, reported by the log and by `doctor`, and survive a restart,
an export and a backup."""

import json
import sys
import urllib.request
from contextlib import ExitStack
from typing import Any

from backups import Operator
from region import Region, run, until

NAMESPACE = "/admin/v2/namespaces/acme/orders"
TOPIC = "/admin/v2/persistent/acme/orders/t"
OF_BOTH_LEVELS = {
    # The rate is the one that the OpenMessaging Benchmark's Pulsar driver sets.
    "persistence": {
        "bookkeeperEnsemble": 3,
        "bookkeeperWriteQuorum": 3,
        "bookkeeperAckQuorum": 2,
        "managedLedgerMaxMarkDeleteRate": 1.0,
        "managedLedgerStorageClassName": "cold",
    },
    "offloadPolicies": {
        "managedLedgerOffloadDriver": "aws-s3",
        "managedLedgerOffloadBucket": "007",
        "managedLedgerOffloadThresholdInBytes": 1 << 40,
        "managedLedgerExtraConfigurations": {"retries": "3", "verify": "true"},
    },
    "entryFilters": {"entryFilterNames": "jms,custom"},
    "dispatcherPauseOnAckStatePersistent": True,
    "publishRate": {"publishThrottlingRateInMsg": -7, "publishThrottlingRateInByte": -2},
}
POLICIES = [
    *(("POST", f"{path}/{name}", value) for path in (NAMESPACE, TOPIC) for name, value in OF_BOTH_LEVELS.items()),
    ("POST", f"{TOPIC}/offloadPolicies?isGlobal=true", {"managedLedgerOffloadDriver": "filesystem"}),
    ("PUT", f"{NAMESPACE}/offloadThreshold", 0),
    ("PUT", f"{NAMESPACE}/offloadThresholdInSeconds", 600),
    ("PUT", f"{NAMESPACE}/offloadDeletionLagMs", 3_600_000),
    ("POST", f"{NAMESPACE}/migration", True),
    ("POST", f"{NAMESPACE}/allowedTopicPropertyKeysForMetrics", ["team"]),
    ("POST", f"{NAMESPACE}/scalableTopicAutoScalePolicy", {"enabled": True, "maxSegments": 8}),
    ("POST", f"{NAMESPACE}/latencyStatsSampleRate", {"t": 10}),
    ("POST", f"{NAMESPACE}/allowAutoUpdateSchemaWithReplicator", False),
]


def url_of(region: Region) -> str:
    return f"http://{region.host}:{region.ports['http']}"


def warnings_of(region: Region, method: str, path: str, value: Any) -> list[str]:
    request = urllib.request.Request(url_of(region) + path, json.dumps(value).encode(), method=method)
    with urllib.request.urlopen(request, timeout=30) as response:
        return response.headers.get_all("Warning", [])


def check_stored(region: Region) -> None:
    for _, path, value in POLICIES:
        assert region.http("GET", path) == value, (region.name, path, region.http("GET", path))


def check_doctor(region: Region) -> None:
    _, out, error = run("doctor", "--json", "--admin-url", url_of(region))
    assert out, error
    found = [finding for finding in json.loads(out)["findings"] if finding["code"] == "policies"]
    causes = {finding["cause"].split()[0]: finding["cause"] for finding in found if finding["level"] == "warning"}
    assert len(causes) == 13, found
    assert causes["entryFilters"].endswith("It is set on acme/orders, persistent://acme/orders/t"), causes


def check_export(source: Region, target: Region, file: str) -> None:
    code, exported, error = run("admin", "--admin-url", url_of(source), "export", "--tenant", "acme")
    assert code == 0, error
    with open(file, "w") as out:
        out.write(exported)
    code, _, error = run("admin", "--admin-url", url_of(target), "apply", file, "--yes")
    assert code == 0, error
    check_stored(target)


def main() -> None:
    folder = sys.argv[1]
    with ExitStack() as stack:
        regions = []
        for name in ("source", "applied", "restored"):
            regions.append(Region(f"{folder}/{name}", "east"))
            stack.callback(regions[-1].kill)
        source, applied, restored = regions
        source.http("PUT", "/admin/v2/tenants/acme", {"allowedClusters": ["east"]})
        foreign_grant = {"destination_auth": {"persistent://acme/other/t": {"guest": ["consume"]}}}
        assert warnings_of(source, "PUT", NAMESPACE, {"auth_policies": foreign_grant})
        source.http("PUT", TOPIC)
        for method, path, value in POLICIES:
            warnings = warnings_of(source, method, path, value)
            assert warnings and all(text.startswith('299 - "') for text in warnings), (path, warnings)
        until("the last warning is logged", lambda: "allowAutoUpdateSchemaWithReplicator has no effect" in source.logged())
        assert source.logged().count("managedLedgerMaxMarkDeleteRate has no effect") == 1

        source.kill()
        source.start()
        check_stored(source)
        check_doctor(source)
        check_export(source, applied, f"{folder}/export.yaml")
        Operator([source], f"{folder}/backup").backup()
        Operator([restored], f"{folder}/backup").restore()
        check_stored(restored)
        for copy in (applied, restored):
            assert copy.http("GET", f"{TOPIC}/permissions") == {}, "the grant on acme/other/t must not move to acme/orders/t"


main()
