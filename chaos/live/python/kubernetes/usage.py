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
    "memory bytes": 80 * MIB,
    "descriptors": 16,
    "disk bytes": 160 * MIB,
    "metadata bytes": 32 * 1024,
    "metadata keys": 50,
}
# A region remembers each removed node, so that its disk cannot rejoin.
PER_REMOVED_NODE: Usage = {"metadata keys": 3, "metadata bytes": 512}


def processes(pod: Manifest) -> list[Path]:
    """Their directories in /proc. The container's first process only supervises the server."""
    host_name = f"HOSTNAME={pod['metadata']['name']}".encode()
    candidates = [Path("/proc", pid) for pid in must("pgrep", "--full", "^/usr/bin/meridian ").split()]
    found = [process for process in candidates if host_name in (process / "environ").read_bytes().split(b"\0")]
    assert len(found) >= 2, f"{pod['metadata']['name']} has the processes {found}"
    return found


def anonymous_bytes(process: Path) -> int:
    """Without the pages of the binary, whose number depends on which code has run."""
    [line] = [line for line in (process / "status").read_text().splitlines() if line.startswith("RssAnon:")]
    return int(line.split()[1]) * 1024


def measure_pod(release: Release, pod: Manifest) -> Usage:
    own = processes(pod)
    usage: Usage = {
        "memory bytes": sum(map(anonymous_bytes, own)),
        "descriptors": sum(len(list((process / "fd").iterdir())) for process in own),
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


def measure(release: Release, removed_nodes: int) -> Usage:
    """The mean of its nodes, because topics and connections move between them."""
    pods = [measure_pod(release, pod) for pod in release.pods().values()]
    usage: Usage = {name: round(sum(pod[name] for pod in pods) / len(pods)) for name in pods[0]}
    usage["removed nodes"] = removed_nodes
    return usage


def excess(baseline: Usage, now: Usage) -> list[str]:
    def limit(name: str) -> float:
        return baseline[name] + TOLERANCES[name] + now["removed nodes"] * PER_REMOVED_NODE.get(name, 0)

    exceeded = [name for name in TOLERANCES if name in now and now[name] > limit(name)]
    return [f"{name}: from {baseline[name]} to {now[name]}" for name in exceeded]
