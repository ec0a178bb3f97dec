//! Tests of what clients see while a node with the role `broker` hands over a bundle.

use super::*;
use crate::ownership::release::HANDOVER_MAX;
use api::event::ClientEvent;
use api::request::{ClientRequest, CreateProducer, Credentials};
use membership::{NodeRole, OwnerRecord};

/// The topic's bundle is on its way between two brokers. Returns the metadata responses that complete a handover from node 1.
fn moving(from: u64, to: u64) -> (TwoNodeBroker, Vec<BrokerInput>) {
    let mut fixture = TwoNodeBroker::new(true);
    for node in [NodeId(1), NodeId(2)] {
        let record = fixture.broker.core().cluster.view().unwrap().node(node).unwrap().clone();
        fixture.put(keys::node_key(node), NodeRecord { role: NodeRole::Broker, ..record }.encode());
    }
    fixture.assign_to(from);
    let (namespace, range) = fixture.broker.core().bundle_of(&topic()).unwrap();
    let record = OwnerRecord { node: NodeId(from), incarnation: 1, epoch: 1, moving_to: Some(NodeId(to)) };
    fixture.delayed = Some(Vec::new());
    fixture.put(keys::owner_key(&namespace, range), record.encode());
    let responses = fixture.delayed.take().unwrap();
    (fixture, responses)
}

fn pass_limit(fixture: &mut TwoNodeBroker) {
    fixture.broker.on_deadline(Now { mono: NOW.mono + HANDOVER_MAX, ..NOW });
    fixture.settle();
}

#[test]
fn a_kafka_producer_is_refused_once_the_handover_is_complete_or_overdue() {
    for completes in [true, false] {
        let (mut fixture, responses) = moving(1, 2);
        let info = ConnInfo { peer: "127.0.0.1:10".to_owned(), tls_common_name: None, tls: false, listener: None };
        fixture.handle(BrokerInput::Client(ClientInput::ApiClientOpened { conn: CONN, info }));
        let login = Credentials { namespace: Some(topic().namespace().clone()), ..Credentials::default() };
        let create = CreateProducer { topic: topic().to_string(), ..CreateProducer::default() };
        for request in [ClientRequest::Authenticate(Box::new(login)), ClientRequest::CreateProducer(Box::new(create))] {
            fixture.handle(BrokerInput::Client(ClientInput::Request { conn: CONN, request }));
        }
        assert!(matches!(fixture.events[..], [ClientEvent::Connected]), "{:?}", fixture.events);
        if completes {
            responses.into_iter().for_each(|input| fixture.handle(input));
        } else {
            pass_limit(&mut fixture);
        }
        let events = &fixture.events[1..];
        assert!(matches!(events, [ClientEvent::Rejected { code, .. }] if code.is_not_ready()), "{events:?}");
    }
}

#[test]
fn a_lookup_does_not_name_a_broker_that_is_slow_to_close_a_moving_bundle() {
    let (mut fixture, _) = moving(2, 1);
    fixture.connect();
    look_up(&mut fixture);
    pass_limit(&mut fixture);
    assert!(fixture.responses.is_empty(), "{:?}", fixture.responses);
    fixture.assign_to(1);
    let [Command::LookupTopicResponse(found)] = &fixture.responses[..] else { panic!("{:?}", fixture.responses) };
    assert_eq!(found.broker_service_url.as_deref(), Some("pulsar://one:6650"));
}

#[test]
fn a_lookup_names_a_stopping_broker_only_if_it_drains_gradually() {
    for drains_gradually in [true, false] {
        let mut fixture = TwoNodeBroker::new(true);
        fixture.assign_to(2);
        let record = fixture.broker.core().cluster.view().unwrap().node(NodeId(2)).unwrap().clone();
        let record = NodeRecord { role: NodeRole::Broker, draining: true, drains_gradually, ..record };
        fixture.put(keys::node_key(NodeId(2)), record.encode());
        fixture.connect();
        look_up(&mut fixture);
        pass_limit(&mut fixture);
        assert_eq!(fixture.responses.len(), usize::from(drains_gradually));
    }
}
