"""MQTT and AMQP in the admin API, the CLI and the console, through a node that does not host the service.

Screenshots go to FOLDER/screenshots.
"""

import json
import sys
from pathlib import Path

import pika
from browser import chromium, program
from playwright.sync_api import expect
from region import run, until
from services.fixtures import TIMEOUT, Mqtt, ThreeNodes, amqp_channel, amqp_take, run_checks
from tokens import Keys

FOLDER = sys.argv[1]
NAMESPACE = "acme/iot"
HOSTILE = "<img src=x onerror=alert(1)>/../50%25 +ü?#&"
PAGE = "<script>alert(1)</script>"


class Setup:
    def __init__(self):
        self.keys = Keys(FOLDER, "secret")
        self.cluster = ThreeNodes(FOLDER, extra=Path(self.keys.config(f"{FOLDER}/auth.toml")).read_text())
        self.nodes, self.node, self.token = self.cluster.nodes, self.cluster.nodes[0], self.keys.token("boss")
        for node in self.nodes:
            node.token = self.keys.token("admin")
        self.node.http("PUT", "/admin/v2/tenants/acme", {"allowedClusters": ["east"], "adminRoles": ["boss"]})
        self.node.http("PUT", f"/admin/v2/namespaces/{NAMESPACE}", {})
        self.await_rules(0)

    def await_rules(self, count):
        def has_them(node):
            status, page = node.ask("GET", f"/admin/v2/meridian/mqtt/{NAMESPACE}/permissions")
            return status == 200 and len(page["items"]) == count

        until(f"every node has {count} rules", lambda: all(map(has_them, self.nodes)))

    def avoid_host(self, protocol):
        host = self.cluster.service_host(protocol, NAMESPACE)
        self.node = next(node for node in self.nodes if node is not host)

    def url(self):
        return f"http://127.0.0.1:{self.node.ports['http']}"

    def cli(self, *words, code=0):
        found, out, error = run(*words, "--admin-url", self.url(), "--auth-token", self.token)
        assert found == code, (words, found, out, error)
        return error if code else out

    def admin(self, command, *words):
        return json.loads(self.cli("admin", *command.split(), NAMESPACE, *words, "-o", "json"))

    def rows(self, command, *words):
        return [line.split() for line in self.cli("admin", *command.split(), NAMESPACE, *words).splitlines()[1:]]

    def mqtt(self, client_id="", role="boss", **options):
        password = f"token:{self.keys.token(role)}"
        return Mqtt(self.node, client_id, prepare=lambda client: client.username_pw_set(NAMESPACE, password), **options)

    def amqp(self):
        return amqp_channel(self.node, NAMESPACE, (NAMESPACE, f"token:{self.token}"))


def unused_namespace(setup):
    for command in ("mqtt sessions", "mqtt retained", "amqp queues", "amqp route"):
        assert setup.admin(command) == [], command
    assert "no AMQP client" in setup.cli("explain", "queue", NAMESPACE, "q", code=1)
    assert setup.node.http("GET", f"/admin/v2/persistent/{NAMESPACE}?includeSystemTopic=true") == []


def filter_permissions(setup):
    setup.admin("mqtt grant-permission", "--role", "*", "--filter", "devices/${role}/#", "--actions", "produce,consume")
    setup.await_rules(1)
    exported = Path(FOLDER, "acme.yaml")
    exported.write_text(setup.cli("admin", "export", "--tenant", "acme"))
    with setup.mqtt(role="d1") as device:
        assert [device.subscribe(name).is_failure for name in ("devices/d1/+", "devices/+/a")] == [False, True]
        assert [device.publish(name).is_failure for name in ("devices/d1/a", "devices/d2/a")] == [False, True]
        setup.admin("mqtt revoke-permission", "--role", "*")
        assert device.wait("DISCONNECT").is_failure
    setup.cli("admin", "apply", str(exported), "--yes")
    assert setup.rows("mqtt permissions") == [["*", "devices/${role}/#", "produce,consume"]]


def mqtt_commands(setup):
    with setup.mqtt(HOSTILE, SessionExpiryInterval=600) as device:
        device.subscribe("orders/+")
    setup.avoid_host("mqtt")
    until("the client is offline", lambda: not setup.admin("mqtt session", HOSTILE)["connected"])
    names = [f"many/{number:04}" for number in range(1100)]
    with setup.mqtt() as publisher:
        for name in names:
            publisher.paho.publish(name, b"x", 0, True)
        publisher.publish("orders/1", b"a\n\x1b[2J", retain=True)
    until("the message is queued", lambda: setup.admin("mqtt session", HOSTILE)["queuedMessages"] == 1)
    assert [*HOSTILE.split(), "boss", "false", "-", "1", "1", "0", "0"] in setup.rows("mqtt sessions")
    assert setup.rows("mqtt match", "--topic", "orders/2") == [[*HOSTILE.split(), "orders/+", "1", "false"]]
    assert setup.rows("mqtt retained", "--filter", "orders/#") == [["orders/1", "1", "6", r"a\n\u001b[2J"]]
    assert "1 queued, 0 in flight\n  The client is not connected" in setup.cli("explain", "session", NAMESPACE, HOSTILE)
    assert "meridian explain session" in setup.cli("explain", "subscription", f"{NAMESPACE}/mqtt", "mqtt")
    assert [row["topic"] for row in setup.admin("mqtt retained", "--filter", "many/+")] == names
    assert setup.admin("mqtt delete-retained", "--filter", "#") == {"deleted": len(names) + 1}
    assert setup.admin("mqtt stats")["retainedMessages"] == 0
    setup.admin("mqtt delete-session", HOSTILE)
    assert "has no session" in setup.cli("explain", "session", NAMESPACE, HOSTILE, code=1)


def filled_queue(setup):
    """Returns a channel that holds one of the queue's three messages."""
    channel = setup.amqp()
    channel.queue_declare(HOSTILE, durable=True, arguments={"x-max-length": 1000})
    channel.queue_bind(HOSTILE, "amq.topic", PAGE)
    for _ in range(3):
        channel.basic_publish("amq.topic", PAGE, b"x")
    amqp_take(channel, HOSTILE, 1, auto_ack=False)
    setup.avoid_host("amqp")
    await_length(setup, 2)
    return channel


def await_length(setup, count):
    until(f"{count} messages are ready", lambda: setup.admin("amqp queue", HOSTILE)["messagesReady"] == count)


def close_code(channel):
    try:
        channel.connection.sleep(TIMEOUT)
    except pika.exceptions.ConnectionClosedByBroker as error:
        return error.reply_code
    return None


def amqp_commands(setup):
    channel = filled_queue(setup)
    assert " ".join(setup.rows("amqp queues")[0]).startswith(f"{HOSTILE} 2 1 0 true false")
    assert ["amq.topic", "topic", "true", "1", "-", "-"] in setup.rows("amqp exchanges")
    assert setup.rows("amqp bindings") == [["amq.topic", PAGE, *HOSTILE.split(), "queue", "{}"]]
    assert setup.admin("amqp route", "--exchange", "amq.topic", "--key", PAGE) == [HOSTILE]
    assert "no consumers" in setup.cli("explain", "queue", NAMESPACE, HOSTILE)
    topic = f"{NAMESPACE}/{setup.admin('amqp queue', HOSTILE)['topic']}"
    assert f"explain queue {NAMESPACE} '{HOSTILE}'" in setup.cli("explain", "subscription", topic, "amqp")
    assert setup.admin("amqp purge-queue", HOSTILE) == {"messages": 2}
    await_length(setup, 0)
    [(connection, protocol, role, *_)] = setup.rows("amqp connections")
    assert (protocol, role) == ("0-9-1", "boss")
    setup.admin("amqp close-connection", connection)
    assert close_code(channel) == pika.spec.CONNECTION_FORCED
    await_length(setup, 1)
    setup.admin("amqp delete-queue", HOSTILE)
    assert setup.admin("amqp stats")["bindings"] == 0


def press(place, name):
    place.get_by_role("button", name=name, exact=True).click()


def confirm(page, button, name, result=None):
    press(page, button)
    dialog = page.get_by_role("dialog")
    dialog.get_by_label("to confirm").fill(name)
    press(dialog, button.split()[0])
    if result:
        expect(dialog.get_by_role("status")).to_have_text(result)
        press(dialog, "Close")


def visit(page, link, cell, screenshot):
    page.get_by_role("main").get_by_role("link", name=link).first.click()
    expect(page.get_by_role("cell", name=cell, exact=True)).to_be_visible()
    for width in (390, 1280):
        page.set_viewport_size({"width": width, "height": 800})
        page.screenshot(path=f"{FOLDER}/screenshots/{screenshot}-{width}.png")
        assert page.evaluate("document.documentElement.scrollWidth") <= width, screenshot
        assert page.locator("thead").bounding_box()["height"] < 70, f"a column of {screenshot} has collapsed"


def mqtt_views(setup, page):
    with setup.mqtt(HOSTILE, SessionExpiryInterval=600) as device:
        device.subscribe(f"{PAGE}/#")
        for number in range(51):
            device.publish(f"{PAGE}/{number:02}", f"{PAGE} {number}", retain=True)
    visit(page, "MQTT", HOSTILE, "sessions")
    page.get_by_role("link", name="Subscribers").click()
    page.get_by_label("Topic name").fill(f"{PAGE}/1")
    press(page, "Show")
    visit(page, HOSTILE, f"{PAGE}/#", "session")
    confirm(page, "Delete session", HOSTILE)
    expect(page.get_by_text("No MQTT client has a session.")).to_be_visible()
    visit(page, "Retained", f"{PAGE} 0", "retained")
    press(page, "Next")
    expect(page.locator("tbody td:first-child")).to_have_text([f"{PAGE}/50"])
    confirm(page, "Delete matching", "#", "Deleted 51 retained messages.")


def amqp_views(setup, page):
    channel = filled_queue(setup)
    channel.queue_declare(".")
    visit(page, "AMQP", HOSTILE, "queues")
    page.get_by_role("link", name=".", exact=True).click()
    expect(page.get_by_role("alert")).to_contain_text("A browser cannot address")
    visit(page, "Exchanges", "amq.fanout", "exchanges")
    visit(page, "Bindings", PAGE, "bindings")
    visit(page, HOSTILE, PAGE, "queue")
    confirm(page, "Purge queue", HOSTILE, "Purged 2 messages.")
    confirm(page, "Delete queue", HOSTILE)
    expect(page.locator("tbody td:first-child")).to_have_text(["."])
    channel.queue_declare("events", durable=True, arguments={"x-queue-type": "stream", "x-max-length-bytes": 9000})
    policy = {"pattern": "^events$", "definition": {"max-length-bytes": 500}}
    setup.node.http("PUT", f"/admin/v2/meridian/amqp/{NAMESPACE}/policies/small", policy)
    assert setup.rows("amqp queues")[-1][-2:] == ["stream", "small"]
    visit(page, "Policies 1", "max-length-bytes=500", "policies")
    visit(page, "Queues", "events", "streams")
    page.get_by_role("link", name="events").click()
    expect(page.get_by_text("In effect").locator("..")).to_contain_text("x-max-length-bytes=500")
    visit(page, "Connections", "0-9-1", "connections")
    press(page, "Disconnect")
    press(page.get_by_role("dialog"), "Disconnect")
    assert close_code(channel) == pika.spec.CONNECTION_FORCED


def console(setup):
    with chromium() as browser:
        page = browser.page()
        page.goto(f"{setup.url()}/ui/#/namespace?name={NAMESPACE}")
        page.get_by_label("Token").fill(setup.token)
        page.keyboard.press("Enter")
        mqtt_views(setup, page)
        amqp_views(setup, page)


if __name__ == "__main__":
    program()
    shared = Setup()
    run_checks([unused_namespace, filter_permissions, mqtt_commands, amqp_commands, console], shared.nodes, shared)
