//! Tests of positions, coverage and confirmations.

use super::capture::Capture;
use super::catalog::Table;
use super::history::{History, Replay};
use super::pgoutput::{self, Cell, Change, Column, Message, Transaction};
use super::progress::{Coverage, KeyPart, Position, Progress, Refresh};
use super::publisher::Publisher;
use crate::framework::{Batch, Error, SourceWriter};
use crate::postgres::settings::SourceSettings;
use serde_json::{Value, json};
use std::sync::atomic::{AtomicU64, Ordering};
use tokio::sync::watch;

fn settings() -> SourceSettings {
    let settings = json!({"tables": ["t"], "format": "events", "snapshot": true, "snapshotVersion": 1, "database": "d",
        "resnapshot": true, "registerSchema": false, "mirror": false});
    serde_json::from_value(settings).unwrap()
}

fn table() -> Table {
    Table { oid: 1, schema: "public".into(), name: "t".into(), key: vec!["id".into()], ..Table::default() }
}

fn covering(coverage: Coverage) -> Progress {
    let mut progress = Progress::default();
    progress.cover(&table(), coverage);
    progress
}

/// Streams the start of a transaction, whose changes are an LSN, an old key and a new key.
fn capture(progress: &mut Progress, changes: &[(u64, Option<&str>, &str)]) -> Vec<String> {
    let settings = settings();
    let mut capture = Capture::new(&settings, progress, u64::MAX);
    let id = Column { name: "id".into(), kind: 23.into(), type_oid: 23, modifier: -1, is_key: true };
    capture.describe(1, false, vec![id], Vec::new());
    let mut apply = |message| assert!(capture.apply(message, progress).unwrap().is_none());
    apply(Message::Begin(Transaction { commit_lsn: 100, time_ms: 1, xid: 1 }));
    for &(lsn, old, new) in changes {
        let row = |key| vec![Cell::Text(key)];
        apply(Message::Change { lsn, change: Change { oid: 1, old: old.map(row), new: Some(row(new)) } });
        apply(Message::KeepAlive { sent_lsn: 500 });
    }
    let summaries = progress.take_batch().messages.into_iter().map(|message| {
        let event: Value = serde_json::from_slice(&message.value.unwrap()).unwrap();
        let key: Value = serde_json::from_str(&message.key.unwrap()).unwrap();
        format!("{}{}", event["op"].as_str().unwrap(), key["id"])
    });
    summaries.collect()
}

#[test]
fn a_transaction_resumes_after_any_change_even_if_changes_share_an_lsn() {
    let changes = [(10, None, "1"), (10, None, "2"), (20, Some("1"), "3"), (30, None, "4")];
    for cut in 0..=changes.len() {
        let mut progress = covering(Coverage::Complete);
        let published = [capture(&mut progress, &changes[..cut]), capture(&mut progress, &changes)].concat();
        assert_eq!(published, ["c1", "c2", "d1", "c3", "c4"]);
    }
}

/// Resumes a snapshot in the region `east`.
fn interrupted_in(region: &str, failovers: u64) -> Progress {
    let mut progress = Progress::load(&[].into(), region, 0).unwrap();
    progress.cover(&table(), Coverage::UpTo(vec![KeyPart::Integer(20)]));
    resumed(progress, failovers)
}

fn resumed(mut progress: Progress, failovers: u64) -> Progress {
    let saved = progress.take_batch().positions.into_iter().map(|(key, json)| (key, json.unwrap()));
    Progress::load(&saved.collect(), "east", failovers).unwrap()
}

#[test]
fn a_snapshot_of_another_region_starts_again() {
    assert_eq!(interrupted_in("west", 0).coverage(&table()), Coverage::Stale);
    assert_eq!(interrupted_in("east", 1).coverage(&table()), Coverage::Stale, "another region may have continued it");
}

#[test]
fn a_table_without_a_position_is_stale_only_if_it_is_found_right_after_a_failover() {
    for (failovers, expected) in [(0, Coverage::Empty), (1, Coverage::Stale)] {
        let mut progress = resumed(Progress::load(&[].into(), "east", failovers).unwrap(), failovers);
        progress.reconcile(&[table()], &settings());
        assert_eq!(progress.coverage(&table()), expected);
        let mut progress = resumed(progress, failovers);
        let added = Table { oid: 2, name: "u".into(), ..table() };
        progress.reconcile(&[table(), added.clone()], &settings());
        assert_eq!(progress.coverage(&added), Coverage::Empty);
    }
}

#[test]
fn changes_beyond_an_interrupted_snapshot_are_left_to_the_next_one() {
    let mut progress = interrupted_in("east", 0);
    let changes = [(1, None, "9"), (2, None, "100"), (3, Some("20"), "21"), (4, Some("30"), "-1")];
    assert_eq!(capture(&mut progress, &changes), ["c9", "d20", "c-1"]);
}

#[test]
fn a_replaced_or_republished_table_is_stale_but_a_dropped_one_is_drained() {
    for changed in [Table { oid: 2, ..table() }, Table { membership: Some(7), ..table() }] {
        let mut progress = covering(Coverage::Complete);
        progress.reconcile(&[], &settings());
        assert_eq!(progress.coverage(&table()), Coverage::Complete);
        progress.reconcile(&[changed], &settings());
        assert!(progress.needs_snapshot(&table()));
        assert_eq!(progress.coverage(&table()), Coverage::Stale);
    }
}

#[test]
fn a_truncated_message_is_an_error() {
    let message = [b"w", &[0; 24][..], b"R\0\0\0\x01s\0t\0d\0\x01\x01id\0\0\0\0\x17\0\0\0\0"].concat();
    assert!(pgoutput::parse(&message).is_ok());
    assert!((0..message.len()).all(|length| pgoutput::parse(&message[..length]).is_err()));
}

#[test]
fn changes_beyond_an_interrupted_refresh_are_published() {
    let mut progress = resumed(covering(Coverage::Complete), 0);
    let refresh = Some(Refresh::After(vec![KeyPart::Integer(20)]));
    progress.set_refresh(&table(), refresh.clone());
    let mut progress = resumed(progress, 0);
    assert_eq!(progress.refresh(&table()), refresh);
    assert_eq!(capture(&mut progress, &[(1, Some("30"), "31")]), ["d30", "c31"]);
}

fn transaction(commit_lsn: u64, time_ms: u64) -> Transaction {
    Transaction { commit_lsn, time_ms, xid: 7 }
}

fn history() -> History {
    History { timeline: Some(2), last: Some(transaction(100, 1)), base_lsn: 10, ..History::default() }
}

/// Streams transactions, which are an LSN and a time, to a source at `position`.
fn is_same_log(confirmed_lsn: u64, position: u64, transactions: &[(u64, u64)]) -> bool {
    let mut replay = Replay::new(&history(), confirmed_lsn, position);
    let changes = transactions.iter().flat_map(|&(lsn, time_ms)| {
        let truncate = Message::Truncate { lsn, oids: Vec::new() };
        [Message::Begin(transaction(lsn, time_ms)), truncate, Message::Commit { end_lsn: lsn + 8 }]
    });
    let [first, last] = [confirmed_lsn, 900].map(|sent_lsn| [Message::KeepAlive { sent_lsn }]);
    let mut messages = first.into_iter().chain(changes).chain(last);
    messages.all(|message| replay.is_verified || replay.check(&message)) && replay.is_verified
}

#[test]
fn a_replay_accepts_only_the_log_that_was_read() {
    assert!(is_same_log(50, 200, &[(100, 1), (200, 2)]));
    assert!(is_same_log(100, 100, &[(100, 1), (150, 2)]), "an interrupted transaction");
    assert!(is_same_log(120, 200, &[]), "the last transaction is confirmed");
    assert!(!is_same_log(50, 200, &[]), "it is lost");
    assert!(!is_same_log(100, 100, &[(100, 2)]), "another has its LSN and ID");
    assert!(!is_same_log(50, 200, &[(100, 1), (150, 2)]), "one would be skipped");
    assert!(!is_same_log(120, 200, &[(150, 2)]));
}

#[test]
fn a_new_timeline_must_have_the_last_transaction_and_snapshot() {
    let file = "1\t0/8\tno recovery target\n\n2\t0/70\tno recovery target\n\n3\t0/F0\tat restore point\n";
    assert_eq!(history().fork_lsn(file), Some(0x70));
    assert_eq!(History { last: Some(transaction(0x70, 1)), ..history() }.fork_lsn(file), None);
    assert_eq!(History { base_lsn: 0x78, ..history() }.fork_lsn(file), None);
    assert_eq!(History { timeline: Some(4), ..history() }.fork_lsn(file), None, "a sibling");
}

#[test]
fn positions_without_a_history_or_layout_continue() {
    let stream = json!([{"version": 1, "system": 2, "database": 3}, {"commit_lsn": 90, "change_lsn": 0, "ordinal": 0}]);
    let rows = [("stream", stream), (r#"table/"public"."t""#, json!({"table": table(), "coverage": "complete"}))];
    let progress =
        Progress::load(&rows.map(|(key, json)| (key.to_owned(), json.to_string())).into(), "east", 0).unwrap();
    assert!(!progress.needs_snapshot(&table()));
    assert!(Replay::new(&progress.history, 50, 90).is_verified);
}

struct Writer(AtomicU64, watch::Sender<u64>);

#[async_trait::async_trait]
impl SourceWriter for Writer {
    async fn write(&self, _: Batch) -> Result<u64, Error> {
        Ok(self.0.fetch_add(1, Ordering::Relaxed))
    }

    fn durable(&self) -> watch::Receiver<u64> {
        self.1.subscribe()
    }
}

#[tokio::test]
async fn only_durable_batches_are_confirmed() {
    let writer = Writer(1.into(), watch::Sender::new(0));
    let publisher = Publisher::new(&writer);
    let mut progress = Progress::default();
    for lsn in [10, 20, 30] {
        progress.position = Position::before(lsn);
        publisher.flush(&mut progress).await.unwrap();
    }
    assert_eq!(publisher.durable_lsn(), 0);
    writer.1.send_replace(2);
    assert_eq!((publisher.durable_lsn(), publisher.written_lsn()), (20, 30));
}
