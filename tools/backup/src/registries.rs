//! The schema registries of namespaces. Their records are copied unchanged, because messages contain the ids.

use crate::region::{REQUESTS_MAX, Region, batches};
use base::NamespaceName;
use client::admin::api::strings;
use client::exit::Failure;
use client::http::encode;
use futures_util::{StreamExt, TryStreamExt, stream};
use serde_json::json;
use std::collections::BTreeMap;

/// The records of one request. A larger record is sent alone.
const BATCH_RECORDS_MAX: usize = 200;
const BATCH_BYTES_MAX: usize = 128 << 10;

pub(super) type Registries = BTreeMap<NamespaceName, Vec<String>>;

fn path(namespace: &NamespaceName) -> String {
    format!("/schema-registry/namespaces/{}/{}/records", encode(namespace.tenant().as_str()), encode(namespace.local()))
}

/// The registries that are not empty. A server of an earlier version has none.
pub(super) async fn read(
    region: &Region,
    namespaces: impl Iterator<Item = &NamespaceName>,
) -> Result<Registries, Failure> {
    let reads = stream::iter(namespaces).map(async |namespace| {
        let records = region.api.find(&path(namespace)).await?;
        Ok::<_, Failure>((namespace.clone(), strings(&records).map(str::to_owned).collect::<Vec<_>>()))
    });
    let mut all: Registries = reads.buffer_unordered(REQUESTS_MAX).try_collect().await?;
    all.retain(|_, records| !records.is_empty());
    Ok(all)
}

/// Adds the records that the region lacks, unless it is a dry run, and describes them.
pub(super) async fn restore(region: &Region, all: &Registries, is_dry_run: bool) -> Result<Vec<String>, Failure> {
    let mut differences = Vec::new();
    for (namespace, records) in all {
        let path = format!("{}?dryRun={is_dry_run}", path(namespace));
        let mut missing = 0;
        for batch in batches(records, BATCH_RECORDS_MAX, BATCH_BYTES_MAX, String::len) {
            let response = region.change("POST", &path, Some(&json!(batch))).await?;
            missing += response.and_then(|response| response["missing"].as_u64()).unwrap_or(0);
        }
        if missing > 0 {
            differences
                .push(format!("the schema registry of {namespace} lacks {}", parity::pluralize(missing, "record")));
        }
    }
    Ok(differences)
}
