//! Build of the oldest version that regions can be upgraded from, for the upgrade tests.
//!
//! The commit's tree is unpacked under the target directory and built there, unchanged and unoptimized. It uses its own lock file,
//! so the tests also show that today's libraries understand the old ones.

use crate::metadata::Metadata;
use crate::steps::{self, Outcome};
use anyhow::{Context, Result, ensure};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// The commit that wrote `chaos/live/data-folders/format-1`.
const COMMIT: &str = "1831921";

/// Path of the built binary.
pub(crate) fn binary(metadata: &Metadata) -> PathBuf {
    metadata.target_directory.join("ci").join(format!("meridian-{COMMIT}"))
}

/// Builds the binary unless it exists. Without git history it is not built, and the scenario reports that.
pub(crate) fn build(root: &Path, metadata: &Metadata) -> Outcome {
    if binary(metadata).exists() {
        eprintln!("    {} is built already", binary(metadata).display());
        return Outcome::Passed;
    }
    let mut known = Command::new("git");
    known.current_dir(root).args(["cat-file", "-e", &format!("{COMMIT}^{{commit}}")]).stderr(Stdio::null());
    if !known.status().is_ok_and(|status| status.success()) {
        eprintln!("    no git history with the commit {COMMIT}: `git fetch --unshallow` brings it");
        return Outcome::Passed;
    }
    let tree = metadata.target_directory.join(format!("sources-{COMMIT}"));
    match unpack(root, &tree).and_then(|()| compile(&tree, &binary(metadata))) {
        Ok(()) => Outcome::Passed,
        Err(error) => {
            eprintln!("    {error:#}");
            Outcome::Failed(1)
        }
    }
}

fn compile(tree: &Path, destination: &Path) -> Result<()> {
    let mut cargo = steps::cargo(tree);
    cargo.args(["build", "--locked", "-p", "meridian", "--config", "profile.dev.debug=0", "--target-dir", "target"]);
    ensure!(steps::execute(&mut cargo) == Outcome::Passed, "cargo cannot build {COMMIT}");
    fs::create_dir_all(destination.with_file_name(""))
        .and_then(|()| fs::rename(tree.join("target/debug/meridian"), destination))
        .with_context(|| format!("cannot create {}", destination.display()))?;
    fs::remove_dir_all(tree).with_context(|| format!("cannot remove {}", tree.display()))
}

fn unpack(root: &Path, tree: &Path) -> Result<()> {
    if tree.exists() {
        fs::remove_dir_all(tree).with_context(|| format!("cannot empty {}", tree.display()))?;
    }
    fs::create_dir_all(tree).with_context(|| format!("cannot create {}", tree.display()))?;
    let archive = tree.join("sources.tar");
    let mut pack = Command::new("git");
    pack.current_dir(root).args(["archive", COMMIT, "--output"]).arg(&archive);
    ensure!(steps::execute(&mut pack) == Outcome::Passed, "git cannot pack {COMMIT}");
    let unpacked = steps::execute(Command::new("tar").arg("-xf").arg(&archive).current_dir(tree));
    ensure!(unpacked == Outcome::Passed, "tar cannot unpack {}", archive.display());
    Ok(fs::remove_file(archive)?)
}
