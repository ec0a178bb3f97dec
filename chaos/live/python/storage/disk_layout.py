"""Servers with two log directories and a metadata directory, all inside the data directory."""

import json
import os

from cluster import Cluster


def storage_section(data):
    logs = [os.path.join(data, name) for name in ("log", "second")]
    return f'[storage]\nlog_dirs = {json.dumps(logs)}\nmetadata_dir = "{data}/raft"\n'


class ClusterWithDisks(Cluster):
    def config(self, index, ports, founders=None, join=None):
        data = os.path.join(self.folder, f"{self.name}-{index}", "data")
        return super().config(index, ports, founders, join) + storage_section(data)


def disks(node):
    return node.http("GET", "/admin/v2/cluster/disks")["items"]


def states(node):
    return [disk["state"] for disk in disks(node)]
