"""The election, `geo check`, `geo status`, `doctor` and the metrics agree on whether a standby can take over."""

import os
import sys

from geo.auto_failover import await_takeover
from geo.kinds import NAMESPACE, TOPICS, publish
from geo.links import Site
from geo.witness import (
    CONVERT_VARIABLE,
    Witness,
    await_eligible,
    protect_without_copies,
    regions_with_witness,
    serves,
    standby_state,
)
from region import until


def check(primary: Site, standby: Site) -> tuple[int, str]:
    return primary.cli("geo", "check", "--namespace", NAMESPACE, "--to", standby.name)


def metric(site: Site, name: str) -> float:
    page = site.node.ask("GET", "/metrics?nodeOnly=true&standbys=true")[1]
    (line,) = (line for line in page.splitlines() if line.startswith(name + "{"))
    return float(line.rsplit(" ", 1)[1])


def expect_ready(primary: Site, standby: Site) -> None:
    confirmed = f"{standby.name} may be elected, as a rehearsal has confirmed"
    until(confirmed, lambda: confirmed in primary.cli("geo", "status")[1], 60)
    code, said = check(primary, standby)
    assert code == 0 and confirmed in said, (code, said)
    assert metric(primary, "meridian_failover_eligible_standbys") == 1
    assert "may be elected" not in primary.cli("doctor")[1]


def expect_not_ready(primary: Site, standby: Site, reason: str) -> None:
    until(f"status reports: {reason}", lambda: reason in primary.cli("geo", "status")[1], 60)
    code, said = check(primary, standby)
    assert code == 1 and f"{standby.name} may not be elected" in said and reason in said, (code, said)
    assert metric(primary, "meridian_failover_eligible_standbys") == 0
    assert metric(primary, "meridian_standby_ready") == 0
    assert f"{NAMESPACE} has no standby that may be elected" in primary.cli("doctor")[1]


def lost_witness(east: Site, west: Site, witness: Witness) -> None:
    """The primary keeps its lease by the standby's vote, and only a rehearsal shows that no election would succeed."""
    witness.kill()
    expect_not_ready(east, west, "voter witness does not respond")
    assert standby_state(east, west) == "eligible"
    assert [metric(site, "meridian_failover_rehearsal_failed") for site in (east, west)] == [1, 1]
    assert "has failed its rehearsal" in west.cli("doctor")[1]
    east.must("geo", "pause-failover", "--namespace", NAMESPACE)
    said = east.cli("geo", "resume-failover", "--namespace", NAMESPACE)[1]
    assert "no standby may be elected yet" in said and "voter witness does not respond" in said, said
    witness.start()
    expect_ready(east, west)


def rebuilt_replica(east: Site, west: Site) -> None:
    """A former primary that is no exact copy does not get its own messages back."""
    east.http("PUT", f"{TOPICS}/jobs/subscription/app")
    publish(east, "jobs", ["one", "two"])
    until("west is the primary", lambda: east.cli("geo", "switchover", "--namespace", NAMESPACE, "--to", "west")[0] == 0)
    west.must("geo", "pause-failover", "--namespace", NAMESPACE)
    rebuild = ("admin", "topics", "delete", f"{NAMESPACE}/jobs", "--force", "--rebuild")
    until("east has deleted its replica", lambda: east.cli(*rebuild)[0] == 0)
    said = west.cli("geo", "resume-failover", "--namespace", NAMESPACE)[1]
    assert "no standby may be elected yet" in said, said
    expect_not_ready(west, east, f"lacks data of persistent://{NAMESPACE}/jobs")

    west.kill()
    until("east says why it waits", lambda: "does not take over: it has diverged" in east.node.logged())
    assert not serves(east)
    west.start()
    until("west serves again", lambda: serves(west), 60)
    west.http("POST", f"{TOPICS}/jobs/subscription/app/skip_all")
    await_eligible(west, east)
    expect_ready(west, east)
    west.kill()
    await_takeover(west, east, False)


def commands_say_what_they_disarm(east: Site, west: Site) -> None:
    west.start()
    await_eligible(east, west)
    east.must("geo", "pause-failover", "--namespace", NAMESPACE)
    assert "too few voters to resume" in east.cli("geo", "remove-witness")[1]
    assert "has ended" in east.cli("geo", "unprotect", "--namespace", NAMESPACE)[1]


def main(folder: str) -> None:
    os.environ[CONVERT_VARIABLE] = "0"
    _, east, west, witness = regions_with_witness(folder)
    try:
        protect_without_copies(east, "--auto-failover", "3s")
        expect_ready(east, west)
        lost_witness(east, west, witness)
        rebuilt_replica(east, west)
        commands_say_what_they_disarm(east, west)
    finally:
        for voter in (east, west, witness):
            voter.kill()


if __name__ == "__main__":
    main(sys.argv[1])
