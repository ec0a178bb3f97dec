//! Export and import of records, for backups.

use crate::registry::error::{Code, Error};
use crate::registry::record::Record;
use crate::registry::request::Request;
use crate::registry::state::{IMPORTS_MAX, Registry};
use serde_json::{Value, json};

const IMPORT_RECORDS_MAX: usize = 500;

/// One record for each version and setting.
pub(crate) fn export(registry: &Registry) -> Value {
    let versions = registry.all(true).map(|version| Record::Version(Box::new(version.clone())));
    let settings = registry.settings.clone().into_iter().map(|((setting, subject), (_, values))| Record::Set {
        setting,
        subject,
        values,
    });
    versions.chain(settings).map(|record| record.encode()).collect()
}

/// Whether a record has the shape of an exported one, which bounds the memory of a replay.
fn is_bounded(record: &Record) -> bool {
    match record {
        Record::Version(version) => {
            version.definition.contract.len() <= 2 && version.definition.references.len() <= IMPORTS_MAX
        }
        Record::Set { values, .. } => {
            values.len() <= 2 && values.values().all(|value| value.is_string() || value.is_boolean())
        }
        Record::Delete { .. } => false,
    }
}

/// Adds the versions and settings that are missing, and overwrites nothing. With `dryRun`, only counts them.
pub(crate) fn import(registry: &mut Registry, request: &Request) -> Result<Value, Error> {
    let records: Option<Vec<Record>> =
        request.json::<Vec<String>>()?.into_iter().map(|text| Record::decode(&text.into())).collect();
    let records = records.filter(|records| records.len() <= IMPORT_RECORDS_MAX && records.iter().all(is_bounded));
    let records = records
        .ok_or_else(|| Code::BadRequest.with(format!("send at most {IMPORT_RECORDS_MAX} records of an export")))?;
    let mut missing = 0;
    for record in records {
        let is_missing = match &record {
            Record::Version(version) => {
                registry.check_id(version)?;
                registry.find(&version.subject, version.id).is_none()
            }
            Record::Set { setting, subject, .. } => registry.setting(*setting, subject).is_none(),
            Record::Delete { .. } => false,
        };
        missing += usize::from(is_missing);
        if is_missing && !request.flag("dryRun") {
            registry.append(record);
        }
    }
    Ok(json!({ "missing": missing }))
}
