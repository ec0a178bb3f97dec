//! Tells whether the page cache has survived since the log was last written.

use bookie::layout::BootTag;
use std::hash::{BuildHasher, RandomState};
use std::path::Path;

const BOOT_ID: &str = "/proc/sys/kernel/random/boot_id";
/// Changes when cached pages may be lost without a reboot. It matters only within one boot, so it needs no fsync.
const GENERATION_FILE: &str = "cache-generation";

/// Without a boot id, or unless `trusts_cache`, every start counts as a reboot.
pub(crate) fn tag(dir: &Path, trusts_cache: bool) -> BootTag {
    let mut id = std::fs::read(BOOT_ID).ok().filter(|_| trusts_cache).unwrap_or_else(random);
    id.extend(std::fs::read(dir.join(GENERATION_FILE)).unwrap_or_default());
    BootTag::of(&id)
}

/// Called after an I/O error: the kernel discards the pages that it could not write.
pub(crate) fn invalidate(dir: &Path) {
    if let Err(error) = std::fs::write(dir.join(GENERATION_FILE), random()) {
        tracing::error!(dir = %dir.display(), %error, "cached writes may be lost: reboot the machine before this node starts again");
    }
}

fn random() -> Vec<u8> {
    RandomState::new().hash_one(0).to_string().into_bytes()
}
