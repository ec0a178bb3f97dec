//! The check of a bucket that `meridian doctor` reports.

use crate::tiered::Store;
use bytes::Bytes;
use std::hash::{BuildHasher, RandomState};

const CONTENT: Bytes = Bytes::from_static(b"Written by `meridian doctor`. It can be deleted.\n");

/// The outcome of one operation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Check {
    pub operation: &'static str,
    pub error: Option<String>,
}

/// Writes, reads, lists and deletes a small object in `directory`. A failed write is the only outcome.
pub async fn check(store: &Store, bucket: &str, directory: &str) -> Vec<Check> {
    let prefix = format!("{directory}.probe-");
    let key = format!("{prefix}{:016x}", RandomState::new().hash_one(0));
    let outcome = |operation, result: Result<bool, offload::StoreError>, problem: &str| {
        let wrong = || format!("object {key} in bucket {bucket} {problem}: check the store and any proxy before it");
        Check { operation, error: result.map_or_else(|error| Some(error.message), |is_right| (!is_right).then(wrong)) }
    };
    let write = outcome("write", store.put(bucket, &key, CONTENT).await.map(|()| true), "");
    if write.error.is_some() {
        return vec![write];
    }
    let read = store.get(bucket, &key, 1..CONTENT.len() as u64).await.map(|stored| stored == CONTENT[1..]);
    let list = store.list(bucket, &prefix).await.map(|keys| keys.contains(&key));
    let delete = store.delete(bucket, &key).await.map(|()| true);
    let read = outcome("read", read, "differs from what was written");
    vec![write, read, outcome("list", list, "is not listed"), outcome("delete", delete, "")]
}
