//! The keys of an encrypted log. They touch an entry twice: on its way to a ledger's writer (`append`), and where a block comes
//! from a bookie (`reads`). Memory holds entries in clear; everything below sees ciphertext as bytes like any others.

use super::ManagedLedger;
use crate::context::Fx;
use base::Now;
use crypt::{KeyVersion, LogKeys};
use std::sync::Arc;

impl ManagedLedger {
    /// What entries are encrypted and decrypted with from now on; `None`: new ones are stored in clear. A ledger is under one
    /// version, so the next add begins a new one when that is another. With keys that have no version, adds wait.
    pub fn set_keys(&mut self, now: Now, keys: Option<Arc<LogKeys>>, fx: &mut Fx) {
        if self.cx.keys.as_ref().map(Arc::as_ptr) != keys.as_ref().map(Arc::as_ptr) {
            self.cx.keys = keys;
            self.settle(now, fx);
        }
    }

    /// A version that a ledger is under and that the keys lack: its entries cannot be read. Opening, trimming and deleting need no key.
    pub fn missing_key(&self) -> Option<KeyVersion> {
        let mut versions = self.store.record().all_ledgers().filter_map(|ledger| Some(ledger.key?.version));
        versions.find(|version| !self.cx.keys.as_ref().is_some_and(|keys| keys.has(*version)))
    }
}
