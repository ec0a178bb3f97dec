//! The audit writer thread, its queue, and full disks.

use super::{Aggregator, AuditLog, DENIALS_MAX, DROPPED, QUEUE_MAX, QueueItem, Sink, Writer};
use crate::ServerConfig;
use crate::clock::Clock;
use crate::config::AuditTarget;
use crate::metrics::ServerMetrics;
use ::auth::{AuditCaller, AuditEvent, AuditKind, AuditResult};
use base::{Mono, Now, RegionName};
use std::io::{self, ErrorKind};
use std::path::Path;
use std::sync::{Arc, Mutex};

fn auth_failure(peer: &str) -> Box<AuditEvent> {
    Box::new(AuditEvent::login_failed(peer, AuditCaller::default(), "no"))
}

fn change(object: &str) -> Box<AuditEvent> {
    let event = *auth_failure("10.0.0.1:1");
    Box::new(AuditEvent { kind: AuditKind::Change, result: AuditResult::Allowed, object: object.to_owned(), ..event })
}

fn region() -> RegionName {
    RegionName::parse("east").unwrap()
}

fn config(data: &Path) -> ServerConfig {
    let mut config = ServerConfig::standalone(data.to_owned(), region());
    config.audit.enabled = Some(true);
    config
}

/// The value of `meridian_audit_dropped_total`.
fn dropped(metrics: &ServerMetrics) -> String {
    let text = metrics.text();
    let line = text.lines().find(|line| line.starts_with(DROPPED)).unwrap();
    line.rsplit_once(' ').unwrap().1.to_owned()
}

#[test]
fn without_authentication_the_audit_log_is_off_by_default() {
    let dir = tempfile::tempdir().unwrap();
    let mut config = ServerConfig::standalone(dir.path().to_owned(), region());
    assert!(!config.is_audited());
    let (log, thread) = AuditLog::start(&config, Clock::start(), &ServerMetrics::new(&region())).unwrap();
    log.write(change("x"));
    thread.finish();
    assert!(!dir.path().join("audit").exists());
    config.auth.authentication_enabled = true;
    assert!(config.is_audited());
    config.audit.enabled = Some(false);
    assert!(!config.is_audited());
}

#[test]
fn everything_is_in_its_file_when_the_log_has_ended() {
    let dir = tempfile::tempdir().unwrap();
    let metrics = ServerMetrics::new(&region());
    let (log, thread) = AuditLog::start(&config(dir.path()), Clock::start(), &metrics).unwrap();
    for n in 0..100 {
        log.write(change(&format!("tenant t{n}")));
        log.write(auth_failure("10.0.0.7:1"));
    }
    thread.finish();
    log.write(change("after the end")); // Goes to the server log without blocking.
    let read = |name: &str| std::fs::read_to_string(dir.path().join("audit").join(name)).unwrap();
    let changes = read("changes.jsonl");
    assert_eq!(changes.lines().count(), 100);
    assert!(changes.lines().last().unwrap().contains("\"object\":\"tenant t99\""));
    let refusals: Vec<serde_json::Value> =
        read("refusals.jsonl").lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    let reported: u64 = refusals.iter().map(|line| line["repeated"].as_u64().unwrap_or(1)).sum();
    assert_eq!(reported, 100);
    assert!(refusals.len() < 100, "a flood is counted");
    assert_eq!(dropped(&metrics), "0");
}

#[test]
fn a_directory_that_cannot_be_created_is_named() {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("file"), "").unwrap();
    let mut config = config(dir.path());
    config.audit.target = AuditTarget::Dir(dir.path().join("file/audit"));
    let error = AuditLog::start(&config, Clock::start(), &ServerMetrics::new(&region())).unwrap_err();
    assert!(error.to_string().contains("file/audit"), "{error}");
}

#[test]
fn a_full_queue_drops_refusals_first_and_counts_them() {
    let metrics = ServerMetrics::new(&region());
    let (log, queued) = AuditLog::queue(Clock::start(), &metrics, Default::default());
    (0..DENIALS_MAX + 10).for_each(|_| log.write(auth_failure("10.0.0.7:1")));
    assert_eq!(dropped(&metrics), "10");
    let room = QUEUE_MAX - DENIALS_MAX;
    (0..room + 1).for_each(|n| log.write(change(&n.to_string())));
    let kept = queued
        .try_iter()
        .filter(|entry| matches!(entry, QueueItem::Event { event, .. } if event.kind == AuditKind::Change));
    assert_eq!(kept.count(), room, "AuditLog I2; the last one is in the server's log");
    assert_eq!(dropped(&metrics), "10", "changes are not counted as lost: the server's log has them");
}

/// A disk with this many free bytes.
fn disk(room: &Arc<Mutex<usize>>) -> impl FnMut(&str) -> io::Result<()> + Send + use<> {
    let room = Arc::clone(room);
    move |line| {
        let mut left = room.lock().unwrap();
        *left = left.checked_sub(line.len()).ok_or(ErrorKind::StorageFull)?;
        Ok(())
    }
}

#[test]
fn a_full_disk_blocks_nothing_and_writing_resumes_when_space_is_freed() {
    let metrics = ServerMetrics::new(&region());
    let (log, _queued) = AuditLog::queue(Clock::start(), &metrics, Default::default());
    let shared = Arc::clone(&log.0.as_ref().unwrap().shared);
    let room = Arc::new(Mutex::new(0));
    let changes = Sink::new("changes", disk(&room));
    let denials = Sink::new("refusals", disk(&room));
    let mut writer = Writer {
        tenants: Default::default(),
        aggregator: Aggregator::default(),
        changes,
        denials,
        shared: Arc::clone(&shared),
    };
    let at = |ms: u64| Now { mono: Mono(ms * 1_000_000), wall_ms: ms };
    let take = |writer: &mut Writer, ms: u64, event: Box<AuditEvent>| {
        shared.queued_denials.fetch_add(1, std::sync::atomic::Ordering::Relaxed);
        writer.handle_event(at(ms), ms, event);
    };
    take(&mut writer, 0, change("a"));
    take(&mut writer, 0, auth_failure("10.0.0.7:1"));
    take(&mut writer, 1, auth_failure("10.0.0.7:1"));
    take(&mut writer, 2, auth_failure("10.0.0.7:1"));
    writer.on_deadline(at(1000));
    assert!(writer.changes.is_broken && writer.denials.is_broken);
    assert_eq!(dropped(&metrics), "3", "AuditLog I3: the first and the two that a line would have counted");
    *room.lock().unwrap() = 10_000;
    take(&mut writer, 3000, change("b"));
    take(&mut writer, 3000, auth_failure("10.0.0.8:1"));
    assert!(!writer.changes.is_broken && !writer.denials.is_broken);
    assert_eq!(dropped(&metrics), "3");
}
