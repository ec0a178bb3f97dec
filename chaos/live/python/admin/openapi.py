"""`/openapi.json` is valid OpenAPI 3.1, and a real server has each of its operations, with the stated security and error body."""

import re
import sys
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from typing import Any

import jsonschema
import requests
import websocket
from openapi_spec_validator import OpenAPIV31SpecValidator
from region import Region
from tokens import Keys

Json = dict[str, Any]
NAMES = {"domain": "persistent", "tenant": "public", "namespace": "default", "topic": "orders", "cluster": "standalone"}
TOPIC = "/topics/{domain}/{tenant}/{namespace}/{topic}"
PULSAR = "/admin/v2/meridian/pulsar"


def operations(document: Json) -> Iterator[tuple[str, str, Json]]:
    for template, item in document["paths"].items():
        for method, operation in item.items():
            yield method, template, operation


def path_of(template: str, operation: Json) -> str:
    choices = {own["name"]: own["schema"]["enum"][0] for own in operation["parameters"] if "enum" in own["schema"]}
    return re.sub(r"\{(\w+)\}", lambda name: {**NAMES, **choices}.get(name[1], "0"), template)


def check_body(document: Json, operation: Json, response: requests.Response) -> None:
    described = operation["responses"].get(str(response.status_code), operation["responses"]["default"])
    if "$ref" in described:
        described = document["components"]["responses"][described["$ref"].rsplit("/", 1)[1]]
    content = described["content"][response.headers["Content-Type"].split(";")[0]]
    if "schema" in content:
        jsonschema.validate(response.json(), content["schema"])


def check_operations(document: Json, url: str, stranger: str) -> None:
    """A role without permissions changes nothing, and its denial shows that the path and the method have a route."""
    session = requests.Session()
    for method, template, operation in operations(document):
        if "101" in operation["responses"]:
            continue
        target, security = url + path_of(template, operation), operation.get("security", document["security"])
        body = b"0:0:-1" if template.endswith("/ack") else b""
        anonymous = session.request(method, target, data=body, timeout=30, allow_redirects=False)
        if {} not in security:
            assert (anonymous.status_code == 401) == bool(security), (method, template, anonymous.text)
        headers = {"Authorization": f"Bearer {stranger}"}
        response = session.request(method, target, data=body, headers=headers, timeout=30, allow_redirects=False)
        assert response.status_code != 405 and "no such path" not in response.text, (method, template, response.text)
        # These two name their namespace in the body, and a worker checks who may load a table.
        if operation["x-permission"][0].isupper() and not re.search("PermissionsOnTopics|/iceberg|/clusters$", template):
            assert response.status_code in (401, 403), (method, template, response.status_code, response.text)
        if response.status_code >= 400:
            check_body(document, operation, response)


def check_messages(document: Json, url: str, token: str) -> None:
    def call(method: str, template: str, **options: Any) -> requests.Response:
        operation = document["paths"][template][method]
        assert {*options.get("params", ())} <= {parameter["name"] for parameter in operation["parameters"]}
        headers = {"Authorization": f"Bearer {token}"}
        response = requests.request(method, url + path_of(template, operation), headers=headers, timeout=30, **options)
        assert str(response.status_code) in operation["responses"], (template, response.status_code, response.text)
        if response.content:
            check_body(document, operation, response)
        return response

    call("post", TOPIC, json={"messages": [{"payload": "hello", "key": "k"}]})
    assert call("get", TOPIC, params={"max": 1, "from": "earliest"}).json()["payload"] == "hello"
    message = call("get", TOPIC + "/subscription/{subscription}", params={"max": 1, "wait": 20, "type": "Shared"}).json()
    call("post", TOPIC + "/subscription/{subscription}/ack", json={"messageIds": [message["messageId"]]})

    sockets = [(template, operation) for _, template, operation in operations(document) if "101" in operation["responses"]]
    sockets.remove((PULSAR, document["paths"][PULSAR]["get"]))
    assert len(sockets) == 5
    for template, operation in sockets:
        target = f"{url.replace('http', 'ws')}{path_of(template, operation)}?token={token}&topics=orders&subscriptionType=Shared"
        subprotocols = ["mqtt"] if template == "/mqtt" else None
        with closing(websocket.create_connection(target, subprotocols=subprotocols, timeout=30)) as socket:
            assert socket.getstatus() == 101

    with requests.get(url + PULSAR, headers={"Connection": "upgrade", "Upgrade": "pulsar"}, stream=True, timeout=30) as response:
        assert response.status_code == 101


def main(folder: Path) -> None:
    keys = Keys(folder, "secret")
    region = Region(folder, "standalone", "--config", keys.config(folder / "auth.toml"), "--mqtt-port", "0")
    try:
        url = f"http://127.0.0.1:{region.ports['http']}"
        first, again = (requests.get(f"{url}/openapi.json", timeout=60) for _ in range(2))
        assert first.content == again.content and again.headers["Content-Type"] == "application/json"
        document = first.json()
        OpenAPIV31SpecValidator(document).validate()
        assert len(list(operations(document))) > 450
        assert {own["tags"][0] for *_, own in operations(document)} == {tag["name"] for tag in document["tags"]}
        check_messages(document, url, keys.token("admin"))
        check_operations(document, url, keys.token("stranger"))
    finally:
        region.stop()


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve())
