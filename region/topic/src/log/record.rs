//! The topic's metadata record: existence, incarnation, producer epoch and termination position.
//!
//! **Invariants**
//! - I1  at most one write is in flight; changes made meanwhile go into the next.
//! - I2  a change is reported as stored only after the write that contains it has committed.

use base::{OwnerId, Position, RegionName, RequestId};
use bytes::Bytes;
use context::owners::TOPIC_RECORD_BIT;
use managed::CreateTxn;
use meta_api::{Compare, MetaRequest, MetaResponse, Write};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use tenancy::ChangeHistory;

/// The stored metadata of a topic.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct TopicRecord {
    pub created_ms: u64,
    /// Distinguishes this topic from a deleted one of the same name; remote regions compare it.
    pub incarnation: u64,
    /// Set in an exact copy: the primary's [`Self::identity`].
    #[serde(skip_serializing_if = "Option::is_none")]
    pub identity: Option<std::num::NonZeroU64>,
    /// Epoch of the last exclusive producer.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub epoch: Option<u64>,
    /// Last position of a terminated topic.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub terminated: Option<Box<Position>>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub properties: BTreeMap<String, String>,
    #[serde(skip_serializing_if = "ChangeHistory::is_empty")]
    pub property_history: ChangeHistory,
    /// The highest range of message ids in use by consumers that move between regions.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub id_claim: Option<Box<link::cursors::IdClaim>>,
    /// Boxed, because few topics have one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub predecessor: Option<Box<Predecessor>>,
    /// For each origin, the last entry that a truncation has deleted. Only in a replicated topic.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub truncated: Option<Box<Vec<Position>>>,
}

/// What other regions received from a deleted topic of the same name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Predecessor {
    pub last_entries: BTreeMap<RegionName, Position>,
}

impl TopicRecord {
    /// The topic's [`tenancy::Directory::incarnation`], which committed offsets name. Exact copies have the same.
    pub(crate) fn identity(&self) -> u64 {
        tenancy::topic_identity(self.created_ms, self.incarnation, self.identity)
    }

    /// Replaces the properties. In a protected namespace, those that change get the versions by which other regions merge them.
    pub(crate) fn set_properties(
        &mut self,
        properties: BTreeMap<String, String>,
        namespace: &base::NamespaceName,
        now_ms: u64,
        core: &context::BrokerContext,
    ) {
        if properties != self.properties && core.mirrors_all_settings(namespace) {
            self.property_history.record_properties(&self.properties, &properties, &core.options.region_name, now_ms);
        }
        self.properties = properties;
    }

    pub(crate) fn encode(&self) -> Bytes {
        // Numbers and strings always serialise.
        Bytes::from(serde_json::to_vec(self).unwrap_or_default())
    }
}

/// The outcome of a request for the record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RecordEvent {
    Loaded,
    /// The topic is new, and so is its log, whose record has this version.
    Created {
        log_version: u64,
    },
    /// A log of that name exists without a topic record; nothing was created.
    LogExists,
    /// The changes up to this number are durable.
    Stored {
        change: u64,
    },
    /// Another writer changed the record, or it does not exist.
    Lost {
        reason: String,
    },
    /// The metadata store rejected the new record.
    Rejected {
        reason: String,
    },
    Retry {
        reason: String,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Awaiting {
    Nothing,
    Read,
    /// The topic and its log at once.
    Create,
    /// Only the topic record, because a log of that name already exists.
    CreateAlone,
    /// A write that holds all changes up to this number.
    Write(u64),
    /// The log deletes the record with its own. No request follows.
    Deletion,
}

/// Reads and writes one topic record by compare-and-put.
#[derive(Debug)]
pub struct RecordStore {
    key: String,
    owner: OwnerId,
    pub value: TopicRecord,
    version: Option<u64>,
    awaiting: Awaiting,
    seq: u64,
    changes: u64,
    stored: u64,
    /// Extra writes for the transaction that creates the topic.
    at_creation: Vec<Write>,
}

impl RecordStore {
    pub(crate) fn new(slot: OwnerId, mut key: String) -> Self {
        key.shrink_to_fit();
        Self {
            key,
            owner: OwnerId(slot.0 | TOPIC_RECORD_BIT),
            value: TopicRecord::default(),
            version: None,
            awaiting: Awaiting::Nothing,
            seq: 0,
            changes: 0,
            stored: 0,
            at_creation: Vec::new(),
        }
    }

    fn request(&mut self, awaiting: Awaiting, request: MetaRequest) -> (RequestId, MetaRequest) {
        self.seq += 1;
        self.awaiting = awaiting;
        (RequestId::new(self.owner, self.seq), request)
    }

    pub(crate) fn read(&mut self) -> (RequestId, MetaRequest) {
        let key = self.key.clone();
        self.request(Awaiting::Read, MetaRequest::Get { key })
    }

    /// Sets extra writes for the transaction that creates the topic.
    pub(crate) fn write_at_creation(&mut self, writes: Vec<Write>) {
        self.at_creation = writes;
    }

    /// Creates the topic's and the log's record in one transaction, provided that `namespace_key` exists.
    pub(crate) fn create(
        &mut self,
        record: TopicRecord,
        namespace_key: String,
        log: CreateTxn,
    ) -> (RequestId, MetaRequest) {
        self.value = record;
        let (mut compare, mut writes) = self.creation(namespace_key);
        compare.extend(log.compare);
        writes.insert(1, log.write);
        self.request(Awaiting::Create, MetaRequest::Txn { compare, writes })
    }

    /// Creates the record alone, provided that `guard` holds.
    pub(crate) fn create_alone(&mut self, namespace_key: String, guard: Option<Compare>) -> (RequestId, MetaRequest) {
        let (mut compare, writes) = self.creation(namespace_key);
        compare.extend(guard);
        self.request(Awaiting::CreateAlone, MetaRequest::Txn { compare, writes })
    }

    fn creation(&self, namespace_key: String) -> (Vec<Compare>, Vec<Write>) {
        let key = self.key.clone();
        let value = self.value.encode();
        let compare = vec![Compare::Exists { key: namespace_key }, Compare::Absent { key: key.clone() }];
        let mut writes = vec![Write::Put { key, value }];
        writes.extend(self.at_creation.iter().cloned());
        (compare, writes)
    }

    pub(crate) fn is_stored(&self) -> bool {
        self.stored == self.changes
    }

    /// Registers an in-memory change. Returns its number and, if no write is in flight, the write to send.
    pub(crate) fn changed(&mut self) -> (u64, Option<(RequestId, MetaRequest)>) {
        self.changes += 1;
        let request = if self.awaiting == Awaiting::Nothing { self.write() } else { None }; // I1
        (self.changes, request)
    }

    fn write(&mut self) -> Option<(RequestId, MetaRequest)> {
        if self.stored == self.changes {
            return None;
        }
        let key = self.key.clone();
        let value = self.value.encode();
        let compare = vec![Compare::Version { key: key.clone(), version: self.version? }];
        let change = self.changes;
        Some(
            self.request(
                Awaiting::Write(change),
                MetaRequest::Txn { compare, writes: vec![Write::Put { key, value }] },
            ),
        )
    }

    /// The write that deletes the record. It belongs in the transaction that deletes the log, which fences a former owner.
    pub(crate) fn delete(&mut self) -> Write {
        self.awaiting = Awaiting::Deletion;
        Write::Delete { key: self.key.clone() }
    }

    /// Handles a metadata response. Returns the event and the next write to send.
    pub(crate) fn handle_response(
        &mut self,
        id: RequestId,
        response: MetaResponse,
    ) -> Option<(RecordEvent, Option<(RequestId, MetaRequest)>)> {
        if id.seq != self.seq || matches!(self.awaiting, Awaiting::Nothing | Awaiting::Deletion) {
            return None;
        }
        let awaiting = std::mem::replace(&mut self.awaiting, Awaiting::Nothing);
        let event = match (awaiting, response) {
            (Awaiting::Nothing, _) => return None,
            (_, MetaResponse::Unavailable { reason }) => {
                RecordEvent::Retry { reason: format!("metadata is unavailable: {reason}") }
            }
            (Awaiting::Read, MetaResponse::Value(found)) => self.loaded(found),
            (Awaiting::Create, MetaResponse::Committed { revision }) => {
                self.version = Some(revision);
                RecordEvent::Created { log_version: revision }
            }
            (Awaiting::CreateAlone, MetaResponse::Committed { revision }) => {
                self.version = Some(revision);
                RecordEvent::Loaded
            }
            (Awaiting::Create | Awaiting::CreateAlone, MetaResponse::Conflict { index: 0, .. }) => {
                RecordEvent::Lost { reason: "its namespace does not exist".to_owned() }
            }
            (Awaiting::Create | Awaiting::CreateAlone, MetaResponse::Conflict { index: 1, actual }) => {
                self.loaded(actual)
            }
            (Awaiting::Create, MetaResponse::Conflict { index: 2, .. }) => RecordEvent::LogExists,
            (Awaiting::Create | Awaiting::CreateAlone, MetaResponse::Conflict { .. }) => RecordEvent::Retry {
                reason: "another node owns it now, or its partitions have changed; look it up again".to_owned(),
            },
            (Awaiting::Create | Awaiting::CreateAlone, MetaResponse::Refused { reason }) => {
                RecordEvent::Rejected { reason }
            }
            (Awaiting::Write(change), MetaResponse::Committed { revision }) => {
                self.version = Some(revision);
                self.stored = change;
                let next = self.write();
                return Some((RecordEvent::Stored { change }, next)); // I2
            }
            (_, other) => RecordEvent::Lost { reason: format!("its metadata record changed: {other:?}") },
        };
        Some((event, None))
    }

    fn loaded(&mut self, found: Option<meta_api::Versioned>) -> RecordEvent {
        let Some(found) = found else { return RecordEvent::Lost { reason: "it does not exist".to_owned() } };
        match serde_json::from_slice(&found.value) {
            Ok(value) => {
                self.value = value;
                self.version = Some(found.version);
                RecordEvent::Loaded
            }
            // Not `Lost`: a coordinator would take the topic for deleted, and forget a commit.
            Err(error) => RecordEvent::Retry { reason: format!("its metadata record is damaged: {error}") },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NAME: &str = "/ns/a/b";

    fn log() -> CreateTxn {
        let key = "/ml/t".to_owned();
        let guard = Compare::Version { key: "/owner".to_owned(), version: 4 };
        let write = Write::Put { key: key.clone(), value: Bytes::from_static(b"log") };
        CreateTxn { compare: vec![Compare::Absent { key }, guard], write }
    }

    fn creating() -> (RecordStore, RequestId, MetaRequest) {
        let mut store = RecordStore::new(OwnerId(3), "/topic".to_owned());
        let (id, request) = store.create(TopicRecord::default(), NAME.to_owned(), log());
        (store, id, request)
    }

    #[test]
    fn a_topic_and_its_log_are_created_by_one_transaction() {
        let (mut store, id, request) = creating();
        let MetaRequest::Txn { compare, writes } = request else { panic!("{request:?}") };
        assert_eq!(compare[..2], [Compare::Exists { key: NAME.into() }, Compare::Absent { key: "/topic".into() }]);
        assert_eq!(compare[2..], log().compare);
        assert_eq!(writes[1], log().write);
        let event = store.handle_response(id, MetaResponse::Committed { revision: 9 });
        assert_eq!(event, Some((RecordEvent::Created { log_version: 9 }, None)));
        let (_, change) = store.changed();
        assert!(change.is_some(), "the next change is sent at once");
    }

    #[test]
    fn a_deletion_ends_the_writes_of_the_record() {
        let (mut store, id, _) = creating();
        store.handle_response(id, MetaResponse::Committed { revision: 9 });
        let (id, _) = store.changed().1.unwrap();
        assert_eq!(store.delete(), Write::Delete { key: "/topic".to_owned() });
        assert_eq!(store.handle_response(id, MetaResponse::Conflict { index: 0, actual: None }), None);
        assert_eq!(store.changed().1, None);
    }

    #[test]
    fn each_failed_create_condition_maps_to_its_event() {
        let outcome = |index, actual| {
            let (mut store, id, _) = creating();
            store.handle_response(id, MetaResponse::Conflict { index, actual }).unwrap().0
        };
        let there = meta_api::Versioned { value: TopicRecord::default().encode(), version: 2 };
        assert!(matches!(outcome(0, None), RecordEvent::Lost { .. }), "no namespace");
        assert_eq!(outcome(1, Some(there.clone())), RecordEvent::Loaded, "another created the topic");
        assert_eq!(outcome(2, Some(there)), RecordEvent::LogExists);
        assert!(matches!(outcome(3, None), RecordEvent::Retry { .. }), "another node owns it");
    }

    #[test]
    fn a_topic_is_not_created_alone_against_its_guard() {
        let (mut store, id, _) = creating();
        store.handle_response(id, MetaResponse::Conflict { index: 2, actual: None });
        let guard = Compare::Absent { key: "/partitioned".into() };
        let (id, request) = store.create_alone(NAME.to_owned(), Some(guard.clone()));
        assert!(matches!(request, MetaRequest::Txn { compare, .. } if compare[2] == guard));
        let event = store.handle_response(id, MetaResponse::Conflict { index: 2, actual: None });
        assert!(matches!(event, Some((RecordEvent::Retry { .. }, None))), "{event:?}");
    }

    #[test]
    fn a_topic_whose_log_is_there_already_is_created_alone() {
        let (mut store, id, _) = creating();
        store.handle_response(id, MetaResponse::Conflict { index: 2, actual: None });
        let (id, request) = store.create_alone(NAME.to_owned(), None);
        let MetaRequest::Txn { compare, writes } = request else { panic!("{request:?}") };
        assert_eq!((compare.len(), writes.len()), (2, 1));
        let event = store.handle_response(id, MetaResponse::Committed { revision: 9 });
        assert_eq!(event, Some((RecordEvent::Loaded, None)));
    }
}
