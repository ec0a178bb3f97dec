"""A server tells a service manager how it stands, here a socket of the test's; and the Debian package, unpacked into a folder,
holds a unit that systemd accepts and whose commands start, reload and stop a server. Nothing is installed."""

import os
import re
import shlex
import shutil
import socket
import subprocess
import sys
import tomllib
from contextlib import contextmanager
from pathlib import Path

from region import BINARY, first_line, free_ports, run, until

ROOT = Path(__file__).resolve().parents[3]
# Of 10, as `systemd-analyze security` counts.
EXPOSURE_MAX = 2.0


class Manager:
    def __init__(self, name):
        self.name, self.socket = name, socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.socket.bind(re.sub("^@", "\0", name))
        self.socket.settimeout(60)

    def hears(self):
        return dict(line.split("=", 1) for line in self.socket.recv(4096).decode().splitlines())


@contextmanager
def server(folder, command, notify, **settings):
    folder.mkdir()
    own = {f"SERVER__{name}_PORT": "0" for name in ("PULSAR", "HTTP", "QUIC")} | {"SERVER__DATA": str(folder / "data")}
    environment = {**os.environ, "NOTIFY_SOCKET": notify, **{f"MERIDIAN_{key}": value for key, value in (own | settings).items()}}
    with (folder / "server.log").open("wb") as log:
        process = subprocess.Popen(command, env=environment, stdout=subprocess.PIPE, stderr=log)
    try:
        yield process
    finally:
        process.kill()
        process.wait()


def check_life(folder, manager, start, reload):
    with server(folder, start, manager.name) as process:
        told = manager.hears()
        assert told["READY"] == "1", told
        port = int(re.search(r" pulsar=127.0.0.1:(\d+)", told["STATUS"])[1])
        socket.create_connection(("127.0.0.1", port)).close()
        subprocess.run(reload, env={**os.environ, "MAINPID": str(process.pid)}, check=True)
        until("the reload is heard", lambda: "SIGHUP: certificates" in (folder / "server.log").read_text())
        process.terminate()
        assert manager.hears()["STOPPING"] == "1"
        assert process.wait(30) == 0


def check_waiting(folder):
    """A founder without the others is not ready, and says whom it waits for."""
    manager, ports, identity = Manager(f"@meridian-test-{os.getpid()}-waits"), free_ports(3), str(folder / "identity")
    assert run("identity", "create", "--region", "standalone", "--out", identity)[0] == 0
    founders = ",".join(f"127.0.0.1:{port}" for port in ports)
    settings = {"NODE__FOUNDERS": founders, "NODE__PEER_PORT": str(ports[0]), "NODE__IDENTITY": identity}
    with server(folder / "waits", [BINARY, "server"], manager.name, **settings) as process:
        told = manager.hears()
        assert told.keys() == {"STATUS"} and f"do not answer: 127.0.0.1:{ports[1]}" in told["STATUS"], told
        process.terminate()
        assert process.wait(30) == 0


def check_nobody_listens(folder):
    with server(folder / "unheard", [BINARY, "server"], str(folder / "none")) as process:
        assert first_line(process).startswith("ready ")
        until("the log names the socket", lambda: "NOTIFY_SOCKET=" in (folder / "unheard/server.log").read_text())
        process.terminate()
        assert process.wait(30) == 0


def said(*words, **options):
    return subprocess.run(words, check=True, stdout=subprocess.PIPE, text=True, timeout=200, **options).stdout.strip()


def unpack(folder):
    build, root = ROOT / "deploy/build-deb", folder / "root"
    wrong = subprocess.run([build, folder / "none", folder], capture_output=True, text=True)
    assert wrong.returncode == 2 and "is no meridian" in wrong.stderr, wrong
    package = said(build, BINARY, folder / "a b", env={**os.environ, "DPKG_DEB_COMPRESSOR_TYPE": "none"})
    assert said("dpkg-deb", "--field", package, "Version") == run("--version")[1].split()[1] + "-1"
    for mode, owner, *_, path in map(str.split, said("dpkg-deb", "--contents", package).splitlines()):
        runs = path.endswith("/") or path.startswith("./usr/bin/")
        assert (mode[1:], owner) == ("rwxr-xr-x" if runs else "rw-r--r--", "root/root"), (path, mode, owner)
    said("dpkg-deb", "--raw-extract", package, root)
    assert said(root / "usr/bin/meridian-worker", "--version").split()[1] == run("--version")[1].split()[1]
    said("md5sum", "--check", "--quiet", "DEBIAN/md5sums", cwd=root)
    assert (root / "usr/share/meridian/haproxy/haproxy.cfg").read_text() == (ROOT / "deploy/haproxy/haproxy.cfg").read_text()
    for script in ("preinst", "postinst", "prerm", "postrm"):
        said("sh", "-n", root / "DEBIAN" / script)
    return root


def check_configuration(root: Path) -> None:
    """Only a new installation gets the packaged settings."""

    def script(name: str, *words: str) -> None:
        # With this `getent`, the script creates no user.
        said("sh", "-c", 'getent() { :; }; . "$0"', root / "DEBIAN" / name, *words, env={**os.environ, "DPKG_ROOT": str(root)})

    config = root / "etc/meridian/meridian.toml"
    assert not config.exists(), "an upgrade would replace it"
    config.write_text("[server]")
    for previous_version in ("", "0.1.0-1"):
        script("postinst", "configure", previous_version)
        assert config.read_text() == "[server]"
    script("postrm", "purge")
    script("postinst", "configure", "")
    assert tomllib.loads(config.read_text())["resources"] == {"shards": "auto"}


def check_worker(folder: Path, start: list[str]) -> None:
    """The packaged server finds its worker, and takes it along when only the server gets SIGTERM."""
    with server(folder / "worker", start, str(folder / "none"), WORKER__ENABLED="true") as process:
        address = re.search(r" http=(\S+)", first_line(process))[1]
        listing = ("admin", "--admin-url", f"http://{address}", "functions", "list")
        until("the worker responds", lambda: run(*listing)[0] == 0)
        children = [pid for file in Path(f"/proc/{process.pid}/task").glob("*/children") for pid in file.read_text().split()]
        [worker] = [exe for pid in children if (exe := Path(f"/proc/{pid}/exe")).readlink().name == "meridian-worker"]
        process.terminate()
        assert process.wait(30) == 0
        assert not worker.exists()


def check_unit(folder, text):
    if not shutil.which("systemd-analyze"):
        print("NOT RUN: there is no systemd-analyze to verify the unit")
        return
    unit = folder / "meridian.service"
    unit.write_text(text)
    verified = subprocess.run(["systemd-analyze", "verify", "--man=no", unit], capture_output=True, text=True, timeout=60)
    assert verified.returncode == 0 and unit.name not in verified.stderr, verified.stderr
    rated = said("systemd-analyze", "security", "--offline=true", unit)
    exposure = float(re.search(r"exposure level for \S+ ([\d.]+)", rated)[1])
    print("exposure", exposure)
    assert exposure <= EXPOSURE_MAX, rated


def main(folder):
    hang_up = ["sh", "-c", 'kill -HUP "$MAINPID"']
    check_life(folder / "abstract", Manager(f"@meridian-test-{os.getpid()}"), [BINARY, "server"], hang_up)
    check_waiting(folder)
    check_nobody_listens(folder)
    if not shutil.which("dpkg-deb") or not shutil.which("readelf"):
        print("NOT RUN: the package needs dpkg-deb and readelf")
        return
    root = unpack(folder)
    check_configuration(root)
    text = re.sub("(/usr/bin|/etc)/meridian", rf"{root}\g<0>", (root / "lib/systemd/system/meridian.service").read_text())
    unit = dict(re.findall(r"^(\w+)=(.*)$", text, re.MULTILINE))
    assert unit["Type"] == "notify"
    assert "\nStartLimitIntervalSec=0\n" in text.split("[Service]")[0], "systemd must keep restarting the server"
    start, reload = (shlex.split(unit[key].replace("$$", "$")) for key in ("ExecStart", "ExecReload"))
    check_life(folder / "unit", Manager(str(folder / "notify")), start, reload)
    check_worker(folder, start)
    check_unit(folder, text)


if __name__ == "__main__":
    main(Path(sys.argv[1]))
