//! The Python virtual environment of the live tests and the Python linters.

use crate::steps::{self, Outcome};
use anyhow::Context;
use std::path::{Path, PathBuf};
use std::process::Command;

/// What the live tests import, with exact versions.
const REQUIREMENTS: &str = "chaos/live/requirements.txt";
/// The environment of the live tests' clients.
const VENV: &str = ".venv";
/// In the environment: the requirements that were installed completely.
const STAMP: &str = "installed-requirements.txt";

/// Creates the environment when the requirements are not what it holds.
pub(crate) fn prepare(root: &Path) -> Outcome {
    let wanted = match std::fs::read_to_string(root.join(REQUIREMENTS)) {
        Ok(text) => text,
        Err(error) => return Outcome::Missing(format!("{REQUIREMENTS}: {error}")),
    };
    let venv = root.join(VENV);
    if is_up_to_date(&venv, &wanted) {
        eprintln!("    {VENV} holds {REQUIREMENTS} already");
        return Outcome::Passed;
    }
    let created = steps::execute(Command::new("python3").args(["-m", "venv", "--clear"]).arg(&venv));
    if created != Outcome::Passed {
        return created;
    }
    let mut pip = Command::new(tool(root, "python"));
    pip.args(["-m", "pip", "install", "--quiet", "--disable-pip-version-check", "-r"]).arg(root.join(REQUIREMENTS));
    let installed = steps::execute(&mut pip);
    if installed != Outcome::Passed {
        return installed;
    }
    match std::fs::write(venv.join(STAMP), wanted).context("cannot write the stamp") {
        Ok(()) => Outcome::Passed,
        Err(error) => {
            eprintln!("    {error:#}");
            Outcome::Failed(1)
        }
    }
}

/// The stamp is written last, so an interrupted installation is done again.
fn is_up_to_date(venv: &Path, wanted: &str) -> bool {
    let stamp = std::fs::read_to_string(venv.join(STAMP));
    stamp.is_ok_and(|installed| installed == wanted) && venv.join("bin").join("python").exists()
}

/// The path of an executable in the environment.
pub(crate) fn tool(root: &Path, name: &str) -> PathBuf {
    root.join(VENV).join("bin").join(name)
}
