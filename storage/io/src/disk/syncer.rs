//! The syncer thread: fsyncs the groups that the writer has left in the page cache, and acknowledges them.

use crate::disk::shared::Shared;
use bookie::layout::WritePlan;
use rustix::fs::{Advice, fadvise};
use std::num::NonZeroU64;
use std::sync::atomic::Ordering;

/// After an fsync of this size, the file's pages are freed for the next writes. The brokers cache recent entries themselves.
const RELEASE_BYTES_MIN: u64 = 1 << 20;

pub(crate) fn run(shared: &Shared) {
    let mut inbox = shared.syncer.lock();
    let mut last_quiet_write = 0;
    while !inbox.closing {
        let now = shared.now();
        let Some((plans, file)) = inbox.queue.begin_sync(now).and_then(|plans| Some((plans, inbox.file.take()?)))
        else {
            inbox = match inbox.queue.due() {
                Some(due) => shared.syncer.wait_timeout(inbox, due.since(now)),
                None => shared.syncer.wait(inbox),
            };
            continue;
        };
        if let Some(token) = &mut inbox.token {
            token.publish();
        }
        drop(inbox);
        let bytes: u64 = plans.iter().map(WritePlan::len).sum();
        let quiet_write = shared.quiet_write_at.load(Ordering::Relaxed);
        if std::mem::replace(&mut last_quiet_write, quiet_write) != quiet_write {
            shared.pacer.lock().begin_commit(now, bytes);
        }
        let result = file.sync_data();
        let end = shared.now();
        shared.pacer.update(|pacer| pacer.end_commit(end));
        if let Err(error) = result {
            return shared.fail("fdatasync", plans[0].file, error);
        }
        shared.syncs.fetch_add(1, Ordering::Relaxed);
        let released = plans.last().and_then(|plan| NonZeroU64::new(plan.end)).filter(|_| bytes >= RELEASE_BYTES_MIN);
        // Until `end_sync`, the writer acknowledges nothing itself, so the events keep the order of the log.
        shared.acknowledge(plans);
        shared.syncer.update(|inbox| {
            inbox.queue.end_sync();
            inbox.commits.push((bytes, end.since(now)));
        });
        if released.is_some() {
            let _ = fadvise(&*file, 0, released, Advice::DontNeed);
        }
        inbox = shared.syncer.lock();
    }
}
