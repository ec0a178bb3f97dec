//! Decides which garbage is collected now: a concurrency limit per bucket, and exponential backoff per directory, because a
//! bucket's permissions may differ by prefix.

use base::Mono;
use offload::Upload;
use std::collections::BTreeMap;
use std::time::Duration;

/// Uploads of one bucket that are collected at once.
const TASKS_MAX: u32 = 16;
/// A scan waits at most so long for a bucket at its limit.
const PATIENCE: Duration = Duration::from_secs(1);
const BACKOFF_MIN: Duration = Duration::from_secs(1);
const BACKOFF_MAX: Duration = Duration::from_secs(60);

pub(super) enum Admission {
    Start,
    /// Until a task ends, or this time.
    Wait(Mono),
    /// Leave it to the next scan.
    Skip,
}

#[derive(Debug, Default)]
struct Load {
    tasks: u32,
    last_start: Mono,
}

#[derive(Debug)]
struct FailingDirectory {
    since: Mono,
    retry_at: Mono,
    /// The last upload that was tried. Retries take turns, so that an object that cannot be deleted does not block the others.
    after: Option<String>,
    /// The last request succeeded, so one scan collects all uploads after `after`.
    has_recovered: bool,
    /// The scan in progress has met the directory.
    is_seen: bool,
}

#[derive(Debug, Default)]
pub(super) struct Buckets {
    loads: BTreeMap<String, Load>,
    /// By bucket and directory.
    failing: BTreeMap<(String, String), FailingDirectory>,
}

fn directory(upload: &Upload) -> (String, String) {
    (upload.bucket.clone(), upload.directory().to_owned())
}

impl FailingDirectory {
    /// Waits as long as the directory has been failing, which doubles the delay.
    fn postpone(&mut self, now: Mono) {
        self.retry_at = now + now.since(self.since).clamp(BACKOFF_MIN, BACKOFF_MAX);
    }
}

impl Buckets {
    /// After [`Admission::Start`] the caller calls [`Self::release`].
    pub(super) fn admit(&mut self, now: Mono, upload: &Upload) -> Admission {
        let mut backoff = self.failing.get_mut(&directory(upload));
        if let Some(backoff) = &mut backoff {
            backoff.is_seen = true;
            if now < backoff.retry_at || backoff.after.as_deref().is_some_and(|after| upload.id() <= after) {
                return Admission::Skip;
            }
        }
        let backoff = backoff.filter(|backoff| !backoff.has_recovered);
        let load = self.loads.entry(upload.bucket.clone()).or_default();
        if load.tasks == TASKS_MAX {
            let until = load.last_start + PATIENCE;
            return if now < until && backoff.is_none() { Admission::Wait(until) } else { Admission::Skip };
        }
        load.tasks += 1;
        load.last_start = now;
        if let Some(backoff) = backoff {
            backoff.after = Some(upload.id().to_owned());
            backoff.postpone(now);
        }
        Admission::Start
    }

    pub(super) fn release(&mut self, upload: &Upload) {
        if let Some(load) = self.loads.get_mut(&upload.bucket) {
            load.tasks -= 1;
        }
    }

    pub(super) fn record_success(&mut self, now: Mono, upload: &Upload) {
        if let Some(backoff) = self.failing.get_mut(&directory(upload)) {
            backoff.since = now;
            backoff.retry_at = now;
            backoff.has_recovered = true;
        }
    }

    /// Returns how long the directory has been failing.
    pub(super) fn record_failure(&mut self, now: Mono, upload: &Upload) -> Duration {
        let new = FailingDirectory { since: now, retry_at: now, after: None, has_recovered: false, is_seen: true };
        let backoff = self.failing.entry(directory(upload)).or_insert(new);
        backoff.has_recovered = false;
        backoff.postpone(now);
        now.since(backoff.since)
    }

    /// Forgets directories that work or have no garbage. Those that were due and had nothing left to try begin again.
    pub(super) fn finish_scan(&mut self, now: Mono) {
        self.loads.retain(|_, load| load.tasks > 0);
        self.failing.retain(|_, backoff| {
            backoff.after.take_if(|_| backoff.retry_at <= now);
            std::mem::take(&mut backoff.is_seen) && !backoff.has_recovered
        });
    }
}
