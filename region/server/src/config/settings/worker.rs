//! `[worker]`: the server's own worker, which runs functions.

use super::value::{flag, list};
use super::{Setting, settings};

#[rustfmt::skip]
pub(super) const ROWS: &[Setting] = settings! {
    /// Run `meridian-worker` from the directory of the server's binary, and restart it when it exits.
    "worker" "enabled" "" (flag config.worker.enabled)
    /// Let it also run Python and Java functions, as restricted processes. Implies `enabled`.
    "worker" "process_functions" "" (flag config.worker.process_functions)
    /// More arguments for `meridian-worker run`. An argument with a comma needs `--worker-arg`, which replaces this list.
    "worker" "args" "" (list config.worker.args)
};
