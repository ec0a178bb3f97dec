//! The changes of an automatic failover, and what moves do to it.

#![allow(clippy::unwrap_used, reason = "a test may stop at the first surprise")]

use base::{RegionId, RegionName, Tenure};
use tenancy::{
    AutoFailover, AutoFailoverError, AutoFailoverState, ElectionResult, FailoverSettings, GeoDurability, LogCopies,
    PrimaryAuthor, PrimaryError, PrimaryRecord, PrimaryTransition, Publishers, Standby,
};

fn region(name: &str) -> RegionName {
    RegionName::parse(name).unwrap()
}

fn settings() -> FailoverSettings {
    FailoverSettings { timeout_ms: 5_000, max_loss_s: None, voters: ["east", "west", "witness"].map(region).into() }
}

/// East is the primary, and west may be elected.
fn running() -> PrimaryRecord {
    let auto = AutoFailover::start(None, settings(), 1).unwrap().confirmed().unwrap();
    let record = PrimaryRecord { home: Some(region("east")), protected: true, ..PrimaryRecord::default() };
    record.with_auto_failover(&region("east"), auto.with_standby(&region("west"), Standby::Eligible)).unwrap()
}

fn apply(
    record: &PrimaryRecord,
    at: &str,
    change: PrimaryTransition,
    publishers: Option<Publishers>,
) -> Result<PrimaryRecord, PrimaryError> {
    record.apply(
        change,
        publishers,
        PrimaryAuthor { writer: region(at), writer_number: RegionId(1), by: None, now_ms: 2 },
    )
}

#[test]
fn no_loss_needs_exact_copies_and_only_an_election_counts_as_lossless() {
    let auto = AutoFailover::start(None, FailoverSettings { max_loss_s: Some(0), ..settings() }, 1).unwrap();
    assert_eq!(auto.settings.durability(GeoDurability::Async).0, GeoDurability::Sync { regions: 1 });
    assert_eq!(running().with_auto_failover(&region("east"), auto.clone()), Err(AutoFailoverError::NoCopies.into()));

    let record = PrimaryRecord { copies: Some(LogCopies::new(0)), ..running() };
    let record = record.with_auto_failover(&region("east"), auto).unwrap();
    let election =
        ElectionResult { from: region("east"), to: region("west"), at_ms: 2, silent_ms: 5_000, votes: [].into() };
    let elected = record.elected(1, election, RegionId(2));
    assert!(elected.copies.unwrap().is_lossless_since(Tenure(0)));
    let forced = apply(&elected, "east", PrimaryTransition::Failover { home: region("east") }, None).unwrap();
    assert!(!forced.copies.unwrap().is_lossless_since(Tenure(0)));
}

#[test]
fn settings_are_checked_and_change_only_during_a_pause() {
    let start = |current, settings| AutoFailover::start(current, settings, 9);
    assert_eq!(start(None, FailoverSettings { timeout_ms: 1_999, ..settings() }), Err(AutoFailoverError::Timeout));
    assert_eq!(
        start(None, FailoverSettings { max_loss_s: Some(86_401), ..settings() }),
        Err(AutoFailoverError::MaxLoss)
    );
    assert_eq!(
        start(None, FailoverSettings { voters: ["a", "b"].map(region).into(), ..settings() }),
        Err(AutoFailoverError::Voters(2))
    );
    let on = *running().auto_failover.unwrap();
    let longer = FailoverSettings { timeout_ms: 9_000, ..settings() };
    let pausing = on.pause(false);
    let paused = on.pause(true);
    assert_eq!(start(Some(&on), settings()).as_ref(), Ok(&on));
    assert!(pausing.needs_lease() && !pausing.is_eligible(&region("west")) && !paused.needs_lease());
    assert_eq!(start(Some(&pausing), longer.clone()), Err(AutoFailoverError::Running));
    let resumed = start(Some(&paused), longer).unwrap();
    assert_eq!(
        (resumed.since_ms, resumed.standbys.len()),
        (1, 0),
        "receipts have not waited for the standbys meanwhile"
    );
}

#[test]
fn a_change_of_the_failover_is_newer_than_its_record_and_older_than_any_move() {
    let record = running();
    let number = |_: &RegionName| Some(RegionId(1));
    let paused = record.with_auto_failover(&region("east"), record.running_failover().unwrap().pause(true)).unwrap();
    let moved = apply(&record, "east", PrimaryTransition::Set { home: region("west") }, None).unwrap();
    assert!(paused.is_newer_than(&record, number) && moved.is_newer_than(&paused, number));
    assert_eq!(serde_json::from_str::<PrimaryRecord>(&serde_json::to_string(&record).unwrap()).unwrap(), record);
}

#[test]
fn after_a_move_no_standby_is_eligible_and_only_a_manual_failover_needs_no_lease() {
    let auto_after = |at, change| *apply(&running(), at, change, None).unwrap().auto_failover.unwrap();
    let planned = auto_after("east", PrimaryTransition::Set { home: region("west") });
    assert!(planned.needs_lease() && planned.standbys.is_empty());
    let manual = auto_after("west", PrimaryTransition::Failover { home: region("west") });
    assert_eq!((manual.state, manual.standbys.len()), (AutoFailoverState::Starting, 1));
    assert!(manual.standbys[&region("east")].is_barred());
}

#[test]
fn nothing_lets_other_regions_serve_while_it_runs() {
    let record = running();
    let refused = Err(AutoFailoverError::Running.into());
    assert_eq!(apply(&record, "east", PrimaryTransition::Clear, None), refused);
    assert_eq!(
        apply(&record, "east", PrimaryTransition::Set { home: region("east") }, Some(Publishers::Everywhere)),
        refused
    );
    assert_eq!(record.clone().with_protection(false), refused);
    let paused = record.with_auto_failover(&region("east"), record.running_failover().unwrap().pause(true)).unwrap();
    assert_eq!(paused.with_protection(false).unwrap().auto_failover, None);
}

#[test]
fn the_largest_loss_never_weakens_a_durability_policy() {
    let limited = FailoverSettings { max_loss_s: Some(3), ..settings() };
    let bounded = |seconds| GeoDurability::Bounded { seconds };
    let policies = [GeoDurability::Async, bounded(9), bounded(1), GeoDurability::Sync { regions: 1 }];
    assert_eq!(policies.map(|policy| limited.durability(policy).0), [bounded(3), bounded(3), policies[2], policies[3]]);
    assert_eq!(policies.map(|policy| settings().durability(policy).0), policies);
}
