"""Functions and their state follow a switchover and a failover, reach a region that is added later, and are restored."""

from typing import Any

from counting import Stream
from fixture import FOLDER, Functions, eventually, module, run_checks
from region import Region, joined, run

COMMANDS, COUNT = module("commands"), module("count")
NAMESPACE = "/admin/v2/namespaces/acme/orders"


def cli(f: Functions, *words: str) -> Any:
    return run(*words, "--admin-url", f"http://127.0.0.1:{f.node.ports['http']}")


def succeed(f: Functions, *words: str) -> None:
    result = cli(f, *words)
    assert result[0] == 0, (words, result)


def system_topics(f: Functions) -> list[str]:
    return [topic.rsplit("/", 1)[1] for topic in f.admin("GET", "?includeSystemTopic=true") if "_functions" in topic]


def free_ledgers(f: Functions, topic: str) -> None:
    f.admin("PUT", f"{topic}/compaction")
    eventually(lambda: f.admin("GET", f"{topic}/compaction")["status"], "SUCCESS")
    f.admin("PUT", f"{topic}/unload")
    eventually(lambda: f.admin("GET", f"{topic}/internalStats")["numberOfEntries"], 0)


def added_region(east: Functions, west: Functions) -> None:
    east.node.http("PUT", "/admin/v2/namespaces/acme/late", {"replication_clusters": ["east"]})
    east, west = Functions(east.node, "acme/late"), Functions(west.node, "acme/late")
    east.create("f", COMMANDS, parallelism=2, processingGuarantees="EFFECTIVELY_ONCE")
    assert east.call("POST", "f/trigger", data="count n") == 1
    east.call("POST", "f/stop")
    for topic in system_topics(east):
        free_ledgers(east, topic)
    east.call("POST", "f/start")
    east.node.http("POST", "/admin/v2/namespaces/acme/late/replication", ["east", "west"])
    eventually(lambda: west.state("f", "n"), 1)
    eventually(lambda: west.ask("GET", "f/download")[0], 200)
    west.reports("f", "it runs in region east")
    east.client.close()
    west.client.close()


def switchover(east: Functions, west: Functions) -> None:
    east.admin("PUT", "count-in/partitions", 2)
    east.create("count", COUNT, processingGuarantees="EFFECTIVELY_ONCE", parallelism=2)
    assert west.submit("other", COUNT)[0] == 409
    stream = Stream(east, "count")
    for source, target in ((east, west), (west, east)):
        stream.await_progress(source)
        succeed(source, "geo", "switchover", "--namespace", "acme/orders", "--to", target.node.name, "--pause", "9s")
        target.running("count")
    stream.await_progress(east)
    stream.check(east)
    east.call("DELETE", "count")
    eventually(lambda: (west.admin("GET", "count-in/subscriptions"), len(system_topics(west))), ([], 2))
    eventually(lambda: cli(east, "geo", "status"), lambda result: result[0] == 0)


def failover_and_failback(east: Functions, west: Functions) -> None:
    east.create("f", COMMANDS, processingGuarantees="EFFECTIVELY_ONCE")
    east.send("f-in", ["put region east;count n"] * 10)
    eventually(lambda: west.state("f", "n"), 10)
    eventually(lambda: (west.backlog("f"), west.ask("GET", "f/download")[0]), (0, 200))
    east.node.kill()
    succeed(west, "geo", "failover", "--namespace", "acme/orders", "--to", "west")
    west.running("f")
    assert west.call("POST", "f/trigger", data="put region west;count n") == 11
    east.node.start()
    east.reports("f", "it runs in region west")
    succeed(west, "geo", "failback", "--namespace", "acme/orders", "--to", "east", "--pause", "9s")
    east.running("f")
    assert [east.call("POST", "f/trigger", data=command) for command in ("count n", "get region")] == [12, "west"]


def backup(east: Functions, _: Functions) -> None:
    source = Functions(east.node)
    source.create("saved", COMMANDS, processingGuarantees="EFFECTIVELY_ONCE")
    source.send("saved-in", ["count n", "fail", "count n"])
    source.reports("saved", "wait behind one that fails")
    target = Functions(Region(FOLDER, "north", "--worker"))
    for f, words in ((source, ["backup", "--to"]), (target, ["restore", "--only", "public/default", "--from"])):
        succeed(f, *words, f"{FOLDER}/backups", "--service-url", f"pulsar://127.0.0.1:{f.node.ports['pulsar']}")
    target.update("saved", userConfig={"fixed": True})
    target.running("saved")
    assert target.call("POST", "saved/trigger", data="count n") == 3
    source.client.close()
    target.client.close()
    target.node.stop()


if __name__ == "__main__":
    both = [Functions(region, "acme/orders") for region in joined(FOLDER, "--worker").values()]
    both[0].node.http("POST", f"{NAMESPACE}/deduplication", True)
    both[0].node.http("POST", f"{NAMESPACE}/retention", {"retentionTimeInMinutes": -1, "retentionSizeInMB": -1})
    succeed(both[0], "geo", "set-primary", "--namespace", "acme/orders", "--to", "east")
    run_checks([added_region, switchover, failover_and_failback, backup], *both)
    for functions in both:
        functions.client.close()
        functions.node.stop()
