//! The executables of the worker's last build, with the digest of its inputs. `.ci/build-cache` carries them to the next clone.

use crate::artifacts::Executable;
use anyhow::{Context, Result};
use serde::{Deserialize, Serialize};
use std::fs;
use std::path::{Path, PathBuf};

/// In the profile's directory.
const DIRECTORY: &str = "last-worker-build";
const MANIFEST: &str = "manifest.json";

#[derive(Deserialize, Serialize)]
struct Manifest {
    digest: u64,
    /// Their paths are relative to the manifest, and their packages to the checkout.
    executables: Vec<Executable>,
}

pub(super) struct SavedBuild<'a> {
    root: &'a Path,
    directory: PathBuf,
}

impl<'a> SavedBuild<'a> {
    pub(super) fn new(root: &'a Path, profile_directory: &Path) -> Self {
        Self { root, directory: profile_directory.join(DIRECTORY) }
    }

    /// `None` unless a complete build with this digest is saved.
    pub(super) fn load(&self, digest: u64) -> Option<Vec<Executable>> {
        let manifest = fs::read(self.directory.join(MANIFEST)).ok()?;
        let mut manifest: Manifest = serde_json::from_slice(&manifest).ok()?;
        for executable in &mut manifest.executables {
            executable.path = self.directory.join(&executable.path);
            executable.package_directory = self.root.join(&executable.package_directory);
        }
        let is_complete = manifest.executables.iter().all(|executable| executable.path.exists());
        (manifest.digest == digest && is_complete).then_some(manifest.executables)
    }

    /// # Errors
    /// If the directory cannot be written.
    pub(super) fn replace(&self, digest: u64, built: &[Executable]) -> Result<()> {
        self.write(digest, built).with_context(|| format!("cannot save the build in {}", self.directory.display()))
    }

    fn write(&self, digest: u64, built: &[Executable]) -> Result<()> {
        if self.directory.exists() {
            fs::remove_dir_all(&self.directory)?;
        }
        fs::create_dir_all(&self.directory)?;
        let mut executables = built.to_vec();
        for executable in &mut executables {
            let name = PathBuf::from(executable.path.file_name().context("an executable has no file name")?);
            // A copy, because a linker may overwrite the original in place during a build that then fails.
            fs::copy(&executable.path, self.directory.join(&name))?;
            executable.path = name;
            executable.package_directory = executable.package_directory.strip_prefix(self.root)?.to_owned();
        }
        // The manifest comes last, so that an interrupted copy is never used.
        fs::write(self.directory.join(MANIFEST), serde_json::to_vec(&Manifest { digest, executables })?)?;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::{Executable, Path, SavedBuild, fs};

    #[test]
    fn another_clone_gets_the_executables_only_for_the_same_digest() {
        let target = tempfile::tempdir().unwrap();
        let path = target.path().join("lake-1");
        fs::write(&path, "code").unwrap();
        let built = Executable { path, package_directory: "/old/lake".into(), target: "lake".into(), is_harness: true };
        SavedBuild::new(Path::new("/old"), target.path()).replace(7, std::slice::from_ref(&built)).unwrap();
        fs::remove_file(&built.path).unwrap();

        let saved = SavedBuild::new(Path::new("/new"), target.path());
        assert_eq!(saved.load(8), None);
        let loaded = saved.load(7).unwrap();
        assert_eq!(fs::read_to_string(&loaded[0].path).unwrap(), "code");
        assert_eq!(loaded[0].package_directory, Path::new("/new/lake"));

        fs::remove_file(&loaded[0].path).unwrap();
        assert_eq!(saved.load(7), None);
    }
}
