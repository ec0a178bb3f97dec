//! A broker's stats, and the load and quota usage that the nodes of a region report to each other.

use crate::broker::Broker;
use crate::maintenance::loader::START_DELAY;
use crate::ownership::load::LoadSample;
use crate::usage::reports::UsageReports;
use api::admin_command::{BrokerStats, PrimaryStats, TopicScope};
use base::{Mono, NamespaceName, NodeId, Now, earliest};
use membership::{NodeLoad, Ownership};
use meta_api::MetaResponse;
use tenancy::BundleRange;
use tenancy::object_limits::ObjectLimit;
use wire::cluster::RateUsage;

impl Broker {
    /// Stores the under-replication stats of this node's auditor.
    pub fn set_audit(&mut self, audit: membership::AuditStats) {
        self.core.audit = audit;
    }

    pub fn set_offloader_stats(&mut self, stats: api::stats::OffloaderStats) {
        self.core.offloader = stats;
    }

    /// Broker-wide stats; computed without iterating over topics.
    pub fn stats(&self, now: Now) -> BrokerStats {
        BrokerStats {
            connections: self.sessions.len() as u64,
            topics: self.topics.by_name.len() as u64,
            evicted_topics: self.topics.evicted.len() as u64,
            evictions_total: self.topics.eviction.evictions_total,
            reloads_total: self.topics.evicted.reloads_total,
            evicted_services: self.clients.services.hosts.evicted_count() as u64,
            truncated_topics: self.topics.truncated.len() as u64,
            damaged_topics: self.topics.salvages.damaged(&self.core).count() as u64,
            recorded_losses: self.topics.salvages.recorded_total,
            cache_bytes: self.topics.cache_bytes(),
            pending_publish_bytes: self.ingress.pending_bytes(),
            publishes_total: self.topics.totals.publishes.count,
            publish_latency_us_total: self.topics.totals.publishes.latency_us,
            cache: self.topics.totals.cache(now.mono),
            audit: self.core.audit,
            offloader: api::stats::OffloaderStats {
                stalled_topics: self.limits.journal.stalled_topics(),
                ..self.core.offloader
            },
            primaries: PrimaryStats {
                waiting_lookups: self.clients.lookups.parked.len() as u64,
                redirected_total: self.clients.lookups.redirected,
                ..self.primaries.stats(&self.core)
            },
            balance: self.bundles.counts,
            coordinators: std::array::from_fn(|id| {
                let slot = self.topics.slot_of(&api::txn::coordinator_topic(id as u64)?)?;
                self.topics.by_slot.get(&slot)?.coordinator.stats(now)
            }),
        }
    }

    pub(super) fn report_limit_usage(&self) {
        let directory = &self.core.directory;
        self.limit_usage.set(ObjectLimit::ShardSessions, self.sessions.len());
        self.limit_usage.set(ObjectLimit::Revocations, directory.revocations().len());
        self.limit_usage.set(ObjectLimit::ResourceGroups, directory.resource_groups().count());
        self.limit_usage.set(ObjectLimit::MeteredTenants, self.core.usage.tenant_count());
    }

    /// The region's bundles whose owners host an MQTT or AMQP service.
    pub fn bundles_with_services(&self) -> std::collections::BTreeSet<membership::BundleId> {
        self.clients.services.hosts.state_topics().filter_map(|topic| self.core.bundle_of(topic)).collect()
    }

    /// Stores a node's load report, possibly this node's own.
    pub fn set_load(&mut self, now: Now, node: NodeId, load: NodeLoad) {
        if let Ownership::Shared(view) = &mut self.core.cluster {
            view.set_load(node, load);
        }
        self.update_offload_conditions(now);
    }

    /// `capacity_bytes` is the usage at which this node refuses entries. Returns whether a load report is due.
    pub fn set_disk_usage(&mut self, now: Now, used_bytes: u64, capacity_bytes: u64) -> bool {
        self.core.set_disk_usage(used_bytes, capacity_bytes);
        let has_changed = self.maintenance.offload.set_disk_usage(used_bytes, capacity_bytes, &self.core);
        self.update_offload_conditions(now);
        has_changed
    }

    pub fn set_disks(&mut self, disks: Vec<api::stats::DiskStats>) {
        self.core.disks = disks;
    }

    pub(super) fn update_offload_conditions(&mut self, now: Now) {
        let wants_objects =
            |topic: &topic::Topic| topic.path.log.settings().policies.storage_class == tenancy::StorageClass::Object;
        let has_class_changed = self.maintenance.offload.update_object_class(&self.core);
        if has_class_changed && self.topics.by_slot.values().any(|topic| wants_objects(topic)) {
            self.handle_policy_change(now, TopicScope::Region);
            self.settle(now);
        }

        let Some(alarm) = self.maintenance.offload.update(&mut self.core) else { return };
        if let Some(text) = alarm {
            self.out.alarm(text.to_owned());
        }
        self.topics.sweep.schedule(now.mono);
        self.maintenance.loader.begin_by(now.mono + START_DELAY);
        self.handle_policy_change(now, TopicScope::Region);
        self.settle(now);
    }

    /// Samples this node's load, and starts to split a bundle that has stayed over a limit.
    pub fn sample_load(&mut self, now: Now) -> NodeLoad {
        let sample = LoadSample::take(now, &self.topics, &self.core);
        self.router(now).with_bundles(|bundles, env| bundles.split_largest(&sample, env));
        self.settle(now);
        NodeLoad { is_filling: self.maintenance.offload.is_disk_filling(&self.core), ..sample.into_report() }
    }

    /// The namespace's busiest bundle according to the owners' reports; `None` if there is no traffic.
    pub fn hottest_bundle(&self, now: Now, namespace: &NamespaceName) -> Option<BundleRange> {
        LoadSample::take(now, &self.topics, &self.core).hottest(namespace, &self.core)
    }

    /// Counts the response to a move by this node's balancer.
    pub fn count_move(&mut self, response: &MetaResponse) {
        self.bundles.counts.moved.count(response);
    }

    /// When this node next reports its usage of shared quotas.
    pub fn usage_report_due(&self) -> Option<Mono> {
        let rates = earliest(self.limits.pools.next_heartbeat(), self.limits.roles.next_report());
        earliest(rates, self.sessions.usage.remote.next_deadline())
    }

    /// The report for the other nodes; reports for other regions are emitted as effects.
    pub fn take_usage_report(&mut self, now: Now) -> Vec<RateUsage> {
        UsageReports::new(&self.core, &mut self.limits, &mut self.sessions.usage).take(now, &mut self.out)
    }

    /// Handles a report from another node of this region.
    pub fn handle_usage_report(&mut self, now: Now, from: NodeId, quotas: &[RateUsage]) {
        UsageReports::new(&self.core, &mut self.limits, &mut self.sessions.usage).handle_from_node(now, from, quotas);
    }
}
