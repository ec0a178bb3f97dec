//! The checks that run no test: formatting, tidy, the Python linters, the console's checks and clippy.

use crate::metadata::{Metadata, Package, WORKER};
use crate::steps::{self, Outcome, Steps};
use crate::{python, tidy, worker};
use std::path::Path;
use std::process::{Command, ExitCode};
use std::thread;

/// Runs all checks, the quickest first, and returns the outcome of creating the Python environment.
pub(crate) fn run(root: &Path, metadata: &Metadata, steps: &Steps) -> Outcome {
    thread::scope(|scope| {
        scope.spawn(|| steps.run("console checks", || console(root)));
        let python = scope.spawn(|| {
            let environment = steps.run("python environment", || python::prepare(root));
            steps.run("ruff and mypy", || environment.clone().and_then(|| python_linters(root)));
            environment
        });
        steps.run("format", || format(root).and_then(|| format(&root.join(WORKER))));
        steps.run("tidy", || match tidy::run(root) {
            Ok(code) if code == ExitCode::SUCCESS => Outcome::Passed,
            Ok(_) => Outcome::Failed(1),
            Err(error) => Outcome::Missing(format!("{error:#}")),
        });
        steps.run("test files", || test_files(metadata));
        // Tests enable features that a release lacks.
        steps.run("clippy, shipped features", || clippy(root, &["-p", "meridian"]));
        steps.run("clippy, all targets", || {
            clippy(root, &["--workspace", "--all-targets"])
                .and_then(|| clippy(root, &["--workspace", "--test", "scenarios"]))
        });
        steps.run("clippy, worker", || worker::lint(root));
        python.join().unwrap_or(Outcome::Failed(1))
    })
}

fn format(workspace: &Path) -> Outcome {
    steps::execute(steps::cargo(workspace).args(["fmt", "--all", "--check"]))
}

fn clippy(root: &Path, selection: &[&str]) -> Outcome {
    let mut command = steps::cargo(root);
    command.args(["clippy", "--profile", steps::PROFILE, "--keep-going"]).args(selection);
    steps::execute(command.args(["--", "-D", "warnings"]))
}

fn python_linters(root: &Path) -> Outcome {
    let run = |tool, arguments: &[&str]| {
        steps::execute(Command::new(python::tool(root, tool)).args(arguments).current_dir(root))
    };
    let ruff = |verb: &[&str]| run("ruff", &[verb, &["chaos/live", "examples", "worker/runtimes/python"]].concat());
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
