//! The languages with an SDK.

use clap::ValueEnum;
use client::exit::Failure;
use std::path::Path;

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Language {
    Rust,
    Go,
    #[value(alias = "py")]
    Python,
    #[value(alias = "js")]
    Javascript,
}

impl Language {
    pub(crate) fn of(project: &Path) -> Result<Self, Failure> {
        let markers = [
            ("Cargo.toml", Self::Rust),
            ("go.mod", Self::Go),
            ("main.py", Self::Python),
            ("main.js", Self::Javascript),
        ];
        let found = markers.into_iter().find(|(file, _)| project.join(file).is_file());
        found.map(|(_, language)| language).ok_or_else(|| {
            Failure::usage(format!("directory '{}' has no Cargo.toml, go.mod, main.py or main.js", project.display()))
                .hint("Create a project with `meridian functions init DIRECTORY --language LANGUAGE`.")
        })
    }
}
