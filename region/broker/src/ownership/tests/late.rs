//! Tests of metadata responses that arrive after later changes.

use super::*;
use wire::payload::build_body;
use wire::pulsar::{CommandSend, MessageMetadata};

/// Publishes a message that no bookie confirms.
fn publish(fixture: &mut TwoNodeBroker) {
    fixture.connect();
    fixture.frame(CommandProducer {
        topic: topic().to_string(),
        producer_id: 1,
        request_id: 6,
        producer_name: Some("p".to_owned()),
        ..CommandProducer::default()
    });
    let metadata = MessageMetadata { producer_name: "p".to_owned(), ..MessageMetadata::default() };
    let send = CommandSend { producer_id: 1, ..CommandSend::default() };
    let command = encode_command(&send.into()).slice(8..);
    let frame = RawFrame { command, payload: Some(build_body(&metadata, b"m")) };
    fixture.handle(BrokerInput::Client(ClientInput::Frames { conn: CONN, frames: vec![frame] }));
}

#[test]
fn i3_a_late_response_does_not_release_a_bundle_with_open_topics() {
    let mut fixture = TwoNodeBroker::new(true);
    fixture.assign_to(1);
    let bundle = fixture.broker.core().bundle_of(&topic()).unwrap();
    fixture.delayed = Some(Vec::new());
    fixture.admin(AdminCommand::UnloadBundle { namespace: bundle.0.clone(), bundle: bundle.1 });
    let mut late = fixture.delayed.take().unwrap();
    fixture.handle(late.pop().unwrap()); // The change; the response itself is delivered last.
    assert_eq!(fixture.owner(), Owner::Unowned);
    // The bundle is acquired and released again.
    fixture.assign_to(1);
    fixture.admin(create());
    publish(&mut fixture);
    let move_txn = fixture.broker.core().cluster.view().unwrap().move_bundle(&bundle, NodeId(2)).unwrap();
    let (_, events) = fixture.store.apply(&move_txn);
    fixture.handle(BrokerInput::MetaEvents(events));
    assert_eq!(fixture.broker.stats(NOW).topics, 1, "a message of the topic is not stored yet");
    fixture.handle(late.pop().unwrap());
    let stored = fixture.store.get(&keys::owner_key(&bundle.0, bundle.1)).unwrap();
    assert_eq!(membership::OwnerRecord::decode(&stored.value).unwrap().node, NodeId(1), "I3");
}

/// Delivers the delayed responses, including follow-ups, until none are left.
fn deliver_all(fixture: &mut TwoNodeBroker, mut late: Vec<BrokerInput>) {
    while !late.is_empty() {
        late.into_iter().for_each(|input| fixture.handle(input));
        late = fixture.delayed.replace(Vec::new()).unwrap_or_default();
    }
    fixture.delayed = None;
}

#[test]
fn i7_no_topic_is_loaded_during_a_split_after_the_node_was_isolated() {
    let mut fixture = TwoNodeBroker::new(true);
    fixture.assign_to(1);
    fixture.delayed = Some(Vec::new());
    assert!(split(&mut fixture).is_empty());
    let late = fixture.delayed.replace(Vec::new()).unwrap();
    for isolated in [true, false] {
        fixture.broker.set_isolated(NOW, isolated);
        fixture.settle();
    }
    fixture.admin(create());
    assert_eq!(fixture.broker.stats(NOW).topics, 0, "I7");
    deliver_all(&mut fixture, late);
    assert!(matches!(fixture.replies[..], [AdminReply::Done]), "I8: {:?}", fixture.replies);
}

#[test]
fn i7_a_bundle_acquired_during_its_split_serves_once_the_parts_are_known() {
    let mut fixture = TwoNodeBroker::new(true);
    fixture.connect();
    fixture.delayed = Some(Vec::new());
    assert!(split(&mut fixture).is_empty());
    let late = fixture.delayed.replace(Vec::new()).unwrap();
    fixture.assign_to(1);
    look_up(&mut fixture);
    fixture.admin(create());
    assert_eq!(fixture.broker.stats(NOW).topics, 0, "I7");
    deliver_all(&mut fixture, late);
    assert!(matches!(fixture.replies[..], [AdminReply::Done]), "I8: {:?}", fixture.replies);
    let [Command::LookupTopicResponse(found)] = &fixture.responses[..] else { panic!("{:?}", fixture.responses) };
    assert!(found.broker_service_url.is_some(), "{found:?}");
}

#[test]
fn bundles_that_are_assigned_at_once_go_to_several_nodes() {
    let mut fixture = TwoNodeBroker::new(true);
    let topics = (0..100).map(|number| TopicName::parse(&format!("t{number}")).unwrap());
    let by_bundle: std::collections::BTreeMap<_, _> =
        topics.map(|topic| (fixture.broker.core().bundle_of(&topic).unwrap(), topic)).collect();
    fixture.delayed = Some(Vec::new());
    by_bundle.values().for_each(|topic| drop(fixture.admin(AdminCommand::FindOwner { topic: topic.clone() })));
    assert!(fixture.broker.bundles.is_assigning_many());
    let late = fixture.delayed.replace(Vec::new()).unwrap();
    deliver_all(&mut fixture, late);
    let theirs = by_bundle.values().filter(|topic| fixture.broker.core().owner_of(topic) == Owner::Remote(NodeId(2)));
    assert_eq!((theirs.count(), by_bundle.len()), (2, 4));
}
