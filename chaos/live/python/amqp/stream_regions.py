"""A consumer resumes a trimmed stream in another region: it gets the next message or an error, and skips none."""

import os
import sys

from pika.exceptions import ChannelClosedByBroker
from region import run, until
from services.fixtures import TIMEOUT, Regions, Server, run_checks
from services.primary_region import is_replicated
from services.streams import STREAM, Reader, channel_of, fill, numbered

REPLICATION = "/admin/v2/namespaces/public/default/replication"
NODES: list[Server] = []


def unreplicated(name):
    while NODES:
        NODES.pop().kill()
    os.makedirs(folder := f"{sys.argv[1]}/{name}")
    regions = Regions(folder)
    NODES.extend(regions.nodes)
    regions.east.http("POST", REPLICATION, ["east"])
    return regions


def trimmed_in_east(name, is_from_pulsar=False):
    """Only east has the stream `log`, with the offsets 5 to 7."""
    regions = unreplicated(name)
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


def add_without_port(regions, add):
    west = regions.west
    west.kill()
    port = west.protocol_ports.pop("amqp")
    del west.ports["amqp"]
    west.start()
    add(regions)
    west.kill()
    west.protocol_ports["amqp"] = port
    west.start()


def a_standby_that_opens_its_port_late():
    for add in (replicate, protect):
        regions = trimmed_in_east(f"late-{add.__name__}", is_from_pulsar=True)
        add_without_port(regions, add)
        if add is replicate:
            regions.geo("set-primary", "east")
        resume_in_west(regions)


def declared_after_replication(name, first):
    """West has received three messages from the offset `first` on, before the namespace used AMQP."""
    regions = unreplicated(name)
    topic, client = "/admin/v2/persistent/public/default/log", regions.east.client()
    producer = client.create_producer("log")
    regions.east.http("PUT", f"{topic}/subscription/amqp")
    for number, body in numbered(range(first + 3)):
        if number == first > 0:
            regions.east.http("DELETE", f"{topic}/truncate")
        producer.send(body)
    client.close()
    regions.west.http(
        "POST", "/admin/v2/namespaces/public/default/retention", {"retentionTimeInMinutes": -1, "retentionSizeInMB": -1}
    )
    add_without_port(regions, replicate)
    regions.geo("set-primary", "east")
    channel = channel_of(regions.east)
    channel.queue_declare("log", durable=True, arguments=STREAM)
    assert Reader(channel, "log", first + 1).take(1) == numbered([first + 1])
    return regions, channel


def a_stream_on_a_topic_that_was_replicated_before():
    for first, move in ((5, "failover"), (5, "switchover"), (0, "switchover")):
        regions, channel = declared_after_replication(f"before-{first}-{move}", first)
        if move == "failover":
            fill(channel, "log", [first + 3])
        until("west has everything", lambda east=regions.east: is_replicated(east))
        if move == "failover":
            NODES.remove(regions.east)
            regions.east.kill()
            regions.geo(move, "west")
            regions.west.kill()
            regions.west.start()
        else:
            regions.geo(move, "west")
            fill(channel_of(regions.west), "log", [first + 3])
        channel = channel_of(regions.west)
        assert [int(body) for _, body in Reader(channel, "log", "first").take(4)] == list(range(first, first + 4))
        assert Reader(channel, "log", first + 3).take(1) == numbered([first + 3])
        channel.basic_qos(prefetch_count=1)
        try:
            _, _, body = next(channel.consume("log", arguments={"x-stream-offset": first + 1}, inactivity_timeout=TIMEOUT))
        except ChannelClosedByBroker as error:
            assert first > 0 and error.reply_code == 403 and "could skip" in error.reply_text, error
        else:
            assert int(body) == first + 1, body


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
    CHECKS = [an_unprotected_replica, a_standby_that_opens_its_port_late, a_stream_on_a_topic_that_was_replicated_before]
    run_checks([*CHECKS, an_empty_stream, no_primary_region], NODES)
