//! Evicts the coordinator of a namespace whose groups have no members (ADR 0075).
//!
//! **Tests**  `region/broker/src/topic_tests/eviction/coordinators.rs`.

use super::{GroupHost, Namespace, State};
use crate::TopicEnv;
use crate::log::TopicLog;
use crate::summary::{Idle, spans_regions};
use base::Now;
use context::BrokerContext;
use groups::{Coordinator, GroupsSummary};
use std::time::Duration;

/// A coordinator drops some messages while it loads. It stays for longer than their senders wait before they repeat them.
const LOADED_TIME_MIN: Duration = Duration::from_secs(10);
/// With more ledgers than this, a small table writes a snapshot when it is loaded.
const LEDGERS_MAX: usize = 3;

/// Each load adds a ledger, and only a snapshot lets the log be trimmed. A table that is hardly written would never need one.
pub(super) fn bound_ledgers(coordinator: &mut Coordinator, log: &TopicLog, core: &BrokerContext) {
    let may_be_evicted = core.options.evicts_topics() && !spans_regions(log.name().namespace(), core);
    if may_be_evicted && coordinator.is_small() && log.chain().ledgers().len() > LEDGERS_MAX {
        coordinator.table_mut().restart_snapshot();
    }
}

impl GroupHost {
    /// False in every topic but a coordinator's.
    pub(crate) fn may_be_evicted(&self, log: &TopicLog, core: &BrokerContext) -> bool {
        matches!(self.0.as_deref(), Some(State::Running { coordinator, .. }) if coordinator.is_unused())
            && !spans_regions(log.name().namespace(), core)
    }

    pub(crate) fn idle(&self, now: Now) -> Idle {
        match self.0.as_deref() {
            None => Idle::Forever,
            Some(State::Loading { .. } | State::Corrupt) => Idle::No,
            Some(State::Running { coordinator, txns, writer, pager, held, loaded_at, .. }) => {
                let has_work = coordinator.has_work()
                    || txns.is_ending()
                    || writer.is_writing()
                    || pager.next_deadline().is_some()
                    || held.count > 0;
                if has_work || now.mono < *loaded_at + LOADED_TIME_MIN {
                    return Idle::No;
                }
                Idle::until(coordinator.next_deadline(), now)
            }
        }
    }

    /// `None` in every topic but a coordinator's.
    pub(crate) fn summarize(&mut self, log: &TopicLog, env: &TopicEnv<'_>) -> Option<Box<GroupsSummary>> {
        let Some(State::Running { coordinator, .. }) = self.0.as_deref_mut() else { return None };
        let catalog = Namespace { name: log.name().namespace(), caller: None, core: env.core };
        Some(Box::new(coordinator.summarize(&catalog)))
    }
}
