//! Flow control for `x-delay` messages that are due, so that a blocked queue does not hold up the others.
//!
//! A job counts against the limit only until it stalls. Further messages for its queue then return to the delay queue.

use crate::queues::limits::{DUE_BYTES_MAX, PUBLISH_WAIT};
use crate::queues::outbox::JobId;
use base::Mono;
use std::collections::BTreeMap;

/// The unfinished jobs of the delay queue that have not stalled.
#[derive(Default)]
pub(crate) struct DueJobs {
    /// When each stalls, and its bytes.
    jobs: BTreeMap<JobId, (Mono, usize)>,
    bytes: usize,
}

impl DueJobs {
    pub(crate) fn insert(&mut self, job: JobId, bytes: usize, now: Mono) {
        self.jobs.insert(job, (now + PUBLISH_WAIT, bytes));
        self.bytes += bytes;
    }

    pub(crate) fn remove(&mut self, job: JobId) {
        self.bytes -= self.jobs.remove(&job).map_or(0, |(_, bytes)| bytes);
    }

    /// If there is no room for another job, the time to check again.
    pub(crate) fn full_until(&mut self, now: Mono) -> Option<Mono> {
        while self.bytes >= DUE_BYTES_MAX {
            let (&job, &(stalls_at, _)) = self.jobs.first_key_value()?;
            if now < stalls_at {
                return Some(stalls_at);
            }
            self.remove(job);
        }
        None
    }
}
