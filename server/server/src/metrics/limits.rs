//! Exports how near the node is to each [`ObjectLimit`], and logs the holder that comes near one.
//!
//! The metric has no label for the holder, so its size is fixed and it names no tenant.
//!
//! **Tests**  `chaos/live/python/operations/limits.py`.

use super::ServerMetrics;
use std::collections::BTreeMap;
use std::time::Duration;
use tenancy::accounts::Accounts;
use tenancy::object_limits::{HighestUse, ObjectLimit, WARNING_PERCENT};
use tokio::time::Instant;

const EXPORT_INTERVAL: Duration = Duration::from_secs(2);
const WARNING_INTERVAL: Duration = Duration::from_secs(600);

pub(crate) async fn export(accounts: Accounts, metrics: ServerMetrics) {
    let limits = accounts.limits();
    let own = limits.register("this node".to_owned());
    let mut warned_at = BTreeMap::new();
    loop {
        own.set(ObjectLimit::MetricSeries, metrics.most_series());
        let highest = limits.highest();
        let samples = highest.iter().map(|one| ([("limit", one.limit.key())], one.percent()));
        metrics.replace("meridian_limit_used_percent", "The highest use of a limit in [limits] on this node.", samples);

        warned_at.retain(|_, at: &mut Instant| at.elapsed() < WARNING_INTERVAL);
        for near in highest.iter().filter(|one| one.percent() >= WARNING_PERCENT) {
            warned_at.entry(near.limit).or_insert_with(|| warn(near));
        }
        tokio::time::sleep(EXPORT_INTERVAL).await;
    }
}

/// Returns the time of the warning.
fn warn(HighestUse { limit, holder, used, max }: &HighestUse) -> Instant {
    tracing::warn!("{holder} has {used} of {max} {}; release some, or raise [limits] {}", limit.unit(), limit.key());
    Instant::now()
}
