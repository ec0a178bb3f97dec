//! Builds of older versions, for the upgrade tests.
//!
//! A commit's tree is unpacked under the target directory and built there, unchanged and unoptimized. It uses its own lock file,
//! so the tests also show that today's libraries understand the old ones.

use crate::metadata::Metadata;
use crate::steps::{self, Outcome};
use anyhow::{Context, Result, ensure};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// The oldest commit that regions can be upgraded from. It wrote `chaos/live/data-folders/format-1`.
pub(crate) const OLDEST: &str = "1831921";
/// A commit whose pods do not wait for the region when they are told to stop. `cargo xtask kubernetes` upgrades from it.
pub(crate) const WITHOUT_STOP_WAIT: &str = "22237aed";

/// Path of the built binary.
pub(crate) fn binary(metadata: &Metadata, commit: &str) -> PathBuf {
    metadata.target_directory.join("ci").join(format!("meridian-{commit}"))
}

/// Builds the binary unless it exists. Without git history it is not built, and the scenario reports that.
pub(crate) fn build(root: &Path, metadata: &Metadata, commit: &str) -> Outcome {
    if binary(metadata, commit).exists() {
        eprintln!("    {} is built already", binary(metadata, commit).display());
        return Outcome::Passed;
    }
    let mut known = Command::new("git");
    known.current_dir(root).args(["cat-file", "-e", &format!("{commit}^{{commit}}")]).stderr(Stdio::null());
    if !known.status().is_ok_and(|status| status.success()) {
        eprintln!("    no git history with the commit {commit}: `git fetch --unshallow` brings it");
        return Outcome::Passed;
    }
    let tree = metadata.target_directory.join(format!("sources-{commit}"));
    match unpack(root, commit, &tree).and_then(|()| compile(commit, &tree, &binary(metadata, commit))) {
        Ok(()) => Outcome::Passed,
        Err(error) => {
            eprintln!("    {error:#}");
            Outcome::Failed(1)
        }
    }
}

fn compile(commit: &str, tree: &Path, destination: &Path) -> Result<()> {
    let mut cargo = steps::cargo(tree);
    cargo.args(["build", "--locked", "-p", "meridian", "--config", "profile.dev.debug=0", "--target-dir", "target"]);
    ensure!(steps::execute(&mut cargo) == Outcome::Passed, "cargo cannot build {commit}");
    fs::create_dir_all(destination.with_file_name(""))
        .and_then(|()| fs::rename(tree.join("target/debug/meridian"), destination))
        .with_context(|| format!("cannot create {}", destination.display()))?;
    fs::remove_dir_all(tree).with_context(|| format!("cannot remove {}", tree.display()))
}

fn unpack(root: &Path, commit: &str, tree: &Path) -> Result<()> {
    if tree.exists() {
        fs::remove_dir_all(tree).with_context(|| format!("cannot empty {}", tree.display()))?;
    }
    fs::create_dir_all(tree).with_context(|| format!("cannot create {}", tree.display()))?;
    let archive = tree.join("sources.tar");
    let mut pack = Command::new("git");
    pack.current_dir(root).args(["archive", commit, "--output"]).arg(&archive);
    ensure!(steps::execute(&mut pack) == Outcome::Passed, "git cannot pack {commit}");
    let unpacked = steps::execute(Command::new("tar").arg("-xf").arg(&archive).current_dir(tree));
    ensure!(unpacked == Outcome::Passed, "tar cannot unpack {}", archive.display());
    Ok(fs::remove_file(archive)?)
}
