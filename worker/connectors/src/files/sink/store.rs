//! The operations that the sink needs from a bucket or a directory.

use crate::files::directory::{Directory, blocking};
use crate::framework::Error;
use async_trait::async_trait;
use bytes::Bytes;
use std::io::{self, ErrorKind, Read};
use std::sync::Arc;

pub(super) const HEAD_BYTES: u64 = 8192;

#[async_trait]
pub(super) trait Store: Send + Sync {
    /// Atomic and durable.
    async fn put(&self, path: &str, content: Bytes) -> Result<(), Error>;
    /// The first [`HEAD_BYTES`] of a file, if it exists.
    async fn head(&self, path: &str) -> Result<Option<Bytes>, Error>;
    async fn delete(&self, path: &str) -> Result<(), Error>;
}

#[async_trait]
impl Store for Arc<Directory> {
    async fn put(&self, path: &str, content: Bytes) -> Result<(), Error> {
        in_parent(self, path, true, move |parent, name| parent.put(name, &content)).await.map(drop)
    }

    async fn head(&self, path: &str) -> Result<Option<Bytes>, Error> {
        let read = |parent: &Directory, name: &str| {
            let mut head = Vec::new();
            parent.open(name)?.take(HEAD_BYTES).read_to_end(&mut head)?;
            // Its writer may have been killed before the rename was durable.
            parent.sync().map(|()| head.into())
        };
        in_parent(self, path, false, read).await
    }

    async fn delete(&self, path: &str) -> Result<(), Error> {
        in_parent(self, path, false, Directory::remove).await.map(drop)
    }
}

async fn in_parent<T: Send + 'static>(
    root: &Arc<Directory>,
    path: &str,
    creates: bool,
    work: impl FnOnce(&Directory, &str) -> io::Result<T> + Send + 'static,
) -> Result<Option<T>, Error> {
    let root = Arc::clone(root);
    let owned = path.to_owned();
    match blocking(move || root.parent(&owned, creates).and_then(|(parent, name)| work(&parent, name))).await? {
        Ok(value) => Ok(Some(value)),
        Err(error) if error.kind() == ErrorKind::NotFound && !creates => Ok(None),
        Err(error) => {
            Err(Error::new(format!("cannot access {path}: {error}; check the directory's permissions and free space")))
        }
    }
}
