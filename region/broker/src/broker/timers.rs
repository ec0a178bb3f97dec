//! The broker's timers: one table, from which both the next deadline and the work at that deadline follow.
//!
//! At any deadline every timer gets a turn, and its component checks whether it has work that is due. A job whose size a tenant
//! controls stops when the step's work budget is spent, and asks for an immediate deadline (`context::work`). Some timers
//! begin a new budget, so that one kind of job cannot starve those after it.
//!
//! To add a component with a deadline, add a variant to [`Timer`]. The compiler then asks for its deadline and its action.

use super::{Broker, RouterUsers};
use crate::health::Health;
use crate::ownership::Bundles;
use crate::replication::failover::Failover;
use crate::session::clients::Clients;
use crate::topics::Topics;
use base::{Mono, Now, earliest, timer_table};

timer_table! {
    /// The timers of a broker, in firing order.
    enum Timer {
        /// Removes the producers and consumers of closed connections.
        Teardown,
        ThrottledProducers,
        /// Finds the topics that hold their tenant's share of the publish window without making progress.
        PublishShares,
        DelayedErrors,
        /// The periodic check of all connections, of quotas, and of publishes that wait for a full disk.
        Housekeeping,
        /// The clients have a table of their own (`session::clients::checks`).
        ClientChecks,
        PolicySync,
        /// Layouts and listings of topics.
        ClientQueries,
        Bundles,
        Health,
        /// Ends the wait for other regions to confirm that this one is still the primary.
        PrimaryConfirmation,
        /// Tells the remaining topics of a change of their primary region.
        PrimaryChanges,
        NodeAnnouncements,
        ListenerAnnouncements,
        ClusterAnnouncements,
        Inventories,
        Conversions,
        SwitchoverRollback,
        Failover,
        PendingDeletions,
        Barriers,
        /// Compares evicted topics with other regions.
        Seals,
        ParkedLookups,
        /// The hosts of MQTT and AMQP.
        Services,
        /// Applies policy changes to loaded topics.
        PolicyRefresh,
        EncryptionKeys,
        BackgroundLoader,
        /// Loads evicted topics for their policies.
        EvictedTopics,
        AbandonedTopics,
        InactiveCleanup,
        UsageSweep,
        Eviction,
        /// The deadlines of the loaded topics, and the check for topics whose object store is slow.
        Topics,
        UsageWrites,
        /// Sends the errors that were held during a handover of bundles.
        Handover,
    }
}

impl Broker {
    /// When to call [`Broker::on_deadline`]. Any input can change it.
    pub fn next_deadline(&self) -> Option<Mono> {
        Timer::earliest(|timer| self.deadline_of(timer))
    }

    /// Does the work that is due; effects are taken with [`Broker::take_effects`].
    pub fn on_deadline(&mut self, now: Now) {
        self.begin_step(now);
        for &timer in Timer::ALL {
            self.fire(timer, now);
        }
        self.finish_step(now);
    }

    #[inline(always)]
    fn deadline_of(&self, timer: Timer) -> Option<Mono> {
        match timer {
            Timer::Teardown => self.clients.handles.teardown_deadline(),
            Timer::ThrottledProducers => self.clients.handles.producers.throttled.next_deadline(),
            Timer::PublishShares => self.limits.shares.next_deadline(),
            Timer::DelayedErrors => self.sessions.delayed_errors.next_deadline(),
            Timer::Housekeeping => self.sessions.housekeeping_deadline(),
            Timer::ClientChecks => self.clients.checks_deadline(&self.schemas, &self.limits),
            Timer::PolicySync => self.policy_sync.next_deadline(),
            Timer::ClientQueries => self.clients.queries_deadline(),
            Timer::Bundles => self.bundles.next_deadline(),
            Timer::Health => self.health.next_deadline(),
            Timer::PrimaryConfirmation => self.primaries.confirmation_deadline(),
            Timer::PrimaryChanges => self.topics.primary_changes.next_deadline(),
            Timer::NodeAnnouncements => self.announcer.next_deadline(),
            Timer::ListenerAnnouncements => self.listeners.next_deadline(&self.core),
            Timer::ClusterAnnouncements => self.cluster_records.next_deadline(&self.core),
            Timer::Inventories => self.inventories.next_deadline(),
            Timer::Conversions => self.conversions.next_deadline(),
            Timer::SwitchoverRollback => self.primaries.rollback_deadline(),
            Timer::Failover => self.failover.next_deadline(),
            Timer::PendingDeletions => self.deletions.next_deadline(),
            Timer::Barriers => self.barriers.next_deadline(),
            Timer::Seals => self.seals.next_deadline(&self.topics),
            Timer::ParkedLookups => self.clients.lookups.parked.next_deadline(),
            Timer::Services => self.clients.services.next_deadline(),
            Timer::PolicyRefresh => self.topics.refresh.next_deadline(),
            Timer::EncryptionKeys => self.maintenance.keys.next_deadline(),
            Timer::BackgroundLoader => self.maintenance.loader.next_deadline(),
            Timer::EvictedTopics => self.maintenance.evicted.next_deadline(&self.topics.evicted),
            Timer::Eviction => self.topics.eviction.next_deadline(),
            Timer::AbandonedTopics => self.topics.abandoned.next_deadline(),
            Timer::InactiveCleanup => self.maintenance.inactive.next_deadline(&self.topics.idle),
            Timer::UsageSweep => self.sweeper.next_deadline(&self.topics.sweep),
            Timer::Topics => earliest(self.topics.next_deadline(), self.limits.journal.next_deadline()),
            Timer::UsageWrites => self.topics.accountant.next_deadline(),
            Timer::Handover => self.out.handover_deadline(),
        }
    }

    fn is_due(&self, timer: Timer, now: Now) -> bool {
        self.deadline_of(timer).is_some_and(|at| at <= now.mono)
    }

    /// The timers that can load a topic call `start_primaries` first, because they may fire before the first input has.
    fn fire(&mut self, timer: Timer, now: Now) {
        match timer {
            Timer::Teardown => self.with_clients(now, |clients, env| clients.handles.continue_teardown(env)),
            Timer::ThrottledProducers => {
                self.out.work.begin_step();
                for key in self.clients.handles.producers.throttled.due(now.mono) {
                    self.drain_throttle_queue(now, key);
                }
            }
            Timer::PublishShares => self.limits.shares.on_deadline(now.mono),
            Timer::DelayedErrors => self.sessions.delayed_errors.send_due(now.mono, &mut self.out),
            Timer::Housekeeping => {
                if self.is_due(timer, now) {
                    self.with_clients(now, Clients::check_sessions);
                    self.report_limit_usage();
                    crate::quotas::warn(now, &self.core, &mut self.limits, &mut self.sessions.usage, &mut self.out);
                    self.router(now).with_table(Topics::fail_overdue);
                    self.topics.eviction.review_tenants();
                }
            }
            Timer::ClientChecks => self.with_clients(now, Clients::run_due_checks),
            Timer::PolicySync => {
                self.out.work.begin_step();
                self.policy_sync.on_deadline(now.mono, &self.core, &mut self.out);
            }
            Timer::ClientQueries => self.with_clients(now, Clients::continue_queries),
            Timer::Bundles => self.router(now).with_bundles(Bundles::on_deadline),
            Timer::Health => self.router(now).with_health(Health::on_deadline),
            Timer::PrimaryConfirmation => {
                for namespace in self.primaries.take_timed_out(now.mono, &mut self.core) {
                    self.apply_primary(now, &namespace);
                }
            }
            Timer::PrimaryChanges => {
                if self.is_due(timer, now) {
                    self.router(now).with_table(Topics::continue_primary_changes);
                }
            }
            Timer::NodeAnnouncements => {
                self.announcer.on_deadline(now.mono, crate::session::nodes::live_nodes, &mut self.core, &mut self.out);
            }
            Timer::ListenerAnnouncements => self.listeners.on_deadline(now.mono, &mut self.core, &mut self.out),
            Timer::ClusterAnnouncements => self.cluster_records.on_deadline(now.mono, &self.core, &mut self.out),
            Timer::Inventories => self.inventories.on_deadline(now, &mut self.core, &mut self.out),
            Timer::Conversions => self.conversions.on_deadline(now, &self.core, &mut self.out),
            Timer::SwitchoverRollback => self.primaries.roll_back_overdue(now, &self.core, &mut self.out),
            Timer::Failover => self.with_failover(now, Failover::on_deadline),
            Timer::PendingDeletions => {
                if self.is_due(timer, now) {
                    self.start_primaries(now);
                    let RouterUsers { router, deletions, .. } = &mut self.split(now);
                    deletions.on_deadline(router);
                }
            }
            Timer::Barriers => {
                let RouterUsers { router, barriers, .. } = &mut self.split(now);
                barriers.on_deadline(router);
            }
            Timer::Seals => {
                if self.is_due(timer, now) {
                    let RouterUsers { router, seals, .. } = &mut self.split(now);
                    seals.step(router);
                }
            }
            Timer::ParkedLookups => self.with_clients(now, |clients, env| clients.lookups.expire_parked(env)),
            Timer::Services => {
                if self.is_due(timer, now) {
                    self.start_primaries(now);
                    self.with_clients(now, |clients, env| clients.services.on_deadline(env));
                }
            }
            Timer::PolicyRefresh => self.router(now).refresh_step(),
            Timer::EncryptionKeys => {
                let RouterUsers { router, maintenance, .. } = &mut self.split(now);
                maintenance.keys.on_deadline(now, router.core, router.out);
            }
            Timer::BackgroundLoader => {
                if self.maintenance.loader.is_due(now.mono) {
                    self.start_primaries(now);
                    let RouterUsers { router, maintenance, .. } = &mut self.split(now);
                    maintenance.loader.step(router);
                }
            }
            Timer::EvictedTopics => {
                if self.is_due(timer, now) {
                    let RouterUsers { router, maintenance, .. } = &mut self.split(now);
                    maintenance.evicted.step(router);
                }
            }
            Timer::Eviction => self.router(now).with_table(Topics::on_eviction_deadline),
            Timer::AbandonedTopics => {
                self.router(now).with_table(|topics, env| topics.abandoned.on_deadline(&topics.by_slot, env));
            }
            Timer::InactiveCleanup => self.expire_inactive(now),
            Timer::UsageSweep => {
                if self.is_due(timer, now) {
                    self.start_primaries(now);
                    let RouterUsers { router, sweeper, .. } = &mut self.split(now);
                    sweeper.step(router);
                }
            }
            Timer::Topics => {
                self.out.work.begin_step();
                self.router(now).with_table(Topics::on_deadline);
            }
            // `settle` does this work at the end of every step.
            Timer::UsageWrites | Timer::Handover => (),
        }
    }

    fn expire_inactive(&mut self, now: Now) {
        loop {
            let RouterUsers { router, maintenance, .. } = &mut self.split(now);
            let has_expired_one = maintenance.inactive.expire_next(router);
            if !has_expired_one {
                return;
            }
            // Sets the topic's next deadline.
            self.settle(now);
        }
    }

    /// The next deadline of the jobs that only policies cause.
    #[cfg(test)]
    pub(crate) fn maintenance_deadline(&self) -> Option<Mono> {
        let timers = [
            Timer::PolicyRefresh,
            Timer::EncryptionKeys,
            Timer::BackgroundLoader,
            Timer::AbandonedTopics,
            Timer::InactiveCleanup,
        ];
        timers.into_iter().filter_map(|timer| self.deadline_of(timer)).min()
    }
}
