//! Immediate process exit on fatal errors.

use base::NodeId;
use membership::NodeRole;
use std::process::exit;
use std::sync::OnceLock;

/// Storage failed: continuing could acknowledge data that is not durable.
pub(crate) const EXIT_IO: i32 = 70;
/// Another process holds this node's identity.
pub(crate) const EXIT_BUSY: i32 = 75;
/// A restart fails in the same way.
pub(crate) const EXIT_CONFIG: i32 = 78;

static EXIT_HOOK: OnceLock<fn()> = OnceLock::new();

/// Registers a hook that flushes the log before an immediate exit. It must return quickly.
pub fn set_exit_hook(hook: fn()) {
    // An earlier hook flushes the same log.
    let _ = EXIT_HOOK.set(hook);
}

/// Exits immediately; a restart recovers from the data on disk.
pub(crate) fn exit_now(code: i32) -> ! {
    if let Some(hook) = EXIT_HOOK.get() {
        hook();
    }
    exit(code)
}

/// Logs the error and exits immediately.
pub(crate) fn storage_failed(what: &str, error: &dyn std::fmt::Display) -> ! {
    tracing::error!(
        "{what}: {error}; stopping, because what is on disk is unknown now: check the disk and start again"
    );
    exit_now(EXIT_IO)
}

/// Exits because this process may no longer act as its node; storage already rejects its writes.
pub(crate) fn identity_lost(reason: &str) -> ! {
    tracing::error!("{reason}; stopping. To run another node, start it with an empty data directory");
    exit_now(EXIT_BUSY)
}

/// Exits because the region has removed this node.
pub(crate) fn removed(node: NodeId, role: NodeRole) -> ! {
    if role.stores() {
        identity_lost(&format!("node {node} was removed from this region"));
    }
    tracing::error!(
        "broker {node} was removed from this region, after 30 s without contact or by an operator; stopping. Start it again \
         with the same command, and it joins as a new node"
    );
    exit_now(EXIT_BUSY)
}
