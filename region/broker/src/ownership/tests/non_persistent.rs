//! Ownership tests for non-persistent topics.

use super::*;
use std::time::Duration;

fn name() -> TopicName {
    TopicName::parse("non-persistent://public/default/t").unwrap()
}

/// Assigns the topic's bundle to a node without notifying the broker.
fn assign_unnotified(fixture: &mut TwoNodeBroker, node: u64) -> Vec<MetaEvent> {
    let bundle = fixture.broker.core().bundle_of(&name()).unwrap();
    let request = fixture.broker.core().cluster.view().unwrap().assign_to(&bundle, NodeId(node)).unwrap().request;
    fixture.store.apply(&request).1
}

fn assign_to(fixture: &mut TwoNodeBroker, node: u64) {
    let events = assign_unnotified(fixture, node);
    fixture.handle(BrokerInput::MetaEvents(events));
}

fn produce(fixture: &mut TwoNodeBroker) {
    fixture.connect();
    fixture.frame(CommandProducer {
        topic: name().to_string(),
        producer_id: 1,
        request_id: 6,
        producer_name: Some("p".to_owned()),
        ..CommandProducer::default()
    });
}

fn is_listed(fixture: &TwoNodeBroker) -> bool {
    fixture.broker.core().directory.has_topic(&name())
}

/// Advances time by an idle minute.
fn wait(fixture: &mut TwoNodeBroker) {
    let later = Now { mono: NOW.mono + Duration::from_secs(61), wall_ms: NOW.wall_ms + 61_000 };
    fixture.broker.on_deadline(later);
    fixture.settle();
}

#[test]
fn the_bundle_owner_serves_the_topic_and_other_nodes_reject_it() {
    let mut fixture = TwoNodeBroker::new(true);
    assign_to(&mut fixture, 2);
    produce(&mut fixture);
    assert!(
        matches!(&fixture.responses[..], [Command::Error(error)] if error.error == ServerError::ServiceNotReady as i32)
    );
    let mut fixture = TwoNodeBroker::new(true);
    assign_to(&mut fixture, 1);
    produce(&mut fixture);
    assert!(matches!(fixture.responses[..], [Command::ProducerSuccess(_)]), "{:?}", fixture.responses);
    fixture.responses.clear();
    let bundle = fixture.broker.core().bundle_of(&name()).unwrap();
    fixture.admin(AdminCommand::UnloadBundle { namespace: bundle.0, bundle: bundle.1 });
    assert!(
        matches!(fixture.responses[..], [Command::CloseProducer(_)]),
        "its client goes elsewhere: {:?}",
        fixture.responses
    );
    assert_eq!((fixture.broker.stats(NOW).topics, is_listed(&fixture)), (0, true));
}

#[test]
fn a_new_owner_deletes_the_bundles_unused_topics() {
    let mut fixture = TwoNodeBroker::new(true);
    fixture.put(keys::topic_key(&name()), bytes::Bytes::from_static(b"{}"));
    assign_to(&mut fixture, 1);
    assert_eq!(fixture.broker.stats(NOW).topics, 1);
    wait(&mut fixture);
    assert_eq!((fixture.broker.stats(NOW).topics, is_listed(&fixture)), (0, false));
}

#[test]
fn a_node_that_lost_the_bundle_deletes_no_name() {
    let mut fixture = TwoNodeBroker::new(true);
    fixture.put(keys::topic_key(&name()), bytes::Bytes::from_static(b"{}"));
    assign_to(&mut fixture, 1);
    assign_unnotified(&mut fixture, 2);
    wait(&mut fixture);
    assert!(fixture.store.get(&keys::topic_key(&name())).is_some(), "non_persistent I5");
}
