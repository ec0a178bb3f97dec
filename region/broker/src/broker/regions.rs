//! Routing of events from other regions, and of changes of a namespace's primary region.

use crate::broker::{Broker, RouterUsers};
use crate::replication::accept::open_link;
use crate::replication::failover::{FAILOVER_KEY, Failover, FailoverEnv};
use crate::replication::inventories::INVENTORY_KEY;
use crate::replication::listeners::LISTENERS_KEY;
use crate::replication::policy_sync::paged::RECORDS_REQUEST_KEY;
use crate::replication::policy_sync::schemas::is_known_version;
use crate::replication::switchover::confirm_by_record;
use crate::replication::{kafka, policy_sync};
use crate::usage::reports::{USAGE_KEY, UsageReports};
use api::io::RegionEvent;
use api::nodes::KAFKA_KEYS;
use base::{NamespaceName, NodeId, Now, RegionName};
use bytes::Bytes;
use context::primary::Routing;
use std::collections::BTreeSet;
use topic::replication::links::RegionState;
use wire::region::RegionFrame;

impl Broker {
    pub(super) fn handle_primary_change(&mut self, now: Now, namespace: &NamespaceName) {
        let RouterUsers { router, primaries, .. } = &mut self.split(now);
        // The topics of services are replicated only with a primary region, and temporary ones expire in a standby.
        router.with_topics(
            |name| {
                name.namespace() == namespace
                    && (tenancy::ServiceTopic::of(name).is_some() || tenancy::is_temporary_topic(name))
            },
            |topic, env| topic.handle_policies_changed(env),
        );
        if primaries.handle_change(now, namespace, router.core) {
            self.apply_primary(now, namespace);
        }
        self.inventories.announce_soon(now.mono);
    }

    pub(super) fn handle_region(&mut self, now: Now, event: RegionEvent) {
        match event {
            RegionEvent::Up { region } => {
                self.core.record_region_up(&region, now);
                self.announcer.handle_region_up(now.mono, &self.core);
                self.failover.tick_soon(now.mono, &self.core);
                self.inventories.handle_region_up(now.mono);
                self.router(now)
                    .with_persistent_topics(|_| true, |topic, env| topic.handle_region(&region, RegionState::Up, env));
                self.policy_sync.send_all(now.mono, region, &self.core, &mut self.out);
            }
            RegionEvent::Lanes { region, up } => {
                self.core.record_region_lanes(region.clone(), up);
                if self.core.is_gateway && self.core.is_region_up(&region) {
                    self.policy_sync.send_all(now.mono, region, &self.core, &mut self.out);
                }
            }
            RegionEvent::Down { region, reason } => {
                self.core.record_region_down(&region, reason, now);
                self.topics.links.forget_region(&region);
                self.router(now).with_persistent_topics(
                    |_| true,
                    |topic, env| topic.handle_region(&region, RegionState::Down, env),
                );
                policy_sync::send_records_of_writer(&region, &self.core, &mut self.out);
            }
            RegionEvent::Routed { region, via } => self.core.record_region_routed(region, via),
            RegionEvent::Unreachable { region, reason } => self.core.record_region_unreachable(region, reason),
            RegionEvent::Frame { from, frame: RegionFrame::Policy { key, value, version, .. } } => {
                self.handle_region_record(now, from, key, version, value);
            }
            RegionEvent::Frame { from, frame: RegionFrame::Open { link, topic, generation } } => {
                open_link(from, link, None, (&topic, generation), &mut self.router(now));
            }
            RegionEvent::Frame { from, frame: RegionFrame::OpenBackfill { link, topic, origin, generation } } => {
                open_link(from, link, Some(origin), (&topic, generation), &mut self.router(now));
            }
            RegionEvent::Frame { from, frame } => {
                self.router(now).with_table(|topics, env| topics.handle_link_frame(&from, frame, env));
            }
        }
    }

    /// Some keys name messages to a component, which are never stored.
    fn handle_region_record(&mut self, now: Now, from: RegionName, key: String, version: u64, value: Option<Bytes>) {
        let content = value.as_deref().unwrap_or_default();
        match key.as_str() {
            USAGE_KEY => {
                let mut reports = UsageReports::new(&self.core, &mut self.limits, &mut self.sessions.usage);
                reports.handle_from_region(now, &from, NodeId(version), content);
            }
            LISTENERS_KEY => self.listeners.receive(from, content, &mut self.core, &mut self.out),
            FAILOVER_KEY => self.with_failover(now, |failover, env| failover.receive_from_region(from, content, env)),
            INVENTORY_KEY => {
                for (namespace, kind) in self.inventories.receive(now, &from, content, &mut self.core) {
                    self.policy_sync.resend(now.mono, (&namespace, kind), &from, &self.core, &mut self.out);
                }
            }
            RECORDS_REQUEST_KEY => self.policy_sync.paged.handle_request(now.mono, &from, content, &self.core),
            _ if key.starts_with(KAFKA_KEYS) => {
                self.announcer.handle_record(&from, &key);
                kafka::receive(from, &key, value.unwrap_or_default(), &mut self.router(now));
            }
            _ => {
                if let Some(namespace) = confirm_by_record(&key, value.as_deref(), &mut self.core) {
                    self.apply_primary(now, &namespace);
                }
                if !is_known_version(&from, &key, value.as_deref(), &self.core, &mut self.out) {
                    self.policy_sync.receive_record(&from, key, value, &self.core, &mut self.out);
                }
            }
        }
    }

    pub(super) fn with_failover(&mut self, now: Now, act: impl FnOnce(&mut Failover, &mut FailoverEnv<'_>)) {
        let Self { failover, core, out, barriers, inventories, policy_sync, .. } = self;
        act(failover, &mut FailoverEnv { now, core, out, barriers, inventories, policy_sync });
        self.check_leases(now);
    }

    /// Applies the leases that have begun or ended.
    #[inline]
    pub(super) fn check_leases(&mut self, now: Now) {
        self.failover.expire(now.mono, &mut self.core);
        if let Some(changed) = self.failover.take_changed(&self.core, &mut self.out) {
            self.apply_primaries(now, &changed);
            self.clients.services.hosts.check_soon(now.mono);
        }
    }

    pub(super) fn apply_primary(&mut self, now: Now, namespace: &NamespaceName) {
        self.apply_primaries(now, &[namespace.clone()].into());
    }

    /// Applies the primary records of namespaces to their topics and parked lookups.
    fn apply_primaries(&mut self, now: Now, namespaces: &BTreeSet<NamespaceName>) {
        self.router(now)
            .with_topics(|name| namespaces.contains(name.namespace()), |topic, env| topic.apply_primary(env));
        let is_left = |namespace: &&NamespaceName| {
            matches!(self.core.producer_routing(namespace), Routing::Switchover(..) | Routing::Remote(_))
                || self.core.is_fenced(namespace)
        };
        let left: Vec<_> = namespaces.iter().filter(is_left).collect();
        if !left.is_empty() {
            self.router(now).with_persistent_topics(base::TopicName::is_coordinator, |topic, _| {
                left.iter().for_each(|namespace| topic.coordinator.abort_open(namespace));
            });
        }
        for namespace in namespaces {
            if matches!(self.core.lookup_routing(namespace), Routing::Local | Routing::Remote(_)) {
                self.with_clients(now, |clients, env| clients.lookups.release_lookups(namespace, env));
            }
        }
    }
}
