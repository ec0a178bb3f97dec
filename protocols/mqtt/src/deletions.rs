//! The times at which retained messages were deleted, so that an older message from another region does not bring one back.

use crate::limits::NAMESPACE_DELETION_BYTES_MAX;
use crate::rows::{self, Table};
use service::Env;
use std::collections::BTreeSet;

const OVERHEAD_BYTES: usize = 64;

/// Unix milliseconds.
pub(crate) fn time_of(name: &[u8], env: &dyn Env) -> Option<u64> {
    env.get(&Table::Deletions.named(name)).and_then(rows::decode)
}

#[derive(Default)]
pub(crate) struct Deletions {
    by_time: BTreeSet<(u64, Vec<u8>)>,
    pub(crate) bytes: usize,
}

impl Deletions {
    pub(crate) fn count_row(&mut self, name: &[u8], time_ms: u64) {
        self.bytes += OVERHEAD_BYTES + name.len();
        self.by_time.insert((time_ms, name.to_vec()));
    }

    /// Forgets the oldest ones at the limit.
    pub(crate) fn insert(&mut self, name: &[u8], time_ms: u64, env: &mut dyn Env) {
        if !env.is_replicated() || time_of(name, env) >= Some(time_ms) {
            return;
        }
        self.remove(name, env);
        rows::put(&Table::Deletions.named(name), &time_ms, env);
        self.count_row(name, time_ms);
        while self.bytes > NAMESPACE_DELETION_BYTES_MAX
            && let Some((_, oldest)) = self.by_time.pop_first()
        {
            self.remove(&oldest, env);
        }
    }

    pub(crate) fn remove(&mut self, name: &[u8], env: &mut dyn Env) {
        let Some(time_ms) = time_of(name, env) else { return };
        self.bytes -= OVERHEAD_BYTES + name.len();
        self.by_time.remove(&(time_ms, name.to_vec()));
        rows::remove(&Table::Deletions.named(name), env);
    }
}
