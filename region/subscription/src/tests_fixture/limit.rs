//! A dispatch limit for tests.

use base::Mono;
use context::limits::DispatchLimit;
use std::time::Duration;

/// A dispatch limit that a test sets by hand.
#[derive(Debug, Default)]
pub(crate) struct TestLimit {
    pub blocked_until: Option<Mono>,
    /// Messages until it blocks for 10 ms.
    pub budget: Option<u32>,
    pub messages: u64,
    pub bytes: u64,
}

impl DispatchLimit for TestLimit {
    fn blocked_until(&self, now: Mono) -> Option<Mono> {
        self.blocked_until.filter(|until| *until > now)
    }

    fn charge(&mut self, now: Mono, messages: u32, bytes: u64) {
        self.messages += u64::from(messages);
        self.bytes += bytes;
        if let Some(budget) = &mut self.budget {
            *budget = budget.saturating_sub(messages);
            if *budget == 0 {
                self.blocked_until = Some(now + Duration::from_millis(10));
                *budget = 3;
            }
        }
    }
}
