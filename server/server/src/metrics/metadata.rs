//! Metrics for the size of the metadata store.

use super::ServerMetrics;
use meta::MetaHandle;
use std::time::Duration;

const REFRESH_EVERY: Duration = Duration::from_secs(1);

/// Keeps the gauges up to date.
pub(crate) async fn watch(meta: MetaHandle, limit_bytes: u64, registry: ServerMetrics) {
    let help = "Size of the metadata store from which new topics, schemas and ledgers are refused.";
    registry.gauge("meridian_metadata_limit_bytes", help, &[], limit_bytes as f64);
    loop {
        let metrics = meta.metrics();
        let help = "Bytes of all keys and values in the region's metadata store.";
        registry.gauge("meridian_metadata_size_bytes", help, &[], metrics.state_bytes as f64);
        registry.gauge("meridian_metadata_keys", "Keys in the region's metadata store.", &[], metrics.keys as f64);
        tokio::time::sleep(REFRESH_EVERY).await;
    }
}
