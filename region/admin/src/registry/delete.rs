//! Soft deletion, which keeps a schema readable by id, and permanent deletion, which must follow it.

use crate::registry::error::{Code, Error};
use crate::registry::record::{Object, Record, Setting};
use crate::registry::request::Request;
use crate::registry::settings;
use crate::registry::state::Registry;
use serde_json::Value;
use std::collections::BTreeSet;

const ALREADY_DELETED: &str = "was soft deleted: set permanent=true to delete it permanently";
const NOT_DELETED: &str = "must be soft deleted before it is deleted permanently";

pub(crate) fn subject(registry: &mut Registry, request: &Request) -> Result<Value, Error> {
    let subject = &request.subject;
    let permanent = request.flag("permanent");
    registry.require_subject(subject, true)?;
    let versions = match (permanent, registry.latest(subject).is_none()) {
        (false, true) => return Err(Code::SubjectSoftDeleted.with(format!("Subject '{subject}' {ALREADY_DELETED}"))),
        (true, false) => return Err(Code::SubjectNotSoftDeleted.with(format!("Subject '{subject}' {NOT_DELETED}"))),
        _ => registry.versions(subject, permanent),
    };
    let (numbers, ids): (Vec<u32>, _) = versions.map(|version| (version.number, version.id)).unzip();
    delete(registry, subject, ids, permanent)?;
    Ok(numbers.into())
}

pub(crate) fn version(registry: &mut Registry, request: &Request) -> Result<Value, Error> {
    let subject = &request.subject;
    let permanent = request.flag("permanent");
    let number = request.version()?;
    let version = registry.version(subject, number, permanent || number.is_some())?;
    let number = version.number;
    let id = version.id;
    let (code, rule) = match (permanent, version.deleted) {
        (false, true) => (Code::VersionSoftDeleted, ALREADY_DELETED),
        (true, false) => (Code::VersionNotSoftDeleted, NOT_DELETED),
        _ => return delete(registry, subject, [id].into(), permanent).map(|()| number.into()),
    };
    Err(code.with(format!("Subject '{subject}' version {number} {rule}")))
}

fn delete(registry: &mut Registry, subject: &str, ids: BTreeSet<u32>, permanent: bool) -> Result<(), Error> {
    settings::writable_mode(registry, subject)?;
    // A soft-deleted schema is still read by id, and needs its references for that.
    let referrers = registry.referrers(subject, &ids, permanent);
    if let Some(other) = referrers.iter().find(|other| other.subject != subject || !ids.contains(&other.id)) {
        let number = other.number;
        let other = &other.subject;
        return Err(Code::ReferenceExists
            .with(format!("version {number} of subject '{other}' refers to '{subject}': delete it first")));
    }
    registry.append(Record::Delete { subject: subject.to_owned(), ids: ids.into_iter().collect(), permanent });
    if registry.latest(subject).is_none() {
        settings::store(registry, Setting::Config, subject, Object::new());
        settings::store(registry, Setting::Mode, subject, Object::new());
    }
    Ok(())
}
