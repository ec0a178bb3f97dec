//! Messages on their way through a topic.

use super::fixture::{Fixture, producer, text, transfer};
use crate::v1::codec::decode::{Encoded, Fields};
use crate::v1::codec::descriptor as d;
use crate::v1::codec::encode::{Binary, Composite, Described, Encode, Map, NULL, Raw, Symbol, Symbols};
use serde_amqp::primitives::{Timestamp, Uuid};
use service::Message;
use std::time::Duration;

/// A message with every section, and many types.
pub(super) fn with_all_sections(body: &[u8]) -> Vec<u8> {
    let time = Timestamp::from(1 << 50);
    let id = Uuid::from([7; 16]);
    let annotations = Map::of(&[("x-a", &1i8)]);
    let decimal = Raw(&[0x74, 1, 2, 3, 4]);
    let array_of_lists = Raw(&[0xe0, 8, 2, 0xc0, 2, 1, 0x41, 2, 1, 0x42]);
    let simple: &[&dyn Encode] = &[NULL, &true, &-1i16, &u64::MAX, &0.1f32, &'é', &"1", &Symbol("s"), &time, &id];
    let other: &[&dyn Encode] = &[&decimal, &array_of_lists, &Symbols(&["a"]), &Described(9, &1u8), &annotations];
    let mut application = Map::default();
    for (index, value) in [simple, other].concat().into_iter().enumerate() {
        application.insert(&format!("p{index}"), value);
    }
    let addressing: &[&dyn Encode] = &[&id, &Binary(&[0xff]), &"to", &"subject", &"reply", &7u64];
    let content: &[&dyn Encode] = &[&Symbol("a/b"), &Symbol("gzip"), &time, &time, &"group", &3u32, &"replies"];
    let sections: [&dyn Encode; 6] = [
        &Composite(d::HEADER, &[&true, &7u8, &60_000u32, &true, &0u32]),
        &Described(d::MESSAGE_ANNOTATIONS, &annotations),
        &Composite(d::PROPERTIES, &[addressing, content].concat()),
        &Described(d::APPLICATION_PROPERTIES, &application),
        &Raw(body),
        &Described(d::FOOTER, &annotations),
    ];
    sections.map(Encode::to_bytes).concat()
}

fn data(bytes: &[u8]) -> Vec<u8> {
    Described(d::DATA, &Binary(bytes)).to_bytes()
}

#[test]
fn every_kind_of_body_arrives_unchanged_and_text_or_bytes_are_the_payload() {
    let sequences = Composite(d::AMQP_SEQUENCE, &[&1i32, &"a"]).to_bytes().repeat(2);
    for (body, payload) in [
        (data(b"abc"), &b"abc"[..]),
        ([data(b"a"), data(b"bc")].concat(), b"abc"),
        (text("abc"), b"abc"),
        (Described(d::AMQP_VALUE, &Binary(b"abc")).to_bytes(), b"abc"),
        (Described(d::AMQP_VALUE, NULL).to_bytes(), b""),
        (Vec::new(), b""),
        (sequences.clone(), &sequences),
    ] {
        let mut fixture = Fixture::new(1);
        let message = with_all_sections(&body);
        fixture.exchange(&[producer(0, "q"), transfer(0, 0, NULL, &message)]);
        let stored = &fixture.host.env.topics.by_name["q"].log.values().next().unwrap().message;
        assert_eq!((&stored.payload[..], stored.key.as_deref()), (payload, Some("subject")));
        fixture.host.crash();
        assert_eq!(fixture.remaining("q").payloads(), [&message]);
    }
}

#[test]
fn forged_extensions_are_ignored() {
    let mut fixture = Fixture::new(1);
    fixture.fill("q", &[]);
    let bodies = ["string", "null", "sections", "data:1", "data:1,99999999999", "?"].map(|form| ("body", form));
    for (name, value) in
        bodies.into_iter().chain([("annotations", "wQIBQA=="), ("footer", "!"), ("group-sequence", "-1")])
    {
        let properties = vec![(format!("meridian.amqp.{name}"), value.to_owned())];
        let message = Message { properties, payload: vec![0xff, 0].into(), ..Message::default() };
        fixture.host.env.topics.append("q", message, 0, false).unwrap();
    }
    let header = Composite(d::HEADER, &[&true, NULL, NULL, &true, &0u32]).to_bytes();
    let expected = [header, Composite(d::PROPERTIES, &[]).to_bytes(), data(&[0xff, 0])].concat();
    assert_eq!(fixture.remaining("q").payloads(), [&expected; 9]);
}

#[test]
fn the_ttl_is_reduced_by_the_time_in_the_queue() {
    let mut fixture = Fixture::new(1);
    fixture.exchange(&[producer(0, "q"), transfer(0, 0, NULL, &with_all_sections(&text("a")))]);
    fixture.host.elapse(Duration::from_secs(45));
    let received = fixture.remaining("q");
    let header: Fields<'_> = Encoded::read(&mut received.payloads()[0]).unwrap().get().unwrap();
    assert_eq!(header.required::<u32>(2), Ok(15_000));
}
