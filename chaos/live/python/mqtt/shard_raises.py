"""A raise of the MQTT shards loses no session to a failed standby, a failover or a backup."""

import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from backups import Operator
from mqtt.shards import NAMESPACE, ROUTE, check_sessions, create_sessions, publish, wait_for_shards
from region import until
from services.fixtures import Regions, Server, run_checks

FOLDER = Path(sys.argv[1])
NODES: list[Server] = []


def with_sessions(name):
    """Both regions have the sessions, with the messages `name` in their queues."""
    while NODES:
        NODES.pop().kill()
    (FOLDER / name).mkdir()
    regions = Regions(FOLDER / name)
    NODES.extend(regions.nodes)
    regions.geo("set-primary", "east")
    create_sessions(regions.east)
    publish(regions.east, name)

    def is_routed(node):
        status, stats = node.ask("GET", f"/admin/v2/persistent/{NAMESPACE}/mqtt/stats")
        return status == 200 and [own["msgBacklog"] for own in stats["subscriptions"].values()] == [0]

    until("all is routed and replicated", lambda: all(map(is_routed, regions.nodes)))
    return regions


def raise_during_loss(node, lost):
    """A region notices a dead peer only after some seconds, so the raise is accepted."""
    lost.kill()
    NODES.remove(lost)
    node.http("POST", f"{ROUTE}/shards", 4)


def back_up(node, repository):
    Operator([node], f"{FOLDER}/{repository}.backups", None).backup("--tenant", "public")
    return repository


def check_restore(repository, label):
    NODES.append(target := Server(FOLDER, repository))
    Operator([target], f"{FOLDER}/{repository}.backups", None).do("restore", "--existing", "replace")
    # The backup may be from before the raise.
    target.http("POST", f"{ROUTE}/shards", 4)
    wait_for_shards(target, 4)
    check_sessions(target, label)
    NODES.pop().kill()


def an_unreachable_standby_refuses_it():
    east, west = with_sessions("refused").nodes
    west.kill()
    east.kill()
    east.start()
    status, error = east.ask("POST", f"{ROUTE}/shards", 4)
    assert status == 503 and "region west is unreachable" in error["reason"], (status, error)
    assert east.http("GET", f"{ROUTE}/shards") == 1
    west.start()
    until("the raise is accepted", lambda: east.ask("POST", f"{ROUTE}/shards", 4)[0] == 204)
    wait_for_shards(east, 4)
    check_sessions(east, "refused")


def a_standby_that_is_behind_refuses_it():
    east = with_sessions("behind").east
    rate = {"dispatchThrottlingRateInMsg": 1, "ratePeriodInSecond": 60}
    east.http("POST", f"/admin/v2/namespaces/{NAMESPACE}/replicatorDispatchRate", rate)
    client = east.client()
    producer = client.create_producer("bulk")
    for _ in range(16):
        producer.send(bytes(1 << 20))
    client.close()
    status, error = east.ask("POST", f"{ROUTE}/shards", 4)
    assert status == 503 and "region west is behind" in error["reason"], (status, error)


def a_failed_standby_holds_it_until_it_is_removed():
    east, west = with_sessions("held").nodes
    raise_during_loss(east, west)
    until("the raise waits", lambda: "being divided" in str(east.ask("GET", f"{ROUTE}/sessions")))
    check_restore(back_up(east, "halfway"), "held")
    assert east.ask("GET", f"{ROUTE}/sessions")[0] == 503
    east.http("POST", f"/admin/v2/namespaces/{NAMESPACE}/replication", ["east"])
    wait_for_shards(east, 4)
    check_sessions(east, "held")


def a_failover_completes_it():
    east, west = (regions := with_sessions("moved")).nodes
    # West has the policy, and none of the copies.
    raise_during_loss(west, east)
    regions.geo("failover", "west")
    wait_for_shards(west, 4)
    check_sessions(west, "moved")


def backups_run_beside_it():
    east = with_sessions("saved").east
    with ThreadPoolExecutor(2) as pool:
        backups = [pool.submit(back_up, east, f"beside-{number}") for number in range(6)]
        backups[0].result()
        east.http("POST", f"{ROUTE}/shards", 4)
    for backup in backups[1:]:
        check_restore(backup.result(), "saved")


if __name__ == "__main__":
    checks = [an_unreachable_standby_refuses_it, a_standby_that_is_behind_refuses_it]
    checks += [a_failed_standby_holds_it_until_it_is_removed, a_failover_completes_it, backups_run_beside_it]
    run_checks(checks, NODES)
