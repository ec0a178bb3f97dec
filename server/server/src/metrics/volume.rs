//! Metrics for the size and free space of a node's volumes.

use super::ServerMetrics;
use crate::config::ServerConfig;
use crate::task;
use std::path::PathBuf;
use std::time::Duration;
use tokio::runtime::Handle;

const POLL_INTERVAL: Duration = Duration::from_secs(5);

/// The data directory's series have no label of their own; those of the directories in `[storage]` have `path`.
pub(crate) fn spawn(config: &ServerConfig, metrics: &ServerMetrics, pool: &Handle) {
    task::spawn(pool, "volume", watch(config.data.clone(), None, metrics.clone()));
    for dir in config.storage.log_dirs.iter().chain(&config.storage.metadata_dir) {
        let path = std::path::absolute(dir).unwrap_or_else(|_| dir.clone()).display().to_string();
        task::spawn(pool, "volume", watch(dir.clone(), Some(path), metrics.clone()));
    }
}

/// Updates the gauges in the background, so that a hung disk cannot block a scrape.
async fn watch(dir: PathBuf, path: Option<String>, metrics: ServerMetrics) {
    let label = path.as_deref().map(|path| ("path", path));
    loop {
        let dir = dir.clone();
        if let Some(Ok(volume)) = task::run_blocking(move || rustix::fs::statvfs(&dir)).await {
            let used = volume.f_blocks.saturating_sub(volume.f_bfree);
            for (name, help, blocks) in [
                ("meridian_volume_free_bytes", "Bytes available to the server on the volume.", volume.f_bavail),
                ("meridian_volume_used_bytes", "Bytes in use on the volume.", used),
                ("meridian_volume_size_bytes", "Size of the volume.", volume.f_blocks),
            ] {
                metrics.gauge(name, help, label.as_slice(), blocks.saturating_mul(volume.f_frsize) as f64);
            }
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}
