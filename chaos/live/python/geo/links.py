"""Regions whose links pass through UDP relays, so that a test can cut a region off, or delay and drop packets."""

import contextlib
import heapq
import itertools
import random
import select
import socket
import threading
import time
from collections import Counter, defaultdict

from cluster import Cluster
from functions.fixture import Worker
from region import free_ports, run, until
from services.fixtures import Server

PROTOCOLS = ("kafka", "mqtt", "amqp")
# A link with a limited rate drops the packets that would wait for longer.
QUEUE_S = 0.1
IP_AND_UDP_HEADER_BYTES = 28


class OneNode(Server):
    def __init__(self, pulsar_port, *arguments, **options):
        self.pulsar_port = pulsar_port
        super().__init__(*arguments, **options)

    def start(self):
        self.ports["pulsar"] = self.pulsar_port
        super().start()


class ThreeNodes(Cluster):
    def config(self, index, ports, founders=None, join=None):
        ports |= {protocol: free_ports(1)[0] for protocol in PROTOCOLS if protocol not in ports}
        lines = "".join(f"{protocol}_port = {ports[protocol]}\n" for protocol in PROTOCOLS)
        return super().config(index, ports, founders, join).replace("[server]\n", f"[server]\n{lines}")


class Site:
    """A region of one node or three, with all client ports. Its first node listens on `pulsar_port`."""

    def __init__(self, folder, name, number, count=1, protocols=PROTOCOLS, pulsar_port=None):
        self.name, self.is_cut, self.worker = name, False, None
        pulsar_port = pulsar_port or free_ports(1)[0]
        if count == 1:
            self.nodes = [OneNode(pulsar_port, folder, name, "--region-number", str(number), protocols=protocols)]
        else:
            plans = [dict(zip(("pulsar", "http", "quic", "peer"), free_ports(4), strict=True)) for _ in range(count)]
            plans[0]["pulsar"] = pulsar_port
            self.nodes = ThreeNodes(folder, name, count, number, plans=plans).nodes
        self.node = self.nodes[0]

    def add_worker(self, *flags):
        """One worker for the region, which is killed and started with its nodes."""
        self.worker = Worker(f"{self.name}-worker", self.nodes, *flags)
        until(f"{self.name} has a worker", lambda: self.ask("GET", "/admin/v3/functions/builtins")[0] == 200)

    def ask(self, method, path, body=None):
        """The response of the first node that does not redirect the request."""
        responses = (node.ask(method, path, body) for node in self.nodes)
        return next((response for response in responses if response[0] != 307), (307, "every node redirects"))

    def http(self, method, path, body=None):
        status, answer = self.ask(method, path, body)
        assert status < 300, f"{method} {path}: {status} {answer}"
        return answer

    def cli(self, *words):
        """The exit code and the output of a command that asks this region."""
        code, out, err = run(*words, "--admin-url", f"http://127.0.0.1:{self.node.ports['http']}")
        return code, out + err

    def must(self, *words):
        code, said = self.cli(*words)
        assert code == 0, f"{' '.join(words)}: exit {code}: {said}"
        return said

    def kill(self):
        for node in self.nodes:
            node.kill()
        if self.worker:
            self.worker.kill()

    def start(self):
        if len(self.nodes) == 1:
            self.node.start()
        else:
            for node in self.nodes:
                node.launch()
            for node in self.nodes:
                node.ready()
        if self.worker:
            self.worker.start()


class Network:
    """Carries the packets between regions: one way takes `delay_s`, and the fraction `loss` is dropped.

    With `bits_per_s`, each direction between two regions has that rate, and `carried_bytes` counts its traffic.
    """

    def __init__(self, delay_s=0.0, loss=0.0, bits_per_s=None):
        self.delay_s, self.loss, self.bits_per_s, self.sites = delay_s, loss, bits_per_s, []
        self.lock, self.busy_until, self.carried_bytes = threading.Lock(), defaultdict(float), Counter()

    def join(self, site, among=None):
        """Registers a region and the earlier ones, or those named, in each other."""
        for other in among or self.sites:
            for own, remote in ((site, other), (other, site)):
                self.divert(own, remote, "PUT")
        self.sites.append(site)
        return site

    def divert(self, own, remote, method="POST"):
        """Makes one region reach another through relays."""
        record = remote.http("GET", f"/admin/v2/clusters/{remote.name}")
        relays = ",".join(f"127.0.0.1:{self.relay(own, remote, node.ports['quic'])}" for node in remote.nodes)
        own.http(method, f"/admin/v2/clusters/{remote.name}", record | {"replicatorUrl": f"quic://{relays}"})

    def relay(self, own, remote, port):
        front = socket.socket(type=socket.SOCK_DGRAM)
        front.bind(("127.0.0.1", 0))
        threading.Thread(target=self.forward, args=(front, port, (own, remote)), daemon=True).start()
        return front.getsockname()[1]

    def transmit(self, source: Site, target: Site, size: int) -> float | None:
        """When a packet has left the link's queue, or None if the queue is full."""
        now, link = time.monotonic(), (source.name, target.name)
        if not self.bits_per_s:
            return now
        size += IP_AND_UDP_HEADER_BYTES
        with self.lock:
            if self.busy_until[link] > now + QUEUE_S:
                return None
            self.busy_until[link] = max(now, self.busy_until[link]) + 8 * size / self.bits_per_s
            self.carried_bytes[link] += size
            return self.busy_until[link]

    def forward(self, front, port, ends):
        backs, delayed, order = {}, [], itertools.count()
        while True:
            timeout = max(0, delayed[0][0] - time.monotonic()) if delayed else None
            for ready in select.select([front, *backs.values()], [], [], timeout)[0]:
                with contextlib.suppress(OSError):
                    data, sender = ready.recvfrom(65536)
                    sent_at = self.transmit(*(ends if ready is front else reversed(ends)), len(data))
                    if sent_at is None or any(site.is_cut for site in ends) or random.random() < self.loss:
                        continue
                    if ready is not front:
                        hop = front, next(address for address, back in backs.items() if back is ready)
                    else:
                        if sender not in backs:
                            backs[sender] = socket.socket(type=socket.SOCK_DGRAM)
                        hop = backs[sender], ("127.0.0.1", port)
                    heapq.heappush(delayed, (sent_at + self.delay_s, next(order), data, *hop))
            while delayed and delayed[0][0] <= time.monotonic():
                _, _, data, through, to = heapq.heappop(delayed)
                with contextlib.suppress(OSError):
                    through.sendto(data, to)
