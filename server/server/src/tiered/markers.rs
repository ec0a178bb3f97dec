//! Proof that a directory is the store that it was, and that it is shared between the nodes.
//!
//! The first node that uses a directory creates an empty subdirectory with a random name, the marker, and records it in the
//! metadata. An unmounted mount point lacks the marker, and so does a node's own directory at the same path.
//!
//! **Invariants**
//! - I1  without its marker a directory is unavailable: nothing is written or deleted, and no object counts as missing.
//! - I2  in a multi-node region no ledger is verified, and so none loses its replicas, before a second node has seen the marker.

use crate::task;
use base::NodeId;
use meta::MetaHandle;
use meta_api::{Compare, MetaRequest, MetaResponse, Versioned, Write};
use offload::format::to_json;
use offload::{
    DirectoryMarker as Marker, ReadRequest, SearchRequest, StoreError, StoreErrorKind, StoreRequest, StoreResult,
};
use std::collections::BTreeSet;
use std::hash::{BuildHasher, RandomState};
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// Followed by the directory's path.
const KEY_PREFIX: &str = offload::keys::DIRECTORIES;
const POLL_INTERVAL: Duration = Duration::from_secs(2);
const FILE_TIMEOUT: Duration = Duration::from_secs(20);

pub(super) struct Markers {
    meta: MetaHandle,
    /// `None` in a single-node region.
    member: Option<NodeId>,
}

impl Markers {
    pub(super) fn new(meta: MetaHandle, member: Option<NodeId>) -> Self {
        Self { meta, member }
    }

    /// Executes a request if the directory has its marker.
    pub(super) async fn guard<F>(&self, request: StoreRequest, execute: impl FnOnce(StoreRequest) -> F) -> StoreResult
    where
        F: Future<Output = StoreResult>,
    {
        let bucket = match &request {
            StoreRequest::Read(ReadRequest { location, .. })
            | StoreRequest::Search(SearchRequest { location, .. })
            | StoreRequest::Verify(location) => location.upload.bucket.clone(),
            StoreRequest::Write { upload, .. }
            | StoreRequest::Delete(upload)
            | StoreRequest::MarkLive { upload, .. } => upload.bucket.clone(),
            StoreRequest::ReadStamp(stamp) | StoreRequest::WriteStamp(stamp) => stamp.bucket.clone(),
            StoreRequest::Journal(request) => request.upload().bucket.clone(),
            // The checkpoints prove their directory themselves.
            StoreRequest::SaveState(_) | StoreRequest::SaveMetadata => return execute(request).await,
        };
        match &request {
            // A journal has no other replica.
            StoreRequest::Journal(_) if !request.is_read() => self.prove(&bucket).await?,
            StoreRequest::Read(_)
            | StoreRequest::Search(_)
            | StoreRequest::Journal(_)
            | StoreRequest::SaveState(_)
            | StoreRequest::SaveMetadata => (),
            StoreRequest::Write { .. } | StoreRequest::ReadStamp(_) | StoreRequest::WriteStamp(_) => {
                self.claim(&bucket).await?
            }
            StoreRequest::Verify(_) => self.wait_until_shared(&bucket).await?,
            StoreRequest::Delete(_) | StoreRequest::MarkLive { .. } => drop(self.check(&bucket).await?),
        }
        let is_read = request.is_read();
        let result = execute(request).await;
        // The directory may have been unmounted meanwhile (I1).
        if result.as_ref().map_or_else(|error| error.kind == StoreErrorKind::Damaged, |_| !is_read) {
            self.check(&bucket).await?;
        }
        result
    }

    /// Whether ledgers can be offloaded to the directory, and then lose their replicas.
    pub(super) async fn prove(&self, bucket: &str) -> Result<(), StoreError> {
        self.claim(bucket).await?;
        self.wait_until_shared(bucket).await
    }

    /// Checks the marker, and creates directory and marker if the region has never used them.
    async fn claim(&self, bucket: &str) -> Result<(), StoreError> {
        if self.check(bucket).await?.is_some() {
            return Ok(());
        }
        let name = format!(".meridian-store-{:016x}", RandomState::new().hash_one(0));
        let path = Path::new(bucket).join(&name);
        run_on(&path, files::create_dir_durable).await.map_err(|error| {
            StoreError::unavailable(format!(
                "cannot write to directory {bucket}: {error}: give this node's user access to it"
            ))
        })?;
        let marker = Marker { name, creator: self.member, is_shared: false, is_missing_elsewhere: false };
        if let MetaResponse::Conflict { .. } = self.put(bucket, &marker, None).await {
            // Another node was first. A marker that stays behind does no harm.
            let _ = run_on(&path, |path| std::fs::remove_dir(path)).await;
        }
        self.check(bucket).await?.map(drop).ok_or_else(|| no_metadata(bucket))
    }

    /// `None` if the region has never written to the directory.
    pub(super) async fn check(&self, bucket: &str) -> Result<Option<Marker>, StoreError> {
        let marker = match self.meta.request(MetaRequest::Get { key: format!("{KEY_PREFIX}{bucket}") }).await {
            MetaResponse::Value(None) => return Ok(None),
            MetaResponse::Value(Some(stored)) => decode(&stored).ok_or_else(|| no_metadata(bucket))?,
            _ => return Err(no_metadata(bucket)),
        };
        let path = Path::new(bucket).join(&marker.name);
        let found = run_on(&path, |path| std::fs::metadata(path)).await;
        found.map_err(|error| not_mounted(bucket, &path, &error)).map(|_| Some(marker)) // I1
    }

    async fn wait_until_shared(&self, bucket: &str) -> Result<(), StoreError> {
        for _ in 0..20 {
            // I2
            if self.check(bucket).await?.is_none_or(|marker| marker.is_shared || self.member.is_none()) {
                return Ok(());
            }
            tokio::time::sleep(POLL_INTERVAL / 10).await;
        }
        Err(StoreError::unavailable(format!(
            "no other node sees directory {bucket}, so it cannot hold the only replica: mount the same network file \
             system at this path on all nodes"
        )))
    }

    /// Confirms the markers of other nodes, and warns once of each that this node does not see.
    pub(super) async fn watch(&self, own_bucket: &str) {
        let mut reported = BTreeSet::new();
        loop {
            let request = MetaRequest::Range { prefix: KEY_PREFIX.to_owned(), after: None, limit: u32::MAX };
            if let MetaResponse::Range { items, .. } = self.meta.request(request).await {
                let mut problems = BTreeSet::new();
                if !items.iter().any(|(key, _)| key[KEY_PREFIX.len()..] == *own_bucket) {
                    problems.extend(self.claim(own_bucket).await.err().map(|error| error.message));
                }
                for (key, stored) in &items {
                    problems
                        .extend(self.confirm(&key[KEY_PREFIX.len()..], stored).await.err().map(|error| error.message));
                }
                problems.difference(&reported).for_each(|problem| tracing::warn!("tiered storage: {problem}"));
                reported = problems;
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    async fn confirm(&self, bucket: &str, stored: &Versioned) -> Result<(), StoreError> {
        let marker = decode(stored).ok_or_else(|| no_metadata(bucket))?;
        let path = Path::new(bucket).join(&marker.name);
        // Without a time limit, so that a hung file system holds only one thread.
        let own = path.clone();
        let found = task::run_blocking(move || std::fs::metadata(own)).await.transpose();
        let is_change = !marker.is_shared && (found.is_ok() || !marker.is_missing_elsewhere);
        if is_change && self.member.is_some() && marker.creator != self.member {
            let marker = Marker { is_shared: found.is_ok(), is_missing_elsewhere: found.is_err(), ..marker };
            // If this fails, the next round repeats it.
            self.put(bucket, &marker, Some(stored.version)).await;
        }
        found.map(drop).map_err(|error| not_mounted(bucket, &path, &error))
    }

    async fn put(&self, bucket: &str, marker: &Marker, version: Option<u64>) -> MetaResponse {
        let key = format!("{KEY_PREFIX}{bucket}");
        let compare = Compare::unchanged(key.clone(), version);
        let writes = vec![Write::Put { key, value: to_json(marker) }];
        self.meta.request(MetaRequest::Txn { compare: vec![compare], writes }).await
    }
}

fn decode(stored: &Versioned) -> Option<Marker> {
    serde_json::from_slice(&stored.value).ok()
}

async fn run_on<T: Send + 'static>(path: &Path, work: fn(&Path) -> io::Result<T>) -> io::Result<T> {
    let path = PathBuf::from(path);
    let done = tokio::time::timeout(FILE_TIMEOUT, task::run_blocking(move || work(&path))).await;
    done.ok().flatten().unwrap_or_else(|| Err(io::ErrorKind::TimedOut.into()))
}

fn not_mounted(bucket: &str, marker: &Path, error: &io::Error) -> StoreError {
    StoreError::unavailable(format!(
        "directory {bucket} is not the one that this region offloads to, since its marker cannot be found: {error}: mount the \
         same file system at this path on all nodes, or, if the directory was replaced on purpose, run `mkdir -p {}`",
        marker.display()
    ))
}

fn no_metadata(bucket: &str) -> StoreError {
    StoreError::unavailable(format!("the metadata record of directory {bucket} is unavailable: run `meridian doctor`"))
}
