//! How much metadata a topic needs, the rollover settings, and clients of a region whose metadata store is full.

use crate::BrokerOptions;
use crate::admin_command::{AdminReply, TopicOp};
use crate::bed::clients::{earliest, named};
use crate::bed::{Bed, SMALL_LEDGERS, TOPIC, options};
use base::{NodeId, SubscriptionName};
use meta_api::GROWTH_BYTES_MAX;
use std::time::Duration;
use tenancy::{BrokerDefaults, Persistence, RegionSetting, Retention};
use wire::pulsar::command_subscribe::SubType;

const HOUR: Duration = Duration::from_secs(3600);

fn connect(bed: &mut Bed) {
    bed.connect(1);
    bed.produce(1, named(1, "p"));
    bed.taken(1);
}

fn subscribed(mut bed: Bed) -> Bed {
    bed.connect(2);
    bed.subscribe(2, earliest(2, SubType::Shared));
    bed.close(2);
    connect(&mut bed);
    bed
}

fn consume_all(bed: &mut Bed) {
    bed.ask(TopicOp::SkipAll { name: SubscriptionName::parse("s").unwrap() });
}

fn ledgers(bed: &mut Bed) -> Vec<u64> {
    let replies = bed.ask(TopicOp::InternalStats);
    let [AdminReply::Internal(stats)] = &replies[..] else { panic!("{replies:?}") };
    stats.ledgers.iter().map(|ledger| ledger.entries.unsigned_abs()).collect()
}

/// The most metadata that one topic has during 400 days, with three replicas, one subscription, a year of retention, default
/// settings and a message of 1 KB every six hours. Everything that the run adds to the store counts as the topic's.
fn peak_bytes_of_a_slow_topic(restart_every_days: u64) -> u64 {
    let copies = Persistence {
        bookkeeper_ensemble: 3,
        bookkeeper_write_quorum: 3,
        bookkeeper_ack_quorum: 2,
        ..Persistence::default()
    };
    let defaults = BrokerDefaults { persistence: copies, ..BrokerDefaults::standalone() };
    let retention = Some(Retention { minutes: 365 * 24 * 60, megabytes: -1 });
    let mut bed = Bed::with_defaults(options(), defaults, |policies| policies.retention = retention);
    let three_bookies = |bed: &mut Bed| bed.broker.core.bookies = [1, 2, 3].map(NodeId).to_vec();
    three_bookies(&mut bed);
    let (before, mut peak) = (bed.meta.bytes(), 0);
    let mut bed = subscribed(bed);
    for message in 1..=400 * 4 {
        bed.publish(1, message, &"x".repeat(1_000));
        consume_all(&mut bed);
        bed.pass(Duration::from_secs(30));
        // Skip the idle hours instead of running every minute's timers.
        bed.now.mono = bed.now.mono + 6 * HOUR - Duration::from_secs(30);
        bed.now.wall_ms += 6 * 3_600_000 - 30_000;
        if message % (restart_every_days * 4) == 0 {
            bed.ask(TopicOp::Unload);
            bed.restart();
            three_bookies(&mut bed);
            connect(&mut bed);
        }
        peak = peak.max(bed.meta.bytes() - before);
    }
    let kept = ledgers(&mut bed);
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
    let mut bed = subscribed(Bed::with_defaults(options(), defaults, |_| ()));
    for message in 0..6 {
        bed.publish(1, message, &"x".repeat(400_000));
        bed.pass(Duration::from_secs(61));
    }
    ledgers(&mut bed)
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
    let mut bed = subscribed(Bed::new(BrokerOptions { rehearsal: Some(SMALL_LEDGERS), ..options() }, |_| ()));
    (0..30).for_each(|sequence| bed.publish(1, sequence, "kept"));
    bed.taken(1);
    bed.admission.growth_bytes_max = bed.meta.bytes();
    bed.publish(1, 30, "waits");
    bed.publish(1, 31, "refused");
    bed.pass(Duration::from_secs(10));
    let refusals = bed.refusal(1, &[TOPIC, "metadata store is full", "shorten retention"]);
    assert_eq!(refusals.matches("PersistenceError").count(), 2, "{refusals}");
    bed.publish(1, 32, "refused at once");
    bed.refusal(1, &["metadata store is full"]);
    bed.connect(3);
    bed.produce(3, named(4, "reconnected"));
    assert_eq!(bed.refusal(3, &["metadata store is full"]), "error 4 ServiceNotReady");
    consume_all(&mut bed);
    bed.pass(Duration::from_secs(120));
    bed.publish(1, 33, "stored");
    let said = bed.said(1);
    assert!(matches!(&said[..], [line] if line.starts_with("receipt")), "{said:?}");
    assert_eq!(ledgers(&mut bed), [2], "the message that waited is stored too");
}

#[test]
fn a_full_store_refuses_a_new_topic_with_its_reason() {
    let mut bed = Bed::new(options(), |_| ());
    (bed.admission.growth_prefixes, bed.admission.growth_bytes_max) = (&tenancy::keys::GROWTH_PREFIXES, 0);
    bed.connect(1);
    bed.produce(1, named(1, "p"));
    assert_eq!(bed.refusal(1, &[TOPIC, "cannot be created", "metadata store is full"]), "error 1 NotAllowedError");
}
