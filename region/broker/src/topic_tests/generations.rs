//! Tests of a replicated subscription that is deleted and recreated, in two regions.

use super::mirror::with_primary;
use super::primary::{change_primary, set_primary};
use super::replicated::{EAST, Regions, WEST, region};
use crate::fixture::clients::earliest;
use api::admin_command::{AdminReply, Force, StartAt, TopicOp};
use api::properties::mark_replicated;
use base::{SubscriptionName, TopicName};
use std::collections::BTreeMap;
use tenancy::{PrimaryTransition, keys};
use wire::pulsar::CommandSubscribe;
use wire::pulsar::command_subscribe::SubType;

fn name() -> SubscriptionName {
    SubscriptionName::parse("s").unwrap()
}

impl Regions {
    #[track_caller]
    fn must(&mut self, at: usize, op: TopicOp) {
        let replies = self.brokers[at].topic_op(op);
        assert!(matches!(replies[..], [AdminReply::Done]), "{replies:?}");
    }

    pub(super) fn create(&mut self, at: usize, start: StartAt) {
        let mut properties = BTreeMap::new();
        mark_replicated(&mut properties);
        self.must(at, TopicOp::CreateSubscription { name: name(), start, properties });
    }

    pub(super) fn delete(&mut self, at: usize) {
        self.must(at, TopicOp::DeleteSubscription { name: name(), force: Force::Yes });
    }

    pub(super) fn has_subscription(&mut self, at: usize) -> bool {
        matches!(&self.brokers[at].topic_op(TopicOp::Subscriptions)[..], [AdminReply::Names(names)] if !names.is_empty())
    }

    /// Long enough for unanswered frames to be repeated.
    fn converge(&mut self) {
        self.connect();
        (0..6).for_each(|_| self.settle());
    }

    /// Three messages, all acknowledged in both regions.
    fn with_everything_acked() -> Self {
        let mut regions = Self::new();
        regions.consume(EAST, 2, SubType::Shared, true);
        regions.publish(EAST, &["a0", "a1", "a2"]);
        regions.brokers[EAST].ack(2, &[0, 1, 2], None);
        regions.brokers[EAST].close(2);
        regions.settle();
        assert_eq!(regions.backlog(WEST), 0);
        regions
    }
}

#[test]
fn a_new_subscription_does_not_inherit_the_deletion() {
    for restarted in [false, true] {
        let mut regions = Regions::new();
        for _ in 0..3 {
            regions.create(EAST, StartAt::Latest);
            regions.converge();
            assert!(regions.has_subscription(WEST), "restarted: {restarted}");
            [EAST, WEST].into_iter().for_each(|at| regions.delete(at));
            if restarted {
                regions.cut();
                regions.brokers.iter_mut().for_each(|broker| broker.restart());
            }
        }
    }
}

#[test]
fn i2_a_new_subscription_does_not_inherit_acknowledgements() {
    for at in [EAST, WEST] {
        let mut regions = Regions::with_everything_acked();
        regions.delete(at);
        regions.create(at, StartAt::Earliest);
        regions.converge();
        assert_eq!((regions.backlog(EAST), regions.backlog(WEST)), (3, 3));
        assert_eq!(regions.consume(at, 3, SubType::Shared, true), ["a0", "a1", "a2"]);
        regions.brokers[at].ack(3, &[1], None);
        regions.settle();
        assert_eq!((regions.backlog(EAST), regions.backlog(WEST)), (2, 2));
    }
}

#[test]
fn i1_seeks_of_the_old_subscription_neither_restore_it_nor_move_the_new_one() {
    let mut regions = Regions::with_everything_acked();
    regions.delete(EAST);
    (0..3).for_each(|_| regions.must(WEST, TopicOp::Reset { name: name(), to: StartAt::Latest }));
    regions.converge();
    assert!(!regions.has_subscription(EAST));
    regions.create(EAST, StartAt::Earliest);
    regions.converge();
    assert_eq!((regions.backlog(EAST), regions.backlog(WEST)), (3, 3));
}

#[test]
fn a_local_subscription_of_the_same_name_stays_local() {
    let mut regions = Regions::with_everything_acked();
    regions.delete(WEST);
    assert_eq!(regions.consume(WEST, 2, SubType::Shared, false).len(), 3);
    regions.converge();
    assert_eq!((regions.stats(WEST).is_replicated, regions.backlog(WEST), regions.backlog(EAST)), (false, 3, 0));
}

#[test]
fn a_region_that_never_saw_the_old_subscription_replicates_its_own() {
    let mut regions = Regions::new();
    regions.publish(EAST, &["a0", "a1"]);
    regions.cut();
    regions.create(EAST, StartAt::Latest);
    regions.delete(EAST);
    regions.consume(WEST, 2, SubType::Shared, true);
    regions.brokers[WEST].ack(2, &[0], None);
    regions.converge();
    assert_eq!((regions.backlog(EAST), regions.backlog(WEST)), (1, 1));
    regions.delete(EAST);
    regions.converge();
    assert!(!regions.has_subscription(EAST), "this time it is the same subscription that was deleted");
}

#[test]
fn subscriptions_that_two_regions_create_again_at_once_are_one() {
    let mut regions = Regions::with_everything_acked();
    regions.cut();
    for (at, entry) in [(EAST, 0), (WEST, 2)] {
        regions.delete(at);
        regions.consume(at, 3, SubType::Shared, true);
        regions.brokers[at].ack(3, &[entry], None);
    }
    regions.converge();
    assert_eq!((regions.backlog(EAST), regions.backlog(WEST)), (1, 1));
}

#[test]
fn i3_a_new_subscription_at_the_end_drops_the_backlog_only_where_it_is_not_consumed() {
    for (is_consumed, backlog) in [(false, 0), (true, 2)] {
        let mut regions = Regions::new();
        regions.consume(EAST, 2, SubType::Shared, true);
        regions.publish(EAST, &["a0", "a1", "a2"]);
        regions.brokers[EAST].ack(2, &[0], None);
        if !is_consumed {
            regions.brokers[EAST].close(2);
        }
        regions.delete(WEST);
        regions.create(WEST, StartAt::Latest);
        regions.converge();
        assert_eq!((regions.backlog(EAST), regions.backlog(WEST)), (backlog, 0));
    }
}

#[test]
fn i4_a_queue_that_another_region_recreated_keeps_the_acknowledgements_of_the_primary() {
    let queue = || SubscriptionName::parse("amqp").unwrap();
    for (uses_amqp, backlog) in [(false, 3), (true, 1)] {
        let mut regions = Regions::new();
        set_primary(&mut regions, EAST, EAST);
        let state = TopicName::parse("persistent://acme/orders/__transaction_amqp").unwrap();
        if uses_amqp {
            regions.brokers[EAST].put(keys::topic_key(&state), &serde_json::json!({}));
        }
        regions.brokers[EAST].connect(2);
        let subscribe = CommandSubscribe {
            subscription: queue().to_string(),
            replicate_subscription_state: Some(true),
            ..earliest(1, SubType::Shared)
        };
        regions.brokers[EAST].subscribe(2, subscribe);
        regions.settle();
        regions.publish(EAST, &["a0"]);

        regions.cut();
        let mut properties = BTreeMap::new();
        mark_replicated(&mut properties);
        regions.must(WEST, TopicOp::DeleteSubscription { name: queue(), force: Force::Yes });
        regions.must(WEST, TopicOp::CreateSubscription { name: queue(), start: StartAt::Latest, properties });
        regions.brokers[WEST].sent.clear();
        regions.brokers[EAST].flow(2, 10);
        regions.publish(EAST, &["a1", "a2", "a3"]);
        regions.brokers[EAST].ack(2, &[0, 1, 3], None);
        regions.converge();
        for broker in &mut regions.brokers {
            let replies = broker.topic_op(TopicOp::Stats);
            let [AdminReply::Stats(stats)] = &replies[..] else { panic!("{replies:?}") };
            assert_eq!(stats.subscriptions["amqp"].backlog.msg_backlog, backlog, "uses AMQP: {uses_amqp}");
        }
    }
}

#[test]
fn an_idle_replicated_subscription_is_not_visited_for_new_messages() {
    let mut regions = Regions::with_everything_acked();
    regions.publish(EAST, &["a3"]);
    for broker in &regions.brokers {
        assert!(broker.broker.topics.by_slot.values().all(|topic| topic.path.subs.active.is_empty()));
    }
    assert_eq!((regions.backlog(EAST), regions.backlog(WEST)), (1, 1));
}

#[test]
fn subscriptions_that_wait_for_a_response_are_not_visited_for_every_input() {
    let mut regions = Regions::with_everything_acked();
    regions.publish(EAST, &["a3"]);
    regions.must(EAST, TopicOp::Reset { name: name(), to: StartAt::Latest });
    regions.brokers[EAST].sent.clear();
    assert!(regions.brokers[EAST].broker.topics.by_slot.values().all(|topic| topic.path.subs.active.is_empty()));
    (0..6).for_each(|_| regions.settle());
    assert_eq!(regions.backlog(WEST), 0, "the lost frame is sent again");
}

#[test]
fn a_deletion_on_an_empty_topic_survives_a_restart() {
    let mut regions = Regions::new();
    regions.create(EAST, StartAt::Latest);
    regions.settle();
    regions.delete(WEST);
    regions.cut();
    regions.brokers[WEST].restart();
    regions.converge();
    assert!(!regions.has_subscription(WEST));
}

#[test]
fn a_deletion_after_a_failover_also_deletes_what_the_lost_region_has_recreated() {
    let mut regions = with_primary(true);
    regions.create(EAST, StartAt::Earliest);
    regions.converge();
    regions.cut();
    regions.drops = |_| true;
    regions.delete(EAST);
    regions.create(EAST, StartAt::Earliest);
    change_primary(&mut regions, WEST, PrimaryTransition::Failover { home: region(WEST) });
    regions.delete(WEST);
    regions.drops = |_| false;
    regions.converge();
    regions.converge();
    assert_eq!([EAST, WEST].map(|at| regions.has_subscription(at)), [false; 2], "lifecycle I6");
}
