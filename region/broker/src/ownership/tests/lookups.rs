//! Tests of lookup responses.

use super::*;

#[test]
fn a_lookup_names_the_plain_and_the_encrypted_port_of_whichever_node_serves_the_topic() {
    let mut fixture = TwoNodeBroker::new(true);
    let mut record = fixture.broker.core().cluster.view().unwrap().node(NodeId(2)).unwrap().clone();
    record.set_broker_urls(BrokerUrls {
        plain: Some("pulsar://two:6650".to_owned()),
        tls: Some("pulsar+ssl://two:6651".to_owned()),
    });
    fixture.put(keys::node_key(NodeId(2)), record.encode());
    fixture.assign_to(2);
    fixture.connect();
    fixture.frame(CommandLookupTopic { topic: topic().to_string(), request_id: 5, ..CommandLookupTopic::default() });
    let [Command::LookupTopicResponse(found)] = &fixture.responses[..] else { panic!("{:?}", fixture.responses) };
    let urls = (found.broker_service_url.as_deref(), found.broker_service_url_tls.as_deref());
    assert_eq!(urls, (Some("pulsar://two:6650"), Some("pulsar+ssl://two:6651")));
}

#[test]
fn a_lookup_that_fails_for_one_topic_leaves_the_connection_alone() {
    let mut fixture = TwoNodeBroker::new(false);
    fixture.change(vec![Write::Delete { key: keys::alive_key(NodeId(2)) }]);
    fixture.connect();
    let lookup = || CommandLookupTopic { topic: topic().to_string(), request_id: 5, ..CommandLookupTopic::default() };
    fixture.frame(lookup());
    let code = |fixture: &mut TwoNodeBroker| match &std::mem::take(&mut fixture.responses)[..] {
        [Command::LookupTopicResponse(failed)] => ServerError::try_from(failed.error.unwrap()).unwrap(),
        other => panic!("{other:?}"),
    };
    assert_eq!(code(&mut fixture), ServerError::MetadataError, "no node takes the topic now");
    fixture.broker.set_isolated(NOW, true);
    fixture.frame(lookup());
    assert_eq!(code(&mut fixture), ServerError::ServiceNotReady, "this node serves nothing: clients are to leave it");
}

/// An older node that owned a coordinator would leave the client waiting for ever.
#[test]
fn coordinators_are_not_announced_until_every_node_is_upgraded() {
    let mut fixture = TwoNodeBroker::new(true);
    fixture.connect();
    let topic = api::txn::COORDINATOR_TOPIC.to_owned();
    fixture.frame(wire::pulsar::CommandPartitionedTopicMetadata { topic, ..Default::default() });
    let [Command::PartitionMetadataResponse(response)] = &fixture.responses[..] else { panic!("no response") };
    assert_eq!((response.error(), response.message()), (ServerError::NotAllowedError, api::txn::NEEDS_UPGRADE));
}

#[test]
fn a_lookup_continues_as_soon_as_an_unloaded_bundle_stays_on_its_node() {
    let mut fixture = TwoNodeBroker::new(true);
    fixture.assign_to(1);
    fixture.connect();
    let (namespace, range) = fixture.broker.core().bundle_of(&topic()).unwrap();
    let record = membership::OwnerRecord { node: NodeId(1), incarnation: 1, epoch: 1, moving_to: Some(NodeId(1)) };
    fixture.delayed = Some(Vec::new());
    fixture.put(keys::owner_key(&namespace, range), record.encode());
    look_up(&mut fixture);
    assert!(fixture.responses.is_empty(), "{:?}", fixture.responses);
    fixture.delayed.take().unwrap().into_iter().for_each(|input| fixture.handle(input));
    let [Command::LookupTopicResponse(found)] = &fixture.responses[..] else { panic!("{:?}", fixture.responses) };
    assert_eq!(found.broker_service_url.as_deref(), Some("pulsar://one:6650"));
}
