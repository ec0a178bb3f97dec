"""Fetches client libraries and compiles their drivers, whose sources are in `chaos/live/clients`."""

import hashlib
import shutil
import subprocess
import sys
from pathlib import Path

from .failure import Failure

HERE = Path(__file__).resolve().parent
JAVA = HERE.parent / "clients" / "java"
GO = HERE.parent / "clients" / "go" / "driver"
OMB_MODULES = ("benchmark-framework", "driver-api", "driver-pulsar", "driver-kafka")
# The collector for throughput, a heap that need not grow, and what Netty and the fast CRC32C reach by reflection.
JVM = [
    *("-XX:+UseParallelGC", "-Xms512m", "-Xmx512m", "-XX:+AlwaysPreTouch", "-Dio.netty.tryReflectionSetAccessible=true"),
    *(f"--add-opens=java.base/{name}=ALL-UNNAMED" for name in ("java.nio", "java.util.zip", "jdk.internal.misc", "sun.net")),
]


def command(client: str, folder: Path) -> list[str]:
    """How the driver of a client is started, after making it in `folder`."""
    made = folder.resolve() / f"{client}-driver"
    try:
        match client:
            case "java":
                return _java(JAVA / "pom.xml", JAVA / "driver" / "PulsarDriver.java", made)
            case "kafka":
                return _java(JAVA / "driver" / "kafka" / "pom.xml", JAVA / "driver" / "kafka" / "KafkaDriver.java", made)
            case "go" | "nats":
                _run("go", "build", "-C", GO / ("pulsar" if client == "go" else "nats"), "-buildvcs=false", "-o", made)
                return [str(made)]
            case _:
                return [sys.executable, str(HERE / "python_driver.py")]
    except Failure as failure:
        raise Failure(f"cannot make the client {client}; leave it out of --clients, or mend this: {failure}") from failure


def omb_command(checkout: Path, folder: Path) -> list[str]:
    """The command of the OpenMessaging Benchmark, after compiling its framework and two drivers in `folder`."""
    pom, made = JAVA / "omb" / "pom.xml", folder.resolve() / "omb"
    modules = [checkout.resolve() / name / "src" / "main" for name in OMB_MODULES]
    if not all(module.is_dir() for module in modules):
        raise Failure(f"{checkout} is not a checkout of openmessaging/benchmark")
    _compile(pom, sorted(path for module in modules for path in module.rglob("*.java")), made, "-nowarn")
    classes = f"{made}:{modules[0] / 'resources'}:{made}/*"
    return ["java", *JVM, "-Xms2g", "-Xmx2g", "-cp", classes, "io.openmessaging.benchmark.Benchmark"]


def kafka_command(folder: Path) -> list[str]:
    """A JVM with Kafka's broker, its tools and `ToolRunner`, and the heap of Kafka's start script. Append the main class."""
    made = folder.resolve() / "kafka-defaults"
    _compile(JAVA / "defaults" / "pom.xml", [JAVA / "defaults" / "ToolRunner.java"], made, "-proc:none")
    return ["java", "-Xms1g", "-Xmx1g", "-Dorg.slf4j.simpleLogger.defaultLogLevel=error", "-cp", f"{made}:{made}/*"]


def _java(pom: Path, source: Path, made: Path) -> list[str]:
    _compile(pom, [JAVA / "driver" / "Driver.java", source], made, "-proc:none", "-Xlint:all,-classfile", "-Werror")
    return ["java", *JVM, "-cp", f"{made}:{made}/*", source.stem]


def _compile(pom: Path, sources: list[Path], made: Path, *flags: str) -> None:
    stamp = made / hashlib.sha256(b"".join(path.read_bytes() for path in (pom, *sources))).hexdigest()
    if not stamp.exists():
        shutil.rmtree(made, ignore_errors=True)
        _run("mvn", "-q", "-B", "-f", pom, "dependency:copy-dependencies", f"-DoutputDirectory={made}")
        _run("javac", *flags, "-cp", made / "*", "-d", made, *sources)
        stamp.touch()


def _run(tool: str, *arguments: str | Path) -> None:
    if not shutil.which(tool):
        raise Failure(f"the command {tool} is not installed")
    done = subprocess.run([tool, *arguments], capture_output=True, text=True)
    if done.returncode != 0:
        raise Failure(f"{tool} ended with {done.returncode}\n{(done.stdout + done.stderr)[-2000:]}")
