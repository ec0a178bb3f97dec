"""The comparison finds what it is there to find."""

import pytest

from . import answers, table
from .paths import route_of
from .relay import Exchange

ROUTE = "GET /admin/v2/tenants"
REASONS = {ROUTE: table.Reason([ROUTE], "so")}
REFUSAL = '{"reason": "no"}'


def answered(body: str, status: int = 200, media: str = "application/json", call: str = "a/get#1") -> list[answers.Answer]:
    return answers.answers_of([Exchange(call, "GET", "/admin/v2/tenants", status, {"content-type": media}, body.encode())])


def row(ours: list[answers.Answer], theirs: list[answers.Answer]) -> table.Row:
    (only,) = table.rows_of(ours, answers.load(answers.dump(theirs)), set())
    return only


@pytest.mark.parametrize(
    ("ours", "theirs", "found"),
    [
        ('{"a": 1, "ours": 2, "x/y": [1, 2]}', '{"a": 7, "x/z": [3]}', []),
        ("{}", '{"a": 1}', ["no `a`"]),
        ('{"a": null}', "{}", ["`a` null for nothing"]),
        ('{"a": null}', '{"a": []}', ["`a` null for []"]),
        ('[{"a": 0.0}]', '[{"a": 0}]', ["`[].a` float for int"]),
        ('{"at": "17"}', '{"at": "2026-01-02T03:04:05.6Z"}', ["`at` text for date"]),
        ('"word"', "word", ["`body` text for no JSON"]),
        ("[]", "", ["200 for 204"]),
    ],
)
def test_bodies_are_compared_by_shape(ours: str, theirs: str, found: list[str]) -> None:
    assert row(answered(ours), answered(theirs)).found == found


def test_policies_are_compared_by_value() -> None:
    assert row(answered("-1", call="policy-a"), answered("0", call="policy-a")).found == ["`body` -1 for 0"]


def test_a_route_has_the_state_of_its_answers() -> None:
    assert row(answered("", 204), answered("")).state == table.SAME
    assert row(answered("1", media="text/plain"), answered("1")).state == table.DIFFERS
    assert row(answered(REFUSAL, 412), answered("")).state == table.REFUSED
    assert row(answered(REFUSAL, 501), []).state == table.ABSENT
    assert row(answered("", 501), []).state == table.DIFFERS
    assert row([], answered("1")).state == table.DIFFERS
    assert table.rows_of(answered("1"), answered("1"), {"a/get#1"})[0].state == table.DIFFERS


def test_differences_and_reasons_need_each_other() -> None:
    same, other = [row(answered("1"), answered("1"))], [row(answered("1"), answered("true"))]
    assert table.complaints(same, {}) == table.complaints(other, REASONS) == []
    assert table.complaints(other, {}) == [f"{ROUTE} has no reason for: `body` int for bool"]
    assert table.complaints(same, REASONS) == [f"{ROUTE} has a reason and no difference"]


def test_a_route_is_a_path_without_its_names() -> None:
    path = "/admin/v2/persistent/tour-tenant/tour-namespace-1/tour-topic-a%20b/subscription/tour-subscription/skip/2"
    assert route_of("POST", path) == "POST TOPIC/subscription/{subscription}/skip/{n}"


def test_a_reason_adds_what_is_unseen_and_sums_up_only_missing_fields() -> None:
    unseen = table.amended(row(answered("1"), answered("1")), table.Reason([], "", unseen="no effect"))
    assert unseen == table.Row(ROUTE, table.DIFFERS, ["no effect"])
    lacking = row(answered('{"a": 1}'), answered('{"a": "", "b": 1, "c": 1}'))
    assert table.amended(lacking, table.Reason([], "", fewer="keys")).found == ["fewer keys", "`a` int for text"]
