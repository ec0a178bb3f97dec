//! The handshake, time-outs, container ids and the end of a connection.

use super::fixture::{Fixture, Responses, frame, producer, text, transfer};
use crate::v1::codec::descriptor as d;
use crate::v1::codec::encode::{Binary, Composite, Encode, NULL, Raw, Symbol};
use crate::v1::codec::frame::{AMQP_HEADER, KEEP_ALIVE, Layer, SASL_HEADER, write_frame};
use crate::v1::codec::performative::SOLE_CONNECTION;
use crate::v1::error::condition;
use crate::v1::limits::IDLE_TIMEOUT;
use bytes::BytesMut;
use service::{Login, Refusal, Step};
use std::time::Duration;

pub(super) fn sasl(descriptor: u64, fields: &[&dyn Encode]) -> Vec<u8> {
    let mut output = Vec::new();
    write_frame(&mut output, Layer::Sasl, 0, &Composite(descriptor, fields), &[]);
    output
}

#[test]
fn each_mechanism_gives_its_login_and_the_hostname_its_namespace() {
    let secret = Binary(b"\0ann\0secret");
    let password = Login::Password { user: "ann".into(), password: "secret".into() };
    let init = |name, response: &dyn Encode| [SASL_HEADER, &sasl(d::SASL_INIT, &[&Symbol(name), response])].concat();
    for (start, login, hostname, expected) in [
        (Vec::new(), Login::Implicit, "localhost", None),
        (Vec::new(), Login::Implicit, "vhost:shop", Some("public/shop")),
        (init("ANONYMOUS", NULL), Login::Implicit, "vhost:/", None),
        (init("EXTERNAL", NULL), Login::Implicit, "vhost:/a/b", Some("a/b")),
        (init("PLAIN", &secret), password.clone(), "vhost:a/b", Some("a/b")),
        ([init("PLAIN", NULL), sasl(d::SASL_RESPONSE, &[&secret])].concat(), password, "", None),
    ] {
        let mut handshake = crate::v1::handshake(false);
        let mut input = BytesMut::new();
        let mut steps = [&start, AMQP_HEADER, &frame(d::OPEN, &[&"id", &hostname])].concat().into_iter().map(|byte| {
            input.extend_from_slice(&[byte]);
            handshake.advance(&mut input, &mut Vec::new())
        });
        let mut next = || steps.find(|step| !matches!(step, Step::NeedMore)).unwrap();
        assert!(matches!(next(), Step::Authenticate(own) if own == login));
        assert!(matches!(next(), Step::Attach { namespace, .. } if namespace.as_deref() == expected));
    }
}

#[test]
fn external_is_offered_only_to_a_client_with_a_certificate() {
    let offers = [crate::v1::handshake(false), crate::v1::handshake(true)].map(|mut handshake| {
        let mut output = Vec::new();
        handshake.advance(&mut SASL_HEADER.into(), &mut output);
        String::from_utf8_lossy(&output).contains("EXTERNAL")
    });
    assert_eq!(offers, [false, true]);
}

#[test]
fn a_refusal_is_a_sasl_outcome_or_a_close() {
    let refuse = |input: &[u8]| {
        let mut handshake = crate::v1::handshake(false);
        let mut output = Vec::new();
        handshake.advance(&mut input.into(), &mut output);
        handshake.refuse(Refusal::Unauthenticated, "no token", &mut output);
        output
    };
    let anonymous = [SASL_HEADER, &sasl(d::SASL_INIT, &[&Symbol("ANONYMOUS")])].concat();
    assert!(refuse(&anonymous).ends_with(&sasl(d::SASL_OUTCOME, &[&1u8])));
    let responses = Responses::parse(&refuse(AMQP_HEADER));
    assert_eq!(responses.kinds(), [d::OPEN, d::CLOSE]);
    assert_eq!(responses.condition(d::CLOSE), Some(condition::UNAUTHORIZED_ACCESS));
}

#[test]
fn keep_alives_flow_both_ways_and_silence_closes_the_connection() {
    let mut fixture = Fixture::new(1);
    fixture.open(&[&"id", NULL, NULL, NULL, &20_000u32]);
    fixture.host.elapse(Duration::from_secs(55));
    assert_eq!(fixture.host.receive(fixture.client), KEEP_ALIVE.repeat(5));
    fixture.exchange(&[KEEP_ALIVE.to_vec()]);
    fixture.host.elapse(IDLE_TIMEOUT - Duration::from_secs(1));
    assert!(fixture.exchange(&[]).0.is_empty());
    fixture.host.elapse(Duration::from_secs(2));
    assert_eq!(fixture.exchange(&[]).condition(d::CLOSE), Some(condition::RESOURCE_LIMIT_EXCEEDED));
    assert!(fixture.connections().is_empty());
}

#[test]
fn a_sole_connection_excludes_others_until_it_ends() {
    let mut fixture = Fixture::new(1);
    let empty_array = Raw(&[0xe0, 2, 0, 0xa3]);
    let sole: &[&dyn Encode] = &[&"id", NULL, NULL, NULL, NULL, NULL, NULL, &empty_array, &Symbol(SOLE_CONNECTION)];
    assert_eq!(fixture.open(sole).kinds(), [d::OPEN]);
    let first = fixture.client;
    assert_eq!(fixture.open(&[&"id"]).condition(d::CLOSE), Some(condition::INVALID_FIELD));
    fixture.host.detach(first);
    fixture.host.settle();
    assert_eq!(fixture.open(&[&"id"]).kinds(), [d::OPEN]);
    assert_eq!(fixture.open(sole).condition(d::CLOSE), Some(condition::INVALID_FIELD));
}

#[test]
fn frames_that_arrived_before_the_socket_closed_take_effect() {
    for seed in 0..20 {
        let mut fixture = Fixture::new(seed);
        fixture.host.send(fixture.client, &[producer(0, "q"), transfer(0, 0, NULL, &text("a"))].concat());
        fixture.host.detach(fixture.client);
        fixture.host.settle();
        assert!(fixture.connections().is_empty());
        assert_eq!(fixture.remaining("q").messages(), [("a", 0)]);
    }
}
