"""Commands share their output flags, duration units and connection settings, and `doctor` without flags finds what to check."""

import json
import os
import socket
import subprocess
import sys
from typing import Any

from region import BINARY, Region, free_ports, until

FOLDER = sys.argv[1]
BASE = {name: value for name, value in os.environ.items() if not name.startswith(("MERIDIAN_", "PULSAR_"))}
BASE["XDG_CONFIG_HOME"] = os.path.abspath(f"{FOLDER}/config")


def run(line: str, code: int = 0, **variables: str) -> subprocess.CompletedProcess[str]:
    command = [os.path.abspath(BINARY), *line.split()]
    done = subprocess.run(command, cwd=FOLDER, env=BASE | variables, capture_output=True, text=True, timeout=60, check=False)
    assert done.returncode == code, done
    return done


def result(line: str, code: int = 0, **variables: str) -> Any:
    return json.loads(run(f"{line} -o json", code, **variables).stdout)


def admin_url(region: Region) -> str:
    return f"http://127.0.0.1:{region.ports['http']}"


def server_settings(data: str, http_port: int) -> dict[str, str]:
    """What `meridian server` would use instead of its defaults."""
    settings = {"DATA": data, "HTTP_PORT": str(http_port), "PULSAR_PORT": "0", "QUIC_PORT": "0"}
    return {f"MERIDIAN_SERVER__{key}": value for key, value in settings.items()}


def findings(report: Any) -> dict[str, Any]:
    return {finding["code"]: finding for finding in report["findings"]}


def check_keys_and_tokens() -> None:
    assert result("token keygen --out secret.key")["secretKeyFile"].endswith("/secret.key")
    token = result("token create --secret-key secret.key --subject root --expiry 1.5H")["token"]
    claims = result(f"token validate --secret-key secret.key {token}")["claims"]
    assert (claims["sub"], claims["exp"] - claims["iat"]) == ("root", 5400), claims
    assert json.loads(run(f"token show {token} --json").stdout)["claims"] == claims
    assert result("identity create --region east --out identity") == {"region": "east", "directory": "identity"}
    assert result("master-key create --out master.key")["file"] == "master.key"
    assert "meridian admin topics stats" in run("topics stats", 2).stderr


def check_doctor_without_flags(east: Region, secured: Region) -> None:
    idle = server_settings("unused", free_ports(1)[0])
    assert result("doctor", **idle)["checked"] == "a start on this machine"
    with socket.create_server(("127.0.0.1", 0)) as other:
        assert findings(result("doctor", 1, **server_settings("unused", other.getsockname()[1])))["ports"]["level"] == "problem"

    beside = server_settings("unused", east.ports["http"])
    assert result("doctor", **beside)["checked"] == "region east"
    assert findings(result("doctor --preflight", 1, **beside))["ports"]["level"] == "problem"
    assert "--admin-url" in findings(result("doctor", **server_settings(os.path.abspath(east.folder), 0)))["unchecked"]["remedy"]

    beside = server_settings("unused", secured.ports["http"])
    assert "--auth-token" in findings(result("doctor", **beside))["unchecked"]["remedy"]
    assert result("doctor", **beside, MERIDIAN_AUTH_TOKEN="root.jwt")["checked"] == "region secured"

    named = idle | {"MERIDIAN_ADMIN_URL": admin_url(east)}
    assert result("doctor", **named)["checked"] == "region east"
    assert result("doctor --data unused", **named)["checked"] == "a start on this machine"
    until("the volume is reported", lambda: "disk" in findings(result("doctor", **named)))
    volume = os.statvfs(FOLDER)
    usable = (volume.f_blocks - volume.f_bfree + volume.f_bavail) * volume.f_frsize
    for variables in (idle, named):
        _, _, _, total, unit, *_ = findings(result("doctor", **variables))["disk"]["cause"].split()
        assert abs(float(total) - usable / 1024 ** (1 + "KMGT".index(unit[0]))) < 1, (total, unit, usable)


def check_precedence(east: Region, secured: Region) -> None:
    assert result("context list") == []
    run(f"context add east --admin-url {admin_url(east)} --service-url pulsar://127.0.0.1:{east.ports['pulsar']}")
    run(f"context add secured --admin-url {admin_url(secured)} --auth-token root.jwt")
    assert [(one["name"], one["current"]) for one in result("context list")] == [("east", True), ("secured", False)]
    variables = {"MERIDIAN_ADMIN_URL": admin_url(secured), "MERIDIAN_AUTH_TOKEN": "root.jwt"}
    idle = server_settings("unused", 0)
    for command, field in (("doctor", "checked"), ("top", "region"), ("geo status", "region")):
        assert result(command, **idle)[field].endswith("east")
        assert result(command, **idle, MERIDIAN_CONTEXT="secured")[field].endswith("secured")
        assert result(command, **idle, **variables)[field].endswith("secured")
        assert result(f"{command} --context east", **variables)[field].endswith("east")


def check_results_and_durations() -> None:
    """Runs in the current context."""
    assert run("top -n 2 --interval 100MS --timeout 1m --json").stdout.count('"takenAt"') == 2
    assert "is not a duration" in run("top --interval soon", 2).stderr
    assert result("support-bundle -o kept.tar.gz --timeout 30")["file"] == "kept.tar.gz"
    assert result("bench connections --count 2 --hold 100ms")["settings"]["hold_s"] == 0.1

    for line in ("tenants create acme", "namespaces create acme/a", "topics create acme/a/t"):
        run(f"admin {line}")
    run("admin topics create-subscription acme/a/t -s keep")
    run("produce acme/a/t -m hello")
    summary = run("backup --to backups --tenant acme").stdout
    assert "1 topic, 1 message in " in summary and " B; " in summary, summary
    assert [one["state"] for one in result("backup verify --from backups")] == ["intact"]
    restored = result("restore --from backups --tenant acme --into copy")
    assert (restored["state"], restored["topics"], restored["messages"]) == ("restored", 1, 1), restored
    assert result("backup prune --from backups --keep 1 --keep-within 1D")["kept"] == 1


def main() -> None:
    check_keys_and_tokens()
    with open(f"{FOLDER}/root.jwt", "w") as file:
        file.write(run("token create --secret-key secret.key --subject root").stdout)
    with open(f"{FOLDER}/broker.conf", "w") as file:
        file.write("authenticationEnabled=true\nauthorizationEnabled=true\nsuperUserRoles=root\n")
        file.write(f"tokenSecretKey=file://{os.path.abspath(FOLDER)}/secret.key\n")
    east = Region(FOLDER, "east")
    secured = Region(FOLDER, "secured", "--broker-conf", f"{FOLDER}/broker.conf")
    try:
        check_doctor_without_flags(east, secured)
        check_precedence(east, secured)
        check_results_and_durations()
    finally:
        east.kill()
        secured.kill()


main()
