//! Confluent's schema registry API for one namespace.
//!
//! A registry is a list of immutable records. [`handle`] replays those that a [`Registry`] lacks, answers one request, and returns
//! the records to append. It can take long, so a server calls it in a thread pool.
//!
//! | module | job |
//! |---|---|
//! | `read`, `register`, `delete`, `settings`, `transfer` | the endpoints |
//! | `topic` | keeps subject `t-value` and the schema of topic `t` in step |
//! | `state`, `subjects`, `inventory`, `record` | subjects and settings, and the records that they are replayed from |
//! | `format` | parsing, canonical forms and compatibility of Avro, JSON Schema and Protobuf |
//! | `request`, `error` | parameters, and Confluent's error codes |
//!
//! An id is derived from the schema's content, so regions agree on it without communication, also after a restore.
//! Any list of records can be replayed, so the lists of several regions can be merged.
//!
//! **Invariants**
//! - I1  erasing the oldest obsolete records changes no response.
//! - I2  a `Registry` that is kept between requests responds like one that replays all records.
//!
//! **Out of scope**  Storage, permissions and quotas (`admin::schema_registry`).
//!
//! **Tests**  `tests.rs`, `format/tests.rs`, and stock clients in `chaos/live/python/kafka/schema_registry.py`.

mod delete;
mod error;
mod format;
mod inventory;
mod read;
mod record;
mod register;
mod request;
mod settings;
mod state;
mod subjects;
#[cfg(test)]
mod tests;
mod topic;
mod transfer;

pub(crate) use error::Error;
pub(crate) use record::StoredRecord;
pub(crate) use request::{Endpoint, Request};
pub(crate) use state::Registry;
pub(crate) use topic::{TopicSchemas, is_adoptable, is_from_registry};

use bytes::Bytes;
use serde_json::{Value, json};
use wire::pulsar::Schema;

/// Of one outcome.
const OBSOLETE_MAX: usize = 400;

/// What a request sees of its namespace.
#[derive(Clone, Debug, Default)]
pub(crate) struct Snapshot {
    /// Those after [`Registry::last_record`], in the order of their numbers.
    pub records: Vec<StoredRecord>,
    /// The number of all records.
    pub count: usize,
    /// The wrapping sum of their stamps.
    pub digest: u64,
    /// For a request about subject `t-value`, the schemas of topic `t`.
    pub topic: Option<TopicSchemas>,
}

/// The result of a request. The response is valid once the rest is stored atomically.
#[derive(Debug)]
pub(crate) struct Outcome {
    /// The body, as JSON or as the text of a schema.
    pub response: Result<String, Error>,
    pub records: Vec<Bytes>,
    /// The next version of the topic's schema; the default value is a deletion.
    pub topic_schema: Option<Schema>,
    /// The numbers of the oldest records that no longer have an effect, ascending (I1).
    pub obsolete: Vec<u64>,
    /// The size of the snapshot's records.
    pub stored_bytes: usize,
}

/// `None` if the records have changed other than by appending and erasing, as when another region's arrive late. The registry is
/// then empty, and the request needs a new snapshot.
pub(crate) fn handle(registry: &mut Registry, snapshot: &Snapshot, request: &Request) -> Option<Outcome> {
    snapshot.records.iter().for_each(|record| registry.replay(record));
    registry.inventory.erase_down_to(snapshot.count);
    if registry.inventory.digest != snapshot.digest {
        registry.clear(); // I2
        return None;
    }
    if let Some(topic) = &snapshot.topic {
        topic.adopt(registry, &request.subject);
    }
    let latest = |registry: &Registry| registry.latest(&request.subject).map(|version| version.id);
    let before = latest(registry);
    let response = respond(registry, request).map(|value| match value {
        Value::String(text) => text,
        other => other.to_string(),
    });
    let changed = snapshot.topic.as_ref().filter(|_| latest(registry) != before);
    let topic_schema = changed.and_then(|topic| topic.next_version(registry, &request.subject));
    let obsolete = registry.inventory.obsolete.iter().copied().take(OBSOLETE_MAX).collect();
    let stored_bytes = registry.inventory.bytes;
    Some(Outcome { response, records: registry.roll_back(), topic_schema, obsolete, stored_bytes })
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
