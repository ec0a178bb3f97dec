//! Malformed frames, protocol violations, and attempts to exhaust memory.

use super::connections::sasl;
use super::fixture::{
    Fixture, attach_source, begin, consumer, credit, declare, detach, discharge, frame, part, producer, settle, text,
    transfer,
};
use super::messages::with_all_sections;
use super::transactions::{ACCEPT, SEND};
use crate::v1::codec::descriptor as d;
use crate::v1::codec::encode::{Binary, Composite, Described, Encode, Map, NULL, Raw, Symbol};
use crate::v1::codec::frame::{AMQP_HEADER, HEADER_BYTES, SASL_HEADER};
use crate::v1::codec::performative::Outcome;
use crate::v1::error::condition;
use crate::v1::limits::HANDLE_MAX;
use crate::v1::message::Sections;
use base::Rng;

#[test]
fn a_malformed_value_rejects_its_message_or_closes_the_connection() {
    let nested = (0..2_000).fold(vec![0x40], |inner, _| Composite(1, &[&Raw(&inner)]).to_bytes());
    for value in [
        &nested[..],
        &[0; 5_000],
        &[0, 0x44].repeat(5_000),
        &[0xa1, 1, 0xff],
        &[0xb0, 0xff, 0xff, 0xff, 0xff],
        &[0xc0, 0],
        &[0xc1, 2, 1, 0x40],
        &[0xf0, 0, 0, 0, 5, 0xff, 0xff, 0xff, 0xff, 0x40],
        &[0x01],
    ] {
        let mut fixture = Fixture::new(1);
        let message = Described(d::AMQP_VALUE, &Raw(value)).to_bytes();
        let responses =
            fixture.exchange(&[producer(0, "q"), transfer(0, 0, NULL, &message), frame(d::END, &[&Raw(value)])]);
        assert_eq!(
            [d::DISPOSITION, d::CLOSE].map(|kind| responses.condition(kind)),
            [Some(condition::DECODE_ERROR); 2]
        );
    }
}

#[test]
fn a_violation_ends_its_link_session_or_connection() {
    for (input, kind, expected) in [
        (vec![0xff; 8], d::CLOSE, condition::FRAMING_ERROR),
        (vec![0; 8], d::CLOSE, condition::FRAMING_ERROR),
        (begin(1), d::CLOSE, condition::ILLEGAL_STATE),
        (producer(HANDLE_MAX + 1, "q"), d::CLOSE, condition::FRAMING_ERROR),
        (producer(0, "q"), d::END, condition::HANDLE_IN_USE),
        (credit(5, 0, 1), d::END, condition::UNATTACHED_HANDLE),
        (settle(5, 4, &Outcome::Accepted), d::END, condition::INVALID_FIELD),
        ((1..300).flat_map(|handle| producer(handle, "q")).collect(), d::END, condition::RESOURCE_LIMIT_EXCEEDED),
        (producer(1, "/nothing"), d::DETACH, condition::INVALID_FIELD),
        (producer(1, "/exchanges/missing"), d::DETACH, condition::NOT_FOUND),
        ([part(0, 0, b"a"), part(0, 1, b"a")].concat(), d::DETACH, condition::INVALID_FIELD),
        (transfer(0, 0, &SEND, &text("a")), d::DISPOSITION, condition::UNKNOWN_TRANSACTION),
    ] {
        assert_eq!(Fixture::new(1).exchange(&[producer(0, "q"), input]).condition(kind), Some(expected));
    }
}

#[test]
fn unfinished_messages_are_bounded_over_the_namespace_and_leave_room_for_others() {
    let mut fixture = Fixture::new(1);
    let hoard = |fixture: &mut Fixture| {
        fixture.connect();
        let responses = fixture.exchange(&[producer(0, "q"), part(0, 0, &[0; 100_000]).repeat(9)]);
        (responses.condition(d::DETACH) != Some(condition::RESOURCE_LIMIT_EXCEEDED)).then_some(fixture.client)
    };
    let admitted: Vec<_> = (0..6).filter_map(|_| hoard(&mut fixture)).collect();
    assert_eq!(admitted.len(), 4);
    fixture.connect();
    fixture.fill("q", &["a"]);
    fixture.host.detach(admitted[0]);
    assert!(hoard(&mut fixture).is_some());
}

fn mutate(bytes: &mut [u8], rng: &mut Rng) {
    let choices = [0, 1, 2, 0x40, 0x41, 0x42, 0x43, 0x45, 0xc1, 0xe0, 0xff, rng.next_u64() as u8];
    bytes[rng.below(bytes.len() as u64) as usize] = *rng.pick(&choices).unwrap();
}

fn conversation() -> Vec<Vec<u8>> {
    let message = with_all_sections(&text("a"));
    let filter = Map::of(&[("f", &Described(d::SELECTOR_FILTER, &"p2 < 0"))]);
    vec![
        producer(0, "q"),
        consumer(1, "q"),
        producer(2, ""),
        attach_source(3, &Composite(d::SOURCE, &[&"topic://to", &2u32, NULL, NULL, NULL, NULL, NULL, &filter])),
        attach_source(4, &Composite(d::SOURCE, &[NULL, NULL, NULL, NULL, &true])),
        credit(1, 0, 5),
        credit(3, 0, 5),
        transfer(0, 0, NULL, &message),
        part(2, 1, &message[..50]),
        transfer(2, 1, NULL, &message[50..]),
        frame(d::FLOW, &[&0u32, &2u32, &0u32, &0u32, &1u32, &0u32, &5u32, NULL, &false, &true]),
        settle(0, 0, &Outcome::Released),
        declare(),
        transfer(0, 2, &SEND, &message),
        settle(0, 5, &ACCEPT),
        discharge(false),
        detach(3),
        detach(1),
        frame(d::END, &[]),
    ]
}

#[test]
fn mutated_and_reordered_frames_get_valid_responses_and_leave_nothing_behind() {
    let frames = conversation();
    for seed in 0..600 {
        let mut fixture = Fixture::new(seed);
        let mut rng = Rng::new(seed);
        for original in &frames {
            let mut frame = if rng.one_in(25) { rng.pick(&frames).unwrap() } else { original }.clone();
            if rng.below(600) < frame.len() as u64 {
                mutate(&mut frame[HEADER_BYTES..], &mut rng);
            }
            fixture.host.send(fixture.client, &frame);
            if rng.one_in(2) {
                assert!(
                    fixture.exchange(&[]).payloads().iter().all(|bytes| Sections::parse(bytes).is_ok()),
                    "seed {seed}"
                );
            }
        }
        fixture.host.detach(fixture.client);
        fixture.connect();
        fixture.fill("other", &["a"]);
        assert_eq!(fixture.connections().len(), 1, "seed {seed}");
    }
}

#[test]
fn a_mutated_handshake_fails_or_gives_a_hello_that_the_service_accepts() {
    let init = sasl(d::SASL_INIT, &[&Symbol("PLAIN"), &Binary(b"\0a\0b")]);
    let valid =
        [SASL_HEADER, &init, AMQP_HEADER, &frame(d::OPEN, &[&"id", &"vhost:a/b", &512u32, &9u16, &999u32])].concat();
    let mut fixture = Fixture::new(1);
    let mut rng = Rng::new(1);
    for _ in 0..1_000 {
        let mut input = valid.clone();
        mutate(&mut input, &mut rng);
        if let Ok(client) = fixture.host.connect(crate::v1::handshake(false), &input) {
            fixture.host.settle();
            assert_eq!(fixture.host.client(client).error, None);
        }
    }
}

#[test]
fn every_format_code_is_delivered_or_rejected() {
    let mut fixture = Fixture::new(1);
    fixture.fill("q", &[]);
    let mut accepted = 0;
    for code in 0..=u8::MAX {
        for (width, byte) in [0, 1, 2, 4, 8, 16].into_iter().flat_map(|width| [(width, 0), (width, 0xff)]) {
            let value = [vec![code], vec![byte; width]].concat();
            let message = Described(d::APPLICATION_PROPERTIES, &Map::of(&[("p", &Raw(&value))])).to_bytes();
            let response = fixture.exchange(&[transfer(0, 0, NULL, &message)]);
            match response.outcomes()[..] {
                [d::ACCEPTED] => accepted += 1,
                _ => assert_eq!(response.condition(d::DISPOSITION), Some(condition::DECODE_ERROR), "{value:x?}"),
            }
        }
    }
    let delivered = fixture.remaining("q");
    assert_eq!(delivered.payloads().into_iter().flat_map(Sections::parse).count(), accepted);
    assert!(accepted > 50, "{accepted}");
}
