"""Measures functions beside a native loop and Pulsar's Java runtime, and prints JSON. It is not a scenario.

Usage: benchmark.py OUT COPY_LOOP [ROUNDS]. COPY_LOOP is the example of client/pulsar; use release builds."""

import json
import os
import shutil
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from statistics import median
from typing import Any

from fixture import FOLDER, Functions, Worker, eventually, module
from guests import ROOT
from region import Region, run

JAVA = """public class Copy implements java.util.function.Function<byte[], byte[]> {
    public byte[] apply(byte[] value) { return value; }
}"""
MESSAGES = {1024: 300_000, 100: 600_000}
IDLE_FUNCTIONS = 1000


def cpu_seconds(pid: int) -> float:
    """Of a process and its live children."""
    fields = Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()
    children = subprocess.run(["pgrep", "-P", str(pid)], capture_output=True, check=False).stdout.split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK") + sum(cpu_seconds(int(child)) for child in children)


def resident_mib(pid: int) -> float:
    return int(Path(f"/proc/{pid}/statm").read_text().split()[1]) * os.sysconf("SC_PAGESIZE") / 2**20


class Benchmark:
    def __init__(self) -> None:
        self.code, self.f = module("copy"), Functions(Region(FOLDER))
        self.url = f"pulsar://127.0.0.1:{self.f.node.ports['pulsar']}"
        self.worker = Worker("worker", [self.f.node], "--process-functions", f"--java-runtime={ROOT}/target/java-functions")
        eventually(lambda: self.f.ask("GET", "")[0], 200)
        (FOLDER / "Copy.java").write_text(JAVA)
        subprocess.run(["javac", "-d", FOLDER / "classes", FOLDER / "Copy.java"], check=True)
        self.jar = Path(shutil.make_archive(str(FOLDER / "copy"), "zip", FOLDER / "classes")).rename(FOLDER / "copy.jar")

    def memory(self) -> dict[str, float]:
        return {"server": resident_mib(self.f.node.process.pid), "worker": resident_mib(self.worker.process.pid)}

    @contextmanager
    def copying(self, kind: str) -> Iterator[int]:
        """Copies KIND-in to KIND-out, and yields the process that does."""
        if kind == "native":
            loop = subprocess.Popen([sys.argv[2], self.url, "native-in", "native-out", "public/default/native"])
            eventually(lambda: self.f.node.ask("GET", "/admin/v2/persistent/public/default/native-in/subscriptions")[0], 200)
            yield loop.pid
            loop.kill()
            loop.wait()
        else:
            settings = {"java": {"className": "Copy"}, "once": {"processingGuarantees": "EFFECTIVELY_ONCE"}}.get(kind, {})
            self.f.create(kind, self.jar if kind == "java" else self.code, resources={"cpu": 2}, **settings)
            yield self.worker.process.pid
            self.f.call("DELETE", kind)

    def drain(self, kind: str, pid: int, size: int) -> dict[str, float]:
        """Builds a backlog behind a dispatch rate, so that the process stays warm, and times it once the rate is lifted."""
        f, rate = self.f, f"{kind}-in/dispatchRate"
        f.admin("POST", rate, {"dispatchThrottlingRateInMsg": 1, "dispatchThrottlingRateInByte": -1, "ratePeriodInSecond": 1})
        words = ["-m", "x" * size, "-n", str(MESSAGES[size]), "--batch", "100", "--service-url", self.url]
        expected = f.admin("GET", f"{kind}-out/stats")["msgInCounter"] + MESSAGES[size]
        assert run("produce", f"{kind}-in", *words)[0] == 0
        count = expected - f.admin("GET", f"{kind}-out/stats")["msgInCounter"]
        cpu, started = cpu_seconds(pid), time.monotonic()
        f.admin("DELETE", rate)
        while f.backlog(kind) > 0:
            time.sleep(0.01)
        seconds = time.monotonic() - started
        assert f.admin("GET", f"{kind}-out/stats")["msgInCounter"] == expected
        return {"per_second": count / seconds, "per_cpu_second": count / (cpu_seconds(pid) - cpu)}

    def latency_ms(self, source: str, target: str) -> float:
        """The median time from a send to its arrival, at 200 messages a second."""
        consumer, producer, times = self.f.client.subscribe(target, "latency"), self.f.client.create_producer(source), []
        for _ in range(400):
            started = time.monotonic()
            producer.send_async(b"x" * 100, lambda *_: None)
            consumer.receive(10_000)
            times.append(time.monotonic() - started)
            time.sleep(0.005)
        consumer.unsubscribe()
        return 1000 * median(times)

    def start_ms(self) -> float:
        """From the request that starts a stopped function to the output of a waiting message."""
        f, times = self.f, []
        consumer = f.subscribe("first-out")
        for _ in range(21):
            f.call("POST", "first/stop")
            f.send("first-in", ["x"])
            started = time.monotonic()
            f.call("POST", "first/start")
            consumer.receive(10_000)
            times.append(time.monotonic() - started)
        return 1000 * median(times)

    def idle(self) -> dict[str, Any]:
        """Each function has its own topics and, through a custom section, its own module."""
        for number in range(IDLE_FUNCTIONS):
            (FOLDER / "idle.wasm").write_bytes(self.code.read_bytes() + b"\0\5\4" + b"%04d" % number)
            assert self.f.submit(f"idle-{number}", FOLDER / "idle.wasm")[0] == 204
        eventually(lambda: all(function["running"] for function in self.f.call("GET", "?details=true")))
        before = cpu_seconds(self.worker.process.pid)
        time.sleep(10)
        return {"mib": self.memory(), "worker_cores": (cpu_seconds(self.worker.process.pid) - before) / 10}


def report(name: str, value: Any) -> None:
    print(json.dumps({name: value}), flush=True)


def main(rounds: int) -> None:
    bench = Benchmark()
    bench.f.create("first", bench.code)
    report("start_ms", bench.start_ms())
    report("one_function_mib", bench.memory())
    report("direct_latency_ms", bench.latency_ms("direct", "direct"))
    for kind in ("native", "wasm", "once", "java"):
        with bench.copying(kind) as pid:
            report(f"{kind}_latency_ms", bench.latency_ms(f"{kind}-in", f"{kind}-out"))
            for size in MESSAGES:
                _warm_up, *runs = (bench.drain(kind, pid, size) for _ in range(1 + rounds))
                report(f"{kind}_{size}", {figure: sorted(round(one[figure]) for one in runs) for figure in runs[0]})
    report("idle", bench.idle())
    bench.f.client.close()
    bench.worker.kill()
    bench.f.node.stop()


if __name__ == "__main__":
    main(int(sys.argv[3]) if sys.argv[3:] else 5)
