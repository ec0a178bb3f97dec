//! Tests of metadata size per topic, the rollover settings, and a full metadata store.

use crate::fixture::clients::{earliest, named};
use crate::fixture::{SMALL_LEDGERS, TOPIC, TestBroker, options};
use api::admin_command::{AdminReply, TopicOp};
use base::{NodeId, SubscriptionName};
use context::BrokerOptions;
use meta_api::GROWTH_BYTES_MAX;
use std::time::Duration;
use tenancy::{BrokerDefaults, Persistence, RegionSetting, Retention};
use wire::pulsar::command_subscribe::SubType;

const HOUR: Duration = Duration::from_secs(3600);

fn connect(broker: &mut TestBroker) {
    broker.connect(1);
    broker.produce(1, named(1, "p"));
    broker.take_commands(1);
}

fn subscribed(mut broker: TestBroker) -> TestBroker {
    broker.connect(2);
    broker.subscribe(2, earliest(2, SubType::Shared));
    broker.close(2);
    connect(&mut broker);
    broker
}

fn consume_all(broker: &mut TestBroker) {
    broker.topic_op(TopicOp::SkipAll { name: SubscriptionName::parse("s").unwrap() });
}

fn ledgers(broker: &mut TestBroker) -> Vec<u64> {
    let replies = broker.topic_op(TopicOp::InternalStats);
    let [AdminReply::Internal(stats)] = &replies[..] else { panic!("{replies:?}") };
    stats.ledgers.iter().map(|ledger| ledger.entries.unsigned_abs()).collect()
}

/// The most metadata that one topic has during 400 days, with three replicas, one subscription, a year of retention, default
/// settings and a message of 1 KB every six hours. Everything that the run adds to the store counts as the topic's.
fn peak_bytes_of_a_slow_topic(restart_every_days: u64) -> u64 {
    let persistence = Persistence {
        bookkeeper_ensemble: 3,
        bookkeeper_write_quorum: 3,
        bookkeeper_ack_quorum: 2,
        ..Persistence::default()
    };
    let defaults = BrokerDefaults { persistence, ..BrokerDefaults::standalone() };
    let retention = Some(Retention::new(365 * 24 * 60, -1));
    let mut broker = TestBroker::with_defaults(options(), defaults, |policies| policies.retention = retention);
    let three_bookies = |broker: &mut TestBroker| broker.broker.core.bookies = [1, 2, 3].map(NodeId).to_vec();
    three_bookies(&mut broker);
    let before = broker.meta.bytes();
    let mut peak = 0;
    let mut broker = subscribed(broker);
    for message in 1..=400 * 4 {
        broker.publish(1, message, &"x".repeat(1_000));
        consume_all(&mut broker);
        broker.advance(Duration::from_secs(30));
        // Skip the idle hours instead of running every minute's timers.
        broker.now.mono = broker.now.mono + 6 * HOUR - Duration::from_secs(30);
        broker.now.wall_ms += 6 * 3_600_000 - 30_000;
        if message % (restart_every_days * 4) == 0 {
            broker.topic_op(TopicOp::Unload);
            broker.restart();
            three_bookies(&mut broker);
            connect(&mut broker);
        }
        peak = peak.max(broker.meta.bytes() - before);
    }
    let kept = ledgers(&mut broker);
    assert!((365 * 4..400 * 4).contains(&kept.iter().sum::<u64>()), "a year is kept, and older ledgers go: {kept:?}");
    println!("restart every {restart_every_days} days: {} ledgers, {peak} bytes", kept.len());
    peak
}

#[test]
fn a_hundred_thousand_slow_topics_with_a_year_of_retention_fit_below_the_alert() {
    for restart_every_days in [7, 31, 1_000] {
        let bytes = 100_000 * peak_bytes_of_a_slow_topic(restart_every_days);
        assert!(bytes < GROWTH_BYTES_MAX / 100 * 85, "{bytes} bytes with a restart every {restart_every_days} days");
    }
}

/// Entries per ledger after six messages of 400 KB, one a minute.
fn rolled(settings: &[(&str, &str)]) -> Vec<u64> {
    let mut defaults = BrokerDefaults::standalone();
    for (name, value) in settings {
        let setting = RegionSetting::all().iter().find(|setting| setting.name == *name).unwrap();
        (setting.set)(&mut defaults, value).unwrap();
    }
    let mut broker = subscribed(TestBroker::with_defaults(options(), defaults, |_| ()));
    for message in 0..6 {
        broker.publish(1, message, &"x".repeat(400_000));
        broker.advance(Duration::from_secs(61));
    }
    ledgers(&mut broker)
}

#[test]
fn the_four_rollover_settings_have_the_meaning_that_they_have_in_pulsar() {
    let two_entries = ("managedLedgerMaxEntriesPerLedger", "2");
    assert_eq!(rolled(&[]), [6]);
    assert_eq!(rolled(&[two_entries]), [2, 2, 2]);
    assert_eq!(rolled(&[two_entries, ("managedLedgerMinLedgerRolloverTimeMinutes", "4")]), [4, 2]);
    assert_eq!(rolled(&[("managedLedgerMaxSizePerLedgerMbytes", "1")]), [3, 3]);
    assert_eq!(rolled(&[("managedLedgerMaxLedgerRolloverTimeMinutes", "5")]), [5, 1]);
}

#[test]
fn a_full_store_refuses_publishing_with_its_reason_until_the_backlog_is_consumed() {
    let mut broker =
        subscribed(TestBroker::new(BrokerOptions { sim_overrides: Some(SMALL_LEDGERS), ..options() }, |_| ()));
    (0..30).for_each(|sequence| broker.publish(1, sequence, "kept"));
    broker.take_commands(1);
    broker.admission.growth_bytes_max = broker.meta.bytes();
    broker.publish(1, 30, "waits");
    broker.publish(1, 31, "refused");
    broker.advance(Duration::from_secs(10));
    let refusals = broker.error_line(1, &[TOPIC, "metadata store is full", "shorten retention"]);
    assert_eq!(refusals.matches("PersistenceError").count(), 2, "{refusals}");
    broker.publish(1, 32, "refused at once");
    broker.error_line(1, &["metadata store is full"]);
    broker.connect(3);
    broker.produce(3, named(4, "reconnected"));
    assert_eq!(broker.error_line(3, &["metadata store is full"]), "error 4 ServiceNotReady");
    consume_all(&mut broker);
    broker.advance(Duration::from_secs(120));
    broker.publish(1, 33, "stored");
    let said = broker.lines(1);
    assert!(matches!(&said[..], [line] if line.starts_with("receipt")), "{said:?}");
    assert_eq!(ledgers(&mut broker), [2], "the message that waited is stored too");
}

#[test]
fn a_full_store_refuses_a_new_topic_with_its_reason() {
    let mut broker = TestBroker::new(options(), |_| ());
    broker.admission.growth_prefixes = &tenancy::keys::GROWTH_PREFIXES;
    broker.admission.growth_bytes_max = 0;
    broker.connect(1);
    broker.produce(1, named(1, "p"));
    assert_eq!(
        broker.error_line(1, &[TOPIC, "cannot be created", "metadata store is full"]),
        "error 1 NotAllowedError"
    );
}
