"""Settings that name nodes or regions are not restored, and both the backup and the restore say so."""

import sys

from backups import Operator
from region import Region, joined, run

NOTES = ["isolation policies name nodes and are left out", "the primary region of acme/orders, east, is left out"]
POLICY = {
    "namespaces": ["acme/unused"],
    "primary": ["node-1.*"],
    "auto_failover_policy": {"policy_type": "min_available", "parameters": {"min_limit": "1", "usage_threshold": "80"}},
}

folder = sys.argv[1]
east, west = joined(folder).values()
target = Region(folder, "target")
try:
    east.http("POST", "/admin/v2/clusters/east/namespaceIsolationPolicies/vip", POLICY)
    url = f"http://{east.host}:{east.ports['http']}"
    code, _, errors = run("geo", "set-primary", "--namespace", "acme/orders", "--to", "east", "--admin-url", url)
    assert code == 0, errors
    for node, verb in ((east, "backup"), (target, "restore")):
        output = Operator([node], f"{folder}/repository").refused(NOTES[0], verb, code=0)
        assert NOTES[1] in output, output
finally:
    for node in (east, west, target):
        node.stop()
