//! Tests of a node that was replaced without noticing, as during a pause.

use super::*;
use api::admin_command::FailureKind;
use api::event::ClientEvent;
use api::offsets::{OffsetQuery, OffsetsRequest};
use api::request::{ClientRequest, Credentials};
use std::time::Duration;
use wire::pulsar::CommandGetLastMessageId;

const API_CONN: ConnId = ConnId(2);

/// An owner of a topic, with a Pulsar consumer and a client of another protocol.
fn owner() -> TwoNodeBroker {
    let mut fixture = TwoNodeBroker::new(true);
    fixture.assign_to(1);
    fixture.admin(create());
    fixture.connect();
    fixture.frame(reader(1));
    let info = ConnInfo { peer: "127.0.0.1:10".to_owned(), tls_common_name: None, tls: false, listener: None };
    fixture.handle(BrokerInput::Client(ClientInput::ApiClientOpened { conn: API_CONN, info }));
    request(&mut fixture, ClientRequest::Authenticate(Box::<Credentials>::default()));
    assert!(matches!((&fixture.responses[..], &fixture.events[..]), ([Command::Success(_)], [ClientEvent::Connected])));
    fixture.responses = Vec::new();
    fixture.events = Vec::new();
    fixture
}

fn reader(consumer_id: u64) -> CommandSubscribe {
    CommandSubscribe {
        topic: topic().to_string(),
        subscription: format!("s{consumer_id}"),
        consumer_id,
        durable: Some(false),
        read_compacted: Some(true),
        ..CommandSubscribe::default()
    }
}

fn request(fixture: &mut TwoNodeBroker, request: ClientRequest) {
    fixture.handle(BrokerInput::Client(ClientInput::Request { conn: API_CONN, request }));
}

fn offsets(fixture: &mut TwoNodeBroker, query: OffsetQuery) {
    let offsets = OffsetsRequest { request_id: 1, topic: topic().to_string(), query, create: false };
    request(fixture, ClientRequest::Offsets(Box::new(offsets)));
}

/// The other nodes declare this one down, and node 2 takes its bundle. The changes do not reach it.
fn replace(fixture: &mut TwoNodeBroker) {
    let writes = vec![Write::Delete { key: keys::alive_key(NodeId(1)) }];
    fixture.store.apply(&MetaRequest::Txn { compare: Vec::new(), writes });
    fixture.assign_unnotified(2);
}

#[test]
fn a_replaced_owner_closes_the_connection_instead_of_responding_from_memory() {
    let producer = || CommandProducer { topic: topic().to_string(), producer_id: 1, ..CommandProducer::default() };
    let last_id = || CommandGetLastMessageId { consumer_id: 1, request_id: 3 };
    let same_name = || CommandSubscribe { subscription: "s1".to_owned(), ..reader(2) };
    type Request<'a> = &'a dyn Fn(&mut TwoNodeBroker);
    let requests: [(&str, ConnId, Request<'_>); 6] = [
        ("the bounds of the log", API_CONN, &|fixture| offsets(fixture, OffsetQuery::Bounds)),
        ("an offset beyond the end", API_CONN, &|fixture| offsets(fixture, OffsetQuery::Offset(20))),
        ("a producer's last sequence id", CONN, &|fixture| fixture.frame(producer())),
        ("the last message id", CONN, &|fixture| fixture.frame(last_id())),
        ("a compacted reader", CONN, &|fixture| fixture.frame(reader(2))),
        ("a refused consumer", CONN, &|fixture| fixture.frame(same_name())),
    ];
    for (name, conn, send) in requests {
        let outcome = |is_replaced: bool| {
            let mut fixture = owner();
            if is_replaced {
                replace(&mut fixture);
            }
            send(&mut fixture);
            (fixture.responses.len() + fixture.events.len(), fixture.closed)
        };
        assert_eq!((outcome(false), outcome(true)), ((1, vec![]), (0, vec![conn])), "{name}");
    }
}

#[test]
fn a_replaced_owner_fails_admin_requests_as_unavailable() {
    for op in [TopicOp::Stats, TopicOp::LastMessageId, TopicOp::Subscriptions, TopicOp::GetKey { key: b"k".to_vec() }] {
        let mut fixture = owner();
        replace(&mut fixture);
        let replies = fixture.admin(AdminCommand::Topic { topic: topic(), op });
        let [AdminReply::Failed(failure)] = &replies[..] else { panic!("{replies:?}") };
        assert_eq!(failure.kind, FailureKind::Unavailable, "{failure:?}");
    }
}

#[test]
fn a_held_response_is_discarded_when_the_node_learns_of_its_loss() {
    let losses: [fn(&mut TwoNodeBroker); 3] = [
        |fixture| fixture.broker.set_isolated(NOW, true),
        |fixture| fixture.assign_to(2),
        |fixture| fixture.put(keys::alive_key(NodeId(1)), AliveRecord { incarnation: 1 }.encode()),
    ];
    for lose in losses {
        let mut fixture = owner();
        fixture.delayed = Some(Vec::new());
        offsets(&mut fixture, OffsetQuery::Bounds);
        lose(&mut fixture);
        fixture.settle();
        flush_meta(&mut fixture);
        assert_eq!((fixture.events, fixture.closed), (vec![], vec![API_CONN]));
    }
}

#[test]
fn responses_share_a_read_and_wait_through_an_election() {
    let mut fixture = owner();
    fixture.delayed = Some(Vec::new());
    (0..10).for_each(|_| offsets(&mut fixture, OffsetQuery::Bounds));
    let delayed = fixture.delayed.take().unwrap();
    let [BrokerInput::Meta { id, .. }, BrokerInput::MetaEvents(_)] = delayed[..] else { panic!("{delayed:?}") };
    fixture.handle(BrokerInput::Meta { id, response: MetaResponse::Unavailable { reason: "no leader".to_owned() } });
    assert_eq!(fixture.events, []);
    fixture.broker.on_deadline(Now { mono: NOW.mono + Duration::from_millis(100), ..NOW });
    fixture.settle();
    assert_eq!((fixture.events.len(), fixture.closed), (10, vec![]));
}
