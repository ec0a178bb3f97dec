//! The schemas of topics as this broker sees them: every version, newest last.
//!
//! **What**  A view of the metadata keys below `/schemas/`, fed by their changes. A schema belongs to a topic without its
//! partition suffix. Versions count from 0; of a topic that lives in several regions the last three digits are the number of the
//! region that registered it, so that two regions that register at the same moment, or while they are apart, give two numbers. A
//! deletion is a version too: those before it are no longer in force, and what was written with them can still be read.
//!
//! **Invariants**
//! - I1  of the versions in force that one region registered no two are the same schema. (That a version's content never changes,
//!   `registrar` sees to.)
//!
//! **Not here**  Which schemas go together (`schemas`); writing (`registrar`).

use base::{RegionId, TopicName};
use bytes::{Buf, BufMut, Bytes, BytesMut};
use prost::Message;
use std::collections::BTreeMap;
use tenancy::{SchemaCompatibility, keys};
use wire::pulsar::{Schema, schema};

const FORMAT: u8 = 1;
/// What versions of a shared topic are counted in: more than there are regions.
const SHARED: u64 = 1000;

/// The version after `latest`; `shared`: the number of this region, when the topic lives in others too.
fn next_version(latest: Option<u64>, shared: Option<RegionId>) -> u64 {
    match (latest, shared) {
        (None, _) => shared.map_or(0, |region| u64::from(region.0)),
        (Some(latest), None) if latest < SHARED => latest + 1,
        (Some(latest), _) => (latest / SHARED + 1) * SHARED + shared.map_or(0, |region| u64::from(region.0)),
    }
}

/// The region that a version of a shared topic was registered in.
pub(crate) fn region_of(version: u64) -> Option<RegionId> {
    u8::try_from(version % SHARED).ok().filter(|region| *region > 0).map(RegionId)
}

/// One registered schema.
#[derive(Clone, Debug, PartialEq)]
pub struct StoredSchema {
    pub version: u64,
    pub schema: Schema,
    /// When it was registered, Unix milliseconds.
    pub registered_ms: u64,
}

/// All schemas of the region.
#[derive(Debug, Default)]
pub struct SchemaRegistry {
    by_prefix: BTreeMap<String, BTreeMap<u64, StoredSchema>>,
}

/// What a registration would do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Registration {
    /// The content is known.
    Known(u64),
    /// It would become this version.
    New(u64),
    /// It is none, or does not go with those in force; why.
    Refused(String),
}

impl SchemaRegistry {
    /// Takes in a change below `/schemas/`; other keys are ignored.
    pub fn apply(&mut self, key: &str, value: Option<&[u8]>) {
        let Some((prefix, version)) = split_key(key) else { return };
        match value.and_then(decode) {
            Some((schema, registered_ms)) => {
                let stored = StoredSchema { version, schema, registered_ms };
                self.by_prefix.entry(prefix.to_owned()).or_default().insert(version, stored);
            }
            None => {
                if let Some(versions) = self.by_prefix.get_mut(prefix) {
                    versions.remove(&version);
                    if versions.is_empty() {
                        self.by_prefix.remove(prefix);
                    }
                }
            }
        }
    }

    pub(crate) fn versions(&self, topic: &TopicName) -> Option<&BTreeMap<u64, StoredSchema>> {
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

    /// Every version in force, oldest first.
    pub fn all(&self, topic: &TopicName) -> impl DoubleEndedIterator<Item = &StoredSchema> + '_ {
        let versions = self.versions(topic);
        let deleted = versions.and_then(|all| all.values().rev().find(|stored| stored.is_deletion()));
        let first = deleted.map_or(0, |deletion| deletion.version + 1);
        versions.into_iter().flat_map(move |all| all.range(first..).map(|(_, stored)| stored))
    }

    /// The number that the next version gets; `shared`: the number of this region, when the topic lives in others too.
    pub fn next_version(&self, topic: &TopicName, shared: Option<RegionId>) -> u64 {
        next_version(self.versions(topic).and_then(|all| all.last_key_value()).map(|(last, _)| *last), shared)
    }

    /// Whether the topic never had a schema.
    pub(crate) fn is_empty(&self, topic: &TopicName) -> bool {
        self.versions(topic).is_none()
    }

    /// What was registered as this version, deletions too.
    pub(crate) fn registered(&self, topic: &TopicName, version: u64) -> Option<&StoredSchema> {
        self.versions(topic)?.get(&version)
    }

    /// Whether a version is known, and `Some(false)` when these bytes are another one.
    pub(crate) fn holds(&self, topic: &TopicName, version: u64, value: &[u8]) -> Option<bool> {
        let ours = self.registered(topic, version)?;
        Some(decode(value).is_some_and(|(theirs, _)| same_content(&ours.schema, &theirs)))
    }

    /// Every topic that has schemas, with its versions.
    pub(crate) fn topics(&self) -> impl Iterator<Item = (TopicName, &BTreeMap<u64, StoredSchema>)> + '_ {
        self.by_prefix.iter().filter_map(|(prefix, versions)| {
            let version = versions.keys().next()?;
            match keys::Key::parse(&format!("{prefix}/{version:020}")) {
                Some(keys::Key::Schema(topic, _)) => Some((topic, versions)),
                _ => None,
            }
        })
    }

    /// What registering this schema would do under the topic's strategy.
    pub fn judge(
        &self,
        topic: &TopicName,
        new: &Schema,
        strategy: SchemaCompatibility,
        shared: Option<RegionId>,
    ) -> Registration {
        if let Some(known) = self.find(topic, new) {
            return Registration::Known(known); // I1
        }
        if let Err(invalid) = schemas::validate(new) {
            return Registration::Refused(invalid.to_string());
        }
        match schemas::check(strategy, self.all(topic).map(|stored| &stored.schema), new) {
            Ok(()) => Registration::New(self.next_version(topic, shared)),
            Err(incompatible) => {
                let policy = name_of(strategy);
                Registration::Refused(format!("{incompatible}; the topic's schema compatibility strategy is {policy}"))
            }
        }
    }

    /// The version that this schema has.
    fn find(&self, topic: &TopicName, schema: &Schema) -> Option<u64> {
        let exact = self.all(topic).find(|stored| same_content(&stored.schema, schema));
        let found = exact.or_else(|| self.all(topic).find(|stored| schemas::same(&stored.schema, schema)));
        found.map(|stored| stored.version)
    }

    /// Whether a consumer with this schema reads what the topic has: it must read what was written with the newest version, or under
    /// the transitive strategies with any.
    ///
    /// # Errors
    /// Why not.
    pub fn check_reader(
        &self,
        topic: &TopicName,
        reader: &Schema,
        strategy: SchemaCompatibility,
    ) -> Result<(), schemas::Incompatible> {
        use SchemaCompatibility as Strategy;
        let strategy = match strategy {
            Strategy::Backward | Strategy::Forward | Strategy::ForwardTransitive | Strategy::Full => Strategy::Backward,
            other => other,
        };
        schemas::check(strategy, self.all(topic).map(|stored| &stored.schema), reader)
    }
}

impl StoredSchema {
    /// Whether this version says that those before it are deleted. A schema of plain bytes, which only operators register,
    /// has the same type, and a name.
    pub fn is_deletion(&self) -> bool {
        self.schema.r#type() == schema::Type::None && self.schema.name.is_empty()
    }
}

/// The version of what has no structure. It is no topic's: some clients name a version in each message, and ask for its schema.
pub(crate) const NO_STRUCTURE: u64 = u64::MAX;

/// A version that deletes those before it.
pub fn deletion() -> Schema {
    Schema { r#type: schema::Type::None as i32, ..Schema::default() }
}

/// A strategy as people write it.
fn name_of(strategy: SchemaCompatibility) -> String {
    serde_json::to_value(strategy).ok().and_then(|name| name.as_str().map(str::to_owned)).unwrap_or_default()
}

fn same_content(a: &Schema, b: &Schema) -> bool {
    a.r#type == b.r#type && a.schema_data == b.schema_data
}

fn split_key(key: &str) -> Option<(&str, u64)> {
    if !key.starts_with(keys::SCHEMAS) {
        return None;
    }
    let (prefix, version) = key.rsplit_once('/')?;
    Some((prefix, version.parse().ok()?))
}

/// The value stored under a version's key.
pub fn encode(schema: &Schema, registered_ms: u64) -> Bytes {
    let mut out = BytesMut::with_capacity(9 + schema.encoded_len());
    out.put_u8(FORMAT);
    out.put_u64(registered_ms);
    out.put_slice(&schema.encode_to_vec());
    out.freeze()
}

fn decode(mut value: &[u8]) -> Option<(Schema, u64)> {
    if value.len() < 9 || value.get_u8() != FORMAT {
        return None;
    }
    let registered_ms = value.get_u64();
    Some((Schema::decode(value).ok()?, registered_ms))
}

/// Whether a schema that a client brings is one that topics keep: bytes without structure are not registered.
pub fn is_registrable(schema: &Schema) -> bool {
    !matches!(schema.r#type(), schema::Type::None | schema::Type::AutoConsume)
}
