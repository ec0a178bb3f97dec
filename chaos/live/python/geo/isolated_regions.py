"""Three-node regions and a witness, each in its own network namespace. Needs root and `ip`."""

import subprocess

from geo.proxied_regions import ProxiedSite, start_nodes
from geo.witness import Witness
from netns import Net, ip

NODES = 3
BRIDGE_HARDWARE_ADDRESS = "02:00:00:00:00:01"


class RegionNet(Net):
    """Each namespace has an address per node. Clients run outside the namespaces, on the bridge's address."""

    def build(self, tag: str) -> None:
        super().build(tag)
        self.bridge_ports = [f"mv{tag}-{index}" for index in range(len(self.names))]
        # A bridge otherwise takes the address of one of its ports, and changes it when that port leaves.
        ip("link", "set", self.bridge, "address", BRIDGE_HARDWARE_ADDRESS)
        for index, name in enumerate(self.names):
            for host in self.node_hosts(index)[1:]:
                ip("-n", name, "addr", "add", f"{host}/24", "dev", "eth0")
        self.pin_neighbours()

    def node_hosts(self, index: int) -> list[str]:
        return [self.hosts[index], *(f"{self.prefix}.{100 * node + index}" for node in range(1, NODES))]

    def pin_neighbours(self) -> None:
        """Keeps a cut silent: after a failed ARP request, a sender would get "no route to host" at once."""
        neighbours = {f"{self.prefix}.1": BRIDGE_HARDWARE_ADDRESS}
        for index, name in enumerate(self.names):
            neighbours |= dict.fromkeys(self.node_hosts(index), self.hardware_address(name))
        for options, device in [((), self.bridge), *((("-n", name), "eth0") for name in self.names)]:
            for host, address in neighbours.items():
                ip(*options, "neigh", "replace", host, "lladdr", address, "nud", "permanent", "dev", device)


class IsolatedSite(ProxiedSite):
    def __init__(self, folder: str, name: str, net: RegionNet, index: int, ports: dict[str, int]) -> None:
        self.bridge, self.bridge_port = net.bridge, net.bridge_ports[index]
        super().__init__(name, start_nodes(folder, name, index + 1, net.node_hosts(index), ports, net.command(index)))

    def cut(self) -> None:
        """Drops all packets from and to the region, including those of clients. Its nodes still reach each other."""
        ip("link", "set", self.bridge_port, "nomaster")

    def reconnect(self) -> None:
        ip("link", "set", self.bridge_port, "master", self.bridge)


class IsolatedWitness(Witness):
    def __init__(self, folder: str, net: RegionNet, index: int) -> None:
        self.host, self.command_prefix = net.hosts[index], net.command(index)
        super().__init__(folder, flags=("--bind", self.host, "--insecure"))

    def spawn(self, command: list[str]) -> subprocess.Popen[bytes]:
        return super().spawn([*self.command_prefix, *command])
