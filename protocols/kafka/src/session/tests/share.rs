//! A share session against scripted broker events.

use super::*;
use api::admin_command::StartAt;
use api::group::{GroupReply, GroupResponse};
use api::offsets::{Offsets, OffsetsResponse, StoredDelivery};
use api::share_group::{ShareConfigs, ShareReply};
use api::topic_id::{FoundTopic, Replicas, TopicId, TopicInfo};
use base::{EntryData, LedgerId, Position, TopicName};
use wire::stored::{EntryFormat, StoredHead};

const REQUEST_ERROR: usize = 13;
const ACKNOWLEDGE_ERROR: usize = 45;

/// Fetches from one partition, and answers the calls that open it. Returns the remaining effects.
fn fetch(session: &mut Session, epoch: i32, accepts_first: bool) -> Vec<Effect> {
    let mut body = b"\x02g\x02m".to_vec();
    // The wait, the least and most bytes, the most records and the batch size follow the epoch.
    [epoch, 0, 1, 1 << 20, 5, 5].into_iter().for_each(|field| body.put_i32(field));
    let acks = if accepts_first { [&[2_u8][..], &[0; 16], &[2, 1, 0]].concat() } else { vec![1] };
    body.extend([&[2_u8][..], &[0; 16], &[2, 0, 0, 0, 0], &acks[..], &[0, 0, 1, 0]].concat());
    call(session, &frame(ApiKey::ShareFetch, 1, &body))
}

fn call(session: &mut Session, frame: &[u8]) -> Vec<Effect> {
    let mut effects = send(session, frame);
    loop {
        effects.retain(|effect| !matches!(effect, Effect::RegisterShareSession(_)));
        let reply = match effects.last() {
            Some(Effect::Request(ClientRequest::Group(call))) => {
                let outcome = Ok(GroupReply::Share(ShareReply::Configs(ShareConfigs::default(), StartAt::Latest)));
                ClientEvent::Group(Box::new(GroupResponse { request_id: call.request_id, outcome }))
            }
            Some(Effect::Request(ClientRequest::FindTopic { request_id, .. })) => {
                let name = TopicName::parse("persistent://public/default/t").unwrap();
                let info = TopicInfo { id: TopicId(0), partitions: 1 };
                ClientEvent::FoundTopic(Box::new(FoundTopic {
                    request_id: *request_id,
                    name,
                    info,
                    replicas: Replicas::new(1, 1, 1),
                }))
            }
            Some(Effect::Request(ClientRequest::Subscribe(call))) => {
                ClientEvent::Success { request_id: call.request_id }
            }
            Some(Effect::Request(ClientRequest::Offsets(call))) => {
                let (bounds, producers, epochs) = Default::default();
                let outcome = Ok(Offsets {
                    bounds,
                    durable_end: 0,
                    producers,
                    start_after: None,
                    found: None,
                    trailing_gap: None,
                    skipped: Vec::new(),
                    epochs,
                });
                ClientEvent::Offsets(Box::new(OffsetsResponse { request_id: call.request_id, outcome }))
            }
            _ => return effects,
        };
        effects.pop();
        effects.extend(event(session, reply));
    }
}

fn delivery(consumer_id: u64, index: u64) -> ClientEvent {
    delivery_after(0, consumer_id, index)
}

pub(super) fn delivery_after(log_start: u64, consumer_id: u64, index: u64) -> ClientEvent {
    let mut batch = Builder::default();
    let mut head = BytesMut::new();
    batch.push(&Record { offset_delta: 0, timestamp_ms: 1, key: None, value: Some(b"v"), headers: Vec::new() });
    StoredHead { format: EntryFormat::Kafka, broker_timestamp_ms: 1, index, messages: 1, origin: None }
        .encode(&mut head);
    let position = Position::new(LedgerId(1), index.cast_signed());
    let data = EntryData::new(head.freeze(), batch.finish(None));
    ClientEvent::Stored(Box::new(StoredDelivery {
        consumer_id,
        position,
        data,
        permits: 1,
        redeliveries: 0,
        live: Vec::new(),
        log_start,
        is_compacted: false,
    }))
}

/// The error code at this byte of the response.
fn code_at(effects: &[Effect], at: usize) -> i16 {
    let Some(Effect::Write(frame)) = effects.last() else { panic!("{effects:?}") };
    frame.slice(at..).get_i16()
}

/// A session whose client has acquired offset 0, and the id of its consumer.
fn acquired() -> (Session, u64) {
    let mut session = active();
    let [Effect::Request(ClientRequest::Flow { consumer_id, messages: 5 })] = fetch(&mut session, 0, false)[..] else {
        panic!()
    };
    let effects = event(&mut session, delivery(consumer_id, 0));
    assert!(matches!(effects[0], Effect::Request(ClientRequest::Flow { messages: 0, .. })), "{effects:?}");
    assert_eq!(code_at(&effects, REQUEST_ERROR), 0);
    // The delivery count is followed by empty tagged fields and node endpoints.
    assert!(matches!(effects.last(), Some(Effect::Write(frame)) if frame.ends_with(&[0, 1, 0, 0, 0, 1, 0])));
    (session, consumer_id)
}

#[test]
fn a_request_outside_its_share_session_is_refused() {
    assert_eq!(code_at(&fetch(&mut active(), 1, false), REQUEST_ERROR), Code::ShareSessionNotFound.code());
    assert_eq!(code_at(&fetch(&mut active(), 0, true), REQUEST_ERROR), Code::InvalidRequest.code());
    assert_eq!(code_at(&fetch(&mut acquired().0, 2, true), REQUEST_ERROR), Code::InvalidShareSessionEpoch.code());
}

#[test]
fn an_acknowledgement_waits_for_storage_and_a_failed_one_returns_the_entry() {
    let (mut session, _) = acquired();
    let [Effect::Request(ClientRequest::AckSubscription(ack))] = &fetch(&mut session, -1, true)[..] else { panic!() };
    let effects = event(
        &mut session,
        ClientEvent::Rejected { request_id: ack.request_id, code: ErrorCode::Storage, text: String::new() },
    );
    assert!(matches!(effects[0], Effect::Request(ClientRequest::Redeliver(_))), "{effects:?}");
    assert!(matches!(effects[1], Effect::Request(ClientRequest::CloseConsumer { .. })), "{effects:?}");
    assert_eq!(code_at(&effects, ACKNOWLEDGE_ERROR), Code::KafkaStorageError.code());
}

#[test]
fn a_record_that_is_deleted_during_a_session_is_acknowledged_unread() {
    let (mut session, consumer_id) = acquired();
    let effects = event(&mut session, delivery_after(2, consumer_id, 1));
    assert!(matches!(effects[..], [Effect::Request(ClientRequest::Ack(_)), ..]), "{effects:?}");
}

#[test]
fn an_unfetched_entry_returns_uncounted_and_an_expired_lock_counted() {
    let (mut session, consumer_id) = acquired();
    event(&mut session, delivery(consumer_id, 1));
    let mut at_deadline = || session.advance(session.next_deadline().unwrap(), true).0.pop();
    assert!(
        matches!(at_deadline(), Some(Effect::Request(ClientRequest::OrderedNack(one))) if one.returned[0].entry.0 == 1)
    );
    assert!(
        matches!(at_deadline(), Some(Effect::Request(ClientRequest::Redeliver(one))) if one.entries.clone().into_list()[0].entry.0 == 0)
    );
}

#[test]
fn only_locked_entries_are_counted_when_the_connection_ends() {
    let (mut session, consumer_id) = acquired();
    event(&mut session, delivery(consumer_id, 1));
    session.close(String::new());
    let effects = run(&mut session);
    let [Effect::Request(ClientRequest::OrderedNack(unread)), Effect::Request(ClientRequest::Redeliver(locked)), ..] =
        &effects[..]
    else {
        panic!("{effects:?}")
    };
    let [first, second] = [0, 1].map(|entry| Position::new(LedgerId(1), entry));
    assert_eq!(locked.entries, api::request::Redelivery::Only(vec![first]));
    assert_eq!(unread.returned, [second]);
}

#[test]
fn a_response_ends_with_a_last_delivery() {
    for (earlier, locked) in [(3, 3), (4, 2)] {
        let (mut session, consumer_id) = acquired();
        for index in [1, 2] {
            let ClientEvent::Stored(mut stored) = delivery(consumer_id, index) else { panic!() };
            stored.redeliveries = earlier;
            event(&mut session, ClientEvent::Stored(stored));
        }
        fetch(&mut session, 1, false);
        let dispatcher = session.dispatcher.as_ref().unwrap();
        assert_eq!(dispatcher.share.locked_records(), locked, "after {earlier} deliveries");
    }
}

/// Accepts offset 0 on a second connection, and returns the request that it forwards.
fn forwarded(is_authorized: bool) -> Box<ForwardedAck> {
    let mut other = active();
    let body =
        [&b"\x02g\x02m\0\0\0\x01\x02"[..], &[0; 16], &[2, 0, 0, 0, 0, 2], &[0; 16], &[2, 1, 0, 0, 0, 0]].concat();
    let effects = call(&mut other, &frame(ApiKey::ShareAcknowledge, 1, &body));
    let [Effect::Request(ClientRequest::AckSubscription(check))] = &effects[..] else { panic!("{effects:?}") };
    assert!(check.ids.is_empty());
    let request_id = check.request_id;
    let code = ErrorCode::Unauthorized;
    let text = String::new();
    let reply = if is_authorized {
        ClientEvent::Success { request_id }
    } else {
        ClientEvent::Rejected { request_id, code, text }
    };
    let Some(Effect::Forward(id, request)) = event(&mut other, reply).pop() else { panic!() };
    other.handle_forwarded_response(NOW, id, None);
    assert_eq!(code_at(&run(&mut other), REQUEST_ERROR), Code::ShareSessionNotFound.code());
    request
}

#[test]
fn another_connection_acknowledges_only_with_its_own_permission() {
    let (mut session, _) = acquired();
    session.handle_forwarded(forwarded(false));
    assert!(matches!(run(&mut session)[..], [Effect::ForwardedResponse(Some(_))]));
    assert!(session.has_locked_records());

    let (mut session, _) = acquired();
    session.handle_forwarded(forwarded(true));
    let [Effect::Request(ClientRequest::AckSubscription(ack))] = &run(&mut session)[..] else { panic!() };
    assert_eq!(ack.ids.len(), 1);
    let effects = event(&mut session, ClientEvent::Success { request_id: ack.request_id });
    // An unlocked entry always goes back, with whatever is unacknowledged of it.
    assert!(
        matches!(effects[..], [Effect::Request(ClientRequest::Redeliver(_)), Effect::ForwardedResponse(Some(_))]),
        "{effects:?}"
    );
    assert!(!session.has_locked_records());
}
