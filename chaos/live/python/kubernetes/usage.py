"""What the nodes of a release use, and how much more they may use after the soak."""

from contextlib import suppress
from pathlib import Path

from kubernetes.commands import must
from kubernetes.control_plane import Manifest
from kubernetes.release import Release

type Usage = dict[str, float]

MIB = 1 << 20
# The growth that is allowed for each node. docs/internals/testing.md gives the reasons.
TOLERANCES: Usage = {
    "memory bytes": 64 * MIB,
    "descriptors": 16,
    "disk bytes": 160 * MIB,
    "metadata bytes": 32 * 1024,
    "metadata keys": 50,
}


def read_status(process: Path) -> dict[str, list[str]]:
    fields = (line.split(":", 1) for line in (process / "status").read_text().splitlines())
    return {name: value.split() for name, value in fields}


def server_process(pod: Manifest) -> Path:
    """The directory in /proc of the pod's first process. The other one is its watchdog."""
    host_name = f"HOSTNAME={pod['metadata']['name']}".encode()
    for pid in must("pgrep", "--full", "^/usr/bin/meridian ").split():
        process = Path("/proc", pid)
        if read_status(process)["NSpid"][-1] == "1" and host_name in (process / "environ").read_bytes().split(b"\0"):
            return process
    raise AssertionError(f"{pod['metadata']['name']} has no process")


def measure_pod(release: Release, pod: Manifest) -> Usage:
    process = server_process(pod)
    usage: Usage = {
        # Without the pages of the binary, whose number depends on which code has run.
        "memory bytes": int(read_status(process)["RssAnon"][0]) * 1024,
        "descriptors": len(list((process / "fd").iterdir())),
        "disk bytes": disk_bytes(release.machine_of(pod).disk),
    }
    if not release.is_witness:
        usage["metadata bytes"] = release.metric(pod, "metadata_size_bytes")
        usage["metadata keys"] = release.metric(pod, "metadata_keys")
    return usage


def disk_bytes(directory: Path) -> int:
    total = 0
    for path in directory.rglob("*"):
        # The node deletes files meanwhile.
        with suppress(FileNotFoundError):
            total += path.stat().st_blocks * 512
    return total


def measure(release: Release) -> Usage:
    """The mean of its nodes, because topics and connections move between them."""
    pods = [measure_pod(release, pod) for pod in release.pods().values()]
    return {name: round(sum(pod[name] for pod in pods) / len(pods)) for name in pods[0]}


def excess(baseline: Usage, now: Usage) -> list[str]:
    return [f"{name}: from {baseline[name]} to {now[name]}" for name in baseline if now[name] > baseline[name] + TOLERANCES[name]]
