"""The faults of the scenario in a random order, in two regions with a witness. The nodes' use of resources must not grow."""

import json
import random
import time
from collections import Counter
from collections.abc import Callable

from kubernetes import faults
from kubernetes.clients import Clients, Result
from kubernetes.commands import report, wait_for
from kubernetes.regions import TwoRegions
from kubernetes.release import Release
from kubernetes.testbed import Testbed
from kubernetes.usage import Usage, excess, measure

# Storage is freed in whole ledgers, and by default this light load would fill one in more than an hour.
LEDGER_ENTRIES = 200
# By default the caches are fractions of the host's memory, and filling them would look like a leak.
CACHE_BYTES = 8 << 20
KEEP_DELETED_S = 60
SETTINGS = {
    "topics": {"ledger_max_entries": LEDGER_ENTRIES},
    "offload": {"keep_deleted_seconds": KEEP_DELETED_S, "cache_memory_bytes": 2 * CACHE_BYTES},
    "resources": {"entry_cache_bytes": CACHE_BYTES, "block_cache_bytes": CACHE_BYTES},
}
# The allocator returns a transparent huge page only when all of it is free, which hides how much memory is in use.
NO_HUGE_PAGES = {"name": "MIMALLOC_ALLOW_THP", "value": "0"}
CLEANUP_TIMEOUT_S = 600
FAULTS_IN_A_REGION: dict[str, Callable[[Release], None]] = {
    "upgrade": faults.upgrade_with_a_pod_down,
    "replace": faults.replace_machines,
    "credentials": faults.roll_out_wrong_credentials,
    "scale": faults.scale_up_and_down,
}
NODES_REMOVED_BY = {"replace": 3, "scale": 4}


class Soak:
    def __init__(self, testbed: Testbed) -> None:
        values = testbed.folder / "soak-values.json"
        values.write_text(json.dumps({"meridian": {"config": SETTINGS}, "broker": {"extraEnvs": [NO_HUGE_PAGES]}}))
        self.history = testbed.folder / "usage.jsonl"
        self.removed_nodes: Counter[str] = Counter()
        self.failures: list[str] = []
        self.regions = TwoRegions(testbed, [values])
        self.clients = Clients(self.regions.east, self.regions.endpoint, is_tuned=True)
        self.warm_up()
        self.baseline = self.record_usage("the beginning")

    def warm_up(self) -> None:
        """Most metadata keys name objects that wait for their deletion, so their number grows until the first ones are due."""
        end = time.monotonic() + 2 * KEEP_DELETED_S
        while time.monotonic() < end:
            self.clients.check_deliveries()

    def usage(self) -> dict[str, Usage]:
        """By role, because the regions swap their roles."""
        standby = self.regions.standby()
        roles = {"primary": self.regions.other(standby), "standby": standby, "witness": self.regions.witness}
        return {role: measure(release, self.removed_nodes[release.name]) for role, release in roles.items()}

    def record_usage(self, event: str) -> dict[str, Usage]:
        usage = self.usage()
        with self.history.open("a") as history:
            print(json.dumps({"after": event, **usage}), file=history)
        report(f"  usage after {event}: {usage}")
        return usage

    def check_usage(self) -> None:
        """Records what has grown. The soak continues, so that one run shows whether the growth levels off."""

        def growth() -> list[str]:
            return [f"{role}: {text}" for role, now in self.usage().items() for text in excess(self.baseline[role], now)]

        def has_returned() -> bool:
            # The publishers go on, so the backlogs would grow during the wait.
            self.clients.check_deliveries()
            return not growth()

        try:
            wait_for("the nodes use what they did at the beginning", has_returned, CLEANUP_TIMEOUT_S)
        except AssertionError as error:
            self.failures.append(f"{error}: {'; '.join(growth())}")
            report(f"  FAILED: {self.failures[-1]}")

    def inject(self, step: str, region: Release) -> None:
        is_loss = step == "lose-cluster"
        if is_loss:
            # The new region begins with nothing, which would hide what has accumulated in this one.
            self.check_usage()
        role = "standby" if region is self.regions.standby() else "primary"
        event = f"{step} in the {role} {region.name}"
        with self.clients.checking(event, has_failover=is_loss):
            if is_loss:
                faults.lose_and_reinstall(self.regions, region)
                self.removed_nodes[region.name] = 0
            else:
                FAULTS_IN_A_REGION[step](region)
                self.removed_nodes[region.name] += NODES_REMOVED_BY.get(step, 0)
            self.regions.wait_for_standby(self.regions.standby())
        self.record_usage(event)


def run_soak(testbed: Testbed, steps: list[str], minutes: float, seed: int) -> list[Result]:
    report(f"seed {seed}")
    chance = random.Random(seed)
    soak = Soak(testbed)
    deadline = time.monotonic() + minutes * 60
    while time.monotonic() < deadline:
        soak.inject(chance.choice(steps), chance.choice([soak.regions.east, soak.regions.west]))
    soak.check_usage()
    soak.record_usage("the cleanup")
    soak.clients.stop()
    assert not soak.failures, "\n".join(soak.failures)
    return soak.clients.results
