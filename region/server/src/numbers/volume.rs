//! How much room the volume of the data folder has.

use super::ShellNumbers;
use crate::task;
use std::path::PathBuf;
use std::time::Duration;

const LOOK_EVERY: Duration = Duration::from_secs(5);

/// Keeps the numbers up to date. A disk that hangs holds up no page of metrics.
pub(crate) async fn watch(data: PathBuf, numbers: ShellNumbers) {
    loop {
        let folder = data.clone();
        if let Some(Ok(volume)) = task::aside(move || rustix::fs::statvfs(&folder)).await {
            let bytes = |blocks: u64| blocks.saturating_mul(volume.f_frsize) as f64;
            let help = "What the server may still write to the volume of its data folder.";
            numbers.gauge("meridian_volume_free_bytes", help, &[], bytes(volume.f_bavail));
            numbers.gauge("meridian_volume_size_bytes", "The size of that volume.", &[], bytes(volume.f_blocks));
        }
        tokio::time::sleep(LOOK_EVERY).await;
    }
}
