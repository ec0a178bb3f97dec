"""A key gets a value that does not leave the primary region before it fails, and a newer one after the failover. The regions
then store the two in opposite orders, and must still agree on the newer one. The same holds for a deletion."""

import os
import sys

from compacted_topic import CompactedTopic
from region import joined, run, until


def geo(server, *words):
    code, out, error = run("geo", *words, "--namespace", "acme/orders", "--admin-url", f"http://127.0.0.1:{server.ports['http']}")
    assert code == 0, (words, out, error)


def write(topic, server, **values):
    client = server.client()
    topic.write(client, values.items())
    client.close()


def main(directory):
    east, west = joined(directory).values()
    topic = CompactedTopic("acme/orders/prices")

    def stores(server, count):
        status, stats = server.ask("GET", f"{topic.admin}/internalStats")
        return status == 200 and stats["numberOfEntries"] == count

    for server in (east, west):
        server.http("POST", "/admin/v2/namespaces/acme/orders/retention", {"retentionTimeInMinutes": -1, "retentionSizeInMB": -1})
    geo(east, "switchover", "--to", "east")
    write(topic, east, changed="first", deleted="first", untouched="first")
    until("west has the first values", lambda: stores(west, 3))
    west.stop()
    write(topic, east, changed="stranded", deleted="stranded")
    east.kill()
    west.start()
    geo(west, "failover", "--to", "west")
    write(topic, west, changed="newest", deleted="")
    topic.compact(west)
    east.start()
    until("both regions have every message", lambda: stores(west, 7) and stores(east, 7), 60)

    for server in (west, east):
        if server is east:
            geo(west, "failback", "--to", "east")
        topic.assert_lookups(server, topic.expected)
        topic.compact(server)
        client = server.client()
        topic.assert_compacted(client)
        client.close()
    east.stop()
    west.stop()


main(sys.argv[1])
os._exit(0)
