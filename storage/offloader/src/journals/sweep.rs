//! A slow, repeated pass over a journal's ledgers. It finds those that another node has deleted or taken over.

use super::env::Env;
use super::ledger_checks::{CHECKS_MAX, LedgerChecks, LedgerStatus};
use crate::call::Event;
use base::{LedgerId, Mono};
use std::time::Duration;

const BETWEEN_PAGES: Duration = Duration::from_secs(2);
const BETWEEN_PASSES: Duration = Duration::from_secs(20);

#[derive(Debug)]
pub(super) struct Sweep {
    /// Where the next page starts.
    after: Option<LedgerId>,
    next_page: Mono,
    checks: Option<LedgerChecks>,
}

impl Sweep {
    pub(super) fn new(now: Mono) -> Self {
        Self { after: None, next_page: now + BETWEEN_PAGES, checks: None }
    }

    pub(super) fn due(&self) -> Mono {
        self.checks.as_ref().map_or(self.next_page, |checks| checks.due)
    }

    /// The states that this event completes, mostly none.
    pub(super) fn handle(
        &mut self,
        event: &Event,
        ledger_after: impl Fn(LedgerId) -> Option<LedgerId>,
        env: &mut Env,
    ) -> Vec<(LedgerId, LedgerStatus)> {
        if self.checks.is_none() && self.next_page <= env.now.mono {
            let first = ledger_after(self.after.unwrap_or_default());
            let page: Vec<_> = std::iter::successors(first, |ledger| ledger_after(*ledger)).take(CHECKS_MAX).collect();
            self.after = page.get(CHECKS_MAX - 1).copied();
            self.checks = Some(LedgerChecks::new(page, env.now.mono));
        }
        let Some(found) = self.checks.as_mut().and_then(|checks| checks.poll(event, env)) else { return Vec::new() };
        self.checks = None;
        self.next_page = env.now.mono + if self.after.is_some() { BETWEEN_PAGES } else { BETWEEN_PASSES };
        found
    }
}
