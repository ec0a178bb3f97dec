//! Official clients in other languages for the live tests, fetched and built if the machine has their tools.
//!
//! Java from Maven and Go from its module proxy, into `target/live-clients`. A language whose tools or packages are unavailable
//! is skipped and reported; Python always runs (`python`). A compile error in our own sources fails the run.
//! The Java and Go programs in `examples` use the same packages, and are linted here.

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

/// Why a language's clients were not built.
#[derive(Debug, PartialEq, Eq)]
enum NotBuilt {
    /// The machine lacks a tool, or cannot fetch the packages: its tests are skipped.
    Unavailable(String),
    /// Our own sources do not compile, or the output directory cannot be written: the run fails.
    Failed(String),
}

/// Builds the clients in `dir`, and adds to `skipped` the languages that this machine cannot build.
pub(crate) fn prepare(root: &Path, dir: &Path, skipped: &mut Vec<String>) -> Outcome {
    let sources = root.join(SOURCES);
    let examples = root.join("examples");
    if let Err(error) = std::fs::create_dir_all(dir) {
        return Outcome::Missing(format!("cannot create {}: {error}", dir.display()));
    }
    summarize([("Java", java(&sources, &examples, dir)), ("Go", go(&sources, &examples, dir))], skipped)
}

fn summarize(builds: [(&str, Result<(), NotBuilt>); 2], skipped: &mut Vec<String>) -> Outcome {
    let mut outcome = Outcome::Passed;
    for (language, build) in builds {
        match build {
            Ok(()) => (),
            Err(NotBuilt::Unavailable(reason)) => skipped.push(format!("the {language} client: {reason}")),
            Err(NotBuilt::Failed(reason)) => {
                eprintln!("    the {language} client: {reason}");
                outcome = Outcome::Failed(1);
            }
        }
    }
    outcome
}

fn java(sources: &Path, examples: &Path, dir: &Path) -> Result<(), NotBuilt> {
    let sources = sources.join("java");
    let classes = dir.join("java");
    needs(&["mvn", "javac"])?;
    fetch_jars(&sources, &classes)?;
    let tests = [java_sources(&sources)?, java_sources(&sources.join(CASES))?, java_sources(&sources.join(TOUR))?];
    compiled(javac(&classes, &classes).args(tests.concat()))?;
    // The examples run from source, which `java` refuses if their classes are on the class path.
    compiled(javac(&classes, &dir.join("java-examples")).args(java_sources(&examples.join("java"))?))?;
    // A class path of its own keeps its compression libraries away from Pulsar's client.
    let kafka = dir.join("java-kafka");
    fetch_jars(&sources.join("driver/kafka"), &kafka)?;
    compiled(javac(&kafka, &kafka).args(java_sources(&sources.join("kafka"))?))?;
    ["jms", "jdbc"].into_iter().try_for_each(|name| {
        let jars = dir.join(format!("java-{name}"));
        fetch_jars(&sources.join(name), &jars)?;
        compiled(javac(&jars, &jars).args(java_sources(&sources.join(name))?))
    })
}

/// Replaces the contents of `jars` with the dependencies of the Maven project in `project`.
fn fetch_jars(project: &Path, jars: &Path) -> Result<(), NotBuilt> {
    if let Err(error) = std::fs::remove_dir_all(jars)
        && error.kind() != ErrorKind::NotFound
    {
        return Err(NotBuilt::Failed(format!("cannot empty {}: {error}", jars.display())));
    }
    let mut fetch = Command::new("mvn");
    fetch.args(["-q", "-B", "dependency:copy-dependencies"]).current_dir(project);
    fetched(fetch.arg(format!("-DoutputDirectory={}", jars.display())))
}

fn javac(jars: &Path, output: &Path) -> Command {
    let mut command = Command::new("javac");
    // `classfile` would warn about unused annotations that the client's own jars refer to.
    command.args(["-proc:none", "-Xlint:all,-classfile", "-Werror"]);
    command.arg("-cp").arg(jars.join("*")).arg("-d").arg(output);
    command
}

/// The Java sources in one directory.
fn java_sources(dir: &Path) -> Result<Vec<PathBuf>, NotBuilt> {
    let entries =
        std::fs::read_dir(dir).map_err(|error| NotBuilt::Failed(format!("cannot read {}: {error}", dir.display())))?;
    let files = entries.flatten().map(|entry| entry.path());
    Ok(files.filter(|path| path.extension().is_some_and(|ending| ending == "java")).collect())
}

fn go(sources: &Path, examples: &Path, dir: &Path) -> Result<(), NotBuilt> {
    needs(&["go"])?;
    let go = |arguments: &[&str]| {
        let mut command = Command::new("go");
        command.args(arguments).current_dir(sources.join("go"));
        command
    };
    fetched(&mut go(&["mod", "download"]))?;
    compiled(go(&["build", "-o"]).arg(dir.join("go")).arg("."))?;
    compiled(go(&["build", "-o"]).arg(dir.join("go-gaps")).arg("./gaps"))?;
    compiled(go(&["build", "-o"]).arg(dir.join("go-numbers")).arg("./numbers"))?;
    compiled(go(&["test", "-c", "-vet=off", "-o"]).arg(dir.join("go-admin")).arg("./admin"))?;
    compiled(go(&["test", "-c", "-vet=off", "-o"]).arg(dir.join("go-transactions")).arg("./transactions"))?;
    compiled(go(&["build", "-o"]).arg(dir.join("go-bulk")).arg("./bulk"))?;
    let examples = examples.join("go");
    fetched(go(&["mod", "download"]).current_dir(&examples))?;
    compiled(go(&["vet", "./..."]).current_dir(&examples))?;
    let unformatted = Command::new("gofmt").arg("-l").arg(&examples).output();
    match unformatted {
        Ok(output) if output.status.success() && output.stdout.is_empty() => Ok(()),
        Ok(_) => Err(NotBuilt::Failed(format!("run `gofmt -w {}`", examples.display()))),
        Err(_) => Err(NotBuilt::Unavailable("needs the command gofmt".to_owned())),
    }
}

fn needs(tools: &[&str]) -> Result<(), NotBuilt> {
    for tool in tools {
        let mut probe = Command::new(tool);
        let version = if *tool == "go" { "version" } else { "--version" };
        let result = probe.arg(version).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).status();
        if !result.is_ok_and(|status| status.success()) {
            return Err(NotBuilt::Unavailable(format!("needs the command {tool}")));
        }
    }
    Ok(())
}

fn fetched(command: &mut Command) -> Result<(), NotBuilt> {
    let passed = steps::execute(command) == Outcome::Passed;
    passed.then_some(()).ok_or_else(|| NotBuilt::Unavailable("its packages could not be fetched".to_owned()))
}

fn compiled(command: &mut Command) -> Result<(), NotBuilt> {
    let passed = steps::execute(command) == Outcome::Passed;
    passed.then_some(()).ok_or_else(|| NotBuilt::Failed("our tests or examples for it do not compile".to_owned()))
}

#[cfg(test)]
mod tests {
    use super::{Command, Outcome, compiled, fetched, needs, summarize};

    #[test]
    fn a_compile_error_fails_the_step_and_a_missing_tool_or_package_is_a_skip() {
        let mut skipped = Vec::new();
        let unavailable = [("Java", needs(&["/nonexistent/mvn"])), ("Go", fetched(&mut Command::new("false")))];
        assert_eq!((summarize(unavailable, &mut skipped), skipped.len()), (Outcome::Passed, 2));
        let broken = [("Java", compiled(&mut Command::new("false"))), ("Go", compiled(&mut Command::new("true")))];
        assert_eq!((summarize(broken, &mut skipped), skipped.len()), (Outcome::Failed(1), 2));
    }
}
