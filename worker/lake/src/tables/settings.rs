//! The settings of a table. They are stored as JSON: add only fields that have a default.

use crate::tables::error::Result;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Settings {
    pub mode: Mode,
    pub partition_by: Period,
    pub commit_interval_ms: u64,
    pub snapshot_retention_seconds: u64,
    pub allow_unencrypted: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Mode {
    Append,
    Latest,
    /// Latest values from change events. A worker that does not know this mode cannot read the record, and leaves the table alone.
    Mirror,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Period {
    None,
    Hour,
    Day,
    Month,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            mode: Mode::Append,
            partition_by: Period::Day,
            commit_interval_ms: 5000,
            snapshot_retention_seconds: 3600,
            allow_unencrypted: false,
        }
    }
}

impl Settings {
    /// Applies a request to the settings of an existing table, or to the defaults. Letter case is ignored.
    pub fn changed(current: Option<Self>, request: &Map<String, Value>) -> Result<Self> {
        let mut settings = current.unwrap_or_default();
        let mut has_period = current.is_some();
        for (name, value) in request.iter().filter(|(_, value)| !value.is_null()) {
            let mut all = json!(settings);
            let names: Vec<_> = all.as_object().into_iter().flat_map(Map::keys).cloned().collect();
            let known = names.iter().find(|known| known.eq_ignore_ascii_case(name));
            let name =
                known.ok_or_else(|| format!("a table has no setting '{name:.100}'; use {}", names.join(", ")))?;
            all[name] = match value.as_str().map(|text| text.trim().to_lowercase()) {
                Some(text) => text.parse().unwrap_or(Value::String(text)),
                None => value.clone(),
            };
            settings = serde_json::from_value(all)
                .map_err(|error| format!("{name} is invalid: {:.300}", error.to_string()))?;
            has_period |= name == "partitionBy";
        }
        if settings.mode != Mode::Append && !has_period {
            settings.partition_by = Period::None;
        }
        let rules = [
            ((100..=3_600_000).contains(&settings.commit_interval_ms), "commitIntervalMs must be from 100 to 3600000"),
            (
                (1..=86_400).contains(&settings.snapshot_retention_seconds),
                "snapshotRetentionSeconds must be from 1 to 86400",
            ),
            (
                current.is_none_or(|old| (old.mode, old.partition_by) == (settings.mode, settings.partition_by)),
                "mode and partitionBy of a table cannot change; disable the table, and enable a new one",
            ),
        ];
        rules.iter().find(|(holds, _)| !holds).map_or(Ok(settings), |(_, rule)| Err((*rule).to_owned()))
    }
}
