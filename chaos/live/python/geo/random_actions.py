"""Seeded faults and operator commands in two regions and a witness, with `--max-loss 0`, over links with delay and loss.

Java, Go and Python clients, a Kafka Streams job, a function and a mirror stay connected throughout. After each action, every
message with a receipt has arrived, and no result is doubled or missing. Every armed failover must happen within `FAILOVER_MAX_S`.
"""

import argparse
import itertools
import os
import random
import time
from collections import Counter
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path

from geo.applications import CountingFunction, Mirror, StreamsJob
from geo.connected import ConnectedClients
from geo.emptied_region import EMPTIED, start_on_empty_disks
from geo.kinds import NAMESPACE, TOPICS, publish, read_all
from geo.links import Network, Site
from geo.witness import add_witness, await_eligible, protect, regions_with_witness, serves
from region import until

ROUND_TRIP_S = 0.02
LOSS = 0.005
FAILOVER_MAX_S = 10
PATIENCE_S = 90
SCOPE = ("--namespace", NAMESPACE)
PROTECTION = ("--auto-failover", "4s", "--max-loss", "0")
# The topics of each application, and of a client.
REBUILT_TOPICS = ("numbers-java", "input-partition-0", "counts-partition-1", "count-out", "items.public.items")


class Regions:
    """The actions. Each ends with all three voters running."""

    def __init__(self, folder: Path, stack: ExitStack) -> None:
        self.folder, self.stack, self.network = folder, stack, Network(ROUND_TRIP_S / 2, LOSS)
        _, self.primary, self.standby, self.witness = regions_with_witness(str(folder), 1, self.network)
        for voter in (self.primary, self.standby, self.witness):
            stack.callback(voter.kill)
        for site in (self.primary, self.standby):
            site.add_worker("--allow-net=public=127.0.0.1:*", f"--tables={folder.resolve() / 'tables'}")
        self.primary.must("admin", "namespaces", "set-retention", NAMESPACE, "--time", "-1", "--size", "-1")
        protect(self.primary, *PROTECTION)
        self.failovers_s: list[float] = []
        self.changes = 0
        self.region_numbers = itertools.count(10)
        self.rebuilt_topics = itertools.cycle(REBUILT_TOPICS)

    def await_ready(self) -> None:
        """The verdict says that the standby can take over."""
        await_eligible(self.primary, self.standby)
        until("the check passes", lambda: self.primary.cli("geo", "check", *SCOPE, "--to", self.standby.name)[0] == 0, PATIENCE_S)

    def fail_over(self, fail: Callable[[], None]) -> Site:
        """Returns the former primary."""
        failed_at = time.monotonic()
        fail()
        until(f"{self.standby.name} takes over", lambda: serves(self.standby), PATIENCE_S)
        self.failovers_s.append(time.monotonic() - failed_at)
        assert self.failovers_s[-1] <= FAILOVER_MAX_S, f"the failover took {self.failovers_s[-1]:.1f} s"
        self.primary, self.standby = self.standby, self.primary
        return self.standby

    def switch_over(self) -> None:
        move = ("geo", "switchover", *SCOPE, "--to", self.standby.name, "--pause", "9s")
        until("the switchover succeeds", lambda: self.primary.cli(*move)[0] == 0, PATIENCE_S)
        self.primary, self.standby = self.standby, self.primary

    def kill_primary(self) -> None:
        self.fail_over(self.primary.kill).start()

    def cut_primary(self) -> None:
        former = self.fail_over(lambda: setattr(self.primary, "is_cut", True))
        assert not serves(former)
        former.is_cut = False

    def freeze_primary(self) -> None:
        self.fail_over(self.primary.node.freeze).node.thaw()

    def restart_standby(self) -> None:
        self.standby.kill()
        self.standby.start()

    def cut_standby(self) -> None:
        """The primary goes on without it."""
        self.standby.is_cut = True
        publish(self.primary, "alone", ["confirmed"])
        self.standby.is_cut = False

    def wipe_primary(self) -> None:
        self.fail_over(self.primary.kill)
        self.rejoin_empty()

    def wipe_standby(self) -> None:
        self.standby.kill()
        self.rejoin_empty()

    def rejoin_empty(self) -> None:
        start_on_empty_disks(self.standby)
        self.network.divert(self.standby, self.primary, "PUT")
        self.standby.must("geo", "add-witness", "--url", self.witness.url)
        until("the standby has copied everything", lambda: self.standby.http("GET", EMPTIED) == [], PATIENCE_S)
        # This restarts the witness, so the primary's lease needs the standby's vote.
        await_eligible(self.primary, self.standby)
        add_witness(self.network, self.witness)

    def rebuild_replica(self) -> None:
        # A former primary holds the messages that it never confirmed, and a replica that has some is not deleted.
        self.primary.must("geo", "late", "drop", *SCOPE)
        self.primary.must("geo", "pause-failover", *SCOPE)
        self.standby.must("admin", "topics", "delete", f"{NAMESPACE}/{next(self.rebuilt_topics)}", "--force", "--rebuild")
        self.primary.must("geo", "resume-failover", *SCOPE)

    def add_and_remove_region(self) -> None:
        number = next(self.region_numbers)
        added = Site(str(self.folder), f"added-{number}", number)
        self.stack.callback(added.kill)
        self.network.join(added)
        add_witness(self.network, self.witness)
        protect(self.primary, *PROTECTION, standbys=f"{self.standby.name},{added.name}")
        await_eligible(self.primary, added)
        self.primary.must("geo", "remove-region", added.name)
        self.network.sites.remove(added)
        added.kill()

    def restart_witness(self) -> None:
        self.witness.kill()
        self.witness.start()

    def unload_topics(self) -> None:
        self.primary.must("admin", "namespaces", "unload", NAMESPACE)

    def change_policy(self) -> None:
        self.changes += 1
        path = f"/admin/v2/namespaces/{NAMESPACE}/maxConsumersPerTopic"
        self.primary.http("POST", path, 1000 + self.changes)
        until("the standby has the policy", lambda: self.standby.http("GET", path) == 1000 + self.changes, PATIENCE_S)

    def recreate_topic(self) -> None:
        self.changes += 1
        until("the topic is deleted", lambda: self.primary.ask("DELETE", f"{TOPICS}/scratch?force=true")[0] in (204, 404))
        publish(self.primary, "scratch", [str(self.changes)])
        assert read_all(self.primary, "scratch") == [str(self.changes)]


WEIGHTS = {
    Regions.switch_over: 5,
    Regions.kill_primary: 3,
    Regions.cut_primary: 2,
    Regions.freeze_primary: 1,
    Regions.restart_standby: 2,
    Regions.cut_standby: 1,
    Regions.wipe_primary: 1,
    Regions.wipe_standby: 1,
    Regions.rebuild_replica: 1,
    Regions.add_and_remove_region: 1,
    Regions.restart_witness: 1,
    Regions.unload_topics: 1,
    Regions.change_policy: 2,
    Regions.recreate_topic: 2,
}
# After these, acknowledgements may be lost, so that a Shared consumer gets messages again.
MAY_REPEAT = (Regions.kill_primary, Regions.cut_primary, Regions.freeze_primary, Regions.wipe_primary, Regions.unload_topics)


def run(folder: Path, actions: list[Callable[[Regions], None]], stack: ExitStack) -> str:
    regions = Regions(folder, stack)
    sites = [regions.primary, regions.standby]
    url = "pulsar://" + ",".join(f"127.0.0.1:{site.node.ports['pulsar']}" for site in sites)
    clients = ConnectedClients(str(folder), url, ("python", "java", "go"))
    stack.callback(clients.close)
    job = StreamsJob(sites, stack)
    applications = (job, CountingFunction(regions.primary), Mirror(folder, sites, stack))

    started = time.monotonic()
    for number, action in enumerate(actions, 1):
        regions.await_ready()
        with clients.publishing():
            for application in applications:
                application.feed(regions.primary)
            action(regions)
        for application in applications:
            application.verify(regions.primary)
        event = f"{time.monotonic() - started:.0f} s, {number}: {action.__name__}, primary {regions.primary.name}"
        clients.check(regions.primary, event, may_repeat=action in MAY_REPEAT)

    counted = job.finish()
    regions.await_ready()
    regions.primary.must("geo", "verify", *SCOPE)
    kinds = dict(Counter(action.__name__ for action in actions))
    slowest_s = max(regions.failovers_s, default=0)
    failovers = f"{len(regions.failovers_s)} failovers within {slowest_s:.1f} s"
    return f"{len(actions)} actions {kinds}; {failovers}; {counted} records counted once"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("directory", type=Path)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--actions", type=int, default=20)
    parser.add_argument("--replay", nargs="+", metavar="ACTION", help="run these actions instead of random ones")
    options = parser.parse_args()
    if options.replay:
        actions = [getattr(Regions, name) for name in options.replay]
    else:
        actions = random.Random(options.seed).choices(list(WEIGHTS), list(WEIGHTS.values()), k=options.actions)
    with ExitStack() as stack:
        print("passed:", run(options.directory, actions, stack), flush=True)
    # The clients' threads would delay a normal exit.
    os._exit(0)


if __name__ == "__main__":
    main()
