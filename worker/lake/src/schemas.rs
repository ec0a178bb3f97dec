//! Finds the schema of a message, whichever protocol has published it.
//!
//! **Invariants**
//! - I1  the latest schema, and the absence of a schema, apply only to messages that were stored before they were read.

use base::{NamespaceName, TopicName};
use bytes::Bytes;
use client::error::ClientError;
use client::http::{HttpClient, encode};
use client::pulsar::{Client, LatestSchema, Received};
use functions::message::Schema;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

const CACHED_BYTES_MAX: usize = 16 << 20;
/// Binary payloads can look like ever new IDs. After this many, one listing of the registry replaces the lookups.
const UNKNOWN_IDS_MAX: usize = 4;

type Found = Option<Arc<Schema>>;

/// A cache of schemas for `functions::records::Decoder`.
pub struct Schemas {
    client: Client,
    http: HttpClient,
    /// By partition: an index into `topics`.
    partitions: BTreeMap<Arc<str>, usize>,
    topics: Vec<Topic>,
    bytes: usize,
}

struct Topic {
    name: TopicName,
    by_version: BTreeMap<Vec<u8>, Found>,
    by_id: BTreeMap<u32, Registered>,
    reader: LatestSchema,
    latest: Found,
    recent: Recent,
}

/// What a new schema can make wrong.
#[derive(Default)]
struct Recent {
    has_latest: bool,
    unknown_ids: BTreeSet<u32>,
    has_listed: bool,
    /// `None` if the listing has failed.
    listed_ids: Option<BTreeSet<u64>>,
}

struct Registered {
    kind: String,
    text: String,
    /// A Protobuf file has a schema for each of its message types.
    by_path: BTreeMap<Option<Vec<usize>>, Arc<Schema>>,
}

impl Schemas {
    pub fn new(client: Client, http: HttpClient) -> Self {
        Self { client, http, partitions: BTreeMap::new(), topics: Vec::new(), bytes: 0 }
    }

    /// Call it between receiving messages and resolving them (I1). For a `Reader`, once after opening it is enough.
    pub fn expire(&mut self) {
        for topic in &mut self.topics {
            topic.recent = Recent::default();
        }
    }

    /// Whether a message has needed its topic's latest schema since [`Self::expire`].
    pub fn has_read_latest(&self) -> bool {
        self.topics.iter().any(|topic| topic.recent.has_latest)
    }

    /// Sets the schema that the message names by a version or a Confluent ID, or else the latest one of its topic.
    pub async fn resolve(&mut self, Received { message, ticket }: &mut Received) -> Result<(), ClientError> {
        let index = self.index_of(&message.topic)?;
        let topic = &mut self.topics[index];
        // The server refuses to look up a version of another size.
        if let Some(version) = ticket.schema_version().filter(|version| version.len() == 8) {
            if !topic.by_version.contains_key(version) {
                let request = self.client.schema(&message.topic, Some(Bytes::copy_from_slice(version)));
                let found = Box::pin(request).await?.map(Arc::new);
                self.bytes += 256 + version.len() + found.as_ref().map_or(0, |schema| schema.definition.len());
                topic.by_version.insert(version.to_vec(), found);
            }
            message.schema.clone_from(&topic.by_version[version]);
            return Ok(());
        }
        if let Some(payload) = message.value.as_deref()
            && let Some(id) = functions::records::registry_id(payload)
        {
            if !topic.by_id.contains_key(&id)
                && let Some(found) = Box::pin(topic.look_up(&self.http, id)).await?
            {
                topic.by_id.insert(id, found);
            }
            if let Some(Registered { kind, text, by_path }) = topic.by_id.get_mut(&id) {
                let path = if kind == "PROTOBUF" { functions::records::message_path(payload) } else { None };
                message.schema = Some(Arc::clone(by_path.entry(path).or_insert_with(|| {
                    self.bytes += 512 + 2 * text.len();
                    Arc::new(functions::records::registry_schema(kind, text, payload))
                })));
                return Ok(());
            }
        }
        if !topic.recent.has_latest {
            let found = Box::pin(topic.reader.read(&self.client, &message.topic)).await?;
            // Callers compare schemas by their addresses first.
            if topic.latest.as_deref() != found.as_ref() {
                topic.latest = found.map(Arc::new);
            }
            topic.recent.has_latest = true;
        }
        message.schema.clone_from(&topic.latest);
        Ok(())
    }

    fn index_of(&mut self, partition: &Arc<str>) -> Result<usize, ClientError> {
        if self.bytes > CACHED_BYTES_MAX {
            (self.partitions, self.topics, self.bytes) = Default::default();
        }
        if let Some(index) = self.partitions.get(partition) {
            return Ok(*index);
        }
        let name = TopicName::parse(partition).map_err(ClientError::failed)?.partitioned();
        let index = self.topics.iter().position(|topic| topic.name == name).unwrap_or(self.topics.len());
        if index == self.topics.len() {
            let (by_version, by_id, reader, latest, recent) = Default::default();
            self.topics.push(Topic { name, by_version, by_id, reader, latest, recent });
        }
        self.partitions.insert(Arc::clone(partition), index);
        Ok(index)
    }
}

impl Topic {
    async fn look_up(&mut self, http: &HttpClient, id: u32) -> Result<Option<Registered>, ClientError> {
        let recent = &mut self.recent;
        if id > i32::MAX.cast_unsigned() || recent.unknown_ids.contains(&id) {
            return Ok(None);
        }
        let namespace = self.name.namespace();
        if recent.unknown_ids.len() >= UNKNOWN_IDS_MAX {
            if !recent.has_listed {
                // A listing can be too large, or need a permission that single lookups do not.
                let list = get(http, namespace, "schemas?deleted=true").await.ok().flatten();
                let ids = list.and_then(|list| list.as_array()?.iter().map(|one| one["id"].as_u64()).collect());
                recent.has_listed = true;
                recent.listed_ids = ids;
            }
            if recent.listed_ids.as_ref().is_some_and(|ids| !ids.contains(&id.into())) {
                return Ok(None);
            }
        }
        let Some(found) = get(http, namespace, &format!("schemas/ids/{id}?format=resolved")).await? else {
            recent.unknown_ids.insert(id);
            return Ok(None);
        };
        let kind = found["schemaType"].as_str().unwrap_or("AVRO").to_owned();
        let text = match kind.as_str() {
            "PROTOBUF" => protobuf_files(http, namespace, id).await?,
            _ => found["schema"].as_str().unwrap_or_default().to_owned(),
        };
        Ok(Some(Registered { kind, text, by_path: BTreeMap::new() }))
    }
}

/// The file and its imports, one per line. The registry limits their number and size.
async fn protobuf_files(http: &HttpClient, namespace: &NamespaceName, id: u32) -> Result<String, ClientError> {
    let mut files = Vec::new();
    let mut pending = vec![format!("schemas/ids/{id}")];
    let mut seen = BTreeSet::new();
    while let Some(path) = pending.pop() {
        let file = get(http, namespace, &format!("{path}?format=serialized&deleted=true")).await?.unwrap_or_default();
        files.extend(file["schema"].as_str().map(str::to_owned));
        for import in file["references"].as_array().into_iter().flatten() {
            let path = format!(
                "subjects/{}/versions/{}",
                encode(import["subject"].as_str().unwrap_or_default()),
                import["version"]
            );
            pending.extend(seen.insert(path.clone()).then_some(path));
        }
    }
    Ok(files.join("\n"))
}

async fn get(http: &HttpClient, namespace: &NamespaceName, path: &str) -> Result<Option<Value>, ClientError> {
    let path = format!("/schema-registry/namespaces/{namespace}/{path}");
    let response =
        Box::pin(http.send("GET", &path, None)).await.map_err(|error| ClientError::failed(error.reason()))?;
    match response.status {
        200 => Ok(Some(response.json())),
        404 | 422 => Ok(None),
        _ => Err(format!("cannot read the schema registry of {namespace}: {}", response.reason()).into()),
    }
}
