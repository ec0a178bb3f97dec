//! The data directory's format version, `format.json`, checked before anything else in it.
//!
//! Every file and record has its own version too, but that is only seen on use, perhaps days after startup. This file lets a
//! binary that is too old fail immediately. A directory without it has format 3 or earlier.
//!
//! **Invariants**
//! - I1  a directory of a later format than [`FORMAT`] is rejected and left unchanged.
//! - I2  the file is replaced atomically, and a full disk does not prevent startup unless the format is being raised.
//! - I3  the format in the file never decreases.

use crate::boot_error::{BootError, io_error};
use crate::config::ConfigError;
use meta::MetaHandle;
use serde::{Deserialize, Serialize};
use std::fs::File;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::time::Duration;
use std::{fs, io};

const FILE: &str = "format.json";
/// The newest format that this binary reads; docs/guides/upgrade.md lists them.
const FORMAT: u32 = entry::DATA_FORMAT_NEWEST;
/// The format of a node with other directories than `log/` and `meta/`.
pub(super) const LABELLED_DISKS: u32 = 10;
/// The format of a node whose log has had cached entries.
const WRITE_CACHING: u32 = 17;
/// The format of a node whose region has had a journal in the object store.
pub(super) const JOURNALS: u32 = 18;
/// The format of a node whose region has had a namespace with exact copies.
const EXACT_COPIES: u32 = 21;
const WATCH_RETRY_DELAY: Duration = Duration::from_secs(1);
/// The format that a version must know to open the directory, until the operator raises `data_format`. Format 4 does not count: its
/// records are rare, older versions refuse each of them, and a higher number would prevent every rollback.
const FORMAT_REQUIRED: u32 = 3;

/// The file's contents. Later versions may add fields.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
struct FormatFile {
    format: u32,
    /// Version of the last binary that opened the directory and knew this file.
    #[serde(default)]
    version: String,
}

impl FormatFile {
    fn new(format: u32) -> Self {
        Self { format, version: membership::VERSION.to_owned() }
    }
}

/// Checks that this binary can read the directory (I1).
///
/// # Errors
/// [`BootError::Config`], which names both formats and the remedy.
pub(crate) fn check(data: &Path) -> Result<(), BootError> {
    let path = data.join(FILE);
    let bytes = match fs::read(&path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        read => read.map_err(io_error(format!("read {}", path.display())))?,
    };
    let Some(rule) = incompatibility(&bytes) else { return Ok(()) };
    Err(ConfigError::new(&path.display().to_string(), rule).into())
}

fn incompatibility(bytes: &[u8]) -> Option<String> {
    let own = membership::VERSION;
    match serde_json::from_slice(bytes) {
        Ok(FormatFile { format, version }) if format > FORMAT => Some(format!(
            "this data directory has format {format}, written by Meridian {version}, and this is Meridian {own}, which reads \
             formats up to {FORMAT}: start Meridian {version} or a later one. Nothing was changed"
        )),
        Ok(FormatFile { .. }) => None,
        Err(error) => Some(format!(
            "it does not say which format this data directory has ({error}): delete the file if no later version than \
             Meridian {own} has run here"
        )),
    }
}

/// Records the required format and this binary's version, unless the file already has them (I2).
///
/// # Errors
/// When the disk has failed.
pub(super) fn update(data: &Path, data_format: u32) -> Result<(), BootError> {
    let path = data.join(FILE);
    let found: Option<FormatFile> = fs::read(&path).ok().and_then(|bytes| serde_json::from_slice(&bytes).ok());
    let recorded = found.as_ref().map_or(0, |found| found.format).max(FORMAT_REQUIRED); // I3
    let is_raised = data_format > recorded.max(entry::DATA_FORMAT_DEFAULT);
    let current = FormatFile::new(if is_raised { data_format } else { recorded });
    if found.as_ref() == Some(&current) {
        return Ok(());
    }
    let draft = path.with_extension("new");
    match replace(data, &draft, &current) {
        Err(error) if files::is_full(&error) && !is_raised => {
            // The temporary file may not exist.
            let _ = fs::remove_file(draft);
            tracing::info!("{} cannot be written because the disk is full; retrying at the next start", path.display());
            Ok(())
        }
        written => written.map_err(io_error(format!("write {}", path.display()))),
    }
}

/// Raises the format for write caching. The threads of several disks may call it at once.
pub(super) fn require_write_caching(data: &Path) -> io::Result<()> {
    require(data, WRITE_CACHING)
}

/// Raises the format while the server runs.
pub(super) fn require(data: &Path, format: u32) -> io::Result<()> {
    static UPDATING: Mutex<()> = Mutex::new(());
    let _guard = UPDATING.lock();
    update(data, format).map_err(|error| io::Error::other(error.to_string()))
}

/// Returns a hook that keeps older versions off this directory, since they would take every node for a bookie and a broker.
pub(super) fn roles_hook(data: &Path) -> crate::watch::RolesHook {
    let data = data.to_owned();
    Box::new(move || {
        if let Err(error) = tokio::task::block_in_place(|| require(&data, membership::ROLES_FORMAT)) {
            tracing::warn!("{error}; do not start a version without node roles on this data directory");
        }
    })
}

/// Keeps older versions off this directory once a namespace has had exact copies. They would misread the positions of its logs.
pub(super) async fn watch_for_copies(meta: MetaHandle, data: PathBuf) {
    while !await_copies(&meta).await {
        tokio::time::sleep(WATCH_RETRY_DELAY).await;
    }
    if let Err(error) = tokio::task::block_in_place(|| require(&data, EXACT_COPIES)) {
        tracing::warn!("{error}; do not start a version without exact copies on this data directory");
    }
}

/// False if the watch has ended first.
async fn await_copies(meta: &MetaHandle) -> bool {
    let has_copies = |value: &[u8]| {
        let record = serde_json::from_slice::<tenancy::PrimaryRecord>(value);
        record.is_ok_and(|record| record.copies.is_some() || record.former_copies.is_some())
    };
    let Ok(mut watch) = meta.watch(&[tenancy::keys::PRIMARIES]).await else { return false };
    if std::mem::take(&mut watch.items).into_iter().any(|(_, found)| has_copies(&found.value)) {
        return true;
    }
    while let Ok(events) = watch.events.next().await {
        if events.iter().filter_map(|event| event.value.as_deref()).any(has_copies) {
            return true;
        }
    }
    false
}

/// Replaces the file atomically and durably, by way of `draft`.
fn replace(data: &Path, draft: &Path, contents: &FormatFile) -> io::Result<()> {
    let text = serde_json::to_string(contents)? + "\n";
    let mut file = File::create(draft)?;
    file.write_all(text.as_bytes())?;
    // Otherwise a crash could leave an empty file under the final name.
    file.sync_all()?;
    fs::rename(draft, data.join(FILE))?;
    files::sync_dir(data)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn i1_a_later_format_is_refused_with_both_versions_whatever_else_its_file_says() {
        let later = format!(r#"{{"format":{},"version":"9.1.0","more":[1]}}"#, FORMAT + 1);
        let message = incompatibility(later.as_bytes()).unwrap();
        assert!(
            message.contains("written by Meridian 9.1.0") && message.contains(&format!("up to {FORMAT}")),
            "{message}"
        );
        let same = format!(r#"{{"format":{FORMAT},"version":"9.1.0","more":[1]}}"#);
        assert_eq!(incompatibility(same.as_bytes()), None, "a later version that wrote nothing new");
        assert_eq!(incompatibility(br#"{"format":1}"#), None);
        for damaged in [&b""[..], b"{}", br#"{"format":"two"}"#] {
            assert!(incompatibility(damaged).unwrap().contains("delete the file if"));
        }
    }

    #[test]
    fn i3_a_raised_data_format_is_recorded_and_stays() {
        let dir = tempfile::tempdir().unwrap();
        let recorded = [4, 5, 4].map(|data_format| {
            update(dir.path(), data_format).unwrap();
            check(dir.path()).unwrap();
            serde_json::from_slice::<FormatFile>(&fs::read(dir.path().join(FILE)).unwrap()).unwrap().format
        });
        assert_eq!(recorded, [3, 5, 5]);
    }

    #[test]
    fn i2_the_update_replaces_a_temporary_file_left_by_a_crash() {
        let dir = tempfile::tempdir().unwrap();
        check(dir.path()).unwrap();
        fs::write(dir.path().join("format.new"), b"{\"form").unwrap();
        fs::write(dir.path().join(FILE), br#"{"format":1,"version":"0.0.1"}"#).unwrap();
        update(dir.path(), entry::DATA_FORMAT_DEFAULT).unwrap();
        let written: FormatFile = serde_json::from_slice(&fs::read(dir.path().join(FILE)).unwrap()).unwrap();
        assert_eq!((written, fs::read_dir(dir.path()).unwrap().count()), (FormatFile::new(3), 1));
        check(dir.path()).unwrap();
    }
}
