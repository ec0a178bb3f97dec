//! What a primary keeps for its standbys, and when it gives one up to make room (ADR 0065).
//!
//! A link's cursor keeps the entries that its standby lacks. This module keeps those whose acknowledgements it lacks.
//!
//! **Invariants**
//! - I1  an entry is trimmed or freed only when every standby has confirmed that its subscriptions have passed it, unless I2 applies.
//! - I2  while storage is short, a standby that has been the only reason to keep an entry for [`PATIENCE`] is given up: its link skips
//!   what nothing else keeps. If the standby may be elected, a majority has stored its bar before.
//! - I3  such a standby is reported, and confirms no receipt, until it has caught up.
//!
//! **Tests**  `region/broker/src/topic_tests/copies/absent_standby.rs`.

use crate::TopicEnv;
use crate::data_path::DataPath;
use crate::replication::copy::lead;
use crate::replication::copy::retention::{Check, acknowledged, unneeded};
use crate::replication::links::OutLink;
use base::{Mono, Position, RegionName};
use managed::{FreeRule, TrimHolder};
use std::time::Duration;

/// Longer than a standby needs for a restart or a takeover.
const PATIENCE: Duration = Duration::from_secs(30);
/// While a standby's bar is not stored.
const BAR_RETRY_INTERVAL: Duration = Duration::from_secs(1);

impl DataPath {
    /// Runs after every input of a ready topic in the primary.
    pub(crate) fn settle_retention(&mut self, env: &mut TopicEnv<'_>) {
        self.follow_confirmations(env);
        self.check_standbys(env);
        self.hold_for_standbys(env);
        self.settle_copied_freeing(env);
        self.reopen_given_up_links(env);
    }

    /// I1
    pub(crate) fn hold_for_standbys(&mut self, env: &TopicEnv<'_>) {
        let links = self.replication.links.out.values().filter(|link| !link.is_suspended);
        let hold = links.map(|link| link.standby.acknowledged).min();
        self.log.hold_trim(env.now, TrimHolder::Standbys, hold.unwrap_or(Position::LATEST));
    }

    fn follow_confirmations(&mut self, env: &mut TopicEnv<'_>) {
        let Self { log, replication, .. } = self;
        let standbys = &replication.copies.0.standbys;
        let mut caught_up = Vec::new();
        for (region, link) in &mut replication.links.out {
            let Some(sender) = &link.sender else { continue };
            let Some(update) = sender.streaming_link().and_then(|link| standbys.last_confirmed(link)) else { continue };
            log.end_rejoining(region, update.end_offset, env.now);
            let resume = sender.resume();
            let mut confirmed = update.acknowledged;
            if standbys.is_confirmed_by(region, log) {
                confirmed = acknowledged(log).min(link.cursor_position(log));
            }

            let standby = link.standby.or_default();
            standby.acknowledged = standby.acknowledged.max(confirmed);
            standby.end_offset = update.end_offset;
            if std::mem::take(&mut standby.is_given_up) {
                caught_up.push((region.clone(), resume)); // I3
            }
        }
        for (region, resume) in caught_up {
            replication.links.move_link_cursor(&region, resume, log, env);
        }
    }

    /// I1
    fn settle_copied_freeing(&mut self, env: &TopicEnv<'_>) {
        let Self { log, replication, .. } = self;
        if log.keeps_latest_values() {
            return log.set_free_rule(env.now, FreeRule::Never); // `replicated::freeing` I2
        }
        let copies = replication.copies.0.or_default();
        let is_freeable = log.ledger().cursors().has_freeable_ledgers();
        let since = is_freeable.then(|| copies.retention.freeable_at.unwrap_or(env.now.mono));
        let is_confirmed = since.is_some()
            && replication.links.out.iter().all(|(region, link)| {
                link.is_suspended || link.standby.is_given_up || copies.standbys.passes_barrier(region, since, log)
            });
        copies.retention.freeable_at = since.filter(|_| !is_confirmed);
        if is_confirmed {
            log.set_free_rule(env.now, FreeRule::Acknowledged);
        }
        log.set_free_rule(env.now, FreeRule::Paused);
    }

    /// I2
    fn check_standbys(&mut self, env: &mut TopicEnv<'_>) {
        let now = env.now.mono;
        let mut next = self.replication.copies.0.retention.check;
        if let Some(check) = next.take_if(|check| check.at <= now) {
            for (region, cause) in self.overdue_standbys(check.unneeded, env) {
                if lead::may_be_elected(&region, &self.log, env.core) {
                    lead::request_bar(&region, &self.log, env);
                    next = Some(Check { at: now + BAR_RETRY_INTERVAL, ..check });
                } else {
                    self.give_up(&region, cause, env);
                }
            }
        }

        let log = &self.log;
        let is_behind = |link: &OutLink| link.keeps(acknowledged(log), log) || link.exceeds_failover_gap(log);
        if next.is_none() && self.replication.links.out.values().any(is_behind) {
            next = Some(Check { at: now + PATIENCE, unneeded: unneeded(log, env) });
        }
        self.replication.copies.0.or_default().retention.check = next;
    }

    /// Each with the reason to give it up.
    fn overdue_standbys(&self, unneeded: Position, env: &TopicEnv<'_>) -> Vec<(RegionName, &'static str)> {
        let log = &self.log;
        let shortage = env.core.storage_shortage(log.name().tenant(), !log.settings().is_object);
        let cause = |link: &OutLink| match link.exceeds_failover_gap(log) {
            true => Some("the region lacks more offsets than a failover skips"),
            false => shortage.filter(|_| link.keeps(unneeded, log)),
        };
        self.replication.links.out.iter().filter_map(|(region, link)| Some((region.clone(), cause(link)?))).collect()
    }

    fn give_up(&mut self, region: &RegionName, cause: &str, env: &mut TopicEnv<'_>) {
        let last = unneeded(&self.log, env);
        let Some(link) = self.replication.links.out.get_mut(region) else { return };
        let Some(resume) = link.sender.as_ref().map(link::LinkSender::resume) else { return };
        let standby = link.standby.or_default();
        if !std::mem::replace(&mut standby.is_given_up, true) {
            env.out.alarm(format!(
                "{} gives up region {region}, because {cause}. That region will skip the messages that are consumed or \
                 have expired, and must not take over before it has caught up",
                self.log.name()
            ));
        }
        standby.acknowledged = standby.acknowledged.max(last);
        standby.trimming = Some((last, env.now.mono + PATIENCE));
        self.replication.links.move_link_cursor(region, resume, &mut self.log, env);

        // The next attempt brings the standby the compacted log and the state of producers.
        self.with_sender(region, env, |sender, _, fx| sender.close("the primary region has given the standby up", fx));
        let Some(link) = self.replication.links.out.get_mut(region) else { return };
        link.sender = None;
        link.reading = None;
        if link.cursor_position(&self.log) < last {
            self.log.ack_up_to(env.now, link.cursor, last);
        }
        if last >= self.log.chain().last_confirmed() {
            self.log.roll_over(env.now);
        }
    }

    /// A link that opened before the trim would move its cursor back.
    fn reopen_given_up_links(&mut self, env: &mut TopicEnv<'_>) {
        let trimmed = self.log.ledger().store().trimmed_up_to();
        let is_over = |(last, until): &mut (Position, Mono)| *last <= trimmed || *until <= env.now.mono;
        let mut has_ended = false;
        for standby in self.replication.links.out.values_mut().filter_map(|link| link.standby.if_used()) {
            has_ended |= standby.trimming.take_if(is_over).is_some();
        }
        if has_ended {
            self.reconcile_links(env);
        }
    }
}
