//! Named contexts: saved client settings in a per-user file.
//!
//! **Invariants**
//! - I1  only the owner can read the file: it may contain tokens.
//! - I2  the file is replaced atomically.

use super::ClientSettings;
use crate::exit::Failure;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::io::Write;
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::PathBuf;
use std::{fs, io};

/// The contexts of this user.
#[derive(Debug)]
pub struct Contexts {
    /// `None` if the user has no home directory.
    file: Option<PathBuf>,
    pub stored: ContextsFile,
}

/// Contents of the contexts file.
#[derive(Debug, Default, Deserialize, Serialize)]
#[serde(default)]
pub struct ContextsFile {
    /// Name of the current context.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub current: Option<String>,
    pub contexts: BTreeMap<String, ClientSettings>,
}

impl Contexts {
    /// Reads `meridian/contexts.json` in the user's configuration directory; a missing file means no contexts.
    ///
    /// # Errors
    /// If the file exists but cannot be read.
    pub fn open() -> Result<Self, Failure> {
        let dir = |name: &str| std::env::var_os(name).map(PathBuf::from).filter(|path| path.is_absolute());
        let config = dir("XDG_CONFIG_HOME").or_else(|| Some(dir("HOME")?.join(".config")));
        Self::read(config.map(|config| config.join("meridian").join("contexts.json")))
    }

    pub(super) fn read(file: Option<PathBuf>) -> Result<Self, Failure> {
        let Some(path) = &file else { return Ok(Self { file, stored: ContextsFile::default() }) };
        let stored = match fs::read(path) {
            Ok(bytes) => serde_json::from_slice(&bytes).map_err(|error| {
                let location = path.display();
                Failure::config(format!(
                    "{location} is damaged: {error}; repair it, or remove it and add your contexts again"
                ))
            })?,
            // A missing or inaccessible file means no contexts.
            Err(error) if matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::PermissionDenied) => {
                ContextsFile::default()
            }
            Err(error) => return Err(Failure::io(format!("cannot read {}", path.display()), error)),
        };
        Ok(Self { file, stored })
    }

    /// The settings of a context.
    ///
    /// # Errors
    /// If the context does not exist.
    pub fn get(&self, name: &str) -> Result<ClientSettings, Failure> {
        self.stored.contexts.get(name).cloned().ok_or_else(|| {
            let known: Vec<&str> = self.stored.contexts.keys().map(String::as_str).collect();
            let known = if known.is_empty() { "none yet".to_owned() } else { known.join(", ") };
            Failure::usage(format!("there is no context '{name}' (known: {known}): see `meridian context add --help`"))
        })
    }

    /// The settings of the current context.
    pub(super) fn current(&self) -> Result<Option<ClientSettings>, Failure> {
        self.stored.current.as_deref().map(|name| self.get(name)).transpose()
    }

    /// Writes the file.
    ///
    /// # Errors
    /// If there is no configuration directory or the write fails.
    pub fn save(&self) -> Result<(), Failure> {
        let missing = || Failure::config("there is no directory for contexts: set HOME or XDG_CONFIG_HOME");
        let path = self.file.as_ref().ok_or_else(missing)?;
        let text = serde_json::to_string_pretty(&self.stored).map_err(Failure::config)?;
        let temp_path = path.with_extension("new");
        let written = (|| {
            if let Some(dir) = path.parent() {
                fs::DirBuilder::new().recursive(true).mode(0o700).create(dir)?;
            }
            // A file left by an interrupted run may have other permissions.
            match fs::remove_file(&temp_path) {
                Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
                _ => (),
            }
            let mut file = fs::OpenOptions::new().write(true).create_new(true).mode(0o600).open(&temp_path)?; // I1
            file.write_all(text.as_bytes())?;
            file.write_all(b"\n")?;
            file.sync_all()?;
            fs::rename(&temp_path, path) // I2
        })();
        written.map_err(|error: io::Error| Failure::io(format!("cannot write {}", path.display()), error))
    }
}
