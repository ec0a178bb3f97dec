//! Tests of primary regions: who may change them, record ordering, and where clients are served.

#![allow(clippy::unwrap_used, reason = "a test may stop at the first surprise")]

use base::{RegionId, RegionName};
use proptest::prelude::{Just, Strategy, prop_assert, prop_assert_eq, prop_oneof, proptest};
use tenancy::{PrimaryAuthor, PrimaryError, PrimaryPhase, PrimaryRecord, PrimaryTransition, Publishers, ServedBy};

fn region(name: &str) -> RegionName {
    RegionName::parse(name).unwrap()
}

fn number(region: &RegionName) -> Option<RegionId> {
    ["north", "east", "west"].iter().position(|name| *name == region.as_str()).map(|at| RegionId(at as u8 + 1))
}

fn author(writer: &str, now_ms: u64) -> PrimaryAuthor {
    let writer_number = number(&region(writer)).unwrap_or(RegionId(9));
    PrimaryAuthor { writer: region(writer), writer_number, by: None, now_ms }
}

fn switchover(to: &str, until_ms: u64) -> PrimaryTransition {
    PrimaryTransition::BeginSwitchover { to: region(to), until_ms }
}

fn set(primary: &str) -> PrimaryTransition {
    PrimaryTransition::Set { home: region(primary) }
}

fn failover(primary: &str) -> PrimaryTransition {
    PrimaryTransition::Failover { home: region(primary) }
}

fn at_east() -> PrimaryRecord {
    PrimaryRecord::default().apply(set("east"), None, author("east", 1)).unwrap()
}

#[test]
fn a_switchover_stops_all_clients_and_then_serves_at_the_target() {
    let east = region("east");
    let west = region("west");
    let primary = at_east();
    assert_eq!((primary.consumers(&east), primary.consumers(&west)), (ServedBy::Local, ServedBy::Remote(&east)));
    let leaving = primary.apply(switchover("west", 10_000), None, author("east", 2)).unwrap();
    for own in [&east, &west] {
        assert_eq!(leaving.consumers(own), ServedBy::Moving(&east, Some(&west)));
        assert_eq!(leaving.producers(own), ServedBy::Moving(&east, Some(&west)));
    }
    let moved = leaving.apply(set("west"), None, author("east", 3)).unwrap();
    assert_eq!((moved.consumers(&east), moved.consumers(&west)), (ServedBy::Remote(&west), ServedBy::Local));
    assert_eq!((moved.term, moved.step, moved.to, moved.until_ms), (0, 3, None, None));
}

#[test]
fn only_the_primary_makes_planned_changes_and_any_region_can_fail_over() {
    let primary = at_east();
    let not_primary = Err(PrimaryError::NotPrimary { home: region("east") });
    for change in [switchover("west", 9), set("west"), PrimaryTransition::Clear] {
        assert_eq!(primary.apply(change, None, author("west", 2)), not_primary, "I3");
    }
    let taken = primary.apply(failover("west"), None, author("west", 2)).unwrap();
    assert_eq!((taken.term, taken.step), (1, 0));
    let same = PrimaryError::SameRegion { home: region("east") };
    assert_eq!(primary.apply(switchover("east", 9), None, author("east", 2)), Err(same));
    assert_eq!(
        PrimaryRecord::default().apply(switchover("west", 9), None, author("east", 2)),
        Err(PrimaryError::NoPrimary)
    );
}

#[test]
fn what_a_region_decides_while_it_is_cut_off_never_beats_a_failover() {
    let mut cut_off = at_east();
    let taken = cut_off.apply(failover("west"), None, author("west", 2)).unwrap();
    for _ in 0..100 {
        cut_off = cut_off.apply(set("east"), None, author("east", 3)).unwrap();
    }
    assert!(taken.is_newer_than(&cut_off, number) && !cut_off.is_newer_than(&taken, number), "I2");
}

#[test]
fn a_switchover_can_only_complete_or_abort() {
    let leaving = at_east().apply(switchover("west", 10_000), None, author("east", 2)).unwrap();
    let moving = Err(PrimaryError::Moving { home: region("east"), to: region("west") });
    for change in [set("north"), switchover("north", 9), PrimaryTransition::Clear] {
        assert_eq!(leaving.apply(change, None, author("east", 3)), moving);
    }
    assert!(leaving.apply(set("east"), None, author("east", 3)).is_ok());
}

#[test]
fn an_overdue_switchover_is_aborted() {
    let leaving = at_east().apply(switchover("west", 10_000), None, author("east", 2)).unwrap();
    assert_eq!(leaving.abort_if_overdue(&region("east"), RegionId(2), 9_999), None);
    assert_eq!(leaving.abort_if_overdue(&region("west"), RegionId(3), 10_000), None, "only the primary aborts it");
    let back = leaving.abort_if_overdue(&region("east"), RegionId(2), 10_000).unwrap();
    assert_eq!(
        (back.phase, back.home.clone(), back.step),
        (PrimaryPhase::Settled, Some(region("east")), leaving.step + 1)
    );
    assert_eq!(back.abort_if_overdue(&region("east"), RegionId(2), 20_000), None);
}

#[test]
fn publishers_stay_where_they_are_when_the_record_says_so() {
    let primary = at_east().apply(set("east"), Some(Publishers::Everywhere), author("east", 2)).unwrap();
    let east = region("east");
    let west = region("west");
    assert_eq!((primary.producers(&west), primary.consumers(&west)), (ServedBy::Local, ServedBy::Remote(&east)));
    let leaving = primary.apply(switchover("west", 9), None, author("east", 2)).unwrap();
    assert_eq!(leaving.producers(&east), ServedBy::Local, "it is kept until somebody changes it");
}

#[test]
fn the_record_is_written_as_documented_and_read_leniently() {
    let leaving = at_east().apply(switchover("west", 10_000), None, author("east", 2)).unwrap();
    let text = r#"{"term":0,"step":2,"home":"east","phase":"leaving","to":"west","until_ms":10000,"publishers":"home","writer":"east","writer_number":2,"changed_ms":2}"#;
    assert_eq!(serde_json::to_string(&leaving).unwrap(), text);
    let unset: PrimaryRecord = serde_json::from_str(r#"{"term":0,"step":0,"home":null,"later":7}"#).unwrap();
    assert_eq!(unset, PrimaryRecord::default());
    assert_eq!(unset.consumers(&region("east")), ServedBy::Local);
}

#[test]
fn i4_a_record_keeps_its_rank_when_its_writer_is_removed() {
    let by_east = at_east().apply(failover("north"), None, author("east", 2)).unwrap();
    let by_north = at_east().apply(failover("west"), None, author("north", 2)).unwrap();
    let without_east = |name: &RegionName| number(name).filter(|_| *name != region("east"));
    assert!(by_east.is_newer_than(&by_north, without_east) && !by_north.is_newer_than(&by_east, without_east));

    let forwarded_by_old_version = PrimaryRecord { writer_number: None, ..by_east.clone() };
    assert!(!by_east.is_newer_than(&forwarded_by_old_version, without_east));
    assert!(!forwarded_by_old_version.is_newer_than(&by_east, without_east));
}

#[test]
fn numbers_that_leave_no_successor_are_refused() {
    let too_large = PrimaryRecord { term: u64::MAX, ..at_east() };
    assert!(too_large.check().is_err() && too_large.apply(failover("west"), None, author("west", 2)).is_err());
}

fn any_region() -> impl Strategy<Value = &'static str> {
    prop_oneof![Just("north"), Just("east"), Just("west"), Just("unknown")]
}

proptest! {
    /// I1: regions that receive the same records in any order agree, whatever each of them did before.
    #[test]
    fn regions_agree_in_any_delivery_order(
        records in proptest::collection::vec((0_u64..3, 0_u64..3, any_region()), 1..8),
        by in 0_usize..8,
    ) {
        let made = |(term, step, writer): &(u64, u64, &str)| {
            PrimaryRecord { term: *term, step: *step, writer: Some(region(writer)), ..PrimaryRecord::default() }
        };
        let merge = |records: &mut dyn Iterator<Item = PrimaryRecord>| {
            records.fold(PrimaryRecord::default(), |ours, theirs| if theirs.is_newer_than(&ours, number) { theirs } else { ours })
        };
        let mut turned = records.clone();
        turned.rotate_left(by % records.len());
        let one = merge(&mut records.iter().map(made));
        prop_assert_eq!(&one, &merge(&mut turned.iter().map(made)));
        prop_assert_eq!(&one, &merge(&mut records.iter().rev().map(made)));
    }

    /// I1: a successor is newer.
    #[test]
    fn successors_are_newer(term in 0_u64..9, step in 0_u64..9, old in any_region(), new in any_region()) {
        let record = PrimaryRecord { term, step, writer: Some(region(old)), ..PrimaryRecord::default() };
        for change in [set("east"), failover("east"), PrimaryTransition::Clear] {
            let next = record.apply(change, None, author(new, 1)).unwrap();
            prop_assert!(next.is_newer_than(&record, number) && !record.is_newer_than(&next, number));
        }
    }
}

#[test]
fn log_copies_i1_and_i2_a_failover_passes_every_move_that_its_region_has_missed() {
    let copies = Some(tenancy::LogCopies::new(3));
    let first = PrimaryRecord { term: 3, home: Some(region("east")), protected: true, copies, ..Default::default() };
    let mut record = first.clone();
    for moves in 0..40 {
        let (from, to) = if moves % 2 == 0 { ("east", "west") } else { ("west", "east") };
        let change = if moves == 20 { failover(to) } else { set(to) };
        let next = record.apply(change, None, author(from, 0)).unwrap();
        let before = record.copies.unwrap();
        let after = next.copies.unwrap();
        assert!(after.tenure > before.tenure && next.is_newer_than(&record, number));
        assert_eq!(after.gaps - before.gaps >= tenancy::FAILOVER_GAP, moves == 20);
        assert!(moves == 20 || after.gaps == before.gaps);
        record = next;

        // North knows only the first record, and is elected for the next term.
        let election = tenancy::ElectionResult {
            from: region("east"),
            to: region("north"),
            at_ms: 0,
            silent_ms: 0,
            votes: [].into(),
        };
        let elected = first.elected(record.term + 1, election, RegionId(1)).copies.unwrap();
        assert!(elected.tenure > after.tenure, "after {moves} moves");
        assert_eq!(elected.gaps, (record.term + 1 - 3) * tenancy::ELECTION_GAP);
    }
    assert_eq!(record.with_protection(false).unwrap().copies, None);
}

#[test]
fn log_copies_i3_tenures_keep_growing_when_the_protection_ends_and_begins_again() {
    let tenure = |record: &PrimaryRecord| {
        record.copies.or_else(|| record.former_copies.as_ref().map(|former| former.copies)).unwrap().tenure.0
    };
    let protect = |record: PrimaryRecord, primary: &str| {
        record.apply(set(primary), None, author(primary, 0)).unwrap().with_protection(true).unwrap().converted(0)
    };
    let first = protect(PrimaryRecord::default(), "east");
    let cleared = first.apply(PrimaryTransition::Clear, None, author("east", 0)).unwrap();
    assert_eq!(cleared.former_copies.as_ref().unwrap().primary, region("east"));
    let second = protect(cleared.clone(), "west");
    let moved = second.apply(set("east"), None, author("west", 0)).unwrap();
    let unprotected = moved.clone().with_protection(false).unwrap();
    assert_eq!([&first, &cleared, &second, &moved, &unprotected].map(tenure), [0, 32, 32, 34, 35]);
    assert!(second.former_copies.is_none() && unprotected.copies.is_none());
}

#[test]
fn manual_failovers_that_do_not_know_of_each_other_use_different_offsets() {
    let after = |copies: tenancy::LogCopies, number| tenancy::LogCopies {
        gaps: copies.gaps + copies.failover_gap(base::RegionId(number)),
        ..copies
    };
    let first = tenancy::LogCopies { gaps: tenancy::ELECTION_GAP, ..tenancy::LogCopies::new(0) };
    let second = after(first, 2);
    let all = [first, after(first, 1), second, after(first, 3), after(second, 1), after(second, 3)];
    assert!(all.windows(2).all(|pair| pair[0].gaps + tenancy::FAILOVER_GAP <= pair[1].gaps), "log_copies I4");
}
