"""Writes the test data of format 17 into OUT: what `kept.py` writes, with write caching and after a power loss."""

import os

from cluster import Cluster
from formats.with_kafka import write_test_data
from kept import COPIED, fill
from storage.power_loss import lose_power


def restart_without_cache(region, _held):
    # Its replication backlog is compared, and would include the gap in its offsets.
    region.http("PUT", f"/admin/v2/{COPIED.replace('://', '/')}/unload")
    nodes = region.nodes if isinstance(region, Cluster) else [region]
    for node in nodes:
        node.process.kill()
    for node in nodes:
        node.kill()
        lose_power(node.folder if node is region else os.path.join(node.folder, "data"))
    region.start()


os.environ["MERIDIAN_STORAGE__WRITE_CACHING"] = "true"
write_test_data(fill, restart_without_cache)
