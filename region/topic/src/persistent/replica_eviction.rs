//! What the eviction of a replicated topic needs besides: the consent of the other regions, and a summary of their replicas (ADR 0074).
//!
//! **Invariants**
//! - I1  a summary has a seal for a region only if that region has everything of this replica. Every connected region must.
//! - I2  a topic stays loaded while it would report something about a move that its summary cannot.
//!
//! **Out of scope**  The reports between the regions (`links::presence`).
//!
//! **Tests**  `region/broker/src/topic_tests/eviction/replicated.rs`.

use crate::data_path::DataPath;
use crate::replication::copy::retention::acknowledged;
use crate::replication::links::presence::Activity;
use crate::stats::drain_status::origin_watermarks;
use crate::stats::missing_data::may_lack_data;
use crate::summary::replicas::{Behind, Received, ReplicaSummary, ReplicationSummary, given_up_standby};
use crate::{Topic, TopicEnv};
use api::admin_command::{OriginWatermark, TopicDrain};
use base::RegionName;
use context::BrokerContext;
use link::LinkSender;
use parity::TopicLink;

impl Topic {
    /// Runs after every input of a ready topic.
    pub(super) fn settle_presence(&mut self, env: &mut TopicEnv<'_>) {
        if self.path.replication.links.out.is_empty() {
            return;
        }
        // An unused replica is deleted once the other regions have no links to it, so they must not close those for an eviction.
        let may_be_evicted = env.core.options.evicts_topics() && crate::summary::may_be_evicted(self.path.log.name());
        let is_idle = may_be_evicted && self.has_no_clients() && !self.is_unused();
        // A region that evicted its replica now would interrupt the link that brings it the rest.
        let mut connected =
            self.path.log.settings().remote_regions.iter().filter(|region| env.core.is_region_up(region));
        let is_idle = is_idle && connected.all(|region| self.is_replicated_to(region, env));
        let activity = if is_idle { Activity::Idle } else { Activity::InUse };
        self.path.replication.links.set_activity(activity, env.out);
        if !is_idle {
            self.reopen_half_open_links(|_| true, env); // `presence` I3
        }
    }

    pub(super) fn reopen_half_open_links(&mut self, wanted: impl Fn(&RegionName) -> bool, env: &mut TopicEnv<'_>) {
        let half_open = self.path.replication.links.evicted_regions().filter(|region| wanted(region));
        for region in half_open.cloned().collect::<Vec<_>>() {
            self.path.with_sender(&region, env, LinkSender::handle_connected);
        }
    }

    /// Whether another region has evicted its replica, so that this one should follow.
    pub fn is_evicted_elsewhere(&self) -> bool {
        self.path.replication.links.evicted_regions().next().is_some()
    }

    /// While the topic loads: the regions that had all of it when it was evicted.
    pub(super) fn sealed_regions(&self, core: &BrokerContext) -> Vec<RegionName> {
        let Some(summary) = &self.expected else { return Vec::new() };
        let log = &self.path.log;
        let regions = log.settings().remote_regions.iter();
        regions.filter(|region| summary.seal_with(log.name(), region, core).is_some()).cloned().collect()
    }

    pub(super) fn regions_allow_eviction(&self, core: &BrokerContext) -> bool {
        let DataPath { log, replication, .. } = &self.path;
        log.settings().remote_regions.is_empty() || (!self.is_unused() && replication.links.allow_eviction(log, core))
    }

    /// Whether a connected region has all entries and all progress of this replica.
    pub fn is_replicated_to(&self, region: &RegionName, env: &TopicEnv<'_>) -> bool {
        let DataPath { log, subs, replication, .. } = &self.path;
        let Some(link) = replication.links.out.get(region) else { return false };
        let is_sent = |sender: &LinkSender| sender.streaming_link().is_some() && !sender.is_behind();
        let has_progress = match log.is_copy_primary() {
            true => replication.copies.0.standbys.is_confirmed_by(region, log),
            false => replication.replicated.unsynced_to(region, subs) == 0,
        };
        link.sender.as_ref().is_some_and(is_sent)
            && replication.links.has_sent(region, log.chain().last_confirmed(), log)
            && link.awaited.entries.first_origin().is_none()
            && has_progress
            && !self.delayed.lacks_edits(region, env.now.mono)
            && !may_lack_data(region, env.core, &self.path)
    }

    /// `None` while replication has work (I1, I2).
    pub(super) fn summarize_replication(&self, env: &TopicEnv<'_>) -> Option<ReplicationSummary> {
        let log = &self.path.log;
        let is_recovering = log.awaits_commits() || log.undecided().is_some() || log.tail_state().has_unsent;
        let is_rejoining = self.rejoin.as_used().is_some_and(|rejoin| !rejoin.is_idle());
        if is_recovering || is_rejoining || log.must_reopen_for_role(env) || self.has_obstacles(env) {
            return None;
        }
        let links = self.link_statuses(env.now, env.core);
        let watermarks = origin_watermarks(log, env);
        let replicas = log.settings().remote_regions.iter().map(|region| {
            let status = links.iter().find(|link| link.region == *region)?;
            self.summarize_replica(status, watermarks.iter().find(|one| one.from == *region), env)
        });
        let replicas = replicas.collect::<Option<_>>()?;
        Some(ReplicationSummary { copies_since: ReplicationSummary::copies_of(log.name(), env.core), replicas })
    }

    /// I2
    fn has_obstacles(&self, env: &TopicEnv<'_>) -> bool {
        let TopicDrain { blockers, rejoining, missing_in, not_followed, .. } = self.drain(env);
        let is_summarized = |obstacle: &(RegionName, parity::Obstacle)| {
            !env.core.is_region_up(&obstacle.0) && *obstacle == given_up_standby(self.path.log.name(), &obstacle.0)
        };
        !blockers.is_empty()
            || !rejoining.is_empty()
            || !not_followed.is_empty()
            || !missing_in.iter().all(is_summarized)
    }

    fn summarize_replica(
        &self,
        status: &TopicLink,
        watermark: Option<&OriginWatermark>,
        env: &TopicEnv<'_>,
    ) -> Option<ReplicaSummary> {
        let DataPath { log, replication, .. } = &self.path;
        let name = &status.region;
        let region = env.core.region_number(name)?;
        let received = watermark.map(|one| Received { up_to: one.up_to, stored_ms: one.stored_ms });
        if env.core.is_region_up(name) {
            let seal = replication.links.seal_with(name, log, env.core).filter(|_| self.is_replicated_to(name, env))?;
            return Some(ReplicaSummary { region, seal: Some(seal), behind: None, received }); // I1
        }

        let link = replication.links.out.get(name).filter(|link| link.sender.is_some())?;
        let keeps_entries = log.is_copy_primary() && link.keeps(acknowledged(log), log);
        let is_short = || env.core.storage_shortage(log.name().tenant(), !log.settings().is_object).is_some();
        if log.is_copy_primary() && (link.exceeds_failover_gap(log) || (keeps_entries && is_short())) {
            return None; // The standby is about to be given up.
        }
        let behind = Behind {
            messages: status.lag.messages,
            bytes: status.lag.bytes,
            since_ms: if status.lag.messages > 0 { env.now.wall_ms.saturating_sub(status.lag.age_ms) } else { 0 },
            keeps_entries,
            is_given_up: link.standby.is_given_up,
        };
        let behind = (behind != Behind::default()).then(|| Box::new(behind));
        Some(ReplicaSummary { region, seal: None, behind, received })
    }
}
