//! Checks the contents of stored segments before a backup reuses them.
//!
//! S3 protects stored objects with its own checksums, and changes the ETag of one that is overwritten. So a segment is read only if
//! its ETag is unknown or has changed. A file can change without a trace, so a directory has no ETags and every segment is read.

use super::BackupJob;
use crate::catalog::{etag, is_present, tier};
use crate::manifest::{Log, Segment};
use crate::note;
use base::TopicName;
use client::exit::Failure;
use futures_util::{StreamExt, stream};
use object::Tier;
use std::collections::{BTreeMap, BTreeSet};

impl BackupJob<'_> {
    /// Returns the keys of the segments that are damaged or unreadable, and updates the ETags.
    pub(super) async fn find_damage(&self, logs: &mut BTreeMap<TopicName, Log>) -> Result<BTreeSet<String>, Failure> {
        let stored = self.catalog.store.list("pieces").await?;
        let is_suspect = |segment: &Segment| {
            let is_unchanged = segment.etag.is_some() && segment.etag == etag(segment, &stored);
            !is_unchanged && is_present(segment, &stored) && tier(segment, &stored) != Tier::Archive
        };
        let all = logs.iter_mut().flat_map(|(topic, log)| log.pieces.iter_mut().map(move |segment| (topic, segment)));
        let checks = stream::iter(all.filter(|(_, segment)| is_suspect(segment))).map(async |(topic, segment)| {
            segment.etag = etag(segment, &stored);
            let checked = Box::pin(self.catalog.check(topic, segment)).await;
            let problem = checked.unwrap_or_else(|failure| Err(failure.reason().to_owned())).err()?;
            note(&format!(
                "{problem}. It is not reused; `meridian backup verify` shows the earlier backups that need it"
            ));
            Some(segment.key())
        });
        Ok(checks.buffer_unordered(self.region.jobs).filter_map(std::future::ready).collect().await)
    }
}
