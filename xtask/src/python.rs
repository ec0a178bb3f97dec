//! The Python virtual environment of the live tests and the Python linters.

use crate::steps::{self, Outcome};
use anyhow::{Context, Result, ensure};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

/// The version in `.python-version`. `pulsar-client` and `confluent-kafka` have no build for 3.15.
pub(crate) const INTERPRETER: &str = "python3.14";
const VENV: &str = ".venv";
/// The directory of the requirements files, which pin exact versions.
const REQUIREMENTS: &str = "chaos/live";
const QUICK_FILE: &str = "requirements-quick.txt";
const ALL_FILE: &str = "requirements.txt";

/// Which packages a task needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Packages {
    /// The clients of the quick scenarios. They come as wheels, so nothing is compiled.
    Quick,
    All,
}

/// Installs the packages, unless the environment has them.
pub(crate) fn prepare(root: &Path, packages: Packages) -> Outcome {
    let files: &[&str] = match packages {
        Packages::Quick => &[QUICK_FILE],
        Packages::All => &[QUICK_FILE, ALL_FILE],
    };
    match install(root, files) {
        Ok(()) => Outcome::Passed,
        Err(error) => Outcome::Missing(format!("{error:#}")),
    }
}

/// The environment keeps a copy of each file that was installed completely, so an interrupted installation is done again.
fn install(root: &Path, files: &[&str]) -> Result<()> {
    let venv = root.join(VENV);
    let wanted = |file: &str| root.join(REQUIREMENTS).join(file);
    let is_installed = |file: &str| is_copy(&venv.join(file), &wanted(file));

    // Starting anew removes the packages that a changed file no longer lists.
    let is_outdated = files.iter().any(|file| venv.join(file).exists() && !is_installed(file));
    let is_usable = is_installed(QUICK_FILE) && tool(root, INTERPRETER).exists();
    if is_outdated || !is_usable {
        let created = steps::execute(Command::new(INTERPRETER).args(["-m", "venv", "--clear"]).arg(&venv));
        ensure!(created == Outcome::Passed, "{INTERPRETER} cannot create {}", venv.display());
    }

    for file in files {
        if is_installed(file) {
            eprintln!("    {VENV} has the packages of {REQUIREMENTS}/{file} already");
            continue;
        }
        let mut pip = Command::new(tool(root, "python"));
        pip.args(["-m", "pip", "install", "--quiet", "--disable-pip-version-check", "-r"]).arg(wanted(file));
        let installed = steps::execute(&mut pip);
        ensure!(installed == Outcome::Passed, "pip cannot install {REQUIREMENTS}/{file}; see its error above");
        fs::copy(wanted(file), venv.join(file)).with_context(|| format!("cannot write to {}", venv.display()))?;
    }
    Ok(())
}

fn is_copy(copy: &Path, original: &Path) -> bool {
    match (fs::read(copy), fs::read(original)) {
        (Ok(copy), Ok(original)) => copy == original,
        _ => false,
    }
}

/// The path of an executable in the environment.
pub(crate) fn tool(root: &Path, name: &str) -> PathBuf {
    root.join(VENV).join("bin").join(name)
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_interpreter_has_the_version_that_other_tools_select() {
        let version = include_str!("../../.python-version").trim();
        assert_eq!(super::INTERPRETER, format!("python{version}"));
    }
}
