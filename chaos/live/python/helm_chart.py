"""The Helm chart: what it renders fits the schemas of Kubernetes, values that cannot work are refused, and real nodes run from
it, with TLS and tokens. They start at once before their names exist, form a region, and go on when they get other addresses or
lose a volume. A witness from the chart joins two regions."""

import base64
import json
import os
import shutil
import subprocess
import sys
import tomllib
from contextlib import ExitStack
from pathlib import Path

import kubernetes_validate
import pulsar
import yaml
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
    ({**IMAGE, "meridian": {"insecure": True, "shards": "auto"}}, "meridian.shards"),
    ({**OPEN, "fullnameOverride": "m" * 46}, "set fullnameOverride"),
    ({**WITNESS, "meridian": {"witness": {"enabled": True}, "worker": {"enabled": True}}}, "a witness has no workers"),
    ({**WITNESS, "broker": {"configData": {"tokenAudience": "a"}}}, "put its settings into meridian.config"),
    ({**WITNESS, "broker": {"service": {"type": "NodePort"}}}, "use LoadBalancer"),
    ({**WITNESS, "broker": {"service": {"type": "LoadBalancer"}}}, "meridian.witness.advertised"),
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
    ports = {"kafka": 9092, "mqtt": 1883, "mqttssl": 8883, "amqpssl": 5671, "sqlssl": 5432}
    objects = render(GUARDED | {"broker": {"ports": ports}})
    check_wiring(objects)
    config = tomllib.loads(one(objects, "ConfigMap")["data"]["meridian.toml"])
    found = [config[section].get(f"{name}_port") for section in ("server", "tls") for name in ("kafka", "mqtt", "amqp")]
    assert found == [9092, 1883, None, None, 8883, 5671], config
    assert config["tls"]["sql_port"] == 5432, config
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
    for values, url, secret_names in (
        (OPEN, f"http://{host}:8080", set()),
        (GUARDED, f"https://{host}:8443", {"east-token-admin", "east-tls-broker"}),
    ):
        objects = render(values | {"meridian": values["meridian"] | {"worker": settings}})
        pod = one(objects, "Deployment")["spec"]["template"]
        selector = one(objects, "StatefulSet")["spec"]["selector"]["matchLabels"]
        assert not selector.items() <= pod["metadata"]["labels"].items(), "the nodes' Services must not select workers"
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
    ports = one(objects, "Service", "east-meridian-witness")["spec"]["ports"]
    assert ports == [{"name": "http", "port": 8080}, {"name": "quic", "port": 6660, "protocol": "UDP"}], ports
    auth = tomllib.loads(one(objects, "ConfigMap")["data"]["meridian.toml"])["auth"]
    assert (auth["openid_allowed_audiences"], auth["openid_token_issuer_trust_certs_file"]) == (["a"], "/ca.pem"), auth


def secrets(folder):
    """What the user brings: a key for tokens, and a certificate for the names that docs/guides/install.md asks for."""
    assert run("token", "keygen", "--out", str(folder / "SECRETKEY"))[0] == 0
    names = "subjectAltName=DNS:*.east-meridian-broker-headless.messages.svc.cluster.local"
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


if __name__ == "__main__":
    main(Path(sys.argv[1]))
    sys.stdout.flush()
    os._exit(0)
