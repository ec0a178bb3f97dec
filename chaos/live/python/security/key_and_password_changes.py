"""A node with two shards reloads its password file, and goes through the three steps of a rotation of the signing key."""

import copy
import sys
from pathlib import Path

from backups import furnish
from geo.links import PROTOCOLS
from region import run, until, use_shards
from security import protocol_logins
from security.protocol_logins import LOGINS, NAMESPACE, USERS, accepts, assert_open, await_closed, grant
from services.fixtures import Server, run_checks
from tokens import Keys

WITH_PASSWORD = [name for name in LOGINS if not name.endswith("token")]
RELOADED, NOT_RELOADED = "reloaded the password file", "cannot reload the password file"


def line(user, password):
    code, out, error = run("password", user, stdin=f"{password}\n")
    assert code == 0, error
    return out


class PasswordServer(Server):
    def __init__(self, folder):
        self.keys, self.config = Keys(folder, "secret"), str(Path(folder, "auth.toml"))
        self.file, self.first_line = Path(folder, "users.htpasswd"), line("ann", "kept")
        self.file.write_text(self.first_line)
        self.keys.config(self.config, basic_auth_conf=str(self.file))
        super().__init__(folder, "standalone", "--config", self.config, protocols=PROTOCOLS)
        self.token = self.keys.token("admin")
        furnish(self, NAMESPACE)
        for role in ("ann", "bob"):
            grant(self, role)

    def shards(self):
        second = copy.copy(self)
        second.ports = self.ports | {protocol: self.shard_ports(protocol)[1] for protocol in ("pulsar", "kafka")}
        return [self, second]

    def log_in(self, user, password):
        return protocol_logins.log_in(self.shards(), user, password, WITH_PASSWORD)

    def assert_refused(self, user, password):
        protocol_logins.assert_refused(self.shards(), user, password, WITH_PASSWORD)

    def change_file(self, change, logged=RELOADED):
        count = self.logged().count(logged)
        change()
        until(f"the log has '{logged}'", lambda: self.logged().count(logged) > count)

    def write(self, lines, logged=RELOADED):
        self.change_file(lambda: self.file.write_text(self.first_line + lines), logged)


def user_is_added_changed_and_removed(server):
    bystander = server.log_in("ann", "kept")
    server.assert_refused("bob", "first")
    server.write(line("bob", "first"))
    before = server.log_in("bob", "first")

    server.write(line("bob", "second"))
    await_closed(before)
    server.assert_refused("bob", "first")
    after = server.log_in("bob", "second")

    server.write("")
    await_closed(after)
    server.assert_refused("bob", "second")
    assert_open(bystander)


def invalid_or_missing_file_keeps_users(server):
    server.write(line("bob", "third"))
    connections = server.log_in("bob", "third")
    server.write("carol:not-a-hash\n", NOT_RELOADED)
    assert "line 2" in server.logged() and "not-a-hash" not in server.logged()
    server.change_file(server.file.unlink, NOT_RELOADED)
    server.log_in("bob", "third")
    assert_open(connections)
    server.write("")
    await_closed(connections)


def renamed_file_with_bom_and_crlf_is_read(server):
    staged = server.file.with_suffix(".new")
    staged.write_text(line("bob", "fourth") + server.first_line, encoding="utf-8-sig", newline="\r\n")
    server.change_file(lambda: staged.replace(server.file))
    server.log_in("bob", "fourth")
    server.log_in("ann", "kept")


def signing_key_is_rotated_in_three_steps(server):
    grant(server, "acme.app")
    secret = server.http("PUT", f"{USERS}/app")["secret"]
    for kind in ("secret", "ecdsa"):
        old, new, _ = keys = [Keys(server.file.parent, kind, name) for name in ("old", "new", "unknown")]
        tokens = {key: key.token("ann") for key in keys}
        for main, *additional in ((old, new), (new, old), (new,)):
            files = [key.private if kind == "secret" else key.public for key in additional]
            main.config(server.config, token_additional_keys=files)
            server.stop()
            server.start()
            for key, token in tokens.items():
                by_shards = [shard.raw().connect(token)[0] == "connected" for shard in server.shards()]
                assert {accepts(server, token), *by_shards} == {key in (main, *additional)}, (key.private, main.private, files)
            protocol_logins.log_in([server], "acme.app", secret)


if __name__ == "__main__":
    use_shards(2)
    node = PasswordServer(sys.argv[1])
    checks = [user_is_added_changed_and_removed, invalid_or_missing_file_keeps_users, renamed_file_with_bom_and_crlf_is_read]
    run_checks([*checks, signing_key_is_rotated_in_three_steps], [node], node)
