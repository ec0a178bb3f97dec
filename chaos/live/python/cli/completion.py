"""Tab completion in real shells: commands, flags, files, and the names that a server lists, which must stay text."""

import json
import os
import pty
import select
import shutil
import socket
import subprocess
import sys
import time
from pathlib import Path
from urllib.parse import quote

from region import BINARY, Region, free_ports, run
from speed_goals import speed_goal
from tokens import Keys

TOPICS = "/admin/v2/persistent"
ODD_NAMES = ["odd1 $(touch evaluated)", "odd2`touch evaluated`;x", "odd3'\"\\*!&é", "odd4:a=b"]
SHELLS = {
    "bash": (["--norc"], "source <(meridian completions bash)"),
    "zsh": (["-f"], "autoload -U compinit; compinit -D -u; source <(meridian completions zsh)"),
    "fish": (["--no-config"], "set fish_autosuggestion_enabled 0; meridian completions fish | source"),
}
# Stands in for the program. It completes as the program does, and otherwise reports the arguments that the shell has passed.
WRAPPER = """#!/bin/sh
case $1 in __complete|completions) exec "$MERIDIAN_BIN" "$@";; esac
exec "$PYTHON" -c 'import json, sys; print("ARGUMENTS", json.dumps(sys.argv[1:]), "END")' "$@"
"""


class Shell:
    """An interactive shell on a terminal."""

    def __init__(self, name: str, environment: dict[str, str]) -> None:
        flags, setup = SHELLS[name]
        self.pid, self.terminal = pty.fork()
        if self.pid == 0:
            os.chdir(environment["HOME"])
            os.execvpe(name, [name, *flags], environment)
        assert self.enter(f"{setup}; meridian ready") == ["ready"]

    def enter(self, keys: str) -> list[str]:
        """Types a line, and returns the arguments that the program gets."""
        os.write(self.terminal, f"{keys}\r".encode())
        shown = b""
        while b" END" not in shown:
            assert select.select([self.terminal], [], [], 60)[0], (keys, shown)
            shown += os.read(self.terminal, 65536)
        assert b"meridian:" not in shown, shown
        return list(json.loads(shown.split(b"ARGUMENTS")[1].split(b" END")[0]))

    def close(self) -> None:
        os.close(self.terminal)
        os.waitpid(self.pid, 0)


def check_shell(name: str, environment: dict[str, str]) -> None:
    shell = Shell(name, environment)
    for keys, expected in (
        ("consu\t--no-cr\t", ["consume", "--no-create"]),
        ("admin topicP\tset-ret\t", ["admin", "topicPolicies", "set-retention"]),
        ("produce --file mess\t", ["produce", "--file", "messages.txt"]),
        ("produce -m a ord\t", ["produce", "-m", "a", "orders"]),
        ("consume orders ac\ts\tp\t", ["consume", "orders", "acme/shop/paid"]),
        ("get persistent://acme/shop/p\tkey", ["get", "persistent://acme/shop/paid", "key"]),
        ("user list --tenant=ac\t", ["user", "list", "--tenant=acme"]),
        ("admin namespaces policies ac\ts\t", ["admin", "namespaces", "policies", "acme/shop"]),
        ("topic describe --namespace ac\ts\tp\t", ["topic", "describe", "--namespace", "acme/shop", "paid"]),
        ("group describe bil\t", ["group", "describe", "billing team"]),
        ("group reset --namespace=acme/shop \t", ["group", "reset", "--namespace=acme/shop", "audit"]),
        ("get 'odd1\t", ["get", ODD_NAMES[0]]),
        *((f"get {odd[:4]}\t", ["get", odd]) for odd in ODD_NAMES),
    ):
        seen = shell.enter(f"meridian {keys}")
        assert seen == expected, (name, keys, seen)
    shell.close()
    assert not Path(environment["HOME"], "evaluated").exists()


def candidates(environment: dict[str, str], *words: str) -> list[str]:
    done = subprocess.run([BINARY, "__complete", "--", *words], env=environment, capture_output=True, text=True, timeout=60)
    assert (done.returncode, done.stderr) == (0, ""), done
    return done.stdout.splitlines()[1:]


def check_callers(environment: dict[str, str], keys: Keys) -> None:
    assert candidates(environment, "get", "") == [*ODD_NAMES, "orders"]
    app = ("get", "--auth-token", f"token:{keys.token('app')}")
    assert candidates(environment, *app, "") == ["acme/"]
    assert candidates(environment, *app, "acme/") == ["acme/shop/"]
    assert candidates(environment, *app, "acme/shop/") == ["acme/shop/paid"]
    assert candidates(environment, "get", "--auth-token", "token:wrong", "") == []


def check_absent_servers(environment: dict[str, str]) -> None:
    assert candidates(environment, "get", "--admin-url", f"http://127.0.0.1:{free_ports(1)[0]}", "") == []
    with socket.create_server(("127.0.0.1", 0)) as silent:
        for command, flag, scheme in (("get", "--admin-url", "http"), ("consume", "--service-url", "pulsar")):
            seconds = []
            for _ in range(3):
                started = time.monotonic()
                assert candidates(environment, command, flag, f"{scheme}://127.0.0.1:{silent.getsockname()[1]}", "") == []
                seconds.append(time.monotonic() - started)
            speed_goal(min(seconds) < 1, seconds)


def main(folder: Path) -> None:
    keys, home = Keys(folder, "secret"), folder / "home"
    (home / "bin").mkdir(parents=True)
    (home / "messages.txt").touch()
    (home / "bin/meridian").write_text(WRAPPER)
    (home / "bin/meridian").chmod(0o755)
    region = Region(folder, "standalone", "--config", keys.config(folder / "auth.toml"))
    try:
        region.token = keys.token("admin")
        region.http("PUT", "/admin/v2/tenants/acme", {"allowedClusters": ["standalone"]})
        for namespace in ("shop", "vault"):
            region.http("PUT", f"/admin/v2/namespaces/acme/{namespace}")
        region.http("POST", "/admin/v2/namespaces/acme/shop/permissions/app", ["consume"])
        region.http("PUT", f"{TOPICS}/public/default/orders/partitions", 3)
        region.http("PUT", f"{TOPICS}/acme/shop/paid")
        region.http("PUT", f"{TOPICS}/public/default/orders/subscription/billing%20team")
        region.http("PUT", f"{TOPICS}/acme/shop/paid/subscription/audit")
        for name in (*ODD_NAMES, "--json"):
            region.http("PUT", f"{TOPICS}/public/default/{quote(name)}")
        environment = {
            "HOME": str(home),
            "PATH": f"{home}/bin:{os.environ['PATH']}",
            "TERM": "xterm",
            "LC_ALL": "C.UTF-8",
            "PYTHON": sys.executable,
            "MERIDIAN_BIN": os.path.abspath(BINARY),
            "MERIDIAN_ADMIN_URL": f"http://127.0.0.1:{region.ports['http']}",
            "MERIDIAN_SERVICE_URL": f"pulsar://127.0.0.1:{region.ports['pulsar']}",
            "MERIDIAN_AUTH_TOKEN": f"token:{region.token}",
        }
        check_callers(environment, keys)
        check_absent_servers(environment)
        for shell in SHELLS:
            if shell == "bash" or shutil.which(shell):
                check_shell(shell, environment)
            else:
                print(f"NOT RUN: completion in {shell}, which is not installed")
        for shell in ("elvish", "powershell"):
            assert "set-retention" in run("completions", shell)[1]
    finally:
        region.stop()


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve())
