//! Requests to a cloud's bucket through `object_store`, with retries.
//!
//! **Invariants**
//! - I1  every attempt is signed anew with current credentials, which is why `retry` replaces `object_store`'s retries.
//! - I2  a listing is complete or an error: callers delete what they believe to be unreferenced.
//! - I3  no error contains a URL or a signature.
//! - I4  an object is missing only if the store's own error code says so.

use crate::azure::Container;
use crate::transport::{Page, Transport};
use crate::{Error, Object, RetryPolicy, Tier};
use bytes::Bytes;
use object_store::aws::AmazonS3;
use object_store::gcp::GoogleCloudStorage;
use object_store::list::{PaginatedListOptions, PaginatedListStore};
use object_store::path::Path;
use object_store::{GetOptions, GetRange, ObjectStore, ObjectStoreExt, PutMode, PutPayload};

pub(crate) enum Store {
    S3(AmazonS3),
    Gcs(GoogleCloudStorage),
    Azure(Container),
}

impl Store {
    pub(crate) fn objects(&self) -> &dyn ObjectStore {
        match self {
            Self::S3(store) => store,
            Self::Gcs(store) => store,
            Self::Azure(container) => &container.store,
        }
    }

    fn pages(&self) -> &dyn PaginatedListStore {
        match self {
            Self::S3(store) => store,
            Self::Gcs(store) => store,
            Self::Azure(container) => &container.store,
        }
    }
}

pub(crate) struct Cloud {
    pub(crate) store: Store,
    pub(crate) transport: Transport,
    pub(crate) retry: RetryPolicy,
}

impl Cloud {
    pub(crate) async fn put(&self, path: &Path, body: Bytes) -> Result<(), Error> {
        self.retrying(|| self.store.objects().put(path, PutPayload::from(body.clone()))).await.map(drop)
    }

    pub(crate) async fn create(&self, path: &Path, body: Bytes) -> Result<bool, Error> {
        match self.retrying(|| self.store.objects().put_opts(path, body.clone().into(), PutMode::Create.into())).await {
            Err(error) if error.has_status(409) || error.has_status(412) => Ok(false),
            created => created.map(|_| true),
        }
    }

    pub(crate) async fn get(&self, path: &Path, range: Option<GetRange>) -> Result<Option<Bytes>, Error> {
        let objects = self.store.objects();
        let request = || async {
            let options = GetOptions { range: range.clone(), ..GetOptions::default() };
            objects.get_opts(path, options).await?.bytes().await
        };
        match self.retrying(request).await {
            // The object ends before the range starts.
            Err(error) if error.has_status(416) => Ok(Some(Bytes::new())),
            read => if_exists(read),
        }
    }

    pub(crate) async fn delete(&self, path: &Path) -> Result<(), Error> {
        let deleted = match &self.store {
            Store::Azure(container) => self.retrying(|| container.delete(path, &self.transport)).await,
            store => self.retrying(|| store.objects().delete(path)).await,
        };
        if_exists(deleted).map(drop)
    }

    pub(crate) async fn list(&self, prefix: &str) -> Result<Vec<Object>, Error> {
        let mut objects = Vec::new();
        let mut token = None;
        loop {
            let options = || PaginatedListOptions { page_token: token.clone(), ..PaginatedListOptions::default() };
            let listed = self.retrying(|| self.store.pages().list_paginated(Some(prefix), options())).await?;
            let (tiers, is_truncated) = match (&self.store, listed.result.extensions.get::<Page>()) {
                (Store::Azure(_), _) => (vec![Tier::Online; listed.result.objects.len()], listed.page_token.is_some()),
                (_, Some(page)) => (page.tiers().collect(), page.is_truncated),
                (_, None) => return Err(Error::not_a_listing()),
            };
            objects.extend(listed.result.objects.iter().zip(tiers).map(|(meta, tier)| Object {
                key: meta.location.to_string(),
                bytes: meta.size,
                tier,
                etag: meta.e_tag.clone(),
            }));
            if !is_truncated {
                return Ok(objects);
            }
            if listed.page_token.is_none() || listed.page_token == token {
                return Err(Error::not_a_listing()); // I2
            }
            token = listed.page_token;
        }
    }

    async fn retrying<T, E: Into<Error>, F>(&self, request: impl Fn() -> F) -> Result<T, Error>
    where
        F: Future<Output = Result<T, E>>,
    {
        let mut backoff = self.retry.start();
        loop {
            // I1
            let error = match Box::pin(request()).await {
                Ok(value) => return Ok(value),
                Err(error) => error.into(), // I3
            };
            let Some(pause) = backoff.after(&error, self.transport.has_connected()) else { return Err(error) };
            tokio::time::sleep(pause).await;
        }
    }
}

fn if_exists<T>(result: Result<T, Error>) -> Result<Option<T>, Error> {
    match result {
        Err(error) if error.is_absent() => Ok(None), // I4
        result => result.map(Some),
    }
}
