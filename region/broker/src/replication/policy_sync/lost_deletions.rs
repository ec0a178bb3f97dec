//! Undoes the deletions of schemas that a failover has lost (ADR 0065).
//!
//! The new primary has gone on writing messages with those schemas. When the former primary returns and sends its deletion, the
//! primary stores a harmless version under that number instead.
//!
//! **Invariants**
//! - I1  in a primary with exact copies, no deletion from before the last failover takes effect after it.
//! - I2  every other region replaces its deletion by that version, and then gets back the versions that it has erased.
//!
//! **Tests**  `topic_tests/copies.rs`.

use base::TopicName;
use context::BrokerContext;
use context::schema::{decode, encode, is_deletion};
use wire::pulsar::{KeyValue, Schema};

/// The property of a version that stands in for a deletion.
const UNDONE: &str = "meridian.undone";
/// The start of a deletion in the registry for Kafka clients (`admin::registry::record`), and one that deletes nothing.
const REGISTRY_DELETION: &[u8] = br#"{"delete":"#;
const EMPTY_REGISTRY_DELETION: &[u8] = b"{\"delete\":{\"subject\":\"\",\"ids\":[],\"permanent\":false}}\n";

pub(super) fn is_undone(schema: &Schema) -> bool {
    schema.properties.iter().any(|property| property.key == UNDONE)
}

pub(super) fn is_undone_value(value: &[u8]) -> bool {
    decode(value).is_some_and(|(schema, _)| is_undone(&schema))
}

/// What this region stores in place of another region's version; `None` unless that is a lost deletion (I1).
pub(super) fn undone_deletion(topic: &TopicName, version: u64, value: &[u8], core: &BrokerContext) -> Option<Vec<u8>> {
    let namespace = topic.namespace();
    let copies = core.log_copies(namespace).filter(|_| core.is_primary_of(namespace))?;
    let (theirs, registered_ms) = decode(value)?;
    if registered_ms > copies.failover_ms || is_undone(&theirs) {
        return None;
    }

    let mut harmless = if topic.local() == TopicName::SCHEMA_REGISTRY {
        let is_deleted = theirs.schema_data.starts_with(REGISTRY_DELETION);
        is_deleted.then(|| Schema { schema_data: EMPTY_REGISTRY_DELETION.to_vec().into(), ..theirs })?
    } else {
        // The schema that was in force stays so.
        let (_, before) = core.schemas.versions(topic)?.range(..version).next_back()?;
        (is_deletion(&theirs) && !before.is_deletion()).then(|| before.schema.clone())?
    };
    harmless.properties.push(KeyValue { key: UNDONE.to_owned(), value: String::new() });
    Some(encode(&harmless, registered_ms).to_vec())
}
