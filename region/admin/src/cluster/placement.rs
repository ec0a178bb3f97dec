//! Placement settings for bundles and replicas, and helpers to read and update their records.
//!
//! **Invariants**
//! - I1  a record has at most [`RECORD_BYTES_MAX`]: every node reads all of it on each change.
//!
//! **Out of scope**  Applying the settings (`cluster`).

pub(crate) mod affinity;
pub(crate) mod bookies;
pub(crate) mod domains;
pub(crate) mod isolation;
pub(crate) mod quotas;

use crate::HttpResponse;
use crate::handler::call::Call;
use crate::handler::record::{Edit, decode, decode_or_default, edit_record_then, get_record, put_json};
use crate::handler::step::{Context, Next, Step};
use crate::http::response::{ApiError, no_content};
use base::RegionName;
use meta_api::Write;
use serde::Serialize;
use serde::de::DeserializeOwned;

const RECORD_BYTES_MAX: usize = 128 << 10;
const NAME_BYTES_MAX: usize = 255;

/// Reads the record under `key` and passes it to `then`.
pub(crate) fn read<T: DeserializeOwned>(
    key: String,
    then: impl FnOnce(&Context<'_>, Option<T>) -> Next + Send + 'static,
) -> Next {
    get_record(key.clone(), move |context, found| {
        then(context, found.map(|found| decode(&found.value, &key)).transpose()?)
    })
}

/// Updates the record under `key`, default if absent. `then` gets a 204 response once this node sees the change.
fn change<T: DeserializeOwned + Serialize + Default>(
    key: String,
    edit: impl Fn(&mut T) -> Result<(), ApiError> + Send + Sync + 'static,
    then: impl FnOnce(&Context<'_>, HttpResponse) -> Next + Send + 'static,
) -> Next {
    let own = key.clone();
    let edit = move |_: &Context<'_>, found: Option<&[u8]>| {
        let mut record: T = decode_or_default(found, &own)?;
        edit(&mut record)?;
        let write = put_json(own.clone(), &record)?;
        if matches!(&write, Write::Put { value, .. } if value.len() > RECORD_BYTES_MAX) {
            let kib = RECORD_BYTES_MAX >> 10; // I1
            return Err(ApiError::bad_value(format!(
                "all entries of this kind would total more than {kib} KiB: delete some"
            )));
        }
        Ok(Edit { compare: Vec::new(), writes: vec![write], response: no_content() })
    };
    edit_record_then(key, edit, then)
}

fn reply(_context: &Context<'_>, response: HttpResponse) -> Next {
    Ok(Step::Reply(response))
}

/// The cluster in the path; Pulsar's 412 if it does not exist.
fn cluster_of(context: &Context<'_>, call: &Call) -> Result<RegionName, ApiError> {
    let name = call.cluster()?;
    match context.directory().cluster(&name) {
        Some(_) => Ok(name),
        None => Err(ApiError::bad_value(format!("Cluster {name} does not exist."))),
    }
}

/// Validates an operator-chosen name; `what` describes it in errors.
fn parse_name(what: &str, text: &str) -> Result<String, ApiError> {
    match text.trim() {
        "" => Err(ApiError::bad_value(format!("{what} can't be empty"))),
        name if name.len() <= NAME_BYTES_MAX && !name.contains(char::is_control) => Ok(name.to_owned()),
        _ => Err(ApiError::bad_value(format!("{what} must be one line of at most {NAME_BYTES_MAX} bytes"))),
    }
}
