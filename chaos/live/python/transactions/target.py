"""The broker under test: three Meridian nodes, or a server that is already running, such as Apache Pulsar."""

import argparse
import itertools
import json
import subprocess
import time
import urllib.request

import pulsar
from cluster import Cluster
from region import QUIET, parse

COORDINATOR = "persistent://pulsar/system/transaction_coordinator_assign-partition-0"


def arguments(description):
    parser = argparse.ArgumentParser(description=description)
    parser.add_argument("directory")
    parser.add_argument(
        "--external",
        nargs=3,
        metavar=("SERVICE_URL", "ADMIN_URL", "RESTART_COMMAND"),
        help="test this server; the shell command kills it and returns when it is ready again",
    )
    return parser.parse_args()


class Target:
    def client(self):
        return pulsar.Client(self.url, logger=QUIET, operation_timeout_seconds=60)

    def create_namespace(self):
        """With deduplication: otherwise a message that is resent after a reconnect is stored twice in its transaction."""
        namespace = f"public/transactions-{time.time_ns():x}"
        self.http("PUT", f"/admin/v2/namespaces/{namespace}", {"deduplicationEnabled": True, "bundles": {"numBundles": 16}})
        return namespace


class ThreeNodes(Target):
    def __init__(self, directory, extra=""):
        self.cluster = Cluster(directory, extra=extra)
        self.url, self.http, self.stop = self.cluster.url(), self.cluster.http, self.cluster.stop
        self.victims = itertools.cycle(["coordinator", "topic", "all"])

    def crash(self, topic):
        """Kills and restarts, in turn, the owner of a coordinator, the owner of the topic, and all nodes."""
        victim = next(self.victims)
        nodes = self.cluster.nodes if victim == "all" else [self.cluster.owner(topic if victim == "topic" else COORDINATOR)]
        for step in ("kill", "launch", "ready"):
            for node in nodes:
                getattr(node, step)()


class External(Target):
    def __init__(self, url, admin_url, restart_command):
        self.url, self.admin_url, self.restart_command = url, admin_url, restart_command

    def http(self, method, path, body=None):
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(self.admin_url + path, data, {"Content-Type": "application/json"}, method=method)
        with urllib.request.urlopen(request, timeout=60) as response:
            return parse(response.read())

    def crash(self, _topic):
        subprocess.run(self.restart_command, shell=True, check=True)

    def stop(self):
        """The server keeps running."""


def start(options):
    return External(*options.external) if options.external else ThreeNodes(options.directory)


def read_all(client, topic):
    """The values that a new reader gets."""
    reader, values = client.create_reader(topic, pulsar.MessageId.earliest), []
    while reader.has_message_available():
        values.append(reader.read_next(30_000).data().decode())
    reader.close()
    return values
