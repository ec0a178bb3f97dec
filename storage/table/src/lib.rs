//! Keyed state on a log, with snapshots.
