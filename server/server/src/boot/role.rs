//! Checks the data directory against the node's role (ADR 0056).
//!
//! **Invariants**
//! - I1  only a directory whose `node.json` has the role `broker` loses its metadata, and only one without data gets that role.

use crate::boot_error::{BootError, io_error};
use crate::config::{ConfigError, ServerConfig};
use crate::disks::Layout;
use crate::node_identity::{NodeIdentity, random_cookie};
use membership::NodeRole;

/// Refuses a new role for a directory with data, and resets a broker's directory, so that each start joins as a new node.
pub(super) fn prepare(config: &ServerConfig) -> Result<(), BootError> {
    let identity = NodeIdentity::load(&config.data).map_err(io_error("read node.json"))?;
    let before = identity.as_ref().map_or(NodeRole::All, |identity| identity.role);
    let role = config.node.role;

    if before == NodeRole::Broker {
        // Before `node.json` is replaced: after a crash in between, it must still name the role that allows this (I1).
        delete_metadata(config)?;
    } else if before == role {
        return Ok(());
    } else if has_data(config, identity.as_ref())? {
        let rule = format!(
            "{} holds the entries and metadata of a node with the role {before}, and cannot change to the role {role}. \
             Nothing was changed: start it with the role {before}, and add a new node with an empty data directory",
            config.data.display()
        );
        return Err(ConfigError::new("--node-role", rule).into());
    }

    let fresh = NodeIdentity { role, ..NodeIdentity::fresh(config.region.clone(), random_cookie()) };
    fresh.store(&config.data).map_err(io_error("write node.json"))
}

fn delete_metadata(config: &ServerConfig) -> Result<(), BootError> {
    let meta = config.data.join("meta");
    if !meta.exists() {
        return Ok(());
    }
    let action = format!("delete {}", meta.display());
    std::fs::remove_dir_all(&meta).map_err(io_error(action.clone()))?;
    files::sync_dir(&config.data).map_err(io_error(action))
}

fn has_data(config: &ServerConfig, identity: Option<&NodeIdentity>) -> Result<bool, BootError> {
    if identity.is_some_and(|identity| identity.node.is_some()) {
        return Ok(true);
    }
    // A node that has tried to join already has an empty log file.
    let found = Layout::check(config)?.state();
    Ok(found.meta || (found.log && identity.is_none()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::RegionName;
    use std::fs;

    #[test]
    fn i1_only_a_brokers_directory_is_reset_or_changes_its_role() {
        let roles = [NodeRole::All, NodeRole::Broker, NodeRole::Storage];
        for (before, after) in roles.into_iter().flat_map(|before| roles.map(|after| (before, after))) {
            let dir = tempfile::tempdir().unwrap();
            let mut config = ServerConfig::standalone(dir.path().to_owned(), RegionName::parse("east").unwrap());
            config.node.role = before;
            prepare(&config).unwrap();
            let votes = dir.path().join("meta/wal");
            let identity = NodeIdentity::load(dir.path()).unwrap();
            fs::create_dir(dir.path().join("meta")).unwrap();
            fs::write(&votes, "votes").unwrap();
            config.node.role = after;
            assert_eq!(prepare(&config).is_ok(), before == after || !before.stores(), "{before} to {after}");
            assert_eq!(votes.exists(), before.stores());
            assert_eq!(NodeIdentity::load(dir.path()).unwrap() == identity, before.stores());
        }
    }
}
