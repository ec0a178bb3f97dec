"""Who may do what, by tokens: those that end, those for several audiences, and roles with odd names. These cases have servers of
their own."""

import os
import time
from urllib.parse import quote

import pulsar
import pytest
from broker import drain, eventually

NAMESPACE = "public/default"
TOPIC = f"persistent://{NAMESPACE}/t"
AUDIENCE = {"token_audience_claim": "aud", "token_audience": "broker"}


@pytest.fixture(scope="module")
def secured(tmp_path_factory):
    """A server that asks for tokens, and the key that signs them."""
    if "MERIDIAN_BIN" not in os.environ:
        pytest.fail("MERIDIAN_BIN does not name the program: run `cargo xtask test`, or leave these out with -k 'not token'")
    from region import Region
    from tokens import Keys

    folder = str(tmp_path_factory.mktemp("secured"))
    keys = Keys(folder, "secret")
    config = keys.config(f"{folder}/auth.toml", authentication_refresh_check_seconds=1, **AUDIENCE)
    region = Region(folder, "standalone", "--config", config)
    region.keys = keys
    region.token = token(region, "admin")
    yield region
    region.kill()


def token(region, role, audience="broker", seconds=3600):
    from tokens import signed

    with open(region.keys.private, "rb") as file:
        return signed(file.read(), {"sub": role, "aud": audience, "exp": int(time.time()) + seconds})


def client_of(region, supplied, seconds=5):
    return region.client(authentication=pulsar.AuthenticationToken(supplied), operation_timeout_seconds=seconds)


def test_a_token_that_ends_in_mid_stream_is_replaced_and_nothing_is_lost(secured):
    given = []

    def supply():
        given.append(token(secured, "admin", seconds=2))
        return given[-1]

    client = client_of(secured, supply)
    topic = f"{TOPIC}-streamed"
    consumer, producer = client.subscribe(topic, "s"), client.create_producer(topic)
    before, sent = len(given), []
    while len(given) < before + 2:
        sent.append(str(len(sent)))
        producer.send(sent[-1].encode())
        time.sleep(0.01)
    assert drain(consumer, len(sent)) == sent
    client.close()


def test_a_token_that_ended_opens_nothing_more(secured):
    client = client_of(secured, token(secured, "admin", seconds=4))
    producer = client.create_producer(f"{TOPIC}-ended", send_timeout_millis=1000)
    producer.send(b"x")

    def refused():
        try:
            producer.send(b"y")
        except pulsar.PulsarException:
            return True
        return False

    eventually("the connection is closed", refused)
    client.close()


@pytest.mark.parametrize(("audience", "opens"), [("broker", True), (["other", "broker"], True), ("other", False), ([], False)])
def test_a_token_opens_the_door_of_each_of_its_audiences(secured, audience, opens):
    # Refused clients try again until their time is over.
    client = client_of(secured, token(secured, "admin", audience), 10 if opens else 1)
    if opens:
        assert client.create_producer(TOPIC).send(b"x")
    else:
        with pytest.raises(pulsar.PulsarException):
            client.create_producer(TOPIC)
    client.close()


@pytest.mark.parametrize("role", ["team/app", "100%", "ünï код", "spiffe://acme/ns/a?b#c", "a b+c"])
def test_a_role_with_an_odd_name_has_the_rights_that_it_was_given(secured, role):
    client = client_of(secured, token(secured, role))
    with pytest.raises(pulsar.AuthorizationError):
        client.create_producer(TOPIC)
    path = f"/admin/v2/namespaces/{NAMESPACE}/permissions"
    secured.http("POST", f"{path}/{quote(role, safe='')}", ["produce"])
    assert role in secured.http("GET", path)
    assert client.create_producer(TOPIC).send(b"x")
    with pytest.raises(pulsar.AuthorizationError):
        client.subscribe(TOPIC, "s")
    secured.http("DELETE", f"{path}/{quote(role, safe='')}")
    assert role not in secured.http("GET", path)
    client.close()
