"""`meridian migrate` from a real RabbitMQ to three nodes with authentication. Each check has its own virtual host."""

import json
import shutil
import sys
from datetime import UTC, datetime
from decimal import Decimal
from urllib.parse import quote

from certificates import SERVER, Authority
from migrate.fixture import FOLDER, MESSAGES, Migration
from migrate.rabbitmq_server import PASSWORD, PATH, USER, RabbitMQ
from pika import BasicProperties
from region import until
from security.acl_fixtures import token_of
from services.fixtures import ThreeNodes, amqp_channel, run_checks
from tokens import Keys

MOVE = "--move-messages"
QUORUM, STREAM = {"x-queue-type": "quorum", "x-delivery-limit": -1}, {"x-queue-type": "stream"}
BATCH = 500


class Host:
    """A virtual host in the source, and its namespace in the target."""

    def __init__(self, name):
        rabbit.http("PUT", "vhosts", name)
        self.name, self.source, self.path = name, rabbit.channel(name), f"/admin/v2/meridian/amqp/public/{name}"
        self.url = f"amqp://{USER}:{quote(PASSWORD, safe='')}@127.0.0.1:{rabbit.ports['amqp']}/{name}"
        self.migration = migration(self.url)

    def fill(self, queue, bodies, arguments=None, **flags):
        self.source.queue_declare(queue, durable=True, arguments=arguments, **flags)
        channel, persistent = self.source.connection.channel(), BasicProperties(delivery_mode=2)
        for body in bodies[:-1]:
            channel.basic_publish("", queue, body, persistent)
        channel.confirm_delivery()
        for body in bodies[-1:]:
            channel.basic_publish("", queue, body, persistent)

    def left(self, queue):
        return self.source.queue_declare(queue, passive=True).method.message_count

    def target(self):
        return amqp_channel(cluster.nodes[0], self.name, ("admin", f"token:{token}"))

    def received(self, queue, **arguments):
        return read(self.target(), queue, arguments)

    def bodies(self, queue, **arguments):
        return [message[-1] for message in self.received(queue, **arguments)]

    def has_statistics(self):
        return all("effective_policy_definition" in queue for queue in rabbit.http("GET", "queues", self.name))


def migration(url, admin=None):
    admin = admin or f"http://127.0.0.1:{rabbit.ports['http']}"
    return Migration(cluster.nodes, f"--from={url}", f"--from-admin={admin}", f"--auth-token=token:{token}")


def numbers(count, first=0):
    return [b"%d" % number for number in range(first, first + count)]


def read(channel, queue, arguments=None):
    count, messages = channel.queue_declare(queue, passive=True).method.message_count, []
    channel.basic_qos(prefetch_count=1000)
    deliveries = channel.consume(queue, arguments=arguments, inactivity_timeout=60)
    for _ in range(count):
        method, properties, body = next(deliveries)
        messages.append((method.exchange, method.routing_key, vars(properties), body))
        if len(messages) % 250 == 0 or len(messages) == count:
            channel.basic_ack(method.delivery_tag, multiple=True)
    channel.connection.close()
    return messages


def definitions_leave_the_source_unchanged():
    host = Host("definitions")
    host.fill("work", numbers(3), {"x-max-priority": 3})
    host.source.queue_declare("", exclusive=True)
    for kind in ("topic", "x-consistent-hash", "x-random"):
        host.source.exchange_declare(kind, kind, durable=True)
        host.source.queue_bind("work", kind, "1")
    host.source.exchange_bind("topic", "amq.fanout")
    for key in range(600):
        host.source.queue_bind("work", "amq.direct", str(key))
    rabbit.http("PUT", "policies", host.name, "short", pattern="^work", definition={"max-length": 9})
    plan = host.migration.run("--dry-run", MOVE)
    for text in ("1 queue with 3 messages", "REMOVED", "exchange 'x-random'", "from 'x-random'", "exclusive", "host '/'"):
        assert text in plan, (text, plan)
    assert "s3cret" not in plan
    assert "--yes" in host.migration.run(MOVE, code=2)
    assert "public/definitions" not in cluster.http("GET", "/admin/v2/namespaces/public")
    for _ in range(2):
        assert "Definitions copied" in host.migration.run("--yes")
    assert (host.left("work"), cluster.http("GET", host.path)["bindings"]) == (3, 603)
    assert cluster.http("GET", f"{host.path}/queues/work")["policy"] == "short"
    host.target().basic_publish("amq.fanout", "1", b"routed")
    assert host.bodies("work") == [b"routed"]
    host.target().queue_declare("differs", arguments={"x-max-length": 1})
    host.fill("differs", [])
    assert "queue 'differs'" in host.migration.run("--dry-run", code=1)


def messages_arrive_as_rabbitmq_delivers_them():
    host = Host("messages")
    names = ["a/b ü+%2F?#", "..", " padded ", "__change_events", "t-partition-0", "n" * 255]
    host.source.confirm_delivery()
    for name in ["control", *names]:
        host.fill(name, [])
        host.source.queue_bind(name, "amq.topic", "#")
    headers = {"CC": ["control"], "n": [1, None, {"b": b"\xff"}], "d": Decimal("1.5"), "t": datetime(2020, 1, 1, tzinfo=UTC)}
    everything = BasicProperties("a/b", "gzip", headers, 2, 3, b"\xff", "reply", "3600000", "id", 7, "type", USER, "app")
    many = BasicProperties(headers={f"h{index}": index for index in range(1100)})
    for key, body, properties in [("eu.ü", b"\0\xff", everything), ("", b"", None), ("k", b"x" * 300_000, many)]:
        host.source.basic_publish("amq.topic", key, body, properties)
    result = host.migration.once(MOVE, "--exclude=control")
    assert (result["state"], result["messages"], result["lag"]) == ("finished", 3 * len(names), 0), result
    expected = read(rabbit.channel(host.name), "control")
    assert len(expected) == 3 and host.bodies("control") == []
    for name in names:
        assert (host.received(name), host.left(name)) == (expected, 0), name


def messages_at_risk_stay_in_the_source():
    host = Host("risks")
    host.source.exchange_declare("random", "x-random")
    host.fill("consumed", [])
    consumer = rabbit.channel(host.name)
    consumer.basic_consume("consumed", print)
    host.fill("limited", numbers(20), QUORUM | {"x-delivery-limit": 0, "x-single-active-consumer": True})
    host.fill("full", numbers(5), {"x-max-length": 5})
    host.fill("heavy", numbers(5), {"x-max-length-bytes": 5})
    host.fill("large", [b"before", b"x" * (6 << 20), b"after"], auto_delete=True)
    host.fill("orphan", numbers(1), {"x-dead-letter-exchange": "random"})
    host.fill("expiring", numbers(1))
    host.fill("evicting", numbers(1))
    host.fill("fine", numbers(2), {"x-message-ttl": 600_000, "x-expires": 600_000})
    host.fill("binary", numbers(1))
    host.source.basic_publish("", "binary", b"", BasicProperties(headers={b"\xff": 1}))
    host.migration.run("--yes")
    for queue in ("full", "heavy"):
        host.target().basic_publish("", queue, b"own")
    topics = "/admin/v2/persistent/public/risks"
    cluster.http("POST", f"{topics}/expiring/messageTTL?messageTTL=5")
    cluster.http("POST", f"{topics}/evicting/backlogQuota", {"limitSize": 10_000, "policy": "consumer_backlog_eviction"})
    report = host.migration.run("--yes", "--once", MOVE, code=1).partition("stay in the source")[2]
    for queue, cause, left in [
        ("consumed", "has consumers", 0),
        ("limited", "--accept-delivery-limits", 20),
        ("full", "max-length", 1),
        ("heavy", "max-length-bytes", 5),
        ("large", "max_message_size", 2),
        ("orphan", "dead-letter exchange", 1),
        ("expiring", "messageTTL", 1),
        ("evicting", "backlog quota", 1),
        ("binary", "UTF-8", 1),
    ]:
        assert any(f"'{queue}'" in line and cause in line for line in report.splitlines()), (queue, report)
        assert host.left(queue) == left, queue
    moved = [host.bodies(queue) for queue in ("full", "heavy", "large", "fine")]
    assert moved == [[b"own", *numbers(4)], [b"own"], [b"before"], numbers(2)], moved
    host.migration.once(MOVE, "--queue=full|heavy|limited", "--accept-delivery-limits")
    assert [host.bodies(queue) for queue in ("full", "heavy", "limited")] == [[b"4"], numbers(5), numbers(20)]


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


def tls_and_bad_input():
    host = Host("odd name/ü")
    host.fill("q", numbers(2))
    (FOLDER / "password").write_text(f"{PASSWORD}\r\n")
    login = [f"--from-user={USER}", f"--from-password-file={FOLDER / 'password'}"]
    url = f"amqps://localhost:{rabbit.ports['amqps']}/{quote(host.name, safe='')}"
    secure = migration(url, f"https://localhost:{rabbit.ports['https']}")
    assert "public/odd=20name=2F=C3=BC" in secure.run(*login, f"--from-tls-trust-certs={authority.certificate}", "--dry-run")
    assert "--from-tls-trust-certs" in secure.run(*login, "--into=new/ns", code=69)
    result = secure.run(
        *login, "--into=new/ns", f"--from-tls-trust-certs={authority.certificate}", MOVE, "-y", "--once", "--json"
    )
    assert json.loads(result.splitlines()[-1])["messages"] == 2
    assert cluster.http("GET", "/admin/v2/meridian/amqp/new/ns")["queues"] == 1
    address, good = f"127.0.0.1:{rabbit.ports['amqp']}", host.url.removesuffix(host.name)
    for url, flags, code, text in [
        (f"amqp://{USER}:s3cret@{address}", [], 1, "ACCESS_REFUSED"),
        (f"amqp://{USER}:{PASSWORD}@{address}", [], 2, "percent-encode"),
        (f"amqp://{address}", [], 2, "one login"),
        (good + "missing", [], 1, "vhost missing"),
        (good.replace(str(rabbit.ports["amqp"]), str(rabbit.ports["amqps"])), [], 1, "the scheme and the port"),
        (good, ["--verify"], 2, "--verify"),
        (good, ["--queue=q"], 2, MOVE),
        (good, [MOVE, "--queue=none"], 2, "matches no queue"),
    ]:
        error = migration(url).run("--dry-run", *flags, code=code)
        assert text in error and "s3cret" not in error, error


if not shutil.which("rabbitmq-server", path=PATH):
    print("NOT RUN: needs RabbitMQ; run .ci/rabbitmq")
    sys.exit()
authority, keys = Authority(FOLDER), Keys(FOLDER, "secret")
certificate, key = authority.issue("rabbit", SERVER)
rabbit = RabbitMQ(FOLDER / "rabbitmq", {"cacertfile": authority.certificate, "certfile": certificate, "keyfile": key})
cluster, token = ThreeNodes(FOLDER, extra=keys.config(FOLDER / "auth.toml").read_text()), token_of(keys, "admin")
for node in cluster.nodes:
    node.token = token
CHECKS = [
    definitions_leave_the_source_unchanged,
    messages_arrive_as_rabbitmq_delivers_them,
    messages_at_risk_stay_in_the_source,
    following_and_interrupts_repeat_nothing,
    tls_and_bad_input,
    kills_lose_nothing,
]
run_checks(CHECKS, [*cluster.nodes, rabbit])
