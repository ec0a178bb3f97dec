//! Tests of how a node handles requests from its peers.

use super::fixture::Fixture;
use crate::Method::Put;
use crate::state_machine::peer_requests::{INCOMING_MAX, INCOMING_TIME_MAX, PeerRequest};
use crate::{AdminEffect, Requester};
use api::admin_command::{AdminReply, FailureKind, StartAt, TopicOp};
use base::{NamespaceName, NodeId, TopicName};
use bytes::Bytes;
use membership::OwnerRecord;
use std::collections::BTreeMap;
use tenancy::{BundleRange, keys, topic_hash};

const TOPIC: &str = "persistent://acme/orders/t";

/// Node 1 of two; node `owner` serves the topic.
fn fixture(owner: u64) -> Fixture {
    let mut bed = Fixture::of_nodes(2);
    bed.ok(Put, "/admin/v2/clusters/east", r#"{"serviceUrl":"http://127.0.0.1:8080","regionNumber":1}"#);
    bed.ok(Put, "/admin/v2/tenants/acme", r#"{"allowedClusters":["east"]}"#);
    bed.ok(Put, "/admin/v2/namespaces/acme/orders", "");
    let lower = topic_hash(&topic()) / 0x4000_0000 * 0x4000_0000;
    let range = BundleRange { lower, upper: lower.saturating_add(0x4000_0000) };
    let record = OwnerRecord { node: NodeId(owner), incarnation: 1, epoch: 1, moving_to: None };
    bed.put(keys::owner_key(&NamespaceName::parse("acme/orders").unwrap(), range), record.encode());
    bed
}

fn topic() -> TopicName {
    TopicName::parse(TOPIC).unwrap()
}

fn requester(id: u64) -> Requester {
    Requester { node: NodeId(2), incarnation: 9, id }
}

fn send(fixture: &mut Fixture, id: u64, revision: u64, op: TopicOp) {
    let content = serde_json::to_vec(&PeerRequest { revision, topic: topic(), op }).unwrap();
    fixture.peer_request(requester(id), &content.into());
}

/// The responses so far, with their requesters.
fn responses(fixture: &mut Fixture) -> Vec<(Requester, AdminReply)> {
    let response = |effect| match effect {
        AdminEffect::PeerResponse { to, content } => (to, serde_json::from_slice(&content).unwrap()),
        other => panic!("{other:?} is not a peer response"),
    };
    std::mem::take(&mut fixture.out).into_iter().map(response).collect()
}

fn kind_of(reply: &AdminReply) -> Option<FailureKind> {
    if let AdminReply::Failed(failure) = reply { Some(failure.kind) } else { None }
}

#[test]
fn i2_a_response_echoes_the_request_id() {
    let mut bed = fixture(1);
    let create = TopicOp::Create { properties: BTreeMap::from([("a".to_owned(), "b".to_owned())]) };
    send(&mut bed, 7, 0, create);
    assert!(matches!(responses(&mut bed)[..], [(to, AdminReply::MessageId(_))] if to == requester(7)));
    send(&mut bed, u64::MAX, 0, TopicOp::Stats);
    assert!(matches!(&responses(&mut bed)[..], [(to, AdminReply::Stats(_))] if *to == requester(u64::MAX)));
    send(&mut bed, 8, 0, TopicOp::Subscriptions);
    assert!(matches!(&responses(&mut bed)[..], [(_, AdminReply::Names(names))] if names.is_empty()));
}

#[test]
fn i1_a_non_owner_replies_moved_and_does_nothing() {
    let mut bed = fixture(2);
    send(&mut bed, 7, 0, TopicOp::Create { properties: BTreeMap::new() });
    let known = bed.broker.core().known_revision();
    let replies = responses(&mut bed);
    assert_eq!(kind_of(&replies[0].1), Some(FailureKind::Moved { revision: known }));
    assert!(bed.meta.iter_prefix("/topics/").next().is_none());
}

#[test]
fn i1_a_request_waits_for_the_requesters_metadata_revision() {
    let mut bed = fixture(1);
    send(&mut bed, 1, 0, TopicOp::Create { properties: BTreeMap::new() });
    responses(&mut bed);
    let next = bed.broker.core().known_revision() + 1;
    send(&mut bed, 2, next, TopicOp::Stats);
    assert!(responses(&mut bed).is_empty());
    bed.ok(Put, "/admin/v2/namespaces/acme/later", "");
    assert_eq!(responses(&mut bed).len(), 1);
}

#[test]
fn i3_incoming_requests_are_bounded_in_number_and_time() {
    let mut bed = fixture(1);
    let future = bed.broker.core().known_revision() + 1000;
    for id in 0..=INCOMING_MAX as u64 {
        send(&mut bed, id, future, TopicOp::Stats);
    }
    let busy = responses(&mut bed);
    assert_eq!((busy.len(), busy[0].0), (1, requester(INCOMING_MAX as u64)));
    assert_eq!(kind_of(&busy[0].1), Some(FailureKind::Unavailable));
    bed.advance(INCOMING_TIME_MAX);
    let late = responses(&mut bed);
    assert_eq!(late.len(), INCOMING_MAX);
    assert!(late.iter().all(|(_, reply)| kind_of(reply) == Some(FailureKind::Unavailable)));
    assert_eq!(bed.api.next_deadline(), None);
}

#[test]
fn an_undecodable_request_gets_a_descriptive_error() {
    let mut bed = fixture(1);
    bed.peer_request(requester(3), &Bytes::from_static(b"{\"topic\":\"persistent://acme/orders/t\",\"op\":\"Dance\"}"));
    let replies = responses(&mut bed);
    assert!(matches!(&replies[0].1, AdminReply::Failed(failure) if failure.reason.contains("the same version")));
}

#[test]
fn every_operation_round_trips() {
    let name = base::SubscriptionName::parse("s").unwrap();
    let position = base::Position::new(base::LedgerId(7), -1);
    let force = api::admin_command::Force::Yes;
    let properties = BTreeMap::from([("k".to_owned(), "ü\"".to_owned())]);
    let mut all = vec![
        TopicOp::Create { properties: properties.clone() },
        TopicOp::Delete { force },
        TopicOp::Unload,
        TopicOp::Stats,
        TopicOp::InternalStats,
        TopicOp::Subscriptions,
        TopicOp::DeleteSubscription { name: name.clone(), force },
        TopicOp::SkipAll { name: name.clone() },
        TopicOp::Skip { name: name.clone(), entries: u64::MAX },
        TopicOp::Expire { name: None, older_than_s: 1 },
        TopicOp::Peek { name: name.clone(), nth: 1 },
        TopicOp::Entry { position },
        TopicOp::FirstAt { publish_time_ms: 1 },
        TopicOp::LastMessageId,
        TopicOp::Terminate,
        TopicOp::Compact,
        TopicOp::Compaction,
        TopicOp::SetSubscriptionProperties { name: name.clone(), properties: properties.clone() },
    ];
    let starts = [StartAt::Earliest, StartAt::Latest, StartAt::Position(position), StartAt::After(position)];
    for start in starts.into_iter().chain([StartAt::Time(u64::MAX)]) {
        all.push(TopicOp::Reset { name: name.clone(), to: start });
        all.push(TopicOp::CreateSubscription { name: name.clone(), start, properties: properties.clone() });
    }
    for op in all {
        let request = PeerRequest { revision: 1, topic: topic(), op };
        let bytes = serde_json::to_vec(&request).unwrap();
        assert_eq!(serde_json::from_slice::<PeerRequest>(&bytes).unwrap(), request);
    }
}
