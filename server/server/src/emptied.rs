//! Notices that a region has started on empty disks, by a list of its protected namespaces beside its certificates (ADR 0065).
//!
//! Such a region has no record of other regions, and would serve `public/default` as a second primary. Each node keeps the list up to
//! date. The node that founds a region with that identity marks the listed namespaces in the metadata.
//!
//! **Invariants**
//! - I1  the marks are stored before the region's own record, so every node that finds that record also finds them.
//! - I2  the list includes the marked namespaces, so they survive another loss of the disks.
//!
//! **Out of scope**  What the marks prevent (`context::primary`).
//!
//! **Tests**  `chaos/live/python/geo/emptied_region.py`.

use crate::boot_error::BootError;
use crate::config::ConfigError;
use crate::{node_identity, state_file, task};
use base::{NamespaceName, RegionName};
use meta::MetaHandle;
use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;
use tenancy::PrimaryRecord;
use tenancy::keys::{self, Key};

const FILE: &str = "protected-namespaces.json";
/// Changes within this time share one write.
const WRITE_INTERVAL: Duration = Duration::from_millis(20);
const WRITE_RETRY_DELAY: Duration = Duration::from_secs(10);
const WATCH_RETRY_DELAY: Duration = Duration::from_secs(1);

/// The namespaces that were protected when a node last ran with this identity. The founder of a region marks them first (I1).
///
/// # Errors
/// If the list exists, and cannot be read.
pub(crate) fn read_list(identity_dir: &Path) -> Result<BTreeSet<NamespaceName>, BootError> {
    let remedy = "delete it if no other region serves namespaces that this one had";
    let list = state_file::load(&identity_dir.join(FILE), remedy);
    let list = list.map_err(|error| ConfigError::new("[node] identity", format!("{FILE} cannot be read: {error}")))?;
    Ok(list.unwrap_or_default())
}

/// The metadata from which the list follows.
#[derive(Debug, Default)]
struct Records {
    regions: BTreeSet<RegionName>,
    protected: BTreeSet<NamespaceName>,
    emptied: BTreeSet<NamespaceName>,
}

/// Returns whether that is a change.
fn set_member<T: Ord>(set: &mut BTreeSet<T>, item: T, is_member: bool) -> bool {
    if is_member { set.insert(item) } else { set.remove(&item) }
}

impl Records {
    /// Returns whether the list may have changed.
    fn apply(&mut self, key: &str, value: Option<&[u8]>) -> bool {
        if let Some(namespace) = keys::read_emptied_key(key) {
            return set_member(&mut self.emptied, namespace, value.is_some());
        }
        match Key::parse(key) {
            Some(Key::Cluster(region)) => set_member(&mut self.regions, region, value.is_some()),
            Some(Key::Primary(namespace)) => {
                let record = value.and_then(|value| serde_json::from_slice::<PrimaryRecord>(value).ok());
                set_member(&mut self.protected, namespace, record.is_some_and(|record| record.protected))
            }
            _ => false,
        }
    }

    fn list(&self) -> BTreeSet<NamespaceName> {
        let has_peers = self.regions.len() > 1;
        let protected = self.protected.iter().filter(|_| has_peers);
        protected.chain(&self.emptied).cloned().collect() // I2
    }
}

/// Keeps the list equal to the metadata, for as long as the node runs.
pub(crate) async fn keep_list(meta: MetaHandle, identity_dir: PathBuf, creates_public_default: bool) {
    let mut file = ListFile { identity_dir, creates_public_default, has_failed: false };
    let mut is_first = true;
    loop {
        let Ok(mut watch) = meta.watch(&[keys::CLUSTERS, keys::PRIMARIES, keys::EMPTIED]).await else {
            tokio::time::sleep(WATCH_RETRY_DELAY).await;
            continue;
        };
        let mut records = Records::default();
        for (key, found) in std::mem::take(&mut watch.items) {
            records.apply(&key, Some(&found.value));
        }
        if std::mem::take(&mut is_first) {
            report(&records.emptied);
        }

        let mut write_at = Some(tokio::time::Instant::now());
        loop {
            let due = write_at.unwrap_or_else(tokio::time::Instant::now);
            tokio::select! {
                events = watch.events.next() => {
                    let Ok(events) = events else { break };
                    for event in events {
                        if records.apply(&event.key, event.value.as_deref()) {
                            write_at.get_or_insert_with(|| tokio::time::Instant::now() + WRITE_INTERVAL);
                        }
                    }
                }
                () = tokio::time::sleep_until(due), if write_at.is_some() => {
                    let is_stored = file.store(records.list()).await;
                    write_at = (!is_stored).then(|| tokio::time::Instant::now() + WRITE_RETRY_DELAY);
                }
            }
        }
    }
}

fn report(emptied: &BTreeSet<NamespaceName>) {
    let Some(first) = emptied.first() else { return };
    tracing::error!(
        namespaces = emptied.len(),
        "this region has started on old or empty disks, and does not serve the protected namespaces that it had, such as {first}: other \
         regions have their data. Connect it to them and to the witnesses; if it was the primary and no standby is elected, \
         run `meridian geo failover --accept-loss`. `meridian geo start-fresh` uses them without that data instead"
    );
}

struct ListFile {
    identity_dir: PathBuf,
    /// Otherwise an empty region has no namespace that it could serve as a second primary.
    creates_public_default: bool,
    /// The log has the failure of the last write.
    has_failed: bool,
}

impl ListFile {
    /// False if that has failed.
    async fn store(&mut self, list: BTreeSet<NamespaceName>) -> bool {
        let dir = self.identity_dir.clone();
        let error = task::run_blocking(move || write_list(&dir, &list)).await.and_then(Result::err);
        if let Some(error) = error.as_ref().filter(|_| self.creates_public_default && !self.has_failed) {
            tracing::warn!(
                "{} cannot be written: {error}. If this region loses its disks, it may serve public/default as a second primary. \
                 Make the directory writable, or set [server] create_public_default = false",
                self.identity_dir.join(FILE).display()
            );
        }
        self.has_failed = error.is_some();
        !self.has_failed
    }
}

/// Nodes may share the directory, so each write has its own temporary file.
fn write_list(dir: &Path, list: &BTreeSet<NamespaceName>) -> io::Result<()> {
    // A region without protected namespaces never writes to the directory.
    if read_list(dir).is_ok_and(|stored| stored == *list) {
        return Ok(());
    }
    let temporary = dir.join(format!("{FILE}.{:016x}", node_identity::random_cookie()));
    let mut file = File::create(&temporary)?;
    let written = file.write_all(&serde_json::to_vec_pretty(list)?).and_then(|()| file.sync_all());
    if let Err(error) = written.and_then(|()| fs::rename(&temporary, dir.join(FILE))) {
        // The first error is the one to report.
        let _ = fs::remove_file(&temporary);
        return Err(error);
    }
    files::sync_dir(dir)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn namespace(name: &str) -> NamespaceName {
        NamespaceName::parse(name).unwrap()
    }

    #[test]
    fn i2_the_list_has_the_marked_namespaces_and_the_protected_ones_of_a_region_with_peers() {
        let mut records = Records::default();
        records.apply("/clusters/east", Some(b"{}"));
        records.apply("/homes/acme/protected", Some(br#"{"protected":true}"#));
        records.apply("/homes/acme/unprotected", Some(b"{}"));
        records.apply("/emptied/acme/lost", Some(b"true"));
        assert_eq!(records.list(), [namespace("acme/lost")].into());

        assert!(records.apply("/clusters/west", Some(b"{}")));
        assert_eq!(records.list(), [namespace("acme/lost"), namespace("acme/protected")].into());
        assert!(!records.apply("/homes/acme/protected", Some(br#"{"protected":true,"step":2}"#)));

        assert!(records.apply("/homes/acme/protected", Some(b"{}")) && records.apply("/emptied/acme/lost", None));
        assert_eq!(records.list(), BTreeSet::new());
    }

    #[test]
    fn an_empty_list_needs_no_file_and_a_damaged_one_is_an_error() {
        let dir = tempfile::tempdir().unwrap();
        write_list(dir.path(), &BTreeSet::new()).unwrap();
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 0);

        let list = [namespace("acme/orders")].into();
        write_list(dir.path(), &list).unwrap();
        assert_eq!(read_list(dir.path()).unwrap(), list);

        fs::write(dir.path().join(FILE), "[").unwrap();
        assert_eq!(read_list(dir.path()).unwrap_err().exit_code(), 78);
    }
}
