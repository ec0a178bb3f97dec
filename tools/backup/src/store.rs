//! Object store for backups: a directory or an S3 bucket. Writes are atomic and durable.

mod directory;
pub(super) mod s3;

use crate::options::Repository;
use bytes::Bytes;
use client::exit::Failure;
use directory::Directory;
use object::Tier;
use s3::S3;
use std::collections::BTreeMap;

/// Files by key.
pub(super) type Listing = BTreeMap<String, ObjectInfo>;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct ObjectInfo {
    pub(super) bytes: u64,
    pub(super) tier: Tier,
    pub(super) etag: Option<String>,
}

/// Why a healthy store cannot return a file. The text is phrased to follow the file's name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum Unreadable {
    #[error("is missing")]
    Missing,
    #[error("is in an archive storage class: restore the object first (`aws s3api restore-object`)")]
    Archived,
}

#[derive(Debug)]
pub(super) enum ObjectStore {
    Directory(Directory),
    S3(Box<S3>),
}

impl ObjectStore {
    /// Parses a location; does no I/O.
    pub(super) fn of(Repository { location: text, s3 }: &Repository) -> Result<Self, Failure> {
        let variable = |name: &str| std::env::var(name).ok().filter(|value| !value.trim().is_empty());
        match text.split_once("://") {
            None if !text.is_empty() => Ok(Self::Directory(Directory::new(text))),
            Some((scheme, path)) if scheme.eq_ignore_ascii_case("file") && path.starts_with('/') => {
                Ok(Self::Directory(Directory::new(path)))
            }
            Some((scheme, path)) if scheme.eq_ignore_ascii_case("s3") => {
                Ok(Self::S3(Box::new(S3::new(path, s3, variable)?)))
            }
            _ => Err(Failure::usage(format!(
                "'{text}' is not a backup repository: use a directory, or s3://BUCKET/PREFIX"
            ))),
        }
    }

    pub(super) async fn put(&self, key: &str, file: Bytes) -> Result<(), Failure> {
        match self {
            Self::Directory(dir) => dir.put(key, file).await,
            Self::S3(s3) => Box::pin(s3.put(key, file)).await,
        }
    }

    pub(super) async fn get(&self, key: &str) -> Result<Result<Bytes, Unreadable>, Failure> {
        match self {
            Self::Directory(dir) => Ok(dir.get(key).await?.ok_or(Unreadable::Missing)),
            Self::S3(s3) => Box::pin(s3.get(key)).await,
        }
    }

    /// Whether a file has to be restored from an archive before it can be read.
    pub(super) async fn is_archived(&self, key: &str) -> Result<bool, Failure> {
        match self {
            Self::Directory(_) => Ok(false),
            Self::S3(s3) => Box::pin(s3.is_archived(key)).await,
        }
    }

    /// Whether a write has failed for lack of space.
    pub(super) fn is_full(&self) -> bool {
        matches!(self, Self::Directory(dir) if dir.is_full.get())
    }

    /// Whether a read or write has shown that deleted files are kept as old versions.
    pub(super) fn is_versioned(&self) -> bool {
        matches!(self, Self::S3(s3) if s3.bucket.is_versioned())
    }

    /// Lists all files under a key prefix, given without its trailing slash.
    pub(super) async fn list(&self, dir: &str) -> Result<Listing, Failure> {
        match self {
            Self::Directory(own) => own.list(dir).await,
            Self::S3(s3) => Box::pin(s3.list(dir)).await,
        }
    }

    /// Succeeds if the file does not exist.
    pub(super) async fn delete(&self, key: &str) -> Result<(), Failure> {
        match self {
            Self::Directory(dir) => dir.delete(key).await,
            Self::S3(s3) => Box::pin(s3.delete(key)).await,
        }
    }
}

impl std::fmt::Display for ObjectStore {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Directory(dir) => dir.root.display().fmt(f),
            Self::S3(s3) => f.write_str(&s3.name),
        }
    }
}
