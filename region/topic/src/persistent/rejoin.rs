//! Passes inputs to the component with which a standby becomes a prefix of its primary's log again (`crate::rejoin`).

use crate::call::LinkKind;
use crate::log::requests::Ticket;
use crate::rejoin::{Demand, Rejoin};
use crate::{Topic, TopicEnv};
use base::RegionName;
use managed::SetName;

impl Topic {
    /// Called when the log is ready, before its tenure begins. If it was cut, stores what it derives from its entries again, and
    /// returns the last of those writes.
    ///
    /// # Errors
    /// The reason why the caller must abort the topic.
    pub(super) fn repair_after_cut(&mut self, env: &mut TopicEnv<'_>) -> Result<Option<Ticket>, String> {
        let log = &mut self.path.log;
        if log.tail_state().cut.is_none() || log.unfinished_cut().is_some() {
            return Ok(None);
        }
        self.checkpointing.checkpoint_now(&mut self.path, env);
        let limited = self.path.log.limit_to_end(env.now);
        limited.map(Some).map_err(|error| format!("the state of the log cannot be stored after its cut: {error}"))
    }

    /// Called when the topic has become ready.
    pub(super) fn open_rejoin(&mut self, repair: Option<Ticket>, env: &mut TopicEnv<'_>) {
        let log = &mut self.path.log;
        if let Some(last) = log.unfinished_cut() {
            log.cut_at_close(last);
            self.begin_close(env);
        } else if log.ledger().store().attached(SetName::Tail).is_some() {
            self.rejoin.or_default().open(repair, log);
        }
    }

    /// Called before a link is accepted.
    ///
    /// # Errors
    /// The reason why the link must be opened again later.
    pub(super) fn admit_copy(
        &mut self,
        from: &RegionName,
        kind: &LinkKind,
        env: &mut TopicEnv<'_>,
    ) -> Result<(), String> {
        let log = &mut self.path.log;
        let (LinkKind::Copy(offer), Some(role)) = (kind, log.copy_role()) else { return Ok(()) };
        let is_of_primary = (offer.tenure, offer.primary) == (role.tenure, role.primary);
        if !is_of_primary || env.core.region_number(from) != Some(role.primary) {
            return Ok(());
        }
        if log.tail_state().cut.is_none() && log.has_handed_over_more(offer, env.core) {
            return Ok(()); // The link's watermark shows the primary that it runs on old disks.
        }
        let is_needed = Rejoin::is_needed(offer, log);
        if is_needed && !self.account.has_counted_entries() {
            self.account.request_flush();
            return Err("the standby is counting the usage of its entries".to_owned());
        }
        if is_needed || self.rejoin.as_used().is_some() {
            self.rejoin.or_default().admit(offer, log, env)?;
        }
        if log.name().is_txn_log() {
            self.transactions.redo_records().record_prefix();
        }
        Ok(())
    }

    /// Runs whenever the log has no effects left.
    pub(super) fn settle_rejoin(&mut self, env: &mut TopicEnv<'_>) {
        while let Some(rejoin) = self.rejoin.if_used().filter(|_| self.path.log.is_ready()) {
            match rejoin.settle(&mut self.path, env) {
                Ok(Demand::Nothing) => return,
                Ok(Demand::Close) => return self.begin_close(env),
                Ok(Demand::ListLate(failover, cut)) => {
                    let is_listed = self.transactions.redo_records().list_late(failover, cut, &mut self.path.log, env);
                    if !is_listed {
                        return;
                    }
                    rejoin.handle_listed(&self.path.log);
                }
                Err(reason) => return self.abort(reason, env),
            }
        }
    }
}
