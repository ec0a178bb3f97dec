//! Consumer groups through a whole broker: storage, restarts, permissions, and the coordinator's topic.

use crate::fixture::authn::connect_as;
use crate::fixture::{TOPIC, TestBroker, options};
use api::admin_command::{AdminCommand, AdminReply, Force, TopicOp};
use api::client::ConnInfo;
use api::event::ClientEvent;
use api::group::GroupError::{GroupUnauthorized, NotCoordinator, TopicUnauthorized, UnknownPartition};
use api::group::{CommittedOffset, GroupOp, GroupReply, GroupRequest, Join, Member, Partition, coordinator_topic};
use api::io::{BrokerInput, ClientInput, ConnId};
use api::request::{ClientRequest, Credentials};
use auth::{Action, Grants};
use base::{NamespaceName, SubscriptionName, TopicName};
use bytes::Bytes;
use groups::Outcome;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tenancy::PartitionedRecord;
use wire::pulsar::{CommandProducer, CommandSubscribe};

fn namespace() -> NamespaceName {
    NamespaceName::parse("acme/orders").unwrap()
}

fn system_topic() -> TopicName {
    coordinator_topic(&namespace()).unwrap()
}

fn request(broker: &mut TestBroker, conn: u64, request: ClientRequest) -> Vec<ClientEvent> {
    broker.handle(BrokerInput::Client(ClientInput::Request { conn: ConnId(conn), request }));
    broker.advance(Duration::ZERO);
    broker.events.remove(&conn).unwrap_or_default()
}

fn open(broker: &mut TestBroker, conn: u64, role: &str) {
    let info = ConnInfo { peer: format!("10.0.0.{conn}:1"), tls_common_name: None, tls: false, listener: None };
    broker.handle(BrokerInput::Client(ClientInput::ApiClientOpened { conn: ConnId(conn), info }));
    let data = connect_as(role).auth_data.unwrap();
    let credentials = Credentials { method: "token".to_owned(), data, ..Credentials::default() };
    assert_eq!(request(broker, conn, ClientRequest::Authenticate(Box::new(credentials))), [ClientEvent::Connected]);
}

fn create_topic(broker: &mut TestBroker) {
    broker.topic_op(TopicOp::Create { properties: BTreeMap::new() });
}

/// With topic `t`, and a client on connection 1.
fn prepared(mut broker: TestBroker) -> TestBroker {
    create_topic(&mut broker);
    open(&mut broker, 1, "alice");
    broker
}

fn outcome(mut events: Vec<ClientEvent>) -> Option<Outcome> {
    let ClientEvent::Group(response) = events.pop()? else { panic!("{events:?}") };
    assert_eq!(events, []);
    Some(response.outcome)
}

/// `None` while the response waits.
fn call(broker: &mut TestBroker, conn: u64, op: GroupOp) -> Option<Outcome> {
    let group = GroupRequest {
        request_id: 1,
        namespace: namespace(),
        group: if op == GroupOp::List { String::new() } else { "g".to_owned() },
        op,
        isolation: api::group::Isolation::None,
    };
    outcome(request(broker, conn, ClientRequest::Group(Box::new(group))))
}

fn partition(topic: &str, index: i32) -> Partition {
    Partition { topic: topic.to_owned(), index }
}

fn commit(partitions: &[(&str, i32)], offset: i64) -> GroupOp {
    let committed = CommittedOffset { offset, metadata: "m".repeat(4_000), ..CommittedOffset::default() };
    let offsets = partitions.iter().map(|(topic, index)| (partition(topic, *index), committed.clone())).collect();
    GroupOp::Commit { member: Member::default(), generation: -1, offsets }
}

fn offsets(broker: &mut TestBroker, conn: u64) -> Vec<String> {
    let Some(Ok(GroupReply::Offsets(found))) =
        call(broker, conn, GroupOp::FetchOffsets { partitions: None, member: None })
    else {
        panic!()
    };
    found.iter().map(|(partition, one)| format!("{}/{} {}", partition.topic, partition.index, one.offset)).collect()
}

fn put_partitioned(broker: &mut TestBroker, created_ms: u64) {
    let record = PartitionedRecord { partitions: 2, created_ms: Some(created_ms), ..Default::default() };
    broker.put(tenancy::keys::partitioned_key(&TopicName::parse("acme/orders/p").unwrap()), &record);
}

#[test]
fn a_generation_and_its_offsets_survive_snapshots_message_policies_and_a_restart() {
    let mut broker = prepared(TestBroker::new(options(), |policies| {
        policies.message_ttl_s = Some(1);
        policies.subscription_expiration_minutes = Some(1);
    }));
    for offset in 0..600 {
        assert_eq!(call(&mut broker, 1, commit(&[("t", 0)], offset)), Some(Ok(GroupReply::Each(vec![Ok(())]))));
    }
    broker.advance(Duration::from_secs(900));
    let join = Join {
        session_timeout_ms: 10_000,
        protocol_type: "consumer".to_owned(),
        protocols: vec![("range".to_owned(), Bytes::new())],
        ..Join::default()
    };
    assert_eq!(call(&mut broker, 1, GroupOp::Join(join)), None);
    broker.advance(groups::limits::INITIAL_REBALANCE_DELAY);
    let Some(Ok(GroupReply::Joined(joined))) = outcome(broker.events.remove(&1).unwrap()) else { panic!() };
    let member = Member { id: joined.member_id, instance_id: None };
    let assignments = vec![(member.id.clone(), Bytes::from("t0"))];
    let synced = call(
        &mut broker,
        1,
        GroupOp::Sync { member: member.clone(), generation: 1, assignments, protocol: [None, None] },
    );
    assert!(matches!(&synced, Some(Ok(GroupReply::Synced { assignment, .. })) if assignment == "t0"));

    broker.restart();
    open(&mut broker, 1, "alice");
    assert_eq!(
        call(&mut broker, 1, GroupOp::Sync { member, generation: 1, assignments: Vec::new(), protocol: [None, None] }),
        synced
    );
    assert_eq!(offsets(&mut broker, 1), ["t/0 599"]);
    let subscriptions = broker.command(AdminCommand::Topic { topic: system_topic(), op: TopicOp::Subscriptions });
    assert!(matches!(&subscriptions[..], [AdminReply::Names(names)] if names.is_empty()), "{subscriptions:?}");
}

#[test]
fn a_commit_waits_for_the_bookies_and_a_replaced_coordinator_returns_no_offsets() {
    let mut broker = prepared(TestBroker::new(options(), |_| ()));
    assert!(offsets(&mut broker, 1).is_empty());
    broker.hold_storage = true;
    assert_eq!(call(&mut broker, 1, commit(&[("t", 0)], 5)), None);
    broker.release_storage();
    assert_eq!(outcome(broker.events.remove(&1).unwrap()), Some(Ok(GroupReply::Each(vec![Ok(())]))));
    broker.fence();
    assert_eq!(
        call(&mut broker, 1, GroupOp::FetchOffsets { partitions: None, member: None }),
        Some(Err(NotCoordinator))
    );
    assert_eq!(offsets(&mut broker, 1), ["t/0 5"]);
}

#[test]
fn offsets_are_for_partitions_that_exist_and_end_with_their_topic() {
    let mut broker = prepared(TestBroker::new(options(), |_| ()));
    put_partitioned(&mut broker, 100);
    let named = [("t", 0), ("p", 1), ("t", 1), ("p", 2), ("p", -1), ("none", 0), ("a/b", 0)];
    let expected = (0..named.len()).map(|index| if index < 2 { Ok(()) } else { Err(UnknownPartition) });
    assert_eq!(call(&mut broker, 1, commit(&named, 5)), Some(Ok(GroupReply::Each(expected.collect()))));
    assert_eq!(offsets(&mut broker, 1), ["p/1 5", "t/0 5"]);

    broker.topic_op(TopicOp::Delete { force: Force::No });
    create_topic(&mut broker);
    assert_eq!(offsets(&mut broker, 1), ["p/1 5"]);
    put_partitioned(&mut broker, 200);
    assert!(offsets(&mut broker, 1).is_empty());
}

#[test]
fn a_role_with_single_topics_uses_only_groups_that_list_it_and_only_its_topics() {
    let mut broker = prepared(TestBroker::with_auth());
    put_partitioned(&mut broker, 100);
    let mut grants = Grants::default();
    grants.grant_namespace("alice", BTreeSet::from([Action::Consume]));
    grants.grant_topic(&TopicName::parse(TOPIC).unwrap(), "bob", BTreeSet::from([Action::Consume]));
    broker.set_grants(grants.clone());
    open(&mut broker, 2, "bob");
    open(&mut broker, 3, "eve");
    call(&mut broker, 1, commit(&[("t", 0), ("p", 0)], 5));
    for (conn, may_look_up) in [(1, true), (2, true), (3, false)] {
        let lookup = ClientRequest::Lookup { request_id: 1, topic: system_topic().to_string() };
        let events = request(&mut broker, conn, lookup);
        assert_eq!(matches!(events[..], [ClientEvent::Lookup { outcome: Ok(_), .. }]), may_look_up, "{events:?}");
    }
    assert_eq!(call(&mut broker, 2, GroupOp::Describe), Some(Err(GroupUnauthorized)));
    assert_eq!(call(&mut broker, 2, GroupOp::List), Some(Ok(GroupReply::Listed { groups: Vec::new(), next: None })));

    let listed = BTreeSet::from(["bob".to_owned(), "eve".to_owned()]);
    grants.restrict_subscription(&SubscriptionName::parse("g").unwrap(), listed);
    broker.set_grants(grants);
    for conn in [1, 3] {
        assert_eq!(call(&mut broker, conn, GroupOp::Describe), Some(Err(GroupUnauthorized)));
    }
    assert!(
        matches!(call(&mut broker, 2, GroupOp::List), Some(Ok(GroupReply::Listed { groups, .. })) if groups.len() == 1)
    );
    broker.audited.clear();
    let outcomes = GroupReply::Each(vec![Ok(()), Err(TopicUnauthorized)]);
    assert_eq!(call(&mut broker, 2, commit(&[("t", 0), ("p", 0)], 6)), Some(Ok(outcomes)));
    assert_eq!((broker.audited.len(), offsets(&mut broker, 2)), (1, vec!["t/0 6".to_owned()]));
    let other = GroupOp::FetchOffsets { partitions: Some(vec![partition("p", 0)]), member: None };
    assert_eq!(call(&mut broker, 2, other), Some(Err(TopicUnauthorized)));
    assert_eq!(call(&mut broker, 2, GroupOp::Delete), Some(Err(GroupUnauthorized)));
}

#[test]
fn the_coordinators_topic_is_no_topic_for_clients_and_can_be_deleted() {
    let mut broker = prepared(TestBroker::new(options(), |_| ()));
    call(&mut broker, 1, commit(&[("t", 0)], 5));
    let topic = system_topic();
    let directory = &broker.broker.core().directory;
    assert!(directory.has_topic(&topic) && topic.is_system());
    assert_eq!((directory.topic_count(&namespace()), directory.counted_topics_of_tenant(topic.tenant())), (1, 1));
    broker.connect(2);
    broker.produce(2, CommandProducer { topic: topic.to_string(), ..CommandProducer::default() });
    broker.error_line(2, &["stores the consumer groups"]);
    broker.subscribe(2, CommandSubscribe { topic: topic.to_string(), ..CommandSubscribe::default() });
    broker.error_line(2, &["stores the consumer groups"]);

    broker.command(AdminCommand::BeginNamespaceDeletion { namespace: namespace() });
    let replies =
        broker.command(AdminCommand::Topic { topic: topic.clone(), op: TopicOp::Delete { force: Force::Yes } });
    assert!(matches!(replies[..], [AdminReply::Done]), "{replies:?}");
    assert_eq!(call(&mut broker, 1, GroupOp::Describe), Some(Err(NotCoordinator)));
    assert!(!broker.broker.core().directory.has_topic(&topic));
}
