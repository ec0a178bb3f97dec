"""What a new user meets first in `meridian admin` and over HTTP: stats on a terminal, schema and token files, the root path,
message ids, and the clients of a deleted partitioned topic."""

import http.client
import json
import os
import pty
import subprocess
import sys
from contextlib import suppress
from pathlib import Path

import pulsar
from region import BINARY, Region, run, until

TOPICS = "/admin/v2/persistent/public/default"
SECRET = "data:;base64," + "c2VjcmV0" * 8


def url_of(region: Region) -> str:
    return f"http://{region.host}:{region.ports['http']}"


def admin(region: Region, line: str, code: int = 0) -> str:
    got, out, error = run("admin", "--admin-url", url_of(region), *line.split())
    assert got == code, (line, got, out, error)
    return str(out + error)


def on_terminal(region: Region, line: str) -> str:
    screen, terminal = pty.openpty()
    process = subprocess.Popen([BINARY, "admin", "--admin-url", url_of(region), *line.split()], stdout=terminal)
    os.close(terminal)
    shown = b""
    with suppress(OSError):  # EIO once the command has exited.
        while more := os.read(screen, 65536):
            shown += more
    os.close(screen)
    assert process.wait() == 0, shown
    return shown.decode()


def request(region: Region, method: str, path: str, body: str = "", accept: str = "*/*") -> http.client.HTTPResponse:
    connection = http.client.HTTPConnection(region.host, region.ports["http"], timeout=30)
    connection.request(method, path, body, {"Accept": accept})
    return connection.getresponse()


def check_stats(region: Region) -> None:
    admin(region, "topics create-partitioned-topic paid -p 2")
    admin(region, "topics create-subscription paid -s billing")
    client = region.client()
    client.create_producer("paid", producer_name="till-7").send(b"x")
    for line in ("topics partitioned-stats paid", "topics stats paid-partition-0"):
        shown = on_terminal(region, line)
        assert "\nbilling  " in shown and "\ntill-7  " in shown and len(shown.splitlines()) < 20, shown
        assert "subscriptions.billing.msgBacklog" in on_terminal(region, f"{line} --full")
        assert "subscriptions.billing.msgBacklog" in admin(region, line)
        assert "billing" in json.loads(on_terminal(region, f"{line} --json"))["subscriptions"]
    assert admin(region, "topics partitioned-stats paid --summary").split("\nbilling")[1].split()[:3] == ["-", "0", "1"]
    client.close()


def check_files(region: Region) -> None:
    record = {"type": "record", "name": "Order", "fields": [{"name": "id", "type": "long"}]}
    forms = [record, {"type": "enum", "name": "E", "symbols": ["A"]}, "string", {"type": "string"}]
    for index, schema in enumerate(forms):
        encoding = ("utf-8-sig", "utf-16")[index % 2]
        Path("s.avsc").write_text(json.dumps(schema, indent=1), encoding=encoding, newline="\r\n")
        admin(region, f"schemas upload s{index} -f s.avsc")
        stored = json.loads(admin(region, f"schemas get s{index} --json"))
        assert (stored["type"], json.loads(stored["data"])) == ("AVRO", schema), stored
    Path("s.avsc").write_text(json.dumps(["null", record]))
    assert "a union cannot be the whole schema" in admin(region, "schemas upload union -f s.avsc", 1)
    Path("nbsp.yaml").write_text("version:\u00a01\ntenants: {}\n", encoding="utf-8")
    assert "line 1, column 9 has a no-break space" in admin(region, "apply nbsp.yaml", 78)
    assert "no tenant 'acme'" in admin(region, "namespaces grant-permission acme/orders -r app -a produce", 1)
    Path("acme.jwt").touch(0o644)
    shown = admin(region, f"tenants create acme --token-file acme.jwt --secret-key {SECRET}")
    token = Path("acme.jwt").read_text()
    assert token not in shown and Path("acme.jwt").stat().st_mode & 0o777 == 0o600, shown
    assert token.startswith("ey") and token.count(".") == 2 and token.split() == [token], token


def check_http(region: Region) -> None:
    for accept in ("text/html,application/xhtml+xml", "*/*"):
        page = request(region, "GET", "/", accept=accept)
        assert (page.status, page.getheader("Location")) == (307, "ui/")
    assert region.ask("GET", "/nothing")[1]["reason"].endswith("topics, ui, webhooks, ws")
    until("the log has the console's URL", lambda: f":{region.ports['http']}/ui/" in region.logged())
    orders = "/topics/persistent/public/default/orders"
    status, error = region.ask("POST", orders, {"id": 1})
    assert status == 400 and '{"messages":[{"payload":' in error["reason"], error
    sent = region.http("POST", orders, {"messages": [{"payload": "a"}]})["messagePublishResults"][0]["messageId"]
    read = region.http("GET", f"{orders}/subscription/audit?max=1")
    assert read["messageIdText"] == sent, read
    for message_id in (sent, read["messageId"]):
        region.http("POST", f"{orders}/subscription/audit/ack", [message_id])
        assert region.stats("persistent://public/default/orders")["subscriptions"]["audit"]["msgBacklog"] == 0
        admin(region, f"topics reset-cursor orders -s audit -m {message_id}")
        assert region.stats("persistent://public/default/orders")["subscriptions"]["audit"]["msgBacklog"] == 1
    removal = request(region, "POST", "/admin/v2/namespaces/public/default/retention")
    assert removal.status == 204 and "removes the policy retention" in removal.getheader("Warning", "")


def check_deleted_partitions(region: Region) -> None:
    region.http("PUT", f"{TOPICS}/gone/partitions", 2)
    client = region.client()
    client.subscribe("gone", "s")
    producer = client.create_producer("gone", send_timeout_millis=1500)
    producer.send(b"before")
    region.http("DELETE", f"{TOPICS}/gone/partitions?force=true")
    client.create_producer("gone")  # Recreates the name without partitions.
    try:
        producer.send(b"after")
    except pulsar.PulsarException:
        assert not [name for name in region.http("GET", TOPICS) if "gone-partition" in name]
    else:
        sys.exit("a message was confirmed that no consumer of the topic can receive")
    client.create_producer("other-partition-0").send(b"a plain topic with such a name")
    client.close()


def main(folder: str) -> None:
    os.chdir(folder)
    region = Region(folder)
    try:
        for check in (check_deleted_partitions, check_stats, check_files, check_http):
            check(region)
    finally:
        region.stop()


if __name__ == "__main__":
    main(sys.argv[1])
