"""Writes the test data of format 10 into OUT: what `kept.py` writes, in two log directories and a metadata directory."""

import os
import sys
import tempfile

from kept import PLANS, Loopback, alone_in, fill, pack
from storage.disk_layout import ClusterWithDisks, storage_section


def main(out, scratch):
    alone = alone_in(scratch, storage_section(os.path.join(scratch, "standalone")))
    held = fill(alone)
    alone.stop()
    pack(out, "alone", {"data": alone.folder}, held)
    region = ClusterWithDisks(scratch, net=Loopback(), plans=PLANS)
    held = fill(region.nodes[0])
    region.stop()
    folders = {f"data-{node.index}": os.path.join(node.folder, "data") for node in region.nodes}
    pack(out, "three", folders | {"identity": region.identity}, held)


os.makedirs(sys.argv[1], exist_ok=True)
with tempfile.TemporaryDirectory() as temporary:
    main(os.path.abspath(sys.argv[1]), temporary)
sys.stdout.flush()
os._exit(0)
