//! The log's part in the storage class `object`, mainly its flow control (`context::limits::journal`).

use super::{Phase, TopicLog};
use crate::TopicEnv;
use context::limits::journal::ENTRY_OVERHEAD_BYTES;
use context::{BrokerContext, offload_rules};
use managed::OffloadRule;
use tenancy::EffectiveOffload;

impl TopicLog {
    /// Whether pending entries wait for the store. After a change of class they first wait for the last ledger on the disks.
    pub(crate) fn writes_to_journal(&self) -> bool {
        self.settings.is_object
            && self
                .ledger
                .store()
                .record()
                .ledgers
                .last()
                .is_none_or(|last| last.closed_ms.is_some() || last.is_in_journal())
    }

    pub(crate) fn has_journal_ledgers(&self) -> bool {
        self.ledger.store().record().ledgers.iter().any(|ledger| ledger.is_in_journal())
    }

    /// Reports the in-flight bytes to the window of the topic's class.
    pub fn report_in_flight(&self, env: &mut TopicEnv<'_>) {
        let now = env.now.mono;
        let tenant = self.name.tenant();
        let appender = self.ledger.appender();
        let to_disks = if self.is_gone() || self.writes_to_journal() { 0 } else { appender.in_flight_bytes() };
        env.limits.shares.observe(now, tenant, self.slot, to_disks);
        if matches!(self.phase, Phase::Deleting | Phase::Gone { .. }) {
            return env.limits.journal.abandon(now, tenant, self.slot);
        }
        let bytes = appender.pending_bytes() + appender.pending() as u64 * ENTRY_OVERHEAD_BYTES;
        env.limits.journal.observe(now, tenant, self.slot, bytes, self.writes_to_journal());
    }

    /// Whether messages are refused until the object store responds.
    pub(crate) fn is_store_stalled(&self, env: &TopicEnv<'_>) -> bool {
        let journal = &env.limits.journal;
        journal.is_stalled(self.slot) || (self.settings.is_object && journal.is_exhausted(env.ingress.journal_window()))
    }

    pub(crate) fn stall_reason(&self) -> String {
        format!(
            "topic {} has messages of the storage class object, and the object store does not confirm writes; try again, and \
             check the store with `meridian doctor`",
            self.name
        )
    }

    /// Whether an entry from another region must wait for the object store.
    pub(crate) fn is_journal_full(&self, env: &TopicEnv<'_>) -> bool {
        self.is_store_stalled(env)
            || (self.settings.is_object && !env.limits.journal.has_room_for_links(env.ingress.journal_window()))
    }

    /// Ledgers must leave their journal even if the policy names a forbidden bucket. They then stay in the default one.
    pub(super) fn offload_rule(&self, core: &BrokerContext) -> Option<OffloadRule> {
        self.settings.offload_rule(&self.name, core).ok().or_else(|| {
            let uses_journal = self.settings.is_object || self.has_journal_ledgers();
            let policy = uses_journal.then(EffectiveOffload::default)?;
            offload_rules::rule(core, self.name.namespace(), &policy).ok()
        })
    }

    /// Whether messages are refused for lack of disk space.
    pub fn is_disk_full(&self, core: &BrokerContext) -> bool {
        core.is_log_full() && !self.settings.is_object
    }
}
