//! Replication of metadata records between regions: policies with their grants, tenant admins, schemas and partition counts.
//!
//! A record written here is sent to every region that its namespace replicates to; all records are sent when a region comes up.
//! The newer value of each field wins (`tenancy::FieldVersions`), and the larger partition count, so regions converge whatever
//! the arrival order. Every region forwards a namespace's primary record, which must also reach regions that its writer cannot.
//!
//! **Invariants**
//! - I1  a record is stored only for a namespace, or a topic, that replicates with the region it came from.
//! - I2  a record replaces exactly the version it was merged with; after a concurrent write it is merged again.
//! - I3  region-local data (local policies of namespaces and topics, bundles, a partitioned topic's properties other than
//!   Kafka's) is never overwritten.
//! - I4  another region's record does not recreate what was deleted here; only a local creation does.
//! - I5  a waiting record is replaced only by a later one of the same region, which contains its changes.
//! - I6  a primary record waits for one change of its namespace at most, and a removed region sends none. So a later namespace
//!   of that name does not inherit it.
//!
//! **Out of scope**  Creating tenants: each region decides who may use it. Deletion: each region deletes for itself.
//!
//! **Tests**  `policy_sync/tests.rs`; `chaos/live` (two regions see each other's records).

mod merge;
pub(crate) mod schemas;
#[cfg(test)]
mod tests;

use crate::pending_meta::PendingMeta;
use base::{Mono, NamespaceName, RegionName, RequestId, TopicName, earliest};
use bytes::Bytes;
use context::BrokerContext;
use context::outbox::Outbox;
use context::owners::Component;
use merge::{is_deleted, is_shared, merge};
use meta_api::{Compare, MetaRequest, MetaResponse, Write};
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;
use tenancy::keys::Key;
use tenancy::{Directory, FieldVersion, FieldVersions, keys};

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
    pub(crate) transfers: schemas::SchemaTransfers,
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
            transfers: Default::default(),
        }
    }
}

impl PolicySync {
    /// Handles a changed or deleted record: sends it if it was written here, and retries the records that waited for it.
    pub(crate) fn handle_change(&mut self, key: &str, core: &BrokerContext, out: &mut Outbox) {
        let Some(parsed) = Key::parse(key) else { return };
        let affected = match &parsed {
            Key::Namespace(namespace) => keys_of(namespace, self.waiting.keys()),
            Key::Tenant(_) | Key::TopicPolicies(_) | Key::Primary(_) => Vec::new(),
            Key::Partitioned(topic) => vec![keys::topic_policies_key(topic)],
            // I4
            Key::DeletedNamespace(namespace) => vec![keys::namespace_key(namespace)],
            Key::DeletedTopic(topic) => vec![keys::partitioned_key(topic), keys::topic_policies_key(topic)],
            _ => return,
        };
        if core.version_of(key).is_some() {
            send_record(&parsed, None, core, out);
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

    /// Sends all records and schemas that are replicated to the region.
    pub(crate) fn send_all(&mut self, now: Mono, region: RegionName, core: &BrokerContext, out: &mut Outbox) {
        for key in core.versioned_keys().filter_map(|key| Key::parse(key)) {
            send_record(&key, Some(&region), core, out);
        }
        self.transfers.start(now, schemas::TransferScope::Region(region), core, out);
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        earliest(self.retry_at, self.transfers.next_deadline())
    }

    pub(crate) fn on_deadline(&mut self, now: Mono, core: &BrokerContext, out: &mut Outbox) {
        self.transfers.advance(now, core, out);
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
            _ => false,
        };
        if is_early || is_deleted(&parsed, core) {
            return self.wait(incoming);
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
        let condition = Compare::unchanged(key.clone(), compared);
        let writes = vec![Write::Put { key: key.clone(), value: written.into() }];
        let request = MetaRequest::Txn { compare: vec![condition], writes };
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
            MetaResponse::Conflict { .. } => {
                if core.version_of(&incoming.key) == incoming.compared {
                    self.wait(incoming);
                } else {
                    self.store(incoming, core, out);
                }
            }
            MetaResponse::Unavailable { .. } if self.failed.len() + self.queued.len() < WAITING_MAX => {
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

/// Resends the records written by a lost region: its last writes may not have reached all others.
pub(crate) fn send_records_of_writer(gone: &RegionName, core: &BrokerContext, out: &mut Outbox) {
    let keys: Vec<Key> = core.versioned_keys().filter_map(|key| Key::parse(key)).collect();
    let written = |key: &&Key| {
        let writer = record_of(key, &core.directory).and_then(|(_, writer, ..)| writer);
        writer.as_ref() == Some(gone)
            || fields_of(key, &core.directory).is_some_and(|fields| fields.any_written_by(gone))
    };
    for key in keys.iter().filter(written) {
        core.regions_up.iter().for_each(|region| send_record(key, Some(region), core, out));
    }
}

/// Sends the record one last time to the regions removed from its replication list.
pub(crate) fn notify_removed_regions(key: &Key, before: &BTreeSet<RegionName>, core: &BrokerContext, out: &mut Outbox) {
    let Some((now, _, version, value)) = record_of(key, &core.directory).filter(|_| core.is_gateway) else {
        return;
    };
    let left = before.difference(&now).filter(|region| core.is_region_up(region));
    for to in left.cloned() {
        out.send_record(to, key.text(), version, core.options.region, Some(value.clone()));
    }
}

/// Sends a locally written record to its namespace's regions; with `only`, sends any record to that one region.
fn send_record(key: &Key, only: Option<&RegionName>, core: &BrokerContext, out: &mut Outbox) {
    if !core.is_gateway {
        return; // The gateway sees the same change and sends it.
    }
    let own = core.directory.cluster_name();
    let Some((regions, writer, version, value)) = record_of(key, &core.directory) else { return };
    if matches!(key, Key::Primary(_)) && !regions.contains(own) {
        return; // I6
    }
    // Other regions ignore this one while it is removed from a namespace. The record that adds it again has another writer, and
    // must carry the local changes back. A region that has them already writes nothing, so the exchange ends.
    let has_local_changes = matches!(key, Key::Namespace(_))
        && fields_of(key, &core.directory).is_some_and(|fields| fields.any_written_by(own))
        && !base::seeded::is_active("ReturningRegionKeepsPolicy");
    if only.is_none() && !has_local_changes && writer.as_ref().is_some_and(|writer| writer != own) {
        return;
    }
    let wanted =
        |region: &&RegionName| *region != own && only.is_none_or(|only| only == *region) && core.is_region_up(region);
    let targets: Vec<RegionName> = regions.iter().filter(wanted).cloned().collect();
    let writer = core.options.region;
    for to in targets {
        out.send_record(to, key.text(), version, writer, Some(value.clone()));
    }
}

/// Sends a topic's metadata to a region that has no entries of it from here. The region may have discarded the metadata earlier,
/// because it had deleted the topic, had another kind of topic under that name, or did not replicate it yet.
pub(crate) fn send_topic(topic: &TopicName, to: &RegionName, core: &BrokerContext, out: &mut Outbox) {
    let name = topic.partitioned();
    for key in [Key::Partitioned(name.clone()), Key::TopicPolicies(name.clone())] {
        if let Some((.., version, value)) = record_of(&key, &core.directory).filter(|record| record.0.contains(to)) {
            out.send_record(to.clone(), key.text(), version, core.options.region, Some(value));
        }
    }
    // The schemas of a replicated namespace are there already.
    if topic.partition().is_none_or(|index| index == 0) && !is_shared(name.namespace(), to, core) {
        for stored in core.schemas.versions(&name).into_iter().flat_map(BTreeMap::values) {
            schemas::send(&name, stored, to, core, out);
        }
    }
}

/// The per-field change stamps of a record, if it has them.
fn fields_of<'a>(key: &Key, directory: &'a Directory) -> Option<&'a FieldVersions> {
    match key {
        Key::Tenant(name) => directory.tenant(name)?.fields.as_ref(),
        Key::Namespace(name) => directory.namespace_record(name)?.fields.as_ref(),
        Key::TopicPolicies(topic) => directory.topic_policies(topic)?.fields.as_ref(),
        _ => None,
    }
}

/// Regions that share a record of the directory, its writer, version and bytes.
type SharedRecord<'a> = (Cow<'a, BTreeSet<RegionName>>, Option<RegionName>, u64, Bytes);

fn record_of<'a>(key: &Key, directory: &'a Directory) -> Option<SharedRecord<'a>> {
    let regions = |namespace: &NamespaceName| Some(&directory.namespace(namespace)?.replication_clusters);
    let (regions, writer, version, value) = match key {
        Key::Tenant(name) => {
            let record = directory.tenant(name)?;
            let FieldVersion(version, writer) = record.fields.as_ref()?.newest();
            (&record.allowed_clusters, writer.clone(), *version, serde_json::to_vec(record))
        }
        Key::Namespace(name) => {
            let record = directory.namespace_record(name)?;
            (regions(name)?, record.writer.clone(), record.version, serde_json::to_vec(record))
        }
        Key::TopicPolicies(topic) => {
            let record = directory.topic_policies(topic)?;
            (regions(topic.namespace())?, record.writer.clone(), record.version, serde_json::to_vec(&record.shared()))
        }
        Key::Partitioned(topic) => {
            let record = directory.partitioned(topic)?;
            (regions(topic.namespace())?, None, u64::from(record.partitions), serde_json::to_vec(record))
        }
        Key::Primary(name) => {
            let record = directory.primary(name)?;
            (regions(name)?, None, record.step, serde_json::to_vec(record))
        }
        _ => return None,
    };
    let mut regions = Cow::Borrowed(regions);
    // Partitions also follow a topic that only its own policy replicates.
    if let Key::Partitioned(topic) = key
        && directory.topic_policies(topic).is_some()
    {
        regions.to_mut().extend(directory.effective(topic)?.replication_clusters);
    }
    Some((regions, writer, version, value.ok()?.into()))
}

/// Sends the records of a namespace's topics after regions were added to its replication list.
pub(crate) fn send_records_of(namespace: &NamespaceName, core: &BrokerContext, out: &mut Outbox) {
    for key in keys_of(namespace, core.versioned_keys()) {
        if let Some(key) = Key::parse(&key) {
            send_record(&key, None, core, out);
        }
    }
}

/// Sends a namespace's primary record after its replication list changed.
pub(crate) fn send_primary(namespace: &NamespaceName, core: &BrokerContext, out: &mut Outbox) {
    send_record(&Key::Primary(namespace.clone()), None, core, out);
}

/// The keys that belong to topics of a namespace.
fn keys_of<'a>(namespace: &NamespaceName, keys: impl Iterator<Item = &'a String>) -> Vec<String> {
    let prefixes =
        [keys::topic_policies_prefix(namespace), keys::partitioned_prefix(namespace), keys::schemas_prefix(namespace)];
    keys.filter(|key| prefixes.iter().any(|prefix| key.starts_with(prefix))).cloned().collect()
}
