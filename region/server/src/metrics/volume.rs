//! Metrics for the size and free space of the data volume.

use super::ServerMetrics;
use crate::task;
use std::path::PathBuf;
use std::time::Duration;

const POLL_INTERVAL: Duration = Duration::from_secs(5);

/// Updates the gauges in the background, so that a hung disk cannot block a scrape.
pub(crate) async fn watch(data: PathBuf, metrics: ServerMetrics) {
    loop {
        let dir = data.clone();
        if let Some(Ok(volume)) = task::run_blocking(move || rustix::fs::statvfs(&dir)).await {
            let bytes = |blocks: u64| blocks.saturating_mul(volume.f_frsize) as f64;
            let help = "Bytes available to the server on the volume of its data directory.";
            metrics.gauge("meridian_volume_free_bytes", help, &[], bytes(volume.f_bavail));
            let used = bytes(volume.f_blocks.saturating_sub(volume.f_bfree));
            metrics.gauge("meridian_volume_used_bytes", "Bytes in use on the volume of the data directory.", &[], used);
            metrics.gauge(
                "meridian_volume_size_bytes",
                "Size of the volume of the data directory.",
                &[],
                bytes(volume.f_blocks),
            );
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}
