//! Keeps transparent huge pages off while the heap is small.
//!
//! Huge pages save page faults under load. An idle node, however, touches a few KiB in each of many allocator pages, and with
//! huge pages all of them are resident.

use crate::config::machine::proc_bytes;
use rustix::thread::{disable_transparent_huge_pages, transparent_huge_pages_are_disabled};
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

const SMALL_HEAP_BYTES: u64 = 16 << 20;
/// The kernel keeps merging partly used ranges into huge pages, which would drive an idle node into a smaller limit.
const MEMORY_LIMIT_MIN: u64 = 1 << 30;

/// False if huge pages were off already, which is then the operator's choice.
static IS_DEFERRED: AtomicBool = AtomicBool::new(false);

/// Turns huge pages off for this process and the children that it starts meanwhile.
pub fn defer() {
    if transparent_huge_pages_are_disabled() == Ok(false) && disable_transparent_huge_pages(true).is_ok() {
        IS_DEFERRED.store(true, Ordering::Relaxed);
    }
}

/// Undoes [`defer`].
pub fn restore() {
    if IS_DEFERRED.swap(false, Ordering::Relaxed)
        && let Err(error) = disable_transparent_huge_pages(false)
    {
        tracing::warn!("transparent huge pages stay disabled: {error}");
    }
}

pub(crate) fn restore_if_grown(memory_limit: u64) {
    if memory_limit < MEMORY_LIMIT_MIN {
        return;
    }
    let heap = || proc_bytes(Path::new("/proc/self/status"), "RssAnon:");
    if IS_DEFERRED.load(Ordering::Relaxed) && heap().is_none_or(|bytes| bytes > SMALL_HEAP_BYTES) {
        restore();
    }
}
