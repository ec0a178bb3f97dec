"""Two regions and a witness: a standby takes over after a cut, a kill and a freeze, and after nothing else."""

import sys
import time
from contextlib import closing

from geo.connected import ConnectedClients
from geo.kinds import NAMESPACE, TIMEOUT, kafka, publish, read_all
from geo.links import Network, Site
from geo.witness import PROBE, Witness, add_witness, await_eligible, protect, record, serves, standby_state
from kafka.kafka_clients import poll
from region import until


def refuses(site, expected, *words):
    code, said = site.cli("geo", *words)
    assert code != 0 and expected in said, (code, said)


def set_up(network, east, witness, timeout):
    wanted = ("protect", "--namespace", NAMESPACE, "--primary", "east", "--standby", "west", "--auto-failover")
    refuses(east, "geo add-witness", *wanted, timeout)
    refuses(east, "has its own vote", "add-witness", "--url", f"http://127.0.0.1:{east.node.ports['http']}")
    refuses(east, "geo protect --auto-failover", "pause-failover", "--namespace", NAMESPACE)
    assert east.ask("GET", PROBE) == east.ask("GET", "/readyz/primary/no/such") and not serves(east)
    refuses(east, "--trust", "add-witness", "--url", witness.url, "--trust", "nonsense")
    add_witness(network, witness)
    refuses(east, "from 2 to 600 seconds", *wanted, "300ms")
    assert "pulsar=" not in witness.ready_line and witness.ask("PUT", "/admin/v2/tenants/acme", {})[0] == 503
    assert east.http("GET", "/admin/v2/clusters") == ["east", "west"]
    protect(east, "--auto-failover", timeout)
    assert "west may be elected" in east.must("geo", "status")
    refuses(east, "pause-failover", "remove-witness")


def await_takeover(old, new, is_old_running):
    """The old primary stops serving before the new one starts."""
    until(f"{new.name} takes over", lambda: serves(new))
    assert not is_old_running or not serves(old)
    election = record(new)["auto_failover"]["last_election"]
    assert (election["from"], election["votes"]) == (old.name, sorted([new.name, "witness"])), election


def produce(producer, text):
    errors = []
    producer.produce("events", text, on_delivery=lambda error, _record: errors.append(str(error)))
    assert (producer.flush(TIMEOUT), errors) == (0, ["None"]), errors


def fail_over_three_times(east, west, clients):
    kafka(east).create("events")
    producer = kafka(east).producer()
    produce(producer, "before")
    with clients.publishing(), kafka(east).consumer("follower") as follower:
        follower.subscribe(["events"])
        follower.commit(poll(follower), asynchronous=False)
        east.is_cut = True
        await_takeover(east, west, True)
        # These know only the former primary, which still responds to them.
        produce(producer, "after")
        until("the consumer follows", lambda: poll(follower).value() == b"after")
        publish(east, "redirected", ["after"])
        assert read_all(west, "redirected") == ["after"] and kafka(west).read("events")[-1].value() == b"after"
    east.is_cut = False
    await_eligible(west, east)
    clients.check(west, "cut", may_repeat=True)
    with clients.publishing():
        west.kill()
        await_takeover(west, east, False)
    west.start()
    await_eligible(east, west)
    clients.check(east, "kill", may_repeat=True)
    with clients.publishing():
        for node in east.nodes:
            node.freeze()
        await_takeover(east, west, False)
        for node in east.nodes:
            node.thaw()
    await_eligible(west, east)
    clients.check(west, "freeze", may_repeat=True)


def keeps_serving(primary, seconds):
    """No condition shows that a failover will not happen, so this watches for longer than the time-out."""
    term, until_time = record(primary)["term"], time.monotonic() + seconds
    with closing(primary.node.client()) as client:
        producer = client.create_producer(f"persistent://{NAMESPACE}/steady")
        while time.monotonic() < until_time:
            producer.send(b"on")
            assert serves(primary)
            time.sleep(0.05)
    assert record(primary)["term"] == term


def sync_goes_on_without_a_standby(primary, standby):
    # The topic has no subscription, so only retention keeps its messages.
    primary.must("admin", "namespaces", "set-retention", NAMESPACE, "--time", "-1", "--size", "-1")
    primary.must("admin", "namespaces", "set-geo-durability", NAMESPACE, "--mode", "sync", "--regions", "1")
    publish(primary, "ledger", ["both"])
    standby.kill()
    publish(primary, "ledger", ["alone"])
    assert standby_state(primary, standby) == "barred"
    primary.kill()
    standby.start()
    until(
        "the standby says why it waits",
        lambda: "does not take over: it has fallen behind" in "".join(n.logged() for n in standby.nodes),
    )
    assert not serves(standby) and "these states may be out of date" in standby.cli("geo", "status")[1]
    primary.start()
    await_eligible(primary, standby)
    publish(primary, "ledger", ["last"])
    primary.kill()
    await_takeover(primary, standby, False)
    publish(standby, "ledger", ["next"])
    assert (got := read_all(standby, "ledger")) == ["both", "alone", "last", "next"], got


def main(folder, seconds=2):
    network, witness = Network(), Witness(folder)
    east, west = (network.join(Site(folder, name, number)) for number, name in enumerate(("east", "west"), 1))
    set_up(network, east, witness, f"{seconds}s")
    url = "pulsar://" + ",".join(f"127.0.0.1:{site.node.ports['pulsar']}" for site in (east, west))
    with closing(ConnectedClients(folder, url, ["python"])) as clients:
        fail_over_three_times(east, west, clients)
        with clients.publishing():
            west.must("geo", "switchover", "--namespace", NAMESPACE, "--to", "east")
        clients.check(east, "switchover")
    await_eligible(east, west)
    witness.kill()
    keeps_serving(east, 1.5 * seconds)
    witness.start()

    east.must("geo", "pause-failover", "--namespace", NAMESPACE)
    east.is_cut = True
    keeps_serving(east, 1.5 * seconds)
    assert not serves(west)
    east.is_cut = False
    east.must("geo", "resume-failover", "--namespace", NAMESPACE)
    await_eligible(east, west)

    sync_goes_on_without_a_standby(east, west)
    witness.kill()
    until("a primary without a majority stops", lambda: not serves(west))
    refuses(west, "does not serve 1 namespace", "status")
    code, said = west.cli("doctor")
    assert code != 0 and f"{NAMESPACE} is not served" in said, (code, said)
    refuses(west, "--force", "pause-failover", "--namespace", NAMESPACE)
    west.must("geo", "pause-failover", "--namespace", NAMESPACE, "--force")
    until("it serves without a lease", lambda: serves(west))
    west.kill()


if __name__ == "__main__":
    main(sys.argv[1])
