//! Schema replication between regions.
//!
//! A version registered here is sent at once, on the stream that messages cannot delay; all versions are sent when regions
//! connect. Version numbers encode the registering region (`context::schema`), so a number names the same schema in every
//! region.
//!
//! **Out of scope**  Clients that request a version still in transit (`session::schema::queries`).
//!
//! **Tests**  `tests/schemas.rs`.

use crate::replication::policy_sync::lost_deletions::{is_undone, is_undone_value};
use crate::replication::policy_sync::merge::is_topic_shared;
use base::{Mono, NamespaceName, RegionName, TopicName};
use context::BrokerContext;
use context::outbox::Outbox;
use context::schema::{StoredSchema, encode, region_of};
use meta_api::{Compare, MetaRequest};
use std::collections::VecDeque;
use tenancy::keys::{Key, schema_key, schema_version_key, schemas_prefix};

/// Work units for one version, and the bytes of it that cost one more.
const VERSION_UNITS: u64 = 4;
const BYTES_PER_UNIT: usize = 1024;

pub(super) fn send(topic: &TopicName, stored: &StoredSchema, to: &RegionName, core: &BrokerContext, out: &mut Outbox) {
    let key = Key::Schema(topic.clone(), stored.version).text();
    let value = Some(encode(&stored.schema, stored.registered_ms));
    out.send_record(to.clone(), key, stored.version, core.options.region, value);
}

/// The connected regions, without this one, that a topic replicates to.
fn regions_of(topic: &TopicName, core: &BrokerContext) -> Vec<RegionName> {
    let policies = core.directory.effective(topic).filter(|_| core.is_gateway);
    let regions = policies.into_iter().flat_map(|policies| policies.replication_clusters);
    regions.filter(|region| region != core.directory.cluster_name() && core.is_region_up(region)).collect()
}

/// Sends a newly stored schema to the other regions if it was registered here.
pub(crate) fn send_registered(key: &str, core: &BrokerContext, out: &mut Outbox) {
    let Some(Key::Schema(topic, version)) = Key::parse(key) else { return };
    let is_own = |stored: &&StoredSchema| match is_undone(&stored.schema) {
        true => core.is_primary_of(topic.namespace()),
        false => region_of(version) == Some(core.options.region),
    };
    if let Some(stored) = core.schemas.registered(&topic, version).filter(is_own) {
        regions_of(&topic, core).iter().for_each(|region| send(&topic, stored, region, core, out));
    }
}

/// Removes the versions that the one with this key erases. If that fails, the regions' digests differ, and the erasure arrives again.
pub(crate) fn apply_erasure(key: &str, core: &BrokerContext, out: &mut Outbox) {
    let Some(Key::Schema(topic, version)) = Key::parse(key) else { return };
    let Some(erasure) = core.schemas.registered(&topic, version).filter(|stored| stored.is_erasure()) else { return };
    if !core.is_gateway || !core.mirrors_all_settings(topic.namespace()) {
        return;
    }
    let versions = core.schemas.versions(&topic).into_iter().flat_map(|versions| versions.values());
    let erased: Vec<_> = versions.filter(|stored| erasure.erases(stored.version, stored.registered_ms)).collect();
    for batch in erased.chunks(meta_api::WRITES_MAX) {
        let writes = context::tombstones::delete(batch.iter().map(|stored| schema_version_key(&topic, stored.version)));
        out.send_unawaited(MetaRequest::Txn { compare: vec![Compare::Exists { key: key.to_owned() }], writes });
    }
}

/// Which schemas are to be sent.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum TransferScope {
    /// All, to a region that has connected.
    Region(RegionName),
    /// Those of a namespace whose regions have changed.
    Namespace(NamespaceName),
}

#[derive(Debug)]
struct Transfer {
    scope: TransferScope,
    /// The key of the topic and the version that come next.
    next: (String, u64),
}

/// Sends existing schemas to other regions, a step's budget at a time.
#[derive(Debug, Default)]
pub(crate) struct SchemaTransfers {
    /// At most one per scope, served round robin.
    queue: VecDeque<Transfer>,
    due: Mono,
}

impl SchemaTransfers {
    /// Starts a transfer, or restarts the one with this scope: a lost connection may have dropped what that has sent.
    pub(crate) fn start(&mut self, now: Mono, scope: TransferScope, core: &BrokerContext, out: &mut Outbox) {
        self.queue.retain(|transfer| transfer.scope != scope);
        let first_key = match &scope {
            TransferScope::Region(_) => String::new(),
            TransferScope::Namespace(namespace) => schemas_prefix(namespace),
        };
        self.queue.push_front(Transfer { scope, next: (first_key, 0) });
        self.advance(now, core, out);
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.queue.front().map(|_| self.due)
    }

    pub(crate) fn advance(&mut self, now: Mono, core: &BrokerContext, out: &mut Outbox) {
        let Some(transfer) = self.queue.pop_front() else { return };
        if let Some(next) = transfer.send_some(core, out) {
            self.queue.push_back(Transfer { next, ..transfer });
        }
        self.due = now;
    }
}

impl Transfer {
    /// Returns where to continue if the budget is spent before the end.
    fn send_some(&self, core: &BrokerContext, out: &mut Outbox) -> Option<(String, u64)> {
        for (topic, versions) in core.schemas.topics_from(self.next.0.clone()) {
            let mut regions = regions_of(&topic, core);
            match &self.scope {
                TransferScope::Region(only) => regions.retain(|region| region == only),
                TransferScope::Namespace(only) if only == topic.namespace() => (),
                TransferScope::Namespace(_) => return None,
            }
            let key = schema_key(&topic);
            let first = if key == self.next.0 { self.next.1 } else { 0 };
            for (version, stored) in versions.range(first..) {
                if out.work.is_spent() {
                    return Some((key, *version));
                }
                regions.iter().for_each(|region| send(&topic, stored, region, core, out));
                out.work.add(VERSION_UNITS + (regions.len() * stored.schema.schema_data.len() / BYTES_PER_UNIT) as u64);
                if regions.is_empty() {
                    break;
                }
            }
        }
        None
    }
}

/// Whether a record from another region is a schema version that exists here. Raises an alarm if the two differ.
pub(crate) fn is_known_version(
    from: &RegionName,
    key: &str,
    value: Option<&[u8]>,
    core: &BrokerContext,
    out: &mut Outbox,
) -> bool {
    let Some(Key::Schema(topic, version)) = Key::parse(key) else { return false };
    let Some(is_same) = core.schemas.matches_version(&topic, version, value.unwrap_or_default()) else { return false };
    if !is_same && value.is_some_and(is_undone_value) {
        return false; // `lost_deletions` I2
    }
    let undone = core.schemas.registered(&topic, version).filter(|ours| !is_same && is_undone(&ours.schema));
    if let Some(ours) = undone.filter(|_| is_topic_shared(&topic, from, core)) {
        send(&topic, ours, from, core, out);
    } else if !is_same && value.is_some() && is_topic_shared(&topic, from, core) {
        let text = format!(
            "topic {topic} has another schema {version} in region {from}, registered before the namespace was \
             replicated: consumers here read messages from there with the wrong one; register the schemas anew"
        );
        out.alarm(text);
    }
    apply_erasure(key, core, out);
    true
}
