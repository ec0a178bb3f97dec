"""The route of a request: its path with the tour's names replaced by what they stand for."""

import re
from urllib.parse import unquote

PLACES = {
    r"tour-([a-z]+).*": r"{\1}",
    r"standalone": "{cluster}",
    r"0x\w{8}_0x\w{8}": "{bundle}",
    r"\w{4}-\w{4}-\d+": "{segment}",
    r"-?\d+": "{n}",
    r".+:\d+": "{broker}",
    r"dispatchThrottlingRatePerTopicInMsg": "{setting}",
}
SHORT = {
    "/admin/v2/namespaces/{tenant}/{namespace}": "NAMESPACE",
    "/admin/v2/persistent/{tenant}/{namespace}/{topic}": "TOPIC",
}


def route_of(method: str, path: str) -> str:
    route = "/".join(place_of(unquote(segment)) for segment in path.rstrip("/").split("/"))
    for long, short in SHORT.items():
        route = route.replace(long, short)
    return f"{method} {route}"


def place_of(segment: str) -> str:
    for pattern, place in PLACES.items():
        if match := re.fullmatch(pattern, segment):
            return match.expand(place)
    return segment
