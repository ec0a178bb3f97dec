//! Keeps a node that could not read the storage class `object` from starting in a region that uses it.

use super::format;
use crate::boot_error::BootError;
use crate::config::{ConfigError, ServerConfig};
use crate::task;
use meta::{MetaHandle, Watch};
use std::path::PathBuf;
use std::time::Duration;
use tokio::runtime::Handle;

const JOURNALS: &str = "/offload/journals/";
const RETRY_DELAY: Duration = Duration::from_secs(5);

/// Raises the directory's format as soon as the region has a journal, so that older binaries refuse the directory.
///
/// # Errors
/// If the region has a journal, and this node has no object store.
pub(super) async fn guard(config: &ServerConfig, meta: &MetaHandle) -> Result<(), BootError> {
    let watch = meta.watch(&[JOURNALS]).await.map_err(|error| BootError::Storage(error.to_string()))?;
    if !watch.items.is_empty() && !config.offload.has_store() {
        let rule = "this region has messages of the storage class object, and this node has no object store: give it the \
                    [offload] settings with which they were written";
        return Err(ConfigError::new("[offload] driver", rule).into());
    }
    task::spawn(&Handle::current(), "journal-format", raise_format(watch, config.data.clone()));
    Ok(())
}

async fn raise_format(mut watch: Watch, data: PathBuf) {
    if watch.items.is_empty() {
        let first_journal = watch.events.next().await;
        if first_journal.is_err() {
            return; // The node is stopping.
        }
    }
    drop(watch);

    loop {
        let data = data.clone();
        let outcome = task::run_blocking(move || format::require(&data, format::JOURNALS)).await;
        let Some(Err(error)) = outcome else { return };
        tracing::warn!("cannot record data format {}; retrying: {error}", format::JOURNALS);
        tokio::time::sleep(RETRY_DELAY).await;
    }
}
