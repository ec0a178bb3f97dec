"""Pulsar's Python functions run unchanged, and stay within their sandbox and their limits.

Usage: python_runtime.py OUT [CHECK…]"""

import ast
import json
import socket
import sys
import zipfile
from pathlib import Path
from typing import Any

from fixture import FOLDER, Functions, Worker, eventually, receive, run_checks, texts
from pulsar.schema import AvroSchema, Integer, Record, String
from region import Region

SAMPLES = Path(__file__).with_name("samples")
GRANTED_DIRECTORY = (FOLDER / "granted").resolve()
GRANTED_LISTENER, OTHER_LISTENER = (socket.create_server(("127.0.0.1", 0)) for _ in range(2))
GRANTED_ADDRESS = f"127.0.0.1:{GRANTED_LISTENER.getsockname()[1]}"


class Evaluator:
    """A function that evaluates expressions. An `OSError` comes back as the name of its class."""

    def __init__(self, f: Functions, name: str, **settings: Any) -> None:
        f.create(name, SAMPLES / "evaluate.py", py="evaluate.py", className="evaluate.Evaluate", maxMessageRetries=0, **settings)
        self.f, self.name = f, name
        self.input, self.output = f.client.create_producer(f.topic(f"{name}-in")), f.subscribe(f"{name}-out")

    def __call__(self, expression: str, **options: Any) -> Any:
        self.input.send(expression.encode(), **options)
        return ast.literal_eval(texts(self.output, 1)[0])

    def fails(self, expression: str, error: str) -> None:
        self.input.send(expression.encode())
        self.f.reports(self.name, error)


def source(name: str, text: str) -> Path:
    (FOLDER / name).write_bytes(text.encode())
    return FOLDER / name


def archive(name: str, entries: dict[str, str | bytes]) -> Path:
    with zipfile.ZipFile(FOLDER / name, "w", zipfile.ZIP_DEFLATED) as file:
        for path, content in entries.items():
            file.writestr(path, content)
    return FOLDER / name


def plain_functions(f: Functions, _: Worker) -> None:
    code = source("show.py", "\ufeffdef process(input):\r\n    return None if input == 'drop' else repr(input)\r\n")
    f.create("plain", code, py=code.name)
    f.create("window", code, py=code.name, className="show", inputs=["plain-in"], windowConfig={"windowLengthCount": 2})
    plain, window = f.subscribe("plain-out"), f.subscribe("window-out")
    f.send("plain-in", ["007", "drop", "1.50", "é"])
    assert texts(plain, 3) == ["7", "1.5", "'é'"]
    assert texts(window, 2) == ["[7, 'drop']", "[1.5, 'é']"]
    f.send("plain-in", ["x" * 2_000_000])
    assert texts(plain, 1) == [repr("x" * 2_000_000)]
    numbers = ["007", "42", "+4712345678", "1.50", "1e3", "1_000", "nan", "j"]
    cases = {
        "same": ("input", numbers),
        "shout": ("input.upper()", [text.upper() for text in numbers]),
        "formatted": ("f'<{input}>'", ["<007>", "<42>", "<+4712345678>", "<1.5>", "<1000.0>", "<1_000>", "<nan>", "<j>"]),
        "floats": ("int(type(input) is float)", list("00011010")),
        "doubled": ("input * 2", ["14", "84", "9424691356", "3.0", "2000.0", "2000", "nan", "2j"]),
    }
    for name, (expression, expected) in cases.items():
        f.create(name, source(f"{name}.py", f"def process(input):\n    return {expression}\n"), py=f"{name}.py")
        output = f.subscribe(f"{name}-out")
        f.send(f"{name}-in", numbers)
        assert texts(output, len(numbers)) == expected, name


def context(f: Functions, _: Worker) -> None:
    run = Evaluator(f, "context", userConfig={"sizes": [1, 2]}, secrets={"password": "sesame"})
    assert run("[name for name in dir(sys.modules['pulsar'].Context) if not hasattr(context, name)]") == []
    getters = {
        "message_key()": "key",
        "ordering_key()": "order",
        "message_eventtime()": 7,
        "message_properties()": {"a": "b"},
        "current_message_topic_name()": f.topic("context-in"),
        "input_topics()": [f.topic("context-in")],
        "output_topic()": f.topic("context-out"),
        "function_tenant()": "public",
        "function_namespace()": "default",
        "function_name()": "context",
        "user_config_value('sizes')": [1, 2],
        "secret('password')": "sesame",
        "counter('unknown')": None,
    }
    for call, expected in getters.items():
        found = run(f"context.get_{call}", partition_key="key", ordering_key="order", event_timestamp=7, properties={"a": "b"})
        assert found == expected, (call, found)
    side = f.subscribe("side")
    run.fails("context.incr_counter('n', 100), context.publish('side', 'dropped'), 1 / 0", "ZeroDivisionError")
    run.fails("context.put_state('large', bytes(2 << 20))", "a value 1 MiB")
    run("context.incr_counter('n', -2), context.put_state('s', 'é')")
    run("context.publish('side', 5, message_conf={'partition_key': 'k'})")
    assert [(message.data(), message.partition_key()) for message in receive(side, 1)] == [(b"5", "k")]
    assert run("context.get_counter('n'), context.get_state('s')") == (-2, "é".encode())
    eventually(lambda: f.state("context", "n"), -2)
    assert run("context.del_counter('n') or context.get_counter('n')") is None
    run("print('printed', 1), context.get_logger().warning('logged %d', 2), context.record_metric('size', 3)")
    lines = {("INFO", "printed 1"), ("WARN", "logged 2")}
    eventually(lambda: {(line["level"], line["text"]) for line in f.call("GET", "context/logs")}, lines.issubset)
    eventually(lambda: list(f.call("GET", "context/0/stats")["userMetrics"].values()), [3])


def manual_acknowledgement(f: Functions, _: Worker) -> None:
    run = Evaluator(f, "manual", processingGuarantees="MANUAL")
    run("None")
    run("context.ack(context.get_message_id(), context.get_current_message_topic_name())")
    eventually(lambda: f.backlog("manual"), 1)


class Order(Record):  # type: ignore[misc]
    """The writer's schema has a field that the function's lacks."""

    customer = String()
    item = String()
    quantity = Integer()


def schemas(f: Functions, _: Worker) -> None:
    def create(name: str, **settings: Any) -> None:
        types = {"inputTypeClassName": "orders.Order", "outputTypeClassName": "orders.Order"}
        f.create(name, SAMPLES / "orders.py", py="orders.py", className="orders.Double", inputs=None, **types, **settings)

    f.admin("PUT", "orders/partitions", 2)
    producer = f.client.create_producer(f.topic("orders"), schema=AvroSchema(Order))
    create("avro", inputSpecs={"orders": {"schemaType": "avro"}}, outputSchemaType="json")
    create("json", inputSpecs={"avro-out": {"schemaType": "JSON"}}, outputSerdeClassName="orders.Csv")
    create("csv", customSerdeInputs={"json-out": "orders.Csv"}, outputSchemaType="avro")
    output = f.subscribe("csv-out")
    producer.send(Order(customer="ada", item="tea", quantity=1))
    # "tea" and 8, each as the second branch of a union.
    assert receive(output, 1)[0].data() == b"\x02\x06tea\x02\x10"
    for topic, kind in (("avro-out", "JSON"), ("csv-out", "AVRO")):
        schema = f.call("GET", f"/admin/v2/schemas/public/default/{topic}/schema")
        assert (schema["type"], json.loads(schema["data"])["name"]) == (kind, "Order"), schema


def packages(f: Functions, _: Worker) -> None:
    upper = "def process(input):\n    return input.upper()\n"
    wheel = archive("text-1-py3-none-any.whl", {"text/__init__.py": "", "text/upper.py": upper, "text-1.dist-info/WHEEL": ""})
    bundle = archive(
        "app.zip", {"app/src/main.py": "from text.upper import process", f"app/deps/{wheel.name}": wheel.read_bytes()}
    )
    for name, code, class_name in (("wheel", wheel, "text.upper"), ("zip", bundle, "main")):
        f.create(name, code, py=code.name, className=class_name, outputSchemaType="string")
        assert f.call("POST", f"{name}/trigger", data="hello") == "HELLO"
    status, error = f.submit("outside", archive("outside.zip", {"../main.py": upper}), py="outside.zip", className="main")
    assert status == 400 and "'..'" in error["reason"], (status, error)


def load_errors(f: Functions, _: Worker) -> None:
    cases = {"def process(:": "SyntaxError", "import absent": "No module named 'absent'", "x = 1": "has no process()"}
    for text, error in cases.items():
        assert f.submit("broken", source("broken.py", text), py="broken.py")[0] == 204
        f.reports("broken", error)
        f.call("DELETE", "broken")


def sandbox(f: Functions, worker: Worker) -> None:
    run = Evaluator(f, "sandbox", customRuntimeOptions={"directories": [str(GRANTED_DIRECTORY)]})
    private = source("private", "secret").resolve()
    before = private.stat()
    for expression in (
        f"open('{private}').read()",
        f"open('{private}', 'w').close()",
        f"os.truncate('{private}', 0)",
        f"os.listdir('{Path(f.node.folder).resolve()}')",
        "os.listdir('../..')",
        f"open('/proc/{worker.process.pid}/cmdline').read()",
        f"os.kill({worker.process.pid}, 0)",
        "subprocess.call([sys.executable, '-V'])",
        f"socket.socket().connect({GRANTED_LISTENER.getsockname()})",
    ):
        assert run(expression) == "PermissionError", expression
    run(f"os.chmod('{private}', 0), os.utime('{private}', (0, 0))")
    assert private.stat() == before
    assert run("'MERIDIAN_BIN' in os.environ") is False
    assert run("asyncio.run(asyncio.to_thread(int, '1'))") == 1
    run(f"pathlib.Path('note').write_text('kept'), shutil.copy2('note', '{GRANTED_DIRECTORY}')")
    assert (GRANTED_DIRECTORY / "note").read_text() == "kept"


def network_grant(f: Functions, _: Worker) -> None:
    run = Evaluator(f, "network", customRuntimeOptions={"network": [GRANTED_ADDRESS]})
    assert run(f"socket.create_connection({GRANTED_LISTENER.getsockname()}).close()") is None
    for call in (
        f"create_connection({OTHER_LISTENER.getsockname()})",
        "socket(type=socket.SOCK_DGRAM)",
        "socket(socket.AF_UNIX)",
    ):
        assert run(f"socket.{call}.close()") == "PermissionError", call


def limits(f: Functions, _: Worker) -> None:
    disk = Evaluator(f, "disk", resources={"disk": 1 << 20})
    assert disk("pathlib.Path('a').write_bytes(bytes(2 << 20))") == "OSError"
    disk.input.send(b"shutil.copy('a', 'b'), time.sleep(25)")
    Evaluator(f, "time", timeoutMs=300).fails("spin()", "time limit of 300 ms")
    memory = Evaluator(f, "memory", resources={"ram": 64 << 20})
    memory.fails("b'x' * (100 << 20), time.sleep(25)", "memory limit of 64 MiB")
    memory.fails("os._exit(7)", "exit status: 7")
    assert memory("1 + 1") == 2
    f.reports("disk", "disk limit of 1 MiB")


def has_exited(pid: int) -> bool:
    try:
        return "Z (zombie)" in Path(f"/proc/{pid}/status").read_text()
    except FileNotFoundError, ProcessLookupError:
        return True


def background_thread(f: Functions, worker: Worker) -> None:
    """It is throttled between invocations, and its paused process exits with the worker."""
    pid = Evaluator(f, "busy", resources={"cpu": 0.05})("threading.Timer(0.1, spin).start() or os.getpid()")
    eventually(lambda: "T (stopped)" in Path(f"/proc/{pid}/status").read_text())
    worker.kill()
    eventually(lambda: has_exited(pid))


def without_path(f: Functions, worker: Worker) -> None:
    """The worker finds the system's Python, which then does not know its own executable."""
    worker.kill()
    worker.command = ["env", "-u", "PATH", *(word for word in worker.command if not word.startswith("--python="))]
    worker.start()
    eventually(lambda: f.ask("GET", "")[0], 200)
    f.create("bare", source("bare.py", "def process(input):\n    return input.upper()\n"), py="bare.py")
    output = f.subscribe("bare-out")
    f.send("bare-in", ["a"])
    assert texts(output, 1) == ["A"]


def main() -> None:
    region = Region(FOLDER)
    GRANTED_DIRECTORY.mkdir()
    grants = f"--allow-dir=public={GRANTED_DIRECTORY}", f"--allow-net=public={GRANTED_ADDRESS}"
    worker = Worker("worker", [region], "--process-functions", f"--python={sys.executable}", "--memory=8G", *grants)
    f = Functions(region)
    eventually(lambda: f.ask("GET", "")[0], 200)
    features = [plain_functions, context, manual_acknowledgement, schemas, packages, load_errors]
    run_checks([*features, sandbox, network_grant, limits, background_thread, without_path], f, worker)
    worker.kill()
    f.client.close()
    region.stop()


if __name__ == "__main__":
    main()
