//! Enables and disables tables, and removes what a disabled one leaves in each region.

use super::record::{Table, TableRecord};
use super::{adoption, files, topic};
use crate::catalog::{Catalog, check_primary, put};
use crate::error::ApiError;
use crate::region::{Region, random_id};
use crate::worker::Worker;
use base::{Domain, TopicName};
use client::clock::wall_ms;
use functions::state::Change;
use lake::tables::{Columns, ERRORS_SUFFIX, Location, Mode, Settings};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

const DISABLED: &str = "table-disabled/";
/// Per tenant.
const TABLES_MAX: usize = 1000;
/// Per namespace.
const DISABLED_MAX: usize = 10_000;
const CLEANUP_INTERVAL: Duration = Duration::from_secs(2);
const ADOPTION_RETRY: Duration = Duration::from_secs(30);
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

    /// The table as this worker would have created it, since the row has no location. `None` if it is purged.
    fn presumed_table(self, worker: &Worker, catalog: &Catalog) -> Option<Table> {
        let topic = TopicName::new(Domain::Persistent, catalog.namespace.clone(), &self.topic).ok()?;
        let record = TableRecord {
            location: Location::new(worker.settings.warehouse().ok()?, &topic, &self.id),
            id: self.id,
            settings: Settings::default(),
            region: worker.region.view().region.clone(),
            incarnation: String::new(),
            worker: worker.identity.id.clone(),
        };
        self.purge.is_none().then_some(Table { topic, record, catalog: catalog.incarnation })
    }

    pub(crate) async fn clean_up(&self, region: &Region, catalog: &Catalog) -> Result<(), ApiError> {
        let name =
            TopicName::new(Domain::Persistent, catalog.namespace.clone(), &self.topic).map_err(ApiError::invalid)?;
        topic::unsubscribe(region, &name, &self.id).await?;
        let Some(location) = &self.purge else { return Ok(()) };
        Box::pin(location.purge()).await.map_err(ApiError::unavailable)?;
        files::unregister(region, &catalog.namespace, &self.id).await
    }
}

/// Creates a table or changes its settings. Without a request, this region takes an existing table over.
///
/// The table of an earlier topic of this name is replaced by an empty one.
pub(crate) async fn enable(
    worker: &Worker,
    name: &TopicName,
    request: Option<&Map<String, Value>>,
    is_operator: bool,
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
        Some(request) => changed_settings(kept.as_ref().map(|record| record.settings), request, is_operator)?,
        None => old.as_ref().ok_or_else(|| no_table(name))?.record.settings,
    };
    topic::check_encryption(region, name.namespace(), settings).await?;
    let here = region.view().region.clone();
    let incarnation = info.incarnation;
    let mut rows = Vec::new();
    let record = match kept {
        Some(record) if request.is_some() => TableRecord { settings, ..record },
        Some(record) => {
            Box::pin(worker.settings.reachable(&record.location).set_writer(&here))
                .await
                .map_err(ApiError::unavailable)?;
            TableRecord { region: here, incarnation, ..record }
        }
        None => {
            check_room(worker, &catalog, old.is_none())?;
            let id = random_id();
            let mut columns = Columns::new();
            let schema = Box::pin(catalog.client.schema(&name.to_string(), None)).await?;
            // A mirror's columns come with its first event.
            let schema = schema.filter(|_| settings.mode != Mode::Mirror);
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
    let table = Table { topic: name.clone(), record, catalog: catalog.incarnation };
    Box::pin(files::report(region, &table, None)).await?;
    rows.push(table.row());
    lock.write(rows).await?;
    topic::subscribe(region, name, &table.record.id).await?;
    Ok(table)
}

pub(super) fn changed_settings(
    old: Option<Settings>,
    request: &Map<String, Value>,
    is_operator: bool,
) -> Result<Settings, ApiError> {
    let settings = Settings::changed(old, request).map_err(ApiError::invalid)?;
    // Also while the tenant is not encrypted, because the setting would outlast that.
    if settings.allow_unencrypted && !is_operator && !old.is_some_and(|old| old.allow_unencrypted) {
        let reason = "allowUnencrypted exempts a table from encryption at rest, so only a super user may set it";
        return Err(ApiError::new(403, reason));
    }
    Ok(settings)
}

fn check_room(worker: &Worker, catalog: &Catalog, is_additional: bool) -> Result<(), ApiError> {
    let namespace = &catalog.namespace;
    let tenant = catalog.namespace.tenant();
    if is_additional && worker.region.tenant(namespace).storage_full {
        let reason = format!("tenant {tenant} has reached its quota stored-bytes; free storage, or have it raised");
        return Err(ApiError::new(412, reason));
    }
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

/// For a topic without a table, `purge` deletes the files that its earlier tables have left.
pub(crate) async fn disable(
    worker: &Worker,
    catalog: &Catalog,
    name: &TopicName,
    purge: bool,
) -> Result<Vec<Disabled>, ApiError> {
    let mut lock = Box::pin(catalog.lock(&worker.region)).await?;
    let Some(table) = Table::find(catalog, name) else {
        let earlier = if purge { earlier_tables(worker, name).await? } else { Vec::new() };
        if earlier.is_empty() {
            return Err(no_table(name));
        }
        return lock.write(earlier.iter().map(Disabled::row).collect()).await.map(|()| earlier);
    };
    let disabled = Disabled::new(&table, (purge && table.owns_files()).then(|| table.location(&worker.settings)));
    lock.write(vec![disabled.row(), (table.row().0, None)]).await?;
    Ok(vec![disabled])
}

/// Those that this region has written last. Another region may still write the others.
async fn earlier_tables(worker: &Worker, name: &TopicName) -> Result<Vec<Disabled>, ApiError> {
    let here = worker.region.view().region.clone();
    let mut earlier = Vec::new();
    for files::Record { table, .. } in files::of_namespace(&worker.region, name.namespace()).await? {
        let location = worker.settings.reachable(&table.location);
        if table.topic == *name
            && table.region == here
            && Box::pin(location.writer()).await.map_err(ApiError::unavailable)?.is_none_or(|writer| writer == here)
        {
            let topic = name.local().to_owned();
            let purge = Some(location);
            earlier.push(Disabled { id: table.id, topic, time_ms: wall_ms(), purge });
        }
    }
    Ok(earlier)
}

/// Registers the tables that other regions of the namespace write, so that this region releases them when it deletes the
/// namespace. Takes and returns the IDs of those that are done.
async fn register_shared(worker: &Worker, catalog: &Catalog, known: BTreeSet<String>) -> BTreeSet<String> {
    let region = &worker.region;
    let here = worker.region.view().region.clone();
    let mut done = BTreeSet::new();
    let mut others = region.namespace(&catalog.namespace).map(|view| view.clusters).unwrap_or_default();
    others.retain(|other| *other != here);
    for table in if others.is_empty() { Vec::new() } else { Table::all(catalog) } {
        let register = async {
            files::report(region, &table, Some(0)).await.is_ok()
                && table.location(&worker.settings).hold(&here).await.is_ok()
        };
        let is_shared = others.contains(&table.record.region) && table.owns_files();
        if is_shared && (known.contains(&table.record.id) || Box::pin(register).await) {
            done.insert(table.record.id.clone());
        }
    }
    done
}

pub(crate) fn no_table(topic: &TopicName) -> ApiError {
    ApiError::new(404, format!("topic {topic} has no table; create one with `meridian admin topics enable-table`"))
}

/// One worker of each region runs this for each catalog.
pub(super) async fn maintain_catalog(worker: Arc<Worker>, catalog: Arc<Catalog>) {
    let register = async {
        let mut known = BTreeSet::new();
        loop {
            known = register_shared(&worker, &catalog, known).await;
            tokio::time::sleep(CLEANUP_INTERVAL).await;
        }
    };
    tokio::select! {
        () = Box::pin(register) => (),
        () = Box::pin(adopt_regularly(&worker, &catalog)) => (),
        () = Box::pin(clean_up_regularly(&worker, &catalog)) => (),
    }
}

async fn adopt_regularly(worker: &Worker, catalog: &Catalog) {
    let mut done = BTreeSet::new();
    loop {
        let mut tables = Table::all(catalog);
        let disabled = catalog.records::<Disabled>(DISABLED);
        tables.extend(
            disabled
                .into_values()
                .filter(|one| !done.contains(&one.id))
                .filter_map(|one| one.presumed_table(worker, catalog)),
        );
        let result = Box::pin(adoption::adopt(worker, catalog, tables, &mut done)).await.inspect_err(|error| {
            tracing::debug!(namespace = %catalog.namespace, "cannot register older tables; trying again: {}", error.reason);
        });
        tokio::time::sleep(if result.is_ok() { CLEANUP_INTERVAL } else { ADOPTION_RETRY }).await;
    }
}

async fn clean_up_regularly(worker: &Worker, catalog: &Catalog) {
    let region = &worker.region;
    let mut due_ms = BTreeMap::<String, (u64, u64)>::new();
    loop {
        let all = catalog.records::<Disabled>(DISABLED);
        tokio::time::sleep(CLEANUP_INTERVAL).await;
        due_ms.retain(|id, _| all.contains_key(id));
        for (id, disabled) in all {
            if due_ms.get(&id).is_some_and(|(time_ms, due)| *time_ms == disabled.time_ms && *due > wall_ms()) {
                continue;
            }
            let age_ms = wall_ms().saturating_sub(disabled.time_ms);
            let result = Box::pin(disabled.clean_up(region, catalog)).await;
            due_ms.insert(id, (disabled.time_ms, wall_ms() + if result.is_ok() { age_ms } else { age_ms.min(60_000) }));
            if age_ms > DISABLED_AGE_MAX_MS
                && check_primary(region, &catalog.namespace).is_ok()
                && let Ok(mut lock) = Box::pin(catalog.lock(region)).await
            {
                drop(lock.write(vec![(disabled.row().0, None)]).await);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_operator_turns_allow_unencrypted_on() {
        let request = Map::from_iter([("ALLOWunencrypted".to_owned(), "True".into())]);
        for old in [None, Some(Settings::default())] {
            assert_eq!(changed_settings(old, &request, false).unwrap_err().status, 403);
        }
        let allowed = changed_settings(None, &request, true).unwrap();
        assert!(changed_settings(Some(allowed), &request, false).unwrap().allow_unencrypted);
    }
}
