//! Decides when a topic may free ledgers in the middle of its log.
//!
//! **Invariants**
//! - I1  a ledger is freed only after every other region has confirmed its acknowledgements of replicated subscriptions, because
//!   the cursors forget them with the ledger.
//! - I2  a compacted topic frees only its oldest ledgers. Otherwise a value could outlast its tombstone, and return in a restore.
//!
//! **Tests**  `region/broker/src/topic_tests/delayed_backlog.rs`.

use super::ReplicatedSubs;
use crate::TopicEnv;
use crate::log::TopicLog;
use crate::replication::links::Links;
use crate::subscriptions::Subscriptions;
use managed::FreeRule;

impl ReplicatedSubs {
    /// Runs after every input of a ready topic.
    pub(crate) fn settle_freeing(
        &mut self,
        log: &mut TopicLog,
        subs: &Subscriptions,
        links: &Links,
        env: &TopicEnv<'_>,
    ) {
        if log.keeps_latest_values() {
            return log.set_free_rule(env.now, FreeRule::Never); // I2
        }
        if self.state.by_sub.is_empty() {
            return log.set_free_rule(env.now, FreeRule::Acknowledged);
        }
        let has_new_acks = |id| subs.by_id.get(id).is_some_and(|sub| sub.merger.has_new_acks());
        if !log.ledger().cursors().has_freeable_ledgers() {
            self.state.or_default().freeable_at = None;
        } else if self.state.freeable_at.is_none() && !self.state.by_sub.keys().any(has_new_acks) {
            self.state.or_default().freeable_at = Some(env.now.mono);
        }
        let mut regions = log.settings().remote_regions.iter().filter(|region| !links.declined.contains(region));
        let is_confirmed = |at| regions.all(|to| self.state.by_sub.values().all(|sub| sub.has_confirmed_until(to, at)));
        if self.state.freeable_at.is_some_and(is_confirmed) {
            self.state.or_default().freeable_at = None;
            log.set_free_rule(env.now, FreeRule::Acknowledged); // I1
        }
        log.set_free_rule(env.now, FreeRule::Paused);
    }
}
