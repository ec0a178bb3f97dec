//! Ownership tests: one broker of a two-node region, with liveness and owner records in an in-memory store.

mod handover;
mod late;
mod lookups;
mod new_topics;
mod non_persistent;
mod replaced;
mod services;
mod settings;
mod stale_view;

use super::lookups::TAKEOVER_MAX;
use crate::Broker;
use api::admin_command::{AdminCommand, AdminReply, SplitStrategy, TopicOp};
use api::client::ConnInfo;
use api::io::{AdminId, BrokerEffect, BrokerInput, ClientEffect, ClientInput, ConnId, Outgoing};
use auth::Authenticator;
use base::{Mono, NodeId, Now, RegionId, RegionName, Rng, TopicName};
use context::{BrokerContext, BrokerOptions};
use membership::{AliveRecord, NodeRecord, Owner};
use meta_api::{MetaEvent, MetaRequest, MetaResponse, MetaState, Write};
use tenancy::{Authorization, BrokerDefaults, Policies, PolicyRecord, keys};
use wire::commands::BrokerUrls;
use wire::frame::{RawFrame, decode_command, encode_command};
use wire::pulsar::base_command::Command;
use wire::pulsar::{
    BaseCommand, CommandCloseConsumer, CommandConnect, CommandLookupTopic, CommandProducer, CommandSubscribe,
    ServerError,
};

const CONN: ConnId = ConnId(1);
const NOW: Now = Now { mono: Mono(1_000_000_000), wall_ms: 1_700_000_000_000 };

struct TwoNodeBroker {
    broker: Broker,
    store: MetaState,
    replies: Vec<AdminReply>,
    responses: Vec<Command>,
    /// For clients without a wire protocol.
    events: Vec<api::event::ClientEvent>,
    closed: Vec<ConnId>,
    /// Metadata responses are queued here while the store is slow.
    delayed: Option<Vec<BrokerInput>>,
    last_admin_id: u64,
}

impl TwoNodeBroker {
    /// Node 1, which is alive if `alive`, and node 2, which always is.
    fn new(alive: bool) -> Self {
        let options = BrokerOptions {
            incarnation: 1,
            shared: true,
            urls: BrokerUrls { plain: Some("pulsar://one:6650".to_owned()), tls: None },
            http_url: "http://one:8080".to_owned(),
            ..BrokerOptions::standard(RegionName::parse("east").unwrap(), RegionId(1))
        };
        let core = BrokerContext::new(options, BrokerDefaults::standalone(), Authenticator::Off, Authorization::Off);
        let mut fixture = Self {
            broker: Broker::new(core, Rng::new(1)).with_protocol(&pulsar_protocol::Pulsar),
            store: MetaState::new(),
            replies: Vec::new(),
            responses: Vec::new(),
            events: Vec::new(),
            closed: Vec::new(),
            delayed: None,
            last_admin_id: 0,
        };
        let region = RegionName::parse("east").unwrap();
        let record = PolicyRecord { policies: Policies::default().at_creation(&region), ..PolicyRecord::default() };
        let namespace = keys::namespace_key(topic().namespace());
        fixture.put(namespace, serde_json::to_vec(&record).unwrap().into());
        for (node, host) in [(1, "one"), (2, "two")] {
            let record = NodeRecord {
                incarnation: 1,
                pulsar_url: format!("pulsar://{host}:6650"),
                http_url: format!("http://{host}:8080"),
                ..NodeRecord::default()
            };
            fixture.put(keys::node_key(NodeId(node)), record.encode());
            if alive || node == 2 {
                fixture.put(keys::alive_key(NodeId(node)), AliveRecord { incarnation: 1 }.encode());
            }
        }
        fixture
    }

    fn put(&mut self, key: String, value: bytes::Bytes) {
        self.change(vec![Write::Put { key, value }]);
    }

    fn change(&mut self, writes: Vec<Write>) {
        let (_, events) = self.store.apply(&MetaRequest::Txn { compare: Vec::new(), writes });
        self.broker.handle(NOW, BrokerInput::MetaEvents(events));
        self.settle();
    }

    fn admin(&mut self, command: AdminCommand) -> Vec<AdminReply> {
        self.last_admin_id += 1;
        self.broker.handle(NOW, BrokerInput::Admin { id: AdminId(self.last_admin_id), command });
        self.settle();
        std::mem::take(&mut self.replies)
    }

    /// Executes the broker's metadata requests; bookies never respond.
    fn settle(&mut self) {
        loop {
            let effects = self.broker.take_effects();
            if effects.is_empty() {
                return;
            }
            for effect in effects {
                match effect {
                    BrokerEffect::Meta { id, request } => {
                        let (response, events) = self.store.apply(&request);
                        let inputs = [BrokerInput::Meta { id, response }, BrokerInput::MetaEvents(events)];
                        match &mut self.delayed {
                            Some(later) => later.extend(inputs),
                            None => inputs.into_iter().for_each(|input| self.broker.handle(NOW, input)),
                        }
                    }
                    BrokerEffect::Client(ClientEffect::Send { bytes: Outgoing::One(frame), .. }) => {
                        self.responses.extend(decode_command(&frame.slice(8..)).unwrap().command);
                    }
                    BrokerEffect::Client(ClientEffect::Emit { event, .. }) => self.events.push(event),
                    BrokerEffect::Client(ClientEffect::Close { conn, .. }) => self.closed.push(conn),
                    BrokerEffect::Admin { reply, .. } => self.replies.push(reply),
                    _ => (),
                }
            }
        }
    }

    fn handle(&mut self, input: BrokerInput) {
        self.broker.handle(NOW, input);
        self.settle();
    }

    fn frame(&mut self, command: impl Into<BaseCommand>) {
        let frame = RawFrame { command: encode_command(&command.into()).slice(8..), payload: None };
        self.handle(BrokerInput::Client(ClientInput::Frames { conn: CONN, frames: vec![frame] }));
    }

    /// Connects a client.
    fn connect(&mut self) {
        let info = ConnInfo { peer: "127.0.0.1:9".to_owned(), tls_common_name: None, tls: false, listener: None };
        self.handle(BrokerInput::Client(ClientInput::Opened { conn: CONN, info }));
        self.frame(CommandConnect { protocol_version: Some(21), ..CommandConnect::default() });
        self.responses.clear();
    }

    fn subscribe(&mut self) {
        self.frame(CommandSubscribe {
            topic: topic().to_string(),
            subscription: "s".to_owned(),
            consumer_id: 1,
            request_id: 7,
            ..CommandSubscribe::default()
        });
    }

    fn owner(&self) -> Owner {
        self.broker.core().owner_of(&topic())
    }

    /// Assigns the topic's bundle to a node.
    fn assign_to(&mut self, node: u64) {
        let events = self.assign_unnotified(node);
        self.handle(BrokerInput::MetaEvents(events));
    }

    /// Assigns the topic's bundle to a node without notifying the broker.
    fn assign_unnotified(&mut self, node: u64) -> Vec<MetaEvent> {
        let bundle = self.broker.core().bundle_of(&topic()).unwrap();
        let view = self.broker.core().cluster.view().unwrap();
        let request = view.assign_to(&bundle, NodeId(node)).unwrap().request;
        let (response, events) = self.store.apply(&request);
        assert!(matches!(response, MetaResponse::Committed { .. }));
        events
    }
}

fn topic() -> TopicName {
    TopicName::parse("persistent://public/default/t").unwrap()
}

fn create() -> AdminCommand {
    AdminCommand::Topic { topic: topic(), op: TopicOp::Create { properties: Default::default() } }
}

#[test]
fn an_unowned_bundle_is_assigned_on_lookup() {
    let mut fixture = TwoNodeBroker::new(true);
    assert_eq!(fixture.owner(), Owner::Unowned);
    let find = || AdminCommand::FindOwner { topic: topic() };
    assert!(matches!(fixture.admin(find())[..], [AdminReply::Done]));
    assert!(matches!(fixture.owner(), Owner::Local { epoch: 1, .. }));
    let mut alone = TwoNodeBroker::new(false);
    assert!(matches!(alone.admin(find())[..], [AdminReply::Done]));
    assert_eq!(alone.owner(), Owner::Remote(NodeId(2)));
    assert_eq!(alone.broker.core().urls_of(NodeId(2)).plain.as_deref(), Some("pulsar://two:6650"));
}

#[test]
fn i1_a_topic_of_another_node_is_refused_and_not_loaded() {
    let mut fixture = TwoNodeBroker::new(true);
    fixture.assign_to(2);
    let replies = fixture.admin(create());
    let [AdminReply::Failed(failure)] = &replies[..] else { panic!("{replies:?}") };
    assert!(failure.reason.contains("not served by this instance"), "{failure:?}");
    assert_eq!(fixture.broker.stats(NOW).topics, 0, "I1");
}

#[test]
fn i1_a_lost_bundle_is_closed() {
    let mut fixture = TwoNodeBroker::new(true);
    fixture.assign_to(1);
    fixture.admin(create());
    assert_eq!(fixture.broker.stats(NOW).topics, 1);
    fixture.change(vec![Write::Delete { key: keys::alive_key(NodeId(1)) }]);
    assert_eq!((fixture.owner(), fixture.broker.stats(NOW).topics), (Owner::Unowned, 0), "I1");
}

#[test]
fn i3_a_stopping_node_releases_its_bundles_and_gets_no_new_ones() {
    let mut fixture = TwoNodeBroker::new(true);
    fixture.assign_to(1);
    fixture.admin(create());
    fixture.broker.begin_shutdown(NOW);
    fixture.settle();
    assert!(fixture.broker.is_idle(), "I3");
    assert_eq!(fixture.owner(), Owner::Unowned);
    assert!(matches!(fixture.admin(AdminCommand::FindOwner { topic: topic() })[..], [AdminReply::Done]));
    assert_eq!(fixture.owner(), Owner::Remote(NodeId(2)));
}

#[test]
fn a_bundle_moving_to_a_dead_node_is_released() {
    let mut fixture = TwoNodeBroker::new(true);
    fixture.assign_to(1);
    fixture.admin(create());
    let bundle = fixture.broker.core().bundle_of(&topic()).unwrap();
    let move_txn = fixture.broker.core().cluster.view().unwrap().move_bundle(&bundle, NodeId(2)).unwrap();
    // Node 2 goes down, but this node sees the move first.
    let writes = vec![Write::Delete { key: keys::alive_key(NodeId(2)) }];
    fixture.store.apply(&MetaRequest::Txn { compare: Vec::new(), writes });
    let (_, events) = fixture.store.apply(&move_txn);
    fixture.handle(BrokerInput::MetaEvents(events));
    assert_eq!(fixture.owner(), Owner::Unowned);
}

#[test]
fn an_unloaded_bundle_has_no_owner() {
    let mut fixture = TwoNodeBroker::new(true);
    fixture.assign_to(1);
    let (namespace, bundle) = fixture.broker.core().bundle_of(&topic()).unwrap();
    fixture.admin(AdminCommand::UnloadBundle { namespace, bundle });
    assert_eq!(fixture.owner(), Owner::Unowned);
}

#[test]
fn a_client_that_knows_the_new_owner_before_the_owner_does_is_served() {
    let mut fixture = TwoNodeBroker::new(true);
    fixture.assign_to(2);
    fixture.connect();
    fixture.assign_unnotified(1);
    assert_eq!(fixture.owner(), Owner::Remote(NodeId(2)), "the change has not arrived");
    let producer = CommandProducer {
        topic: topic().to_string(),
        producer_id: 1,
        request_id: 6,
        producer_name: Some("p".to_owned()),
        ..CommandProducer::default()
    };
    fixture.frame(producer);
    fixture.subscribe();
    assert!(matches!(fixture.owner(), Owner::Local { .. }));
    assert_eq!(fixture.broker.stats(NOW).topics, 1);
    // The subscription waits for its cursor, and bookies are silent here.
    assert!(matches!(fixture.responses[..], [Command::ProducerSuccess(_)]), "{:?}", fixture.responses);
}

#[test]
fn a_misdirected_client_is_rejected_after_an_ownership_check() {
    let mut fixture = TwoNodeBroker::new(true);
    fixture.assign_to(2);
    fixture.connect();
    fixture.subscribe();
    let [Command::Error(error)] = &fixture.responses[..] else { panic!("{:?}", fixture.responses) };
    assert_eq!((error.request_id, error.error), (7, ServerError::ServiceNotReady as i32));
    assert_eq!(fixture.broker.stats(NOW).topics, 0, "I1");
}

#[test]
fn i4_a_held_command_is_dropped_when_its_consumer_or_its_connection_closes() {
    for whole in [false, true] {
        let mut fixture = TwoNodeBroker::new(true);
        fixture.assign_to(2);
        fixture.connect();
        fixture.assign_unnotified(1);
        fixture.delayed = Some(Vec::new());
        fixture.subscribe();
        if whole {
            fixture.handle(BrokerInput::Client(ClientInput::Closed { conn: CONN }));
        } else {
            fixture.frame(CommandCloseConsumer { consumer_id: 1, request_id: 8, ..CommandCloseConsumer::default() });
        }
        flush_meta(&mut fixture);
        fixture.responses.retain(|response| !matches!(response, Command::Success(close) if close.request_id == 8));
        assert_eq!((fixture.broker.stats(NOW).topics, fixture.responses.len()), (0, 0), "I4");
    }
}

#[test]
fn an_isolated_node_drops_its_topics_and_resumes_if_not_taken_over() {
    let mut fixture = TwoNodeBroker::new(true);
    fixture.assign_to(1);
    fixture.admin(create());
    fixture.connect();
    fixture.frame(CommandProducer {
        topic: topic().to_string(),
        producer_id: 1,
        request_id: 6,
        producer_name: Some("p".to_owned()),
        ..CommandProducer::default()
    });
    fixture.responses.clear();
    fixture.broker.set_isolated(NOW, true);
    fixture.settle();
    assert!(
        matches!(fixture.responses[..], [Command::CloseProducer(_)]),
        "its clients go elsewhere: {:?}",
        fixture.responses
    );
    assert_eq!(fixture.broker.stats(NOW).topics, 0);
    let replies = fixture.admin(AdminCommand::FindOwner { topic: topic() });
    let [AdminReply::Failed(failure)] = &replies[..] else { panic!("{replies:?}") };
    assert!(failure.reason.contains("lost the majority of its region"), "{failure:?}");
    fixture.broker.set_isolated(NOW, false);
    fixture.settle();
    assert!(matches!(fixture.owner(), Owner::Local { epoch: 1, .. }));
}

fn look_up(fixture: &mut TwoNodeBroker) {
    fixture.frame(CommandLookupTopic { topic: topic().to_string(), request_id: 9, ..CommandLookupTopic::default() });
}

#[test]
fn i5_a_lookup_of_a_lost_node_waits_for_the_takeover() {
    let mut fixture = TwoNodeBroker::new(true);
    fixture.assign_to(2);
    fixture.connect();
    fixture.broker.set_peer(NOW, NodeId(2), false);
    look_up(&mut fixture);
    assert!(fixture.responses.is_empty(), "{:?}", fixture.responses);
    fixture.change(vec![Write::Delete { key: keys::alive_key(NodeId(2)) }]);
    let [Command::LookupTopicResponse(found)] = &fixture.responses[..] else { panic!("{:?}", fixture.responses) };
    assert_eq!(found.broker_service_url.as_deref(), Some("pulsar://one:6650"), "I5");
}

#[test]
fn i5_a_lookup_is_answered_when_the_node_is_back_and_in_the_end_in_any_case() {
    for comes_back in [true, false] {
        let mut fixture = TwoNodeBroker::new(true);
        fixture.assign_to(2);
        fixture.connect();
        fixture.broker.set_peer(NOW, NodeId(2), false);
        look_up(&mut fixture);
        assert!(fixture.responses.is_empty(), "{:?}", fixture.responses);
        if comes_back {
            fixture.broker.set_peer(NOW, NodeId(2), true);
        } else {
            let late = Now { mono: NOW.mono + TAKEOVER_MAX, ..NOW };
            assert!(fixture.broker.next_deadline().is_some_and(|at| at <= late.mono), "I5");
            fixture.broker.on_deadline(late);
        }
        fixture.settle();
        let [Command::LookupTopicResponse(found)] = &fixture.responses[..] else { panic!("{:?}", fixture.responses) };
        assert_eq!(found.broker_service_url.as_deref(), Some("pulsar://two:6650"), "I5");
    }
}

fn split(fixture: &mut TwoNodeBroker) -> Vec<AdminReply> {
    let (namespace, bundle) = fixture.broker.core().bundle_of(&topic()).unwrap();
    fixture.admin(AdminCommand::SplitBundle { namespace, bundle, strategy: SplitStrategy::Range, unload: false })
}

/// Delivers delayed metadata responses, including follow-ups, until none are left.
fn flush_meta(fixture: &mut TwoNodeBroker) {
    while let Some(later) = fixture.delayed.replace(Vec::new()).filter(|later| !later.is_empty()) {
        later.into_iter().for_each(|input| fixture.handle(input));
    }
    fixture.delayed = None;
}

#[test]
fn i7_i8_topics_close_before_a_split_and_reopen_under_the_new_bundle() {
    let mut fixture = TwoNodeBroker::new(true);
    fixture.assign_to(1);
    fixture.admin(create());
    assert_eq!(fixture.broker.stats(NOW).topics, 1);
    let whole = fixture.broker.core().bundle_of(&topic()).unwrap();
    let guard = fixture.broker.core().guard_of(&topic());
    assert!(matches!(split(&mut fixture)[..], [AdminReply::Done]), "I8");
    assert_eq!(fixture.broker.stats(NOW).topics, 0, "I7");
    let part = fixture.broker.core().bundle_of(&topic()).unwrap();
    assert!(part != whole && whole.1.contains(part.1.lower), "{part:?} of {whole:?}");
    assert!(matches!(fixture.owner(), Owner::Local { epoch: 2, .. }));
    assert_ne!(fixture.broker.core().guard_of(&topic()), guard);
    let late = MetaRequest::Txn { compare: guard.into_iter().collect(), writes: Vec::new() };
    assert!(
        matches!(fixture.store.apply(&late).0, MetaResponse::Conflict { .. }),
        "an old topic writes nothing any more"
    );
    let stats = AdminCommand::Topic { topic: topic(), op: TopicOp::Stats };
    fixture.admin(stats);
    assert_eq!(fixture.broker.stats(NOW).topics, 1, "it opens again");
}

#[test]
fn a_lookup_during_a_split_is_answered_once_the_parts_are_known() {
    let mut fixture = TwoNodeBroker::new(true);
    fixture.assign_to(1);
    fixture.connect();
    fixture.delayed = Some(Vec::new());
    assert!(split(&mut fixture).is_empty());
    look_up(&mut fixture);
    assert!(fixture.responses.is_empty(), "{:?}", fixture.responses);
    flush_meta(&mut fixture);
    let [Command::LookupTopicResponse(found)] = &fixture.responses[..] else { panic!("{:?}", fixture.responses) };
    assert_eq!(found.broker_service_url.as_deref(), Some("pulsar://one:6650"));
    assert!(matches!(fixture.replies[..], [AdminReply::Done]), "I8");
}

#[test]
fn a_split_survives_a_policy_change_but_not_the_loss_of_the_bundle() {
    for lost in [false, true] {
        let mut fixture = TwoNodeBroker::new(true);
        fixture.assign_to(1);
        fixture.delayed = Some(Vec::new());
        assert!(split(&mut fixture).is_empty());
        if lost {
            fixture.change(vec![Write::Delete { key: keys::alive_key(NodeId(1)) }]);
        } else {
            let key = keys::namespace_key(topic().namespace());
            let value = fixture.store.get(&key).unwrap().value.clone();
            fixture.put(key, value);
        }
        flush_meta(&mut fixture);
        let count = fixture.broker.core().directory.namespace(topic().namespace()).unwrap().bundles.ranges().count();
        let replies = std::mem::take(&mut fixture.replies);
        if lost {
            let [AdminReply::Failed(failure)] = &replies[..] else { panic!("I8: {replies:?}") };
            assert!(failure.reason.contains("moving or being split"), "{failure:?}");
        } else {
            assert!(matches!(replies[..], [AdminReply::Done]), "I8: {replies:?}");
        }
        assert_eq!(count, if lost { 4 } else { 5 });
    }
}

#[test]
fn i6_a_node_with_a_stale_view_does_not_assign_a_split_bundle() {
    let mut fixture = TwoNodeBroker::new(true);
    fixture.connect();
    let key = keys::namespace_key(topic().namespace());
    let whole = fixture.broker.core().bundle_of(&topic()).unwrap();
    let mut record: PolicyRecord = serde_json::from_slice(&fixture.store.get(&key).unwrap().value).unwrap();
    record.policies.bundles = record.policies.bundles.split(whole.1, &[whole.1.middle().unwrap()]).unwrap();
    let value = serde_json::to_vec(&record).unwrap().into();
    let put = MetaRequest::Txn { compare: Vec::new(), writes: vec![Write::Put { key, value }] };
    let (_, events) = fixture.store.apply(&put);
    look_up(&mut fixture);
    assert!(fixture.responses.is_empty(), "I6: it waits for the change: {:?}", fixture.responses);
    assert_eq!(fixture.store.get(&keys::owner_key(&whole.0, whole.1)), None, "I6");
    fixture.handle(BrokerInput::MetaEvents(events));
    let [Command::LookupTopicResponse(found)] = &fixture.responses[..] else { panic!("{:?}", fixture.responses) };
    assert!(found.broker_service_url.is_some());
    assert!(matches!(fixture.owner(), Owner::Local { epoch: 1, .. }));
}
