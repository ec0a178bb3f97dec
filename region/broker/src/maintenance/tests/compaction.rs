//! Tests that a compaction threshold protects a topic's messages before the first run.

use super::{SECOND, backlog, publish, topic, with_clients};
use crate::fixture::{SMALL_LEDGERS, TestBroker, options};
use api::admin_command::{AdminReply, Force, TopicOp};
use base::SubscriptionName;
use context::BrokerOptions;
use serde_json::json;
use tenancy::{BrokerDefaults, Policies, keys};

/// Never reached by these tests.
const THRESHOLD: i64 = 1 << 30;

fn small_ledgers() -> BrokerOptions {
    BrokerOptions { sim_overrides: Some(SMALL_LEDGERS), ..options() }
}

fn threshold(policies: &mut Policies) {
    policies.compaction_threshold_bytes = Some(THRESHOLD);
}

/// Entries that the topic stores an hour later.
fn stored_later(broker: &mut TestBroker) -> u64 {
    broker.topic_op(TopicOp::Stats);
    broker.advance(3_600 * SECOND);
    let replies = broker.topic_op(TopicOp::InternalStats);
    let [AdminReply::Internal(stats)] = &replies[..] else { panic!("{replies:?}") };
    stats.number_of_entries
}

fn publish_and_consume(broker: &mut TestBroker) {
    publish(broker, 10);
    broker.topic_op(TopicOp::SkipAll { name: SubscriptionName::parse("s").unwrap() });
    assert_eq!(backlog(broker, "s"), Some(0));
}

#[test]
fn a_threshold_at_any_level_keeps_consumed_messages_across_a_restart() {
    let region = BrokerDefaults { compaction_threshold_bytes: 1 << 30, ..BrokerDefaults::standalone() };
    let of_region = with_clients(TestBroker::with_defaults(small_ledgers(), region, |_| ()));
    let of_namespace = with_clients(TestBroker::new(small_ledgers(), threshold));
    let mut of_loaded_topic = with_clients(TestBroker::new(small_ledgers(), |_| ()));
    let policies = json!({ "policies": { "compactionThresholdBytes": THRESHOLD } });
    of_loaded_topic.put(keys::topic_policies_key(&topic()), &policies);
    for mut broker in [of_region, of_namespace, of_loaded_topic] {
        publish_and_consume(&mut broker);
        assert_eq!(stored_later(&mut broker), 10, "Compaction I3");
        broker.restart();
        assert_eq!(stored_later(&mut broker), 10, "Compaction I3");
    }
}

#[test]
fn a_threshold_that_is_set_while_the_topic_is_unloaded_outlasts_expiry() {
    let mut broker = with_clients(TestBroker::new(small_ledgers(), |_| ()));
    publish(&mut broker, 10);
    broker.restart();
    broker.set_policies(|policies| {
        threshold(policies);
        policies.message_ttl_s = Some(1);
        policies.subscription_expiration_minutes = Some(1);
    });
    assert_eq!((stored_later(&mut broker), backlog(&mut broker, "s")), (10, None));
}

#[test]
fn removing_the_threshold_releases_the_messages() {
    let mut broker = with_clients(TestBroker::new(small_ledgers(), threshold));
    publish_and_consume(&mut broker);
    assert_eq!(stored_later(&mut broker), 10);
    broker.set_policies(|policies| policies.compaction_threshold_bytes = None);
    assert_eq!(stored_later(&mut broker), 0);
}

#[test]
fn the_first_run_releases_what_it_hides_and_deleting_its_cursor_protects_again() {
    let mut broker = with_clients(TestBroker::new(small_ledgers(), threshold));
    publish_and_consume(&mut broker);
    broker.topic_op(TopicOp::Compact);
    assert_eq!(stored_later(&mut broker), 0, "messages without a key are hidden");
    let name = SubscriptionName::parse("__compaction").unwrap();
    broker.topic_op(TopicOp::DeleteSubscription { name, force: Force::No });
    publish_and_consume(&mut broker);
    assert_eq!(stored_later(&mut broker), 10);
}
