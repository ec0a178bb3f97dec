//! Build and tests of `worker`, the workspace of `meridian-worker`.
//!
//! Every command selects all packages and their tests: another selection would enable other features, and compile wasmtime again.

use crate::metadata::{Metadata, Scope, WORKER};
use crate::skips;
use crate::steps::{self, Outcome, PROFILE};
use anyhow::{Context, Result};
use std::fs;
use std::path::Path;
use std::process::Command;

const BINARY: &str = "meridian-worker";
const CLIPPY: [(&str, &str); 2] = [("RUSTC_WORKSPACE_WRAPPER", "clippy-driver"), ("CLIPPY_ARGS", "-Dwarnings")];

fn cargo(root: &Path, verb: &str) -> Command {
    let mut command = steps::cargo(&root.join(WORKER));
    command.args([verb, "--locked", "--profile", PROFILE, "--workspace"]);
    // In CI, the build also lints.
    command.envs(CLIPPY.into_iter().filter(|_| skips::is_ci()));
    command
}

/// Runs clippy as the compiler of a build. `cargo clippy` would check DataFusion and wasmtime separately, which takes minutes.
pub(crate) fn lint(root: &Path) -> Outcome {
    steps::execute(cargo(root, "build").args(["--all-targets", "--keep-going"]).envs(CLIPPY))
}

/// Builds the worker and its tests, and puts the worker beside the binary `server`, which looks for it there.
pub(crate) fn build(root: &Path, server: &Path) -> Outcome {
    steps::execute_when_idle(cargo(root, "build").arg("--all-targets")).and_then(|| {
        Metadata::read(&root.join(WORKER), Scope::Workspace)
            .and_then(|metadata| install(&metadata.target_directory.join(PROFILE).join(BINARY), server))
            .map_or_else(|error| Outcome::Missing(format!("{error:#}")), |()| Outcome::Passed)
    })
}

pub(crate) fn test(root: &Path) -> Outcome {
    steps::execute(cargo(root, "test").args(["--tests", "--no-fail-fast"]))
}

/// Goes through a temporary file: the destination may be running, and with `CARGO_TARGET_DIR` it is `worker` itself.
fn install(worker: &Path, server: &Path) -> Result<()> {
    let destination = server.with_file_name(BINARY);
    let temporary = destination.with_extension("new");
    fs::create_dir_all(server.with_file_name(""))
        .and_then(|()| fs::copy(worker, &temporary))
        .and_then(|_| fs::rename(&temporary, &destination))
        .with_context(|| format!("cannot copy {} to {}", worker.display(), destination.display()))
}

#[cfg(test)]
mod tests {
    use super::{BINARY, fs, install};

    #[test]
    fn the_worker_is_installed_beside_the_server_even_if_it_was_built_there() -> anyhow::Result<()> {
        let dir = tempfile::tempdir()?;
        for name in ["elsewhere", BINARY] {
            fs::write(dir.path().join(name), name)?;
            install(&dir.path().join(name), &dir.path().join("meridian"))?;
            assert_eq!(fs::read_to_string(dir.path().join(BINARY))?, name);
        }
        Ok(())
    }
}
