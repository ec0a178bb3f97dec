//! Encryption keys of a log. Entries are encrypted on the way to the ledger writer (`append`) and decrypted when a block arrives
//! from a bookie (`reads`). The caches hold plaintext; lower layers treat the ciphertext as opaque bytes.

use super::ManagedLedger;
use crate::context::Fx;
use base::Now;
use crypt::{KeyVersion, LogKeys};
use std::sync::Arc;

impl ManagedLedger {
    /// Sets the keys; with `None`, new entries are stored in plaintext. A ledger uses one key version, so the next add rolls over
    /// if the version changed. If the keys have no version, adds wait.
    pub fn set_keys(&mut self, now: Now, keys: Option<Arc<LogKeys>>, fx: &mut Fx) {
        if self.cx.keys.as_ref().map(Arc::as_ptr) != keys.as_ref().map(Arc::as_ptr) {
            self.cx.keys = keys;
            self.settle(now, fx);
        }
    }

    /// A key version that some ledger needs but that is missing, making it unreadable. Open, trim and delete need no key.
    pub fn missing_key(&self) -> Option<KeyVersion> {
        let record = self.store.record();
        let keys =
            record.all_ledgers().map(|ledger| ledger.key).chain(record.attached_ledgers().map(|ledger| ledger.key));
        let mut versions = keys.filter_map(|key| Some(key?.version));
        versions.find(|version| !self.cx.keys.as_ref().is_some_and(|keys| keys.has(*version)))
    }
}
