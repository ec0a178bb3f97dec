//! Per-tenant shares of a node's HTTP resources: concurrent clients, and bytes of request bodies.

use api::budget::TenantBudget;
use base::TenantName;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use tokio::sync::{Mutex as Queue, Notify};

/// A [`TenantBudget`] that tasks take from and wait for.
#[derive(Debug)]
pub(super) struct Shares {
    state: Mutex<State>,
    released: Notify,
}

#[derive(Debug)]
struct State {
    budget: TenantBudget<TenantName>,
    /// A FIFO queue for each tenant with waiting tasks; only its first task competes for the budget.
    queues: BTreeMap<TenantName, Weak<Queue<()>>>,
}

/// Part of a tenant's share; dropping it releases it.
#[derive(Debug)]
pub(super) struct Permit {
    shares: Arc<Shares>,
    tenant: TenantName,
    amount: u64,
}

impl Shares {
    /// `tenant_max` is what one tenant may hold when it is alone.
    pub(super) fn new(tenant_max: u64) -> Arc<Self> {
        let state = State { budget: TenantBudget::new(tenant_max), queues: BTreeMap::new() };
        Arc::new(Self { state: Mutex::new(state), released: Notify::new() })
    }

    /// `None` when the tenant has used up its share.
    pub(super) fn try_take(self: &Arc<Self>, tenant: &TenantName, amount: u64) -> Option<Permit> {
        let is_taken = self.state().budget.try_take(tenant, amount);
        is_taken.then(|| Permit { shares: Arc::clone(self), tenant: tenant.clone(), amount })
    }

    /// Waits behind the tenant's earlier tasks until its share has room.
    pub(super) async fn take(self: &Arc<Self>, tenant: &TenantName, amount: u64) -> Permit {
        let queue = self.queue_of(tenant);
        let _first = queue.lock().await;
        loop {
            let released = self.released.notified();
            if let Some(permit) = self.try_take(tenant, amount) {
                return permit;
            }
            released.await;
        }
    }

    fn queue_of(&self, tenant: &TenantName) -> Arc<Queue<()>> {
        let queues = &mut self.state().queues;
        queues.get(tenant).and_then(Weak::upgrade).unwrap_or_else(|| {
            queues.retain(|_, queue| queue.strong_count() > 0);
            let queue = Arc::default();
            queues.insert(tenant.clone(), Arc::downgrade(&queue));
            queue
        })
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        self.shares.state().budget.release(&self.tenant, self.amount);
        self.shares.released.notify_waiters();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::pin::{Pin, pin};
    use std::task::{Context, Poll, Waker};

    fn poll(future: Pin<&mut impl Future<Output = Permit>>) -> Option<Permit> {
        match future.poll(&mut Context::from_waker(Waker::noop())) {
            Poll::Ready(permit) => Some(permit),
            Poll::Pending => None,
        }
    }

    #[test]
    fn a_tenant_over_its_share_waits_in_order_and_alone() {
        let [acme, calm] = ["acme", "calm"].map(|name| TenantName::parse(name).unwrap());
        let shares = Shares::new(100);
        let held = shares.try_take(&acme, 90).unwrap();
        let mut large = pin!(shares.take(&acme, 50));
        let mut small = pin!(shares.take(&acme, 1));
        assert!(poll(large.as_mut()).is_none());
        assert!(poll(small.as_mut()).is_none(), "it does not overtake the large one");
        assert!(poll(pin!(shares.take(&calm, 10))).is_some());
        drop(held);
        assert!(poll(large).is_some() && poll(small).is_some());
    }
}
