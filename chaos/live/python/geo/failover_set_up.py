"""Setting up an automatic failover refuses or warns of voters and time-outs that would not work."""

import os
import sys

from geo.auto_failover import refuses
from geo.kinds import NAMESPACE
from geo.links import Network
from geo.witness import protect, regions_with_witness
from region import Region

OLDEST = os.environ.get("MERIDIAN_OLDEST_BIN", "")
FAILOVER = "/admin/v2/meridian/geo/failover"
PROTECT = ("protect", "--namespace", NAMESPACE, "--primary", "east", "--auto-failover", "5s", "--standby")


class OldRegion(Region):
    def spawn(self, command):
        return super().spawn([OLDEST, *command[1:]])


def refuses_an_older_region(folder, east, witness):
    if not os.path.exists(OLDEST):
        print("NOT RUN: the refusal of an older region; `cargo xtask oldest` builds it")
        return
    old = OldRegion(folder, "old", "--region-number", "7")
    east.http("PUT", "/admin/v2/clusters/old", old.http("GET", "/admin/v2/clusters/old"))
    refuses(east, "upgrade every node of region old", "add-witness", "--url", witness.url)
    refuses(east, "upgrade every node of region old", *PROTECT, "old")
    east.http("DELETE", "/admin/v2/clusters/old")
    old.kill()


def main(folder):
    network, east, west, witness = regions_with_witness(folder, network=Network())
    assert "Run it in a third place" in east.cli("geo", "add-witness", "--url", witness.url)[1]
    refuses(east, "is a witness", *PROTECT, "witness")
    refuses_an_older_region(folder, east, witness)
    assert "round trip" not in protect(east, "--auto-failover", "5s")
    connected = east.http("GET", FAILOVER)["witnesses"]
    refuses(east, "another certificate authority", "add-witness", "--url", witness.url, "--trust", "ab" * 32)
    assert east.http("GET", FAILOVER)["witnesses"] == connected
    network.delay_s = 0.15
    said = protect(east, "--auto-failover", "2s")
    assert "a round trip from region east to voter west takes" in said, said
    for voter in (east, west, witness):
        voter.kill()


if __name__ == "__main__":
    main(sys.argv[1])
