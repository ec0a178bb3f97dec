//! The users of tenants, with the hashes of their secrets.

use crate::region::{REQUESTS_MAX, Region};
use base::TenantName;
use client::admin::api::{strings, users_path};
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

pub(super) fn revocation_notes(all: &Users) -> impl Iterator<Item = String> {
    all.iter().filter_map(|(tenant, users)| {
        let revoked = users.iter().filter(|user| user["hasRevokedSecret"] == true);
        let names = Vec::from_iter(revoked.filter_map(|user| user["name"].as_str())).join(", ");
        (!names.is_empty()).then(|| {
            format!("revoked secrets of users of {tenant} are restored as expired; `meridian user rotate` issues new ones: {names}")
        })
    })
}

/// Adds the users that the region lacks, unless it is a dry run. Describes each batch at once, because a retry finds it present.
pub(super) async fn restore(
    region: &Region,
    all: &Users,
    is_dry_run: bool,
    mut report: impl FnMut(String),
) -> Result<(), Failure> {
    for (tenant, users) in all {
        let path = format!("{}?dryRun={is_dry_run}", users_path(tenant));
        for batch in users.chunks(BATCH_USERS) {
            let entry = |user: &Value| (user["name"].as_str().unwrap_or_default().to_owned(), user["record"].clone());
            let response = region.change("POST", &path, Some(&Map::from_iter(batch.iter().map(entry)).into())).await?;
            let response = response.unwrap_or_default();
            let Some(missing) = response["missing"].as_u64().filter(|count| *count > 0) else { continue };
            let count = parity::pluralize(missing, "user");
            let names = Vec::from_iter(strings(&response["names"])).join(", ");
            report(match is_dry_run {
                true => format!("tenant {tenant} lacks {count}: {names}"),
                false => format!(
                    "restored {count} of tenant {tenant}; repeat any deletion, rotation or revocation since the backup: {names}"
                ),
            });
        }
    }
    Ok(())
}
