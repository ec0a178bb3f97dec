"""A consumer resumes a trimmed stream in another region: it gets the next message or an error, and skips none."""

import os
import sys

from pika.exceptions import ChannelClosedByBroker
from region import run, until
from services.fixtures import Regions, Server, run_checks
from services.primary_region import is_replicated
from services.streams import STREAM, Reader, channel_of, fill, numbered

REPLICATION = "/admin/v2/namespaces/public/default/replication"
NODES: list[Server] = []


def trimmed_in_east(name, is_from_pulsar=False):
    """Only east has the stream `log`, with the offsets 5 to 7."""
    while NODES:
        NODES.pop().kill()
    os.makedirs(folder := f"{sys.argv[1]}/{name}")
    regions = Regions(folder)
    NODES.extend(regions.nodes)
    regions.east.http("POST", REPLICATION, ["east"])
    channel = channel_of(regions.east)
    channel.queue_declare("log", durable=True, arguments=STREAM)
    fill(channel, "log", range(5))
    regions.east.http("DELETE", "/admin/v2/persistent/public/default/log/truncate")
    if is_from_pulsar:
        client = regions.east.client()
        producer = client.create_producer("log")
        for _, body in numbered([5, 6, 7]):
            producer.send(body)
        client.close()
    else:
        fill(channel, "log", [5, 6, 7])
    channel.connection.close()
    return regions


def await_copy(regions):
    def has_all():
        status, stats = regions.west.ask("GET", "/admin/v2/persistent/public/default/log/internalStats")
        return status == 200 and stats["numberOfEntries"] == 3

    until("west has the stream", has_all)


def resume_in_west(regions):
    until("west has everything", lambda: is_replicated(regions.east))
    regions.geo("switchover", "west")
    fill(channel := channel_of(regions.west), "log", [8])
    assert (got := Reader(channel, "log", "first").take(4)) == numbered([5, 6, 7, 8]), got
    assert Reader(channel, "log", 6).take(3) == numbered([6, 7, 8])


def replicate(regions):
    for node in regions.nodes:
        node.http("POST", REPLICATION, ["east", "west"])
    await_copy(regions)


def an_unprotected_replica():
    for is_from_pulsar in (False, True):
        replicate(regions := trimmed_in_east(f"unprotected-{is_from_pulsar}", is_from_pulsar))
        regions.geo("set-primary", "east")
        resume_in_west(regions)


def protect(regions):
    url = f"http://127.0.0.1:{regions.east.ports['http']}"
    said = run("geo", "protect", "--namespace", "public/default", "--primary", "east", "--standby", "west", "--admin-url", url)
    assert "no amqp port" in said[1] + said[2], said
    await_copy(regions)


def a_standby_that_opens_its_port_late():
    for add in (replicate, protect):
        regions = trimmed_in_east(f"late-{add.__name__}", is_from_pulsar=True)
        west = regions.west
        west.kill()
        port = west.protocol_ports.pop("amqp")
        del west.ports["amqp"]
        west.start()
        add(regions)
        west.kill()
        west.protocol_ports["amqp"] = port
        west.start()
        if add is replicate:
            regions.geo("set-primary", "east")
        resume_in_west(regions)


def an_empty_stream():
    regions = trimmed_in_east("empty")
    regions.east.http("DELETE", "/admin/v2/persistent/public/default/log/truncate")
    for node in regions.nodes:
        node.http("POST", REPLICATION, ["east", "west"])
    regions.geo("set-primary", "east")
    until("west has everything", lambda: is_replicated(regions.east))
    regions.geo("switchover", "west")
    fill(channel := channel_of(regions.west), "log", [8])
    assert (got := Reader(channel, "log", "first").take(1)) == numbered([8]), got


def no_primary_region():
    replicate(regions := trimmed_in_east("active"))
    channel = channel_of(regions.west)
    channel.queue_declare("log", durable=True, arguments=STREAM)
    try:
        Reader(channel_of(regions.west), "log", 6)
    except ChannelClosedByBroker as error:
        assert error.reply_code == 406 and "geo set-primary" in error.reply_text, error
    else:
        raise AssertionError("an offset is accepted")
    for start in ("first", 0, "1h"):
        assert Reader(channel, "log", start).take(3) == numbered([5, 6, 7])


if __name__ == "__main__":
    run_checks([an_unprotected_replica, a_standby_that_opens_its_port_late, an_empty_stream, no_primary_region], NODES)
