"""Nodes with advertised listeners behind TCP forwarders, which stand in for a NAT."""

import os
import socket
import threading
from contextlib import suppress
from itertools import count
from pathlib import Path
from urllib.parse import urlsplit

from cluster import Cluster
from region import BINARY, Region, free_ports, reserve

ORDINARY_HOST = "127.0.0.1"
HOSTS = (f"127.63.0.{number}" for number in count(1))
NAMESPACE = "public/default"
PLAINTEXT, TLS = ("pulsar", "kafka", "http"), ("pulsar+ssl", "kafka+ssl", "https")


def lookup_path(topic):
    return f"/lookup/v2/topic/persistent/{NAMESPACE}/{topic}"


def consecutive_ports(size):
    while True:
        (first,) = free_ports(1)
        if first + size <= 65536 and all(reserve(first + offset) for offset in range(1, size)):
            return list(range(first, first + size))


class Forwarder:
    """Forwards one TCP port to a port of a node, and keeps the bytes of each connection."""

    def __init__(self, host, port, target_port):
        self.port, self.target_port, self.address = port, target_port, f"{host}:{port}"
        self.requests, self.responses = [], []
        threading.Thread(target=self.accept, args=(socket.create_server((host, port)),), daemon=True).start()

    def accept(self, server):
        while True:
            client, _ = server.accept()
            try:
                node = socket.create_connection((ORDINARY_HOST, self.target_port))
            except OSError:
                client.close()
                continue
            threading.Thread(target=self.forward, args=(client, node), daemon=True).start()

    def forward(self, client, node):
        with client, node:
            responses = threading.Thread(target=copy_stream, args=(node, client, self.responses), daemon=True)
            responses.start()
            copy_stream(client, node, self.requests)
            responses.join()

    def received(self, payload):
        return any(payload in stream for stream in self.requests)

    def delivered(self, payload):
        return any(payload in stream for stream in self.responses)

    def byte_count(self):
        return sum(map(len, self.requests + self.responses))


def copy_stream(source, target, streams):
    streams.append(stream := bytearray())
    with suppress(OSError):
        target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        while data := source.recv(1 << 16):
            stream += data
            target.sendall(data)
    with suppress(OSError):
        target.shutdown(socket.SHUT_WR)


class Listener:
    """One listener of one node. `targets` has the node's ports behind it, by scheme and shard."""

    def __init__(self, name, targets, opens_ports=False):
        self.name, self.host, self.opens_ports = name, next(HOSTS), opens_ports
        self.forwarders = {
            scheme: [Forwarder(self.host, *pair) for pair in zip(consecutive_ports(len(ports)), ports, strict=True)]
            for scheme, ports in targets.items()
        }

    def address(self, scheme, shard=0):
        return self.forwarders[scheme][shard].address

    def url(self, scheme, shard=0):
        return f"{scheme}://{self.address(scheme, shard)}"

    def bound_port(self, scheme):
        return self.forwarders[scheme][0].target_port


def listener_with_ports(name, schemes, shards=1):
    targets = {scheme: consecutive_ports(1 if scheme.startswith("http") else shards) for scheme in schemes}
    return Listener(name, targets, opens_ports=True)


def listener_settings(listeners):
    """The values of --advertised-listeners and --bind-addresses."""
    entries = [(listener, scheme) for listener in listeners for scheme in listener.forwarders]
    advertised = [f"{listener.name}:{listener.url(scheme)}" for listener, scheme in entries]
    bound = [f"{it.name}:{scheme}://{ORDINARY_HOST}:{it.bound_port(scheme)}" for it, scheme in entries if it.opens_ports]
    return ",".join(advertised), ",".join(bound)


class ListenerCluster(Cluster):
    """A region whose nodes have these shard counts, with `external` and the listeners in `named`."""

    def __init__(self, folder, name, number, shards, named):
        self.shards, self.shard_bases, self.listeners = shards, [], []
        plans = [dict(zip(("pulsar", "kafka", "http", "quic", "peer"), free_ports(5), strict=True)) for _ in shards]
        for ports, shard_count in zip(plans, shards, strict=True):
            shard_ports = consecutive_ports(4 * shard_count)
            self.shard_bases.append(shard_ports[0])
            ordinary = {"pulsar": [ports["pulsar"], *shard_ports[:-4:4]], "http": [ports["http"]]}
            external = listener_with_ports("external", PLAINTEXT, shard_count)
            self.listeners.append({"external": external} | {each: Listener(each, ordinary) for each in named})
        super().__init__(folder, name, len(shards), number, plans=plans)

    def config(self, index, ports):
        lines = f"kafka_port = {ports['kafka']}\nshard_port_base = {self.shard_bases[index]}\n"
        if listeners := self.listeners[index].values():
            lines += 'advertised_listeners = "{}"\nbind_addresses = "{}"\n'.format(*listener_settings(listeners))
        config = super().config(index, ports).replace("[server]\n", f"[server]\n{lines}")
        if len(self.shards) == 1:
            config = config.partition("[node]")[0]
        return f"{config}[resources]\nshards = {self.shards[index]}\n"

    def restart(self, node, listeners):
        node.stop()
        self.listeners[node.index] = listeners
        Path(node.config).write_text(self.config(node.index, node.ports))
        node.start()

    def first(self, name):
        return self.listeners[0][name]

    def forwarders(self, name, scheme):
        """Of every node and shard."""
        return [each for listeners in self.listeners if name in listeners for each in listeners[name].forwarders[scheme]]

    def addresses(self, name, scheme):
        return {forwarder.address for forwarder in self.forwarders(name, scheme)}

    def topics(self):
        """A topic for each node index and shard."""
        found = {}
        for number in range(200):
            url = self.answered("GET", lookup_path(topic := f"orders-{number}"))["brokerUrl"]
            node = self.by_url(url)
            found.setdefault((node.index, node.shard_ports("pulsar").index(urlsplit(url).port)), topic)
            if len(found) == sum(self.shards):
                return found
        raise AssertionError(f"a shard owns no topic: {found}")


class TlsServer(Region):
    """With --tls, instructions for clients precede the ready line."""

    def start(self):
        os.makedirs(self.folder)
        ports = [f"--{name}-port=0" for name in ("pulsar", "http", "quic", "pulsar-tls", "kafka-tls", "https")]
        self.process = self.spawn([BINARY, "server", "--data", self.folder, "--tls", *ports, *self.flags])
        assert any(line.startswith(b"ready ") for line in self.process.stdout), self.logged()
