//! Where backups are kept: files under keys, in a folder or a bucket. A file is there whole and durably, or not at all.

mod folder;
mod s3;

use super::args::S3Args;
use crate::exit::Failure;
use bytes::Bytes;
use folder::Folder;
use s3::S3;
use std::collections::BTreeMap;

/// Keys and sizes.
pub(super) type Listing = BTreeMap<String, u64>;

#[derive(Debug)]
pub(super) enum Place {
    Folder(Folder),
    S3(Box<S3>),
}

impl Place {
    /// Touches nothing.
    pub(super) fn of(text: &str, s3: &S3Args) -> Result<Self, Failure> {
        let variable = |name: &str| std::env::var(name).ok().filter(|value| !value.trim().is_empty());
        match text.split_once("://") {
            None if !text.is_empty() => Ok(Self::Folder(Folder::new(text))),
            Some((scheme, path)) if scheme.eq_ignore_ascii_case("file") && path.starts_with('/') => {
                Ok(Self::Folder(Folder::new(path)))
            }
            Some((scheme, path)) if scheme.eq_ignore_ascii_case("s3") => {
                Ok(Self::S3(Box::new(S3::new(path, s3, variable)?)))
            }
            _ => Err(Failure::usage(format!("'{text}' is no place for backups: name a folder, or s3://BUCKET/PREFIX"))),
        }
    }

    pub(super) async fn put(&self, key: &str, file: Bytes) -> Result<(), Failure> {
        match self {
            Self::Folder(folder) => folder.put(key, file).await,
            Self::S3(s3) => Box::pin(s3.put(key, &file)).await,
        }
    }

    pub(super) async fn get(&self, key: &str) -> Result<Option<Bytes>, Failure> {
        match self {
            Self::Folder(folder) => folder.get(key).await,
            Self::S3(s3) => Box::pin(s3.get(key)).await,
        }
    }

    /// Everything below `folder`, which is a key without its last slash.
    pub(super) async fn list(&self, folder: &str) -> Result<Listing, Failure> {
        match self {
            Self::Folder(own) => own.list(folder).await,
            Self::S3(s3) => Box::pin(s3.list(folder)).await,
        }
    }

    /// What is not there is as good as deleted.
    pub(super) async fn delete(&self, key: &str) -> Result<(), Failure> {
        match self {
            Self::Folder(folder) => folder.delete(key).await,
            Self::S3(s3) => Box::pin(s3.delete(key)).await,
        }
    }
}

impl std::fmt::Display for Place {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Folder(folder) => folder.root.display().fmt(f),
            Self::S3(s3) => f.write_str(&s3.name),
        }
    }
}
