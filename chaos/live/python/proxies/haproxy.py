"""HAProxy as a TCP load balancer, with a generated configuration."""

import socket
import subprocess
from pathlib import Path

from region import until

DEFAULTS = "defaults\n    mode tcp\n    timeout connect 10s\n    timeout client 1h\n    timeout server 1h\n"


def accepts_connections(host: str, port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex((host, port)) == 0


def start_haproxy(program: str, folder: str, host: str, backends: dict[int, list[str]]) -> subprocess.Popen[bytes]:
    """`backends` has, for each port of `host`, the address and options of each server. They get connections in turn."""
    lines = [DEFAULTS]
    for port, servers in backends.items():
        lines += [f"listen port-{port}", f"    bind {host}:{port}", "    balance roundrobin"]
        lines += [f"    server node-{index} {server}" for index, server in enumerate(servers)]
    config = Path(folder, "haproxy.cfg")
    config.write_text("\n".join(lines) + "\n")
    process = subprocess.Popen([program, "-f", config])
    until("HAProxy listens", lambda: all(accepts_connections(host, port) for port in backends))
    return process
