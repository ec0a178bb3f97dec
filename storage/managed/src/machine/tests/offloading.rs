//! Offloading: thresholds, the deletion lag, reads from the object store, failures and deletion.

use super::fixture::{KEY, TestLog, options};
use crate::testing::Executed;
use crate::{CheckpointRule, ManagedEvent, ManagedOptions, OffloadRule, Read, Retention, TrimHolder};
use base::{LedgerId, Position};
use meta_api::{MetaRequest, MetaResponse};
use offload::{Destination, keys};
use std::time::Duration;

const MINUTE: Duration = Duration::from_secs(60);
/// Four entries of eleven bytes.
const LEDGER_BYTES: u64 = 44;

fn rule(threshold_bytes: Option<u64>, deletion_lag: Duration) -> OffloadRule {
    let destination = Destination { bucket: "cold".into(), directory: "east/t/n/".into() }.into();
    OffloadRule { destination, threshold_bytes, threshold_age: None, deletion_lag, journal_age: MINUTE }
}

/// A log that keeps everything, with these many entries in no cache. Returns its ledgers too.
fn log_with(entries: u64) -> (TestLog, Vec<LedgerId>) {
    let mut t =
        TestLog::new(ManagedOptions { retention: Retention::FOREVER, unsubscribed: Retention::FOREVER, ..options() });
    t.add(0..entries);
    t.log.read_path_mut().evict_to(0);
    let ledgers = t.log.chain().ledgers().map(|info| info.ledger).collect();
    (t, ledgers)
}

fn apply(t: &mut TestLog, rule: OffloadRule) {
    t.log.handle_offload(t.now, crate::OffloadInput::Rule(Some(rule)), &mut t.fx);
    t.drive();
}

/// How many ledgers are stored, and how many released.
fn counts(t: &TestLog) -> (u64, u64) {
    let offloaded = t.log.store().record().offloaded();
    (offloaded.bytes / LEDGER_BYTES, offloaded.released_bytes / LEDGER_BYTES)
}

fn keys_under(t: &mut TestLog, prefix: &str) -> Vec<LedgerId> {
    let range = MetaRequest::Range { prefix: prefix.into(), after: None, limit: 10_000 };
    let MetaResponse::Range { items, .. } = t.storage.meta().apply(&range).0 else { panic!() };
    items.iter().filter_map(|(key, _)| keys::ledger_of(key)).collect()
}

fn stored_record(t: &mut TestLog) -> String {
    let MetaResponse::Value(Some(stored)) = t.storage.meta().apply(&MetaRequest::Get { key: KEY.into() }).0 else {
        panic!()
    };
    String::from_utf8(stored.value.to_vec()).unwrap()
}

#[test]
fn ledgers_beyond_the_size_are_stored_and_released_after_the_lag_also_by_the_next_owner() {
    let (mut t, ledgers) = log_with(18);
    apply(&mut t, rule(Some(2 * LEDGER_BYTES), MINUTE));
    assert_eq!((counts(&t), t.storage.stored_ledgers()), ((3, 0), ledgers.clone()));
    t.advance_time(MINUTE / 2);
    t.reopen();
    apply(&mut t, rule(None, MINUTE));
    assert_eq!(counts(&t), (3, 0));
    t.advance_time(MINUTE / 2);
    assert_eq!((counts(&t), t.storage.stored_ledgers()), ((3, 3), ledgers[3..].to_vec()));
    assert_eq!(keys_under(&mut t, LedgerId::KEY_PREFIX), ledgers[3..]);
    assert_eq!(t.numbers(Position::EARLIEST), Vec::from_iter(0..18));
}

#[test]
fn the_marks_survive_a_takeover_when_all_offloaded_ledgers_are_in_pages() {
    let paged = ManagedOptions { inline_growth_max: 1, page_ledgers: 2, ..options() };
    let mut t =
        TestLog::new(ManagedOptions { retention: Retention::FOREVER, unsubscribed: Retention::FOREVER, ..paged });
    t.add(0..81);
    apply(&mut t, rule(Some(10 * LEDGER_BYTES), Duration::ZERO));
    let record = t.log.store().record();
    assert!(record.ledgers[0].id > record.offloaded().intended);
    assert_eq!(counts(&t), (11, 11));
    t.reopen();
    assert_eq!((counts(&t), t.numbers(Position::EARLIEST)), ((11, 11), Vec::from_iter(0..81)));
}

#[test]
fn a_ledger_is_offloaded_at_its_age_or_on_request() {
    let (mut t, ledgers) = log_with(9);
    apply(&mut t, OffloadRule { threshold_age: Some(MINUTE), ..rule(None, Duration::MAX) });
    t.log.handle_offload(t.now, crate::OffloadInput::Before(Position::new(ledgers[1], 3)), &mut t.fx);
    let progress = t.log.offload_progress();
    assert_eq!((progress.is_running, progress.pending_bytes), (true, LEDGER_BYTES));
    t.drive();
    assert_eq!((counts(&t), t.log.offload_progress().is_running), ((1, 0), false));
    t.advance_time(MINUTE);
    assert_eq!(counts(&t), (2, 0));
}

#[test]
fn i2_and_i4_open_transactions_the_last_entry_and_the_replay_stay_local() {
    let (mut t, ledgers) = log_with(12);
    t.log.roll_over(t.now, &mut t.fx);
    t.log.hold_trim(t.now, TrimHolder::Transactions, Position::new(ledgers[1], 2), &mut t.fx);
    t.log.set_checkpoint_rule(t.now, CheckpointRule::Required, &mut t.fx);
    apply(&mut t, rule(Some(0), Duration::ZERO));
    assert_eq!(counts(&t), (1, 0));
    t.log.hold_trim(t.now, TrimHolder::Transactions, Position::LATEST, &mut t.fx);
    t.log.set_checkpoint_rule(t.now, CheckpointRule::Unused, &mut t.fx);
    t.drive();
    assert_eq!(counts(&t), (3, 2));
    t.add(12..13);
    assert_eq!(counts(&t), (3, 3));
}

#[test]
fn i3_replicas_stay_while_the_store_is_down_and_a_lost_object_is_uploaded_again() {
    let (mut t, ledgers) = log_with(5);
    t.storage.objects.is_down = true;
    apply(&mut t, rule(Some(0), MINUTE));
    assert!(t.log.offload_progress().error.unwrap().contains("the object store is down"));
    t.storage.objects.is_down = false;
    t.advance_time(Duration::from_secs(1));
    assert_eq!((counts(&t), t.log.offload_progress().error), ((1, 0), None));
    t.storage.objects.objects.clear();
    t.advance_time(MINUTE);
    assert_eq!((counts(&t), t.storage.stored_ledgers()), ((1, 0), ledgers));
    t.advance_time(Duration::from_secs(1));
    assert_eq!((counts(&t), t.numbers(Position::EARLIEST)), ((1, 1), Vec::from_iter(0..5)));
}

#[test]
fn a_reader_follows_its_ledger_to_the_store_and_pauses_after_a_failure() {
    let (mut t, _) = log_with(5);
    assert_eq!(t.numbers(Position::EARLIEST).len(), 5);
    apply(&mut t, rule(Some(0), Duration::ZERO));
    t.log.read_path_mut().evict_to(0);
    t.storage.objects.is_down = true;
    assert!(matches!(t.log.read(t.now, Position::EARLIEST, 1, 1, &mut t.fx), Read::Pending(_)));
    assert!(
        matches!(&t.take()[..], [ManagedEvent::ReadDone { result: Err(error), .. }] if error.to_string().contains("is down"))
    );
    t.storage.objects.is_down = false;
    assert!(matches!(t.log.read(t.now, Position::EARLIEST, 1, 1, &mut t.fx), Read::Pending(_)));
    assert_eq!(t.take(), []);
    t.advance_time(Duration::from_secs(1));
    assert!(matches!(t.take()[..], [ManagedEvent::ReadDone { result: Ok(_), .. }]));
}

#[test]
fn trimmed_ledgers_are_left_to_the_collector_and_older_versions_can_read_the_record_again() {
    let (mut t, ledgers) = log_with(9);
    apply(&mut t, rule(Some(0), Duration::ZERO));
    assert!(stored_record(&mut t).starts_with(r#"{"format":7,"epoch":"not damaged"#));
    t.log.trim_despite_retention(t.now, Position::LATEST, &mut t.fx);
    t.drive();
    assert_eq!((counts(&t), keys_under(&mut t, keys::DELETED)), ((0, 0), ledgers[..2].to_vec()));
    assert!(stored_record(&mut t).starts_with(r#"{"epoch":1,"#));
}

#[test]
fn a_long_log_is_offloaded_and_deleted_within_the_limits_of_a_transaction() {
    for lag in [Duration::ZERO, MINUTE] {
        let (mut t, ledgers) = log_with(4 * 1_200 + 1);
        apply(&mut t, rule(Some(0), lag));
        assert_eq!(counts(&t).0, 1_200);
        t.log.delete(t.now, Vec::new(), &mut t.fx);
        assert!(t.take().contains(&ManagedEvent::Deleted { result: Ok(()) }));
        assert_eq!(
            (keys_under(&mut t, keys::DELETED), t.storage.stored_ledgers()),
            (ledgers[..1_200].to_vec(), vec![])
        );
    }
}

#[test]
fn i1_after_a_crash_at_any_step_everything_is_readable_and_every_location_is_deleted_with_the_log() {
    for steps in 0.. {
        let (mut t, _) = log_with(9);
        t.log.handle_offload(t.now, crate::OffloadInput::Rule(Some(rule(Some(0), Duration::ZERO))), &mut t.fx);
        let mut queued = std::collections::VecDeque::new();
        for _ in 0..steps {
            queued.extend(t.fx.drain());
            let Some(effect) = queued.pop_front() else { return assert_eq!(counts(&t), (2, 2)) };
            if let Executed::Response(response) = t.storage.execute(effect) {
                response.deliver(t.now, &mut t.log, &mut t.fx);
            }
        }
        t.reopen();
        assert_eq!(t.numbers(Position::EARLIEST), Vec::from_iter(0..9));
        t.log.delete(t.now, Vec::new(), &mut t.fx);
        t.drive();
        let deleted = keys_under(&mut t, keys::DELETED);
        assert!(keys_under(&mut t, keys::LOCATIONS).iter().all(|ledger| deleted.contains(ledger)), "step {steps}");
    }
}

#[test]
fn a_change_of_class_starts_a_ledger_and_a_journal_is_left_without_threshold_or_lag() {
    let (mut t, _) = log_with(0);
    t.log.context_mut().set_journal(Some(base::NodeId(1).journal()));
    t.add(0..6);
    t.log.context_mut().set_journal(None);
    t.add(6..11);
    let record = t.log.store().record();
    let ledgers: Vec<_> = record.ledgers.iter().map(|ledger| ledger.id).collect();
    assert_eq!(Vec::from_iter(record.ledgers.iter().map(|ledger| ledger.is_in_journal())), [true, true, false, false]);
    assert!(record.awaits_offload(false));
    apply(&mut t, rule(None, Duration::MAX));
    assert_eq!(t.storage.stored_ledgers(), ledgers);
    t.advance_time(MINUTE);
    assert_eq!(t.storage.stored_ledgers(), ledgers[2..]);
    assert!(!t.log.store().record().awaits_offload(false));
    t.reopen();
    assert_eq!(t.numbers(Position::EARLIEST), Vec::from_iter(0..11));
}
