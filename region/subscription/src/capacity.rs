//! Current receive capacity of the consumers of a Shared or Key_Shared subscription.

use super::consumer::Consumers;
use super::deliver::DispatchCtx;
use super::pace::{READ_BYTES_MAX, READ_ENTRIES_MAX, window};
use super::pending::Pending;
use super::round_robin::{Readiness, RoundRobin};
use crate::env::Env;
use api::client::ConsumerKey;

/// The combined capacity of all consumers.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ReadBudget {
    pub permits: i64,
    pub bytes: u64,
}

/// A view of permits, unacknowledged messages and connection windows.
pub(crate) struct Capacity<'a, 'e> {
    consumers: &'a Consumers,
    pending: &'a Pending,
    /// Per consumer; 0 for no limit.
    unacked_max: u64,
    env: &'a Env<'e>,
}

impl<'a, 'e> Capacity<'a, 'e> {
    pub(super) fn new(cx: &'a DispatchCtx<'_>, pending: &'a Pending, env: &'a Env<'e>) -> Self {
        let unacked_max = u64::from(cx.options.unacked_max_per_consumer);
        Self { consumers: cx.consumers, pending, unacked_max, env }
    }

    pub(super) fn permits(&self, key: ConsumerKey) -> i64 {
        self.consumers.get(key).map_or(0, |consumer| consumer.permits)
    }

    pub(super) fn readiness(&self, key: ConsumerKey) -> Readiness {
        if self.permits(key) <= 0 || (self.unacked_max > 0 && self.pending.unacked(key) >= self.unacked_max) {
            Readiness::Exhausted
        } else if self.env.may_send_to(key.conn) {
            Readiness::Ready
        } else {
            Readiness::Blocked
        }
    }

    /// The capacity, up to what one read can use; `None` if no consumer can take anything.
    pub(super) fn read_budget(&self, roster: &mut RoundRobin) -> Option<ReadBudget> {
        let mut budget = ReadBudget { permits: 0, bytes: 0 };
        for key in roster.available(|key| self.readiness(key)) {
            budget.permits += self.permits(key);
            budget.bytes = READ_BYTES_MAX.min(budget.bytes + window(self.env, key.conn));
            if budget.permits >= i64::from(READ_ENTRIES_MAX) && budget.bytes >= READ_BYTES_MAX {
                break;
            }
        }
        (budget.permits > 0).then_some(budget)
    }
}
