//! Tests of what starts an offload: policies, requests and a nearly full disk.

use crate::fixture::clients::named;
use crate::fixture::{TOPIC, TestBroker, options};
use api::admin_command::{AdminReply, FailureKind, StartAt, TopicOp};
use api::log_command::{LogOp, RunState};
use base::{RegionId, RegionName, TopicName};
use context::{BrokerOptions, OffloadOptions};
use managed::ManagedRecord;
use serde_json::{Value, json};
use std::time::Duration;
use tenancy::{ClusterData, keys};
use wire::pulsar::MessageMetadata;

const MINUTE: Duration = Duration::from_secs(60);

fn topic() -> TopicName {
    TopicName::parse(TOPIC).unwrap()
}

pub(super) fn with_store() -> BrokerOptions {
    let offload = OffloadOptions {
        driver: "aws-s3".to_owned(),
        bucket: "cold".to_owned(),
        prefix: String::new(),
        allowed: vec!["own-{tenant}".to_owned()],
        threshold_bytes: None,
        threshold_age: None,
        deletion_lag: 60 * MINUTE,
        early_percent: 80,
        flush_interval: Duration::from_millis(250),
        journal_age: Duration::from_secs(300),
        unclean_recovery: false,
    };
    BrokerOptions { offload: Some(offload), ..options() }
}

/// Three closed ledgers of a topic that is not loaded.
fn fixture() -> TestBroker {
    let mut broker = TestBroker::new(with_store(), |_| ());
    set_namespace(&mut broker, json!({}));
    broker.connect(1);
    for sequence in 0..3 {
        broker.produce(1, named(1, "p"));
        broker.publish(1, sequence, "payload");
        broker.topic_op(TopicOp::Unload);
    }
    broker.advance(MINUTE);
    assert_eq!((counts(&broker), broker.broker.is_idle()), ((0, 0), true));
    broker
}

pub(super) fn set_namespace(broker: &mut TestBroker, mut policies: Value) {
    policies["retention_policies"] = json!({ "retentionTimeInMinutes": -1, "retentionSizeInMB": -1 });
    broker.put(keys::namespace_key(topic().namespace()), &json!({ "policies": policies }));
}

pub(super) fn add_clusters(broker: &mut TestBroker) {
    for (name, number) in [("east", 1), ("west", 2)] {
        let data = ClusterData { number: Some(RegionId(number)), ..ClusterData::default() };
        broker.put(keys::cluster_key(&RegionName::parse(name).unwrap()), &data);
    }
}

/// The offloaded and the released ledgers; does not load the topic.
pub(super) fn counts(broker: &TestBroker) -> (usize, usize) {
    let record = ManagedRecord::read(&broker.meta.get(&keys::managed_ledger_key(&topic())).unwrap().value).unwrap();
    let up_to = |mark| record.ledgers.iter().filter(|ledger| ledger.id <= mark).count();
    (up_to(record.offloaded().stored), up_to(record.offloaded().released))
}

fn state(broker: &mut TestBroker) -> RunState {
    match broker.topic_op(TopicOp::Log(LogOp::OffloadStatus)).pop() {
        Some(AdminReply::Offload(status)) => status.state,
        other => panic!("{other:?}"),
    }
}

#[test]
fn thresholds_and_the_lag_apply_without_a_client() {
    for (mut policies, after_a_minute) in
        [(json!({ "offload_threshold": 0 }), 3), (json!({ "offload_threshold_in_seconds": 180 }), 0)]
    {
        let mut broker = fixture();
        policies["offload_deletion_lag_ms"] = json!(300_000);
        set_namespace(&mut broker, policies);
        broker.advance(MINUTE);
        assert_eq!(counts(&broker), (after_a_minute, 0));
        broker.advance(3 * MINUTE);
        assert_eq!(counts(&broker), (3, 0));
        broker.advance(4 * MINUTE);
        assert_eq!(counts(&broker), (3, 2));
    }
}

#[test]
fn a_search_by_time_in_released_ledgers_is_exact_and_reports_a_store_that_is_down() {
    let mut broker = fixture();
    let mut published = Vec::new();
    for sequence in 3..63 {
        if sequence % 12 == 3 {
            broker.topic_op(TopicOp::Unload);
            broker.produce(1, named(1, "p"));
        }
        let publish_time = broker.now.wall_ms + if sequence % 7 == 0 { 900 } else { 0 };
        broker.send(1, sequence, MessageMetadata { publish_time, ..MessageMetadata::default() }, b"x");
        published.push(publish_time);
        broker.advance(Duration::from_millis(40));
    }
    let search = |broker: &mut TestBroker, publish_time_ms| {
        broker.topic_op(TopicOp::Unload);
        broker.topic_op(TopicOp::FirstAt { publish_time_ms }).pop()
    };
    let search_all = |broker: &mut TestBroker| {
        let times = published.iter().flat_map(|time| [*time, time + 1]).chain([0]);
        times.map(|time| format!("{time}: {:?}", search(broker, time))).collect::<Vec<_>>()
    };
    let on_bookies = search_all(&mut broker);
    set_namespace(&mut broker, json!({ "offload_threshold": 0, "offload_deletion_lag_ms": 0 }));
    broker.advance(MINUTE);
    assert_eq!(counts(&broker), (8, 7));
    assert_eq!(search_all(&mut broker), on_bookies);
    broker.storage.objects.is_down = true;
    assert!(format!("{:?}", search(&mut broker, published[5])).contains("the object store is down"));
    // Just after the latest time in the released ledgers.
    let last = search(&mut broker, published[46] + 1);
    assert!(matches!(last, Some(AdminReply::MessageId(_))), "ledgers without a match need no request: {last:?}");
}

#[test]
fn a_replicated_topic_releases_ledgers_although_it_has_never_reached_the_other_region() {
    let mut broker = fixture();
    add_clusters(&mut broker);
    let policies =
        json!({ "replication_clusters": ["east", "west"], "offload_threshold": 0, "offload_deletion_lag_ms": 0 });
    set_namespace(&mut broker, policies);
    broker.produce(1, named(1, "p"));
    broker.publish(1, 3, "payload");
    broker.advance(2 * MINUTE);
    assert_eq!(counts(&broker), (3, 3));
}

#[test]
fn the_last_ledger_of_a_terminated_topic_is_offloaded() {
    let mut broker = fixture();
    set_namespace(&mut broker, json!({ "offload_threshold": 0, "offload_deletion_lag_ms": 0 }));
    broker.produce(1, named(1, "p"));
    broker.publish(1, 3, "payload");
    broker.advance(MINUTE);
    assert_eq!(counts(&broker), (3, 3));
    broker.topic_op(TopicOp::Terminate);
    broker.advance(Duration::from_secs(1));
    assert_eq!(counts(&broker), (4, 3));
}

#[test]
fn a_negative_lag_keeps_the_replicas() {
    let mut broker = fixture();
    set_namespace(&mut broker, json!({ "offload_threshold": 0, "offload_deletion_lag_ms": -1 }));
    broker.advance(120 * MINUTE);
    assert_eq!(counts(&broker), (3, 0));
}

#[test]
fn a_policy_that_names_a_forbidden_bucket_offloads_nothing_and_says_why() {
    let mut broker = fixture();
    let policies = json!({ "managedLedgerOffloadBucket": "own-other", "managedLedgerOffloadThresholdInBytes": 0 });
    set_namespace(&mut broker, json!({ "offload_policies": policies }));
    broker.set_disk_usage(99);
    broker.advance(MINUTE);
    assert_eq!(counts(&broker), (0, 0));
    assert!(matches!(state(&mut broker), RunState::Failed { reason } if reason.ends_with("name cold or own-acme")));
    let replies = broker.topic_op(TopicOp::Log(LogOp::Offload(StartAt::Latest)));
    assert!(matches!(&replies[..], [AdminReply::Failed(failure)] if failure.kind == FailureKind::Precondition));
    let own = json!({ "offloadPolicies": { "managedLedgerOffloadBucket": "own-acme" } });
    broker.put(keys::topic_policies_key(&topic()), &json!({ "policies": own }));
    broker.advance(MINUTE);
    assert_eq!((counts(&broker), state(&mut broker)), ((3, 2), RunState::Done));
}

#[test]
fn the_lag_of_a_requested_offload_ends_after_an_unload_or_a_restart() {
    for is_restarted in [false, true] {
        let mut broker = fixture();
        assert_eq!(state(&mut broker), RunState::NotRun);
        broker.topic_op(TopicOp::Log(LogOp::Offload(StartAt::Latest)));
        assert_eq!((state(&mut broker), counts(&broker)), (RunState::Done, (3, 0)));
        broker.topic_op(TopicOp::Unload);
        if is_restarted {
            broker.restart();
        }
        broker.advance(61 * MINUTE);
        assert_eq!(counts(&broker), (3, 2));
        let usage = broker.broker.core.usage.of(topic().tenant()).unwrap();
        let api::usage::Amount(offloaded, released) = usage[api::usage::Meter::Offloaded];
        assert_eq!((offloaded, 3 * released), (usage.stored_bytes(), 2 * offloaded));
        broker.topic_op(TopicOp::Unload);
        broker.advance(MINUTE);
        assert!(broker.broker.is_idle(), "the newest ledger is no reason to load the topic");
    }
}

#[test]
fn i1_a_nearly_full_disk_offloads_and_rolls_ledgers_until_it_is_well_below_the_limit() {
    let mut broker = fixture();
    broker.set_disk_usage(79);
    broker.advance(MINUTE);
    assert_eq!(counts(&broker), (0, 0));
    broker.set_disk_usage(80);
    broker.advance(MINUTE);
    assert_eq!(counts(&broker), (3, 2));
    broker.set_disk_usage(75);
    broker.produce(1, named(1, "p"));
    for (sequence, percent) in [(3, 75), (4, 74)] {
        broker.set_disk_usage(percent);
        broker.publish(1, 2 * sequence, &"x".repeat(1 << 20));
        broker.advance(MINUTE);
        broker.publish(1, 2 * sequence + 1, "next");
        broker.advance(MINUTE);
        assert_eq!(counts(&broker), (4, 4));
    }
    assert_eq!(broker.alarms.iter().filter(|text| text.contains("early_percent")).count(), 2);
}

impl TestBroker {
    pub(super) fn set_disk_usage(&mut self, percent: u64) {
        self.broker.set_disk_usage(self.now, percent, 100);
    }
}
