//! The schema registry: this broker's view of every topic's schema versions, newest last.
//!
//! A view of the metadata keys below `/schemas/`, fed by their changes. A schema belongs to a topic without its partition suffix.
//! Versions count from 0. For a replicated topic the last three digits are the id of the registering region, so regions that
//! register concurrently or while partitioned get different numbers. A deletion is a version too: earlier versions are no longer
//! in force, but messages written with them can still be read. In a protected namespace, a forced deletion is an *erasure*: a
//! deletion that also makes every region remove the earlier versions.
//!
//! **Out of scope**  Compatibility (`schemas`); writing (`broker::registrar`).

use base::{NamespaceName, RegionId, Rng, TenantName, TopicName};
use bytes::{Buf, BufMut, Bytes, BytesMut};
use prost::Message;
use std::collections::BTreeMap;
use std::sync::OnceLock;
use tenancy::{SchemaCompatibility, keys};
use wire::pulsar::{KeyValue, Schema, schema};

const FORMAT: u8 = 1;
/// The property of an erasure. Older versions take it for an ordinary deletion.
const ERASES: &str = "meridian.erases";
/// Step between the versions of a replicated topic; larger than any region id.
pub const VERSION_STRIDE: u64 = 1000;

/// The version after `latest`. `shared`: this region's id if the topic is replicated.
fn next_version(latest: Option<u64>, shared: Option<RegionId>) -> u64 {
    match (latest, shared) {
        (None, _) => shared.map_or(0, |region| u64::from(region.0)),
        (Some(latest), None) if latest < VERSION_STRIDE => latest + 1,
        (Some(latest), _) => {
            (latest / VERSION_STRIDE + 1) * VERSION_STRIDE + shared.map_or(0, |region| u64::from(region.0))
        }
    }
}

/// The region that registered a version of a replicated topic.
pub fn region_of(version: u64) -> Option<RegionId> {
    u8::try_from(version % VERSION_STRIDE).ok().filter(|region| *region > 0).map(RegionId)
}

/// One registered schema.
#[derive(Debug)]
pub struct StoredSchema {
    pub version: u64,
    pub schema: Schema,
    /// When it was registered, Unix milliseconds.
    pub registered_ms: u64,
    /// Pseudo-random, and new each time that a version enters this view.
    pub stamp: u64,
    /// The size of its metadata record.
    bytes: u64,
    /// Known once a check has parsed it.
    pub fingerprint: OnceLock<Option<u64>>,
}

/// The versions of one topic.
pub type Versions = BTreeMap<u64, StoredSchema>;

pub static NO_VERSIONS: Versions = BTreeMap::new();

/// The storage used by the schemas of a tenant or namespace, including deleted versions.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SchemaUsage {
    /// Topic names that have versions.
    pub topics: usize,
    pub bytes: u64,
    /// Of the versions' keys: equal in two regions that have the same versions.
    pub digest: u64,
}

/// All schemas of the region.
#[derive(Debug, Default)]
pub struct SchemaRegistry {
    by_prefix: BTreeMap<String, Versions>,
    by_tenant: BTreeMap<TenantName, SchemaUsage>,
    by_namespace: BTreeMap<NamespaceName, SchemaUsage>,
    /// See [`Self::registry_digest`].
    registry_digests: BTreeMap<NamespaceName, u64>,
    changes: u64,
}

impl SchemaRegistry {
    /// Applies a change below `/schemas/` and returns its tenant; other keys are ignored.
    pub fn apply(&mut self, key: &str, value: Option<&[u8]>) -> Option<TenantName> {
        let Some(keys::Key::Schema(topic, version)) = keys::Key::parse(key) else { return None };
        let (prefix, _) = key.rsplit_once('/')?;
        let bytes = value.map_or(0, |value| stored_bytes(key, value));
        self.changes += 1;
        let stored = value.and_then(decode).map(|(schema, registered_ms)| StoredSchema {
            version,
            schema,
            registered_ms,
            stamp: Rng::new(self.changes).next_u64(),
            bytes,
            fingerprint: OnceLock::new(),
        });
        let versions = self.by_prefix.entry(prefix.to_owned()).or_default();
        let topics_before = usize::from(!versions.is_empty());
        let stamp = stored.as_ref().map_or(0, |stored| stored.stamp);
        let (bytes, replaced) = match stored {
            Some(stored) => (bytes, versions.insert(version, stored)),
            None => (0, versions.remove(&version)),
        };
        if topic.local() == TopicName::SCHEMA_REGISTRY {
            let old = self.registry_digests.remove(topic.namespace()).unwrap_or(0);
            let digest = old.wrapping_add(stamp).wrapping_sub(replaced.as_ref().map_or(0, |stored| stored.stamp));
            self.registry_digests.extend((digest != 0).then(|| (topic.namespace().clone(), digest)));
        }
        let usage =
            |topics, bytes| SchemaUsage { topics, bytes, digest: if bytes > 0 { tenancy::digest_of(&key) } else { 0 } };
        let before = usage(topics_before, replaced.map_or(0, |stored| stored.bytes));
        let after = usage(usize::from(!versions.is_empty()), bytes);
        if versions.is_empty() {
            self.by_prefix.remove(prefix);
        }
        update_usage(&mut self.by_tenant, topic.tenant(), before, after);
        update_usage(&mut self.by_namespace, topic.namespace(), before, after);
        Some(topic.tenant().clone())
    }

    /// The wrapping sum of the stamps of the records in a namespace's registry for Kafka clients.
    pub fn registry_digest(&self, namespace: &NamespaceName) -> u64 {
        self.registry_digests.get(namespace).copied().unwrap_or(0)
    }

    pub fn usage_of_tenant(&self, tenant: &TenantName) -> SchemaUsage {
        self.by_tenant.get(tenant).copied().unwrap_or_default()
    }

    pub fn usage_of_namespace(&self, namespace: &NamespaceName) -> SchemaUsage {
        self.by_namespace.get(namespace).copied().unwrap_or_default()
    }

    pub fn versions(&self, topic: &TopicName) -> Option<&BTreeMap<u64, StoredSchema>> {
        self.by_prefix.get(&keys::schema_key(&topic.partitioned()))
    }

    /// The newest schema in force.
    pub fn latest(&self, topic: &TopicName) -> Option<&StoredSchema> {
        self.versions(topic)?.values().next_back().filter(|stored| !stored.is_deletion())
    }

    /// A version, also one that is no longer in force.
    pub fn get(&self, topic: &TopicName, version: u64) -> Option<&StoredSchema> {
        self.versions(topic)?.get(&version).filter(|stored| !stored.is_deletion())
    }

    /// The oldest version in force; those from it to the newest are all in force.
    pub fn first_in_force(&self, topic: &TopicName) -> Option<u64> {
        let in_force = self.versions(topic)?.values().rev().take_while(|stored| !stored.is_deletion());
        in_force.last().map(|stored| stored.version)
    }

    /// The versions from `first` up to the next deletion, oldest first.
    pub fn versions_from(&self, topic: &TopicName, first: u64) -> impl Iterator<Item = &StoredSchema> + '_ {
        let versions = self.versions(topic).unwrap_or(&NO_VERSIONS).range(first..);
        versions.map(|(_, stored)| stored).take_while(|stored| !stored.is_deletion())
    }

    /// The next version number. `shared`: this region's id if the topic is replicated.
    pub fn next_version(&self, topic: &TopicName, shared: Option<RegionId>) -> u64 {
        next_version(self.versions(topic).and_then(|all| all.last_key_value()).map(|(last, _)| *last), shared)
    }

    /// Whether the topic never had a schema, or all its versions are erased.
    pub fn is_empty(&self, topic: &TopicName) -> bool {
        self.versions(topic).is_none_or(|versions| versions.values().all(StoredSchema::is_erasure))
    }

    /// The stored value of a version that erases all of the topic's versions, even those of a region whose clock is ahead.
    pub fn erasure(&self, topic: &TopicName, now_ms: u64) -> Bytes {
        let versions = self.versions(topic).unwrap_or(&NO_VERSIONS);
        let erased_up_to_ms = versions.values().map(|stored| stored.registered_ms).fold(now_ms, u64::max);
        let properties = vec![KeyValue { key: ERASES.to_owned(), value: String::new() }];
        encode(&Schema { properties, ..deletion() }, erased_up_to_ms)
    }

    /// Whether a later version has erased this encoded one.
    pub fn is_erased(&self, topic: &TopicName, version: u64, value: &[u8]) -> bool {
        let later = self.versions(topic).unwrap_or(&NO_VERSIONS).range(version..);
        let mut erasures = later.map(|(_, stored)| stored).filter(|stored| stored.is_erasure());
        erasures.any(|erasure| decode(value).is_some_and(|(_, registered_ms)| erasure.erases(version, registered_ms)))
    }

    /// The record of this version, even if it is a deletion.
    pub fn registered(&self, topic: &TopicName, version: u64) -> Option<&StoredSchema> {
        self.versions(topic)?.get(&version)
    }

    /// Whether the stored version equals this encoded schema; `None` if the version is unknown.
    pub fn matches_version(&self, topic: &TopicName, version: u64, value: &[u8]) -> Option<bool> {
        let ours = self.registered(topic, version)?;
        Some(decode(value).is_some_and(|(theirs, _)| same_content(&ours.schema, &theirs)))
    }

    /// Every topic that has schemas, with its versions, in the order of their metadata keys from `first_key` on.
    pub fn topics_from(&self, first_key: String) -> impl Iterator<Item = (TopicName, &Versions)> + '_ {
        self.by_prefix.range(first_key..).filter_map(|(prefix, versions)| {
            let version = versions.keys().next()?;
            match keys::Key::parse(&format!("{prefix}/{version:020}")) {
                Some(keys::Key::Schema(topic, _)) => Some((topic, versions)),
                _ => None,
            }
        })
    }
}

fn update_usage<K: Ord + Clone>(
    all: &mut BTreeMap<K, SchemaUsage>,
    owner: &K,
    before: SchemaUsage,
    after: SchemaUsage,
) {
    let usage = all.entry(owner.clone()).or_default();
    usage.topics = usage.topics + after.topics - before.topics;
    usage.bytes = usage.bytes + after.bytes - before.bytes;
    usage.digest ^= before.digest ^ after.digest;
    if usage.topics == 0 {
        all.remove(owner);
    }
}

/// What a version counts for in the tenant's quota: its metadata record.
pub fn stored_bytes(key: &str, value: &[u8]) -> u64 {
    (key.len() + value.len()) as u64
}

impl StoredSchema {
    pub fn is_deletion(&self) -> bool {
        is_deletion(&self.schema)
    }

    pub fn is_erasure(&self) -> bool {
        self.is_deletion() && self.schema.properties.iter().any(|property| property.key == ERASES)
    }

    /// Whether this version erases another one. It spares one that an unreachable region has registered later.
    pub fn erases(&self, version: u64, registered_ms: u64) -> bool {
        self.is_erasure() && version < self.version && registered_ms <= self.registered_ms
    }
}

/// Whether this version marks the earlier ones as deleted. A plain-bytes schema, which only operators register, has the same type but
/// a name.
pub fn is_deletion(schema: &Schema) -> bool {
    schema.r#type() == schema::Type::None && schema.name.is_empty()
}

/// A version that deletes those before it.
pub fn deletion() -> Schema {
    Schema { r#type: schema::Type::None as i32, ..Schema::default() }
}

/// A strategy's name as written in policies.
pub fn name_of(strategy: SchemaCompatibility) -> String {
    serde_json::to_value(strategy).ok().and_then(|name| name.as_str().map(str::to_owned)).unwrap_or_default()
}

/// Whether the type and the definition are identical.
pub fn same_content(a: &Schema, b: &Schema) -> bool {
    a.r#type == b.r#type && a.schema_data == b.schema_data
}

/// The value stored under a version's key.
pub fn encode(schema: &Schema, registered_ms: u64) -> Bytes {
    let mut out = BytesMut::with_capacity(9 + schema.encoded_len());
    out.put_u8(FORMAT);
    out.put_u64(registered_ms);
    out.put_slice(&schema.encode_to_vec());
    out.freeze()
}

/// The inverse of [`encode`].
pub fn decode(mut value: &[u8]) -> Option<(Schema, u64)> {
    if value.len() < 9 || value.get_u8() != FORMAT {
        return None;
    }
    let registered_ms = value.get_u64();
    Some((Schema::decode(value).ok()?, registered_ms))
}

/// Whether a client's schema is stored; unstructured bytes are not registered.
pub fn is_registrable(schema: &Schema) -> bool {
    !matches!(schema.r#type(), schema::Type::None | schema::Type::AutoConsume)
}
