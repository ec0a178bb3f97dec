//! The checks that run no test: formatting, tidy, the Python linters, the console's checks and clippy.

use crate::build::Profile;
use crate::metadata::{Metadata, Package, Scope, WORKER};
use crate::python::{self, Packages};
use crate::steps::{self, Outcome, Steps};
use crate::{tidy, worker};
use std::path::Path;
use std::process::{Command, ExitCode};
use std::thread;

/// Runs all checks.
pub(crate) fn run(root: &Path) -> ExitCode {
    let steps = Steps::default();
    thread::scope(|scope| {
        scope.spawn(|| {
            let environment = steps.run("Python linters", || python::prepare(root, Packages::All));
            scripts(root, &steps, environment);
        });
        sources(root, &steps);
        shipped_features(root, &steps);
        steps.run("clippy, all targets", || {
            clippy(root, &["--workspace", "--all-targets"])
                .and_then(|| clippy(root, &["--workspace", "--test", "scenarios"]))
        });
        steps.run("clippy, worker", || worker::lint(root));
    });
    steps.finish()
}

/// The checks of Rust code that need no compiler.
pub(crate) fn sources(root: &Path, steps: &Steps) {
    let read = || Metadata::read_with_worker(root, Scope::Workspace);
    let Some(metadata) = &steps.produce("list of packages", read) else { return };
    steps.run("format", || {
        format(root, &["--all"]).and_then(|| format(&root.join(WORKER), &worker_packages(root, metadata)))
    });
    steps.run("tidy", || match tidy::run(root) {
        Ok(code) if code == ExitCode::SUCCESS => Outcome::Passed,
        Ok(_) => Outcome::Failed(1),
        Err(error) => Outcome::Missing(format!("{error:#}")),
    });
    steps.run("test files", || test_files(metadata));
}

/// The checks of Python and JavaScript. `environment` is the outcome of creating the Python environment.
pub(crate) fn scripts(root: &Path, steps: &Steps, environment: Outcome) {
    steps.run("ruff and mypy", || environment.and_then(|| python_linters(root)));
    steps.run("console checks", || console(root));
}

/// Tests enable features that a release lacks.
pub(crate) fn shipped_features(root: &Path, steps: &Steps) {
    steps.run("clippy, shipped features", || clippy(root, &["-p", "meridian"]));
}

/// `--all` would also select the server's workspace, on which the worker depends.
fn worker_packages<'a>(root: &Path, metadata: &'a Metadata) -> Vec<&'a str> {
    let own = metadata.packages.iter().filter(|package| package.manifest_path.starts_with(root.join(WORKER)));
    own.flat_map(|package| ["-p", &package.name]).collect()
}

fn format(workspace: &Path, selection: &[&str]) -> Outcome {
    steps::execute(steps::cargo(workspace).args(["fmt", "--check"]).args(selection))
}

fn clippy(root: &Path, selection: &[&str]) -> Outcome {
    let mut command = steps::cargo(root);
    command.args(["clippy", "--profile", Profile::Ci.name(), "--keep-going"]).args(selection);
    steps::execute(command.args(["--", "-D", "warnings"]))
}

fn python_linters(root: &Path) -> Outcome {
    let run = |tool, arguments: &[&str]| {
        steps::execute(Command::new(python::tool(root, tool)).args(arguments).current_dir(root))
    };
    let directories = ["chaos/live", "deploy", "docs/site", "examples", "worker/runtimes/python"];
    let ruff = |verb: &[&str]| run("ruff", &[verb, directories.as_slice()].concat());
    ruff(&["check"])
        .and_then(|| ruff(&["format", "--check"]))
        .and_then(|| run("mypy", &["--config-file", "chaos/live/mypy.ini"]))
}

fn console(root: &Path) -> Outcome {
    let npm =
        |arguments: &[&str]| steps::execute(Command::new("npm").args(arguments).current_dir(root.join("console")));
    npm(&["ci", "--ignore-scripts", "--loglevel=error"]).and_then(|| npm(&["run", "--silent", "check"]))
}

/// Fails if a file in a crate's `tests` directory is missing from the `main.rs` there: cargo would silently ignore it.
fn test_files(metadata: &Metadata) -> Outcome {
    let directory = |package: &Package| package.manifest_path.with_file_name("tests");
    let mut outcome = Outcome::Passed;
    for tests in metadata.packages.iter().map(directory) {
        for module in undeclared_modules(&tests) {
            eprintln!("    {}: add `mod {module};`, or its tests never run", tests.join("main.rs").display());
            outcome = Outcome::Failed(1);
        }
    }
    outcome
}

fn undeclared_modules(tests: &Path) -> Vec<String> {
    let Ok(main) = std::fs::read_to_string(tests.join("main.rs")) else { return Vec::new() };
    let paths = std::fs::read_dir(tests).into_iter().flatten().flatten().map(|entry| entry.path());
    let is_module = |path: &Path| {
        path.extension().is_some_and(|extension| extension == "rs")
            || ["mod.rs", "main.rs"].iter().any(|file| path.join(file).exists())
    };
    let modules = paths.filter(|path| is_module(path)).filter_map(|path| Some(path.file_stem()?.to_str()?.to_owned()));
    modules.filter(|name| name != "main" && !main.lines().any(|line| line == format!("mod {name};"))).collect()
}

#[cfg(test)]
mod tests {
    use super::undeclared_modules;
    use std::fs;

    #[test]
    fn a_test_file_that_main_does_not_declare_is_found() -> anyhow::Result<()> {
        let tests = tempfile::tempdir()?;
        for file in ["declared.rs", "forgotten.rs", "data.json"] {
            fs::write(tests.path().join(file), "")?;
        }
        assert!(undeclared_modules(tests.path()).is_empty(), "without a main.rs, cargo finds the files");
        fs::write(tests.path().join("main.rs"), "mod declared;\n// mod forgotten;\n")?;
        assert_eq!(undeclared_modules(tests.path()), ["forgotten"]);
        Ok(())
    }
}
