//! A compaction threshold protects a topic's messages before the first run.

use super::{SECOND, backlog, publish, topic, with_clients};
use crate::BrokerOptions;
use crate::admin_command::{AdminReply, Force, TopicOp};
use crate::bed::{Bed, SMALL_LEDGERS, options};
use base::SubscriptionName;
use serde_json::json;
use tenancy::{BrokerDefaults, Policies, keys};

/// Never reached by these tests.
const THRESHOLD: i64 = 1 << 30;

fn small_ledgers() -> BrokerOptions {
    BrokerOptions { rehearsal: Some(SMALL_LEDGERS), ..options() }
}

fn threshold(policies: &mut Policies) {
    policies.compaction_threshold_bytes = Some(THRESHOLD);
}

/// Entries that the topic stores an hour later.
fn stored_later(bed: &mut Bed) -> u64 {
    bed.ask(TopicOp::Stats);
    bed.pass(3_600 * SECOND);
    let replies = bed.ask(TopicOp::InternalStats);
    let [AdminReply::Internal(stats)] = &replies[..] else { panic!("{replies:?}") };
    stats.number_of_entries
}

fn publish_and_consume(bed: &mut Bed) {
    publish(bed, 10);
    bed.ask(TopicOp::SkipAll { name: SubscriptionName::parse("s").unwrap() });
    assert_eq!(backlog(bed, "s"), Some(0));
}

#[test]
fn a_threshold_at_any_level_keeps_consumed_messages_across_a_restart() {
    let region = BrokerDefaults { compaction_threshold_bytes: 1 << 30, ..BrokerDefaults::standalone() };
    let of_region = with_clients(Bed::with_defaults(small_ledgers(), region, |_| ()));
    let of_namespace = with_clients(Bed::new(small_ledgers(), threshold));
    let mut of_loaded_topic = with_clients(Bed::new(small_ledgers(), |_| ()));
    let policies = json!({ "policies": { "compactionThresholdBytes": THRESHOLD } });
    of_loaded_topic.put(keys::topic_policies_key(&topic()), &policies);
    for mut bed in [of_region, of_namespace, of_loaded_topic] {
        publish_and_consume(&mut bed);
        assert_eq!(stored_later(&mut bed), 10, "Compaction I3");
        bed.restart();
        assert_eq!(stored_later(&mut bed), 10, "Compaction I3");
    }
}

#[test]
fn a_threshold_that_is_set_while_the_topic_is_unloaded_outlasts_expiry() {
    let mut bed = with_clients(Bed::new(small_ledgers(), |_| ()));
    publish(&mut bed, 10);
    bed.restart();
    bed.set_policies(|policies| {
        threshold(policies);
        policies.message_ttl_s = Some(1);
        policies.subscription_expiration_minutes = Some(1);
    });
    assert_eq!((stored_later(&mut bed), backlog(&mut bed, "s")), (10, None));
}

#[test]
fn removing_the_threshold_releases_the_messages() {
    let mut bed = with_clients(Bed::new(small_ledgers(), threshold));
    publish_and_consume(&mut bed);
    assert_eq!(stored_later(&mut bed), 10);
    bed.set_policies(|policies| policies.compaction_threshold_bytes = None);
    assert_eq!(stored_later(&mut bed), 0);
}

#[test]
fn the_first_run_releases_what_it_hides_and_deleting_its_cursor_protects_again() {
    let mut bed = with_clients(Bed::new(small_ledgers(), threshold));
    publish_and_consume(&mut bed);
    bed.ask(TopicOp::Compact);
    assert_eq!(stored_later(&mut bed), 0, "messages without a key are hidden");
    let name = SubscriptionName::parse("__compaction").unwrap();
    bed.ask(TopicOp::DeleteSubscription { name, force: Force::No });
    publish_and_consume(&mut bed);
    assert_eq!(stored_later(&mut bed), 10);
}
