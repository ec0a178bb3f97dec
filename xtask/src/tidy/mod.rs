//! `cargo xtask tidy`: automated checks of the repository's conventions.
//!
//! Each check returns findings with a location, the rule and the remedy. All checks run; any finding fails the run.

mod boundaries;
mod comments;
mod features;
mod files;
mod levels;
mod links;
mod statements;
mod structure;
mod supply;

use crate::metadata::{Metadata, Scope};
use anyhow::{Context, Result};
use std::collections::BTreeSet;
use std::fmt;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

/// One broken rule.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Finding {
    /// A file (with line), a package or a dependency.
    location: String,
    /// What is wrong, and the remedy.
    text: String,
}

impl Finding {
    fn new(place: impl Into<String>, text: impl Into<String>) -> Self {
        Self { location: place.into(), text: text.into() }
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.location, self.text)
    }
}

/// A Rust file of the workspace, or a page of its documentation.
#[derive(Debug)]
struct SourceFile {
    /// Relative to the workspace root, with `/`.
    path: String,
    text: String,
}

/// Runs all checks and prints what they find.
///
/// # Errors
/// When cargo or the file system fails; findings are the exit code.
pub(crate) fn run(root: &Path) -> Result<ExitCode> {
    let workspace = Metadata::read_with_worker(root, Scope::Workspace)?;
    let everything = Metadata::read_with_worker(root, Scope::Everything)?;
    let Tree { sources, pages, paths } = Tree::read(root)?;
    let mut findings = levels::check(&workspace.packages);
    findings.extend(levels::check_sources(&crate_dirs(root, &workspace), &sources));
    findings.extend(levels::check_directories(&crate_dirs(root, &workspace), &workspace.packages));
    findings.extend(files::check(&sources));
    findings.extend(statements::check(&sources));
    findings.extend(comments::check_invariants(&crate_dirs(root, &workspace), &sources));
    findings.extend(comments::check_references(&paths, &sources));
    findings.extend(links::check(&paths, &pages));
    findings.extend(structure::check(&sources));
    findings.extend(boundaries::check(&sources));
    findings.extend(features::check(root)?);
    findings.extend(supply::check_duplicates(&supply::duplicate_versions(root)?));
    findings.extend(supply::check_origin(&everything.packages));
    findings.extend(supply::check_reasons(root, &workspace.packages)?);
    for finding in &findings {
        eprintln!("{finding}");
    }
    eprintln!("tidy: {} files, {} packages, {} findings", sources.len(), workspace.packages.len(), findings.len());
    Ok(ExitCode::from(u8::from(!findings.is_empty())))
}

/// Each package's name and directory relative to the root, with a trailing `/`.
fn crate_dirs(root: &Path, workspace: &Metadata) -> Vec<(String, String)> {
    let dir = |path: &Path| relative(root, path.parent().unwrap_or(path)) + "/";
    workspace.packages.iter().map(|package| (package.name.clone(), dir(&package.manifest_path))).collect()
}

fn relative(root: &Path, path: &Path) -> String {
    path.strip_prefix(root).unwrap_or(path).to_string_lossy().replace('\\', "/")
}

/// The contents of the workspace directory.
struct Tree {
    /// Rust files.
    sources: Vec<SourceFile>,
    /// Markdown files.
    pages: Vec<SourceFile>,
    /// All files and directories.
    paths: BTreeSet<String>,
}

impl Tree {
    fn read(root: &Path) -> Result<Self> {
        let mut sources = Vec::new();
        let mut pages = Vec::new();
        let mut paths = BTreeSet::new();
        let mut dirs: Vec<PathBuf> = vec![root.to_path_buf()];
        while let Some(dir) = dirs.pop() {
            let entries = std::fs::read_dir(&dir).with_context(|| format!("cannot list {}", dir.display()))?;
            for entry in entries {
                let path = entry?.path();
                let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
                // Build output, data, third-party packages and hidden directories contain none of our source.
                if path.is_dir()
                    && (matches!(name.as_str(), "target" | "data" | "node_modules") || name.starts_with('.'))
                {
                    continue;
                }
                paths.insert(relative(root, &path));
                if path.is_dir() {
                    dirs.push(path);
                } else if name.ends_with(".rs") || name.ends_with(".md") {
                    let text = std::fs::read_to_string(&path);
                    let text = text.with_context(|| format!("cannot read {}", path.display()))?;
                    let files = if name.ends_with(".rs") { &mut sources } else { &mut pages };
                    files.push(SourceFile { path: relative(root, &path), text });
                }
            }
        }
        sources.sort_by(|a, b| a.path.cmp(&b.path));
        Ok(Self { sources, pages, paths })
    }
}
