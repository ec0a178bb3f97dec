//! Writes a new project. It gets a copy of the SDK, which no package registry has.

use crate::project::language::Language;
use client::exit::Failure;
use std::fs;
use std::path::{Path, PathBuf};

/// A path in the project, and its content.
type File = (&'static str, &'static str);

macro_rules! sdk {
    ($directory:literal, $file:literal) => {
        (concat!("sdk/", $file), include_str!(concat!("../../../sdk/", $directory, "/", $file)))
    };
}

const CASES: File = ("tests.json", include_str!("../../templates/tests.json"));
const GITIGNORE: File = (".gitignore", "/function.wasm\n/target\n/node_modules\n/.venv\n__pycache__/\n");

/// The handler's file is the first.
fn files(language: Language) -> Vec<File> {
    match language {
        Language::Rust => vec![
            ("src/lib.rs", include_str!("../../templates/rust/lib.rs")),
            ("Cargo.toml", include_str!("../../templates/rust/Cargo.toml.in")),
            sdk!("rust", "Cargo.toml"),
            sdk!("rust", "src/abi.rs"),
            sdk!("rust", "src/context.rs"),
            sdk!("rust", "src/lib.rs"),
            sdk!("rust", "src/message.rs"),
        ],
        Language::Go => vec![
            ("main.go", include_str!("../../templates/go/main.go")),
            ("go.mod", include_str!("../../templates/go/go.mod.in")),
            sdk!("go", "abi.go"),
            sdk!("go", "context.go"),
            sdk!("go", "function.go"),
            sdk!("go", "go.mod"),
        ],
        Language::Python => vec![
            ("main.py", include_str!("../../templates/python/main.py")),
            sdk!("python", "meridian_entry.py"),
            sdk!("python", "meridian_function.py"),
            sdk!("wit", "function.wit"),
        ],
        Language::Javascript => vec![
            ("main.js", include_str!("../../templates/javascript/main.js")),
            ("component.js", include_str!("../../templates/javascript/component.js")),
            ("package.json", include_str!("../../templates/javascript/package.json")),
            sdk!("javascript", "entry.js"),
            sdk!("javascript", "imports.d.ts"),
            sdk!("javascript", "types.d.ts"),
            sdk!("wit", "function.wit"),
        ],
    }
}

/// Returns the handler's file. Never overwrites a file.
pub(crate) fn create(project: &Path, language: Language) -> Result<PathBuf, Failure> {
    let mut files = files(language);
    files.push(CASES);
    if let Some(path) = files.iter().map(|(name, _)| project.join(name)).find(|path| path.exists()) {
        return Err(Failure::usage(format!("{} already exists; choose another directory", path.display())));
    }
    if !project.join(GITIGNORE.0).exists() {
        files.push(GITIGNORE);
    }
    for (name, content) in &files {
        let path = project.join(name);
        let written = fs::create_dir_all(path.parent().unwrap_or(project)).and_then(|()| fs::write(&path, content));
        written.map_err(|error| Failure::io(format!("cannot write {}", path.display()), error))?;
    }
    Ok(project.join(files[0].0))
}
