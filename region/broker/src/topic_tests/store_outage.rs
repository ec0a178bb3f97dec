//! Tests of what goes on while the object store is down.

use super::kafka_produce;
use super::lost_data::{last_ledger, lose, salvage};
use super::offload_policies::{add_clusters, counts, set_namespace, with_store};
use super::txn_fixture::{Txn, consume, enable, received, restart};
use crate::fixture::clients::{earliest, named};
use crate::fixture::{SMALL_LEDGERS, TestBroker};
use api::admin_command::{AdminReply, TopicOp};
use api::io::BrokerInput;
use api::log_command::SalvageOp;
use context::BrokerOptions;
use serde_json::{Value, json};
use std::time::Duration;
use wire::pulsar::command_subscribe::SubType;
use wire::pulsar::{CommandAck, CommandRedeliverUnacknowledgedMessages, MessageIdData, MessageMetadata};

const SECOND: Duration = Duration::from_secs(1);
const NOTHING: [&str; 0] = [];

/// Ledgers of three entries that are released at once, no cache, and a producer on connection 1.
fn fixture() -> TestBroker {
    let options = BrokerOptions { sim_overrides: Some(SMALL_LEDGERS), topic_cache_bytes: 0, ..with_store() };
    let mut broker = TestBroker::new(options, |_| ());
    set_policies(&mut broker, json!({}));
    enable(&mut broker);
    broker.connect(1);
    broker.produce(1, named(1, "p"));
    broker
}

fn set_policies(broker: &mut TestBroker, mut policies: Value) {
    policies["offload_threshold"] = json!(0);
    policies["offload_deletion_lag_ms"] = json!(0);
    set_namespace(broker, policies);
}

fn send(broker: &mut TestBroker, sequence: u64, key: &str, metadata: MessageMetadata, text: &str) {
    broker.send(1, sequence, MessageMetadata { partition_key: Some(key.to_owned()), ..metadata }, text.as_bytes());
}

fn publish(broker: &mut TestBroker, sequence: u64, key: &str, text: &str) {
    send(broker, sequence, key, MessageMetadata::default(), text);
}

fn publish_history(broker: &mut TestBroker) {
    (10..20).for_each(|sequence| publish(broker, sequence, "history", "history"));
}

fn due_in(broker: &TestBroker, delay_s: u64) -> MessageMetadata {
    let deliver_at_time = Some((broker.now.wall_ms + delay_s * 1000).cast_signed());
    MessageMetadata { publish_time: broker.now.wall_ms, deliver_at_time, ..MessageMetadata::default() }
}

#[derive(Clone, Copy, Debug)]
enum Outage {
    Fails,
    Hangs,
}

impl Outage {
    fn begin(self, broker: &mut TestBroker) {
        assert!(counts(broker).1 >= 2, "ledgers were released: {:?}", counts(broker));
        broker.storage.objects.is_down = true;
        broker.is_store_hanging = matches!(self, Self::Hangs);
    }

    fn end(broker: &mut TestBroker) {
        broker.storage.objects.is_down = false;
        broker.is_store_hanging = false;
        for id in std::mem::take(&mut broker.hanging) {
            broker.handle(BrokerInput::Offload {
                id,
                result: Err(offload::StoreError::unavailable("timed out".to_owned())),
            });
        }
        broker.advance(5 * SECOND);
    }
}

#[test]
fn a_topic_loads_and_serves_new_messages_whatever_state_it_derives_from_its_log() {
    type Step = fn(&mut TestBroker);
    let nothing: Step = |_| ();
    let plain: Step = |broker| set_policies(broker, json!({}));
    let deduplicate: Step = |broker| set_policies(broker, json!({ "deduplicationEnabled": true }));
    let replicate: Step = |broker| {
        add_clusters(broker);
        set_policies(broker, json!({ "replication_clusters": ["east", "west"] }));
    };
    let delay: Step = |broker| send(broker, 0, "k", due_in(broker, 3600), "later");
    let look_up: Step = |broker| {
        publish(broker, 0, "k", "value");
        broker.topic_op(TopicOp::Compact);
    };
    let checkpoint_once: Step = |broker| {
        set_policies(broker, json!({ "deduplicationEnabled": true }));
        publish(broker, 0, "k", "value");
        set_policies(broker, json!({}));
    };
    // What happens before the history is published, and while the topic is not loaded.
    let cases = [
        ("plain", nothing, nothing),
        ("deduplication", deduplicate, nothing),
        ("deduplication enabled later", nothing, deduplicate),
        ("deduplication disabled later", deduplicate, plain),
        ("an old checkpoint", checkpoint_once, nothing),
        ("replication", replicate, nothing),
        ("replication enabled later", nothing, replicate),
        ("delayed messages", delay, nothing),
        ("a key index", look_up, nothing),
        ("Kafka producer state", kafka_produce::publish_idempotent_batch, nothing),
    ];
    for (name, before, while_unloaded) in cases {
        let mut broker = fixture();
        before(&mut broker);
        broker.advance(SECOND);
        broker.close(1);
        broker.connect(1);
        broker.produce(1, named(1, "p"));
        publish_history(&mut broker);
        broker.advance(120 * SECOND);
        broker.topic_op(TopicOp::Unload);
        Outage::Hangs.begin(&mut broker);
        while_unloaded(&mut broker);
        restart(&mut broker);
        broker.connect(2);
        broker.subscribe(2, wire::pulsar::CommandSubscribe { initial_position: None, ..earliest(1, SubType::Shared) });
        broker.flow(2, 10);
        publish(&mut broker, 100, "k", "new");
        assert_eq!(received(&mut broker, 2), ["new"], "{name}: {:?}", broker.lines(1));
    }
}

#[test]
fn transactions_that_began_before_the_released_ledgers_are_recovered_and_ended() {
    let mut broker = fixture();
    consume(&mut broker, 2, SubType::Exclusive);
    let aborted = Txn::begin(&mut broker);
    let committed = Txn::begin(&mut broker);
    let idle = Txn::begin(&mut broker);
    publish_history(&mut broker);
    let history = take_ids(&mut broker);
    ack(&mut broker, history);
    aborted.publish(&mut broker, 1, 20, "aborted");
    committed.publish(&mut broker, 1, 21, "committed");
    broker.advance(SECOND);
    Outage::Hangs.begin(&mut broker);
    restart(&mut broker);
    assert_eq!(consume(&mut broker, 2, SubType::Exclusive), NOTHING);
    idle.abort(&mut broker);
    aborted.abort(&mut broker);
    committed.commit(&mut broker);
    assert_eq!(received(&mut broker, 2), ["committed"]);
}

fn take_ids(broker: &mut TestBroker) -> Vec<MessageIdData> {
    let id = |command| match command {
        wire::pulsar::base_command::Command::Message(message) => Some(message.message_id),
        _ => None,
    };
    broker.take_commands(2).into_iter().filter_map(id).collect()
}

fn ack(broker: &mut TestBroker, message_id: Vec<MessageIdData>) {
    broker.send_command(2, CommandAck { consumer_id: 1, message_id, ..CommandAck::default() });
}

/// Why an entry in a released ledger is to be sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Cause {
    Redelivery,
    Due,
    Restart,
    Backlog,
}

#[test]
fn an_entry_in_a_released_ledger_holds_back_only_what_must_follow_it() {
    let cases: [(SubType, Cause, &[&str], &[&str]); 8] = [
        (SubType::Shared, Cause::Redelivery, &["same", "other"], &["old"]),
        (SubType::Shared, Cause::Due, &["due", "same", "other"], &["old"]),
        (SubType::Shared, Cause::Restart, &["same", "other"], &["old"]),
        (SubType::Shared, Cause::Backlog, &[], &["old", "same", "other"]),
        (SubType::KeyShared, Cause::Redelivery, &["other"], &["old", "same"]),
        (SubType::KeyShared, Cause::Due, &["same", "other"], &["old", "due"]),
        (SubType::KeyShared, Cause::Restart, &[], &["old", "same", "other"]),
        (SubType::Failover, Cause::Restart, &[], &["old", "same", "other"]),
    ];
    for ((kind, cause, during, after), outage) in
        cases.iter().flat_map(|case| [(*case, Outage::Fails), (*case, Outage::Hangs)])
    {
        let mut broker = fixture();
        consume(&mut broker, 2, kind);
        let metadata = if cause == Cause::Due { due_in(&broker, 100) } else { MessageMetadata::default() };
        send(&mut broker, 0, "k", metadata, "old");
        let old = take_ids(&mut broker);
        publish_history(&mut broker);
        let history = take_ids(&mut broker);
        if cause != Cause::Backlog {
            ack(&mut broker, history);
        }
        if cause == Cause::Due {
            let metadata = due_in(&broker, 101);
            send(&mut broker, 20, "k", metadata, "due");
        }
        broker.advance(90 * SECOND);
        outage.begin(&mut broker);
        match cause {
            Cause::Redelivery => {
                let request =
                    CommandRedeliverUnacknowledgedMessages { consumer_id: 1, message_ids: old, ..Default::default() };
                broker.send_command(2, request);
            }
            Cause::Due => (),
            Cause::Restart | Cause::Backlog => {
                restart(&mut broker);
                assert_eq!(consume(&mut broker, 2, kind), NOTHING);
            }
        }
        broker.advance(20 * SECOND);
        publish(&mut broker, 21, "k", "same");
        publish(&mut broker, 22, "l", "other");
        assert_eq!(received(&mut broker, 2), during, "{kind:?} {cause:?} {outage:?}");
        Outage::end(&mut broker);
        let rest: Vec<_> = received(&mut broker, 2).into_iter().filter(|text| text != "history").collect();
        assert_eq!(rest, after, "{kind:?} {cause:?} {outage:?}");
    }
}

#[test]
fn a_chunk_does_not_pass_an_earlier_chunk_in_a_released_ledger() {
    let mut broker = fixture();
    consume(&mut broker, 2, SubType::Shared);
    let chunk = |id| MessageMetadata {
        uuid: Some("large".to_owned()),
        chunk_id: Some(id),
        num_chunks_from_msg: Some(2),
        total_chunk_msg_size: Some(12),
        ..MessageMetadata::default()
    };
    broker.send(1, 0, chunk(0), b"first");
    take_ids(&mut broker);
    publish_history(&mut broker);
    let history = take_ids(&mut broker);
    ack(&mut broker, history);
    broker.advance(SECOND);
    Outage::Fails.begin(&mut broker);
    publish(&mut broker, 20, "k", "whole");
    broker.send(1, 21, chunk(1), b"second");
    restart(&mut broker);
    assert_eq!(consume(&mut broker, 2, SubType::Shared), ["whole"]);
    Outage::end(&mut broker);
    assert_eq!(received(&mut broker, 2), ["first", "second"]);
}

#[test]
fn a_replication_backlog_that_cannot_be_read_has_an_age() {
    let mut broker = fixture();
    add_clusters(&mut broker);
    set_policies(&mut broker, json!({ "replication_clusters": ["east", "west"] }));
    broker.advance(SECOND);
    broker.close(1);
    broker.connect(1);
    broker.produce(1, named(1, "p"));
    publish_history(&mut broker);
    broker.advance(120 * SECOND);
    Outage::Fails.begin(&mut broker);
    restart(&mut broker);
    broker.topic_op(TopicOp::Stats);
    broker.advance(10 * SECOND);
    let replies = broker.topic_op(TopicOp::Stats);
    let [AdminReply::Stats(stats)] = &replies[..] else { panic!("{replies:?}") };
    let west = &stats.replication["west"];
    assert_eq!((west.replication_backlog, west.replication_delay_in_seconds), (10, 130));
}

#[test]
fn the_last_message_id_names_a_released_entry_if_all_later_ones_are_lost() {
    let mut broker = fixture();
    consume(&mut broker, 2, SubType::Shared);
    broker.close(2);
    publish_history(&mut broker);
    broker.advance(120 * SECOND);
    let ledger = last_ledger(&mut broker);
    broker.topic_op(TopicOp::Unload);
    lose(&mut broker, ledger, 0..1);
    salvage(&mut broker, SalvageOp::Accept);

    let Some(AdminReply::MessageId(id)) = broker.topic_op(TopicOp::LastMessageId).pop() else { panic!() };
    assert_eq!(id.position.entry.0, 2, "{id:?}");
}
