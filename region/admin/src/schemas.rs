//! Schemas of topics: read, registered, deleted. The versions live in the metadata; every broker follows them.

use crate::answer::{Refusal, json, unset};
use crate::call::Call;
use crate::record::{no_namespace, purge, require_namespace};
use crate::step::{Context, Next, Step};
use base::TopicName;
use broker::schema::{self, Registration, StoredSchema};
use bytes::{Buf, BufMut, Bytes, BytesMut};
use meta_api::{Compare, MetaRequest, MetaResponse, Write};
use serde::Deserialize;
use serde_json::{Value, json as object};
use std::collections::BTreeMap;
use tenancy::{SchemaCompatibility, keys};
use wire::pulsar::schema::Type;
use wire::pulsar::{KeyValue, Schema};

/// Largest schema definition, in bytes, as on the wire.
const SCHEMA_BYTES_MAX: usize = 512 * 1024;
/// How often a registration is tried again because another came in between.
const TRIES_MAX: u32 = 8;

// ── Reading

fn not_found(topic: &TopicName) -> Refusal {
    Refusal::new(404, format!("Schema not found: topic {topic} has none such"))
}

fn shown(stored: &StoredSchema) -> Value {
    let schema = &stored.schema;
    let properties: BTreeMap<&str, &str> =
        schema.properties.iter().map(|pair| (pair.key.as_str(), pair.value.as_str())).collect();
    object!({
        "version": stored.version,
        "type": schemas::name_of(schema.r#type()),
        "timestamp": stored.registered_ms,
        "data": text_of(schema),
        "properties": properties,
    })
}

/// A key-value schema is stored as two length-prefixed parts and shown as one JSON object.
fn text_of(schema: &Schema) -> String {
    let lossy = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    if schema.r#type() != Type::KeyValue {
        return lossy(&schema.schema_data);
    }
    let mut rest = schema.schema_data.as_ref();
    let (Some(key), Some(value)) = (take_part(&mut rest), take_part(&mut rest)) else {
        return lossy(&schema.schema_data);
    };
    let part = |bytes: &[u8]| serde_json::from_slice(bytes).unwrap_or_else(|_| Value::String(lossy(bytes)));
    object!({ "key": part(key), "value": part(value) }).to_string()
}

fn take_part<'a>(rest: &mut &'a [u8]) -> Option<&'a [u8]> {
    let length = rest.try_get_i32().ok()?;
    // A negative length stands for an absent part.
    let (part, after) = rest.split_at_checked(usize::try_from(length).unwrap_or(0))?;
    *rest = after;
    Some(part)
}

fn latest<'a>(context: &'a Context<'_>, topic: &TopicName) -> Result<&'a StoredSchema, Refusal> {
    context.broker.schemas().latest(topic).ok_or_else(|| not_found(topic))
}

pub(crate) fn get(context: &Context<'_>, call: Call) -> Next {
    Ok(Step::Reply(json(&shown(latest(context, &call.topic()?)?))))
}

pub(crate) fn get_version(context: &Context<'_>, call: Call) -> Next {
    let topic = call.topic()?;
    let version = u64::try_from(call.number::<i64>("version")?).ok();
    let stored =
        version.and_then(|version| context.broker.schemas().get(&topic, version)).ok_or_else(|| not_found(&topic))?;
    Ok(Step::Reply(json(&shown(stored))))
}

pub(crate) fn all(context: &Context<'_>, call: Call) -> Next {
    let topic = call.topic()?;
    require_namespace(context, topic.namespace())?;
    let list: Vec<Value> = context.broker.schemas().all(&topic).map(shown).collect();
    Ok(Step::Reply(json(&object!({ "getSchemaResponses": list }))))
}

/// The versions in force. Pulsar tells in which ledger each one is: here they are in none.
pub(crate) fn metadata(context: &Context<'_>, call: Call) -> Next {
    let topic = call.topic()?;
    require_namespace(context, topic.namespace())?;
    let place = |stored: &StoredSchema| object!({ "ledgerId": -1, "entryId": -1, "version": stored.version });
    let index: Vec<Value> = context.broker.schemas().all(&topic).map(place).collect();
    Ok(Step::Reply(index.last().map_or_else(unset, |info| json(&object!({ "info": info, "index": index })))))
}

// ── Writing

#[derive(Default, Deserialize)]
#[serde(default)]
struct PostSchema {
    #[serde(rename = "type")]
    kind: String,
    schema: Option<String>,
    properties: Option<BTreeMap<String, String>>,
}

fn posted(call: &Call, topic: &TopicName) -> Result<Schema, Refusal> {
    let given: PostSchema = call.required("PostSchemaPayload")?;
    let kind = schemas::type_named(&given.kind).ok_or_else(|| {
        let shown: String = given.kind.chars().take(64).collect();
        Refusal::new(422, format!("unknown schema type '{shown}': use AVRO, JSON, STRING, KEY_VALUE, …"))
    })?;
    let text = given.schema.unwrap_or_default();
    let schema_data = if kind == Type::KeyValue { key_value(&text)? } else { Bytes::from(text) };
    if schema_data.len() > SCHEMA_BYTES_MAX {
        return Err(Refusal::new(
            422,
            format!("a schema has at most {SCHEMA_BYTES_MAX} bytes, this one {}", schema_data.len()),
        ));
    }
    let properties = given.properties.unwrap_or_default();
    let properties = properties.into_iter().map(|(key, value)| KeyValue { key, value }).collect();
    let name = topic.partitioned().local().to_owned();
    let schema = Schema { name, schema_data, r#type: kind as i32, properties };
    if kind == Type::AutoConsume {
        return Err(Refusal::new(422, format!("schemas of type {} are not registered", given.kind)));
    }
    ::schemas::validate(&schema).map_err(|invalid| Refusal::new(422, invalid.to_string()))?;
    Ok(schema)
}

fn key_value(text: &str) -> Result<Bytes, Refusal> {
    let wrong = || Refusal::new(422, "a KEY_VALUE schema is a JSON object with key and value");
    let parts: Value = serde_json::from_str(text).map_err(|_| wrong())?;
    let mut data = BytesMut::new();
    for name in ["key", "value"] {
        let part = match parts.get(name).ok_or_else(wrong)? {
            Value::String(text) => text.clone(),
            other => other.to_string(),
        };
        data.put_i32(i32::try_from(part.len()).map_err(|_| wrong())?);
        data.put_slice(part.as_bytes());
    }
    Ok(data.freeze())
}

pub(crate) fn post(context: &Context<'_>, call: Call) -> Next {
    let topic = call.topic()?;
    require_namespace(context, topic.namespace())?;
    let schema = posted(&call, &topic)?;
    register(context, topic, schema, 1)
}

fn register(context: &Context<'_>, topic: TopicName, schema: Schema, tries: u32) -> Next {
    let version = match judge(context, &topic, &schema)?.1 {
        Registration::Known(version) => return Ok(Step::Reply(registered(version))),
        Registration::Refused(reason) => {
            return Err(Refusal::new(409, format!("topic {topic} does not take this schema: {reason}")));
        }
        Registration::New(version) => version,
    };
    write_version(context, topic, schema, version, tries, register, registered(version))
}

/// The topic's strategy, and what it makes of a schema.
fn judge(
    context: &Context<'_>,
    topic: &TopicName,
    schema: &Schema,
) -> Result<(SchemaCompatibility, Registration), Refusal> {
    let policies = context.directory().effective(topic).ok_or_else(|| no_namespace(context, topic.namespace()))?;
    let strategy = policies.schema_compatibility;
    Ok((strategy, context.broker.schemas().judge(topic, schema, strategy, context.broker.core().shares(topic))))
}

/// Writes a version, and begins again when another one took its number.
fn write_version(
    context: &Context<'_>,
    topic: TopicName,
    schema: Schema,
    version: u64,
    tries: u32,
    again: fn(&Context<'_>, TopicName, Schema, u32) -> Next,
    answer: crate::HttpResponse,
) -> Next {
    let key = keys::schema_version_key(&topic.partitioned(), version);
    let compare =
        vec![Compare::Exists { key: keys::namespace_key(topic.namespace()) }, Compare::Absent { key: key.clone() }];
    let value = schema::encode(&schema, context.now.wall_ms);
    let request = MetaRequest::Txn { compare, writes: vec![Write::Put { key, value }] };
    Step::meta(request, move |context, response| match response {
        MetaResponse::Committed { revision } => {
            Step::reply_when(move |broker| broker.metadata_revision() >= revision, answer)
        }
        MetaResponse::Conflict { index: 0, .. } => Err(no_namespace(context, topic.namespace())),
        // Another registration took the number: once it is seen here, ask again.
        MetaResponse::Conflict { actual: Some(other), .. } if tries < TRIES_MAX => Step::wait(
            move |broker| broker.metadata_revision() >= other.version,
            move |context| again(context, topic, schema, tries + 1),
        ),
        MetaResponse::Conflict { .. } => Err(Refusal::new(409, "Concurrent modification: try again")),
        _ => Err(Refusal::new(
            503,
            "the metadata store gave no answer: look whether the schema is there, then try again",
        )),
    })
}

fn registered(version: u64) -> crate::HttpResponse {
    json(&object!({ "version": { "version": version } }))
}

/// No version is −1.
fn numbered(version: Option<u64>) -> crate::HttpResponse {
    json(&object!({ "version": version.map_or_else(|| Value::from(-1), Value::from) }))
}

/// Deletes the schemas of a topic: what was written with them can be read on, unless they are to be erased (`force`).
pub(crate) fn delete(context: &Context<'_>, call: Call) -> Next {
    let topic = call.topic()?;
    require_namespace(context, topic.namespace())?;
    if call.flag("force") {
        let prefix = format!("{}/", keys::schema_key(&topic.partitioned()));
        return purge(prefix, |_| Ok(Step::Reply(numbered(None))));
    }
    if context.broker.schemas().latest(&topic).is_none() {
        return Ok(Step::Reply(numbered(None)));
    }
    mark_deleted(context, topic, schema::deletion(), 1)
}

/// Erases the schemas of a topic that was deleted, as Pulsar does: a topic made anew under its name takes any. Not where other
/// regions have the topic too, or the other domain has its name: they go on with these schemas, and partitions go one by one.
pub(crate) fn forget(
    context: &Context<'_>,
    topic: &TopicName,
    then: impl FnOnce(&Context<'_>) -> Next + Send + 'static,
) -> Next {
    if topic.partition().is_some()
        || context.broker.core().shares(topic).is_some()
        || context.directory().has_twin(topic)
    {
        return then(context);
    }
    purge(format!("{}/", keys::schema_key(topic)), then)
}

fn mark_deleted(context: &Context<'_>, topic: TopicName, deletion: Schema, tries: u32) -> Next {
    let version = context.broker.schemas().next_version(&topic, context.broker.core().shares(&topic));
    write_version(context, topic, deletion, version, tries, mark_deleted, numbered(Some(version)))
}

pub(crate) fn compatibility(context: &Context<'_>, call: Call) -> Next {
    let topic = call.topic()?;
    let schema = posted(&call, &topic)?;
    let (strategy, judged) = judge(context, &topic, &schema)?;
    let fits = !matches!(judged, Registration::Refused(_));
    Ok(Step::Reply(json(&object!({ "compatibility": fits, "schemaCompatibilityStrategy": strategy }))))
}

pub(crate) fn version_of(context: &Context<'_>, call: Call) -> Next {
    let topic = call.topic()?;
    let schema = posted(&call, &topic)?;
    match judge(context, &topic, &schema)?.1 {
        Registration::Known(version) => Ok(Step::Reply(numbered(Some(version)))),
        Registration::New(_) | Registration::Refused(_) => Ok(Step::Reply(numbered(None))),
    }
}
