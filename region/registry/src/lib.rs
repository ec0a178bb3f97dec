//! Confluent's schema registry API for one namespace.
//!
//! A registry is a list of immutable records. [`handle`] replays them, answers one request, and returns the records to append.
//! It can take long, so a server calls it in a thread pool.
//!
//! | module | job |
//! |---|---|
//! | `read`, `register`, `delete`, `settings`, `transfer` | the endpoints |
//! | `topic` | keeps subject `t-value` and the schema of topic `t` in step |
//! | `state`, `record` | subjects and settings, and the records that they are replayed from |
//! | `format` | parsing, canonical forms and compatibility of Avro, JSON Schema and Protobuf |
//! | `request`, `error` | parameters, and Confluent's error codes |
//!
//! An id is derived from the schema's content, so regions agree on it without communication, also after a restore.
//! Any list of records can be replayed, so the lists of several regions can be merged.
//!
//! **Invariants**
//! - I1  erasing the oldest obsolete records changes no response.
//!
//! **Out of scope**  Storage, permissions and quotas (`admin::schema_registry`).
//!
//! **Tests**  `tests.rs`, `format/tests.rs`, and stock clients in `chaos/live/python/kafka/schema_registry.py`.

mod delete;
mod error;
mod format;
mod read;
mod record;
mod register;
mod request;
mod settings;
mod state;
#[cfg(test)]
mod tests;
mod topic;
mod transfer;

pub use error::Error;
pub use request::{Endpoint, Request};
pub use topic::{TopicSchemas, is_adoptable, is_from_registry};

use bytes::Bytes;
use serde_json::{Value, json};
use state::Registry;
use wire::pulsar::Schema;

/// What a request sees of its namespace.
#[derive(Clone, Debug, Default)]
pub struct Snapshot {
    /// In the order of their numbers.
    pub records: Vec<(u64, Bytes)>,
    /// For a request about subject `t-value`, the schemas of topic `t`.
    pub topic: Option<TopicSchemas>,
}

/// The result of a request. The response is valid once the rest is stored atomically.
#[derive(Debug)]
pub struct Outcome {
    /// The body, as JSON or as the text of a schema.
    pub response: Result<String, Error>,
    pub records: Vec<Bytes>,
    /// The next version of the topic's schema; the default value is a deletion.
    pub topic_schema: Option<Schema>,
    /// The numbers of the records that no longer have an effect, ascending (I1).
    pub obsolete: Vec<u64>,
}

pub fn handle(snapshot: &Snapshot, request: &Request) -> Outcome {
    let mut registry = Registry::replay(&snapshot.records);
    if let Some(topic) = &snapshot.topic {
        topic.adopt(&mut registry, &request.subject);
    }
    let latest = |registry: &Registry| registry.versions(&request.subject, false).last().map(|version| version.id);
    let before = latest(&registry);
    let response = respond(&mut registry, request).map(|value| match value {
        Value::String(text) => text,
        other => other.to_string(),
    });
    let changed = snapshot.topic.as_ref().filter(|_| latest(&registry) != before);
    let topic_schema = changed.and_then(|topic| topic.next_version(&registry, &request.subject));
    let needed = registry.needed_records();
    let obsolete =
        snapshot.records.iter().map(|(number, _)| *number).filter(|number| !needed.contains(number)).collect();
    Outcome { response, records: registry.appended, topic_schema, obsolete }
}

fn respond(registry: &mut Registry, request: &Request) -> Result<Value, Error> {
    use record::Setting::{Config, Mode};
    match request.endpoint {
        Endpoint::Root => Ok(json!({})),
        Endpoint::Types => Ok(json!(["JSON", "PROTOBUF", "AVRO"])),
        Endpoint::Contexts => Ok(json!(["."])),
        Endpoint::Subjects => Ok(read::subjects(registry, request)),
        Endpoint::Schemas => read::schemas(registry, request),
        Endpoint::ById => read::by_id(registry, request),
        Endpoint::TextById => Ok(read::by_id(registry, request)?["schema"].take()),
        Endpoint::SubjectsById => read::uses(registry, request, |version| json!(version.subject)),
        Endpoint::VersionsById => {
            read::uses(registry, request, |found| json!({ "subject": found.subject, "version": found.number }))
        }
        Endpoint::Versions => read::versions(registry, request),
        Endpoint::Version => read::version(registry, request),
        Endpoint::VersionText => Ok(read::version(registry, request)?["schema"].take()),
        Endpoint::ReferencedBy => read::referenced_by(registry, request),
        Endpoint::Lookup => register::lookup(registry, request),
        Endpoint::Register => register::register(registry, request),
        Endpoint::Compatibility => register::test(registry, request),
        Endpoint::DeleteSubject => delete::subject(registry, request),
        Endpoint::DeleteVersion => delete::version(registry, request),
        Endpoint::GetConfig => settings::get(registry, request, Config),
        Endpoint::SetConfig => settings::set_config(registry, request),
        Endpoint::DeleteConfig => settings::delete(registry, request, Config),
        Endpoint::GetMode => settings::get(registry, request, Mode),
        Endpoint::SetMode => settings::set_mode(registry, request),
        Endpoint::DeleteMode => settings::delete(registry, request, Mode),
        Endpoint::Export => Ok(transfer::export(registry)),
        Endpoint::Import => transfer::import(registry, request),
    }
}
