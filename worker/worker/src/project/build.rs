//! Runs a language's compiler on a project.

use crate::project::language::Language;
use client::exit::Failure;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::SystemTime;
use std::{fs, io};

const OUTPUT: &str = "function.wasm";
const RUST_TARGET: &str = "wasm32-unknown-unknown";
/// Changes of these, and of hidden files, cause no build.
const NOT_SOURCES: [&str; 5] = [OUTPUT, "tests.json", "target", "node_modules", "__pycache__"];

struct Compiler {
    binary: &'static str,
    arguments: &'static str,
    environment: &'static [(&'static str, &'static str)],
    output: &'static str,
    install: &'static str,
}

fn compiler(language: Language) -> Compiler {
    match language {
        Language::Rust => Compiler {
            binary: "cargo",
            arguments: "build --quiet --release --target wasm32-unknown-unknown --target-dir target",
            environment: &[],
            output: "target/wasm32-unknown-unknown/release/function.wasm",
            install: "install Rust from https://rustup.rs, and run `rustup target add wasm32-unknown-unknown`",
        },
        Language::Go => Compiler {
            binary: "go",
            arguments: "build -buildmode=c-shared -buildvcs=false -ldflags=-s -o target/function.wasm .",
            environment: &[("GOOS", "wasip1"), ("GOARCH", "wasm")],
            output: "target/function.wasm",
            install: "install Go 1.24 or later from https://go.dev/dl",
        },
        Language::Python => Compiler {
            binary: "componentize-py",
            arguments: "--quiet -d sdk/function.wit -w function componentize -p . -p sdk meridian_entry -o target/function.wasm",
            environment: &[],
            output: "target/function.wasm",
            install: "run `pip install componentize-py==0.25.1`",
        },
        Language::Javascript => Compiler {
            binary: "componentize-js",
            arguments: "component.js --wit sdk/function.wit --disable http fetch-event -o target/function.wasm",
            environment: &[],
            output: "target/function.wasm",
            install: "run `npm install` in the project's directory",
        },
    }
}

/// Returns the built file. The compiler's messages go to the standard error.
pub(crate) fn build(project: &Path) -> Result<PathBuf, Failure> {
    let language = Language::of(project)?;
    if language == Language::Rust && lacks_rust_target(project) {
        return Err(Failure::config(format!(
            "Rust's WebAssembly target is not installed; run `rustup target add {RUST_TARGET}`"
        )));
    }
    let Compiler { binary, arguments, environment, output, install } = compiler(language);
    let target = project.join("target");
    fs::create_dir_all(&target).map_err(|error| Failure::io(format!("cannot create {}", target.display()), error))?;
    let local = project.join("node_modules/.bin").join(binary).canonicalize();
    let mut command = Command::new(local.as_deref().unwrap_or_else(|_| Path::new(binary)));
    command.args(arguments.split(' ')).envs(environment.iter().copied()).current_dir(project).stdout(io::stderr());
    let status = command.status().map_err(|error| match error.kind() {
        io::ErrorKind::NotFound => Failure::config(format!("{binary} was not found; {install}")),
        _ => Failure::io(format!("cannot run {binary}"), error),
    })?;
    if !status.success() {
        return Err(Failure::refused(format!("{binary} failed ({status}); correct the errors above")));
    }
    let built = project.join(OUTPUT);
    fs::copy(project.join(output), &built)
        .map_err(|error| Failure::io(format!("cannot copy {output} to {OUTPUT}"), error))?;
    Ok(built)
}

pub(crate) fn build_if_changed(project: &Path) -> Result<PathBuf, Failure> {
    let built = project.join(OUTPUT);
    match built.metadata().and_then(|file| has_newer_source(project, file.modified()?)) {
        Ok(false) => Ok(built),
        _ => build(project),
    }
}

fn has_newer_source(directory: &Path, built: SystemTime) -> io::Result<bool> {
    for entry in fs::read_dir(directory)? {
        let entry = entry?;
        if entry.file_name().to_str().is_some_and(|name| name.starts_with('.') || NOT_SOURCES.contains(&name)) {
            continue;
        }
        let path = entry.path();
        let is_newer = if entry.file_type()?.is_dir() {
            has_newer_source(&path, built)?
        } else {
            path.metadata()?.modified()? >= built
        };
        if is_newer {
            return Ok(true);
        }
    }
    Ok(false)
}

fn lacks_rust_target(project: &Path) -> bool {
    let rustc =
        Command::new("rustc").args(["--print", "target-libdir", "--target", RUST_TARGET]).current_dir(project).output();
    rustc
        .is_ok_and(|rustc| rustc.status.success() && !Path::new(String::from_utf8_lossy(&rustc.stdout).trim()).is_dir())
}
