//! Endpoints that take a schema: lookup, registration and the compatibility test.

use crate::registry::error::{Code, Error};
use crate::registry::format::{Format, Parsed};
use crate::registry::record::{Definition, Object, Record, Reference, Setting, Version};
use crate::registry::request::Request;
use crate::registry::state::{IMPORTS_MAX, Registry};
use crate::registry::subjects::Key;
use crate::registry::{read, settings};
use schemas::Budget;
use serde::Deserialize;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

/// A schema, measured as a JSON string so that its record fits into the request of a restore.
pub(crate) const SCHEMA_BYTES_MAX: usize = 512 << 10;
/// The references, metadata and rules of a schema.
const HEAD_BYTES_MAX: usize = 32 << 10;
/// All comparisons of one request; one unit is about one byte parsed.
const CHECK_WORK_MAX: usize = 128 << 20;
/// The property of a schema's metadata that has the number of its version.
const VERSION_PROPERTY: &str = "confluent:version";

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct Submission {
    pub schema: Option<String>,
    schema_type: Option<String>,
    references: Option<Vec<NamedVersion>>,
    metadata: Option<Object>,
    rule_set: Option<Object>,
    id: Option<i32>,
    version: Option<i32>,
}

#[derive(Deserialize)]
struct NamedVersion {
    name: String,
    subject: String,
    version: i32,
}

impl Submission {
    pub(crate) fn avro(schema: String) -> Self {
        Self { schema: Some(schema), ..Self::default() }
    }

    fn resolve_references(&self, registry: &Registry) -> Result<Vec<Reference>, Error> {
        let given = self.references.as_deref().unwrap_or_default();
        if given.len() > IMPORTS_MAX {
            return Err(Code::SchemaTooLarge.with(format!("a schema has at most {IMPORTS_MAX} references")));
        }
        let resolve = |NamedVersion { name, subject, version }: &NamedVersion| {
            let found = registry.version(subject, u32::try_from(*version).ok(), false);
            let found =
                found.map_err(|error| Error::invalid_schema(format!("reference '{name}': {}", error.message)))?;
            Ok(Reference { name: name.clone(), subject: subject.clone(), id: found.id })
        };
        given.iter().map(resolve).collect()
    }

    /// Takes the metadata and the rules that it omits from the previous version. Returns whether there were any.
    fn inherit(&mut self, previous: &Definition) -> bool {
        let mut has_inherited = false;
        for (key, own) in [("metadata", &mut self.metadata), ("ruleSet", &mut self.rule_set)] {
            if own.is_none() {
                *own = previous.contract.get(key).and_then(|text| serde_json::from_str(text).ok());
                has_inherited |= own.is_some();
            }
        }
        has_inherited
    }

    /// Updates the version number in its metadata. Returns whether that has one.
    fn renumber(&mut self, number: u32) -> bool {
        let properties = self.metadata.as_mut().and_then(|metadata| metadata.get_mut("properties"));
        let version = properties.and_then(|properties| properties.get_mut(VERSION_PROPERTY));
        let Some(version) = version else { return false };
        *version = number.to_string().into();
        true
    }

    /// Validates the schema, and converts it to the form that is stored.
    pub(crate) fn define(&self, registry: &Registry, normalize: bool) -> Result<(Definition, Parsed), Error> {
        let format = Format::named(self.schema_type.as_deref()).map_err(Error::invalid_schema)?;
        let given = self.schema.as_deref().unwrap_or_default().trim_start_matches('\u{feff}');
        let contract = [("metadata", &self.metadata), ("ruleSet", &self.rule_set)];
        let contract = contract
            .into_iter()
            .filter_map(|(key, value)| Some((key.to_owned(), sorted_text(json!(value.as_ref()?)))))
            .collect();
        let references = self.resolve_references(registry)?;
        let text = given.to_owned().into();
        let mut definition =
            Definition { format, references, contract, guid: String::new(), normalized: String::new(), text };
        check_size(&definition)?;
        let parsed = registry.parse(&definition)?;
        definition.normalized = guid(&definition, &parsed.normalized);
        let canonical = if normalize { &parsed.normalized } else { &parsed.canonical };
        definition.guid = guid(&definition, canonical);
        // The canonical form of a Protobuf schema lacks comments and some options.
        if format != Format::Protobuf {
            definition.text = canonical.clone().into();
            check_size(&definition)?;
        }
        Ok((definition, parsed))
    }
}

fn sorted_text(mut value: Value) -> String {
    value.sort_all_objects();
    value.to_string()
}

fn check_size(definition: &Definition) -> Result<(), Error> {
    if json!(definition.text()).to_string().len() > SCHEMA_BYTES_MAX {
        return Err(Code::SchemaTooLarge
            .with(format!("a schema has at most {SCHEMA_BYTES_MAX} bytes: split it with references")));
    }
    if json!(definition).to_string().len() > HEAD_BYTES_MAX {
        let rule = format!("the references, metadata and rules of a schema have at most {HEAD_BYTES_MAX} bytes");
        return Err(Code::SchemaTooLarge.with(rule));
    }
    Ok(())
}

/// Ids are derived from this, so it must not change between releases.
fn guid(definition: &Definition, text: &str) -> String {
    let mut references = definition.references.clone();
    references.sort();
    let content = sorted_text(json!([definition.format, text, references, definition.contract]));
    let hex: String = Sha256::digest(content).iter().map(|byte| format!("{byte:02x}")).collect();
    [&hex[..8], &hex[8..12], &hex[12..16], &hex[16..20], &hex[20..32]].join("-")
}

fn normalizes(registry: &Registry, request: &Request) -> bool {
    request.flag("normalize") || settings::effective(registry, Setting::Config, &request.subject)["normalize"] == true
}

fn find_same<'a>(
    registry: &'a Registry,
    request: &Request,
    new: &Definition,
    with_deleted: bool,
) -> Option<&'a Version> {
    let newest = |key: Key<'_>, is_same: &dyn Fn(&Definition) -> bool| {
        let mut versions = registry.subjects.newest_with(&request.subject, key);
        versions.find(|old| (with_deleted || !old.deleted) && is_same(&old.definition))
    };
    newest(Key::Guid(&new.guid), &|_| true).or_else(|| {
        let normalized = normalizes(registry, request)
            .then(|| newest(Key::Normalized(&new.normalized), &|old| old.format == new.format));
        // A serializer sends the schema without the metadata and rules that it was registered with.
        let is_bare_copy = |old: &Definition| old.format == new.format && old.references == new.references;
        let bare_copy = new.contract.is_empty().then(|| newest(Key::Text(&new.text), &is_bare_copy));
        [normalized, bare_copy].into_iter().flatten().flatten().max_by_key(|version| version.number)
    })
}

pub(crate) fn lookup(registry: &Registry, request: &Request) -> Result<Value, Error> {
    registry.require_subject(&request.subject, request.flag("deleted"))?;
    let (definition, _) = request.json::<Submission>()?.define(registry, normalizes(registry, request))?;
    let found = find_same(registry, request, &definition, request.flag("deleted"));
    let found = found.ok_or_else(|| Code::SchemaNotFound.with("Schema not found"))?;
    read::show(registry, request, found)
}

pub(crate) fn register(registry: &mut Registry, request: &Request) -> Result<Value, Error> {
    request.check_subject()?;
    let subject = &request.subject;
    let mut given = request.json::<Submission>()?;
    let normalize = normalizes(registry, request);
    let (mut definition, parsed) = given.define(registry, normalize)?;
    let [id, number] = [given.id, given.version].map(|given| given.filter(|given| *given > 0).map(i32::unsigned_abs));
    let find = |definition: &Definition| {
        find_same(registry, request, definition, false).filter(|known| id.is_none_or(|id| id == known.id))
    };
    let mut known = find(&definition);
    let inherits_metadata = given.metadata.is_none();
    // An import has an id, and is stored as it is.
    if known.is_none()
        && id.is_none()
        && registry.latest(subject).is_some_and(|latest| given.inherit(&latest.definition))
    {
        (definition, _) = given.define(registry, normalize)?;
        known = find(&definition);
        if inherits_metadata && given.renumber(registry.subjects.next_number(subject)) {
            (definition, _) = given.define(registry, normalize)?;
        }
    }
    if let Some(known) = known {
        return read::show(registry, request, known);
    }
    let mut new = registry.next_version(subject, definition);
    let refuse = |rule: &str| Err(Code::NotPermitted.with(format!("Subject {subject} {rule}")));
    match (settings::writable_mode(registry, subject)? == "IMPORT", id) {
        (true, Some(id)) => {
            new.id = id;
            new.number = number.unwrap_or(new.number);
            registry.check_id(&new)?;
            if registry.version(subject, Some(new.number), true).is_ok() {
                return refuse(&format!("already has version {}", new.number));
            }
        }
        (true, None) => return refuse("is in import mode: give the schema's id, or set the mode to READWRITE"),
        (false, Some(_)) => return refuse("is not in import mode: omit the id, or set the mode to IMPORT"),
        (false, None) if number.is_some_and(|number| number != new.number) => {
            return Err(Error::invalid_schema(format!("the next version of subject {subject} is {}", new.number)));
        }
        (false, None) => check(registry, subject, &parsed, None).map_err(|reason| {
            let head = "Schema being registered is incompatible with an earlier schema";
            Code::Incompatible.with(format!("{head} for subject \"{subject}\": {reason}"))
        })?,
    }
    let shown = read::show(registry, request, &new)?;
    registry.append(Record::Version(Box::new(new)));
    Ok(shown)
}

pub(crate) fn test(registry: &Registry, request: &Request) -> Result<Value, Error> {
    let subject = &request.subject;
    let only = match (!request.version.is_empty()).then(|| request.version()).transpose()? {
        None => None,
        Some(None) => registry.latest(subject),
        Some(number) => Some(registry.version(subject, number, false)?),
    };
    let (_, parsed) = request.json::<Submission>()?.define(registry, false)?;
    let reason = check(registry, subject, &parsed, only).err();
    let mut shown = json!({ "is_compatible": reason.is_none() });
    if request.flag("verbose") {
        shown["messages"] = reason.into_iter().collect();
    }
    Ok(shown)
}

/// Whether `new` may follow the subject's versions, or `only` one, under the subject's compatibility level.
fn check(registry: &Registry, subject: &str, new: &Parsed, only: Option<&Version>) -> Result<(), String> {
    let config = settings::effective(registry, Setting::Config, subject);
    let level = config[settings::LEVEL].as_str().unwrap_or_default();
    let count = if level.ends_with("_TRANSITIVE") { usize::MAX } else { usize::from(level != "NONE") };
    let mut budget = Budget::new(CHECK_WORK_MAX);
    let all = only.is_none().then(|| registry.versions(subject, false).rev());
    for version in only.into_iter().chain(all.into_iter().flatten()).take(count) {
        let old = registry.parse(&version.definition).map_err(|error| error.message)?;
        let number = version.number;
        let mut result = Ok(());
        if !level.starts_with("FORWARD") {
            result =
                new.reads(&old, &mut budget).map_err(|why| format!("it cannot read data of version {number}: {why}"));
        }
        if result.is_ok() && !level.starts_with("BACKWARD") {
            result = old.reads(new, &mut budget).map_err(|why| format!("version {number} cannot read its data: {why}"));
        }
        if budget.is_spent() {
            result = Err("the comparison takes too long; delete old versions, or simplify the schema".to_owned());
        }
        result.map_err(|reason| format!("{reason:.1000} (the compatibility level is {level})"))?;
    }
    Ok(())
}
