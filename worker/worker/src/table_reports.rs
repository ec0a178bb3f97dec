//! What this worker's tables report about themselves.

use client::task::lock;
use lake::tables::Totals;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(crate) struct TableReport {
    pub running: bool,
    pub error: Option<String>,
    pub warnings: Vec<String>,
    /// This and `totals` have the table, and then its error table.
    pub maintenance_errors: [Option<String>; 2],
    pub totals: [Totals; 2],
    pub failures: u64,
    pub cpu_ns: u64,
    pub memory_bytes: usize,
}

/// By the IDs of the tables.
#[derive(Default)]
pub(crate) struct TableReports(pub Mutex<BTreeMap<String, Arc<Mutex<TableReport>>>>);

impl TableReports {
    /// Of one table, or of all.
    pub(crate) fn select(&self, id: Option<&str>) -> BTreeMap<String, TableReport> {
        let all = lock(&self.0);
        let selected = all.iter().filter(|(own, _)| id.is_none_or(|id| id == *own));
        selected.map(|(id, report)| (id.clone(), lock(report).clone())).collect()
    }
}
