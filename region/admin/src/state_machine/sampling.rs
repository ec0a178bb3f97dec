//! Sampling for the console's charts. The I/O layer triggers it, so the state machine has no timer for it.

use super::AdminApi;
use super::effect::AdminEffect;
use crate::HttpId;
use crate::handler::step::Context;
use base::{Effects, Now};
use context::BrokerContext;
use std::sync::Arc;

/// The id of the task that collects a sample, and gets no response. Requests count up from 1, and peer views down from below it.
pub(super) const SAMPLER: HttpId = HttpId(u64::MAX);

impl AdminApi {
    /// Call every [`crate::SAMPLE_INTERVAL`]. Starts a sample if one is due.
    pub fn sample_traffic(&mut self, now: Now, core: &BrokerContext, fx: &mut Effects<AdminEffect>) {
        if self.history.is_due(now.mono) && self.tasks.values().all(|task| task.http != SAMPLER) {
            let context = Context { now, core };
            let number = self.next_number();
            let next = crate::console::history::sample(&context, Arc::clone(&self.history));
            self.advance(&context, number, SAMPLER, next, fx);
        }
    }
}
