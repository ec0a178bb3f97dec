"""A region is scaled from three nodes to five and back, as a StatefulSet does it. Nobody changes the membership."""

import json
import os
import ssl
import subprocess
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from cluster import Cluster
from kafka.kafka_clients import run_checks
from members import admin, join, nodes, number, votes
from operations.nodes import Traffic, edit_config, wait_until_ready
from region import until
from upgrade import go_on

SINGLE_REPLICA = "public/single"
TOPICS = [f"persistent://{SINGLE_REPLICA}/topic-{index}" for index in range(20)]


class KubernetesApi(BaseHTTPRequestHandler):
    """Serves the one request that a node makes."""

    replicas = 3

    def do_GET(self):
        is_known = self.path == "/apis/apps/v1/namespaces/prod/statefulsets/east/scale"
        is_allowed = self.headers["Authorization"] == "Bearer secret"
        body = json.dumps({"kind": "Scale", "spec": {"replicas": self.replicas}}).encode()
        self.send_response(200 if is_known and is_allowed else 403)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


def start_api():
    request = ["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=kubernetes"]
    request += ["-addext", "subjectAltName=IP:127.0.0.1", "-addext", "basicConstraints=CA:FALSE"]
    subprocess.run([*request, "-keyout", work / "api.key", "-out", work / "api.crt"], check=True, capture_output=True)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(work / "api.crt", work / "api.key")
    server = ThreadingHTTPServer(("127.0.0.1", 0), KubernetesApi)
    server.socket = tls.wrap_socket(server.socket, server_side=True)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    os.environ.update(KUBERNETES_SERVICE_HOST="127.0.0.1", KUBERNETES_SERVICE_PORT=str(server.server_port))


def make_pod(node):
    directory = Path(node.folder, "kubernetes")
    directory.mkdir()
    ca = (work / "api.crt").read_text()
    for name, text in {"name": f"east-{node.index}", "namespace": "prod", "token": "secret", "ca.crt": ca}.items():
        (directory / name).write_text(text)
    edit_config(node, "[node]\n", f'[node]\nkubernetes_dir = "{directory}"\n')


def wait_for_five_voters():
    cluster.nodes += extra_pods
    wait_until_ready(cluster)
    until("all five vote", lambda: all(votes(cluster, number(cluster, node)) for node in cluster.nodes))


def scale_to_three():
    KubernetesApi.replicas = 3
    for pod in extra_pods:
        pod.process.terminate()
    for pod in extra_pods:
        assert pod.process.wait(180) == 0
    wait_for_three_nodes()


def wait_for_three_nodes():
    del cluster.nodes[3:]
    until("the region has removed both", lambda: sorted(nodes(cluster)) == [1, 2, 3], 90)
    assert all(votes(cluster, node) for node in (1, 2, 3))
    go_on(traffic.writers)


def start_on_retained_volumes():
    for pod in extra_pods:
        pod.launch()
        assert pod.process.wait(60) == 75, "the kubelet starts it again"
        pod.start()
    wait_for_five_voters()


def two_pods_leave_together_and_single_replicas_survive():
    KubernetesApi.replicas = 5
    for pod in extra_pods:
        pod.start()
    wait_for_five_voters()
    cluster.http("PUT", f"/admin/v2/namespaces/{SINGLE_REPLICA}")
    policy = {"bookkeeperEnsemble": 1, "bookkeeperWriteQuorum": 1, "bookkeeperAckQuorum": 1}
    cluster.http("POST", f"/admin/v2/namespaces/{SINGLE_REPLICA}/persistence", policy)
    for topic in TOPICS:
        traffic.client.subscribe(topic, "later").close()
        traffic.client.create_producer(topic).send(topic.encode())

    scale_to_three()
    for topic in TOPICS:
        assert traffic.client.subscribe(topic, "later").receive(30_000).data() == topic.encode()


def pods_on_retained_volumes_join_as_new_nodes():
    KubernetesApi.replicas = 5
    start_on_retained_volumes()
    assert sorted(nodes(cluster)) == [1, 2, 3, 6, 7]


def a_pod_that_is_only_restarted_stays_a_member():
    pod = extra_pods[1]
    before = number(cluster, pod)
    pod.process.terminate()
    assert pod.process.wait(60) == 0
    pod.start()
    assert number(cluster, pod) == before
    wait_until_ready(cluster)
    scale_to_three()


def pods_that_are_down_when_they_are_scaled_away_are_removed():
    cluster.http("DELETE", f"/admin/v2/namespaces/{SINGLE_REPLICA}?force=true")
    KubernetesApi.replicas = 5
    start_on_retained_volumes()
    for pod in extra_pods:
        pod.process.kill()
        pod.process.wait()
    KubernetesApi.replicas = 3
    wait_for_three_nodes()


def a_pod_of_three_serves_until_the_count_is_corrected():
    pod = cluster.nodes[2]
    KubernetesApi.replicas = 2
    pod.process.terminate()
    until("it says why it waits", lambda: "ledgers need 3 storage nodes, and 2 others" in pod.logged())
    go_on(traffic.writers)
    assert pod.running() and "waiting to stop" in admin(cluster, "cluster", "status")[1]

    KubernetesApi.replicas = 3
    assert pod.process.wait(60) == 0
    pod.start()
    assert sorted(nodes(cluster)) == [1, 2, 3]
    traffic.verify()


if __name__ == "__main__":
    work = Path(sys.argv[1]).absolute()
    start_api()
    cluster = Cluster(str(work), extra="stop_wait_seconds = 600")
    for founder in cluster.nodes:
        founder.process.terminate()
        assert founder.process.wait(60) == 0
        make_pod(founder)
        founder.start()
        wait_until_ready(cluster)
    extra_pods = [join(cluster, index) for index in (3, 4)]
    for extra_pod in extra_pods:
        make_pod(extra_pod)
    traffic = Traffic(cluster)
    go_on(traffic.writers)
    checks = [
        two_pods_leave_together_and_single_replicas_survive,
        pods_on_retained_volumes_join_as_new_nodes,
        a_pod_that_is_only_restarted_stays_a_member,
        pods_that_are_down_when_they_are_scaled_away_are_removed,
        a_pod_of_three_serves_until_the_count_is_corrected,
    ]
    run_checks(checks, cluster.nodes)
