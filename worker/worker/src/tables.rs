//! Runs the Iceberg tables of topics (ADR 0033). `scheduler` starts a `session` for each `record` that is placed on this worker.

mod adoption;
mod context;
mod files;
pub(crate) mod lifecycle;
mod meter;
pub(crate) mod mirror;
pub(crate) mod record;
mod scheduler;
mod session;
pub(crate) mod topic;

pub(crate) use scheduler::run;

use crate::catalog::Catalog;
use crate::error::ApiError;
use crate::region::unless_missing;
use crate::worker::Worker;
use base::TopicName;
use lake::tables::Location;

/// The table of a topic, or its error table if the name has that suffix. The caller must authorize the request.
pub(crate) async fn locate(worker: &Worker, name: &TopicName) -> Result<Option<Location>, ApiError> {
    let catalog = Box::pin(worker.catalogs.current(&worker.region, name.namespace())).await?;
    locate_in(worker, catalog.as_deref(), name).await
}

/// Like [`locate`], with the current catalog of the table's namespace.
async fn locate_in(worker: &Worker, catalog: Option<&Catalog>, name: &TopicName) -> Result<Option<Location>, ApiError> {
    let region = &worker.region;
    let topic = topic::of_table(name);
    let Some(table) = catalog.and_then(|catalog| record::Table::find(catalog, &topic)) else { return Ok(None) };
    let found = unless_missing(topic::describe(region, &topic, None).await)?;
    let location = found.filter(|found| table.belongs_to(region, found)).map(|_| table.location(&worker.settings));
    Ok(location.map(|location| if topic == *name { location } else { location.errors() }))
}

/// Like [`locate_in`], but refuses a mirror without its table, whose events a query would take for its rows.
pub(crate) async fn locate_for_query(
    worker: &Worker,
    catalog: Option<&Catalog>,
    name: &TopicName,
) -> Result<Option<Location>, ApiError> {
    let location = locate_in(worker, catalog, name).await?;
    let has_mirror = |catalog| mirror::source_of(catalog, name).is_some();
    if location.is_none() && name.partition().is_none() && catalog.is_some_and(has_mirror) {
        return Err(ApiError::invalid(format!(
            "topic {name} belongs to a mirror, but has no table; wait for its snapshot, or if the table was disabled, run \
             `meridian admin sources mirror --reload`"
        )));
    }
    Ok(location)
}
