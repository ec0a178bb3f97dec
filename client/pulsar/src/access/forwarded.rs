//! The advertised addresses that a tool reaches only through another node, as behind a forwarded port or a load balancer.

use crate::task::lock;
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// How long a tool tries to connect to an advertised address before it asks another node to forward.
pub(crate) const DIRECT_CONNECT_TIMEOUT: Duration = Duration::from_secs(2);

/// Remembers them, so that a tool waits for each address only once. Clones share the set.
#[derive(Clone, Debug, Default)]
pub(crate) struct ForwardedAddresses(Arc<Mutex<BTreeSet<String>>>);

impl ForwardedAddresses {
    pub(crate) fn contains(&self, address: &str) -> bool {
        lock(&self.0).contains(address)
    }

    /// Records the outcome of an attempt to reach `address` through another node.
    pub(crate) fn record(&self, address: &str, was_forwarded: bool) {
        let mut addresses = lock(&self.0);
        if was_forwarded {
            addresses.insert(address.to_owned());
        } else {
            addresses.remove(address);
        }
    }
}
