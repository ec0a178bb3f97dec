//! The official clients of other languages, for the live tests: fetched and built where the machine has what they need.
//!
//! **What**  Java from Maven, Go from its module proxy, into `target/live-clients`. A language whose tools are missing, or whose
//! packages cannot be had, is left out and named; Python always takes part (`proving`).

use crate::steps::{self, Outcome};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// Where their sources are.
const SOURCES: &str = "chaos/live/clients";

/// The conformance cases with the Java client, among its sources.
const CASES: &str = "cases";

/// The tour of all routes with the Java admin client, among them too.
const TOUR: &str = "tour";

/// Makes the clients in `folder`; answers what had to be left out, and why.
pub(crate) fn prepare(root: &Path, folder: &Path) -> Vec<String> {
    let sources = root.join(SOURCES);
    if let Err(error) = std::fs::create_dir_all(folder) {
        return vec![format!("official_clients.py: no clients: cannot create {}: {error}", folder.display())];
    }
    let made = [("Java", java(&sources, folder)), ("Go", go(&sources, folder))];
    let left_out = made.into_iter().filter_map(|(language, outcome)| match outcome {
        Ok(()) => None,
        Err(why) => Some(format!("official_clients.py: the {language} client: {why}")),
    });
    left_out.collect()
}

fn java(sources: &Path, folder: &Path) -> Result<(), String> {
    let (sources, classes) = (sources.join("java"), folder.join("java"));
    needs(&["mvn", "javac"])?;
    // Jars of another version, fetched before, must not stand beside the new ones.
    if let Err(error) = std::fs::remove_dir_all(&classes)
        && error.kind() != ErrorKind::NotFound
    {
        return Err(format!("cannot empty {}: {error}", classes.display()));
    }
    let mut fetch = Command::new("mvn");
    fetch.args(["-q", "-B", "dependency:copy-dependencies"]).current_dir(&sources);
    fetch.arg(format!("-DoutputDirectory={}", classes.display()));
    done(&mut fetch, "its packages could not be fetched")?;
    let mut compile = Command::new("javac");
    // `classfile` would tell of annotations that the client's own jars name and nobody needs.
    compile.args(["-proc:none", "-Xlint:all,-classfile", "-Werror"]);
    compile.arg("-cp").arg(classes.join("*")).arg("-d").arg(&classes);
    compile.args(programs(&sources)?).args(programs(&sources.join(CASES))?).args(programs(&sources.join(TOUR))?);
    done(&mut compile, "it could not be compiled")
}

/// The Java sources of one folder.
fn programs(folder: &Path) -> Result<Vec<PathBuf>, String> {
    let entries = std::fs::read_dir(folder).map_err(|error| format!("cannot read {}: {error}", folder.display()))?;
    let files = entries.flatten().map(|entry| entry.path());
    Ok(files.filter(|path| path.extension().is_some_and(|ending| ending == "java")).collect())
}

fn go(sources: &Path, folder: &Path) -> Result<(), String> {
    needs(&["go"])?;
    let program: PathBuf = folder.join("go");
    let mut build = Command::new("go");
    build.arg("build").arg("-o").arg(program).arg(".").current_dir(sources.join("go"));
    done(&mut build, "it could not be fetched or compiled")?;
    let mut admin = Command::new("go");
    admin.args(["test", "-c", "-vet=off", "-o"]).arg(folder.join("go-admin")).arg("./admin");
    done(admin.current_dir(sources.join("go")), "its admin client could not be fetched or compiled")
}

fn needs(tools: &[&str]) -> Result<(), String> {
    for tool in tools {
        let mut asked = Command::new(tool);
        let version = if *tool == "go" { "version" } else { "--version" };
        let answer = asked.arg(version).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).status();
        if !answer.is_ok_and(|status| status.success()) {
            return Err(format!("needs the command {tool}"));
        }
    }
    Ok(())
}

fn done(command: &mut Command, why: &str) -> Result<(), String> {
    if steps::execute(command) == Outcome::Passed { Ok(()) } else { Err(why.to_owned()) }
}
