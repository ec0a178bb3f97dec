//! Runs a cargo build, and lists the executables that it reports.

use crate::steps::{self, Priority};
use anyhow::{Context, Result, ensure};
use serde::{Deserialize, Serialize};
use std::path::PathBuf;
use std::process::{Command, Stdio};

/// A binary, an example or a test harness.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
pub(crate) struct Executable {
    pub(crate) path: PathBuf,
    /// The working directory in which `cargo test` would run it.
    pub(crate) package_directory: PathBuf,
    /// The name of its cargo target.
    pub(crate) target: String,
    pub(crate) is_harness: bool,
}

/// The fields of cargo's message `compiler-artifact` that describe an executable.
#[derive(Deserialize)]
struct Artifact {
    executable: PathBuf,
    manifest_path: PathBuf,
    target: Target,
    profile: ArtifactProfile,
}

#[derive(Deserialize)]
struct Target {
    name: String,
}

#[derive(Deserialize)]
struct ArtifactProfile {
    test: bool,
}

/// Cargo prints its progress and the compiler's diagnostics as usual.
///
/// # Errors
/// If cargo cannot start, or the build fails.
pub(crate) fn build(mut cargo: Command, priority: Priority) -> Result<Vec<Executable>> {
    cargo.args(["--message-format", "json-render-diagnostics"]);
    let mut cargo = steps::with_priority(cargo, priority);
    steps::announce(&cargo);
    let output = cargo.stderr(Stdio::inherit()).output().context("cannot run cargo")?;
    ensure!(output.status.success(), "the build failed ({})", output.status);
    Ok(executables(&String::from_utf8_lossy(&output.stdout)))
}

fn executables(messages: &str) -> Vec<Executable> {
    // Other messages, and the artifacts of libraries, lack one of the fields.
    let artifacts = messages.lines().filter_map(|line| serde_json::from_str::<Artifact>(line).ok());
    artifacts
        .map(|artifact| Executable {
            path: artifact.executable,
            package_directory: artifact.manifest_path.with_file_name(""),
            target: artifact.target.name,
            is_harness: artifact.profile.test,
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::{Executable, executables};

    #[test]
    fn only_artifacts_with_an_executable_are_listed() {
        let messages = r#"
            {"manifest_path":"/m/a/Cargo.toml","target":{"name":"a"},"profile":{"test":false},"executable":null}
            {"manifest_path":"/m/a/Cargo.toml","target":{"name":"a"},"profile":{"test":true},"executable":"/t/a-1"}
            {"reason":"build-finished","success":true}"#;
        let harness = Executable {
            path: "/t/a-1".into(),
            package_directory: "/m/a".into(),
            target: "a".into(),
            is_harness: true,
        };
        assert_eq!(executables(messages), [harness]);
    }
}
