//! With a largest loss of 0, a cancellation or reschedule is confirmed only once it survives its region (ADR 0065, section 4).
//!
//! **Invariants**
//! - I1  in the primary, no change succeeds while a standby that is not barred lacks it.
//! - I2  in a standby, no change succeeds while the primary lacks it.
//!
//! **Tests**  `region/broker/src/topic_tests/copies/delays.rs` checks I1 and I2.

use crate::TopicEnv;
use crate::call::reply::{fail, reply};
use crate::data_path::DataPath;
use crate::delayed::regions::EditExchange;
use crate::replication::copy::lead::request_bar;
use api::admin_command::{AdminReply, FailureKind};
use api::io::AdminId;
use base::{Mono, RegionName};
use context::BrokerContext;
use std::collections::VecDeque;
use std::time::Duration;

/// How often waiting changes look for a bar, and ask for one once they have waited as long as a receipt would.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Debug)]
struct SavedChange {
    id: AdminId,
    saved_at: Mono,
}

/// The changes that are saved in this region and have no response yet, oldest first.
#[derive(Debug, Default)]
pub(super) struct Confirmations {
    waiting: VecDeque<SavedChange>,
    check_at: Option<Mono>,
}

/// The regions that must have a change before it is confirmed.
pub(super) fn awaited_regions<'a>(path: &'a DataPath, core: &'a BrokerContext) -> Vec<&'a RegionName> {
    let namespace = path.log.name().namespace();
    if path.publishing.queue.withholds_entries(&path.log) {
        let standbys = path.log.settings().remote_regions.iter();
        return standbys.filter(|region| !core.is_barred(namespace, region)).collect(); // I1
    }

    let Some(record) = core.primary_record(namespace).filter(|_| path.log.is_copy_standby()) else { return Vec::new() };
    let is_lossless = record.running_failover().is_some_and(|auto| auto.settings.is_lossless());
    record.home.iter().filter(|_| is_lossless).collect() // I2
}

impl Confirmations {
    pub(super) fn len(&self) -> usize {
        self.waiting.len()
    }

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        self.check_at
    }

    pub(super) fn push(&mut self, id: AdminId, now: Mono) {
        self.waiting.push_back(SavedChange { id, saved_at: now });
    }

    /// Responds to the changes that the awaited regions have.
    pub(super) fn settle(&mut self, exchange: &EditExchange, path: &DataPath, env: &mut TopicEnv<'_>) {
        let now = env.now.mono;
        while let Some(oldest) = self.waiting.front() {
            let awaited = awaited_regions(path, env.core).into_iter();
            let lacking: Vec<RegionName> =
                awaited.filter(|region| !exchange.has_confirmed(region, oldest.saved_at)).cloned().collect();
            if lacking.is_empty() {
                reply(env.out, oldest.id, AdminReply::Done);
                self.waiting.pop_front();
                continue;
            }

            let is_due = self.check_at.take_if(|at| *at <= now).is_some();
            self.check_at.get_or_insert(now + CHECK_INTERVAL);
            let is_overdue = path.publishing.queue.bar_delay().is_some_and(|delay| oldest.saved_at + delay <= now);
            if is_due && is_overdue {
                lacking.iter().for_each(|region| request_bar(region, &path.log, env));
            }
            return;
        }
        self.check_at = None;
    }

    pub(super) fn fail_all(&mut self, reason: &str, env: &mut TopicEnv<'_>) {
        for change in std::mem::take(self).waiting {
            fail(env.out, change.id, FailureKind::Unavailable, reason);
        }
    }
}
