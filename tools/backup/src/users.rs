//! The users of tenants, with the hashes of their secrets.

use crate::region::{REQUESTS_MAX, Region};
use base::TenantName;
use client::admin::api::users_path;
use client::exit::Failure;
use futures_util::{StreamExt, TryStreamExt, stream};
use serde_json::{Map, Value};
use std::collections::BTreeMap;

const BATCH_USERS: usize = 100;

/// Each user has a `name` and a `record`.
pub(super) type Users = BTreeMap<TenantName, Vec<Value>>;

/// Leaves out the tenants that have none, as all do on a server of an earlier version.
pub(super) async fn read(region: &Region, tenants: impl Iterator<Item = &TenantName>) -> Result<Users, Failure> {
    let reads = stream::iter(tenants).map(async |tenant| {
        let query = format!("{}?records=true", users_path(tenant));
        Ok::<_, Failure>((tenant.clone(), region.api.all_users(&query, region.api.find(&query).await?).await?))
    });
    let mut all: Users = reads.buffer_unordered(REQUESTS_MAX).try_collect().await?;
    all.retain(|_, users| !users.is_empty());
    Ok(all)
}

/// Adds the users that the region lacks, unless it is a dry run, and describes them.
pub(super) async fn restore(region: &Region, all: &Users, is_dry_run: bool) -> Result<Vec<String>, Failure> {
    let mut differences = Vec::new();
    for (tenant, users) in all {
        let (path, mut missing) = (format!("{}?dryRun={is_dry_run}", users_path(tenant)), 0);
        for batch in users.chunks(BATCH_USERS) {
            let entry = |user: &Value| (user["name"].as_str().unwrap_or_default().to_owned(), user["record"].clone());
            let response = region.change("POST", &path, Some(&Map::from_iter(batch.iter().map(entry)).into())).await?;
            missing += response.and_then(|response| response["missing"].as_u64()).unwrap_or(0);
        }
        differences
            .extend((missing > 0).then(|| format!("tenant {tenant} lacks {}", parity::pluralize(missing, "user"))));
    }
    Ok(differences)
}
