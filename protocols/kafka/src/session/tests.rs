//! A session against scripted broker events.

mod fetch;
mod fetch_turns;
mod fetch_zones;
mod reauthentication;
mod share;

use super::*;
use crate::apis::APIS;
use crate::layout::{Field, ITEMS_MAX};
use api::event::{ErrorCode, ProducerReady};
use bytes::BufMut;
use entry::kafka::{Builder, ProducerSequence, Record, RecordRules};

const NOW: Mono = Mono(0);

fn session() -> Session {
    let connection = Connection {
        local: ("127.0.0.1".into(), 9092),
        peer_host: "127.0.0.1".into(),
        is_tls: false,
        has_certificate: false,
        message_bytes_max: 1 << 20,
        seed: 1,
        scram_nonce: [0; 24],
    };
    Session::new(NOW, connection)
}

fn run(session: &mut Session) -> Vec<Effect> {
    let mut all = Vec::new();
    loop {
        let (effects, has_more) = session.advance(NOW, true);
        all.extend(effects.into_iter().filter(|effect| !matches!(effect, Effect::Consumed(_))));
        if !has_more {
            return all;
        }
    }
}

fn frame(key: ApiKey, version: i16, body: &[u8]) -> Bytes {
    let mut frame = BytesMut::new();
    frame.put_i16(key as i16);
    frame.put_i16(version);
    frame.put_i32(7);
    frame.put_i16(-1);
    frame.put_bytes(0, (key.request_header_version(version) >= 2).into());
    frame.put_slice(body);
    frame.freeze()
}

fn send(session: &mut Session, frame: &[u8]) -> Vec<Effect> {
    session.input().0.put_u32(frame.len().try_into().unwrap());
    session.input().0.put_slice(frame);
    run(session)
}

fn event(session: &mut Session, event: ClientEvent) -> Vec<Effect> {
    session.handle_event(NOW, event);
    run(session)
}

fn active() -> Session {
    let mut session = session();
    session.log_in(Login::implicit(false), LoginReply::Implicit);
    event(&mut session, ClientEvent::Connected);
    session
}

/// Encodes a field with two elements in each array, and the byte 1 for all content.
fn fill(field: &Field, version: i16, is_flexible: bool, out: &mut Vec<u8>) {
    let mut length = |count: u8, width: usize| match is_flexible {
        true => out.push(count + 1),
        false => out.put_uint(count.into(), width),
    };
    match field {
        Field::Fixed(bytes) => out.put_bytes(1, *bytes),
        Field::Text | Field::Data => {
            length(3, if matches!(field, Field::Text) { 2 } else { 4 });
            out.put_slice(b"abc");
        }
        Field::Array(element) => {
            length(2, 4);
            (0..2).for_each(|_| fill(element, version, is_flexible, out));
        }
        Field::Optional(field) => {
            out.push(1);
            fill(field, version, is_flexible, out);
        }
        Field::Struct(fields) => {
            fields.iter().for_each(|field| fill(field, version, is_flexible, out));
            out.put_bytes(0, is_flexible.into());
        }
        Field::Since(first, field) if version >= *first => fill(field, version, is_flexible, out),
        Field::Until(last, field) if version <= *last => fill(field, version, is_flexible, out),
        Field::Since(..) | Field::Until(..) => (),
    }
}

/// A request of every supported API and version.
fn all_requests() -> impl Iterator<Item = (ApiKey, i16, Bytes)> {
    APIS.iter().flat_map(|api| {
        api.versions.clone().map(|version| {
            let mut body = Vec::new();
            fill(&Field::Struct(api.fields), version, api.key.request_header_version(version) >= 2, &mut body);
            (api.key, version, frame(api.key, version, &body))
        })
    })
}

/// Fails every call until the session responds or closes.
fn refuse_all(session: &mut Session, mut effects: Vec<Effect>) -> Effect {
    loop {
        match effects.pop().expect("the session neither calls nor responds") {
            Effect::Request(request) => {
                let request_id = match request {
                    ClientRequest::GetPartitions { request_id, .. }
                    | ClientRequest::CreateIfMissing { request_id, .. }
                    | ClientRequest::FindTopic { request_id, .. }
                    | ClientRequest::Lookup { request_id, .. }
                    | ClientRequest::ListNodes { request_id, .. } => request_id,
                    ClientRequest::ListNamespace(request) => request.request_id,
                    ClientRequest::ProducerTxn(request) => request.request_id,
                    ClientRequest::Group(request) => request.request_id,
                    ClientRequest::GetAuthorizedOperations(request) => request.request_id,
                    other => panic!("{other:?}"),
                };
                let code = ErrorCode::Unauthorized;
                let text = "no".to_owned();
                effects.extend(event(session, ClientEvent::Rejected { request_id, code, text }));
            }
            Effect::Admin(id, _) => {
                session.handle_admin_reply(
                    NOW,
                    id,
                    AdminReply { status: 403, body: Bytes::new(), cause: api::admin_command::FailureCause::Other },
                );
                effects.extend(run(session));
            }
            last => return last,
        }
    }
}

#[test]
fn every_version_is_decoded_to_its_last_byte_and_gets_a_response() {
    for (key, version, frame) in all_requests() {
        let is_login = matches!(key, ApiKey::SaslHandshake | ApiKey::SaslAuthenticate);
        let mut session = if is_login { session() } else { active() };
        if key == ApiKey::SaslAuthenticate {
            session.phase = Phase::Sasl { mechanism: Mechanism::Plain, is_raw: false };
        }
        let mut effects = send(&mut session, &frame);
        effects.retain(|effect| !is_login || !matches!(effect, Effect::Close(_)));
        let last = refuse_all(&mut session, effects);
        assert!(matches!(last, Effect::Write(_)), "{key:?} {version}: {last:?}");

        // The codec needs the last byte too, so it reads the same fields as the layout.
        let mut request = Request::parse(frame.clone()).unwrap();
        let body = request.body.as_mut().unwrap();
        let is_decoded = key != ApiKey::ApiVersions;
        if let (Some(dispatcher), true) = (&mut active().dispatcher, is_decoded && !is_login && !body.is_empty()) {
            body.truncate(body.len() - 1);
            assert!(dispatcher.handle(NOW, &request, &mut Output::default()).is_err(), "{key:?} {version}");
        }
    }
}

#[test]
fn no_changed_byte_or_truncation_aborts_the_process() {
    for (key, version, frame) in all_requests() {
        for at in 4..frame.len() {
            assert!(Request::parse(frame.slice(..at)).is_err(), "{key:?} {version} cut at {at}");
            for huge in [&[0x7f, 0xff, 0xff, 0xff][..], &[0xff, 0xff, 0xff, 0xff, 0x0f]] {
                send(&mut active(), &[&frame[..at], huge, &frame[at + 1..]].concat());
            }
        }
    }
}

#[test]
fn a_request_with_too_many_items_closes_the_connection() {
    let mut body = Vec::new();
    body.put_u32(u32::try_from(ITEMS_MAX + 1).unwrap());
    body.put_bytes(0, 2 * (ITEMS_MAX + 1));
    let effects = send(&mut active(), &frame(ApiKey::DeleteGroups, 0, &body));
    assert!(matches!(&effects[..], [Effect::Close(Some(reason))] if reason.contains("50000 items")), "{effects:?}");
}

#[test]
fn a_large_request_needs_a_login() {
    let mut session = session();
    let effects = send(&mut session, &frame(ApiKey::ApiVersions, 0, &vec![0; LOGIN_BYTES_MAX]));
    assert!(matches!(&effects[..], [Effect::Close(_)]), "I1: {effects:?}");
}

/// Produce version 3, with one record for a partition of topic `t`.
fn produce(partition: i32) -> Bytes {
    produce_as(partition, None)
}

fn produce_as(partition: i32, sequence: Option<ProducerSequence>) -> Bytes {
    produce_value(partition, sequence, b"v")
}

fn produce_value(partition: i32, sequence: Option<ProducerSequence>, value: &[u8]) -> Bytes {
    let mut batch = Builder::default();
    batch.push(&Record { offset_delta: 0, timestamp_ms: 1, key: None, value: Some(value), headers: Vec::new() });
    produce_batch(3, partition, &batch.finish(sequence))
}

fn produce_batch(version: i16, partition: i32, batch: &[u8]) -> Bytes {
    let mut body = vec![0xff, 0xff, 0, 1, 0, 0, 0, 0, 0, 0, 0, 1, 0, 1, b't', 0, 0, 0, 1];
    body.put_i32(partition);
    body.put_u32(batch.len().try_into().unwrap());
    body.put_slice(batch);
    frame(ApiKey::Produce, version, &body)
}

/// Answers the calls that open a producer, and returns its id.
fn open_producer(session: &mut Session, effects: &[Effect]) -> u64 {
    let [Effect::Request(ClientRequest::GetPartitions { request_id, .. })] = effects else { panic!("{effects:?}") };
    let effects = event(session, ClientEvent::Partitions { is_kafka: false, request_id: *request_id, outcome: Ok(2) });
    let [Effect::Request(ClientRequest::CreateProducer(create))] = &effects[..] else { panic!("{effects:?}") };
    let request_id = create.request_id;
    let name = String::new();
    let ready = ProducerReady { request_id, name, last_sequence_id: None, schema_version: None, topic_epoch: None };
    event(session, ClientEvent::ProducerReady(Box::new(ready)));
    create.producer_id
}

/// The partition, error code and offset of each Produce response.
fn receipts(effects: &[Effect]) -> Vec<(i32, i16, i64)> {
    let receipt = |effect: &Effect| {
        let Effect::Write(frame) = effect else { panic!("{effect:?}") };
        let mut rest = &frame[19..];
        (rest.get_i32(), rest.get_i16(), rest.get_i64())
    };
    effects.iter().map(receipt).collect()
}

#[test]
fn pipelined_requests_are_answered_in_order_also_when_a_producer_is_closed() {
    let mut session = active();
    let [first, second, third] = [0, 1, 0].map(|partition| send(&mut session, &produce(partition)));
    assert!(third.is_empty(), "{third:?}");
    let [first, second] = [first, second].map(|effects| open_producer(&mut session, &effects));
    assert!(
        event(&mut session, ClientEvent::OffsetReceipt { producer_id: second, offset: Some(9), append_ms: None })
            .is_empty()
    );
    let effects =
        event(&mut session, ClientEvent::OffsetReceipt { producer_id: first, offset: Some(4), append_ms: None });
    assert_eq!(receipts(&effects), [(0, 0, 4), (1, 0, 9)]);
    let effects = event(&mut session, ClientEvent::ProducerClosed { producer_id: first });
    assert_eq!(receipts(&effects), [(0, Code::NotLeaderOrFollower.code(), -1)]);
    let effects = send(&mut session, &produce(0));
    assert_ne!(open_producer(&mut session, &effects), first);
}

#[test]
fn held_requests_start_when_the_window_is_full_or_at_their_deadline() {
    let mut session = active();
    let request = produce_value(0, None, &[0; 16_300]);
    let effects = send(&mut session, &request);
    let producer_id = open_producer(&mut session, &effects);
    let confirm = |session: &mut Session, count, now| {
        let receipt = || ClientEvent::OffsetReceipt { producer_id, offset: Some(0), append_ms: None };
        (0..count).for_each(|_| session.handle_event(now, receipt()));
        session.advance(now, true);
    };
    let published = |session: &mut Session| {
        assert!(session.input().1 >= LENGTH_BYTES + request.len());
        send(session, &request).len()
    };
    confirm(&mut session, 1, NOW + Duration::from_millis(4));
    assert_eq!([(); 5].map(|()| published(&mut session)), [1, 1, 1, 1, 0]);
    confirm(&mut session, 4, NOW);
    assert_eq!([(); 4].map(|()| published(&mut session)), [0, 0, 0, 5]);
    confirm(&mut session, 5, NOW);
    assert_eq!(published(&mut session), 0);

    // A paused connection must not be left with a deadline in the past.
    let deadline = session.next_deadline().unwrap();
    assert!(deadline <= NOW + Duration::from_millis(4) && session.advance(deadline, false).0.is_empty());
    assert!(session.next_deadline() > Some(deadline));
    assert!(matches!(session.advance(deadline, true).0[..], [Effect::Request(ClientRequest::Publish(_))]));
}

#[test]
fn a_batch_does_not_overtake_the_lost_first_batch_of_its_producer() {
    let numbered = |first| produce_as(0, Some(ProducerSequence { producer_id: 7, epoch: 0, first, records: 1 }));
    // After a failover, the first batch continues a sequence.
    for first in [0, 40] {
        let mut session = active();
        let effects = send(&mut session, &numbered(first));
        let producer_id = open_producer(&mut session, &effects);
        event(&mut session, ClientEvent::ProducerClosed { producer_id });
        assert_eq!(receipts(&send(&mut session, &numbered(first + 1))), [(0, Code::NotLeaderOrFollower.code(), -1)]);
        let effects = send(&mut session, &numbered(first));
        open_producer(&mut session, &effects);
        let effects = send(&mut session, &numbered(first + 1));
        assert!(matches!(effects[..], [Effect::Request(ClientRequest::Publish(_))]), "{effects:?}");
    }
}

#[test]
fn a_batch_does_not_overtake_a_lost_batch_that_follows_a_confirmed_one() {
    let numbered = |first| produce_as(0, Some(ProducerSequence { producer_id: 7, epoch: 0, first, records: 1 }));
    let mut session = active();
    let effects = send(&mut session, &numbered(0));
    let producer_id = open_producer(&mut session, &effects);
    // If this is the receipt of a duplicate after a failover, the topic still accepts a gap.
    event(&mut session, ClientEvent::OffsetReceipt { producer_id, offset: Some(0), append_ms: None });
    send(&mut session, &numbered(1));
    event(&mut session, ClientEvent::ProducerClosed { producer_id });

    assert_eq!(receipts(&send(&mut session, &numbered(2))), [(0, Code::NotLeaderOrFollower.code(), -1)], "produce I4");
    let effects = send(&mut session, &numbered(1));
    open_producer(&mut session, &effects);
}

#[test]
fn a_producer_that_returns_from_another_node_continues_with_its_oldest_batch() {
    let numbered = |first| produce_as(0, Some(ProducerSequence { producer_id: 7, epoch: 0, first, records: 1 }));
    let refused = [(0, Code::NotLeaderOrFollower.code(), -1)];
    for followers in 0..5 {
        let mut session = active();
        let effects = send(&mut session, &numbered(0));
        let producer_id = open_producer(&mut session, &effects);
        event(&mut session, ClientEvent::ProducerClosed { producer_id });
        for follower in 1..=followers {
            assert_eq!(receipts(&send(&mut session, &numbered(follower))), refused);
        }

        // Another node has stored those batches.
        for batch in 20..25 {
            assert_eq!(receipts(&send(&mut session, &numbered(batch))), refused, "{followers} followers");
        }
        let effects = send(&mut session, &numbered(20));
        open_producer(&mut session, &effects);
        let effects = send(&mut session, &numbered(21));
        assert!(matches!(effects[..], [Effect::Request(ClientRequest::Publish(_))]), "{effects:?}");
    }
}

#[test]
fn a_refused_batch_names_its_first_invalid_records() {
    let valid = (Some(&b"k"[..]), 15);
    let mixed = vec![valid, (None, 15), (valid.0, 9), (valid.0, -1), (valid.0, 21), valid];
    for (records, expected) in [(mixed, vec![1, 2, 4]), (vec![(None, 15); 1_500], (0..1_000).collect())] {
        let mut batch = Builder::default();
        for ((key, timestamp_ms), offset_delta) in records.into_iter().zip(0..) {
            batch.push(&Record { offset_delta, timestamp_ms, key, ..Record::default() });
        }
        let mut session = active();
        let effects = send(&mut session, &produce_batch(8, 0, &batch.finish(None)));
        let producer_id = open_producer(&mut session, &effects);
        let rules = Box::new(RecordRules { needs_key: true, timestamps_ms: 10..=20 });
        event(&mut session, ClientEvent::RecordRules { producer_id, rules });
        let refusal =
            ClientEvent::SendError { producer_id, sequence_id: 0, code: ErrorCode::Invalid, text: String::new() };
        let effects = event(&mut session, refusal);
        assert_eq!(receipts(&effects), [(0, Code::InvalidRecord.code(), -1)]);

        let [Effect::Write(response)] = &effects[..] else { panic!("{effects:?}") };
        let mut rest = &response[49..];
        let indexes = (0..rest.get_i32()).map(|_| {
            let index = rest.get_i32();
            let text_bytes = rest.get_u16();
            rest.advance(text_bytes.into());
            index
        });
        assert_eq!(indexes.collect::<Vec<_>>(), expected);
    }
}

#[test]
fn the_reference_lists_exactly_the_supported_versions() {
    let page = include_str!("../../../../docs/reference/kafka-api.md");
    let table = page.split("\n\n").find(|part| part.starts_with("| API |")).unwrap();
    let rows =
        table.lines().skip(2).map(|row| row.split('|').skip(1).take(2).map(str::trim).collect::<Vec<_>>().join(" "));
    let apis = APIS.iter().map(|api| format!("{:?} {}–{}", api.key, api.versions.start(), api.versions.end()));
    assert_eq!(rows.collect::<Vec<_>>(), apis.collect::<Vec<_>>());
}

#[test]
fn only_wrong_credentials_get_the_error_after_which_clients_give_up() {
    for (code, expected) in [
        (ErrorCode::Unauthenticated, Code::SaslAuthenticationFailed),
        (ErrorCode::TooMany, Code::BrokerNotAvailable),
        (ErrorCode::NotAllowed, Code::BrokerNotAvailable),
        (ErrorCode::NotReady, Code::BrokerNotAvailable),
    ] {
        let mut session = session();
        let header = Request::parse(frame(ApiKey::SaslAuthenticate, 0, &[0; 4])).unwrap().header;
        session.log_in(Login::implicit(false), LoginReply::Framed(header));
        run(&mut session);
        let effects = event(&mut session, ClientEvent::ConnectionError { code, text: "no".to_owned() });
        let [Effect::Write(response), Effect::Close(_)] = &effects[..] else { panic!("{code:?}") };
        assert_eq!(response[8..10], expected.code().to_be_bytes(), "{code:?}");
    }
}

#[test]
fn a_listing_that_fails_closes_the_connection_instead_of_showing_no_topics() {
    let mut session = active();
    let mut effects = send(&mut session, &frame(ApiKey::Metadata, 1, &(-1_i32).to_be_bytes()));
    let last = loop {
        let request_id = match effects.pop().unwrap() {
            Effect::Request(ClientRequest::ListNodes { request_id, .. }) => request_id,
            Effect::Request(ClientRequest::ListNamespace(request)) => request.request_id,
            last => break last,
        };
        let text = "not now".to_owned();
        effects.extend(event(&mut session, ClientEvent::Rejected { request_id, code: ErrorCode::NotReady, text }));
    };
    assert!(matches!(last, Effect::Close(Some(reason)) if reason == "not now"));
}

#[test]
fn all_topics_are_described_in_slices_and_charged_until_the_response_is_written() {
    let mut session = active();
    let names: std::collections::BTreeSet<Arc<str>> = (0..1_000).map(|number| format!("t{number}").into()).collect();
    let mut effects =
        std::collections::VecDeque::from(send(&mut session, &frame(ApiKey::Metadata, 1, &(-1_i32).to_be_bytes())));
    let refusal = |request_id| ClientEvent::Rejected { request_id, code: ErrorCode::NotReady, text: String::new() };
    let mut started = 0;
    let mut finished = 0;
    let response = loop {
        let reply = match effects.pop_front().unwrap() {
            Effect::Request(ClientRequest::ListNodes { request_id, .. }) => refusal(request_id),
            Effect::Request(ClientRequest::ListNamespace(request)) => {
                ClientEvent::LocalTopics { request_id: request.request_id, names: names.clone(), is_filtered: false }
            }
            Effect::Request(ClientRequest::GetPartitions { request_id, .. }) => {
                started += 1;
                ClientEvent::Partitions { request_id, outcome: Ok(0), is_kafka: true }
            }
            Effect::Request(ClientRequest::FindTopic { request_id, .. }) => {
                finished += 1;
                refusal(request_id)
            }
            Effect::Write(response) => break response,
            other => panic!("{other:?}"),
        };
        assert!(started - finished <= 256, "AllTopics I1");
        effects.extend(event(&mut session, reply));
    };
    assert_eq!(finished, names.len());
    session.advance(NOW, false);
    assert!(session.listing_bytes() > response.len(), "AllTopics I1");
    session.advance(NOW, true);
    assert_eq!(session.listing_bytes(), 0);
}
