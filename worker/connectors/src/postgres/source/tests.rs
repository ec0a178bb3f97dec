//! Tests of positions, coverage and confirmations.

use super::capture::Capture;
use super::catalog::Table;
use super::pgoutput::{self, Cell, Change, Column, Message, Transaction};
use super::progress::{Coverage, KeyPart, Position, Progress};
use super::publisher::Publisher;
use crate::framework::{Batch, Error, SourceWriter};
use crate::postgres::settings::SourceSettings;
use serde_json::{Value, json};
use std::sync::atomic::{AtomicU64, Ordering};
use tokio::sync::watch;

fn settings() -> SourceSettings {
    let settings =
        json!({"tables": ["t"], "format": "events", "snapshot": true, "snapshotVersion": 1, "database": "d"});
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
    let mut apply = |message| assert!(capture.apply(message, progress).unwrap().is_none());
    apply(Message::Begin(Transaction { commit_lsn: 100, time_ms: 1, xid: 1 }));
    apply(Message::Relation { oid: 1, columns: vec![Column { name: "id".into(), kind: 23.into(), is_key: true }] });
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
        let (mut progress, added) = (resumed(progress, failovers), Table { oid: 2, name: "u".into(), ..table() });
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
        assert_eq!(progress.reconcile(&[changed], &settings()).len(), 1);
        assert_eq!(progress.coverage(&table()), Coverage::Stale);
    }
}

#[test]
fn a_truncated_message_is_an_error() {
    let message = [b"w", &[0; 24][..], b"R\0\0\0\x01s\0t\0d\0\x01\x01id\0\0\0\0\x17\0\0\0\0"].concat();
    assert!(pgoutput::parse(&message).is_ok());
    assert!((0..message.len()).all(|length| pgoutput::parse(&message[..length]).is_err()));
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
    let (publisher, mut progress) = (Publisher::new(&writer), Progress::default());
    for lsn in [10, 20, 30] {
        progress.position = Position::before(lsn);
        publisher.flush(&mut progress).await.unwrap();
    }
    assert_eq!(publisher.durable_lsn(), 0);
    writer.1.send_replace(2);
    assert_eq!((publisher.durable_lsn(), publisher.written_lsn()), (20, 30));
}
