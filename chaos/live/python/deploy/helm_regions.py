"""The example in deploy/helm/two-regions: real nodes run from the rendered chart, and `geo connect` joins them.

Each Kubernetes cluster resolves only its own pods and the names of load balancers. Clients of four protocols know one address,
that of deploy/haproxy/haproxy.cfg, and follow a failover.
"""

import base64
import json
import os
import subprocess
import sys
from contextlib import ExitStack, closing, suppress
from pathlib import Path
from typing import Any

import kubernetes_validate
import pika
import pulsar
import yaml
from geo.proxied_regions import CONFIG, find_haproxy
from geo.proxy_clients import KAFKA_SETTINGS
from helm_chart import CHART, HELM, HOSTNAME, IMAGE, POD_NAME, helm, target_ports
from kafka.kafka_clients import TIMEOUT, Clients
from pods import Pod, one, step_apart
from region import QUIET, run, until
from services.fixtures import Mqtt, amqp_channel, amqp_take

EXAMPLE = CHART.parent / "two-regions"
NAMESPACE = "acme/orders"
LOGIN = f"admin@{NAMESPACE}"
PULSAR_TOPIC = f"{NAMESPACE}/pulsar"
PROBE = f"/readyz/primary/{NAMESPACE}"
type Manifest = dict[str, Any]


def render(name: str) -> list[Manifest]:
    done = helm(IMAGE, "template", name, CHART, "-f", EXAMPLE / "common.yaml", "-f", EXAMPLE / f"{name}.yaml")
    assert done.returncode == 0, done.stderr
    objects = [it for it in yaml.safe_load_all(done.stdout) if it]
    for it in objects:
        kubernetes_validate.validate(it, "1.25", strict=True)
    return objects


class ClusterPod(Pod):
    """It has the /etc/hosts of its cluster, and its listeners bind only its own address."""

    def __init__(self, hosts: Path, objects: list[Manifest], index: int, address: str) -> None:
        super().__init__(hosts.parent, objects, index, address)
        self.command_prefix = ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"', hosts]
        self.cluster_host, self.host = self.host, address

    def moved(self, text: str) -> str:
        return super().moved(text).replace("://0.0.0.0:", f"://{self.address}:")


class KubernetesCluster:
    """One release, with its pods at 127.63.NUMBER.1 and up, and its load balancers."""

    def __init__(self, folder: Path, name: str, number: int) -> None:
        self.hosts = folder / f"{name}.hosts"
        self.balancer_config = folder / f"{name}-balancer.cfg"
        self.balancer_address = f"127.63.{number}.100"
        key = base64.b64encode((folder / "secret.key").read_bytes())
        secret = {"kind": "Secret", "metadata": {"name": f"{name}-token-symmetric-key"}, "data": {"SECRETKEY": key}}
        objects = [*render(name), secret]
        count = one(objects, "StatefulSet")["spec"]["replicas"]
        self.pods = [ClusterPod(self.hosts, objects, index, f"127.63.{number}.{index + 1}") for index in range(count)]
        self.balancers = [it for it in objects if it["kind"] == "Service" and it["spec"].get("type") == "LoadBalancer"]
        for service in self.balancers:
            assert len({port.get("protocol", "TCP") for port in service["spec"]["ports"]}) == 1, service

    def selected(self, service: Manifest) -> list[ClusterPod]:
        return [pod for pod in self.pods if service["spec"]["selector"].get(POD_NAME, pod.name) == pod.name]

    def public_names(self) -> str:
        """The name of a Service with one pod leads to that pod. HAProxy stands in for a Service with several."""
        lines = []
        for service in self.balancers:
            pods = self.selected(service)
            address = pods[0].address if len(pods) == 1 else self.balancer_address
            if name := service["metadata"]["annotations"].get(HOSTNAME):
                lines.append(f"{address} {name}\n")
        return "".join(lines)

    def start(self, stack: ExitStack, public_names: str) -> None:
        self.hosts.write_text(public_names + "".join(f"{pod.address} {pod.cluster_host}\n" for pod in self.pods))
        for pod in self.pods:
            pod.launch()
            stack.callback(pod.kill)
        for pod in self.pods:
            pod.ready()

    def start_balancer(self, stack: ExitStack) -> str:
        """Returns the bootstrap name."""
        [service] = [it for it in self.balancers if len(self.selected(it)) > 1]
        lines = ["defaults", "mode tcp", "timeout connect 1s", "timeout client 1h", "timeout server 1h"]
        for port, target in target_ports(service).items():
            lines += [f"listen port-{port}", f"bind {self.balancer_address}:{port}"]
            lines += [f"server {pod.name} {pod.address}:{target}" for pod in self.pods]
        self.balancer_config.write_text("\n".join(lines) + "\n")
        start_haproxy(stack, self.balancer_config, self.balancer_config.with_suffix(".log"), {})
        return service["metadata"]["annotations"][HOSTNAME]


def start_haproxy(stack: ExitStack, config: Path, log: Path, variables: dict[str, str]) -> None:
    output = stack.enter_context(log.open("ab"))
    process = subprocess.Popen([find_haproxy(), "-f", config], env=os.environ | variables, stdout=output, stderr=output)
    stack.callback(process.wait)
    stack.callback(process.kill)


def must(*words: str) -> str:
    code, out, error = run(*words)
    assert code == 0, (words, code, out, error)
    return out


class OneAddressClients:
    """A client of each protocol, which connects to the proxy on 127.0.0.1."""

    def __init__(self, token: str) -> None:
        self.token = token
        self.password = f"token:{token}"

    def pulsar_client(self) -> closing[pulsar.Client]:
        return closing(pulsar.Client("pulsar://127.0.0.1:6650", pulsar.AuthenticationToken(self.token), logger=QUIET))

    def kafka(self) -> Clients:
        login = {"security.protocol": "sasl_plaintext", "sasl.mechanism": "PLAIN", "sasl.username": LOGIN}
        return Clients(9092, settings=KAFKA_SETTINGS | login | {"sasl.password": self.password})

    def mqtt(self, client_id: str) -> Mqtt:
        def log_in(client: Any) -> None:
            client.username_pw_set(LOGIN, self.password)

        return Mqtt(1883, client_id, clean=False, prepare=log_in, SessionExpiryInterval=3600)

    def amqp(self) -> pika.adapters.blocking_connection.BlockingChannel:
        return amqp_channel(5672, NAMESPACE, login=(LOGIN, self.password))

    def subscribe(self) -> None:
        with self.pulsar_client() as client:
            client.subscribe(PULSAR_TOPIC, "app")
        self.kafka().create("kafka")
        with self.mqtt("subscriber") as subscriber:
            assert not subscriber.subscribe("mqtt").is_failure
        channel = self.amqp()
        channel.queue_declare("amqp", durable=True)
        channel.connection.close()

    def publish(self, payload: bytes) -> None:
        with self.pulsar_client() as client:
            client.create_producer(PULSAR_TOPIC).send(payload)
        self.kafka().send("kafka", [{"value": payload}])
        with self.mqtt("publisher") as publisher:
            assert not publisher.publish("mqtt", payload).is_failure
        channel = self.amqp()
        channel.basic_publish("", "amqp", payload, pika.BasicProperties(delivery_mode=2), mandatory=True)
        channel.connection.close()

    def receive(self, count: int) -> dict[str, list[bytes]]:
        received = {"kafka": [record.value() for record in self.kafka().read("kafka")]}
        with self.pulsar_client() as client:
            consumer = client.subscribe(PULSAR_TOPIC, "app")
            received["pulsar"] = [consumer.receive(TIMEOUT * 1000).data() for _ in range(count)]
        with self.mqtt("subscriber") as subscriber:
            received["mqtt"] = [message.payload for message in subscriber.take(count)]
        received["amqp"] = [body for _, _, body in amqp_take(self.amqp(), "amqp", count)]
        return received


def region_at(admin_url: str) -> str | None:
    with suppress(ValueError):
        return json.loads(run("geo", "status", "--admin-url", admin_url, "-o", "json")[1])["region"]
    return None


def connect_and_protect(east_url: str, west_url: str, witness: KubernetesCluster) -> None:
    """The commands of docs/guides/install.md."""
    until("the load balancers listen", lambda: (region_at(east_url), region_at(west_url)) == ("east", "west"))
    # A region on empty volumes has nothing to serve as a second primary, and has its transaction coordinators.
    for tenant, namespaces in (("public", []), ("pulsar", ["pulsar/system"])):
        assert json.loads(must("admin", "namespaces", "list", tenant, "--admin-url", west_url, "-o", "json")) == namespaces
    said = must("geo", "connect", "--admin-url", east_url, "--peer-admin-url", west_url, "-o", "json")
    assert said.count("-quic.east.example.com:6660") == 3 and "cluster.local" not in said, said
    must("geo", "add-witness", "--admin-url", east_url, "--url", f"http://{witness.pods[0].address}:8080")
    must("admin", "tenants", "create", "acme", "--admin-url", east_url)
    must("admin", "namespaces", "create", NAMESPACE, "--admin-url", east_url)
    protection = ("--namespace", NAMESPACE, "--primary", "east", "--standby", "west", "--auto-failover", "5s")
    must("geo", "protect", "--admin-url", east_url, *protection)


def is_ready(admin_url: str, standby: str) -> bool:
    return run("geo", "check", "--admin-url", admin_url, "--to", standby)[0] == 0


def replace_gateway(region: KubernetesCluster) -> None:
    nodes = region.pods[0].http("GET", "/admin/v2/cluster/status")["nodes"]
    [address] = [node["peerAddress"] for node in nodes if node["gateway"]]
    [gateway] = [pod for pod in region.pods if address.startswith(pod.cluster_host)]
    gateway.stop()
    gateway.start()


def main(folder: Path) -> None:
    if not (HELM and find_haproxy()):
        print("NOT RUN: there is no helm or no haproxy; .ci/helm and .ci/haproxy fetch them")
        return
    if not step_apart(folder):
        print("NOT RUN: the chart's example needs a system that allows network namespaces")
        return
    # HAProxy also asks DNS, which must stay inside this network.
    (folder / "resolv.conf").write_text("nameserver 127.0.0.1\n")
    subprocess.run(["mount", "--bind", folder / "resolv.conf", "/etc/resolv.conf"], check=True)
    must("token", "keygen", "--out", str(folder / "secret.key"))
    token = must("token", "create", "--secret-key", str(folder / "secret.key"), "--subject", "admin").strip()
    os.environ["MERIDIAN_AUTH_TOKEN"] = f"token:{token}"
    clusters = [KubernetesCluster(folder, name, number) for number, name in enumerate(("east", "west", "witness"), 1)]
    east, west, witness = clusters
    public_names = "".join(cluster.public_names() for cluster in clusters)
    (folder / "hosts").write_text(public_names)
    for pod in west.pods:
        pod.token = token

    with ExitStack() as stack:
        for cluster in clusters:
            cluster.start(stack, public_names)
        bootstrap = {"EAST_1": east.start_balancer(stack), "WEST_1": west.start_balancer(stack)}
        east_url, west_url = (f"http://{name}:8080" for name in bootstrap.values())
        connect_and_protect(east_url, west_url, witness)

        start_haproxy(stack, CONFIG, folder / "proxy.log", bootstrap | {"NAMESPACE": NAMESPACE})
        until("the proxy has found the standby", lambda: "primary/west-1 is DOWN" in (folder / "proxy.log").read_text())
        clients = OneAddressClients(token)
        clients.subscribe()
        replace_gateway(west)
        clients.publish(b"before")
        # The standby redirects this client to an address that it can reach.
        must("produce", f"{NAMESPACE}/redirected", "-m", "hello", "--service-url", f"pulsar://{bootstrap['WEST_1']}:6650")
        until("west has everything", lambda: is_ready(east_url, "west"), 90)

        for pod in east.pods:
            pod.kill()
        until("west takes over", lambda: all(pod.ask("GET", PROBE)[0] == 200 for pod in west.pods), 60)
        until("the proxy follows", lambda: region_at("http://127.0.0.1:8080") == "west")
        clients.publish(b"after")
        received = clients.receive(2)
        assert received == {protocol: [b"before", b"after"] for protocol in ("kafka", "pulsar", "mqtt", "amqp")}, received


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve())
    sys.stdout.flush()
    os._exit(0)
