//! Enables and disables tables, and removes what a disabled one leaves in each region.

use super::record::{Table, TableRecord};
use super::topic;
use crate::catalog::{Catalog, check_primary, put};
use crate::error::ApiError;
use crate::region::{Region, random_id};
use crate::worker::Worker;
use base::{Domain, TopicName};
use client::clock::wall_ms;
use functions::state::Change;
use lake::tables::{Columns, ERRORS_SUFFIX, Location, Settings};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

const DISABLED: &str = "table-disabled/";
/// Per tenant.
const TABLES_MAX: usize = 1000;
/// Per namespace.
const DISABLED_MAX: usize = 10_000;
const CLEANUP_INTERVAL: Duration = Duration::from_secs(2);
/// A worker that was paused can bring a subscription back, so cleanups repeat at doubling intervals until this age.
const DISABLED_AGE_MAX_MS: u64 = 30 * 86_400_000;

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Disabled {
    pub id: String,
    /// The local name, so that a namespace that is restored under another name leaves the original alone.
    topic: String,
    time_ms: u64,
    purge: Option<Location>,
}

impl Disabled {
    fn new(table: &Table, purge: Option<Location>) -> Self {
        Self { id: table.record.id.clone(), topic: table.topic.local().to_owned(), time_ms: wall_ms(), purge }
    }

    fn row(&self) -> Change {
        put(format!("{DISABLED}{}", self.id), self)
    }

    pub(crate) async fn clean_up(&self, region: &Region, catalog: &Catalog) -> Result<(), ApiError> {
        let name =
            TopicName::new(Domain::Persistent, catalog.namespace.clone(), &self.topic).map_err(ApiError::invalid)?;
        topic::unsubscribe(region, &name, &self.id).await?;
        let Some(location) = &self.purge else { return Ok(()) };
        location.purge().await.map_err(ApiError::unavailable)
    }
}

/// Creates a table or changes its settings. Without a request, this region takes an existing table over.
///
/// The table of an earlier topic of this name is replaced by an empty one.
pub(crate) async fn enable(
    worker: &Worker,
    name: &TopicName,
    request: Option<&Map<String, Value>>,
) -> Result<Table, ApiError> {
    if name.partition().is_some() || name.local().ends_with(ERRORS_SUFFIX) {
        return Err(ApiError::invalid(format!(
            "{name} cannot have a table: name a whole topic, which does not end in {ERRORS_SUFFIX}"
        )));
    }
    let region = &worker.region;
    let info = topic::describe(region, name, None).await?;
    let catalog = Box::pin(worker.catalogs.create(region, name.namespace())).await?;
    let mut lock = Box::pin(catalog.lock(region)).await?;
    let old = Table::find(&catalog, name);
    let kept = old.clone().filter(|table| table.belongs_to(region, &info)).map(|table| table.record);
    let settings = match request {
        Some(request) => {
            Settings::changed(kept.as_ref().map(|record| record.settings), request).map_err(ApiError::invalid)?
        }
        None => old.as_ref().ok_or_else(|| no_table(name))?.record.settings,
    };
    topic::check_encryption(region, name, settings).await?;
    let (here, incarnation, mut rows) = (region.view().region.clone(), info.incarnation, Vec::new());
    let record = match kept {
        Some(record) if request.is_some() => TableRecord { settings, ..record },
        Some(record) => TableRecord { region: here, incarnation, ..record },
        None => {
            check_room(worker, &catalog, old.is_none())?;
            let (id, mut columns) = (random_id(), Columns::new());
            let schema = Box::pin(catalog.client.schema(&name.to_string(), None)).await?;
            if let (Some(Err(reason)), Some(_)) = (schema.map(|schema| columns.add(Some(&schema))), request) {
                return Err(ApiError::new(412, format!("{name} cannot have a table: {reason}")));
            }
            let location = Location::new(worker.settings.warehouse().map_err(ApiError::unavailable)?, name, &id);
            Box::pin(lake::tables::create(&location, settings, &columns)).await.map_err(ApiError::unavailable)?;
            if let Some(old) = &old {
                tracing::info!(topic = %name, old = old.record.location.url(), "the topic is new or restored, and gets a new table");
                rows.push(Disabled::new(old, None).row());
            }
            TableRecord { id, settings, location, region: here, incarnation, worker: worker.identity.id.clone() }
        }
    };
    let table = Table { topic: name.clone(), record };
    rows.push(table.row());
    lock.write(rows).await?;
    topic::subscribe(region, name, &table.record.id).await?;
    Ok(table)
}

fn check_room(worker: &Worker, catalog: &Catalog, is_additional: bool) -> Result<(), ApiError> {
    let (namespace, tenant) = (&catalog.namespace, catalog.namespace.tenant());
    let own = worker.catalogs.all(&worker.region).into_iter().filter(|other| other.namespace.tenant() == tenant);
    if is_additional && own.map(|catalog| Table::all(&catalog).len()).sum::<usize>() >= TABLES_MAX {
        return Err(ApiError::new(
            412,
            format!("tenant {tenant} has {TABLES_MAX} tables, which is the limit; disable one"),
        ));
    }
    if catalog.rows().lock().under(DISABLED).count() >= DISABLED_MAX {
        return Err(ApiError::new(
            412,
            format!("{namespace} has disabled {DISABLED_MAX} tables within 30 days; use another namespace"),
        ));
    }
    Ok(())
}

pub(crate) async fn disable(
    worker: &Worker,
    catalog: &Catalog,
    name: &TopicName,
    purge: bool,
) -> Result<Disabled, ApiError> {
    let mut lock = Box::pin(catalog.lock(&worker.region)).await?;
    let table = Table::find(catalog, name).ok_or_else(|| no_table(name))?;
    let disabled = Disabled::new(&table, (purge && table.owns_files()).then(|| table.location(&worker.settings)));
    lock.write(vec![disabled.row(), (table.row().0, None)]).await?;
    Ok(disabled)
}

pub(crate) fn no_table(topic: &TopicName) -> ApiError {
    ApiError::new(404, format!("topic {topic} has no table; create one with `meridian admin topics enable-table`"))
}

/// One worker of each region runs this for each catalog.
pub(super) async fn clean_up_regularly(worker: Arc<Worker>, catalog: Arc<Catalog>) {
    let (region, mut due_ms) = (&worker.region, BTreeMap::new());
    loop {
        let all = catalog.records::<Disabled>(DISABLED);
        tokio::time::sleep(CLEANUP_INTERVAL).await;
        due_ms.retain(|id, _| all.contains_key(id));
        for (id, disabled) in all {
            if due_ms.get(&id).is_some_and(|due| *due > wall_ms()) {
                continue;
            }
            let age_ms = wall_ms().saturating_sub(disabled.time_ms);
            let result = Box::pin(disabled.clean_up(region, &catalog)).await;
            due_ms.insert(id, wall_ms() + if result.is_ok() { age_ms } else { age_ms.min(60_000) });
            if age_ms > DISABLED_AGE_MAX_MS
                && check_primary(region, &catalog.namespace).is_ok()
                && let Ok(mut lock) = Box::pin(catalog.lock(region)).await
            {
                drop(lock.write(vec![(disabled.row().0, None)]).await);
            }
        }
    }
}
