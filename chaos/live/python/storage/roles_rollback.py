"""A member that was down when the first broker joined cannot return with a version that ignores roles."""

import os
import sys
from pathlib import Path

from cluster import Cluster
from members import join, nodes, number
from region import BINARY, until
from upgrade import OLDEST


def check(cluster: Cluster) -> None:
    member = cluster.nodes[2]
    member_id = number(cluster, member)
    member.stop()
    broker = join(cluster, 3)
    cluster.nodes.append(broker)
    config = Path(broker.config)
    config.write_text(config.read_text().replace("[node]\n", '[node]\nrole = "broker"\n'))
    broker.start()
    until("the member is down", lambda: not nodes(cluster)[member_id]["up"])
    member.program = OLDEST
    member.launch()
    until("the older version is refused", lambda: "a version without node roles" in Path(member.log.name).read_text())
    assert not nodes(cluster)[member_id]["up"]
    member.kill()
    member.program = BINARY
    member.start()
    until("the upgraded member is up", lambda: nodes(cluster)[member_id]["up"])


if __name__ == "__main__":
    if not os.path.exists(OLDEST):
        print("NOT RUN: there is no binary of the oldest version; `cargo xtask oldest` builds it from the git history")
        sys.exit(0)
    region = Cluster(os.path.abspath(sys.argv[1]), program=OLDEST)
    try:
        region.stop()
        for node in region.nodes:
            node.program = BINARY
        region.start()
        check(region)
    finally:
        region.stop()
