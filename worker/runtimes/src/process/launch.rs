//! The settings and files that precede the start of a process.

use functions::guest::Limits;
use std::io;
use std::path::{Path, PathBuf};
use std::process::{Output, Stdio};
use std::time::Duration;
use tempfile::TempDir;
use tokio::process::Command;

/// The uploaded file, in an instance's directory.
pub(crate) const CODE: &str = "code";
/// The only part of an instance's directory that the instance can write.
pub(crate) const SCRATCH: &str = "scratch";
pub(crate) const LOAD_TIMEOUT: Duration = Duration::from_secs(120);
const TOOL_TIMEOUT: Duration = Duration::from_secs(120);

#[derive(Clone, Debug)]
pub struct Settings {
    /// A path, or a name in `PATH`. It can be a wrapper script.
    pub python: PathBuf,
    pub java: PathBuf,
    /// The jars that java/pom.xml lists.
    pub java_runtime: Option<PathBuf>,
    /// For temporary files. No other worker may use it.
    pub directory: PathBuf,
}

pub struct Launch<'a> {
    pub code: &'a Path,
    /// As the user gave it, and therefore never used as a path.
    pub file_name: &'a str,
    /// Pulsar's `FunctionConfig`, with full topic names and all inputs in `inputSpecs`.
    pub config: &'a serde_json::Value,
    pub limits: &'a Limits,
}

impl Launch<'_> {
    /// Creates the directory of an instance.
    pub(crate) async fn directory(&self, settings: &Settings) -> Result<TempDir, String> {
        let directory = TempDir::with_prefix_in("instance-", &settings.directory).map_err(file_error)?;
        tokio::fs::create_dir(directory.path().join(SCRATCH)).await.map_err(file_error)?;
        tokio::fs::copy(self.code, directory.path().join(CODE)).await.map_err(file_error)?;
        Ok(directory)
    }
}

pub(crate) fn load_timeout_error() -> String {
    format!("the function did not start within {LOAD_TIMEOUT:?}; see its log, do less work at startup, or raise --cpu")
}

pub(crate) fn file_error(error: io::Error) -> String {
    format!("the worker cannot write the function's files: {error}; ask the operator to check the worker's disk")
}

pub(crate) fn write_sources(directory: &Path, sources: &[(&str, &str)]) -> Result<(), String> {
    std::fs::create_dir_all(directory).map_err(file_error)?;
    sources.iter().try_for_each(|(name, text)| std::fs::write(directory.join(name), text)).map_err(file_error)
}

/// Runs an interpreter outside the sandbox, so never with user code.
pub(crate) async fn run_tool(command: &mut Command) -> Result<Output, String> {
    let output = tokio::time::timeout(TOOL_TIMEOUT, command.stdin(Stdio::null()).kill_on_drop(true).output()).await;
    let output = output.map_err(|_| "timed out")?.map_err(|error| error.to_string())?;
    if output.status.success() {
        return Ok(output);
    }
    let text = String::from_utf8_lossy(if output.stderr.is_empty() { &output.stdout } else { &output.stderr });
    Err(format!("{}, {}", output.status, text.lines().take(2).collect::<Vec<_>>().join(" ")))
}
