//! Tests that policies apply without a publish, without a client, and to many topics.

use super::{SECOND, backlog, fixture, publish, topic};
use crate::fixture::clients::earliest;
use crate::fixture::{TOPIC, TestBroker, options};
use crate::maintenance::loader::OPENING_MAX;
use crate::topics::refresh::REFRESHED_MAX;
use api::admin_command::TopicOp;
use base::NodeId;
use serde_json::json;
use tenancy::{BacklogPolicy, BacklogQuota, BacklogQuotaType, Policies, keys};
use wire::pulsar::command_subscribe::SubType;
use wire::pulsar::{CommandProducer, CommandSubscribe};

fn ttl(policies: &mut Policies) {
    policies.message_ttl_s = Some(5);
}

fn eviction(policies: &mut Policies) {
    let quota = BacklogQuota { limit_bytes: None, limit_s: Some(5), policy: BacklogPolicy::ConsumerBacklogEviction };
    policies.backlog_quotas.insert(BacklogQuotaType::MessageAge, quota);
}

#[test]
fn a_backlog_ages_after_a_restart_with_or_without_requests() {
    for (set, is_asked) in [(eviction as fn(&mut Policies), true), (eviction, false), (ttl, false)] {
        let mut broker = fixture(set);
        publish(&mut broker, 10);
        broker.restart();
        if is_asked {
            assert_eq!(backlog(&mut broker, "s"), Some(10));
        }
        broker.advance(7 * SECOND);
        assert_eq!(backlog(&mut broker, "s"), Some(0));
    }
}

#[test]
fn a_topic_is_loaded_for_a_policy_of_its_own_also_after_an_unload_and_not_without_one() {
    let mut broker = fixture(|_| ());
    publish(&mut broker, 10);
    broker.restart();
    assert_eq!(broker.broker.maintenance_deadline(), None, "loader I2");
    broker.put(keys::topic_policies_key(&topic()), &json!({ "policies": { "messageTtlS": 30 } }));
    broker.advance(3 * SECOND);
    assert!(!broker.broker.is_idle());
    broker.topic_op(TopicOp::Unload);
    broker.advance(61 * SECOND);
    assert_eq!(backlog(&mut broker, "s"), Some(0));
}

#[test]
fn the_backlog_of_a_new_subscription_ages_without_a_publish() {
    let mut broker = fixture(ttl);
    publish(&mut broker, 10);
    broker.advance(10 * SECOND);
    broker.subscribe(3, CommandSubscribe { subscription: "new".to_owned(), ..earliest(7, SubType::Shared) });
    assert_eq!(backlog(&mut broker, "new"), Some(10));
    broker.advance(SECOND);
    assert_eq!(backlog(&mut broker, "new"), Some(0));
}

#[test]
fn retention_and_compaction_set_while_a_topic_opens_apply() {
    for (fields, is_compacted) in [
        (json!({ "retention": { "retentionTimeInMinutes": -1, "retentionSizeInMB": -1 } }), false),
        (json!({ "compactionThresholdBytes": 1 }), true),
    ] {
        let mut broker = fixture(|_| ());
        publish(&mut broker, 1);
        if !is_compacted {
            broker.ack(2, &[0], Some(9));
        }
        broker.restart();
        broker.hold_meta = true;
        broker.topic_op(TopicOp::Stats);
        broker.put(keys::topic_policies_key(&topic()), &json!({ "policies": fields }));
        broker.release_meta();
        broker.advance(SECOND);
        let topic = broker.broker.topics.by_slot.values().next().unwrap();
        assert_eq!((topic.path.log.chain().entries(), topic.path.log.is_compacted()), (1, is_compacted));
    }
}

#[test]
fn the_next_ledger_has_the_replicas_that_the_policies_require() {
    for key in [keys::namespace_key(topic().namespace()), keys::topic_policies_key(&topic())] {
        let mut broker = TestBroker::new(options(), |_| ());
        broker.broker.core.bookies = [1, 2, 3].map(NodeId).to_vec();
        broker.hold_storage = true;
        broker.connect(1);
        broker.hold_meta = true;
        broker.produce(1, CommandProducer::default());
        let persistence = json!({ "bookkeeperEnsemble": 2, "bookkeeperWriteQuorum": 2, "bookkeeperAckQuorum": 2 });
        broker.put(key, &json!({ "policies": { "persistence": persistence } }));
        broker.release_meta();
        publish(&mut broker, 1);
        assert_eq!(broker.held_storage.len(), 2, "{:?}", broker.held_storage);
    }
}

fn produce(broker: &mut TestBroker, conn: u64, number: usize) {
    let topic = format!("{TOPIC}-{number:03}");
    let producer_id = number as u64 + 1;
    broker.produce(conn, CommandProducer { topic, producer_id, request_id: 7, ..CommandProducer::default() });
}

fn many(count: usize) -> TestBroker {
    let mut broker = TestBroker::new(options(), |_| ());
    broker.connect(1);
    (0..count).for_each(|number| produce(&mut broker, 1, number));
    broker
}

#[test]
fn a_change_reaches_many_topics_in_steps_and_a_requested_one_at_once() {
    let mut broker = many(2 * REFRESHED_MAX + 1);
    let refreshed = |broker: &TestBroker, most| {
        let topics = broker.broker.topics.by_slot.values();
        topics.filter(|topic| topic.path.log.settings().policies.limits.producers_per_topic == Some(most)).count()
    };
    broker.set_policies(|policies| policies.max_producers_per_topic = Some(1));
    assert_eq!(refreshed(&broker, 1), REFRESHED_MAX, "refresh I1");
    broker.connect(2);
    produce(&mut broker, 2, 2 * REFRESHED_MAX);
    assert_eq!(broker.lines(2), ["error 7 ProducerBusy"], "refresh I2");
    broker.set_policies(|policies| policies.max_producers_per_topic = Some(2));
    broker.advance(std::time::Duration::ZERO);
    assert_eq!((refreshed(&broker, 2), broker.broker.maintenance_deadline()), (2 * REFRESHED_MAX + 1, None));
}

#[test]
fn many_topics_are_loaded_a_few_at_a_time() {
    let mut broker = many(3 * OPENING_MAX);
    broker.restart();
    broker.advance(60 * SECOND); // The sweep finds no summaries.
    broker.set_policies(ttl);
    broker.hold_meta = true;
    broker.advance(5 * SECOND);
    assert_eq!(broker.broker.topics.by_name.len(), OPENING_MAX, "loader I1");
    broker.release_meta();
    broker.advance(SECOND);
    assert_eq!(broker.broker.topics.by_name.len(), 3 * OPENING_MAX);
}
