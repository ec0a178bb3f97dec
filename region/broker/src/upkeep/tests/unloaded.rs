//! Policies hold without a publish, without a client, and for many topics.

use super::{SECOND, backlog, bed, publish, topic};
use crate::admin_command::TopicOp;
use crate::bed::clients::earliest;
use crate::bed::{Bed, TOPIC, options};
use crate::upkeep::refresh::TOLD_MAX;
use crate::upkeep::rounds::OPENING_MAX;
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
fn a_backlog_ages_after_a_restart_whether_somebody_asks_for_its_topic_or_not() {
    for (set, is_asked) in [(eviction as fn(&mut Policies), true), (eviction, false), (ttl, false)] {
        let mut bed = bed(set);
        publish(&mut bed, 10);
        bed.restart();
        if is_asked {
            assert_eq!(backlog(&mut bed, "s"), Some(10));
        }
        bed.pass(7 * SECOND);
        assert_eq!(backlog(&mut bed, "s"), Some(0));
    }
}

#[test]
fn a_topic_is_loaded_for_a_policy_of_its_own_also_after_an_unload_and_not_without_one() {
    let mut bed = bed(|_| ());
    publish(&mut bed, 10);
    bed.restart();
    assert_eq!(bed.broker.upkeep_deadline(), None, "rounds I2");
    bed.put(keys::topic_policies_key(&topic()), &json!({ "policies": { "messageTtlS": 30 } }));
    bed.pass(3 * SECOND);
    assert!(!bed.broker.is_idle());
    bed.ask(TopicOp::Unload);
    bed.pass(61 * SECOND);
    assert_eq!(backlog(&mut bed, "s"), Some(0));
}

#[test]
fn the_backlog_of_a_new_subscription_ages_without_a_publish() {
    let mut bed = bed(ttl);
    publish(&mut bed, 10);
    bed.pass(10 * SECOND);
    bed.subscribe(3, CommandSubscribe { subscription: "new".to_owned(), ..earliest(7, SubType::Shared) });
    assert_eq!(backlog(&mut bed, "new"), Some(10));
    bed.pass(SECOND);
    assert_eq!(backlog(&mut bed, "new"), Some(0));
}

#[test]
fn retention_and_compaction_that_are_set_while_a_topic_opens_hold() {
    for (fields, is_compacted) in [
        (json!({ "retention": { "retentionTimeInMinutes": -1, "retentionSizeInMB": -1 } }), false),
        (json!({ "compactionThresholdBytes": 1 }), true),
    ] {
        let mut bed = bed(|_| ());
        publish(&mut bed, 1);
        if !is_compacted {
            bed.ack(2, &[0], Some(9));
        }
        bed.restart();
        bed.hold_meta = true;
        bed.ask(TopicOp::Stats);
        bed.put(keys::topic_policies_key(&topic()), &json!({ "policies": fields }));
        bed.release_meta();
        bed.pass(SECOND);
        let topic = bed.broker.topics.by_slot.values().next().unwrap();
        assert_eq!((topic.ledger.total_entries(), topic.compaction.cursor().is_some()), (1, is_compacted));
    }
}

#[test]
fn the_next_ledger_has_the_copies_that_the_policies_ask_for() {
    for key in [keys::namespace_key(topic().namespace()), keys::topic_policies_key(&topic())] {
        let mut bed = Bed::new(options(), |_| ());
        bed.broker.core.bookies = [1, 2, 3].map(NodeId).to_vec();
        bed.hold_storage = true;
        bed.connect(1);
        bed.hold_meta = true;
        bed.produce(1, CommandProducer::default());
        let copies = json!({ "bookkeeperEnsemble": 2, "bookkeeperWriteQuorum": 2, "bookkeeperAckQuorum": 2 });
        bed.put(key, &json!({ "policies": { "persistence": copies } }));
        bed.release_meta();
        publish(&mut bed, 1);
        assert_eq!(bed.held_storage.len(), 2, "{:?}", bed.held_storage);
    }
}

fn produce(bed: &mut Bed, conn: u64, number: usize) {
    let (topic, producer_id) = (format!("{TOPIC}-{number:03}"), number as u64 + 1);
    bed.produce(conn, CommandProducer { topic, producer_id, request_id: 7, ..CommandProducer::default() });
}

fn many(count: usize) -> Bed {
    let mut bed = Bed::new(options(), |_| ());
    bed.connect(1);
    (0..count).for_each(|number| produce(&mut bed, 1, number));
    bed
}

#[test]
fn a_change_reaches_many_topics_in_portions_and_one_that_is_asked_at_once() {
    let mut bed = many(2 * TOLD_MAX + 1);
    let told = |bed: &Bed, most| {
        let topics = bed.broker.topics.by_slot.values();
        topics.filter(|topic| topic.settings.policies.limits.producers_per_topic == Some(most)).count()
    };
    bed.set_policies(|policies| policies.max_producers_per_topic = Some(1));
    assert_eq!(told(&bed, 1), TOLD_MAX, "refresh I1");
    bed.connect(2);
    produce(&mut bed, 2, 2 * TOLD_MAX);
    assert_eq!(bed.said(2), ["error 7 ProducerBusy"], "refresh I2");
    bed.set_policies(|policies| policies.max_producers_per_topic = Some(2));
    bed.pass(std::time::Duration::ZERO);
    assert_eq!((told(&bed, 2), bed.broker.upkeep_deadline()), (2 * TOLD_MAX + 1, None));
}

#[test]
fn many_topics_are_loaded_a_few_at_a_time() {
    let mut bed = many(3 * OPENING_MAX);
    bed.restart();
    bed.set_policies(ttl);
    bed.hold_meta = true;
    bed.pass(5 * SECOND);
    assert_eq!(bed.broker.topics.by_name.len(), OPENING_MAX, "rounds I1");
    bed.release_meta();
    bed.pass(SECOND);
    assert_eq!(bed.broker.topics.by_name.len(), 3 * OPENING_MAX);
}
