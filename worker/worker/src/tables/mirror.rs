//! The setting `mirror` of a PostgreSQL source, which gives each of its topics a table (ADR 0059).

use super::lifecycle::{self, changed_settings};
use super::record::Table;
use super::topic;
use crate::catalog::Catalog;
use crate::error::ApiError;
use crate::region::{Region, topic_path, unless_missing};
use crate::worker::Worker;
use base::{NamespaceName, TopicName};
use functions::catalog::Function;
use functions::changes::{MIRROR, STOPPED};
use functions::message::Output;
use lake::tables::{Mode, Settings};
use serde_json::{Map, Value, json};
use std::sync::Arc;

/// Every snapshot's summary repeats them.
const TEXT_COLUMNS_BYTES_MAX: usize = 2000;

pub(crate) struct Mirror {
    /// The request that enables a table.
    table: Map<String, Value>,
    /// Sorted, as JSON.
    pub text_columns: String,
}

impl Mirror {
    /// Reads a source's settings. `None` if it is not a mirror.
    pub(crate) fn parse(config: &Value) -> Result<Option<Self>, String> {
        let mut table = match &config["mirror"] {
            Value::Null | Value::Bool(false) => return Ok(None),
            Value::Bool(true) => Map::new(),
            Value::Object(settings) => settings.clone(),
            _ => return Err("mirror must be true, or an object with textColumns and the settings of tables".to_owned()),
        };
        let names: Option<Vec<String>> = serde_json::from_value(table.shift_remove("textColumns").unwrap_or_default())
            .map_err(|_| "mirror.textColumns must be a list of column names")?;
        let mut names = names.unwrap_or_default();
        names.sort_unstable();
        let text_columns = json!(names).to_string();
        if text_columns.len() > TEXT_COLUMNS_BYTES_MAX {
            return Err(format!("mirror.textColumns has more than {TEXT_COLUMNS_BYTES_MAX} bytes; use \"*\""));
        }
        let is_fixed = |name: &&String| ["mode", "partitionBy"].iter().any(|fixed| name.eq_ignore_ascii_case(fixed));
        if let Some(name) = table.keys().find(is_fixed) {
            return Err(format!("mirror.{name} cannot be set; remove it"));
        }
        table.insert("mode".to_owned(), json!(Mode::Mirror));
        Ok(Some(Self { table, text_columns }))
    }

    /// Makes the checks of `enable-table` for the caller that deploys the source.
    pub(crate) async fn check(
        &self,
        worker: &Worker,
        namespace: &NamespaceName,
        old: Option<&Self>,
        is_operator: bool,
    ) -> Result<(), ApiError> {
        let old = old.and_then(|old| Settings::changed(None, &old.table).ok());
        let settings = changed_settings(old, &self.table, is_operator)?;
        topic::check_encryption(&worker.region, namespace, settings).await
    }

    /// Only a truncation has no key. The types of columns change there, because all rows follow.
    pub(crate) fn mark(&self, message: &mut Output) {
        if message.key.is_none() {
            message.set_property(MIRROR, self.text_columns.clone());
        }
    }
}

/// Takes the place of an event that the broker would refuse.
pub(crate) fn stop_event(refused: &Output, reason: &str) -> Output {
    let cause =
        format!("the source cannot publish the key {:.100}: {reason}", refused.key.as_deref().unwrap_or_default());
    let mut event = Output { event_time_ms: refused.event_time_ms, ..Output::default() };
    event.properties.extend(refused.properties.iter().filter(|(name, _)| name == functions::fence::PROPERTY).cloned());
    event.set_property(STOPPED, cause);
    event
}

/// Whether a topic of the source's namespace is one of its `PREFIX.SCHEMA.TABLE`.
pub(crate) fn has_topic(config: &Value, topic: &TopicName) -> bool {
    topic.local().rsplitn(3, '.').nth(2).is_some_and(|prefix| config["configs"]["topicPrefix"] == prefix)
}

/// The mirror that has a topic of the catalog's namespace.
pub(crate) fn source_of(catalog: &Catalog, topic: &TopicName) -> Option<Arc<Function>> {
    let is_mirror = |config: &Value| has_topic(config, topic) && matches!(Mirror::parse(config), Ok(Some(_)));
    catalog.functions().into_iter().find(|source| {
        is_mirror(&source.record.config) && source.spec.dead_letters.as_ref().is_none_or(|(_, own)| own != topic)
    })
}

pub(crate) async fn create_topic(region: &Region, name: &TopicName) -> Result<(), ApiError> {
    if unless_missing(topic::describe(region, name, None).await)?.is_none() {
        region.call("PUT", &topic_path(name), None).await?;
    }
    Ok(())
}

/// Creates a mirror's topic and table before the first message, and keeps other connectors away from them.
///
/// Returns where to publish. A mirror uses one partition, because changes of columns must be ordered with all rows.
pub(crate) async fn prepare_topic(
    worker: &Worker,
    connector: &Function,
    name: &TopicName,
) -> Result<TopicName, ApiError> {
    let region = &worker.region;
    let catalog = worker.catalogs.all(region).into_iter().find(|catalog| catalog.namespace == *name.namespace());
    let table = catalog.and_then(|catalog| Table::find(&catalog, &name.partitioned()));
    let mirror = Mirror::parse(&connector.record.config).map_err(ApiError::invalid)?;
    let mirror = mirror.filter(|_| connector.spec.dead_letters.as_ref().is_none_or(|(_, topic)| topic != name));
    let settings = table.as_ref().map(|table| table.record.settings);
    if settings.is_some_and(|settings| (settings.mode == Mode::Mirror) != mirror.is_some()) {
        let conflict = if mirror.is_some() { "is no mirror" } else { "is a mirror, and this connector is not" };
        return Err(ApiError::new(409, format!("the table of {name} {conflict}; disable it, or use another topic")));
    }
    let Some(mut mirror) = mirror else { return Ok(name.clone()) };
    // A super user may have withdrawn it from an existing table.
    mirror.table.retain(|setting, _| table.is_none() || !setting.eq_ignore_ascii_case("allowUnencrypted"));
    create_topic(region, name).await?;
    let info = topic::describe(region, name, None).await?;
    let is_unchanged = Settings::changed(settings, &mirror.table).ok() == settings;
    match table.filter(|table| is_unchanged && table.belongs_to(region, &info)) {
        Some(table) => topic::subscribe(region, name, &table.record.id).await?,
        // `check` has authorized the settings.
        None => drop(Box::pin(lifecycle::enable(worker, name, Some(&mirror.table), true)).await?),
    }
    Ok(if info.partitions > 0 { name.with_partition(0) } else { name.clone() })
}
