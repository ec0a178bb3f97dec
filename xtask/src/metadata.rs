//! Workspace metadata from cargo: packages, their levels, dependencies, licences.

use crate::steps;
use anyhow::{Context, Result, bail};
use serde::Deserialize;
use std::path::{Path, PathBuf};

/// The directory of the worker's workspace.
pub(crate) const WORKER: &str = "worker";

/// The parts of the `cargo metadata` output that xtask reads.
#[derive(Debug, Deserialize)]
pub(crate) struct Metadata {
    /// Workspace packages, plus third-party ones unless the scope is [`Scope::Workspace`].
    pub(crate) packages: Vec<Package>,
    /// Where cargo builds, with `CARGO_TARGET_DIR` honoured.
    pub(crate) target_directory: PathBuf,
}

/// One package.
#[derive(Debug, Deserialize)]
pub(crate) struct Package {
    pub(crate) name: String,
    pub(crate) version: String,
    /// None for packages of this workspace.
    pub(crate) source: Option<String>,
    pub(crate) license: Option<String>,
    pub(crate) manifest_path: PathBuf,
    #[serde(default)]
    pub(crate) dependencies: Vec<Dependency>,
}

/// One edge.
#[derive(Debug, Deserialize)]
pub(crate) struct Dependency {
    pub(crate) name: String,
    /// None is an ordinary dependency; else `dev` or `build`.
    pub(crate) kind: Option<String>,
}

/// Which packages to ask for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Scope {
    /// Only the workspace's own.
    Workspace,
    /// Everything that is built for any target.
    Everything,
}

impl Metadata {
    /// Like [`Self::read`], with the packages of the worker's workspace added.
    ///
    /// # Errors
    /// If either workspace cannot be read.
    pub(crate) fn read_with_worker(root: &Path, scope: Scope) -> Result<Self> {
        let mut all = Self::read(root, scope)?;
        all.packages.extend(Self::read(&root.join(WORKER), scope)?.packages);
        Ok(all)
    }

    /// Runs `cargo metadata`.
    ///
    /// # Errors
    /// If cargo fails or its output is not the documented JSON.
    pub(crate) fn read(root: &Path, scope: Scope) -> Result<Self> {
        let mut command = steps::cargo(root);
        command.args(["metadata", "--format-version", "1"]);
        if scope == Scope::Workspace {
            command.arg("--no-deps");
        }
        let output = command.output().context("cannot run cargo metadata")?;
        if !output.status.success() {
            bail!("cargo metadata failed: {}", String::from_utf8_lossy(&output.stderr).trim());
        }
        serde_json::from_slice(&output.stdout).context("cannot read the output of cargo metadata")
    }
}
