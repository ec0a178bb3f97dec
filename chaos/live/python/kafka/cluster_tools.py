"""Kafka's tools for clusters, its Java consumer and MirrorMaker 2, against three nodes with authentication. It needs `mvn`."""

import json
import re
import shutil
import subprocess
import sys
from contextlib import ExitStack, contextmanager
from pathlib import Path

import connect
from backups import furnish
from confluent_kafka import ConsumerGroupState, ConsumerGroupTopicPartitions, TopicPartition
from confluent_kafka.admin import ConfigResource, NewTopic
from failover import KafkaCluster
from java_client import FAST_START
from kafka_clients import TIMEOUT, Clients, result, run_checks, values
from operator_tools import JARS, fetch_tools
from region import until
from security.acl_fixtures import TOPICS, acl, create_acls, kafka_clients, list_acls, token_of
from security.protocol_logins import NAMESPACE
from tokens import Keys

JAVA, PATIENCE = ["java", *FAST_START, "-cp"], 240


class ToolCluster(KafkaCluster):
    """The role `boss` administers the tenant, and `admin` is a super user."""

    def __init__(self, folder):
        self.keys = Keys(folder, "secret")
        auth = Path(self.keys.config(f"{folder}/auth.toml")).read_text()
        super().__init__(folder, extra=f"load_balancer_enabled = false\n{auth}")
        for node in self.nodes:
            node.token = token_of(self.keys, "admin")
        furnish(self, NAMESPACE, adminRoles=["boss"])
        self.clients = kafka_clients(self.any(), token_of(self.keys, "boss"))

    def write(self, name, content):
        (file := Path(self.folder, name)).write_text(content if isinstance(content, str) else json.dumps(content))
        return file

    def login(self, role, namespace=NAMESPACE):
        module = "org.apache.kafka.common.security.plain.PlainLoginModule"
        jaas = f'{module} required username="{namespace}" password="token:{token_of(self.keys, role)}";'
        return ["security.protocol=SASL_PLAINTEXT", "sasl.mechanism=PLAIN", f"sasl.jaas.config={jaas}"]

    def command(self, main, words, role="boss"):
        file = self.write(f"{role}.properties", "\n".join(self.login(role)))
        target = ["--bootstrap-server", self.any().addresses["kafka"], "--command-config", file]
        return [*JAVA, f"{JARS}/*", f"org.apache.kafka.tools.{main}", *target, *words.split()]

    def tool(self, main, words, role="boss", fails=False):
        done = subprocess.run(self.command(f"{main}Command", words, role), capture_output=True, text=True, timeout=PATIENCE)
        output = done.stdout + done.stderr
        assert bool(done.returncode) == fails and (fails or "Exception" not in output), (words, output)
        return output

    def replicas(self, topic):
        partitions = self.clients.admin.list_topics(topic, TIMEOUT).topics[topic].partitions
        return {index: partition.replicas for index, partition in partitions.items()}


@contextmanager
def running(command, log):
    with log.open("w") as output, subprocess.Popen(command, stdout=output, stderr=output) as process:
        try:
            yield process
        finally:
            process.kill()


def log_dirs(cluster):
    def listed(role):
        brokers = json.loads(cluster.tool("LogDirs", "--describe", role).splitlines()[-1])["brokers"]
        return {(one["partition"], own["broker"]): one["size"] for own in brokers for one in own["logDirs"][0]["partitions"]}

    def sizes(role):
        return cluster.any().ask("GET", f"/admin/v2/kafka/{NAMESPACE}/sizes", token=token_of(cluster.keys, role))[1]

    result(cluster.clients.admin.create_topics([NewTopic("sized", 3, 2)]))
    cluster.http("PUT", f"{TOPICS}/single?redirect=false")
    create_acls(cluster, "viewer", "describe topic single")
    stored, expected = {}, {("sized-2", broker): 0 for broker in cluster.replicas("sized")[2]}
    for topic, index, log in (("sized", 0, "sized-partition-0"), ("sized", 1, "sized-partition-1"), ("single", 0, "single")):
        cluster.clients.send(topic, [{"value": bytes(size := 50_000 * (len(stored) + 1)), "partition": index}])
        stored[log] = cluster.http("GET", f"{TOPICS}/{log}/stats?redirect=false")["storageSize"]
        assert size < stored[log] < size + 1000
        expected |= {(f"{topic}-{index}", broker): stored[log] for broker in cluster.replicas(topic)[index]}
    until("the sizes are recorded", lambda: stored.items() <= sizes("boss").items())
    assert listed("boss") == expected
    assert listed("viewer") == {key: size for key, size in expected.items() if key[0] == "single-0"}
    assert sizes("viewer") == {"single": stored["single"]}


def elections_and_reassignments(cluster):
    def reassign(action, replicas, fails=False, **more):
        plan = {"version": 1, "partitions": [{"topic": "moved", "partition": 0, "replicas": replicas, **more}]}
        words = f"--{action} --reassignment-json-file {cluster.write('plan.json', plan)}"
        return cluster.tool("reassign.ReassignPartitions", words, fails=fails)

    cluster.clients.create("moved")
    assert "already elected" in cluster.tool("LeaderElection", "--election-type preferred --topic moved --partition 0")
    assert not cluster.tool("LeaderElection", "--election-type unclean --all-topic-partitions").strip()
    (leader,) = cluster.replicas("moved")[0]
    both = [leader, leader % 3 + 1]
    assert "placed automatically" in reassign("execute", both[1:], fails=True)
    assert "LogDirNotFound" in reassign("execute", [leader], fails=True, log_dirs=["/other"])
    reassign("execute", both)
    assert "is completed" in reassign("verify", both, log_dirs=["/meridian"] * 2)
    assert "No partition reassignments" in cluster.tool("reassign.ReassignPartitions", "--list")


def configs_and_features(cluster):
    cluster.clients.create("configured", config={"retention.ms": "7654321"})
    assert "retention.ms=7654321" in cluster.tool("Config", "--describe --entity-type topics")
    cluster.tool("Config", "--alter --group idle.workers --add-config share.auto.offset.reset=earliest")
    assert re.search(r"idle\.workers.*\n.*reset=earliest", cluster.tool("Config", "--describe --entity-type groups"))
    described = cluster.tool("Config", "--describe --entity-type brokers --all")
    sections = re.findall(
        r"configs for (broker \d|brokers in the cluster) are:\n(?:  .*\n)*?  delete.topic.enable=true", described
    )
    assert sections == ["broker 1", "broker 2", "broker 3", "brokers in the cluster"], described
    assert re.search(r"group\.version.*FinalizedVersionLevel: 1", cluster.tool("Feature", "describe"))
    assert "cannot be changed" in cluster.tool("Feature", "downgrade --feature transaction.version=1", fails=True)


def java_consumers_change_protocol(cluster):
    def owners():
        """Replays the events of all processes, and fails if a partition had two owners."""
        events = [(json.loads(line), log) for log in logs for line in log.read_text().split("\n")[:-1] if line[:1] == "{"]
        owner = {}
        for event, log in sorted(events, key=lambda pair: pair[0]["timestamp"]):
            for index in (one["partition"] for one in event.get("partitions", ())):
                if event["name"] == "partitions_assigned":
                    assert owner.setdefault(index, log) == log, events
                elif event["name"] == "partitions_revoked":
                    assert owner.pop(index) == log, events
        return sorted(owner.values())

    def is_stable():
        if owners() != sorted(logs[-2:] * 2):
            return False
        group = result(cluster.clients.admin.describe_consumer_groups(["rolling"]))
        kind = "CONSUMER" if any("consumer" in process.args for process in processes) else "CLASSIC"
        return (group.type.name, group.state) == (kind, ConsumerGroupState.STABLE)

    cluster.clients.create("rolling", 4)
    classic = "classic --assignment-strategy org.apache.kafka.clients.consumer.CooperativeStickyAssignor"
    logs, processes = [], []
    with ExitStack() as stack:
        for step, protocol in enumerate([classic, classic, "consumer", "consumer", classic, classic]):
            if step >= 2:
                processes[0].terminate()
                processes.pop(0).wait(PATIENCE)
            logs.append(Path(cluster.folder, f"consumer-{step}.log"))
            command = cluster.command("VerifiableConsumer", f"--topic rolling --group-id rolling --group-protocol {protocol}")
            processes.append(stack.enter_context(running(command, logs[-1])))
            if step >= 1:
                until(f"both members have two partitions in step {step}", is_stable, PATIENCE)
            if step == 2:
                words = f"--describe --group rolling --members --verbose --timeout {PATIENCE * 1000}"
                members = cluster.tool("consumer.group.ConsumerGroup", words)
                assert all(word in members.split() for word in ("UPGRADED", "true", "false")), members


def mirror_maker(cluster):
    def retention():
        return result(target.admin.describe_configs([ConfigResource("topic", "a.mirrored")]))["retention.ms"].value

    def offsets():
        found = result(target.admin.list_consumer_group_offsets([ConsumerGroupTopicPartitions("billing")]))
        return [(one.topic, one.offset) for one in found.topic_partitions]

    cluster.http("PUT", f"/admin/v2/namespaces/{(copy := 'acme/copy')}")
    source, target = cluster.clients, Clients(settings=cluster.clients.settings | {"sasl.username": copy})
    source.create("mirrored", config={"retention.ms": "86400000"})
    source.send("mirrored", values(20))
    create_acls(cluster, "reader", "read topic mirrored")
    result(
        source.admin.alter_consumer_group_offsets([ConsumerGroupTopicPartitions("billing", [TopicPartition("mirrored", 0, 20)])])
    )
    lines = ["clusters=a,b", "a->b.enabled=true", "topics=mirrored", "b->a.emit.heartbeats.enabled=false"]
    lines += ["sync.group.offsets.enabled=true", "offset.lag.max=0"]
    tasks = (
        "sync.topic.configs",
        "sync.topic.acls",
        "sync.group.offsets",
        "emit.checkpoints",
        "refresh.groups",
        "refresh.topics",
    )
    lines += [f"{task}.interval.seconds=2" for task in tasks]
    for alias, namespace in (("a", NAMESPACE), ("b", copy)):
        own = [f"bootstrap.servers={cluster.any().addresses['kafka']}", "offset.flush.interval.ms=1000"]
        lines += [f"{alias}.{line}" for line in [*own, *cluster.login("boss", namespace)]]
    settings = cluster.write("mm2.properties", "\n".join(lines))
    command = [*JAVA, f"{connect.JARS}/*", "org.apache.kafka.connect.mirror.MirrorMaker", settings]
    with running(command, Path(cluster.folder, "mm2.log")):
        until("the topic is copied", lambda: target.leaders("a.mirrored"), PATIENCE)
        until("the offset is translated", lambda: offsets() == [("a.mirrored", 20)], PATIENCE)
        assert [{"value": record.value()} for record in target.read("a.mirrored")] == values(20)
        assert retention() == "86400000"
        cluster.tool("Config", "--alter --topic mirrored --add-config retention.ms=172800000")
        until("the changed config is copied", lambda: retention() == "172800000", PATIENCE)
        until("the ACL is copied", lambda: list_acls(cluster, copy) == [acl("reader", "read topic a.mirrored")], PATIENCE)


def metadata_quorum(cluster):
    assert "ClusterAuthorizationException" in cluster.tool("MetadataQuorum", "describe --status", fails=True)
    (leader,) = (one["id"] for one in cluster.http("GET", "/admin/v2/cluster/status")["nodes"] if one["metadata"] == "leader")
    assert re.search(rf"LeaderId: +{leader}\nLeaderEpoch: +[1-9]", cluster.tool("MetadataQuorum", "describe --status", "admin"))
    follower = next(node for node in cluster.nodes if node is not cluster.leader())
    follower.kill()
    rows = [line.split() for line in cluster.tool("MetadataQuorum", "describe --replication", "admin").splitlines()[1:]]
    follower.start()
    assert sorted((row[-1], int(row[2]) > 0) for row in rows) == [("Follower", False), ("Follower", True), ("Leader", True)], rows


if __name__ == "__main__":
    if shutil.which("mvn"):
        fetch_tools()
        connect.fetch_connect()
        region = ToolCluster(sys.argv[1])
        checks = [log_dirs, elections_and_reassignments, configs_and_features, java_consumers_change_protocol, mirror_maker]
        run_checks([*checks, metadata_quorum], region.nodes, region)
    print("NOT RUN: Kafka's tools need mvn")
