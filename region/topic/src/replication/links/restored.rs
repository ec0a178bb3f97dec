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
use link::copy::ends::{self, Comparison};
use link::{LinkAlarm, LinkPhase};
use std::time::Duration;
use wire::region::{CopyOffer, RegionFrame};

/// The longest time for which a topic's publishes wait for a connected standby that does not accept the link.
const COMPARISON_TIMEOUT: Duration = Duration::from_secs(2);

/// An `Opened` frame that waits for the cursor write with this context.
pub(crate) struct OwnershipCheck {
    ctx: u64,
    opened: RegionFrame,
}

impl Links {
    /// Whether a primary that has just started must not append yet. On old disks it would give new entries the positions and offsets of
    /// those that it has lost, and the standbys would take them for the same.
    pub(crate) fn awaits_comparison(&mut self, log: &TopicLog, env: &TopicEnv<'_>) -> bool {
        let now = env.now.mono;
        if !env.core.restarted_copies.contains(log.name().namespace(), now) {
            return false;
        }
        let mut is_waiting = false;
        for (region, link) in &mut self.out {
            let is_streaming = link.sender.as_ref().is_some_and(|sender| sender.phase() == LinkPhase::Streaming);
            if is_streaming {
                link.standby.or_default().compare_until = Some(now);
            } else if env.core.is_region_up(region) && !link.is_suspended {
                let until = link.standby.or_default().compare_until.get_or_insert(now + COMPARISON_TIMEOUT);
                is_waiting |= now < *until;
            }
        }
        is_waiting
    }

    /// Whether an exact copy has entries of this log that the primary has lost.
    pub(crate) fn is_ahead(&self, region: &RegionName, log: &TopicLog, core: &BrokerContext) -> bool {
        let Some(sender) = self.out.get(region).and_then(|link| link.sender.as_ref()) else { return false };
        let resume = sender.resume();
        if !log.is_copy_primary() || resume.diverged_at == Position::EARLIEST {
            return false;
        }

        // A standby shows such a watermark only if this region has confirmed it (`TopicLog::has_handed_over_more`).
        if log.copy_role().is_some_and(|role| resume.diverged_at.ledger.tenure() < role.tenure) {
            return true;
        }

        // The entries could also be of an earlier topic of this name, if the standby can have missed its deletion. Those would precede
        // all entries of this log.
        let chain = log.chain();
        let follows_own_entry =
            chain.dropped_up_to() > Position::EARLIEST || chain.contains(chain.clamp(resume.diverged_at));
        let namespace = log.name().namespace();
        let has_all_deletions = core.own_failover(namespace).is_some_and(|auto| auto.is_eligible(region))
            && core.directory.evicted_generation(namespace).is_none();
        resume.last_forwarded.is_some() || follows_own_entry || has_all_deletions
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

    /// Notes whether a standby that accepts its link has entries of an earlier tenure that this log passes over. If so, the link must
    /// open again, with an offer that makes the standby set them aside.
    pub(crate) fn finds_other_history(&mut self, region: &RegionName, frame: &RegionFrame, log: &TopicLog) -> bool {
        let RegionFrame::Opened { link: number, watermark, .. } = *frame else { return false };
        let Some(role) = log.copy_role().filter(|role| role.is_primary) else { return false };
        let Some(link) = self.out.get_mut(region) else { return false };
        let is_awaited = |sender: &link::LinkSender| {
            sender.phase() == LinkPhase::Opening && sender.number() == link::link_number(number)
        };
        if !link.sender.as_ref().is_some_and(is_awaited) {
            return false;
        }
        let passed = watermark.filter(|last| last.ledger.tenure() < role.tenure && log.passes_over(*last));
        let before = std::mem::replace(&mut link.standby.or_default().passed_over, passed);
        passed.is_some() && passed != before
    }

    /// What this region says when it opens its link to that one.
    pub(crate) fn copy_offer(&self, region: &RegionName, log: &TopicLog) -> Option<Box<CopyOffer>> {
        match self.out.get(region).and_then(|link| link.standby.passed_over) {
            Some(passed) => log.copy_offer_before(passed),
            None => log.copy_offer(),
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
        if is_known(*watermark, log) {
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

/// Whether the log has, or has had, the entry at a remote watermark.
fn is_known(watermark: Position, log: &TopicLog) -> bool {
    let is_earlier = |role: CopyRole| watermark.ledger.tenure() < role.tenure;
    if log.copy_role().is_some_and(is_earlier) {
        let offer = log.copy_offer().filter(|_| log.is_copy_primary());
        let is_prefix = |offer: Box<CopyOffer>| ends::compare(&[watermark], &offer) == Comparison::Prefix;
        return offer.is_none_or(|offer| is_prefix(offer) && !log.passes_over(watermark));
    }
    let chain = log.chain();
    let is_of_former_copy =
        log.common_end() > Position::EARLIEST && watermark.ledger.tenure() <= log.common_end().ledger.tenure();
    watermark <= chain.dropped_up_to() || chain.contains(watermark) || chain.is_lost(watermark) || is_of_former_copy
}
