//! Tests of the split of a bundle that has the state topic of an MQTT or AMQP service.

use super::*;

fn state_topic() -> TopicName {
    tenancy::ServiceTopic::state(service::Kind::Mqtt, topic().namespace()).unwrap()
}

#[test]
fn i9_a_state_topic_stays_open_on_its_node_through_splits() {
    let mut fixture = TwoNodeBroker::new(true);
    let bundle = fixture.broker.core().bundle_of(&state_topic()).unwrap();
    assert_eq!(fixture.broker.bundles_with_services().len(), 0);
    let assignment = fixture.broker.core().cluster.view().unwrap().assign_to(&bundle, NodeId(1)).unwrap();
    let (_, events) = fixture.store.apply(&assignment.request);
    fixture.handle(BrokerInput::MetaEvents(events));
    fixture.admin(AdminCommand::Topic { topic: state_topic(), op: TopicOp::Create { properties: Default::default() } });
    let slot = fixture.broker.topics.slot_of(&state_topic()).unwrap();
    // The topic's hash falls into the first part of some splits and the second part of others.
    for _ in 0..8 {
        let (namespace, bundle) = fixture.broker.core().bundle_of(&state_topic()).unwrap();
        let command = AdminCommand::SplitBundle { namespace, bundle, strategy: SplitStrategy::Range, unload: true };
        assert!(matches!(fixture.admin(command)[..], [AdminReply::Done]));
        assert_eq!(fixture.broker.topics.slot_of(&state_topic()), Some(slot), "I9");
        let part = fixture.broker.core().bundle_of(&state_topic()).unwrap();
        assert!(part.1 != bundle && fixture.broker.bundles_with_services() == [part].into());
    }
    // The deletion is a write under the guard of the current owner record.
    let replies = fixture.admin(AdminCommand::Topic {
        topic: state_topic(),
        op: TopicOp::Delete { force: api::admin_command::Force::Yes },
    });
    assert!(matches!(replies[..], [AdminReply::Done]), "{replies:?}");
    assert!(fixture.store.get(&keys::topic_key(&state_topic())).is_none());
}
