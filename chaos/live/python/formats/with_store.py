"""The main program of the scripts that write test data with an object store."""

import os
import sys
import tempfile
from collections.abc import Callable
from typing import Any

from cluster import Cluster
from kept import PLANS, Loopback, alone_in, pack, settings_in


def enter(folder: str) -> str:
    os.makedirs(f"{folder}/objects")
    os.chdir(folder)
    return folder


def write_test_data(fill_all: Callable[[Any], Any], topic: str) -> None:
    """Fills a single node, and a region of three through the owner of `topic`. Packs both into `sys.argv[1]`, and exits."""
    out = os.path.abspath(sys.argv[1])
    os.makedirs(out, exist_ok=True)
    with tempfile.TemporaryDirectory() as scratch:
        alone = alone_in(enter(f"{scratch}/alone"))
        held = fill_all(alone)
        alone.stop()
        pack(out, "alone", {"data": alone.folder, "objects": "objects"}, held)
        folder = enter(f"{scratch}/three")
        region = Cluster(folder, extra=settings_in(folder), net=Loopback(), plans=PLANS)
        held = fill_all(region.owner(topic))
        region.stop()
        folders = {f"data-{node.index}": os.path.join(node.folder, "data") for node in region.nodes}
        pack(out, "three", folders | {"identity": region.identity, "objects": "objects"}, held)
    sys.stdout.flush()
    os._exit(0)
