"""A podman service with its own storage, network and processes, and Docker Compose as its client."""

import os
import re
import shutil
import subprocess
import sys
import threading
from pathlib import Path

from region import BINARY, run, until

ROOT = Path(__file__).resolve().parents[4]
# `.ci/podman` fills it.
TOOLS = ROOT / "target/podman"
NAMESPACES = ["unshare", "--mount", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"]
INSIDE = "MERIDIAN_TEST_PODMAN"
SOCKET = "/run/podman.sock"
COMMAND_TIMEOUT_S = 300
# Nothing here needs cgroups, systemd, or limits above those of the caller.
CONTAINERS_CONF = f"""
[containers]
cgroups = "disabled"
default_ulimits = []
log_driver = "k8s-file"

[engine]
cgroup_manager = "cgroupfs"
events_logger = "file"
lock_type = "file"
runtime = "crun"
conmon_path = ["{TOOLS}/bin/conmon"]
helper_binaries_dir = ["{TOOLS}/lib/podman", "{TOOLS}/bin"]

[engine.runtimes]
crun = ["{TOOLS}/bin/crun"]

[network]
network_backend = "netavark"
firewall_driver = "iptables"
network_config_dir = "/run/podman-networks"
"""


def enter_namespaces() -> bool:
    """Runs the scenario again in namespaces that end with it. False if the machine does not allow that."""
    if INSIDE in os.environ:
        return True
    if subprocess.run([*NAMESPACES, "true"], capture_output=True).returncode != 0:
        return False
    # As the first process, the shell reaps the containers' monitors.
    init = ["bash", "-c", '"$@"; exit', "init"]
    sys.stdout.flush()
    os.execvpe(NAMESPACES[0], [*NAMESPACES, *init, *sys.orig_argv], os.environ | {INSIDE: "1"})


def prepare_namespaces(folder: Path) -> None:
    """Hides the machine's own containers and name servers."""
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    subprocess.run(["mount", "-t", "tmpfs", "tmpfs", "/run"], check=True)
    (folder / "lib").mkdir()
    subprocess.run(["mount", "--bind", folder / "lib", "/var/lib"], check=True)
    # Where it is a link into /run, it is gone already.
    if Path("/etc/resolv.conf").exists():
        (folder / "resolv.conf").write_text("nameserver 127.0.0.1\n")
        subprocess.run(["mount", "--bind", folder / "resolv.conf", "/etc/resolv.conf"], check=True)
    # crun refuses a machine that has both versions of cgroups.
    if os.path.ismount("/sys/fs/cgroup/unified"):
        subprocess.run(["umount", "/sys/fs/cgroup/unified"], check=True)


def image_files(binary: Path, destination: str) -> dict[str, Path]:
    """A binary and its libraries, by their paths in an image."""
    files = {destination: binary}
    libraries = subprocess.run(["ldd", binary], env={"PATH": os.environ["PATH"]}, capture_output=True, text=True).stdout
    # The loader keeps its path. It has no cache in the image, so the libraries go where it always looks.
    for name, path in re.findall(r"(?:(\S+) => )?(/\S+) \(0x", libraries):
        files[f"/usr/lib/{name}" if name else path] = Path(path)
    return files


class Podman:
    def __init__(self, folder: Path) -> None:
        self.folder = folder
        prepare_namespaces(folder)
        (folder / "containers.conf").write_text(CONTAINERS_CONF)
        self.environment = {
            "PATH": os.pathsep.join([str(TOOLS / "bin"), os.environ["PATH"], "/usr/sbin"]),
            "HOME": str(folder),
            "CONTAINERS_CONF": str(folder / "containers.conf"),
            "STORAGE_DRIVER": "vfs",
            "DOCKER_HOST": f"unix://{SOCKET}",
        }
        with (folder / "podman.log").open("ab") as log:
            command = ["podman", "system", "service", "--time=0", f"unix://{SOCKET}"]
            self.service = subprocess.Popen(command, env=self.environment, stdout=log, stderr=log)
        until("podman listens", Path(SOCKET).exists, 60)
        self.stopping = threading.Event()
        self.health_checker = threading.Thread(target=self.check_health, daemon=True)
        self.health_checker.start()

    def attempt(self, *command: str) -> subprocess.CompletedProcess[str]:
        options = {"stdin": subprocess.DEVNULL, "capture_output": True, "text": True, "timeout": COMMAND_TIMEOUT_S}
        return subprocess.run(command, env=self.environment, **options)

    def must(self, *command: str) -> str:
        done = self.attempt(*command)
        assert done.returncode == 0, f"{' '.join(command)}: exit {done.returncode}: {done.stdout}{done.stderr}"
        return done.stdout

    def check_health(self) -> None:
        """podman leaves the timing of health checks to systemd, which does not run here."""
        while not self.stopping.wait(1):
            for container in self.attempt("podman", "ps", "--quiet", "--filter=health=starting").stdout.split():
                self.attempt("podman", "healthcheck", "run", container)

    def build_image(self) -> None:
        """Builds the last stage of deploy/Dockerfile, with the binary under test in place of the first stage's result."""
        context = self.folder / "context"
        (context / "volume").mkdir(parents=True)
        for path, source in image_files(Path(BINARY), "/usr/bin/meridian").items():
            target = Path(f"{context}/image{path}")
            target.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(source, target)

        dockerfile = (ROOT / "deploy/Dockerfile").read_text()
        last_stage = dockerfile[dockerfile.rindex("\nFROM ") :]
        (context / "Dockerfile").write_text(last_stage.replace("--from=build ", ""))
        version = run("--version")[1].split()[1]
        policy = f"--signature-policy={TOOLS}/etc/containers/policy.json"
        self.must("podman", "build", "--quiet", "--layers=false", policy, f"--tag=meridian:{version}", str(context))
        shutil.rmtree(context)

    def close(self) -> None:
        self.stopping.set()
        self.health_checker.join()
        self.service.terminate()
        self.service.wait()
        # The image is large, and the logs are not in it.
        shutil.rmtree("/var/lib/containers/storage/vfs", ignore_errors=True)
