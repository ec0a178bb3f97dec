//! Tests of logs that keep the offsets of an original.

use super::offsets::{bounds, open_as, request};
use crate::fixture::authn::{claims, token_of};
use crate::fixture::clients::named;
use crate::fixture::{TOPIC, TestBroker, options};
use api::admin_command::{AdminReply, StartAt, TopicOp};
use api::event::{ClientEvent, ErrorCode};
use api::group_admin::KafkaOp;
use api::log_command::LogOp;
use api::request::{ClientRequest, CreateProducer, Credentials, KEEPS_OFFSETS};
use base::{LedgerId, Position};
use tenancy::Retention;
use wire::pulsar::{CommandProducer, CommandSend, KeyValue, MessageMetadata};

/// Messages at the offsets 10, 11 and 20.
fn fixture() -> TestBroker {
    let mut broker = TestBroker::new(options(), |policies| policies.retention = Some(Retention::new(-1, -1)));
    let metadata = vec![KeyValue { key: KEEPS_OFFSETS.to_owned(), value: "true".to_owned() }];
    broker.connect(1);
    broker.produce(1, CommandProducer { metadata, ..named(1, "p") });
    open_as(&mut broker, Credentials::default());
    [(0, 10), (11, 11), (12, 20)].into_iter().for_each(|(end, offset)| send(&mut broker, end, offset));
    broker
}

fn send(broker: &mut TestBroker, sequence_id: u64, offset: u64) {
    let send = CommandSend { producer_id: 1, sequence_id, highest_sequence_id: Some(offset), ..Default::default() };
    broker.frame(1, send, Some(wire::payload::build_body(&MessageMetadata::default(), b"x")));
}

fn import_bounds(broker: &mut TestBroker, start: u64, end: u64) {
    broker.topic_op(TopicOp::Kafka(Box::new(KafkaOp::ImportBounds { start, end })));
}

fn position_of(broker: &mut TestBroker, offset: u64) -> Position {
    let replies = broker.topic_op(TopicOp::Log(LogOp::FindOffset(offset)));
    let [AdminReply::MessageId(id)] = &replies[..] else { panic!("{replies:?}") };
    id.position
}

#[test]
fn an_import_must_continue_the_log_and_stay_within_the_limit() {
    let mut broker = fixture();
    [(20, 30), (22, 30), (21, 5), (21, u64::MAX)].into_iter().for_each(|(end, offset)| send(&mut broker, end, offset));
    [(0, u64::MAX), (40, 30)].into_iter().for_each(|(start, end)| import_bounds(&mut broker, start, end));
    assert_eq!(bounds(&mut broker), (10, 21));
}

#[test]
fn gaps_at_both_ends_survive_a_restart_and_an_ordinary_producer_adds_none() {
    let mut broker = fixture();
    import_bounds(&mut broker, 5, 25);
    import_bounds(&mut broker, 0, 0);
    broker.restart();
    open_as(&mut broker, Credentials::default());
    assert_eq!(bounds(&mut broker), (5, 25));
    assert_eq!([11, 15, 23].map(|offset| position_of(&mut broker, offset).entry.0), [1, 2, 2]);
    broker.connect(1);
    broker.produce(1, named(1, "p"));
    send(&mut broker, 25, 99);
    assert_eq!(bounds(&mut broker), (5, 26));
}

#[test]
fn the_permission_to_produce_does_not_allow_choosing_offsets() {
    let mut broker = TestBroker::with_auth();
    let mut grants = auth::Grants::default();
    grants.grant_namespace("writer", [auth::Action::Produce].into());
    broker.set_grants(grants);
    let data = token_of(&claims("writer"));
    open_as(&mut broker, Credentials { method: "token".to_owned(), data, ..Credentials::default() });
    let metadata = [(KEEPS_OFFSETS.to_owned(), "true".to_owned())].into();
    let create = CreateProducer { topic: TOPIC.to_owned(), metadata, ..Default::default() };
    let events = request(&mut broker, ClientRequest::CreateProducer(Box::new(create)));
    assert!(matches!(events[..], [ClientEvent::Rejected { code: ErrorCode::Unauthorized, .. }]), "{events:?}");
}

#[test]
fn a_message_id_of_the_original_skips_nothing() {
    let mut broker = fixture();
    let own = position_of(&mut broker, 20);
    let unread = |broker: &mut TestBroker, id| match broker
        .topic_op(TopicOp::Log(LogOp::BytesFrom(StartAt::Position(id))))[..]
    {
        [AdminReply::Size(bytes)] => bytes,
        ref other => panic!("{other:?}"),
    };
    let all = unread(&mut broker, Position::EARLIEST);
    let ids = [own.ledger.0 + 500, 7, own.ledger.0 + (1 << 40)].map(|ledger| Position::new(LedgerId(ledger), 1));
    assert_eq!(unread(&mut broker, ids[0]), 0, "in another topic it lies after the end");
    import_bounds(&mut broker, 0, 0);
    ids.into_iter().for_each(|id| assert_eq!(unread(&mut broker, id), all, "{id}"));
    [own, Position::LATEST].into_iter().for_each(|id| assert_ne!(unread(&mut broker, id), all, "{id}"));
}
