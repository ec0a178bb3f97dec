//! The node's persistent identity: `node.json` in the data directory.
//!
//! Holds the node id, the cookie, the incarnation (incremented at each start) and the stamp (incremented while running, see
//! `stamps`). The metadata holds the same values. A data directory that was restored from a copy, or copied to a second machine,
//! has lower counters than the metadata.
//!
//! **Invariants**
//! - I1  the file records a pending incarnation or stamp before it is written to the metadata, so that a crash
//!   between the two can be distinguished from a copied disk.
//! - I2  the file is replaced atomically and durably.
//! - I3  a node that has started once needs no free space to restart.

use crate::state_file;
use base::{NodeId, RegionName};
use membership::NodeRole;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fmt;
use std::hash::{BuildHasher, RandomState};
use std::io;
use std::path::Path;

const FILE: &str = "node.json";

/// The content of `node.json`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct NodeIdentity {
    pub(crate) region: RegionName,
    /// Versions without roles refuse a file that has this field.
    #[serde(default, skip_serializing_if = "NodeRole::is_all")]
    pub(crate) role: NodeRole,
    /// `None` until the region has assigned an id.
    pub(crate) node: Option<NodeId>,
    /// This node bootstraps the region and is not yet registered in its metadata.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) founding: bool,
    /// Chosen randomly before the node joined; also stored in the metadata.
    pub(crate) cookie: u64,
    /// The last committed incarnation; 0 before the first start.
    pub(crate) incarnation: u64,
    /// The pending incarnation of a start that is in progress or was interrupted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) taking: Option<u64>,
    /// The last stamp known to be in the metadata; `stamping` is the pending one.
    #[serde(default)]
    pub(crate) stamp: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) stamping: Option<u64>,
    /// The other members' addresses at the last start or stamp, used as initial contacts.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) members: BTreeMap<NodeId, String>,
}

/// The counters that reveal a stale copy of a node's disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct DiskVersion {
    pub(crate) incarnation: u64,
    pub(crate) stamp: u64,
}

impl fmt::Display for DiskVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "start {}, stamp {}", self.incarnation, self.stamp)
    }
}

/// The reason why a node may not participate with this disk. Each message includes the remedy.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum IdentityMismatch {
    #[error(
        "{FILE} in this data directory belongs to region {found}, and the configuration says {wanted}: use the data directory \
         of this region, or an empty one to join it as a new node"
    )]
    Region { found: RegionName, wanted: RegionName },
    #[error(
        "node {0} was removed from this region, or the region was created again on empty disks. After a removal, use an \
         empty data directory to join as a new node. Otherwise this directory may have the only copy of the former region: \
         to get that back, stop the new nodes, start this one, and run `meridian admin cluster recover`"
    )]
    Removed(NodeId),
    #[error(
        "the region knows node {0} with another disk (their cookies differ): two data directories claim one identity. Use \
         an empty data directory to join as a new node"
    )]
    Cookie(NodeId),
    #[error(
        "another process is running as node {0} of this region: two processes share one identity. Stop it, or use an empty \
         data directory to join as a new node"
    )]
    Running(NodeId),
    #[error(
        "this data directory is an old copy of node {node}'s: it was last used at {disk}, the region has seen \
         {region}. It lacks writes acknowledged since then, so it must not serve. Use the newer disk, or remove the \
         node and join with an empty data directory"
    )]
    StaleCopy { node: NodeId, disk: DiskVersion, region: DiskVersion },
}

/// A random cookie; the standard library seeds its hashers with system entropy.
pub(crate) fn random_cookie() -> u64 {
    RandomState::new().hash_one(0) | 1
}

impl NodeIdentity {
    /// Reads the file; `None` if it does not exist, because the node has not joined yet.
    ///
    /// # Errors
    /// When it cannot be read or parsed.
    pub(crate) fn load(data: &Path) -> io::Result<Option<Self>> {
        state_file::load(&data.join(FILE), "restore it, or join again as a new node")
    }

    /// Writes the file (I2, I3).
    ///
    /// # Errors
    /// I/O errors; the previous version then remains.
    pub(crate) fn store(&self, data: &Path) -> io::Result<()> {
        state_file::store(data, FILE, self)
    }

    /// Makes the directory that of a node that has not joined yet.
    ///
    /// # Errors
    /// I/O errors.
    pub(crate) fn delete(data: &Path) -> io::Result<()> {
        state_file::delete(data, FILE)
    }

    /// When the node last reached a majority, in Unix milliseconds: it writes the file with each stamp, and only then.
    pub(crate) fn last_written_ms(data: &Path) -> Option<u64> {
        let modified = std::fs::metadata(data.join(FILE)).and_then(|file| file.modified()).ok()?;
        u64::try_from(modified.duration_since(std::time::UNIX_EPOCH).ok()?.as_millis()).ok()
    }

    /// A node that has not joined yet.
    pub(crate) fn fresh(region: RegionName, cookie: u64) -> Self {
        Self {
            region,
            role: NodeRole::All,
            node: None,
            founding: false,
            cookie,
            incarnation: 0,
            taking: None,
            stamp: 0,
            stamping: None,
            members: BTreeMap::new(),
        }
    }

    /// Whether a start has taken, or may have taken, an incarnation on this disk.
    pub(crate) fn has_started(&self) -> bool {
        self.incarnation > 0 || self.taking.is_some()
    }

    /// The incarnation for this start of `node`, given the cookie and disk version that the metadata holds for its id.
    ///
    /// # Errors
    /// [`IdentityMismatch`] when the disk is not the one that the region knows, or is stale.
    pub(crate) fn next_incarnation(
        &self,
        node: NodeId,
        known: Option<(u64, DiskVersion)>,
    ) -> Result<u64, IdentityMismatch> {
        let Some((cookie, version)) = known else { return Err(IdentityMismatch::Removed(node)) };
        if cookie != self.cookie {
            return Err(IdentityMismatch::Cookie(node));
        }
        let starts = [Some(self.incarnation), self.taking];
        let stamps = [Some(self.stamp), self.stamping]; // I1
        if !starts.contains(&Some(version.incarnation)) || !stamps.contains(&Some(version.stamp)) {
            let disk = DiskVersion { incarnation: self.incarnation, stamp: self.stamp };
            return Err(IdentityMismatch::StaleCopy { node, disk, region: version });
        }
        Ok(version.incarnation + 1)
    }

    /// The incarnation that a start announces to the other nodes before it can read the metadata.
    pub(crate) fn expected_incarnation(&self) -> u64 {
        self.taking.unwrap_or(0).max(self.incarnation) + 1
    }

    /// Marks the stamp after `held` as pending. Store the file before writing that stamp to the metadata (I1).
    pub(crate) fn next_stamp(&mut self, held: u64) -> u64 {
        let next = held + 1;
        self.stamp = held;
        self.stamping = Some(next);
        next
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state_file::BLOCK;
    use std::fs;
    use std::os::unix::fs::MetadataExt;

    const SPARE: &str = "node.json.spare";
    const NODE: NodeId = NodeId(2);

    fn identity(incarnation: u64, taking: Option<u64>) -> NodeIdentity {
        let region = RegionName::parse("east").unwrap();
        NodeIdentity { node: Some(NODE), incarnation, taking, ..NodeIdentity::fresh(region, 77) }
    }

    fn seen(incarnation: u64, stamp: u64) -> Option<(u64, DiskVersion)> {
        Some((77, DiskVersion { incarnation, stamp }))
    }

    #[test]
    fn each_start_takes_the_next_incarnation() {
        assert_eq!(identity(0, None).next_incarnation(NODE, seen(0, 0)), Ok(1));
        assert_eq!(identity(4, None).next_incarnation(NODE, seen(4, 0)), Ok(5));
    }

    #[test]
    fn i1_a_crash_while_taking_an_incarnation_is_no_old_copy() {
        assert_eq!(identity(4, Some(5)).next_incarnation(NODE, seen(4, 0)), Ok(5), "before the metadata was asked");
        assert_eq!(identity(4, Some(5)).next_incarnation(NODE, seen(5, 0)), Ok(6), "after it had answered");
    }

    #[test]
    fn i1_a_crash_while_stamping_is_no_old_copy() {
        let mut stamped = identity(4, None);
        assert_eq!(stamped.next_stamp(8), 9);
        assert_eq!(stamped.next_incarnation(NODE, seen(4, 8)), Ok(5), "the metadata was not asked, or did not take it");
        assert_eq!(stamped.next_incarnation(NODE, seen(4, 9)), Ok(5), "it had taken it");
    }

    #[test]
    fn restored_foreign_and_removed_disks_are_distinguished() {
        let node = NODE;
        let disk = DiskVersion { incarnation: 4, stamp: 0 };
        let old = identity(4, None).next_incarnation(NODE, seen(6, 0));
        assert_eq!(
            old,
            Err(IdentityMismatch::StaleCopy { node, disk, region: DiskVersion { incarnation: 6, stamp: 0 } })
        );
        let foreign = Some((78, DiskVersion { incarnation: 4, stamp: 0 }));
        assert_eq!(identity(4, None).next_incarnation(NODE, foreign), Err(IdentityMismatch::Cookie(node)));
        assert_eq!(identity(4, None).next_incarnation(NODE, None), Err(IdentityMismatch::Removed(node)));
    }

    #[test]
    fn a_copy_from_the_current_incarnation_is_detected_by_its_stamp() {
        let mut copy = identity(4, None);
        copy.next_stamp(8);
        let refused = copy.next_incarnation(NODE, seen(4, 10)).unwrap_err();
        let message = refused.to_string();
        assert!(message.contains("old copy of node 2's"), "{message}");
        assert!(message.contains("last used at start 4, stamp 8, the region has seen start 4, stamp 10"), "{message}");
    }

    #[test]
    fn i2_the_file_round_trips_and_corruption_is_reported() {
        let dir = tempfile::tempdir().unwrap();
        assert_eq!(NodeIdentity::load(dir.path()).unwrap(), None);
        let stored = identity(4, Some(5));
        stored.store(dir.path()).unwrap();
        assert_eq!(NodeIdentity::load(dir.path()).unwrap(), Some(stored));
        fs::write(dir.path().join(FILE), b"{").unwrap();
        assert!(NodeIdentity::load(dir.path()).unwrap_err().to_string().contains("node.json is damaged"));
    }

    #[test]
    fn i2_a_failed_store_keeps_the_previous_version() {
        let dir = tempfile::tempdir().unwrap();
        let before = identity(4, None);
        before.store(dir.path()).unwrap();
        let in_the_way = dir.path().join(SPARE);
        fs::create_dir(&in_the_way).unwrap();
        identity(4, Some(5)).store(dir.path()).unwrap_err();
        assert_eq!(NodeIdentity::load(dir.path()).unwrap(), Some(before.clone()));
        fs::remove_dir(&in_the_way).unwrap();
        fs::write(&in_the_way, b"{ \"region\": half").unwrap();
        assert_eq!(NodeIdentity::load(dir.path()).unwrap(), Some(before), "a crash while the spare is written");
        identity(4, Some(5)).store(dir.path()).unwrap();
        assert_eq!(
            NodeIdentity::load(dir.path()).unwrap(),
            Some(identity(4, Some(5))),
            "what was left over is replaced"
        );
    }

    #[test]
    fn i3_two_padded_files_alternate_regardless_of_contents() {
        let dir = tempfile::tempdir().unwrap();
        let inodes = || [FILE, SPARE].map(|name| fs::metadata(dir.path().join(name)).unwrap().ino());
        identity(4, None).store(dir.path()).unwrap();
        identity(4, Some(5)).store(dir.path()).unwrap();
        let [file, spare] = inodes();
        let many = (1..60).map(|node| (NodeId(node), format!("host-{node}.example:6652"))).collect();
        for (turn, members) in
            [BTreeMap::new(), BTreeMap::from([(NODE, "b:1".to_owned())]), many].into_iter().enumerate()
        {
            let stored = NodeIdentity { members, ..identity(5, None) };
            stored.store(dir.path()).unwrap();
            assert_eq!(inodes(), if turn % 2 == 0 { [spare, file] } else { [file, spare] });
            assert_eq!(NodeIdentity::load(dir.path()).unwrap(), Some(stored));
            let len = fs::metadata(dir.path().join(FILE)).unwrap().len();
            assert!(len > 0 && len.is_multiple_of(BLOCK as u64), "{len}");
        }
    }

    /// As an older version has written it.
    #[test]
    fn a_file_without_a_spare_beside_it_is_read_and_gets_one() {
        let dir = tempfile::tempdir().unwrap();
        let old = identity(4, None);
        fs::write(dir.path().join(FILE), serde_json::to_vec_pretty(&old).unwrap()).unwrap();
        assert_eq!(NodeIdentity::load(dir.path()).unwrap(), Some(old));
        identity(5, None).store(dir.path()).unwrap();
        assert_eq!(NodeIdentity::load(dir.path()).unwrap(), Some(identity(5, None)));
        assert!(dir.path().join(SPARE).exists());
    }
}
