//! A digest of everything that the worker's build reads.
//!
//! Cargo compares paths and modification times, so it would build the worker again in every new clone.

use crate::metadata::Metadata;
use crate::skips;
use anyhow::{Context, Result, ensure};
use std::collections::BTreeSet;
use std::fs;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::{Path, PathBuf};
use std::process::Command;

/// Inputs outside the packages' directories. The server's crates inherit their dependencies from its manifest, and
/// `worker` also holds the lock file and the SDKs that the binary embeds.
const OTHER_INPUTS: [&str; 5] = ["Cargo.toml", "clippy.toml", ".cargo", "worker", "xtask/src/worker.rs"];
/// Directories that tools write into the checkout.
const OUTPUTS: [&str; 5] = ["target", "node_modules", "__pycache__", ".mypy_cache", ".ruff_cache"];
/// Environment variables with these prefixes configure the compilers.
const SETTINGS: [&str; 5] = ["CARGO_PROFILE_", "CARGO_BUILD_", "CARGO_ENCODED_RUSTFLAGS", "RUSTFLAGS", "CFLAGS"];

/// `metadata` lists the worker's packages with all their dependencies.
///
/// # Errors
/// If a file cannot be read, or the compiler does not run.
pub(super) fn digest(root: &Path, metadata: &Metadata) -> Result<u64> {
    // The lock file stands for third-party packages.
    let own_packages = metadata.packages.iter().filter(|package| package.source.is_none());
    let mut inputs: Vec<PathBuf> = own_packages.map(|package| package.manifest_path.with_file_name("")).collect();
    inputs.extend(OTHER_INPUTS.map(|path| root.join(path)));

    let mut hasher = DefaultHasher::new();
    hash_files(root, inputs, &mut hasher)?;
    compiler_version()?.hash(&mut hasher);
    let is_setting = |name: &str| SETTINGS.iter().any(|prefix| name.starts_with(prefix));
    let settings: BTreeSet<_> = std::env::vars_os().filter(|(name, _)| is_setting(&name.to_string_lossy())).collect();
    settings.hash(&mut hasher);
    // A build outside CI has not been linted.
    skips::is_ci().hash(&mut hasher);
    Ok(hasher.finish())
}

/// Hashes the names and contents of these files, and of all files below these directories.
fn hash_files(root: &Path, mut pending: Vec<PathBuf>, hasher: &mut DefaultHasher) -> Result<()> {
    let mut files = BTreeSet::new();
    while let Some(path) = pending.pop() {
        if !path.is_dir() {
            files.insert(path);
        } else if !OUTPUTS.iter().any(|name| path.ends_with(name)) {
            for entry in fs::read_dir(&path).with_context(|| format!("cannot list {}", path.display()))? {
                pending.push(entry?.path());
            }
        }
    }
    for file in files {
        let contents = fs::read(&file).with_context(|| format!("cannot read {}", file.display()))?;
        file.strip_prefix(root).unwrap_or(&file).hash(hasher);
        contents.hash(hasher);
    }
    Ok(())
}

fn compiler_version() -> Result<Vec<u8>> {
    let output = Command::new("rustc").arg("-vV").output().context("cannot run rustc")?;
    ensure!(output.status.success(), "`rustc -vV` failed");
    Ok(output.stdout)
}

#[cfg(test)]
mod tests {
    use super::{DefaultHasher, Hasher, fs, hash_files};

    /// The digest of the directory `crate` in a new checkout with these files.
    fn digest_of(files: &[(&str, &str)]) -> u64 {
        let root = tempfile::tempdir().unwrap();
        for (path, text) in files {
            let path = root.path().join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
        let mut hasher = DefaultHasher::new();
        hash_files(root.path(), vec![root.path().join("crate")], &mut hasher).unwrap();
        hasher.finish()
    }

    #[test]
    fn only_the_names_and_contents_of_inputs_count() {
        let source = ("crate/src/lib.rs", "a");
        let original = digest_of(&[source]);
        assert_eq!(digest_of(&[source, ("other/lib.rs", ""), ("crate/target/output", "")]), original);
        assert_ne!(digest_of(&[("crate/src/lib.rs", "b")]), original);
        assert_ne!(digest_of(&[("crate/src/main.rs", "a")]), original);
        assert_ne!(digest_of(&[source, ("crate/src/new.rs", "")]), original);
    }
}
