//! Links of a topic that may have been restored from an old disk.
//!
//! A remote watermark that is not in the log means that the log lost its end, or that another node has taken the topic
//! over and sent more. A cursor write tells the two apart, because a takeover fences the cursor ledger. Only after it succeeds does
//! the sender treat the watermark as unknown.
//!
//! If the standbys are exact copies, a link also shows that the primary or a standby has less than it had (ADR 0065, section 7).
//!
//! **Tests**  `region/broker/src/topic_tests/restored.rs`; `region/broker/src/topic_tests/auto_failover/rebuilds.rs`.

use crate::TopicEnv;
use crate::log::TopicLog;
use crate::log::requests::Requester;
use crate::replication::links::Links;
use crate::settings::CopyRole;
use base::{Position, RegionName};
use context::BrokerContext;
use context::outbox::TopicEvent;
use link::{LinkAlarm, LinkPhase};
use wire::region::RegionFrame;

/// An `Opened` frame that waits for the cursor write with this context.
pub(crate) struct OwnershipCheck {
    ctx: u64,
    opened: RegionFrame,
}

impl Links {
    /// Whether an exact copy has entries of this log that the primary has lost.
    pub(crate) fn is_ahead(&self, region: &RegionName, log: &TopicLog, core: &BrokerContext) -> bool {
        let Some(sender) = self.out.get(region).and_then(|link| link.sender.as_ref()) else { return false };
        let resume = sender.resume();
        if !log.is_copy_primary() || resume.diverged_at == Position::EARLIEST {
            return false;
        }

        // The entries could also be of an earlier topic of this name, if the standby can have missed its deletion.
        let namespace = log.name().namespace();
        let has_all_deletions = core.own_failover(namespace).is_some_and(|auto| auto.is_eligible(region))
            && core.directory.evicted_generation(namespace).is_none();
        resume.last_forwarded.is_some() || has_all_deletions
    }

    /// Handles the alarms that show that one end of the link to an exact copy has lost entries.
    pub(crate) fn handle_copy_alarm(
        &mut self,
        region: &RegionName,
        alarm: &LinkAlarm,
        log: &TopicLog,
        env: &mut TopicEnv<'_>,
    ) {
        if !log.is_copy_primary() {
            return;
        }
        match alarm {
            LinkAlarm::CopyAhead { .. } if self.is_ahead(region, log, env.core) => {
                env.out.notify(TopicEvent::StandbyAhead { topic: log.name().clone(), region: region.clone() });
            }
            LinkAlarm::RemoteLostAcked { acked, .. } => self.replicas.or_default().record_loss(region, *acked),
            _ => (),
        }
    }

    /// The `Opened` frame that has waited for this cursor write, with its region.
    pub(crate) fn take_checked_frame(&mut self, ctx: u64) -> Option<(RegionName, RegionFrame)> {
        let mut links = self.out.iter_mut();
        let (region, link) = links.find(|(_, link)| link.check.as_ref().is_some_and(|check| check.ctx == ctx))?;
        let check = link.check.take()?;
        Some((region.clone(), check.opened))
    }

    /// Holds back an `Opened` frame whose watermark is not in the log; false for any other frame.
    pub(crate) fn check_watermark(
        &mut self,
        region: &RegionName,
        frame: &RegionFrame,
        log: &mut TopicLog,
        env: &TopicEnv<'_>,
    ) -> bool {
        let RegionFrame::Opened { watermark: Some(watermark), .. } = frame else { return false };
        let chain = log.chain();
        if *watermark <= chain.dropped_up_to() || chain.contains(*watermark) || chain.is_lost(*watermark) {
            return false;
        }
        // A standby has compared the entries of earlier tenures itself.
        let is_earlier = |role: CopyRole| watermark.ledger.tenure() < role.tenure;
        let is_of_former_copy =
            log.common_end() > Position::EARLIEST && watermark.ledger.tenure() <= log.common_end().ledger.tenure();
        if log.copy_role().is_some_and(is_earlier) || is_of_former_copy {
            return false;
        }
        let Some(link) = self.out.get_mut(region) else { return false };
        let is_opening = link.sender.as_ref().is_some_and(|sender| sender.phase() == LinkPhase::Opening);
        if is_opening && let Some(cursor) = log.ledger().cursor(link.cursor) {
            // The write changes nothing; it only shows whether the cursor ledger is fenced.
            let ctx = log.set_cursor_properties(Requester::Link, env.now, link.cursor, cursor.properties().clone());
            link.check = Some(Box::new(OwnershipCheck { ctx, opened: frame.clone() }));
        }
        true
    }
}
