"""The Helm chart: what it renders fits the schemas of Kubernetes, values that cannot work are refused, and real nodes run from
it, with TLS and tokens. They start at once before their names exist, form a region, and go on when they get other addresses or
lose a volume. A witness from the chart joins two regions. A pod with external access advertises its Service."""

import base64
import json
import os
import shutil
import socket
import subprocess
import sys
import tomllib
from contextlib import ExitStack, closing
from pathlib import Path

import kubernetes_validate
import pulsar
import yaml
from kafka.kafka_clients import TIMEOUT, Clients
from pods import Pod, one, publish_names, step_apart
from region import BINARY, QUIET, drain, joined, run, until

ROOT = Path(__file__).resolve().parents[3]
CHART = ROOT / "deploy/helm/meridian"
# `.ci/helm` puts one there.
HELM = shutil.which("helm", path=os.pathsep.join([os.environ["PATH"], str(ROOT / "target/helm/bin")]))
TOPIC = "persistent://public/default/moving"
IMAGE = {"images": {"broker": {"repository": "meridian"}}}
OPEN = {**IMAGE, "meridian": {"insecure": True}}
GUARDED = {
    **IMAGE,
    "clusterName": "east",
    "tls": {"enabled": True, "broker": {"enabled": True}},
    "auth": {
        "authentication": {"enabled": True, "jwt": {"enabled": True, "usingSecretKey": True}},
        "authorization": {"enabled": True},
    },
    "meridian": {"regionNumber": 7, "config": {"node": {"watchdog_ms": 0}}},
    "broker": {"configData": {"PULSAR_MEM": "-Xms128m\n-Xmx256m\n", "PULSAR_PREFIX_maxMessageSize": 2097152}},
}
# As a user of Pulsar's chart has them.
ACCUSTOMED = {
    "namespace": "pulsar",
    "labels": {"team": "1"},
    "components": {"zookeeper": True},
    "images": {"imagePullSecrets": ["pull"], "broker": {"repository": "meridian", "tag": 20270101}},
    "volumes": {"persistence": False},
    "meridian": {"identitySecret": "mine"},
    "auth": {"authentication": {"enabled": True, "openid": {"enabled": True, "openIDAllowedAudiences": ["a", "b"]}}},
    "broker": {
        "replicaCount": 1,
        "affinity": {"type": "preferredDuringSchedulingIgnoredDuringExecution"},
        "nodeSelector": {"pool": "fast"},
        "tolerations": [{"key": "fast", "operator": "Exists"}],
        "extraEnvs": [{"name": "RUST_LOG", "value": "warn"}],
        "extraVolumes": [{"name": "more", "emptyDir": {}}],
        "extraVolumeMounts": [{"name": "more", "mountPath": "/more"}],
        "pdb": {"maxUnavailable": "34%"},
        "serviceAccountName": "offloader",
        "storageOffload": {
            "driver": "google-cloud-storage",
            "bucket": "cold",
            "secret": "variables",
            "gcsServiceAccountSecret": "key",
            "managedLedgerOffloadDeletionLagMs": 0,
            "managedLedgerOffloadAutoTriggerSizeThresholdBytes": 10 << 30,
        },
    },
}
WITNESS = {**GUARDED, "clusterName": "witness", "meridian": {"regionNumber": 9, "witness": {"enabled": True}}, "broker": {}}
DOMAIN = "east.example.com"
HOSTNAME = "external-dns.alpha.kubernetes.io/hostname"
POD_NAME = "statefulset.kubernetes.io/pod-name"
ACCESS = {"enabled": True, "domain": DOMAIN}
PLAINTEXT_PORTS = {"kafka": 9092, "mqtt": 1883, "amqp": 5672, "sql": 5432}
TLS_PORTS = {"kafkassl": 9093, "mqttssl": 8883, "amqpssl": 5671, "sqlssl": 5433}


def external(access=None, **meridian):
    return IMAGE | {"meridian": {"insecure": True, "externalAccess": ACCESS | (access or {}), **meridian}}


REFUSED = [
    ({"meridian": {"insecure": True}}, "images.broker.repository"),
    ({"meridian": {"insecure": True}, "defaultPulsarImageRepository": "apachepulsar/pulsar-all"}, "an image of Meridian"),
    (IMAGE, "meridian.insecure=true"),
    ({**OPEN, "broker": {"replicaCount": 2}}, "broker.replicaCount"),
    ({**OPEN, "broker": {"autoscaling": {"enabled": True}}}, "broker.autoscaling"),
    ({**OPEN, "broker": {"storageOffload": {"driver": "aws-s3"}}}, "broker.storageOffload.bucket"),
    ({**OPEN, "auth": {"authorization": {"enabled": True}}}, "needs auth.authentication.enabled"),
    ({**GUARDED, "certs": {"internal_issuer": {"enabled": True}}}, "Secret east-tls-broker"),
    ({**OPEN, "broker": {"ports": {"mqttssl": 8883}}}, "broker.ports.mqttssl needs TLS"),
    ({**IMAGE, "meridian": {"insecure": True, "shards": "many"}}, "meridian.shards"),
    ({**OPEN, "fullnameOverride": "m" * 46}, "set fullnameOverride"),
    ({**WITNESS, "meridian": {"witness": {"enabled": True}, "worker": {"enabled": True}}}, "a witness has no workers"),
    ({**WITNESS, "broker": {"configData": {"tokenAudience": "a"}}}, "put its settings into meridian.config"),
    ({**WITNESS, "broker": {"service": {"type": "NodePort"}}}, "use LoadBalancer"),
    ({**WITNESS, "broker": {"service": {"type": "LoadBalancer"}}}, "meridian.witness.advertised"),
    (external({"domain": ""}), "set it to a DNS domain"),
    (external({"domain": None}), "set it to a DNS domain"),
    (external({"domain": f"*.{DOMAIN}"}), "set it to a DNS domain"),
    (external(witness={"enabled": True}), "a witness serves no clients"),
    (external({"enabled": False, "replication": {"enabled": True}}), "set meridian.externalAccess.enabled"),
    (external({"type": "NodePort"}), "use LoadBalancer or ClusterIP"),
    (external({"type": "ClusterIP", "loadBalancerSourceRanges": ["10.0.0.0/8"]}), "applies only to load balancers"),
    (external(config={"server": {"bind_addresses": "a"}}), "would override bind_addresses"),
    (external() | {"broker": {"configData": {"advertisedListeners": "a"}}}, "would override advertisedListeners"),
    (external() | {"broker": {"ports": {"http": 7000}}}, "broker.ports.http: meridian.externalAccess uses port 7000"),
    (external(shards=2) | {"broker": {"ports": {"shardBase": 7001}}}, "broker.ports.shardBase"),
]


def helm(values, *words):
    return subprocess.run([HELM, *words, "-f", "-"], input=json.dumps(values), capture_output=True, text=True, timeout=120)


def render(values):
    done = helm(values, "template", "east", CHART, "--namespace", "messages", "--api-versions", "monitoring.coreos.com/v1")
    assert done.returncode == 0, done.stderr
    objects = [it for it in yaml.safe_load_all(done.stdout) if it]
    for it in objects:
        if it["kind"] != "PodMonitor":  # No part of Kubernetes.
            for version in ("1.25", "1.35"):
                kubernetes_validate.validate(it, version, strict=True)
    return objects


def check_wiring(objects):
    """What only a cluster would show, as far as it can be read."""
    stateful = one(objects, "StatefulSet")["spec"]
    labels = stateful["template"]["metadata"]["labels"].items()
    ports = {(port["name"], port["containerPort"]) for port in stateful["template"]["spec"]["containers"][0]["ports"]}
    for it in objects:
        if selector := it.get("spec", {}).get("selector"):
            assert selector.get("matchLabels", selector).items() <= labels, it
        if it["kind"] == "Service":
            assert {(port["name"], port["port"]) for port in it["spec"]["ports"]} <= ports, it
    headless = one(objects, "Service", stateful["serviceName"])["spec"]
    assert headless["clusterIP"] == "None" and headless["publishNotReadyAddresses"], headless
    assert stateful["podManagementPolicy"] == "Parallel"
    assert one(objects, "PodMonitor")["spec"]["podMetricsEndpoints"][0]["port"] in dict(ports)
    assert "maxUnavailable" in one(objects, "PodDisruptionBudget")["spec"]


def check_values():
    linted = helm(OPEN, "lint", "--strict", CHART)
    assert linted.returncode == 0, linted.stdout
    assert yaml.safe_load((CHART / "Chart.yaml").read_text())["appVersion"] == run("--version")[1].split()[1]
    for values, words in REFUSED:
        done = helm(values, "template", "east", CHART)
        assert done.returncode != 0 and words in done.stderr, (values, done.stderr)
    pods = [
        one(render(OPEN | {"broker": broker}), "StatefulSet")["spec"]["template"]
        for broker in ({}, {"replicaCount": 4}, {"configData": {"maxMessageSize": 1 << 20}})
    ]
    assert pods[0] == pods[1], "while a node is taken away the others must not be restarted"
    assert pods[0] != pods[2], "a new setting restarts the pods"
    objects = render(ACCUSTOMED)
    check_wiring(objects)
    assert {it["metadata"]["namespace"] for it in objects} == {"pulsar"} and "Secret" not in [it["kind"] for it in objects]
    assert one(objects, "StatefulSet")["spec"]["template"]["spec"]["containers"][0]["image"] == "meridian:20270101"
    files = one(objects, "ConfigMap")["data"]
    assert "founders" not in tomllib.loads(files["meridian.toml"])["node"], files
    offload = {"driver": "google-cloud-storage", "bucket": "cold", "deletion_lag_ms": 0, "threshold_bytes": 10 << 30}
    assert tomllib.loads(files["meridian.toml"])["offload"] == offload | {"gcs_key_file": "/etc/meridian/offload/key.json"}
    pod = one(objects, "StatefulSet")["spec"]["template"]["spec"]
    assert (pod["serviceAccountName"], pod["containers"][0]["envFrom"]) == ("offloader", [{"secretRef": {"name": "variables"}}])
    assert {"name": "offload", "mountPath": "/etc/meridian/offload", "readOnly": True} in pod["containers"][0]["volumeMounts"]
    assert "openIDAllowedAudiences=a,b" in files["broker.conf"].splitlines(), files


def check_protocol_ports():
    ports = {
        "kafka": 9092,
        "mqtt": 1883,
        "mqttssl": 8883,
        "amqpssl": 5671,
        "sqlssl": 5432,
        "rabbitmq": 15672,
        "rabbitmqssl": 15671,
    }
    objects = render(GUARDED | {"broker": {"ports": ports}})
    check_wiring(objects)
    config = tomllib.loads(one(objects, "ConfigMap")["data"]["meridian.toml"])
    found = [config[section].get(f"{name}_port") for section in ("server", "tls") for name in ("kafka", "mqtt", "amqp")]
    assert found == [9092, 1883, None, None, 8883, 5671], config
    assert config["tls"]["sql_port"] == 5432, config
    assert [config[section]["rabbitmq_api_port"] for section in ("server", "tls")] == [15672, 15671], config
    exposed = {port["name"]: port["port"] for it in objects if it["kind"] == "Service" for port in it["spec"]["ports"]}
    assert ports.items() <= exposed.items() and "amqp" not in exposed, exposed


def check_shards_and_volumes() -> None:
    chosen = {"shards": 3, "disks": 2, "metadataVolume": {"size": "20Gi", "storageClassName": "fast"}}
    objects = render(GUARDED | {"meridian": chosen})
    check_wiring(objects)
    stateful = one(objects, "StatefulSet")["spec"]
    ports = one(objects, "Service", stateful["serviceName"])["spec"]["ports"]
    assert sorted(port["port"] for port in ports if "-" in port["name"]) == [6700, 6701, 6704, 6705], ports
    claims = {it["metadata"]["name"]: it["spec"]["resources"]["requests"]["storage"] for it in stateful["volumeClaimTemplates"]}
    assert claims == {"data": "50Gi", "disk-1": "50Gi", "metadata": "20Gi"}, claims
    mounts = {it["name"]: it["mountPath"] for it in stateful["template"]["spec"]["containers"][0]["volumeMounts"]}
    config = tomllib.loads(one(objects, "ConfigMap")["data"]["meridian.toml"])
    assert config["resources"] == {"shards": 3}, config
    log_dirs = [f"{config['server']['data']}/log", f"{mounts['disk-1']}/log"]
    assert config["storage"] == {"log_dirs": log_dirs, "metadata_dir": f"{mounts['metadata']}/meta"}, config


def check_worker() -> None:
    for worker in ({}, None):
        objects = render(IMAGE | {"meridian": {"insecure": True, "worker": worker}})
        assert "Deployment" not in [it["kind"] for it in objects]
    host = "east-meridian-broker.messages.svc.cluster.local"
    tables = {"location": "s3://lake/east", "endpoint": "http://store:9000", "region": "eu", "credentialsSecret": "lake"}
    settings = {"enabled": True, "allowHosts": ["acme=db:5432"], "tables": tables}
    settings |= {"serviceAccountName": "lake", "podLabels": {"azure.workload.identity/use": "true"}}
    for values, url, secret_names in (
        (OPEN, f"http://{host}:8080", set()),
        (GUARDED, f"https://{host}:8443", {"east-token-admin", "east-tls-broker"}),
    ):
        broker = values.get("broker", {}) | {"podMonitor": {"tokenSecret": "scraper"}}
        objects = render(values | {"meridian": values["meridian"] | {"worker": settings}, "broker": broker})
        for endpoint in one(objects, "PodMonitor")["spec"]["podMetricsEndpoints"]:
            assert endpoint["authorization"] == {"credentials": {"name": "scraper", "key": "TOKEN"}}, endpoint
        pod = one(objects, "Deployment")["spec"]["template"]
        selector = one(objects, "StatefulSet")["spec"]["selector"]["matchLabels"]
        assert not selector.items() <= pod["metadata"]["labels"].items(), "the nodes' Services must not select workers"
        assert (pod["spec"]["serviceAccountName"], pod["metadata"]["labels"]["azure.workload.identity/use"]) == ("lake", "true")
        assert one(objects, "PodMonitor")["spec"]["podMetricsEndpoints"][1]["path"] == "/metrics/functions"
        [container] = pod["spec"]["containers"]
        options = dict(word.split("=", 1) for word in container["args"][1:])
        assert options["--admin-url"] == url, options
        assert (options["--allow-host"], options["--tables"]) == ("acme=db:5432", "s3://lake/east"), options
        assert container["envFrom"] == [{"secretRef": {"name": "lake"}}]
        mounts = {mount["name"]: mount["mountPath"] for mount in container["volumeMounts"]}
        volumes = {mounts[volume["name"]]: volume["secret"] for volume in pod["spec"]["volumes"] if "secret" in volume}
        assert {secret["secretName"] for secret in volumes.values()} == secret_names
        files = {f"{path}/{item['path']}" for path, secret in volumes.items() for item in secret["items"]}
        assert files == {value for value in options.values() if value.startswith("/etc/")}, options
        # An unknown option before --help is an error.
        subprocess.run([Path(BINARY).with_name("meridian-worker"), *container["args"], "--help"], check=True, capture_output=True)


def check_witness() -> None:
    openid = {"enabled": True, "openIDAllowedAudiences": ["a"], "openIDTokenIssuerTrustCertsFilePath": "/ca.pem"}
    chosen = {
        "meridian": {"witness": {"enabled": True, "advertised": "witness.example.com"}},
        "auth": {"authentication": {"enabled": True, "openid": openid}},
        "broker": {"service": {"type": "LoadBalancer"}, "ports": {"kafka": 9092}},
    }
    objects = render(IMAGE | chosen)
    check_wiring(objects)
    assert "Secret" not in [it["kind"] for it in objects]
    stateful = one(objects, "StatefulSet")["spec"]
    [claim], [container] = stateful["volumeClaimTemplates"], stateful["template"]["spec"]["containers"]
    assert (stateful["replicas"], claim["spec"]["resources"]["requests"]["storage"]) == (1, "2Gi"), stateful
    assert "--advertised=witness.example.com" in container["args"] and container["resources"]["requests"]["memory"] == "128Mi"
    http, quic = {"name": "http", "port": 8080}, {"name": "quic", "port": 6660, "protocol": "UDP"}
    assert one(objects, "Service", "east-meridian-witness")["spec"]["ports"] == [quic]
    assert one(objects, "Service", "east-meridian-witness-http")["spec"]["ports"] == [http]
    in_cluster = render(IMAGE | chosen | {"broker": {}})
    assert one(in_cluster, "Service", "east-meridian-witness")["spec"]["ports"] == [http, quic]
    auth = tomllib.loads(one(objects, "ConfigMap")["data"]["meridian.toml"])["auth"]
    assert (auth["openid_allowed_audiences"], auth["openid_token_issuer_trust_certs_file"]) == (["a"], "/ca.pem"), auth


def external_services(objects):
    """By DNS name."""
    services = [it for it in objects if it["kind"] == "Service"]
    return {it["metadata"]["annotations"][HOSTNAME]: it for it in services if HOSTNAME in it["metadata"]["annotations"]}


def target_ports(service):
    return {port["port"]: port.get("targetPort", port["port"]) for port in service["spec"]["ports"]}


def check_external_services() -> None:
    def pod(values):
        return one(render(values), "StatefulSet")["spec"]["template"]

    # Null removes the defaults, as `helm upgrade --reuse-values` from an older chart does.
    absent = render(IMAGE | {"meridian": {"insecure": True, "externalAccess": None}})
    assert not external_services(absent) and one(absent, "StatefulSet")["spec"]["template"] == pod(OPEN)
    bare = render(external(dict.fromkeys(("type", "annotations", "loadBalancerSourceRanges", "replication"))))
    assert [it["spec"]["type"] for it in external_services(bare).values()] == ["LoadBalancer"] * 4
    grown = pod(external() | {"broker": {"replicaCount": 4}})
    assert grown == one(bare, "StatefulSet")["spec"]["template"], "scaling must not restart the pods"
    assert "external:http://[::]:7400" in pod(external(config={"server": {"bind": "::"}}))["spec"]["containers"][0]["args"][-1]

    access = {"annotations": {"internal": "true", HOSTNAME: "ignored"}, "loadBalancerSourceRanges": ["10.0.0.0/8"]}
    ports = PLAINTEXT_PORTS | TLS_PORTS
    objects = render(external(access, shards=64) | {"tls": GUARDED["tls"], "broker": {"ports": ports}})
    template, services = one(objects, "StatefulSet")["spec"]["template"], external_services(objects)
    declared = template["spec"]["containers"][0]["ports"]
    assert len({port["containerPort"] for port in declared}) == len({port["name"] for port in declared}) == len(declared)
    assert max(len(port["name"]) for port in declared) <= 15, "Kubernetes refuses longer names"
    for service in services.values():
        assert service["metadata"]["annotations"]["internal"] == "true", service
        assert service["spec"]["loadBalancerSourceRanges"] == ["10.0.0.0/8"], service
    bootstrap = services.pop(f"east-meridian-broker.{DOMAIN}")
    assert target_ports(bootstrap) == {6651: 7100, 9093: 7300, 8443: 7401, 8883: 8883, 5671: 5671, 5433: 5433}, bootstrap
    assert bootstrap["spec"]["selector"] == template["metadata"]["labels"] and "publishNotReadyAddresses" not in bootstrap["spec"]
    assert list(services) == [f"east-meridian-broker-{index}.{DOMAIN}" for index in range(3)], list(services)
    for host, service in services.items():
        assert service["spec"]["selector"] == template["metadata"]["labels"] | {POD_NAME: host.split(".")[0]}, service
        assert service["spec"]["publishNotReadyAddresses"], service
        assert target_ports(service) == {port: port for port in (*range(7100, 7164), *range(7300, 7364), 7401)}, service


def secrets(folder):
    """What the user brings: a key for tokens, and a certificate for the names that docs/guides/install.md asks for."""
    assert run("token", "keygen", "--out", str(folder / "SECRETKEY"))[0] == 0
    names = f"subjectAltName=DNS:*.east-meridian-broker-headless.messages.svc.cluster.local,DNS:*.{DOMAIN}"
    words = ["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=east", "-addext", names]
    subprocess.run([*words, "-keyout", "tls.key", "-out", "tls.crt"], cwd=folder, check=True, capture_output=True)
    for name, keys in (("east-token-symmetric-key", ["SECRETKEY"]), ("east-tls-broker", ["tls.crt", "tls.key"])):
        data = {key: base64.b64encode((folder / key).read_bytes()) for key in keys}
        yield {"kind": "Secret", "metadata": {"name": name}, "data": data}


class Release:
    """Three pods, and a client of theirs that has numbered its messages."""

    def __init__(self, folder, objects):
        self.folder, self.objects, self.sent = folder, objects, []
        self.token = run("token", "create", "--secret-key", str(folder / "SECRETKEY"), "--subject", "admin")[1].strip()
        self.pods = [self.pod(index, f"127.62.0.{index + 1}") for index in range(3)]

    def pod(self, index, address):
        pod = Pod(self.folder, self.objects, index, address)
        pod.token = self.token
        return pod

    def client(self):
        url = "pulsar+ssl://" + ",".join(f"{pod.host}:{pod.ports['pulsarssl']}" for pod in self.pods if pod.running())
        trust = {"tls_trust_certs_file_path": str(self.folder / "tls.crt"), "tls_validate_hostname": True}
        return pulsar.Client(url, pulsar.AuthenticationToken(self.token), logger=QUIET, **trust)

    def publish(self, text):
        client = self.client()
        client.subscribe(TOPIC, "keeps").close()
        client.create_producer(TOPIC).send(text.encode())
        self.sent.append(text)
        client.close()

    def nodes(self, asked):
        status, shown = asked.ask("GET", "/admin/v2/cluster/status")
        return shown["nodes"] if status == 200 else []

    def until_whole(self):
        def votes(asked):
            return sum(node["up"] and node["metadata"] in ("voter", "leader") for node in self.nodes(asked))

        until("three nodes are up and vote", lambda: all(votes(pod) == 3 for pod in self.pods), 60)

    def start(self, pods, waits_for):
        """All at once, and DNS learns of them only when they have missed each other."""
        said = {pod: len(pod.logged()) if pod.process else 0 for pod in pods}
        for pod in reversed(pods):
            pod.launch()
        until(f"pods say: {waits_for}", lambda: all(waits_for in pod.logged()[said[pod] :] for pod in pods))
        publish_names(self.folder, self.pods)
        for pod in pods:
            pod.ready()


def form(release):
    release.start(release.pods, "does not resolve")
    release.until_whole()
    first = release.pods[0]
    for pod in release.pods:
        pod.check_probes()
        assert "unsupported key" not in pod.logged() and not pod.watchdogs(), pod.logged()
    assert first.ask("GET", "/admin/v2/tenants", token="none")[0] == 401
    assert first.http("GET", "/admin/v2/clusters/east")["regionNumber"] == 7
    assert first.http("GET", "/admin/v2/brokers/configuration/runtime")["maxMessageSize"] == "2097152"
    release.publish("formed")


def move(release):
    first, second, third = release.pods
    second.kill()
    second.address = "127.62.1.2"
    second.launch()
    publish_names(release.folder, release.pods)
    second.ready()
    release.until_whole()
    first.stop()
    release.publish("the pod that moved is needed for a majority")
    second.kill()
    third.kill()
    # Each name leads to another pod for a while.
    first.address, second.address, third.address = second.address, third.address, first.address
    release.start(release.pods, "waiting for the region")
    release.until_whole()
    release.publish("all have moved")


def lose_volume(release):
    first, second, _ = release.pods
    [lost] = [node["id"] for node in release.nodes(second) if node["peerAddress"].startswith(first.host)]
    first.kill()
    shutil.rmtree(first.moved("/var/lib/meridian"))
    first.start()
    until("the old node is removed", lambda: second.ask("DELETE", f"/admin/v2/cluster/nodes/{lost}")[0] == 204, 60)
    release.until_whole()
    release.publish("the first founder has joined as a new node")


def join_witness(folder, own_secrets, token):
    """The regions reach the witness by its Service's name, which leads to the pod here."""
    witness = Pod(folder, [*render(WITNESS), *own_secrets], 0, "127.62.2.1")
    witness.host, witness.token = "east-meridian-witness.messages.svc.cluster.local", token
    publish_names(folder, [witness])
    with ExitStack() as stack:
        witness.launch()
        stack.callback(witness.kill)
        witness.ready()
        witness.check_probes()
        assert witness.ask("GET", "/admin/v2/clusters", token="none")[0] == 401
        assert witness.addresses["https"].endswith(":8443") and "pulsar" not in witness.addresses, witness.addresses
        regions = joined(folder)
        for region in regions.values():
            stack.callback(region.kill)
        east = regions["east"]
        access = ["--admin-url", f"http://127.0.0.1:{east.ports['http']}", "--auth-token", f"token:{token}"]
        code, _, error = run("geo", "add-witness", "--url", f"http://{witness.host}:8080", *access)
        assert code == 0, error
        record = east.http("GET", "/admin/v2/clusters/witness")
        assert (record["replicatorUrl"], record["regionNumber"]) == (f"quic://{witness.host}:6660", 9), record


def serve_external_clients(folder, own_secrets, is_tls):
    """The Services' names lead straight to the pod, so clients bootstrap from the target ports."""
    ports, tls = (PLAINTEXT_PORTS | TLS_PORTS, GUARDED["tls"]) if is_tls else (PLAINTEXT_PORTS, {})
    objects = render(external(shards=2) | {"tls": tls, "broker": {"replicaCount": 1, "ports": ports}})
    pod = Pod(folder / ("external-tls" if is_tls else "external"), [*objects, *own_secrets], 0, "127.62.3.1")
    services, bootstrap_host, host = external_services(objects), f"east-meridian-broker.{DOMAIN}", f"{pod.name}.{DOMAIN}"
    (folder / "hosts").write_text(f"{pod.address} {pod.host} {' '.join(services)}\n")
    bootstrap, exposed = target_ports(services[bootstrap_host]), target_ports(services[host])
    assert set(bootstrap) == ({6651, 8443, *TLS_PORTS.values()} if is_tls else {6650, 8080, *PLAINTEXT_PORTS.values()}), bootstrap
    scheme, pulsar_port, kafka_port = ("pulsar+ssl", 6651, 9093) if is_tls else ("pulsar", 6650, 9092)
    with ExitStack() as stack:
        pod.launch()
        stack.callback(pod.kill)
        pod.ready()
        pod.check_probes()
        for port in (*bootstrap.values(), *exposed.values()):
            socket.create_connection((host, port), TIMEOUT).close()

        lookups = [f"/lookup/v2/topic/persistent/public/default/orders-{number}" for number in range(24)]
        keys = ("brokerUrlTls", "httpUrlTls") if is_tls else ("brokerUrl", "httpUrl")
        urls = {pod.http("GET", f"{path}?listenerName=external")[key] for path in lookups for key in keys}
        assert pod.host in pod.http("GET", lookups[0])[keys[0]]
        certificate = str(folder / "tls.crt")
        kafka = {"bootstrap.servers": f"{bootstrap_host}:{bootstrap[kafka_port]}"}
        kafka |= {"security.protocol": "ssl", "ssl.ca.location": certificate} if is_tls else {}
        brokers = Clients(settings=kafka).admin.list_topics(timeout=TIMEOUT).brokers.values()
        advertised = {url.split("://")[1] for url in urls} | {f"{broker.host}:{broker.port}" for broker in brokers}
        assert advertised == {f"{host}:{port}" for port in exposed}, (advertised, exposed)

        trust = {"tls_trust_certs_file_path": certificate, "tls_validate_hostname": True}
        with closing(pulsar.Client(f"{scheme}://{bootstrap_host}:{bootstrap[pulsar_port]}", logger=QUIET, **trust)) as client:
            consumer = client.subscribe(TOPIC, "external")
            client.create_producer(TOPIC).send(b"from outside")
            assert consumer.receive(TIMEOUT * 1000).data() == b"from outside"


def main(folder):
    if not HELM:
        print("NOT RUN: there is no helm; .ci/helm fetches it")
        return
    apart = shutil.which("openssl") and step_apart(folder)
    check_values()
    check_protocol_ports()
    check_shards_and_volumes()
    check_worker()
    check_witness()
    check_external_services()
    objects = render(GUARDED)
    check_wiring(objects)
    if not apart:
        print("NOT RUN: nodes from the chart need openssl, ip, and namespaces of mounts and networks (unshare)")
        return
    own_secrets = list(secrets(folder))
    release = Release(folder, [*objects, *own_secrets])
    try:
        for step in (form, move, lose_volume):
            step(release)
        assert drain(release.client(), TOPIC, len(release.sent)) == release.sent
    finally:
        for pod in release.pods:
            if pod.running():
                pod.kill()
    join_witness(folder, own_secrets, release.token)
    for is_tls in (False, True):
        serve_external_clients(folder, own_secrets, is_tls)


if __name__ == "__main__":
    main(Path(sys.argv[1]))
    sys.stdout.flush()
    os._exit(0)
