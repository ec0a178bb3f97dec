//! Keeps subject `t-value` and the schema of topic `t` in step.
//!
//! A request about the subject first adopts the Avro schemas that Pulsar clients have registered. A change of the subject's latest
//! version becomes the next version of the topic's schema.

use crate::record::{Object, Record, Setting};
use crate::register::{SCHEMA_BYTES_MAX, Submission};
use crate::settings::{self, LEVEL, LEVELS, MODE};
use crate::state::Registry;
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
pub struct TopicSchemas {
    /// The [adoptable](is_adoptable) definitions, oldest first, each with a key that a later registration does not repeat.
    pub adoptable: Vec<(String, Bytes)>,
    pub strategy: Strategy,
    pub is_empty: bool,
}

pub fn is_from_registry(schema: &Schema) -> bool {
    schema.properties.first().is_some_and(|property| property.key == ID_PROPERTY)
}

/// Whether a topic's schema belongs in its subject, and did not come from there.
pub fn is_adoptable(schema: &Schema) -> bool {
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
        let before = registry
            .setting(Setting::Adopted, subject)
            .and_then(|values| values.get(SOURCES)?.as_str().map(str::to_owned));
        let (mut sources, was_empty) = (Vec::<&str>::new(), registry.versions(subject, false).is_empty());
        for (key, text) in &self.adoptable {
            let is_new = !before.iter().flat_map(|keys| keys.split(' ')).any(|source| source == key);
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

    /// The subject's latest version as a topic schema, or a deletion if there is none that Pulsar can express.
    pub(crate) fn next_version(&self, registry: &Registry, subject: &str) -> Option<Schema> {
        let latest = registry.versions(subject, false).pop().and_then(|version| {
            let (kind, data) = registry.parse(&version.definition).ok()?.for_pulsar();
            let properties = vec![KeyValue { key: ID_PROPERTY.to_owned(), value: version.id.to_string() }];
            let (name, fits) =
                (subject.strip_suffix("-value")?.to_owned(), json!(data).to_string().len() <= SCHEMA_BYTES_MAX);
            let schema = Schema { name, schema_data: data.into(), r#type: kind as i32, properties };
            (fits && schemas::validate(&schema).is_ok()).then_some(schema)
        });
        latest.or_else(|| (!self.is_empty).then(Schema::default))
    }
}
