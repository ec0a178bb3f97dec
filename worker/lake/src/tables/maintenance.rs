//! Merges and sweeps a table beside its writer.

use crate::tables::error::Result;
use crate::tables::table::{Table, Totals};
use crate::tables::{merge, sweep};
use iceberg::spec::Operation;
use std::sync::Arc;
use tokio::sync::{Mutex, Semaphore};

pub struct Maintenance {
    pub(crate) table: Arc<Mutex<Table>>,
    pub(crate) sweep_at_ms: i64,
}

impl Maintenance {
    /// Sweeps if that is due, and with `merges` does one merge, which holds a permit. Returns whether more may be due.
    pub async fn step(&mut self, merges: Option<&Semaphore>, now_ms: impl Fn() -> i64) -> Result<bool> {
        if now_ms() >= self.sweep_at_ms {
            self.sweep_at_ms = Box::pin(sweep::sweep(&self.table, now_ms())).await?;
        }
        let Some(merges) = merges else { return Ok(false) };
        if merge::plan(&*self.table.lock().await, now_ms())?.is_none() {
            return Ok(false);
        }
        let _permit = merges.acquire().await;
        let guard = self.table.lock().await;
        let table = guard.clone();
        // Appends can go on meanwhile, but deletes would refer to the replaced files.
        let guard = table.has_latest_values().then_some(guard);
        let Some(files) = merge::plan(&table, now_ms())? else { return Ok(false) };
        let change = Box::pin(merge::rewrite(&table, &files)).await?;
        let mut table = match guard {
            Some(guard) => guard,
            None => self.table.lock().await,
        };
        Box::pin(table.commit(Operation::Replace, change, now_ms())).await.map(|()| true)
    }

    /// Whether the table must be opened again after an error. Otherwise its writer can go on.
    pub async fn is_stale(&self) -> bool {
        self.table.lock().await.is_stale
    }

    pub fn next_sweep_ms(&self) -> i64 {
        self.sweep_at_ms
    }

    pub async fn totals(&self) -> Totals {
        self.table.lock().await.totals()
    }
}
