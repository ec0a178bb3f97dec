//! S3 object storage client.
//!
//! [`Bucket`] puts, gets, lists and deletes through `object_store`, over our own HTTP client (`transport`). A cloud's metadata
//! service is contacted only if the [`Credentials`] name it.
//!
//! **Invariants**
//! - I1  every attempt is signed anew with current credentials, which is why `retry` replaces `object_store`'s retries.
//! - I2  a listing is complete or an error: callers delete what they believe to be unreferenced.
//! - I3  no error contains a URL or a signature.
//!
//! **Tests**  `tests` against scripted responses; `chaos/live/python/backup/s3_faults.py` against MinIO.

mod config;
mod credentials;
mod error;
mod retry;
#[cfg(test)]
mod tests;
mod transport;

pub use config::{Addressing, Checksum, Config, Encryption};
pub use credentials::Credentials;
pub use error::{Error, Rejection};
pub use retry::RetryPolicy;

use bytes::Bytes;
use object_store::aws::AmazonS3;
use object_store::list::{PaginatedListOptions, PaginatedListStore};
use object_store::path::Path;
use object_store::{ObjectStoreExt, PutPayload};
use std::fmt;
use transport::{Page, Transport};

/// An entry of a listing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Object {
    pub key: String,
    pub bytes: u64,
    pub tier: Tier,
}

/// Whether an object's storage class allows reading it directly.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Tier {
    #[default]
    Online,
    /// Intelligent-Tiering: archived only if the bucket opts in, which a listing does not show.
    Automatic,
    /// Readable only while a restored copy exists.
    Archive,
}

/// One bucket, and the connections to it.
pub struct Bucket {
    store: AmazonS3,
    transport: Transport,
    retry: RetryPolicy,
}

impl Bucket {
    /// Sends no request.
    ///
    /// # Errors
    /// [`Error::Config`] for a setting that cannot be used.
    pub fn new(config: Config) -> Result<Self, Error> {
        let transport = Transport::new(config.tls.clone(), config.proxies.clone());
        let store = config.builder()?.with_http_connector(transport.clone()).build();
        Ok(Self { store: store.map_err(|error| Error::Config(error.to_string()))?, transport, retry: config.retry })
    }

    /// Creates or replaces an object.
    ///
    /// # Errors
    /// A permanent error, or the last transient one when the retries are used up. The same holds for all requests.
    pub async fn put(&self, key: &str, body: Bytes) -> Result<(), Error> {
        let path = path(key)?;
        self.retrying(|| self.store.put(&path, PutPayload::from(body.clone()))).await.map(drop)
    }

    /// `None` if the object does not exist.
    ///
    /// # Errors
    /// See [`Error::is_archived`].
    pub async fn get(&self, key: &str) -> Result<Option<Bytes>, Error> {
        let path = path(key)?;
        if_exists(self.retrying(|| async { self.store.get(&path).await?.bytes().await }).await)
    }

    /// Whether a non-empty object has to be restored from an archive before it can be read.
    ///
    /// # Errors
    /// When reading its first byte fails for another reason.
    pub async fn is_archived(&self, key: &str) -> Result<bool, Error> {
        let path = path(key)?;
        match self.retrying(|| self.store.get_range(&path, 0..1)).await {
            Err(error) if error.is_archived() => Ok(true),
            read => if_exists(read).map(|_| false),
        }
    }

    /// Deletes an object if it exists.
    ///
    /// # Errors
    /// As for [`Self::put`].
    pub async fn delete(&self, key: &str) -> Result<(), Error> {
        let path = path(key)?;
        if_exists(self.retrying(|| self.store.delete(&path)).await).map(drop)
    }

    /// All objects whose keys start with `prefix`.
    ///
    /// # Errors
    /// Also when the store does not confirm that the listing is complete (I2).
    pub async fn list(&self, prefix: &str) -> Result<Vec<Object>, Error> {
        let (mut objects, mut token) = (Vec::new(), None);
        loop {
            let options = || PaginatedListOptions { page_token: token.clone(), ..PaginatedListOptions::default() };
            let listed = self.retrying(|| self.store.list_paginated(Some(prefix), options())).await?;
            let page = listed.result.extensions.get::<Page>().ok_or_else(Error::not_a_listing)?;
            objects.extend(listed.result.objects.iter().zip(page.tiers()).map(|(meta, tier)| Object {
                key: meta.location.to_string(),
                bytes: meta.size,
                tier,
            }));
            if !page.is_truncated {
                return Ok(objects);
            }
            if listed.page_token.is_none() || listed.page_token == token {
                return Err(Error::not_a_listing());
            }
            token = listed.page_token;
        }
    }

    /// Whether a response so far has shown that the bucket keeps versions, so that deleting frees no space.
    pub fn is_versioned(&self) -> bool {
        self.transport.has_seen_versions()
    }

    async fn retrying<T, F>(&self, request: impl Fn() -> F) -> Result<T, Error>
    where
        F: Future<Output = object_store::Result<T>>,
    {
        let mut backoff = self.retry.start();
        loop {
            // I1
            let error = match Box::pin(request()).await {
                Ok(value) => return Ok(value),
                Err(error) => Error::from(error), // I3
            };
            let Some(pause) = backoff.after(&error, self.transport.has_connected()) else { return Err(error) };
            tokio::time::sleep(pause).await;
        }
    }
}

/// Leaves out the store, which holds the credentials.
impl fmt::Debug for Bucket {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.store)
    }
}

fn path(key: &str) -> Result<Path, Error> {
    Path::parse(key).map_err(|error| Error::Config(error.to_string()))
}

fn if_exists<T>(result: Result<T, Error>) -> Result<Option<T>, Error> {
    match result {
        Err(error) if error.is_absent() => Ok(None),
        result => result.map(Some),
    }
}
