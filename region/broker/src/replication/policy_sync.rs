//! Replication of metadata records between regions: policies, grants, ACLs, tenant admins and users, schemas and partition counts.
//!
//! A record written here is sent to every region that its namespace replicates to; all records are sent when a region comes up.
//! The newer value of each field wins (`tenancy::FieldVersions`), and the larger partition count, so regions converge whatever
//! the arrival order. Every region forwards a namespace's primary record, which must also reach regions that its writer cannot.
//! Protection adds the deletions of topics, and the quotas, suspension and token revocations of a mirrored tenant (ADR 0042).
//! It also adds the local policies and the properties of topics (`protected`).
//!
//! **Invariants**
//! - I1  a record is stored only for a namespace, or a topic, that replicates with the region it came from.
//! - I2  a record replaces exactly the version it was merged with; after a concurrent write it is merged again.
//! - I3  region-local data (local policies of namespaces and topics, bundles, a partitioned topic's properties other than
//!   Kafka's) is never overwritten. In a protected namespace, only `tenancy::LOCAL_SETTINGS` are region-local.
//! - I4  another region's record does not recreate what was deleted here; only a local creation does.
//! - I5  a waiting record is replaced only by a later one of the same region, which contains its changes.
//! - I6  a primary record waits for one change of its namespace at most, and a removed region sends none.
//! - I7  a topic's record is stored only while both regions have the same generation of its name.
//! - I8  a generation waits for its sender's primary record, so a returning primary does not overrule its successor's deletion.
//!
//! **Out of scope**  Creating tenants, except those that a region has lost with its disks: each region decides who may use it. Deleting topics (`deletions`).
//!
//! **Tests**  `policy_sync/tests.rs`; `chaos/live` (two regions see each other's records).

mod acl_tombstones;
mod export;
mod kafka_configs;
mod lost_deletions;
mod merge;
pub(crate) mod paged;
mod protected;
pub(crate) mod schemas;
#[cfg(test)]
mod tests;

use crate::pending_meta::PendingMeta;
use base::{Mono, NamespaceName, RegionName, RequestId, earliest};
use bytes::Bytes;
use context::BrokerContext;
use context::outbox::Outbox;
use context::owners::Component;
use export::{keys_of, send_record, send_under};
pub(crate) use export::{
    notify_removed_regions, send_generation, send_primary, send_records_of, send_records_of_writer, send_topic,
};
pub(crate) use merge::partitioning_conflict_between;
use merge::{Arrival, is_deleted, is_lost_record, is_of_later_primary, is_shared, merge};
use meta_api::{Compare, MetaRequest, MetaResponse, Write};
use paged::RecordSet;
use parity::StateKind;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;
use tenancy::keys;
use tenancy::keys::Key;

/// Maximum number of waiting records; regions send all their records on connecting. Excess records are dropped and sent again at
/// the next connect.
const WAITING_MAX: usize = 1_000_000;
/// Maximum number of concurrent record writes; further records are queued.
const STORING_MAX: usize = 10_000;
const RETRY_DELAY: Duration = Duration::from_millis(500);

/// A record from another region that is not stored yet.
#[derive(Clone, Debug)]
pub(crate) struct IncomingRecord {
    from: RegionName,
    key: String,
    value: Bytes,
    /// Its number in the order of arrival. Writes complete in any order.
    arrival: u64,
    /// Version of the local record it was merged with; `None` if there was none.
    compared: Option<u64>,
}

/// Record replication state. The directory and its versions are in the context ([`BrokerContext::version_of`]).
#[derive(Debug)]
pub(crate) struct PolicySync {
    /// Key → each region's latest record that waits for a concurrent write or its namespace to appear in the directory.
    waiting: BTreeMap<String, Vec<IncomingRecord>>,
    arrivals: u64,
    /// Records that are being stored.
    storing: PendingMeta<IncomingRecord>,
    /// Records waiting for a write slot, in order.
    queued: VecDeque<IncomingRecord>,
    /// Records whose write found the metadata unavailable. An election ends no connection, so they are not sent again.
    failed: Vec<IncomingRecord>,
    retry_at: Option<Mono>,
    /// The regions that have been sent the token revocations since a tenant is mirrored with them.
    mirrored: BTreeSet<RegionName>,
    pub(crate) transfers: schemas::SchemaTransfers,
    pub(crate) paged: paged::PagedTransfers,
    pub(crate) acl_tombstones: acl_tombstones::AclTombstones,
}

impl Default for PolicySync {
    fn default() -> Self {
        Self {
            waiting: BTreeMap::new(),
            arrivals: 0,
            storing: PendingMeta::new(Component::PolicySync.id(), STORING_MAX),
            queued: VecDeque::new(),
            failed: Vec::new(),
            retry_at: None,
            mirrored: BTreeSet::new(),
            transfers: Default::default(),
            paged: Default::default(),
            acl_tombstones: Default::default(),
        }
    }
}

impl PolicySync {
    /// Handles a changed or deleted record: sends it if it was written here, and retries the records that waited for it.
    pub(crate) fn handle_change(&mut self, key: &str, core: &BrokerContext, out: &mut Outbox) {
        let Some(parsed) = Key::parse(key) else { return };
        let affected = match &parsed {
            Key::Namespace(namespace) => keys_of(namespace, self.waiting.keys()),
            Key::Tenant(tenant) => {
                let emptied = core.emptied.iter().filter(|namespace| namespace.tenant() == tenant);
                emptied.map(keys::namespace_key).collect()
            }
            Key::User(_) | Key::TopicPolicies(_) | Key::RevokedTokens(_) => Vec::new(),
            Key::Acl(namespace, _) => {
                core.new_acls.release(namespace.tenant(), &key.to_owned());
                Vec::new()
            }
            Key::Primary(namespace) => keys_of(namespace, self.waiting.keys()),
            Key::Partitioned(topic) => vec![keys::topic_policies_key(topic)],
            // I4
            Key::DeletedNamespace(namespace) => vec![keys::namespace_key(namespace)],
            Key::DeletedTopic(topic) | Key::Generation(topic) => {
                vec![keys::partitioned_key(topic), keys::topic_policies_key(topic)]
            }
            _ => return,
        };
        if core.version_of(key).is_some() {
            send_record(&parsed, None, core, out);
        }
        if let Key::Tenant(tenant) = &parsed {
            let mirror = core.directory.tenant(tenant).and_then(|record| record.mirror.as_ref());
            for region in mirror.into_iter().flat_map(|mirror| &mirror.regions) {
                let is_new = self.mirrored.insert(region.clone());
                if is_new {
                    send_under(keys::REVOKED_TOKENS, region, core, out);
                }
            }
        }
        if let Key::Namespace(namespace) = &parsed {
            let primaries = self.waiting.remove(&keys::primary_key(namespace)).unwrap_or_default(); // I6
            for incoming in primaries.into_iter().filter(|incoming| is_shared(namespace, &incoming.from, core)) {
                self.store(incoming, core, out);
            }
        }
        for key in affected.into_iter().chain([key.to_owned()]) {
            for incoming in self.waiting.remove(&key).unwrap_or_default() {
                self.store(incoming, core, out);
            }
        }
    }

    /// Called when a namespace's replication list has changed.
    pub(crate) fn handle_regions_change(
        &mut self,
        now: Mono,
        namespace: &NamespaceName,
        core: &BrokerContext,
        out: &mut Outbox,
    ) {
        send_primary(namespace, core, out);
        self.transfers.start(now, schemas::TransferScope::Namespace(namespace.clone()), core, out);
        for region in core.directory.namespace(namespace).into_iter().flat_map(|own| &own.replication_clusters) {
            self.paged.exchange(now, RecordSet::Acls(namespace), region, core, out);
        }
    }

    /// Sends all records and schemas that are replicated to the region.
    pub(crate) fn send_all(&mut self, now: Mono, region: RegionName, core: &BrokerContext, out: &mut Outbox) {
        for key in core.versioned_keys().filter_map(|key| Key::parse(key)) {
            send_record(&key, Some(&region), core, out);
        }
        core.directory
            .users()
            .tenants()
            .for_each(|tenant| self.paged.start(now, RecordSet::Users(tenant), &region, core));
        for name in core.directory.acls().namespaces().filter(|_| !base::seeded::is_active("AclsNotSentOnConnect")) {
            self.paged.start(now, RecordSet::Acls(name), &region, core);
        }
        self.transfers.start(now, schemas::TransferScope::Region(region), core, out);
    }

    /// Sends a namespace's records of one kind to a region that has others.
    pub(crate) fn resend(
        &mut self,
        now: Mono,
        (namespace, kind): (&NamespaceName, StateKind),
        to: &RegionName,
        core: &BrokerContext,
        out: &mut Outbox,
    ) {
        let prefix = match kind {
            StateKind::Deletions => keys::generations_prefix(namespace),
            StateKind::Topics => keys::partitioned_prefix(namespace),
            StateKind::TopicPolicies => keys::topic_policies_prefix(namespace),
            StateKind::Revocations if !core.directory.mirrors_with(to) => return,
            StateKind::Revocations => keys::REVOKED_TOKENS.to_owned(),
            StateKind::Policies => return send_record(&Key::Namespace(namespace.clone()), Some(to), core, out),
            StateKind::Quotas => return send_record(&Key::Tenant(namespace.tenant().clone()), Some(to), core, out),
            StateKind::Acls => return self.paged.ensure_started(now, RecordSet::Acls(namespace), to, core),
            StateKind::Users => return self.paged.ensure_started(now, RecordSet::Users(namespace.tenant()), to, core),
            StateKind::Schemas => {
                return self.transfers.start(now, schemas::TransferScope::Namespace(namespace.clone()), core, out);
            }
            // These are no metadata records.
            StateKind::Messages
            | StateKind::CompactedValues
            | StateKind::Subscriptions
            | StateKind::GroupOffsets
            | StateKind::Transactions
            | StateKind::Ports
            | StateKind::Credentials
            | StateKind::Keys
            | StateKind::Workers
            | StateKind::ObjectStore
            | StateKind::Disk
            | StateKind::Version
            | StateKind::Clock
            | StateKind::Failover
            | StateKind::Other => return,
        };
        send_under(&prefix, to, core, out);
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        earliest(
            earliest(self.retry_at, self.acl_tombstones.next_deadline()),
            earliest(self.transfers.next_deadline(), self.paged.next_deadline()),
        )
    }

    pub(crate) fn on_deadline(&mut self, now: Mono, core: &BrokerContext, out: &mut Outbox) {
        self.transfers.advance(now, core, out);
        self.paged.advance(now, core, out);
        self.acl_tombstones.advance(now, core, out);
        if self.retry_at.take_if(|at| *at <= now).is_some() {
            self.failed.drain(..).rev().for_each(|incoming| self.queued.push_front(incoming));
            self.store_queued(core, out);
        }
    }

    fn wait(&mut self, incoming: IncomingRecord) {
        if self.waiting.len() >= WAITING_MAX {
            return;
        }
        let records = self.waiting.entry(incoming.key.clone()).or_insert_with(|| Vec::with_capacity(1));
        match records.iter_mut().find(|record| record.from == incoming.from) {
            Some(record) if record.arrival < incoming.arrival => *record = incoming, // I5
            Some(_) => (),
            None => records.push(incoming),
        }
    }

    pub(crate) fn receive_record(
        &mut self,
        from: &RegionName,
        key: String,
        value: Option<Bytes>,
        core: &BrokerContext,
        out: &mut Outbox,
    ) {
        let Some(value) = value else { return };
        // A standby that was removed while it was away would otherwise go on as one, and could take over with old data.
        if let Some(Key::Namespace(namespace)) = Key::parse(&key)
            && core.orders_progress(&namespace)
        {
            notify_removed_regions(&Key::Namespace(namespace), &[from.clone()].into(), core, out);
        }
        self.arrivals += 1;
        let incoming = IncomingRecord { from: from.clone(), key, value, arrival: self.arrivals, compared: None };
        self.store(incoming, core, out);
    }

    /// Merges a record from another region, and stores the result if it differs.
    fn store(&mut self, mut incoming: IncomingRecord, core: &BrokerContext, out: &mut Outbox) {
        let IncomingRecord { from, key, value, .. } = &incoming;
        let Some(parsed) = Key::parse(key) else { return };
        // The namespace's record may have arrived just before and not be stored yet.
        let is_early = match &parsed {
            // The record of a lost tenant follows.
            Key::Namespace(namespace) => {
                core.emptied.contains(namespace) && core.directory.tenant(namespace.tenant()).is_none()
            }
            Key::TopicPolicies(topic) | Key::Partitioned(topic) => {
                core.directory.namespace_record(topic.namespace()).is_none()
            }
            // Schemas are large, so they wait only if the namespace can still arrive.
            Key::Schema(topic, _) => {
                core.directory.namespace_record(topic.namespace()).is_none()
                    && core.directory.tenant(topic.tenant()).is_some()
                    && core.directory.tombstones().namespace(topic.namespace()).is_none()
            }
            Key::Primary(namespace) => {
                !is_shared(namespace, from, core) && !is_deleted(&Key::Namespace(namespace.clone()), core)
            }
            // I8
            Key::Generation(topic) => {
                let namespace = topic.namespace();
                // A primary that has lost its data follows the generations of its successor.
                let awaits_successor = core.emptied.contains(namespace) && core.is_primary_of(namespace);
                // A new standby can have the primary record before the namespace.
                let is_known =
                    core.directory.is_protected(namespace) && core.directory.namespace_record(namespace).is_some();
                !is_known || awaits_successor || is_of_later_primary(topic, value, core)
            }
            _ => false,
        };
        match Arrival::of(from, &parsed, value, core) {
            Arrival::Late => return, // I7
            Arrival::Current if !is_early && !is_deleted(&parsed, core) => (),
            Arrival::Current | Arrival::Early => return self.wait(incoming),
        }
        let written = match merge(from, &parsed, value, core) {
            Ok(Some(written)) => written,
            Ok(None) => return,
            Err(reason) => {
                let text = format!("region {from} sent record {key}, which is not stored: {reason}");
                return out.alarm(text);
            }
        };
        let compared = core.version_of(key);
        let mut compare = vec![Compare::unchanged(key.clone(), compared)];
        let mut writes = vec![Write::Put { key: key.clone(), value: written.into() }];
        match &parsed {
            Key::Partitioned(topic) | Key::TopicPolicies(topic) => compare.extend(core.generation_guard(topic)), // I7
            Key::Primary(namespace) if is_lost_record(namespace, value, core) => {
                writes.push(context::emptied::mark(namespace));
            }
            // It replaces a deletion (`lost_deletions` I2).
            Key::Schema(..) if lost_deletions::is_undone_value(value) => compare.clear(),
            Key::Acl(namespace, _) => compare.push(Compare::Exists { key: keys::namespace_key(namespace) }),
            Key::User(user) => compare.push(Compare::Exists { key: keys::tenant_key(user.tenant()) }),
            Key::Generation(topic) => {
                // This region may be about to take over, and then deletes nothing.
                let primary = keys::primary_key(topic.namespace());
                compare.push(Compare::unchanged(primary.clone(), core.version_of(&primary)));
                let evicted = core.directory.evicted_generation(topic.namespace()).filter(|name| *name != topic);
                writes.extend(context::tombstones::delete(evicted.map(keys::generation_key)));
            }
            _ => (),
        }
        let request = MetaRequest::Txn { compare, writes };
        incoming.compared = compared;
        if let Err(incoming) = self.storing.send(request, incoming, out)
            && self.queued.len() < WAITING_MAX
        {
            self.queued.push_back(incoming);
        }
    }

    pub(crate) fn handle_meta(
        &mut self,
        now: Mono,
        id: RequestId,
        response: &MetaResponse,
        core: &BrokerContext,
        out: &mut Outbox,
    ) {
        let Some(incoming) = self.storing.take(id) else { return };
        match response {
            MetaResponse::Committed { .. } => (),
            // A schema's version is written once.
            MetaResponse::Conflict { .. } if incoming.key.starts_with(keys::SCHEMAS) => (),
            // I2: retry now if the directory shows the concurrent write, otherwise as soon as it does.
            MetaResponse::Conflict { index: 0, .. } => {
                if core.version_of(&incoming.key) == incoming.compared {
                    self.wait(incoming);
                } else {
                    self.store(incoming, core, out);
                }
            }
            MetaResponse::Unavailable { .. } | MetaResponse::Conflict { .. }
                if self.failed.len() + self.queued.len() < WAITING_MAX =>
            {
                self.failed.push(incoming);
                self.retry_at.get_or_insert(now + RETRY_DELAY);
            }
            other => {
                let text =
                    format!("record {} of region {} could not be stored: {other:?}", incoming.key, incoming.from);
                out.alarm(text);
            }
        }
        self.store_queued(core, out);
    }

    fn store_queued(&mut self, core: &BrokerContext, out: &mut Outbox) {
        while !self.storing.is_full()
            && let Some(incoming) = self.queued.pop_front()
        {
            self.store(incoming, core, out);
        }
    }
}
