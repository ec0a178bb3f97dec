"""Pulsar's Java functions run unchanged, with tokens and TLS, and Pulsar's Java admin client manages them.

Usage: java_runtime.py OUT"""

import json
import shutil
import subprocess
from pathlib import Path
from typing import Any

from certificates import SERVER, Authority
from fixture import FOLDER, Functions, Worker, eventually, run_checks, texts
from java_client import JavaProgram, exit_unless_built
from region import Region, free_ports
from tokens import Keys

RUNTIME = Path(__file__).resolve().parents[4] / "target/java-functions"
JAR = FOLDER / "samples.jar"
PACKAGE = "function://public/default/samples@1"
NAMESPACE = {"tenant": "public", "namespace": "default"}
(TLS_PORT,) = free_ports(1)


class TlsWorker(Worker):
    def start(self) -> None:
        self.command = [word for word in self.command if not word.startswith("--service-url")]
        self.command.append(f"--service-url=pulsar+ssl://localhost:{TLS_PORT}")
        super().start()


class Admin:
    """Calls methods of `PulsarAdmin` by name."""

    def __init__(self, region: Any) -> None:
        self.program = JavaProgram("FunctionsAdmin", f"http://127.0.0.1:{region.ports['http']}", region.token)

    def call(self, group: str, method: str, *arguments: Any, status: int | None = None) -> Any:
        response = json.loads(self.program.request(json.dumps([group, method, arguments])))
        assert response.get("status") == status, (method, response)
        return response.get("result")

    def function(self, method: str, *arguments: Any, status: int | None = None) -> Any:
        return self.call("functions", method, *NAMESPACE.values(), *arguments, status=status)

    def trigger(self, value: str) -> Any:
        return self.function("triggerFunction", "count", None, value, None)


def config(name: str, class_name: str, **settings: Any) -> dict[str, Any]:
    topics = {"inputs": [f"{name}-in"], "output": f"{name}-out"}
    # The flag shortens the start of each JVM.
    process = {"resources": {"ram": 256 << 20}, "runtimeFlags": "-XX:TieredStopAtLevel=1"}
    return {**NAMESPACE, "name": name, "className": class_name, **topics, **process, **settings}


def create(f: Functions, admin: Admin) -> None:
    admin.call("packages", "upload", {"description": "samples"}, PACKAGE, str(JAR))
    join = config("join", "Samples$Join", jar=PACKAGE, windowConfig={"windowLengthCount": 3})
    admin.call("functions", "createFunctionWithUrl", join, PACKAGE)
    count = config("count", "Samples$Count", jar=str(JAR), userConfig={"label": "old"}, secrets={"password": "sesame"})
    admin.call("functions", "createFunction", count | {"logTopic": "log"}, str(JAR))
    assert admin.function("getFunctions") == ["count", "join"]
    stored = admin.function("getFunction", "count")
    assert (stored["runtime"], list(stored["inputSpecs"])) == ("JAVA", [f.topic("count-in")]), stored


def packages(_: Functions, admin: Admin) -> None:
    assert admin.call("packages", "listPackages", "function", "public/default") == ["samples"]
    assert admin.call("packages", "listPackageVersions", PACKAGE) == ["1"]
    admin.call("packages", "updateMetadata", PACKAGE, {"description": "changed"})
    assert admin.call("packages", "getMetadata", PACKAGE)["description"] == "changed"
    admin.call("packages", "download", PACKAGE, str(FOLDER / "package.jar"))
    admin.call("packages", "delete", PACKAGE)
    admin.call("packages", "getMetadata", PACKAGE, status=404)
    admin.call("functions", "downloadFunction", str(FOLDER / "join.jar"), *NAMESPACE.values(), "join")
    assert (FOLDER / "package.jar").read_bytes() == (FOLDER / "join.jar").read_bytes() == JAR.read_bytes()


def window(f: Functions, _: Admin) -> None:
    output = f.subscribe("join-out")
    f.send("join-in", "abcdef")
    f.running("join")
    assert [json.loads(text) for text in texts(output, 2)] == [{"words": "a+b+c"}, {"words": "d+e+f"}]
    eventually(lambda: f.backlog("join"), 0)


def status_and_stats(f: Functions, admin: Admin) -> None:
    f.running("count")
    log = f.subscribe("log")
    assert [admin.trigger("tea") for _ in range(2)] == ["old sesame 1 -", "old sesame 2 -"]
    eventually(lambda: texts(log, 1), ["counted tea"])
    eventually(lambda: admin.function("getFunctionStatus", "count", 0)["numSuccessfullyProcessed"], 2)
    assert admin.function("getFunctionStatus", "count")["numRunning"] == 1
    assert admin.function("getFunctionStats", "count")["receivedTotal"] == 2
    assert admin.function("getFunctionStats", "count", 0)["userMetrics"]["user_metric_length_sum"] == 6
    assert ("INFO", "counted tea") in [(line["level"], line["text"]) for line in f.call("GET", "count/logs")]
    assert admin.call("worker", "getCluster") == [admin.call("worker", "getClusterLeader")]
    assert len(admin.call("worker", "getAssignments")["worker"]) == len(admin.call("worker", "getFunctionsStats")) == 2


def state_survives_a_restart(f: Functions, admin: Admin) -> None:
    admin.function("stopFunction", "count")
    eventually(lambda: admin.function("getFunctionStatus", "count")["numRunning"], 0)
    assert admin.function("getFunctionState", "count", "tea")["numberValue"] == 2
    assert admin.function("getFunctionState", "count", "last")["stringValue"] == "tea"
    admin.function("putFunctionState", "count", {"key": "unit", "stringValue": "cups"})
    admin.call("functions", "updateFunction", admin.function("getFunction", "count") | {"userConfig": {"label": "new"}}, None)
    admin.function("startFunction", "count")
    f.running("count")
    assert admin.trigger("tea") == "new sesame 3 cups"


def failures(f: Functions, admin: Admin) -> None:
    admin.call("functions", "updateFunction", {**NAMESPACE, "name": "join", "className": "Absent"}, None)
    f.send("count-in", [(FOLDER / "worker.log").resolve()])
    f.reports("count", "AccessDeniedException")
    assert admin.function("getFunctionStatus", "count", 0)["latestUserExceptions"][0]["timestampMs"] > 0
    f.reports("join", "Absent must be in class path")
    f.send("count-in", ["allocate"])
    f.reports("count", "memory limit of 256 MiB")


def delete(_: Functions, admin: Admin) -> None:
    for name in ("count", "join"):
        admin.function("deleteFunction", name)
        admin.function("getFunction", name, status=404)
    eventually(lambda: [path.name for path in (FOLDER / "worker/sandboxes").iterdir()], ["java"])


def build_jar() -> None:
    source, classes = Path(__file__).with_name("samples") / "Samples.java", FOLDER / "classes"
    api = ":".join(map(str, RUNTIME.glob("*-api-*.jar")))
    subprocess.run(["javac", "-J-XX:TieredStopAtLevel=1", "-proc:none", "-cp", api, "-d", classes, source], check=True)
    Path(shutil.make_archive(str(classes), "zip", classes)).rename(JAR)


def main() -> None:
    exit_unless_built("FunctionsAdmin")
    if not (RUNTIME / "pom.xml").exists():
        print("NOT RUN: there is no runtime for Java functions; .ci/java-functions fetches it")
        return
    keys, authority = Keys(FOLDER, "secret"), Authority(FOLDER)
    certificate, key = authority.issue("localhost", SERVER)
    tls = f"--tls-cert={certificate}", f"--tls-key={key}", f"--pulsar-tls-port={TLS_PORT}"
    region = Region(FOLDER, "standalone", "--config", keys.config(FOLDER / "auth.toml"), *tls)
    region.token = keys.token("admin")
    login = f"--auth-token=token:{region.token}", f"--tls-trust-certs={authority.certificate}"
    worker = TlsWorker("worker", [region], "--process-functions", f"--java-runtime={RUNTIME}", *login)
    f, admin = Functions(region), Admin(region)
    build_jar()
    eventually(lambda: f.ask("GET", "")[0], 200)
    run_checks([create, packages, window, status_and_stats, state_survives_a_restart, failures, delete], f, admin)
    admin.program.close()
    worker.kill()
    f.client.close()
    region.stop()


if __name__ == "__main__":
    main()
