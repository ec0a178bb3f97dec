//! Keeps subject `t-value` and the schema of topic `t` in step.
//!
//! A request about the subject first adopts the Avro schemas that Pulsar clients have registered. A change of the subject's latest
//! version becomes the next version of the topic's schema.

use crate::registry::record::{Object, Record, Setting};
use crate::registry::register::{SCHEMA_BYTES_MAX, Submission};
use crate::registry::settings::{self, LEVEL, LEVELS, MODE};
use crate::registry::state::Registry;
use bytes::Bytes;
use serde_json::json;
use tenancy::SchemaCompatibility as Strategy;
use wire::pulsar::schema::Type;
use wire::pulsar::{KeyValue, Schema};

/// The property of a topic's schema that holds its id in the registry.
const ID_PROPERTY: &str = "registry.id";
const SOURCES: &str = "sources";
/// What one request adopts; the rest is left for the next.
const ADOPTED_BYTES_MAX: usize = 2 << 20;

/// The schemas in force of one topic.
#[derive(Clone, Debug, Default)]
pub(crate) struct TopicSchemas {
    /// The [adoptable](is_adoptable) definitions, oldest first, each with a key that a later registration does not repeat.
    pub adoptable: Vec<(String, Bytes)>,
    pub strategy: Strategy,
    pub latest: Option<Schema>,
}

pub(crate) fn is_from_registry(schema: &Schema) -> bool {
    schema.properties.first().is_some_and(|property| property.key == ID_PROPERTY)
}

/// Whether a topic's schema belongs in its subject, and did not come from there.
pub(crate) fn is_adoptable(schema: &Schema) -> bool {
    schema.r#type() == Type::Avro && !is_from_registry(schema)
}

impl TopicSchemas {
    pub(crate) fn adopt(&self, registry: &mut Registry, subject: &str) {
        if self.adoptable.is_empty() {
            return;
        }
        // Pulsar clients rely on the topic's strategy.
        registry.topic_defaults.extend([match self.strategy {
            Strategy::AlwaysIncompatible => (MODE, "READONLY"),
            Strategy::AlwaysCompatible => (LEVEL, "NONE"),
            other => (LEVEL, LEVELS.into_iter().find(|level| json!(other) == *level).unwrap_or("FULL")),
        }]);
        let before = adopted_keys(registry, subject);
        let mut sources = Vec::<&str>::new();
        let was_empty = registry.latest(subject).is_none();
        for (key, text) in &self.adoptable {
            let is_new = !before.split(' ').any(|source| source == key);
            if is_new && registry.appended.iter().map(Bytes::len).sum::<usize>() > ADOPTED_BYTES_MAX {
                continue;
            }
            sources.push(key.as_str());
            if is_new
                && let Ok((definition, _)) =
                    Submission::avro(String::from_utf8_lossy(text).into()).define(registry, false)
            {
                let version = registry.next_version(subject, definition);
                // A restore changes the keys, which must not revive a deleted version.
                if registry.find(subject, version.id).is_none_or(|known| known.deleted && was_empty) {
                    registry.append(Record::Version(Box::new(version)));
                }
            }
        }
        settings::store(
            registry,
            Setting::Adopted,
            subject,
            Object::from_iter([(SOURCES.to_owned(), json!(sources.join(" ")))]),
        );
    }

    /// Whether the subject knows the topic's latest schema, so that registrations are checked against it.
    fn is_latest_adopted(&self, registry: &Registry, subject: &str) -> bool {
        let latest = self.adoptable.last().filter(|_| self.latest.as_ref().is_some_and(is_adoptable));
        latest.is_none_or(|(key, text)| {
            adopted_keys(registry, subject).split(' ').any(|source| source == key)
                && Submission::avro(String::from_utf8_lossy(text).into()).define(registry, false).is_ok()
        })
    }

    /// The subject's latest version as a topic schema, or a deletion if it has no versions. `None` leaves the topic alone.
    pub(crate) fn next_version(&self, registry: &Registry, subject: &str) -> Option<Schema> {
        if !self.is_latest_adopted(registry, subject) {
            return None;
        }
        let Some(version) = registry.latest(subject) else {
            return self.latest.is_some().then(Schema::default);
        };
        let (kind, data) = registry.parse(&version.definition).ok()?.for_pulsar();
        let properties = vec![KeyValue { key: ID_PROPERTY.to_owned(), value: version.id.to_string() }];
        let name = subject.strip_suffix("-value")?.to_owned();
        let fits = json!(data).to_string().len() <= SCHEMA_BYTES_MAX;
        let schema = Schema { name, schema_data: data.into(), r#type: kind as i32, properties };
        (fits && schemas::validate(&schema).is_ok()).then_some(schema)
    }
}

/// The keys of the topic's schemas that the subject has seen, separated by spaces.
fn adopted_keys(registry: &Registry, subject: &str) -> String {
    let values = registry.setting(Setting::Adopted, subject);
    values.and_then(|values| values.get(SOURCES)?.as_str().map(str::to_owned)).unwrap_or_default()
}
