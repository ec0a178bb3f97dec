"""`meridian migrate` from a real RabbitMQ, while it or either server is interrupted."""

from migrate.fixture import MESSAGES
from migrate.rabbitmq_fixture import MOVE, QUORUM, STREAM, Host, cluster, numbers, rabbit
from region import until
from services.fixtures import run_checks

BATCH = 500


def following_and_interrupts_repeat_nothing():
    host = Host("following")
    host.fill("empty", [], STREAM)
    host.migration.start(MOVE)
    host.migration.reaches("following")
    assert "another migration" in host.migration.run("--yes", code=75)
    cluster.http("POST", "/admin/v2/namespaces/public/following/deduplication", True)
    with host.migration.frozen():
        host.fill("late", numbers(2 * MESSAGES))
        host.fill("stream", numbers(MESSAGES), STREAM)
    until("the move starts", lambda: host.left("late") < 2 * MESSAGES, 60)
    moved = host.migration.interrupt()["messages"]
    assert moved + host.migration.once(MOVE)["messages"] == 3 * MESSAGES
    assert host.bodies("late") == numbers(2 * MESSAGES)
    host.target().basic_publish("", "stream", b"own")
    assert host.migration.once(MOVE)["messages"] == 0
    assert host.bodies("stream", **{"x-stream-offset": "first"}) == [*numbers(MESSAGES), b"own"]


def kills_lose_nothing():
    host, count = Host("kills"), 2 * MESSAGES
    queues = {"classic": None, "quorum": QUORUM, "auto": None, "stream": STREAM}

    def is_storing(queue, before):
        status, stats = cluster.nodes[0].ask("GET", f"/admin/v2/persistent/public/kills/{queue}/internalStats")
        return host.migration.is_running() and status == 200 and stats["numberOfEntries"] > before

    victims = [("command", "quorum"), ("command", "stream"), ("target", "classic"), ("source", "quorum")]
    for index, (victim, watched) in enumerate(victims):
        for queue, arguments in queues.items():
            host.fill(queue, numbers(count, index * count), arguments, auto_delete=queue == "auto")
        until("RabbitMQ reports the delivery limit", host.has_statistics)
        before = host.target().queue_declare(watched, passive=True).method.message_count if index else 0
        host.migration.start(MOVE)
        until("the move is under way", lambda: is_storing(watched, before + 20), 90)  # noqa: B023
        if victim == "command":
            host.migration.process.kill()
            host.migration.process.wait()
            host.migration.start(MOVE)
        else:
            with host.migration.frozen():
                assert host.left(watched) > 0, "the kill comes too late"
                server = rabbit if victim == "source" else cluster.owner(f"persistent://public/kills/{watched}")
                server.kill()
            server.start()
            host.source = rabbit.channel(host.name)
        host.migration.reaches("following")
        host.migration.interrupt()
    assert host.migration.once(MOVE)["state"] == "finished"
    expected = numbers(len(victims) * count)
    for queue in ("classic", "quorum", "auto"):
        bodies = host.bodies(queue)
        print(f"{queue}: {len(bodies) - len(expected)} duplicates of {len(expected)}")
        assert list(dict.fromkeys(bodies)) == expected and host.left(queue) == 0, queue
        # RabbitMQ may forget any acknowledgement when it is killed.
        earlier = [body for body in bodies if int(body) < 3 * count]
        assert len(earlier) <= 3 * (count + BATCH), queue
    copy = host.received("stream", **{"x-stream-offset": "first"})
    assert [(one[2]["headers"]["x-stream-offset"], one[3]) for one in copy] == list(enumerate(expected))


run_checks([following_and_interrupts_repeat_nothing, kills_lose_nothing], [*cluster.nodes, rabbit])
