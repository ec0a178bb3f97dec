"""What is compared of an answer, and how two answers differ.

The shape of a body is its JSON with the name of a type in place of each value, one element for all of a list, and the key `*` for
all keys that are names of things. Policies are compared by value, errors by their code and by whether they give a reason.
"""

import json
import re
from collections.abc import Iterator
from dataclasses import asdict, dataclass
from functools import reduce

from .paths import route_of
from .relay import Exchange

type Json = dict[str, Json] | list[Json] | str | int | float | bool | None

FIELD = re.compile(r"[A-Za-z_]\w*")
DATE = re.compile(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)")
REASON = "a reason"


@dataclass(frozen=True)
class Answer:
    route: str
    call: str
    status: int
    media: str
    headers: dict[str, Json]
    body: Json


def answers_of(exchanges: list[Exchange]) -> list[Answer]:
    """Of a call that asks one route again, the last answer counts."""
    answers = (answer_of(exchange) for exchange in exchanges if not exchange.call.startswith("aside/"))
    last = {key_of(answer): answer for answer in answers}
    return [last[key] for key in sorted(last)]


def key_of(answer: Answer) -> tuple[str, str]:
    return answer.route, answer.call


def answer_of(exchange: Exchange) -> Answer:
    route = route_of(exchange.method, exchange.path)
    media = exchange.headers.get("content-type", "").split(";")[0] if exchange.body else ""
    try:
        value = json.loads(exchange.body)
        body = value if exchange.call.startswith("policy-") else shape_of(value)
    except ValueError:
        value, body = None, "no JSON" if exchange.body else "nothing"
    if exchange.status >= 400:
        media, body = "", REASON if isinstance(value, dict) and value.get("reason") else "no reason"
    headers = {name: shape_of(text) for name, text in exchange.headers.items() if name.startswith("x-pulsar-")}
    # For an empty answer Apache Pulsar has 200 on some routes and 204 on others; clients take both.
    status = 204 if exchange.status == 200 and not exchange.body else exchange.status
    return Answer(route, exchange.call, status, media, headers, body)


def shape_of(value: Json) -> Json:
    if isinstance(value, dict):
        fields: list[Json] = [{key if FIELD.fullmatch(key) else "*": shape_of(inner)} for key, inner in value.items()]
        return reduce(merged, fields) if fields else {}
    if isinstance(value, list):
        return [reduce(merged, map(shape_of, value))] if value else []
    if isinstance(value, str):
        return "date" if DATE.fullmatch(value) else "text"
    return None if value is None else type(value).__name__


def merged(one: Json, other: Json) -> Json:
    if isinstance(one, dict) and isinstance(other, dict):
        return one | {key: merged(one.get(key), inner) for key, inner in other.items()}
    if isinstance(one, list) and isinstance(other, list):
        return [reduce(merged, one + other)] if one or other else []
    return other if one is None else one


def differences(ours: Answer, theirs: Answer) -> Iterator[str]:
    if ours.status != theirs.status:
        yield f"{ours.status} for {theirs.status}"
    elif ours.status < 400:
        if ours.media != theirs.media:
            yield f"{ours.media or 'no type'} for {theirs.media or 'no type'}"
        yield from unlike("", ours.headers, theirs.headers)
        yield from unlike("", ours.body, theirs.body)


def unlike(at: str, ours: Json, theirs: Json) -> Iterator[str]:
    """A field that only Meridian has is no difference, unless it is null: clients pass over what they do not know."""
    if isinstance(ours, dict) and isinstance(theirs, dict):
        for key in sorted(ours | theirs):
            place = f"{at}.{key}" if at else key
            if key not in ours:
                yield f"no `{place}`"
            elif key in theirs:
                yield from unlike(place, ours[key], theirs[key])
            elif ours[key] is None:
                yield f"`{place}` null for nothing"
    elif isinstance(ours, list) and isinstance(theirs, list) and len(ours) == len(theirs):
        for one, other in zip(ours, theirs, strict=True):
            yield from unlike(f"{at}[]", one, other)
    elif ours != theirs or type(ours) is not type(theirs):
        yield f"`{at or 'body'}` {brief(ours)} for {brief(theirs)}"


def brief(value: Json) -> str:
    if value and isinstance(value, dict | list):
        return "an object" if isinstance(value, dict) else "a list"
    return value if value and isinstance(value, str) else json.dumps(value)


def dump(answers: list[Answer]) -> str:
    return "".join(json.dumps(list(asdict(answer).values()), sort_keys=True, separators=(",", ":")) + "\n" for answer in answers)


def load(text: str) -> list[Answer]:
    return [Answer(*json.loads(line)) for line in text.splitlines()]
