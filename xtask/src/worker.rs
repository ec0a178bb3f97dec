//! The build of `worker`, the workspace of `meridian-worker`.
//!
//! Every command selects all packages and their tests: another selection would enable other features, and compile wasmtime again.

mod inputs;
mod saved;

use crate::artifacts::{self, Executable};
use crate::build::Profile;
use crate::metadata::{Metadata, Scope, WORKER};
use crate::skips;
use crate::steps::{self, Outcome, Priority};
use anyhow::{Context, Result};
use saved::SavedBuild;
use std::fs;
use std::path::Path;
use std::process::Command;

const BINARY: &str = "meridian-worker";
const CLIPPY: [(&str, &str); 2] = [("RUSTC_WORKSPACE_WRAPPER", "clippy-driver"), ("CLIPPY_ARGS", "-Dwarnings")];

fn cargo_build(root: &Path) -> Command {
    let mut command = steps::cargo(&root.join(WORKER));
    command.args(["build", "--locked", "--profile", Profile::Ci.name(), "--workspace", "--all-targets"]);
    // In CI, the build also lints.
    if skips::is_ci() {
        command.envs(CLIPPY);
    }
    command
}

/// Runs clippy as the compiler of a build. `cargo clippy` would check DataFusion and wasmtime separately, which takes minutes.
pub(crate) fn lint(root: &Path) -> Outcome {
    steps::execute(cargo_build(root).arg("--keep-going").envs(CLIPPY))
}

/// Builds the worker unless its inputs are unchanged, and puts it beside the binary `server`, which looks for it there.
/// Returns its test harnesses.
///
/// # Errors
/// If the build fails, or a file cannot be read or written.
pub(crate) fn build(root: &Path, server: &Path) -> Result<Vec<Executable>> {
    let metadata = Metadata::read(&root.join(WORKER), Scope::Everything)?;
    let saved = SavedBuild::new(root, &metadata.target_directory.join(Profile::Ci.directory()));
    // Before the build, so that a file that changes during it counts as changed.
    let digest = inputs::digest(root, &metadata)?;
    let mut executables = match saved.load(digest) {
        Some(executables) => {
            eprintln!("    the worker and its dependencies are unchanged since its last build");
            executables
        }
        None => {
            let built = artifacts::build(cargo_build(root), Priority::Idle)?;
            saved.replace(digest, &built)?;
            built
        }
    };

    let worker = executables.iter().find(|executable| executable.target == BINARY && !executable.is_harness);
    let worker = worker.with_context(|| format!("cargo built no {BINARY}"))?;
    install(&worker.path, server)?;
    executables.retain(|executable| executable.is_harness);
    Ok(executables)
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
