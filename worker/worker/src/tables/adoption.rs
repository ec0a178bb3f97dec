//! Registers the tables that an older version has left and that no session writes: disabled ones, and those without a topic.
//!
//! A registered table is deleted with its namespace, so a row in the catalog is not enough. A restored catalog names the tables of
//! its original, which are older than its topic. A region that has left a namespace names tables that another region writes.

use super::files;
use super::record::Table;
use crate::catalog::Catalog;
use crate::error::ApiError;
use crate::region::Region;
use crate::worker::Worker;
use base::{LedgerId, RegionId};
use functions::name::SystemTopic;
use lake::tables::Origin;
use std::collections::BTreeSet;

/// Adds the IDs of the tables that need no further attempt to `done`. A table that fails does not hold up the others.
pub(super) async fn adopt(
    worker: &Worker,
    catalog: &Catalog,
    mut tables: Vec<Table>,
    done: &mut BTreeSet<String>,
) -> Result<(), ApiError> {
    let region = &worker.region;
    let here = worker.region.view().region.clone();
    tables.retain(|table| !done.contains(&table.record.id) && table.record.region == here && table.owns_files());
    if tables.is_empty() {
        return Ok(());
    }
    let registered: BTreeSet<_> =
        files::of_namespace(region, &catalog.namespace).await?.into_iter().map(|one| one.table.id).collect();
    tables.retain(|table| !registered.contains(&table.record.id));
    done.extend(registered);
    if tables.is_empty() {
        return Ok(());
    }
    let (created_ms, number) = describe(region, catalog).await?;
    let mut outcome = Ok(());
    let may_be_shared = may_be_shared_outside(region, catalog).await?;
    for table in tables {
        let id = &table.record.id;
        let location = table.location(&worker.settings);
        let attempt = async {
            let Some(origin) = Origin::load(&location).await? else { return Ok(()) };
            let writer = location.writer().await?;
            let wrote_last = !may_be_shared && origin.writers.iter().all(|one| *one == number);
            if origin.created_ms >= Some(created_ms) && writer.map_or(wrote_last, |name| name == here) {
                let bytes = location.bytes().await?;
                files::report(region, &table, Some(bytes)).await.map_err(|error| error.reason)?;
            }
            Ok::<_, String>(())
        };
        match Box::pin(attempt).await {
            Ok(()) => done.extend([id.clone()]),
            Err(reason) => outcome = Err(ApiError::unavailable(reason)),
        }
    }
    outcome
}

/// Whether the tenant has a region that may have left the namespace with a table. Its files show that only after a commit there.
async fn may_be_shared_outside(region: &Region, catalog: &Catalog) -> Result<bool, ApiError> {
    let tenant = region.call("GET", &format!("/admin/v2/tenants/{}", catalog.namespace.tenant()), None).await?.json();
    let mut own = region.namespace(&catalog.namespace).map(|view| view.clusters).unwrap_or_default();
    own.push(region.view().region.clone());
    let mut allowed = tenant["allowedClusters"].as_array().into_iter().flatten();
    Ok(allowed.any(|one| !own.iter().any(|name| one == name)))
}

/// When the catalog's topic was created in this region, and the region's number.
async fn describe(region: &Region, catalog: &Catalog) -> Result<(u64, RegionId), ApiError> {
    let path = format!("/admin/v2/persistent/{}", SystemTopic::catalog(&catalog.namespace));
    let created_ms =
        region.call("GET", &format!("{path}/stats"), None).await?.json()["topicCreationTimeStamp"].as_u64();
    let log = region.call("GET", &format!("{path}/internalStats"), None).await?.json();
    let ledger = log["lastConfirmedEntry"].as_str().and_then(|position| position.split_once(':')?.0.parse().ok());
    let found = created_ms.filter(|ms| *ms > 0).zip(ledger.map(|id| LedgerId(id).region()));
    found
        .ok_or_else(|| ApiError::unavailable("the stats of the catalog topic lack its creation time or its last entry"))
}
