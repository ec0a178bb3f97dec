"""What administrators and cloud providers do to a release. Each function leaves it healthy."""

from kubernetes.commands import assert_stays, wait_for
from kubernetes.control_plane import is_ready
from kubernetes.regions import TwoRegions
from kubernetes.release import STORE_SECRET, WRONG_STORE_SECRET, Release, image_tag, uid
from kubernetes.testbed import TAGS

# Longer than the chart's `minReadySeconds`, after which a rollout would go on, and than the 20 s after which bundles move.
OBSERVATION_S = 45


def replace_machines(region: Release) -> None:
    """Like a node pool's upgrade. Only the disruption budget and the pods' own wait keep it from going on."""
    machines = region.testbed.machines
    pods = region.pods()
    machines.add(region.name, len(pods))
    for ordinal, pod in pods.items():
        old = region.machine_of(pod)
        region.kubectl("cordon", old.name)
        region.evict(ordinal)
        machines.destroy([old])
        # A pending pod keeps the deleted claim in use.
        region.kubectl("delete", "pod", region.pod_name(ordinal), "--ignore-not-found")
    region.wait_until_healthy()


def take_down(region: Release, ordinal: int) -> str:
    """Leaves the pod pending, because its volume is on a cordoned machine. Returns that machine's name."""
    machine = region.machine_of(region.pods()[ordinal]).name
    region.kubectl("cordon", machine)
    region.evict(ordinal)
    wait_for(f"{region.pod_name(ordinal)} is pending", lambda: ordinal in region.pods())
    return machine


def assert_keep_running(region: Release, uids: set[str]) -> None:
    def are_running() -> bool:
        return uids <= {uid(pod) for pod in region.pods().values() if pod["status"]["phase"] == "Running"}

    assert_stays("the other pods keep running", are_running, OBSERVATION_S)


def upgrade_pending_pod(region: Release, ordinal: int, tag: str) -> None:
    """The upgrade may be the fix for the pod that is down, so deleting that pod must apply it."""
    region.kubectl("delete", "pod", region.pod_name(ordinal))
    wait_for(f"{region.pod_name(ordinal)} is created again", lambda: ordinal in region.pods())
    assert image_tag(region.pods()[ordinal]) == tag


def wait_until_available(region: Release) -> None:
    def are_available() -> bool:
        are_ready = [is_ready(pod) for pod in region.pods().values()] == [True] * 3
        return are_ready and region.manifest()["status"]["availableReplicas"] == 3

    wait_for("all pods have been ready for `minReadySeconds`", are_available)


def upgrade_from_pods_that_do_not_wait(region: Release) -> None:
    """One pod is down when the upgrade begins, and again in the middle of it."""
    tag = TAGS[0]
    upgrade = f"--set=images.broker.tag={tag}"
    old = region.pods()
    machine = take_down(region, 0)
    notes = region.upgrade(upgrade)
    assert_keep_running(region, {uid(old[1]), uid(old[2])})
    assert f"{region.pod_name(0)} is not ready" in notes, notes
    upgrade_pending_pod(region, 0, tag)
    region.kubectl("uncordon", machine)
    wait_until_available(region)

    notes = region.upgrade(upgrade)
    assert "`helm upgrade` again" in notes, notes
    wait_for("the last pod is upgraded", lambda: uid(old[2]) not in map(uid, region.pods().values()))
    wait_until_available(region)
    machine = take_down(region, 0)
    assert_keep_running(region, {uid(old[1]), uid(region.pods()[2])})
    region.kubectl("uncordon", machine)
    wait_until_available(region)

    notes = region.upgrade(upgrade)
    assert "`helm upgrade` again" not in notes, notes
    region.wait_until_healthy()


def upgrade_with_a_pod_down(region: Release) -> None:
    old = region.pods()
    [tag] = set(TAGS) - {image_tag(old[0])}
    machine = take_down(region, 0)
    region.upgrade(f"--set=images.broker.tag={tag}")
    assert_keep_running(region, {uid(old[1]), uid(old[2])})
    assert "no majority" in region.kubectl("logs", region.pod_name(2))
    upgrade_pending_pod(region, 0, tag)
    region.kubectl("uncordon", machine)
    region.wait_until_healthy()


def roll_out_wrong_credentials(region: Release) -> None:
    old = region.pods()
    region.upgrade(f"--set=broker.storageOffload.secret={WRONG_STORE_SECRET}")

    def reports_the_fault() -> bool:
        pod = region.pods().get(2)
        if not pod or uid(pod) == uid(old[2]) or not any(it["started"] for it in pod["status"].get("containerStatuses", [])):
            return False
        return "object store" in region.get(pod, "/readyz").text

    wait_for("the first new pod says why it is not ready", reports_the_fault)
    assert_keep_running(region, {uid(old[0]), uid(old[1])})
    assert [is_ready(pod) for pod in region.pods().values()] == [True, True, False]
    region.upgrade(f"--set=broker.storageOffload.secret={STORE_SECRET}")
    region.wait_until_healthy()


def scale_with_helm(region: Release, count: int) -> None:
    # Helm 4 otherwise refuses to change a count that `kubectl scale` has set.
    region.upgrade(f"--set=broker.replicaCount={count}", "--force-conflicts")


def scale_with_kubectl(region: Release, count: int) -> None:
    region.kubectl("scale", "statefulset", region.stateful_set, f"--replicas={count}")


def scale_up_and_down(region: Release, with_kubectl: bool = False) -> None:
    """From 3 to 5 and back, twice. The second time, the added pods start on the volumes that they have left."""
    scale = scale_with_kubectl if with_kubectl else scale_with_helm
    added = region.testbed.machines.add(region.name, 2)
    for count in (5, 3, 5, 3):
        scale(region, count)
        region.wait_until_healthy()
    region.testbed.machines.destroy(added)


def lose_and_reinstall(regions: TwoRegions, lost: Release) -> None:
    """Only the backup of the region's identity, and the bucket, survive."""
    survivor = regions.other(lost)
    identity = lost.secret_backup(f"{lost.name}-meridian-identity")
    lost.destroy()
    wait_for(f"{survivor.name} is the primary", lambda: regions.is_primary(survivor))
    lost.prepare()
    lost.api.create(f"/api/v1/namespaces/{lost.name}/secrets", identity)
    lost.install()
    lost.wait_until_healthy()
    regions.connect()
    regions.wait_for_standby(lost)
