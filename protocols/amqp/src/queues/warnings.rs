//! Limits the warnings that a virtual host logs: each text once in a period, and a bounded number of texts.

use base::Mono;
use service::Env;
use std::collections::BTreeSet;
use std::time::Duration;

const PERIOD: Duration = Duration::from_secs(600);
const TEXTS_PER_PERIOD_MAX: usize = 100;

#[derive(Default)]
pub(crate) struct Warnings {
    logged: BTreeSet<String>,
    period_end: Mono,
}

impl Warnings {
    pub(crate) fn log(&mut self, text: String, env: &mut dyn Env) {
        let now = env.now().mono;
        if now >= self.period_end {
            *self = Self { logged: BTreeSet::new(), period_end: now + PERIOD };
        }
        if self.logged.len() < TEXTS_PER_PERIOD_MAX && !self.logged.contains(&text) {
            env.warn(text.clone());
            self.logged.insert(text);
        }
    }
}
