//! Endpoints that list and show subjects, versions and schemas.

use crate::registry::error::{Code, Error};
use crate::registry::format::{Format, is_serialized};
use crate::registry::record::{Reference, Version};
use crate::registry::request::Request;
use crate::registry::state::Registry;
use crate::registry::subjects::Key;
use serde_json::{Value, json};
use std::collections::BTreeSet;

/// The schemas of one listing.
const LIST_BYTES_MAX: usize = 16 << 20;

/// Omits the type of an Avro schema and an empty list of references, as Confluent does.
pub(crate) fn show(registry: &Registry, request: &Request, version: &Version) -> Result<Value, Error> {
    let definition = &version.definition;
    let mut shown =
        json!({ "subject": version.subject, "version": version.number, "id": version.id, "guid": definition.guid });
    if definition.format != Format::Avro {
        shown["schemaType"] = json!(definition.format);
    }
    if !definition.references.is_empty() {
        let show = |Reference { name, subject, id }: &Reference| json!({ "name": name, "subject": subject, "version": registry.find(subject, *id).map(|found| found.number) });
        shown["references"] = definition.references.iter().map(show).collect();
    }
    definition.contract.iter().for_each(|(key, value)| shown[key] = serde_json::from_str(value).unwrap_or_default());
    let text = definition.text();
    let wanted = request.param("format");
    let must_convert = match definition.format {
        Format::Avro => wanted == "resolved",
        Format::Json => false,
        Format::Protobuf => (wanted == "serialized") != is_serialized(text),
    };
    shown["schema"] = if must_convert { registry.parse(definition)?.render(wanted).into() } else { text.into() };
    Ok(shown)
}

fn has_prefix(request: &Request, subject: &str) -> bool {
    let prefix = request.param("subjectPrefix");
    // Java clients ask for the subjects of all contexts.
    subject.starts_with(prefix.strip_prefix(":*:").unwrap_or(prefix))
}

pub(crate) fn subjects(registry: &Registry, request: &Request) -> Value {
    let names = |with_deleted| -> BTreeSet<&String> {
        registry.all(with_deleted).map(|version| &version.subject).chain(&request.topic_subjects).collect()
    };
    let names = if request.flag("deletedOnly") { &names(true) - &names(false) } else { names(request.flag("deleted")) };
    request.page(names.into_iter().filter(|name| has_prefix(request, name))).cloned().collect()
}

pub(crate) fn schemas(registry: &Registry, request: &Request) -> Result<Value, Error> {
    let mut all: Vec<_> =
        registry.all(request.flag("deleted")).filter(|version| has_prefix(request, &version.subject)).collect();
    if request.flag("latestOnly") {
        all = all.chunk_by(|a, b| a.subject == b.subject).filter_map(|versions| versions.last().copied()).collect();
    }
    let mut bytes = 0;
    let show = |version: &Version| {
        // Showing a Protobuf schema can mean parsing its references.
        let is_converted = request.query.contains_key("format") || is_serialized(version.definition.text());
        bytes += if is_converted { registry.parse(&version.definition)?.bytes } else { version.definition.text.len() };
        bytes += 32 * version.definition.contract.values().map(String::len).sum::<usize>(); // Their size as trees.
        if bytes > LIST_BYTES_MAX {
            return Err(
                Code::SchemaTooLarge.with(format!("the list exceeds {LIST_BYTES_MAX} bytes: use offset and limit"))
            );
        }
        show(registry, request, version)
    };
    request.page(all).map(show).collect()
}

/// A soft-deleted schema is still found, because records refer to it.
fn with_id<'a>(registry: &'a Registry, request: &Request) -> Result<&'a Version, Error> {
    let found = registry.subjects.with(request.id.parse().map_or(Key::Guid(&request.id), Key::Id)).next();
    found.ok_or_else(|| Code::SchemaNotFound.with(format!("Schema {} not found", request.id)))
}

pub(crate) fn by_id(registry: &Registry, request: &Request) -> Result<Value, Error> {
    let mut shown = show(registry, request, with_id(registry, request)?)?;
    if let Value::Object(fields) = &mut shown {
        fields.retain(|key, _| key != "subject" && key != "version");
    }
    Ok(shown)
}

/// The versions that have an id.
pub(crate) fn uses(registry: &Registry, request: &Request, show: fn(&Version) -> Value) -> Result<Value, Error> {
    let id = with_id(registry, request)?.id;
    let versions = registry.subjects.with(Key::Id(id)).filter(|version| !version.deleted || request.flag("deleted"));
    Ok(request.page(versions).map(show).collect())
}

pub(crate) fn versions(registry: &Registry, request: &Request) -> Result<Value, Error> {
    let only_deleted = request.flag("deletedOnly");
    let with_deleted = only_deleted || request.flag("deleted");
    registry.require_subject(&request.subject, with_deleted)?;
    let all = registry.versions(&request.subject, with_deleted);
    Ok(request.page(all.filter(|version| version.deleted || !only_deleted)).map(|version| version.number).collect())
}

pub(crate) fn version(registry: &Registry, request: &Request) -> Result<Value, Error> {
    show(registry, request, registry.version(&request.subject, request.version()?, request.flag("deleted"))?)
}

pub(crate) fn referenced_by(registry: &Registry, request: &Request) -> Result<Value, Error> {
    let number = request.version()?;
    let id = registry.version(&request.subject, number, number.is_some())?.id;
    let referrers = registry.referrers(&request.subject, &[id].into(), false);
    Ok(request.page(referrers.iter().map(|version| version.id).collect::<BTreeSet<_>>()).collect())
}
