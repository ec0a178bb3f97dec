//! What the sessions of one table share, and the memory that the tables of one tenant share.

use super::record::Table;
use crate::table_reports::TableReport;
use crate::worker::Worker;
use client::task::lock;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::sync::{Arc, Mutex};
use tokio::sync::Semaphore;

/// Per worker. Beyond it, tables commit early and cache no keys.
const TENANT_BYTES: usize = 512 << 20;

pub(super) struct TenantBudget {
    bytes: AtomicUsize,
    pub merges: Semaphore,
    /// Concurrent reports of sizes would conflict on the namespace's usage record.
    pub reports: Semaphore,
}

impl Default for TenantBudget {
    fn default() -> Self {
        Self { bytes: AtomicUsize::new(0), merges: Semaphore::new(1), reports: Semaphore::new(1) }
    }
}

pub(super) struct Context {
    pub worker: Arc<Worker>,
    pub table: Table,
    pub report: Arc<Mutex<TableReport>>,
    pub budget: Arc<TenantBudget>,
}

impl Context {
    /// Returns the bytes that the tenant has left.
    pub(super) fn set_memory(&self, bytes: usize) -> usize {
        self.budget.bytes.fetch_sub(std::mem::replace(&mut lock(&self.report).memory_bytes, bytes), Relaxed);
        TENANT_BYTES.saturating_sub(self.budget.bytes.fetch_add(bytes, Relaxed) + bytes)
    }
}

impl Drop for Context {
    fn drop(&mut self) {
        self.set_memory(0);
    }
}
