//! Reads what the configured directories contain, and changes nothing.

use super::manifest::{LABEL_FILE, Label, Role};
use crate::config::ServerConfig;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::{fs, io};

#[derive(Clone, Debug)]
pub(super) struct Directory {
    pub(super) path: PathBuf,
    pub(super) role: Role,
    pub(super) label: Option<Label>,
    pub(super) has_data: bool,
    /// Why it cannot be read. One that does not exist is empty.
    pub(super) error: Option<String>,
}

#[derive(Debug)]
pub(super) struct Survey {
    /// The log directories, then the metadata directory.
    pub(super) configured: Vec<Directory>,
    /// `log/` and `meta/` in the data directory. One that is configured under another name has that name.
    pub(super) default_log: Directory,
    pub(super) default_metadata: Directory,
}

impl Survey {
    pub(super) fn take(config: &ServerConfig) -> Self {
        let logs = config.log_dirs().into_iter().map(|path| Directory::read(&path, Role::Log));
        let configured: Vec<_> = logs.chain([Directory::read(&config.metadata_dir(), Role::Metadata)]).collect();
        let default = |name, role| {
            let path = config.data.join(name);
            let same = configured.iter().find(|dir| dir.role == role && identity(&dir.path) == identity(&path));
            same.cloned().unwrap_or_else(|| Directory::read(&path, role))
        };
        Self { default_log: default("log", Role::Log), default_metadata: default("meta", Role::Metadata), configured }
    }

    pub(super) fn is_default(&self, dir: &Directory) -> bool {
        dir.path == if dir.role == Role::Log { &self.default_log } else { &self.default_metadata }.path
    }

    /// A directory that is, or lies in, another one, by way of links or mounts.
    pub(super) fn overlap(&self) -> Option<(&Path, &Path)> {
        self.configured.iter().enumerate().find_map(|(at, inner)| {
            let around: Vec<_> = resolve(&inner.path).ancestors().map(identity).collect();
            let mut others = self.configured.iter().enumerate().filter(|(other, _)| *other != at);
            let (_, outer) = others.find(|(_, outer)| around.contains(&identity(&outer.path)))?;
            Some((inner.path.as_path(), outer.path.as_path()))
        })
    }
}

impl Directory {
    fn read(path: &Path, role: Role) -> Self {
        let path = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
        match Label::load(&path).and_then(|label| Ok((label, data_files(&path, role)?))) {
            Ok((label, files)) => Self { path, role, label, has_data: !files.is_empty(), error: None },
            Err(error) => Self { path, role, label: None, has_data: false, error: Some(error.to_string()) },
        }
    }

    pub(super) fn has_id(&self, id: &str) -> bool {
        self.label.as_ref().is_some_and(|label| label.id == id)
    }
}

/// The names of the files with data. Temporary files, which a rejected start may leave, do not count.
pub(super) fn data_files(dir: &Path, role: Role) -> io::Result<Vec<String>> {
    let items = match fs::read_dir(dir) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        items => items?,
    };
    let names = items.map(|item| Ok(item?.file_name().to_string_lossy().into_owned()));
    let mut names = names.collect::<io::Result<Vec<String>>>()?;
    names.retain(|name| match role {
        Role::Log => name.starts_with("log-"),
        Role::Metadata => !name.ends_with(".new") && !name.starts_with(LABEL_FILE) && name != "lost+found",
    });
    Ok(names)
}

/// Follows the links in the part of the path that exists.
fn resolve(path: &Path) -> PathBuf {
    let resolved = path.ancestors().find_map(|dir| Some(dir.canonicalize().ok()?.join(path.strip_prefix(dir).ok()?)));
    resolved.unwrap_or_else(|| path.to_owned())
}

/// The device and inode of the nearest ancestor that exists, and the path from there.
fn identity(path: &Path) -> Option<(u64, u64, PathBuf)> {
    let path = std::path::absolute(path).ok()?;
    path.ancestors().find_map(|dir| {
        let found = fs::metadata(dir).ok()?;
        Some((found.dev(), found.ino(), path.strip_prefix(dir).ok()?.to_owned()))
    })
}
