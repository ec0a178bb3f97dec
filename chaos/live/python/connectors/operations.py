"""Connectors, tables and SQL as an operator uses them, with authentication: the CLI, a pipeline, logins and a backup."""

import base64
import json
import os
import shlex
import urllib.error
import urllib.request
from contextlib import ExitStack
from pathlib import Path

from fixture import FOLDER, eventually, run_checks
from region import Region, parse, run
from tokens import Keys

REFUSED, USAGE, UNSUPPORTED = 1, 2, 64
FILES = FOLDER.resolve() / "files"
KEYS = Keys(str(FOLDER), "secret")
TOKENS = {role: KEYS.token(role) for role in ("admin", "analyst")}
SECRET = "0070070070070070070"
PIPELINE = """tenants:
  public: {namespaces: {default: {policies: {retention: {retentionTimeInMinutes: -1, retentionSizeInMB: -1}}}}}
pipelines:
  - name: copy
    steps: [%s]
"""
STEPS = f"""{{name: read, source: file, output: lines, configs: {{inputDirectory: {FILES}/in, format: lines}}}},
      {{name: write, sink: file, configs: {{directory: {FILES}/out, format: lines, batchTimeMs: 100}}}}"""


class Server(Region):
    def __init__(self, name, stack, *flags):
        super().__init__(str(FOLDER), name, "--config", KEYS.config(f"{FOLDER}/auth.toml"), *flags)
        stack.callback(self.kill)
        self.token, self.url = TOKENS["admin"], f"http://127.0.0.1:{self.ports['http']}"

    def cli(self, line, code=0, role="admin", stdin=None):
        got, out, error = run(*shlex.split(line), "--admin-url", self.url, "--auth-token", f"token:{TOKENS[role]}", stdin=stdin)
        assert got == code, (line, got, out, error)
        return error if code else out

    def json(self, line):
        return json.loads(self.cli(f"{line} --json"))

    def send(self, path, authorization=None, body=None):
        request = urllib.request.Request(self.url + path, body, {"Authorization": authorization} if authorization else {})
        try:
            with urllib.request.urlopen(request, timeout=30) as response:
                return response.status, parse(response.read())
        except urllib.error.HTTPError as error:
            return error.code, parse(error.read())

    def apply(self, steps, flags="", code=0):
        Path("copy.yaml").write_text(PIPELINE % steps, encoding="utf-8-sig", newline="\r\n")
        return self.cli(f"admin apply copy.yaml --yes {flags}", code)

    def wait_running(self, kind, name, count=1):
        eventually(lambda: self.json(f"admin {kind} status --name {name}"), lambda status: status["numRunning"] == count)


def copied():
    return sorted(line for file in (FILES / "out").rglob("[0-9]*.txt") for line in file.read_text().split())


def without_a_worker(server, _stack):
    for line in ("admin sources list", "admin sinks available-sinks", "admin topics table-status t", "sql 'select 1'"):
        assert "--worker" in server.cli(line, UNSUPPORTED)
    assert "--worker" in server.send("/iceberg/v1/config", f"Bearer {server.token}")[1]["error"]["message"]
    server.stop()
    server.flags += (
        "--worker",
        f"--allow-dir=public={FILES}",
        "--allow-host=public=127.0.0.1:*",
        "--sql-timeout=1m",
        "--sql-memory=1G",
    )
    server.start()
    eventually(lambda: server.ask("GET", "/admin/v3/functions/builtins")[0], 200)


def pipeline(server, _stack):
    (FILES / "in/a.txt").write_text("a\nb\n")
    assert "Nothing was changed" in server.apply(STEPS.replace(f"{FILES}/in", str(FOLDER)), code=REFUSED)
    assert "source public/default/read" in server.apply(STEPS)
    eventually(copied, ["a", "b"])
    assert "public/default/" not in server.apply(STEPS)
    assert (server.json("admin sources list"), server.json("admin sinks list")) == (["read"], ["write"])
    assert server.json("admin sources get-positions --name read")


def verbs_and_webhook(server, _stack):
    assert "postgres" in server.cli("admin sinks available-sinks")
    assert "(required)" in server.cli("admin sources available-sources --type file")
    Path("hook.yaml").write_text(f"name: hook\narchive: builtin://file\nconfigs: {{authentication: token, secret: {SECRET}}}\n")
    create = "admin sources create --source-config-file hook.yaml -t http --destination-topic-name events"
    assert "permission sources" in server.cli(create, REFUSED, "analyst")
    assert server.json(f"{create} --dry-run")["exists"] is False
    server.cli(create)
    server.wait_running("sources", "hook")
    assert SECRET not in server.cli("admin sources get --name hook")
    hook = "/webhooks/public/default/hook"
    # A sender with a wrong secret does not lock out another at the same address.
    assert {server.send(hook, f"Bearer {server.token}", b"{}")[0] for _ in range(120)} == {401}
    assert server.send(hook, f"Bearer {SECRET}", b"{}")[0] < 300
    assert server.send("/webhooks/nobody/default/hook", body=b"{}")[0] == 404
    server.cli("admin sources update --name hook --ram 300M")
    assert server.json("admin sources get --name hook")["resources"]["ram"] == 300 << 20
    server.cli("admin sources stop --name hook")
    server.wait_running("sources", "hook", 0)
    server.cli("""admin sources set-positions --name hook --positions '{"k":"v"}'""")
    eventually(lambda: server.json("admin sources get-positions --name hook").get("k"), "v")
    server.cli("admin sources reset-positions --name hook --yes")
    eventually(lambda: server.json("admin sources get-positions --name hook"), {})
    server.cli("admin sources delete --name hook")


def table_and_logins(server, _stack):
    assert "not found" in server.cli("admin topics enable-table missing", REFUSED)
    server.cli("admin topics enable-table lines --partition-by MONTH --commit-interval 1s")
    eventually(lambda: server.json("admin topics table-status lines"), lambda status: status["rows"] == 2)
    table, login = "/iceberg/v1/namespaces/public%1Fdefault/tables/lines", "/iceberg/v1/oauth/tokens"
    assert server.send(login, body=b"client_secret=wrong")[1]["error"] == "invalid_client"
    token = server.send(login, body=f"client_id=any&client_secret={TOKENS['analyst']}".encode())[1]["access_token"]
    assert server.send(table, f"Bearer {token}")[1]["error"]["code"] == 403
    server.cli("admin topics grant-permission lines --role analyst --actions consume")
    for authorization in (f"Bearer {token}", f"Basic {base64.b64encode(f'token:{token}'.encode()).decode()}"):
        assert server.send(table, authorization)[0] == 200


def sql(server, _stack):
    query = 'select count(*) as n from public."default".lines'
    assert server.cli(f"sql -o json '{query}'", role="analyst") == '{"n":2}\n'
    Path("count.sql").write_text(f"-- all rows\n{query};\n", encoding="utf-16", newline="\r\n")
    assert server.cli("sql -o CSV --file count.sql") == server.cli("sql", stdin=query) == "n\n2\n"
    assert "may not read" in server.cli("sql 'select * from events'", REFUSED, "analyst")
    assert "give a statement" in server.cli("sql ' '", USAGE)


def backup(server, stack):
    eventually(lambda: server.json("admin topics stats lines")["subscriptions"]["public/default/pipeline/copy"]["msgBacklog"], 0)
    server.cli("backup --to repository")
    server.stop()
    with (FILES / "in/a.txt").open("a") as file:
        file.write("c\n")
    restored = Server("restored", stack, *server.flags[2:])
    restored.cli("restore --from repository")
    eventually(copied, ["a", "b", "c"])
    status = eventually(lambda: restored.json("admin topics table-status lines"), lambda status: status["rows"] == 3)
    assert status["settings"]["partitionBy"] == "month", status
    restored.cli("restore --from repository --tenant public --into renamed")
    assert restored.json("admin topics subscriptions renamed/default/lines") == ["public/default/pipeline/copy"]
    restored.cli("admin topics disable-table lines --purge")
    restored.apply("", "--prune")
    assert restored.json("admin sources list") == restored.json("admin sinks list") == []


if __name__ == "__main__":
    for directory in ("in", "out"):
        (FILES / directory).mkdir(parents=True)
    os.chdir(FOLDER)
    with ExitStack() as resources:
        checks = [without_a_worker, pipeline, verbs_and_webhook, table_and_logins, sql, backup]
        run_checks(checks, Server("one", resources), resources)
