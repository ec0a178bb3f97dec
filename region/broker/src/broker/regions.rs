//! Routing of events from other regions, and of changes of a namespace's primary region.

use crate::broker::{Broker, RouterUsers};
use crate::replication::accept::{OpenRequest, open_link};
use crate::replication::failover::{Failover, FailoverEnv};
use crate::replication::policy_sync::paged::RecordSet;
use crate::replication::policy_sync::schemas::is_known_version;
use crate::replication::switchover::confirm_by_record;
use crate::replication::{kafka, policy_sync};
use crate::usage::reports::UsageReports;
use api::io::RegionEvent;
use base::{NamespaceName, Now, RegionName, TopicName};
use bytes::Bytes;
use context::primary::Routing;
use meta_api::{Compare, MetaRequest};
use std::collections::BTreeSet;
use tenancy::keys;
use topic::call::LinkKind;
use topic::replication::links::RegionState;
use wire::region::{RegionFrame, RegionMessage};

impl Broker {
    pub(super) fn handle_primary_change(&mut self, now: Now, namespace: &NamespaceName) {
        let RouterUsers { router, primaries, .. } = &mut self.split(now);
        // The topics of services and coordinators are replicated only with a primary region, and temporary ones expire in a standby.
        router.with_topics(
            |name| {
                name.namespace() == namespace
                    && (tenancy::ServiceTopic::of(name).is_some()
                        || tenancy::is_temporary_topic(name)
                        || name.is_system())
            },
            |topic, env| topic.handle_policies_changed(env),
        );
        let has_changed = primaries.handle_change(now, namespace, router.core);
        if has_changed {
            self.apply_primary(now, namespace);
        }
        self.topics.comparisons.handle_primary_change(namespace, &self.core);
        self.inventories.announce_soon(now.mono);
        self.conversions.review_soon(now.mono, &self.core);
    }

    /// Called when a namespace has got or lost its mark of lost data (`context::primary` I3).
    pub(super) fn handle_emptied_change(&mut self, now: Now, namespace: NamespaceName, is_emptied: bool) {
        if is_emptied {
            self.core.emptied.insert(namespace.clone());
        } else {
            self.core.emptied.remove(&namespace);
        }
        self.failover.handle_emptied_change(now.mono, &namespace, &mut self.core);
        self.apply_primary(now, &namespace);
        self.clients.services.hosts.check_soon(now.mono);
        self.inventories.announce_soon(now.mono);
    }

    /// Marks the namespace of a primary that runs on old disks. After a failed write, the topic's link reports it again.
    pub(super) fn handle_standby_ahead(&mut self, topic: &TopicName, standby: &RegionName) {
        let namespace = topic.namespace();
        if !self.core.is_primary_of(namespace) || self.core.emptied.contains(namespace) {
            return;
        }
        self.out.alarm(format!(
            "region {standby} has messages of {topic} that this region has lost, so it runs on old disks. It stops serving namespace \
             {namespace}: unless a standby is elected, run `meridian geo failover`"
        ));
        let record = keys::primary_key(namespace);
        let compare = vec![Compare::unchanged(record.clone(), self.core.version_of(&record))];
        self.out.send_unawaited(MetaRequest::Txn { compare, writes: vec![context::emptied::mark(namespace)] });
    }

    pub(super) fn handle_region(&mut self, now: Now, event: RegionEvent) {
        match event {
            RegionEvent::Up { region } => {
                // First, because nothing is sent to a region that does not count as connected.
                self.core.record_region_up(&region, now);
                self.announcer.handle_region_up(now.mono, &self.core);
                self.cluster_records.announce_soon(now.mono);
                self.failover.tick_soon(now.mono, &self.core);
                self.inventories.handle_region_up(now.mono);
                self.core.inventories.handle_region_up(&region);
                self.seals.compare_again(&region, &mut self.topics);
                self.router(now)
                    .with_persistent_topics(|_| true, |topic, env| topic.handle_region(&region, RegionState::Up, env));
                // Records are not queued for a region that is down, so it may have missed any.
                self.policy_sync.send_all(now.mono, region, &self.core, &mut self.out);
            }
            RegionEvent::Lanes { region, up } => {
                self.core.record_region_lanes(region.clone(), up);
                // Records use the lowest connected lane, and those in flight are lost with it.
                if self.core.is_gateway && self.core.is_region_up(&region) {
                    self.policy_sync.send_all(now.mono, region, &self.core, &mut self.out);
                }
            }
            RegionEvent::Down { region, reason } => {
                self.core.record_region_down(&region, reason, now);
                self.topics.links.forget_region(&region);
                self.seals.compare_again(&region, &mut self.topics);
                self.router(now).with_persistent_topics(
                    |_| true,
                    |topic, env| topic.handle_region(&region, RegionState::Down, env),
                );
                policy_sync::send_records_of_writer(&region, &self.core, &mut self.out);
            }
            RegionEvent::Routed { region, via } => self.core.record_region_routed(region, via),
            RegionEvent::Unreachable { region, reason } => self.core.record_region_unreachable(region, reason),
            RegionEvent::Frame { from, frame } => self.handle_region_frame(now, from, frame),
        }
    }

    fn handle_region_frame(&mut self, now: Now, from: RegionName, frame: RegionFrame) {
        match frame {
            RegionFrame::Policy { key, value, .. } => self.handle_region_record(now, &from, key, value),
            RegionFrame::Message { message, .. } => self.handle_region_message(now, from, message),
            RegionFrame::Open { link, topic, generation, copy } => {
                let request = OpenRequest { link, topic, kind: copy.map_or(LinkKind::Own, LinkKind::Copy), generation };
                open_link(from, request, &mut self.router(now));
            }
            RegionFrame::OpenBackfill { link, topic, origin, generation } => {
                let request = OpenRequest { link, topic, kind: LinkKind::Backfill(origin), generation };
                open_link(from, request, &mut self.router(now));
            }
            frame => self.router(now).with_table(|topics, env| topics.handle_link_frame(&from, frame, env)),
        }
    }

    fn handle_region_record(&mut self, now: Now, from: &RegionName, key: String, value: Option<Bytes>) {
        // This comes before the record is stored, because one that changes nothing causes no later event.
        if let Some(namespace) = confirm_by_record(&key, value.as_deref(), &mut self.core) {
            self.apply_primary(now, &namespace);
        }
        if is_known_version(from, &key, value.as_deref(), &self.core, &mut self.out) {
            return;
        }
        self.policy_sync.receive_record(from, key, value, &self.core, &mut self.out);
    }

    fn handle_region_message(&mut self, now: Now, from: RegionName, message: RegionMessage) {
        match message {
            RegionMessage::Cluster { announcement } => {
                self.cluster_records.receive(&from, &announcement, &self.core, &mut self.out);
            }
            RegionMessage::Failover { message } => {
                self.with_failover(now, |failover, env| failover.receive_from_region(from, &message, env));
            }
            RegionMessage::Inventory { announcement } => {
                let differences = self.inventories.receive(now, &from, &announcement, &mut self.core);
                for (namespace, kind) in differences {
                    self.policy_sync.resend(now.mono, (&namespace, kind), &from, &self.core, &mut self.out);
                }
                self.reopen_links_to_emptied(now, &from);
                if !self.core.emptied.is_empty() {
                    self.maintenance.keys.schedule(now, &self.core.keyring);
                }
                self.failover.ensure_tick(now.mono, &self.core);
            }
            RegionMessage::Listeners { announcement } => {
                self.listeners.receive(from, &announcement, &mut self.core, &mut self.out);
            }
            RegionMessage::QuotaUsage { node, report } => {
                let mut reports = UsageReports::new(&self.core, &mut self.limits, &mut self.sessions.usage);
                reports.handle_from_region(now, &from, node, &report);
            }
            RegionMessage::UsersRequest { tenant } => {
                self.policy_sync.paged.start(now.mono, RecordSet::Users(&tenant), &from, &self.core);
            }
            RegionMessage::AclsRequest { namespace } => {
                self.policy_sync.paged.start(now.mono, RecordSet::Acls(&namespace), &from, &self.core);
            }
            RegionMessage::KafkaNodes { announcement } => {
                self.announcer.receive(now.mono, from, &announcement, &mut self.core, &mut self.out);
            }
            RegionMessage::NoKafkaPort => kafka::record_no_port(from, &mut self.core),
            RegionMessage::KafkaGroups { namespace, frame } => {
                kafka::pass_to_coordinator(&from, &namespace, frame, &mut self.router(now));
            }
            RegionMessage::Seals { message } => {
                let RouterUsers { router, seals, .. } = &mut self.split(now);
                seals.receive(&from, &message, router);
            }
            RegionMessage::Transaction { message } => {
                let RouterUsers { router, txn_routing, .. } = &mut self.split(now);
                txn_routing.receive_from_region(&message, router);
            }
            RegionMessage::UnknownKafka(_) => (),
        }
    }

    /// Opens the links of the namespaces again whose loss a region has just announced (`rebuilds` I1). If another region relays its
    /// frames, it may have restarted without a disconnection here, and idle links would keep what it had confirmed.
    fn reopen_links_to_emptied(&mut self, now: Now, region: &RegionName) {
        let inventories = &self.core.inventories;
        let is_new = |namespace: &&NamespaceName| inventories.emptied_since(namespace, region) == Some(now.mono);
        let namespaces: BTreeSet<_> =
            inventories.emptied().map(|(namespace, _)| namespace).filter(is_new).cloned().collect();
        if namespaces.is_empty() {
            return;
        }
        self.seals.compare_again(region, &mut self.topics);
        self.router(now).with_persistent_topics(
            |name| namespaces.contains(name.namespace()),
            |topic, env| topic.handle_region(region, RegionState::Up, env),
        );
    }

    pub(super) fn with_failover(&mut self, now: Now, act: impl FnOnce(&mut Failover, &mut FailoverEnv<'_>)) {
        let Self { failover, core, out, barriers, inventories, policy_sync, topics, limits, .. } = self;
        let journal = &limits.journal;
        act(failover, &mut FailoverEnv { now, core, out, barriers, inventories, policy_sync, topics, journal });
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
        for namespace in namespaces {
            self.core.record_listed_region(namespace, now.mono);
        }
        self.router(now).with_table(|topics, env| topics.begin_primary_change(namespaces, env));

        // A transaction cannot commit in a namespace that this region no longer serves, and would block its links.
        let is_left = |namespace: &&NamespaceName| {
            matches!(self.core.producer_routing(namespace), Routing::Switchover(..) | Routing::Remote(_))
                || self.core.is_fenced(namespace)
        };
        let left: Vec<_> = namespaces.iter().filter(is_left).collect();
        if !left.is_empty() {
            self.router(now).with_persistent_topics(base::TopicName::is_coordinator, |topic, _| {
                for namespace in &left {
                    topic.coordinator.abort_open(namespace);
                }
            });
        }

        // Lookups wait for as long as no region serves the namespace.
        for namespace in namespaces {
            if matches!(self.core.lookup_routing(namespace), Routing::Local | Routing::Remote(_)) {
                self.with_clients(now, |clients, env| clients.lookups.release_lookups(namespace, env));
            }
        }
    }
}
