"""A limit is a setting, and the metric, the log and `doctor` warn before it refuses an object."""

import os
import sys
from typing import Any

from pika.exceptions import AMQPError
from region import run, until
from services.fixtures import Server, amqp_channel, run_checks


def used_percent(server: Server, limit: str) -> int:
    page = server.http("GET", "/metrics?nodeOnly=true")
    lines = (line for line in page.splitlines() if line.startswith("meridian_limit_used_percent"))
    return next((int(line.split()[-1]) for line in lines if f'limit="{limit}"' in line), -1)


def doctor(server: Server) -> str:
    _, out, err = run("doctor", "--running", "--admin-url", f"http://127.0.0.1:{server.ports['http']}")
    return str(out + err)


def declare(channel: Any, numbers: range) -> None:
    for number in numbers:
        channel.queue_declare(f"q{number}", durable=True)


def queues(server: Server) -> None:
    channel = amqp_channel(server)
    declare(channel, range(8))
    until("the metric shows the use", lambda: used_percent(server, "amqp_queues") == 80)
    assert "80% of the limit amqp_queues" in doctor(server)
    until("the log names the holder", lambda: "virtual host public/default has 8 of 10 queues" in server.logged())
    declare(channel, range(8, 10))
    try:
        declare(channel, range(10, 11))
    except AMQPError as error:
        assert "[limits] amqp_queues" in repr(error), error
    else:
        raise AssertionError("the limit was exceeded")
    amqp_channel(server).queue_delete("q0")
    until("the use falls", lambda: used_percent(server, "amqp_queues") == 90)


def resource_groups(server: Server) -> None:
    server.http("PUT", "/admin/v2/resourcegroups/first", {})
    response = server.ask("PUT", "/admin/v2/resourcegroups/second", {})
    assert "[limits] resource_groups" in str(response), response
    until("the metric shows the use", lambda: used_percent(server, "resource_groups") == 100, 60)
    assert "100% of the limit resource_groups: new ones are refused" in doctor(server)


def subscriptions(server: Server) -> None:
    path = "/admin/v2/persistent/public/default/orders/subscription"
    for number in range(5):
        server.http("PUT", f"{path}/s{number}")
    response = server.ask("PUT", f"{path}/s5")
    assert "[limits] topic_subscriptions" in str(response), response
    until("the metric shows the use", lambda: used_percent(server, "topic_subscriptions") == 100, 60)


if __name__ == "__main__":
    os.environ |= {"MERIDIAN_LIMITS__AMQP_QUEUES": "10", "MERIDIAN_LIMITS__RESOURCE_GROUPS": "1"}
    os.environ["MERIDIAN_LIMITS__TOPIC_SUBSCRIPTIONS"] = "5"
    node = Server(sys.argv[1])
    run_checks([queues, resource_groups, subscriptions], [node], node)
