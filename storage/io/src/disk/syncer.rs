//! The syncer thread: fsyncs the groups that the writer has left in the page cache, and acknowledges them.

use crate::disk::shared::Shared;
use std::sync::atomic::Ordering;

pub(crate) fn run(shared: &Shared) {
    let mut inbox = shared.syncer.lock();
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
        drop(inbox);
        if let Err(error) = file.sync_data() {
            return shared.fail("fdatasync", plans[0].file, error);
        }
        shared.syncs.fetch_add(1, Ordering::Relaxed);
        // Until `end_sync`, the writer acknowledges nothing itself, so the events keep the order of the log.
        shared.acknowledge(plans);
        shared.syncer.update(|inbox| inbox.queue.end_sync());
        inbox = shared.syncer.lock();
    }
}
