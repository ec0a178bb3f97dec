"""Image archives around binaries of this machine, so that the scenario needs no registry."""

import hashlib
import io
import json
import platform
import shutil
import tarfile
from pathlib import Path

from deploy.podman import image_files

from kubernetes.commands import must

REPOSITORY = "localhost/meridian"
SANDBOX_IMAGE = "localhost/sandbox:1"
ARCHITECTURES = {"x86_64": "amd64", "aarch64": "arm64"}


def write_image(archive: Path, tags: list[str], binary: Path, entrypoint: list[str]) -> Path:
    """Writes an archive in the format of `docker save`, with one layer."""
    layer = io.BytesIO()
    with tarfile.open(fileobj=layer, mode="w", dereference=True) as contents:
        for path, source in image_files(binary, entrypoint[0]).items():
            contents.add(source, path)
    config = {
        "architecture": ARCHITECTURES[platform.machine()],
        "os": "linux",
        "config": {"Entrypoint": entrypoint},
        "rootfs": {"type": "layers", "diff_ids": [f"sha256:{hashlib.sha256(layer.getbuffer()).hexdigest()}"]},
    }
    manifest = [{"Config": "config.json", "RepoTags": tags, "Layers": ["layer.tar"]}]
    members = {
        "manifest.json": json.dumps(manifest).encode(),
        "config.json": json.dumps(config).encode(),
        "layer.tar": layer.getvalue(),
    }
    with tarfile.open(archive, "w") as image:
        for name, data in members.items():
            member = tarfile.TarInfo(name)
            member.size = len(data)
            image.addfile(member, io.BytesIO(data))
    return archive


def sandbox_image(folder: Path) -> Path:
    """Its process holds a pod's namespaces."""
    sleep = shutil.which("sleep")
    assert sleep
    return write_image(folder / "sandbox.tar", [SANDBOX_IMAGE], Path(sleep), ["/usr/bin/sleep", "infinity"])


def meridian_image(folder: Path, binary: Path, *tags: str) -> Path:
    # Each machine unpacks the image, and symbols are a large part of it.
    stripped = folder / "meridian"
    must("strip", "-o", stripped, binary)
    names = [f"{REPOSITORY}:{tag}" for tag in tags]
    archive = write_image(folder / f"meridian-{tags[0]}.tar", names, stripped, ["/usr/bin/meridian"])
    stripped.unlink()
    return archive
