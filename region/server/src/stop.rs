//! Ends of the process that cannot wait.

use std::process::exit;
use std::sync::OnceLock;

/// Storage failed: whoever goes on would lie about what is durable.
pub(crate) const EXIT_IO: i32 = 70;
/// Another process holds what this one was started with.
const EXIT_BUSY: i32 = 75;

static EXIT_HOOK: OnceLock<fn()> = OnceLock::new();

/// Has this called before the process ends here, to write the last lines of the log. It must take no longer than a moment.
pub fn set_exit_hook(hook: fn()) {
    // Whoever came first has the same log.
    let _ = EXIT_HOOK.set(hook);
}

/// Ends the process at once; a restart recovers from what is on disk.
pub(crate) fn exit_now(code: i32) -> ! {
    if let Some(hook) = EXIT_HOOK.get() {
        hook();
    }
    exit(code)
}

/// Says why and ends the process at once.
pub(crate) fn storage_failed(what: &str, error: &dyn std::fmt::Display) -> ! {
    tracing::error!(
        "{what}: {error}; stopping, because what is on disk is unknown now: check the disk and start again"
    );
    exit_now(EXIT_IO)
}

/// This process may not speak as its node any more; storage already refuses what it writes.
pub(crate) fn identity_lost(reason: &str) -> ! {
    tracing::error!("{reason}; stopping. To run another node, start it with an empty data folder");
    exit_now(EXIT_BUSY)
}
