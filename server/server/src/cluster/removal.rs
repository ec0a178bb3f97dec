//! What becomes of the disk of a node that has left its region, or that a recovery has given up (ADR 0066, ADR 0068).
//!
//! The node learns that from another one while its files are open. So it writes `removed.json` and exits, and its next start acts
//! on that file.
//!
//! **Invariants**
//! - I1  a disk is erased only after the region has confirmed that no ledger needs it.
//! - I2  a node that was told of its exclusion never starts again, even if it reaches only other excluded nodes.

use crate::boot_error::{BootError, io_error};
use crate::config::{ConfigError, ServerConfig};
use crate::node_identity::NodeIdentity;
use crate::{disks, state_file, stop};
use base::NodeId;
use membership::RecoveryRecord;
use meta::MetaHandle;
use meta_api::{MetaRequest, MetaResponse, Versioned};
use serde::{Deserialize, Serialize};
use std::path::Path;
use tenancy::keys;

const FILE: &str = "removed.json";
const EXCLUSION_TEXT: &str = "the region has lost its majority, and was recovered without this node. This data directory \
     belongs to the region as it was before, and must not serve. Use an empty data directory to join as a new node";

/// Why the region no longer has a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Removal {
    /// It was scaled away, and other nodes have all of its entries.
    Left,
    /// It was given up by `cluster recover`.
    Excluded,
}

/// Needs no majority: both facts are final once this node has applied them.
pub(super) fn look_up(meta: &MetaHandle, node: NodeId, cookie: u64) -> Option<Removal> {
    if read_local(meta, keys::left_key(cookie)).is_some() {
        return Some(Removal::Left); // I1
    }
    is_excluded(meta, node).then_some(Removal::Excluded)
}

pub(super) fn is_excluded(meta: &MetaHandle, node: NodeId) -> bool {
    last_recovery(meta).is_some_and(|recovery| recovery.excludes(node))
}

pub(super) fn last_recovery(meta: &MetaHandle) -> Option<RecoveryRecord> {
    let stored = read_local(meta, keys::RECOVERY.to_owned())?;
    serde_json::from_slice(&stored.value).ok()
}

fn read_local(meta: &MetaHandle, key: String) -> Option<Versioned> {
    match meta.read_local(&MetaRequest::Get { key }) {
        MetaResponse::Value(found) => found,
        _ => None,
    }
}

/// Records the removal for the next start, and exits.
pub(super) fn exit(data: &Path, removal: Removal) -> ! {
    if let Err(error) = state_file::store(data, FILE, &removal) {
        tracing::error!("cannot write {FILE}: {error}; empty the data directory before you start this node again");
    }
    match removal {
        Removal::Left => {
            tracing::info!(
                "this node has left the region, and other nodes have its entries; stopping. Its next start empties the \
                 data directory, and joins as a new node"
            );
            stop::exit_now(stop::EXIT_BUSY)
        }
        Removal::Excluded => {
            tracing::error!("{EXCLUSION_TEXT}");
            stop::exit_now(stop::EXIT_CONFIG)
        }
    }
}

/// Acts on what an earlier process has recorded. Call it before the data directory is opened.
///
/// # Errors
/// If the node is excluded (I2), or a file cannot be deleted.
pub(crate) fn prepare_data_dir(config: &ServerConfig) -> Result<(), BootError> {
    let data = &config.data;
    let recorded = state_file::load(&data.join(FILE), "empty the data directory to join as a new node");
    match recorded.map_err(io_error(format!("read {FILE}")))? {
        None => Ok(()),
        Some(Removal::Excluded) => Err(ConfigError::new(&data.join(FILE).display().to_string(), EXCLUSION_TEXT).into()),
        Some(Removal::Left) => {
            let failed = || io_error(format!("empty the data directory {}", data.display()));
            disks::erase(config).map_err(failed())?;
            NodeIdentity::delete(data).map_err(failed())?;
            // Last, so that an interrupted start continues here.
            state_file::delete(data, FILE).map_err(failed())?;
            tracing::info!("this node had left the region: its data directory is emptied, and it joins as a new node");
            Ok(())
        }
    }
}
