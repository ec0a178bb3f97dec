//! Incremental collection of the per-subscription part of `stats` and `internalStats`, for topics with thousands of
//! subscriptions.
//!
//! A subscription that exists throughout is in the result, with its stats as of the step that reached it.
//!
//! **Out of scope**  The other stats (`stats`), the age of the backlog (`requests`).
//!
//! **Tests**  `region/broker/src/topic_tests/scale.rs`.

use crate::log::TopicLog;
use crate::subscriptions::Subscriptions;
use api::io::AdminId;
use api::stats::{BacklogAgeScope, CursorInternals, SubscriptionLag, SubscriptionStats};
use base::Now;
use context::work::WorkMeter;
use managed::CursorId;
use std::collections::BTreeMap;
use subscription::Subscription;

/// Work units for the stats of one subscription or consumer.
const ITEM_UNITS: u64 = 4;

/// The stats collected so far, by subscription or cursor name.
#[derive(Debug)]
pub(crate) enum Collected {
    Stats(Option<BacklogAgeScope>, BTreeMap<String, SubscriptionStats>),
    Internal(BTreeMap<String, CursorInternals>),
}

/// One stats request in progress.
#[derive(Debug)]
pub(crate) struct StatsJob {
    pub id: AdminId,
    pub collected: Collected,
    /// `None` until the job first runs.
    left: Option<Vec<CursorId>>,
}

pub(super) fn sub_stats(sub: &Subscription, log: &TopicLog, now: Now) -> SubscriptionStats {
    let mut stats = sub.stats(log.ledger(), now);
    let compacted = sub.acks.compacted_backlog(log.ledger(), log.compacted());
    stats.backlog.msg_backlog += compacted;
    stats.backlog.msg_backlog_no_delayed += compacted;
    sub.count_delayed(log.ledger(), log.delays(), &mut stats.backlog);
    stats
}

/// Adds the lag as far as it is known without a read.
fn with_lag(stats: SubscriptionStats) -> SubscriptionStats {
    let lag = SubscriptionLag { messages: stats.backlog.msg_backlog_no_delayed, since_ms: None };
    SubscriptionStats { lag: Some(lag), ..stats }
}

impl StatsJob {
    pub(crate) fn stats(id: AdminId, ages: Option<BacklogAgeScope>) -> Self {
        Self { id, collected: Collected::Stats(ages, BTreeMap::new()), left: None }
    }

    pub(crate) fn internal_stats(id: AdminId) -> Self {
        Self { id, collected: Collected::Internal(BTreeMap::new()), left: None }
    }

    /// Collects one cursor, and more while the budget lasts; true when none is left.
    pub(crate) fn advance(
        &mut self,
        subs: &Subscriptions,
        log: &TopicLog,
        internals: impl Fn(&managed::Cursor) -> CursorInternals,
        now: Now,
        work: &mut WorkMeter,
    ) -> bool {
        let ledger = log.ledger();
        let left = self.left.get_or_insert_with(|| ledger.cursors().iter().map(|(id, _)| id).collect());
        while let Some(id) = left.pop() {
            let Some(cursor) = ledger.cursor(id) else { continue };
            let sub = subs.of_cursor(ledger, id);
            match &mut self.collected {
                Collected::Stats(Some(BacklogAgeScope::Lag), all) => {
                    let of_clients = sub.filter(|sub| !sub.is_internal());
                    all.extend(of_clients.map(|sub| (sub.name().to_string(), with_lag(sub_stats(sub, log, now)))))
                }
                Collected::Stats(_, all) => {
                    all.extend(sub.map(|sub| (sub.name().to_string(), sub_stats(sub, log, now))))
                }
                Collected::Internal(all) => {
                    let mut one = internals(cursor);
                    sub.into_iter().for_each(|sub| sub.fill_read_state(ledger, &mut one));
                    all.insert(cursor.name().to_owned(), one);
                }
            }
            work.add(ITEM_UNITS * (1 + sub.map_or(0, |sub| sub.consumers.len())) as u64);
            if work.is_spent() {
                break;
            }
        }
        left.is_empty()
    }
}
