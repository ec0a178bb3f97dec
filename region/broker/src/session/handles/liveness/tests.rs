//! Tests of clients that reconnect while their old connections still hold producers and consumers.

use crate::fixture::{TestBroker, options};
use api::admin_command::{Force, StartAt, TopicOp};
use api::io::ConnId;
use base::SubscriptionName;
use context::ingress::PENDING_BYTES_CONN_MAX;
use context::outbox::WINDOW_BYTES;
use std::time::Duration;
use wire::pulsar::base_command::Command;
use wire::pulsar::command_subscribe::SubType;
use wire::pulsar::{
    CommandCloseConsumer, CommandCloseProducer, CommandProducer, CommandSubscribe, IntRange, KeySharedMeta,
    KeySharedMode, MessageMetadata, ProducerAccessMode, Schema, ServerError, schema,
};

/// The time until just before the old connection is declared dead, and the remainder.
const NEARLY: Duration = Duration::from_millis(4_999);
const REST: Duration = Duration::from_millis(1);

fn setup(connections: u64) -> TestBroker {
    let mut fixture = TestBroker::new(options(), |_| ());
    (1..=connections).for_each(|conn| fixture.connect(conn));
    fixture
}

fn exclusive() -> CommandSubscribe {
    CommandSubscribe { sub_type: SubType::Exclusive as i32, ..CommandSubscribe::default() }
}

fn named(name: &str) -> CommandProducer {
    CommandProducer { producer_name: Some(name.to_owned()), ..CommandProducer::default() }
}

fn with_access(access: ProducerAccessMode) -> CommandProducer {
    CommandProducer { producer_access_mode: Some(access as i32), ..CommandProducer::default() }
}

/// The kinds of the responses; errors by their code.
fn kinds(commands: &[Command]) -> Vec<String> {
    let kind = |command: &Command| match command {
        Command::Success(_) => "success".to_owned(),
        Command::ProducerSuccess(made) if made.producer_ready() => "producer".to_owned(),
        Command::ProducerSuccess(_) => "queued".to_owned(),
        Command::Error(error) => ServerError::try_from(error.error).unwrap().as_str_name().to_owned(),
        Command::CloseProducer(_) => "closed".to_owned(),
        other => format!("{other:?}"),
    };
    commands.iter().map(kind).collect()
}

fn with_schema() -> Option<Schema> {
    Some(Schema { r#type: schema::Type::String as i32, ..Schema::default() })
}

/// A consumer that names its hash ranges.
fn sticky(ranges: &[(i32, i32)]) -> CommandSubscribe {
    let hash_ranges = ranges.iter().map(|&(start, end)| IntRange { start, end }).collect();
    let mode = KeySharedMode::Sticky as i32;
    let key_shared_meta = Some(KeySharedMeta { key_shared_mode: mode, hash_ranges, ..KeySharedMeta::default() });
    CommandSubscribe { sub_type: SubType::KeyShared as i32, key_shared_meta, ..CommandSubscribe::default() }
}

fn responses(fixture: &mut TestBroker, conn: u64) -> Vec<String> {
    kinds(&fixture.take_commands(conn))
}

#[test]
fn an_exclusive_consumer_takes_over_from_its_dead_connection() {
    let mut fixture = setup(2);
    fixture.subscribe(1, exclusive());
    assert_eq!(responses(&mut fixture, 1), ["success"]);
    fixture.dead.insert(1);
    fixture.subscribe(2, exclusive());
    fixture.advance(NEARLY);
    assert_eq!((responses(&mut fixture, 2), fixture.closed.len()), (vec![], 0), "it waits for the answer to the ping");
    fixture.advance(REST);
    assert_eq!(responses(&mut fixture, 2), ["success"], "I1");
    assert!(fixture.closed.contains_key(&1), "the dead connection is closed");
    fixture.close(1);
    fixture.advance(Duration::from_secs(60));
    assert_eq!(responses(&mut fixture, 2), Vec::<String>::new(), "it is answered once");
}

#[test]
fn a_live_consumer_stays_and_the_new_one_is_rejected_at_once() {
    let mut fixture = setup(2);
    fixture.subscribe(1, exclusive());
    fixture.take_commands(1);
    fixture.subscribe(2, exclusive());
    assert_eq!(responses(&mut fixture, 2), ["ConsumerBusy"]);
    fixture.subscribe(2, CommandSubscribe { sub_type: SubType::Shared as i32, ..exclusive() });
    assert_eq!(responses(&mut fixture, 2), ["ConsumerBusy"], "another type waits for the same");
    fixture.advance(Duration::from_secs(60));
    assert_eq!((responses(&mut fixture, 1), fixture.closed.len()), (vec![], 0));
}

#[test]
fn a_producer_gets_its_name_back_only_from_a_dead_connection() {
    let mut fixture = setup(3);
    fixture.produce(1, named("mine"));
    fixture.produce(2, named("mine"));
    assert_eq!(
        (responses(&mut fixture, 1), responses(&mut fixture, 2)),
        (vec!["producer".to_owned()], vec!["ProducerBusy".to_owned()])
    );
    fixture.dead.insert(1);
    fixture.produce(2, named("mine"));
    fixture.produce(3, named("mine"));
    fixture.advance(NEARLY + REST);
    assert_eq!(responses(&mut fixture, 2), ["producer"], "the first waiter gets it");
    assert_eq!(responses(&mut fixture, 3), ["ProducerBusy"], "PendingTakeovers I3");
}

#[test]
fn an_exclusive_producer_gets_the_topic_back_and_a_waiting_one_its_turn() {
    let mut fixture = setup(4);
    fixture.produce(1, with_access(ProducerAccessMode::Exclusive));
    fixture.produce(2, with_access(ProducerAccessMode::WaitForExclusive));
    assert_eq!(
        (responses(&mut fixture, 1), responses(&mut fixture, 2)),
        (vec!["producer".to_owned()], vec!["queued".to_owned()])
    );
    fixture.produce(3, with_access(ProducerAccessMode::Exclusive));
    assert_eq!(responses(&mut fixture, 3), ["ProducerFenced"], "both live");
    fixture.dead.extend([1, 2]);
    fixture.produce(3, with_access(ProducerAccessMode::WaitForExclusive));
    fixture.produce(4, with_access(ProducerAccessMode::Exclusive));
    assert_eq!(responses(&mut fixture, 3), ["queued"]);
    assert_eq!(responses(&mut fixture, 4), ["ProducerFenced"], "a waiting one lives");
    fixture.advance(NEARLY + REST);
    assert_eq!(responses(&mut fixture, 3), ["producer"], "neither the dead owner nor the dead waiter is before it");
    fixture.dead.insert(3);
    fixture.produce(4, with_access(ProducerAccessMode::Exclusive));
    fixture.advance(NEARLY + REST);
    assert_eq!(responses(&mut fixture, 4), ["producer"]);
}

#[test]
fn a_fencing_producer_takes_over_regardless_of_its_name() {
    let mut fixture = setup(2);
    fixture.produce(1, named("mine"));
    fixture.take_commands(1);
    let fencing = with_access(ProducerAccessMode::ExclusiveWithFencing);
    fixture.produce(2, CommandProducer { producer_name: Some("mine".to_owned()), ..fencing });
    assert_eq!(
        (responses(&mut fixture, 1), responses(&mut fixture, 2)),
        (vec!["closed".to_owned()], vec!["producer".to_owned()])
    );
}

#[test]
fn a_waiter_that_closes_does_not_join_or_block_others() {
    let mut fixture = setup(4);
    fixture.produce(1, named("mine"));
    fixture.subscribe(1, exclusive());
    fixture.take_commands(1);
    fixture.dead.insert(1);
    for conn in [2, 3] {
        fixture.produce(conn, named("mine"));
        fixture.subscribe(conn, exclusive());
    }
    fixture.close(2);
    fixture.frame(3, CommandCloseProducer { producer_id: 1, request_id: 99, ..CommandCloseProducer::default() }, None);
    assert_eq!(responses(&mut fixture, 3), ["success"], "the answer to its close");
    fixture.advance(NEARLY + REST);
    assert_eq!(responses(&mut fixture, 3), ["success"], "its consumer was still waiting");
    fixture.produce(4, named("mine"));
    assert_eq!(responses(&mut fixture, 4), ["producer"], "the name is free");
    assert_eq!(fixture.handle_counts(), (1, 1));
}

#[test]
fn a_waiter_joins_as_soon_as_the_old_connection_closes() {
    let mut fixture = setup(2);
    fixture.subscribe(1, exclusive());
    fixture.dead.insert(1);
    fixture.subscribe(2, exclusive());
    fixture.close(1);
    assert_eq!(responses(&mut fixture, 2), ["success"]);
}

#[test]
fn a_waiter_on_a_closing_topic_repeats_the_lookup() {
    let mut fixture = setup(2);
    fixture.produce(1, named("mine"));
    fixture.dead.insert(1);
    fixture.produce(2, named("mine"));
    fixture.topic_op(TopicOp::Unload);
    assert_eq!(responses(&mut fixture, 2), ["ServiceNotReady"]);
}

#[test]
fn i2_silence_proves_nothing_while_the_socket_is_not_read() {
    let mut fixture = setup(2);
    fixture.produce(1, named("mine"));
    fixture.take_commands(1);
    fixture.hold_storage = true;
    for sequence in 0..=PENDING_BYTES_CONN_MAX >> 22 {
        fixture.send(1, sequence, MessageMetadata::default(), &vec![0; 4 << 20]);
    }
    assert!(fixture.paused.contains(&1));
    fixture.produce(2, named("mine"));
    assert_eq!(responses(&mut fixture, 2), Vec::<String>::new());
    fixture.advance(NEARLY + REST);
    assert_eq!((responses(&mut fixture, 2), fixture.closed.len()), (vec!["ProducerBusy".to_owned()], 0));
}

#[test]
fn a_consumer_behind_a_full_window_counts_as_alive() {
    let mut fixture = setup(3);
    fixture.subscribe(1, exclusive());
    fixture.flow(1, 1_000);
    fixture.produce(3, CommandProducer::default());
    fixture.take_commands(1);
    fixture.stuck.insert(1);
    for sequence in 0..=WINDOW_BYTES >> 20 {
        fixture.send(3, sequence, MessageMetadata::default(), &vec![0; 1 << 20]);
    }
    fixture.subscribe(2, exclusive());
    assert_eq!(responses(&mut fixture, 2), Vec::<String>::new());
    fixture.advance(NEARLY + REST);
    assert_eq!((responses(&mut fixture, 2), fixture.closed.len()), (vec!["ConsumerBusy".to_owned()], 0), "I2");
}

#[test]
fn sticky_consumers_get_their_ranges_back_from_dead_connections_alone() {
    let mut fixture = setup(6);
    fixture.subscribe(1, sticky(&[(0, 99)]));
    fixture.subscribe(2, sticky(&[(100, 199), (300, 399)]));
    fixture.subscribe(3, sticky(&[(200, 299)]));
    fixture.subscribe(4, sticky(&[(50, 60)]));
    assert_eq!(responses(&mut fixture, 4), ["ConsumerAssignError"], "the owner lives");
    fixture.dead.extend([1, 2, 3]);
    fixture.subscribe(4, sticky(&[(50, 150)]));
    fixture.subscribe(5, sticky(&[(1_000, 1_100), (1_050, 1_060)]));
    assert_eq!(responses(&mut fixture, 5), ["ConsumerAssignError"], "its own ranges overlap");
    assert_eq!(responses(&mut fixture, 4), Vec::<String>::new());
    fixture.advance(NEARLY + REST);
    assert_eq!(responses(&mut fixture, 4), ["success"]);
    assert_eq!(Vec::from_iter(fixture.closed.keys()), [&1, &2], "owners of other ranges were not pinged");
}

#[test]
fn a_waiter_joins_at_once_when_the_broker_closes_the_old_consumer() {
    let name = SubscriptionName::parse("s").unwrap();
    let reset = TopicOp::Reset { name: name.clone(), to: StartAt::Earliest };
    for op in [reset, TopicOp::DeleteSubscription { name, force: Force::Yes }] {
        let mut fixture = setup(2);
        fixture.subscribe(1, exclusive());
        fixture.dead.insert(1);
        fixture.subscribe(2, exclusive());
        assert_eq!(responses(&mut fixture, 2), Vec::<String>::new());
        fixture.topic_op(op);
        assert_eq!(responses(&mut fixture, 2), ["success"]);
        fixture.advance(Duration::from_secs(60));
        assert_eq!((responses(&mut fixture, 2).len(), fixture.handle_counts()), (0, (0, 1)));
    }
}

#[test]
fn a_waiting_producer_is_rejected_when_a_fencing_producer_takes_the_topic() {
    let mut fixture = setup(3);
    fixture.produce(1, named("mine"));
    fixture.dead.insert(1);
    fixture.produce(2, named("mine"));
    fixture.produce(3, with_access(ProducerAccessMode::ExclusiveWithFencing));
    assert_eq!(responses(&mut fixture, 2), ["ProducerBusy"]);
}

#[test]
fn a_client_that_closes_during_schema_registration_does_not_join() {
    let mut fixture = setup(3);
    fixture.produce(1, named("other"));
    fixture.hold_meta = true;
    fixture.produce(2, CommandProducer { schema: with_schema(), ..named("mine") });
    let failover = CommandSubscribe { sub_type: SubType::Failover as i32, schema: with_schema(), ..exclusive() };
    fixture.subscribe(2, failover.clone());
    fixture.frame(2, CommandCloseProducer { producer_id: 1, request_id: 98, ..CommandCloseProducer::default() }, None);
    fixture.frame(2, CommandCloseConsumer { consumer_id: 1, request_id: 99, ..CommandCloseConsumer::default() }, None);
    fixture.release_meta();
    assert_eq!((responses(&mut fixture, 2), fixture.handle_counts()), (vec!["success".to_owned(); 2], (1, 0)));
    fixture.produce(2, CommandProducer { schema: with_schema(), ..named("mine") });
    fixture.subscribe(2, failover);
    assert!(responses(&mut fixture, 2).starts_with(&["producer".to_owned(), "success".to_owned()]), "the ids are free");
}

#[test]
fn a_dead_connection_does_not_join_after_its_schema_is_registered() {
    let mut fixture = setup(2);
    fixture.subscribe(1, exclusive());
    fixture.hold_meta = true;
    fixture.produce(1, CommandProducer { schema: with_schema(), ..named("mine") });
    fixture.dead.insert(1);
    fixture.subscribe(2, exclusive());
    fixture.advance(NEARLY + REST);
    assert!(fixture.closed.contains_key(&1));
    fixture.release_meta();
    assert_eq!((responses(&mut fixture, 2), fixture.handle_counts()), (vec!["success".to_owned()], (0, 1)));
}

#[test]
fn i3_handles_of_a_connection_without_a_session_are_released() {
    let mut fixture = setup(2);
    fixture.produce(1, named("mine"));
    fixture.subscribe(1, exclusive());
    fixture.broker.sessions.remove(&ConnId(1));
    fixture.produce(2, named("mine"));
    fixture.subscribe(2, exclusive());
    assert_eq!(
        (responses(&mut fixture, 2), fixture.handle_counts()),
        (vec!["producer".to_owned(), "success".to_owned()], (1, 1))
    );
}
