"""Each fault once: first in one region, whose clients have their default settings, and then the loss of a cluster."""

import os
from pathlib import Path

from geo.proxy_clients import Endpoint

from kubernetes import faults
from kubernetes.clients import Clients, Result
from kubernetes.commands import ROOT, must
from kubernetes.images import meridian_image
from kubernetes.regions import TwoRegions
from kubernetes.release import NAMESPACE, PORTS, Release
from kubernetes.testbed import Testbed

STEPS = ["upgrade", "replace", "credentials", "scale", "lose-cluster"]
# Its pods do not wait for the region when they are told to stop. `MERIDIAN_PREVIOUS_BIN` names its binary.
PREVIOUS_COMMIT = "22237aed"


def install_previous_version(testbed: Testbed, region: Release) -> None:
    archive = testbed.folder / "previous-chart.tar.gz"
    must("git", "-C", ROOT, "archive", "--prefix=meridian/", f"--output={archive}", f"{PREVIOUS_COMMIT}:deploy/helm/meridian")
    image = meridian_image(testbed.images, Path(os.environ["MERIDIAN_PREVIOUS_BIN"]), "previous")
    # Later machines need not unpack it.
    testbed.machines.images.append(image)
    region.prepare()
    testbed.machines.images.remove(image)
    region.install(archive, "previous")


def run_in_one_region(testbed: Testbed, steps: list[str]) -> list[Result]:
    region = Release(testbed, "solo")
    if "upgrade" in steps:
        install_previous_version(testbed, region)
    else:
        region.prepare()
        region.install()
    region.wait_until_healthy()
    region.create_namespace()
    clients = Clients(region, Endpoint(PORTS, region.host, NAMESPACE, testbed.token), is_tuned=False)

    if "upgrade" in steps:
        with clients.checking(f"upgrade from {PREVIOUS_COMMIT} with a pod down"):
            faults.upgrade_from_pods_that_do_not_wait(region)
        with clients.checking("upgrade from this version with a pod down"):
            faults.upgrade_with_a_pod_down(region)
    if "replace" in steps:
        with clients.checking("replace every machine"):
            faults.replace_machines(region)
    if "credentials" in steps:
        with clients.checking("roll out wrong credentials"):
            faults.roll_out_wrong_credentials(region)
    if "scale" in steps:
        with clients.checking("scale with kubectl"):
            faults.scale_up_and_down(region, with_kubectl=True)
        with clients.checking("scale with Helm"):
            faults.scale_up_and_down(region)
    clients.stop()
    region.destroy()
    return clients.results


def run_in_two_regions(testbed: Testbed) -> list[Result]:
    regions = TwoRegions(testbed)
    clients = Clients(regions.east, regions.endpoint, is_tuned=True)
    # The backlogs are read after the second loss, from the copy that the reinstalled region has made.
    with clients.checking("lose each cluster in turn, and install it again", has_failover=True):
        faults.lose_and_reinstall(regions, regions.east)
        faults.lose_and_reinstall(regions, regions.west)
    clients.stop()
    return clients.results


def run_steps(testbed: Testbed, steps: list[str]) -> list[Result]:
    results = []
    if set(steps) - {"lose-cluster"}:
        results += run_in_one_region(testbed, steps)
    if "lose-cluster" in steps:
        results += run_in_two_regions(testbed)
    return results
