//! Consistency checks of the data directory, run before anything is opened or created.
//!
//! A voter that lost its votes may vote twice, and a bookie that lost its entries may deny that they existed. Both break the
//! region's guarantees, so startup fails if a subdirectory that was in use is now empty.
//!
//! **Invariants**
//! - I1  a node that has taken an incarnation starts only with data in `meta/` and `log/`: it cannot have voted or
//!   stored an entry before it took one.
//! - I2  a standalone node starts only when its metadata and its log agree on whether there are ledgers.
//!
//! **Out of scope**  Corruption inside files (`meta`, `disk`), a stale copy of the whole disk (`node_identity`), reading the
//! directories and their labels (`disks`).

use crate::boot_error::{BootError, io_error};
use crate::config::{ConfigError, ServerConfig};
use crate::node_identity::NodeIdentity;
use base::NodeId;
use bookie::RecoveredLog;

/// The contents of the data directory before this start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct DataDirState {
    /// `meta/` contains metadata store files.
    pub(crate) meta: bool,
    /// `log/` contains log files.
    pub(crate) log: bool,
}

/// An inconsistent data directory. Each message includes the remedy.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
enum Inconsistency {
    #[error(
        "it is empty, and node.json says that node {0} has run on this data directory: a voter that lost its votes may \
         vote twice. Empty the whole data directory to join as a new node, and remove the old one with `meridian admin \
         cluster remove-node {0}`"
    )]
    VotesLost(NodeId),
    #[error(
        "it is empty, and node.json says that node {0} has run on this data directory: a bookie that lost its entries \
         may deny acknowledged writes. Empty the whole data directory to join as a new node, and remove the old one \
         with `meridian admin cluster remove-node {0}`"
    )]
    EntriesLost(NodeId),
    #[error(
        "it is missing, and meta/ or log/ beside it are not empty: the node that they belong to is unknown. Restore \
         it, or empty the whole data directory to join as a new node"
    )]
    NodeFileMissing,
    #[error(
        "this data directory belongs to node {0} of a multi-node region: set [node] founders or [node] join in the \
         configuration"
    )]
    NotStandalone(NodeId),
    #[error(
        "it is empty, and the metadata beside it knows {0} ledgers: their entries are missing. Put log/ back, or \
         empty the whole data directory to begin a new region"
    )]
    LogMissing(usize),
    #[error(
        "it is empty, and the log beside it holds {0} ledgers that only the metadata can name: a start would delete them. \
         Put meta/ back, or empty the whole data directory to begin a new region"
    )]
    MetaMissing(usize),
}

impl DataDirState {
    /// Runs the checks that are possible before anything is opened (I1).
    ///
    /// # Errors
    /// [`BootError::Config`], which names the directory, the rule and the remedy.
    pub(crate) fn check(self, config: &ServerConfig) -> Result<(), BootError> {
        let identity = NodeIdentity::load(&config.data).map_err(io_error("read node.json"))?;
        let multi_node = config.node.is_multi_node();
        let is_first_seed = config.node.seed_nodes.first() == Some(&config.peer_address());
        let Some((name, problem)) = self.find_inconsistency(identity.as_ref(), multi_node, is_first_seed) else {
            return Ok(());
        };
        Err(config_error(config, name, &problem))
    }

    fn find_inconsistency(
        self,
        identity: Option<&NodeIdentity>,
        multi_node: bool,
        is_first_seed: bool,
    ) -> Option<(&'static str, Inconsistency)> {
        let Some(identity) = identity else {
            // The first seed node may have been standalone before.
            let foreign = multi_node && !is_first_seed && (self.meta || self.log);
            return foreign.then_some(("node.json", Inconsistency::NodeFileMissing));
        };
        let node = identity.node?;
        if !multi_node {
            return Some(("node.json", Inconsistency::NotStandalone(node)));
        }
        match self {
            _ if !identity.has_started() => None,
            Self { meta: false, .. } => Some(("meta", Inconsistency::VotesLost(node))),
            Self { log: false, .. } => Some(("log", Inconsistency::EntriesLost(node))),
            Self { .. } => None,
        }
    }

    /// Checks that a standalone node with ledgers in its log has metadata, before any is created (I2).
    ///
    /// # Errors
    /// [`BootError::Config`], which names the directory, the rule and the remedy.
    pub(crate) fn check_meta_present(self, config: &ServerConfig, kept: usize) -> Result<(), BootError> {
        if self.meta || kept == 0 {
            Ok(())
        } else {
            Err(config_error(config, "meta", &Inconsistency::MetaMissing(kept)))
        }
    }

    /// Checks that a standalone node with ledgers in its metadata has a log, before anything is written to it (I2). A log file
    /// exists from the first entry on.
    ///
    /// # Errors
    /// [`BootError::Config`], which names the directory, the rule and the remedy.
    pub(crate) fn check_log_present(self, config: &ServerConfig, known: usize) -> Result<(), BootError> {
        if self.log || known == 0 {
            Ok(())
        } else {
            Err(config_error(config, "log", &Inconsistency::LogMissing(known)))
        }
    }

    /// Fails if a node that is about to get a new id has the metadata of another node.
    pub(crate) fn check_no_metadata(self, config: &ServerConfig) -> Result<(), BootError> {
        if self.meta { Err(config_error(config, "node.json", &Inconsistency::NodeFileMissing)) } else { Ok(()) }
    }
}

/// The number of ledgers with data in the log, excluding deleted ones.
pub(crate) fn count_ledgers(log: &RecoveredLog) -> usize {
    let deleted = |ledger| log.files.iter().any(|file| file.index.deleted.contains(&ledger));
    let ledgers = log.files.iter().flat_map(|file| file.index.ledgers());
    let kept: std::collections::BTreeSet<_> = ledgers.map(|(id, _)| id).collect();
    kept.into_iter().filter(|ledger| !deleted(*ledger)).count()
}

fn config_error(config: &ServerConfig, name: &str, problem: &Inconsistency) -> BootError {
    ConfigError::new(&config.data.join(name).display().to_string(), problem.to_string()).into()
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::RegionName;

    const NODE: NodeId = NodeId(2);
    const BOTH: DataDirState = DataDirState { meta: true, log: true };
    const NEITHER: DataDirState = DataDirState { meta: false, log: false };

    fn identity(incarnation: u64, taking: Option<u64>) -> NodeIdentity {
        let region = RegionName::parse("east").unwrap();
        NodeIdentity { node: Some(NODE), incarnation, taking, ..NodeIdentity::fresh(region, 7) }
    }

    fn multi_node(folders: DataDirState, identity: Option<&NodeIdentity>) -> Option<(&'static str, Inconsistency)> {
        folders.find_inconsistency(identity, true, false)
    }

    #[test]
    fn i1_a_node_that_has_run_and_lacks_a_directory_is_rejected_with_the_remedy() {
        for begun in [identity(1, None), identity(0, Some(1))] {
            assert_eq!(multi_node(BOTH, Some(&begun)), None);
            let votes = multi_node(DataDirState { meta: false, log: true }, Some(&begun)).unwrap();
            assert_eq!(votes, ("meta", Inconsistency::VotesLost(NODE)));
            let entries = multi_node(DataDirState { meta: true, log: false }, Some(&begun)).unwrap();
            assert_eq!(entries, ("log", Inconsistency::EntriesLost(NODE)));
            for text in [votes.1.to_string(), entries.1.to_string()] {
                assert!(text.contains("Empty the whole data directory") && text.contains("remove-node 2"), "{text}");
            }
        }
        assert_eq!(multi_node(NEITHER, Some(&identity(0, None))), None, "it was stopped while it joined");
        assert_eq!(multi_node(NEITHER, None), None, "a new node");
    }

    #[test]
    fn data_needs_a_node_file_and_a_cluster_node_cannot_start_standalone() {
        assert_eq!(multi_node(BOTH, None), Some(("node.json", Inconsistency::NodeFileMissing)));
        assert_eq!(BOTH.find_inconsistency(None, true, true), None, "a region of one node grows");
        assert_eq!(BOTH.find_inconsistency(None, false, false), None, "a region of one node");
        assert_eq!(
            BOTH.find_inconsistency(Some(&identity(3, None)), false, false),
            Some(("node.json", Inconsistency::NotStandalone(NODE)))
        );
    }

    #[test]
    fn i2_metadata_and_log_of_a_standalone_node_agree() {
        let dir = tempfile::tempdir().unwrap();
        let config = ServerConfig::standalone(dir.path().to_owned(), RegionName::parse("east").unwrap());
        let error_for = |folders: DataDirState, known, kept| {
            let checked =
                folders.check_meta_present(&config, kept).and_then(|()| folders.check_log_present(&config, known));
            let error = checked.err()?;
            assert_eq!(error.exit_code(), 78);
            Some(error.to_string())
        };
        assert_eq!(error_for(NEITHER, 0, 0), None);
        assert_eq!(error_for(BOTH, 3, 3), None);
        assert_eq!(error_for(DataDirState { meta: true, log: false }, 0, 0), None, "nothing was ever published");
        assert!(error_for(DataDirState { meta: true, log: false }, 3, 0).unwrap().contains("log: it is empty"));
        assert!(error_for(DataDirState { meta: false, log: true }, 0, 3).unwrap().contains("meta: it is empty"));
    }
}
