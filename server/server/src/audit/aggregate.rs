//! Aggregation of repeated denials into one audit line per second.
//!
//! **States**  The first denial of its kind from an address is written immediately and opens a window. Similar denials are
//! counted until the window ends; then one line reports the count and a new window starts. A window without denials closes.
//!
//! **Invariants**
//! - I1  changes are never aggregated: each gets its own line.
//! - I2  at most [`WINDOWS_MAX`] windows have distinct keys; all further denials are counted together.
//! - I3  every denial is reported: in its own line, or in the `repeated` count of another.
//!
//! **Out of scope**  Writing lines and reading the clock.

use auth::{AuditCaller, AuditEvent, AuditKind};
use base::{Mono, Now};
use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv6Addr, SocketAddr};
use std::time::Duration;

/// How long denials are counted before a line reports them.
const WINDOW: Duration = Duration::from_secs(1);
/// Maximum open windows. At two lines per window and second, it limits how fast denials fill their files.
const WINDOWS_MAX: usize = 100;

/// The contents of one audit line.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct AuditRecord {
    pub wall_ms: u64,
    pub event: Box<AuditEvent>,
    /// The number of events that the line represents.
    pub repeated: Option<u64>,
}

/// Groups denials: failed authentications by address only, denied requests also by caller, operation and object.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum GroupKey {
    Authentication { address: String },
    Authorization { address: String, caller: AuditCaller, request: String },
    Other,
}

#[derive(Debug)]
struct Window {
    ends: Mono,
    /// The number of unreported denials, and the latest of them.
    pending: Option<(u64, AuditRecord)>,
}

/// The open windows.
#[derive(Debug, Default)]
pub(super) struct Aggregator {
    windows: BTreeMap<GroupKey, Window>,
}

impl Aggregator {
    /// Adds an event. Returns the record to write immediately, if any.
    pub(super) fn push(&mut self, now: Now, wall_ms: u64, event: Box<AuditEvent>) -> Option<AuditRecord> {
        let mut record = AuditRecord { wall_ms, event, repeated: None };
        let Some(mut key) = GroupKey::of(&record.event) else { return Some(record) }; // I1
        if self.windows.len() >= WINDOWS_MAX && !self.windows.contains_key(&key) {
            key = GroupKey::Other; // I2
            record.event = Box::new(overflow_event(&record.event));
        }
        match self.windows.get_mut(&key) {
            Some(window) => {
                let count = window.pending.as_ref().map_or(0, |(count, _)| *count);
                window.pending = Some((count + 1, record)); // I3
                None
            }
            None => {
                self.windows.insert(key, Window { ends: now.mono + WINDOW, pending: None });
                Some(record)
            }
        }
    }

    /// When the next window ends.
    pub(super) fn next_deadline(&self) -> Option<Mono> {
        self.windows.values().map(|window| window.ends).min()
    }

    /// Returns the records of the windows that have ended.
    pub(super) fn on_deadline(&mut self, now: Now) -> Vec<AuditRecord> {
        let mut lines = Vec::new();
        self.windows.retain(|_, window| {
            if window.ends > now.mono {
                return true;
            }
            let Some(untold) = window.pending.take() else { return false };
            lines.push(counted(untold));
            window.ends = now.mono + WINDOW;
            true
        });
        lines
    }

    /// Flushes all windows at shutdown.
    pub(super) fn finish(&mut self) -> Vec<AuditRecord> {
        std::mem::take(&mut self.windows).into_values().filter_map(|window| window.pending).map(counted).collect()
    }
}

fn counted((count, record): (u64, AuditRecord)) -> AuditRecord {
    AuditRecord { repeated: Some(count), ..record }
}

impl GroupKey {
    /// `None` for events that are never aggregated.
    fn of(event: &AuditEvent) -> Option<Self> {
        let address = address_of(&event.peer);
        match event.kind {
            AuditKind::Login => Some(Self::Authentication { address }),
            AuditKind::Right => {
                let request = format!("{} {} {}", event.operation, event.object, event.request);
                Some(Self::Authorization { address, caller: event.caller.clone(), request })
            }
            AuditKind::Change => None,
        }
    }
}

/// The peer's IP address without the port. IPv6 addresses are grouped by /64, which one customer usually owns.
fn address_of(peer: &str) -> String {
    match peer.parse::<SocketAddr>().map(|address| address.ip().to_canonical()) {
        Ok(IpAddr::V4(address)) => address.to_string(),
        Ok(IpAddr::V6(address)) => {
            let [a, b, c, d, ..] = address.segments();
            Ipv6Addr::new(a, b, c, d, 0, 0, 0, 0).to_string()
        }
        Err(_) => peer.to_owned(),
    }
}

/// The placeholder event for denials beyond [`WINDOWS_MAX`] distinct keys.
fn overflow_event(event: &AuditEvent) -> AuditEvent {
    AuditEvent {
        kind: event.kind,
        result: event.result,
        caller: AuditCaller::default(),
        peer: "several".to_owned(),
        operation: String::new(),
        object: String::new(),
        request: String::new(),
        code: event.code.clone(),
        reason: format!("more than {WINDOWS_MAX} different refusals a second: the others are only counted"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(ms: u64) -> Now {
        Now { mono: Mono(ms * 1_000_000), wall_ms: ms }
    }

    fn auth_failure(peer: &str) -> Box<AuditEvent> {
        Box::new(AuditEvent::login_failed(peer, AuditCaller::default(), "no"))
    }

    fn denial(peer: &str, object: &str) -> Box<AuditEvent> {
        let asked = ("Produce".to_owned(), object);
        Box::new(AuditEvent::denied(peer, AuditCaller::default(), asked, "AuthorizationError", "no"))
    }

    fn change() -> Box<AuditEvent> {
        Box::new(AuditEvent { kind: AuditKind::Change, ..*auth_failure("10.0.0.1:1") })
    }

    /// Feeds `event` at `ms` and runs what is due before.
    fn feed(aggregator: &mut Aggregator, ms: u64, event: Box<AuditEvent>, lines: &mut Vec<AuditRecord>) {
        if aggregator.next_deadline().is_some_and(|due| due <= at(ms).mono) {
            lines.extend(aggregator.on_deadline(at(ms)));
        }
        lines.extend(aggregator.push(at(ms), ms, event));
    }

    #[test]
    fn a_flood_from_one_address_is_one_line_a_second_that_counts_it() {
        let mut aggregator = Aggregator::default();
        let mut lines = Vec::new();
        for ms in 0..3500 {
            feed(&mut aggregator, ms, auth_failure(&format!("10.0.0.7:{}", 1000 + ms)), &mut lines);
        }
        let counts: Vec<(u64, Option<u64>)> = lines.iter().map(|line| (line.wall_ms, line.repeated)).collect();
        assert_eq!(counts, [(0, None), (999, Some(999)), (1999, Some(1000)), (2999, Some(1000))]);
        let rest = aggregator.finish();
        assert_eq!(rest.iter().map(|line| line.repeated).collect::<Vec<_>>(), [Some(500)], "Aggregator I3");
    }

    #[test]
    fn isolated_denials_are_not_aggregated() {
        let mut aggregator = Aggregator::default();
        let mut lines = Vec::new();
        for ms in [0, 1500, 3000] {
            feed(&mut aggregator, ms, auth_failure("10.0.0.7:1"), &mut lines);
        }
        assert!(lines.len() == 3 && lines.iter().all(|line| line.repeated.is_none()), "{lines:?}");
        assert!(aggregator.on_deadline(at(5000)).is_empty());
        assert_eq!(aggregator.next_deadline(), None, "a window without refusals closes");
    }

    #[test]
    fn different_addresses_and_objects_are_counted_separately() {
        let mut aggregator = Aggregator::default();
        let mut lines = Vec::new();
        let events = [
            auth_failure("10.0.0.7:1"),
            auth_failure("10.0.0.8:1"),
            auth_failure("[2001:db8::1]:1"),
            auth_failure("[2001:db8:0:1::1]:1"),
        ];
        for event in events.into_iter().chain([denial("10.0.0.7:1", "a"), denial("10.0.0.7:1", "b")]) {
            feed(&mut aggregator, 0, event, &mut lines);
        }
        assert_eq!(lines.len(), 6);
        for event in
            [auth_failure("[2001:db8::ffff]:1"), auth_failure("[::ffff:10.0.0.7]:1"), denial("10.0.0.7:2", "b")]
        {
            feed(&mut aggregator, 1, event, &mut lines);
        }
        assert_eq!(lines.len(), 6, "the same network, the same address, the same permission");
    }

    #[test]
    fn changes_are_never_aggregated() {
        let mut aggregator = Aggregator::default();
        let mut lines = Vec::new();
        (0..5).for_each(|_| feed(&mut aggregator, 0, change(), &mut lines));
        assert_eq!(lines.len(), 5, "Aggregator I1");
    }

    #[test]
    fn a_flood_from_everywhere_is_bounded_and_counted() {
        let mut aggregator = Aggregator::default();
        let mut lines = Vec::new();
        for n in 0..10_000_u64 {
            feed(&mut aggregator, n / 5, denial("10.0.0.7:1", &format!("topic {n}")), &mut lines);
        }
        lines.extend(aggregator.finish());
        let record: u64 = lines.iter().map(|line| line.repeated.unwrap_or(1)).sum();
        assert_eq!(record, 10_000, "Aggregator I3");
        assert!(lines.len() <= 3 * (WINDOWS_MAX + 1), "Aggregator I2: {} lines in two seconds", lines.len());
        assert!(lines.iter().any(|line| line.event.peer == "several" && line.repeated.is_some()));
    }
}
