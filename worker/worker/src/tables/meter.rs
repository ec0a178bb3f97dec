//! Reports the size of a running table's directory, for its tenant's usage and storage quota.

use super::context::Context;
use super::files;
use crate::error::ApiError;
use client::task::lock;
use lake::tables::Totals;
use std::convert::Infallible;
use std::sync::Mutex;
use std::time::Duration;
use tokio::sync::Notify;

/// Commits that add this much are reported without a listing.
const GROWTH_BYTES: u64 = 1 << 20;
const LISTING_INTERVAL_MIN: Duration = Duration::from_secs(5);
/// Each report is a write of metadata.
const LISTING_INTERVAL_PER_TABLE: Duration = Duration::from_millis(50);
/// A large table is listed for at most one part of the time in this many.
const LISTING_TIME_FACTOR: u32 = 20;

#[derive(Default)]
struct Estimate {
    /// `None` before the first listing.
    reported: Option<u64>,
    /// What commits have added since.
    growth: u64,
    snapshot_bytes: Option<u64>,
}

impl Estimate {
    /// Returns the directory's size if a report is due.
    fn commit(&mut self, snapshot_bytes: u64) -> Option<u64> {
        self.growth += snapshot_bytes.saturating_sub(self.snapshot_bytes.replace(snapshot_bytes)?);
        let bytes = self.reported.filter(|_| self.growth >= GROWTH_BYTES)? + self.growth;
        self.set(bytes);
        Some(bytes)
    }

    fn set(&mut self, bytes: u64) {
        self.reported = Some(bytes);
        self.growth = 0;
    }
}

#[derive(Default)]
pub(super) struct Meter {
    estimate: Mutex<Estimate>,
    changed: Notify,
}

impl Meter {
    pub(super) fn record_change(&self) {
        self.changed.notify_one();
    }

    pub(super) async fn record_commit(&self, context: &Context, [main, errors]: [Totals; 2]) {
        let due = lock(&self.estimate).commit(main.bytes + errors.bytes);
        if let Some(bytes) = due {
            // The next listing makes up for a failure.
            drop(report(context, bytes).await);
        }
        self.record_change();
    }

    /// Lists the directory after changes, which also finds metadata, replaced files and those of failed commits.
    pub(super) async fn run(&self, context: &Context) -> Infallible {
        let location = context.table.location(&context.worker.settings);
        loop {
            let started = client::clock::now();
            let listed = location.bytes().await;
            let tables = lock(&context.worker.tables.0).len() as u32;
            let pause = (started.elapsed() * LISTING_TIME_FACTOR).max(LISTING_INTERVAL_PER_TABLE * tables);
            let mut is_reported = false;
            if let Ok(bytes) = listed {
                lock(&self.estimate).set(bytes);
                is_reported = report(context, bytes).await.is_ok();
            }
            tokio::time::sleep(pause.max(LISTING_INTERVAL_MIN)).await;
            if is_reported {
                self.changed.notified().await;
            }
        }
    }
}

async fn report(context: &Context, bytes: u64) -> Result<(), ApiError> {
    let _turn = context.budget.reports.acquire().await;
    Box::pin(files::report(&context.worker.region, &context.table, Some(bytes))).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn small_commits_add_up_and_a_smaller_snapshot_frees_nothing() {
        let mut estimate = Estimate::default();
        estimate.set(7);
        let reports = [10, 11, 4, 5, 6].map(|halves| estimate.commit(halves * GROWTH_BYTES / 2));
        assert_eq!(reports, [None, None, None, Some(7 + GROWTH_BYTES), None]);
    }
}
