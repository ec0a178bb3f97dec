//! The message counts and recent rates of a queue or a virtual host, since the service started.

use serde_json::{Value as Json, json};

/// A rate covers the current period and the one before.
const PERIOD_MS: u64 = 5_000;

#[derive(Clone, Copy, Default)]
pub(crate) struct Meter {
    total: u64,
    period: u64,
    current: u64,
    previous: u64,
}

impl Meter {
    pub(crate) fn add(&mut self, count: u64, now_ms: u64) {
        let period = now_ms / PERIOD_MS;
        if period != self.period {
            self.previous = if period == self.period + 1 { self.current } else { 0 };
            self.period = period;
            self.current = 0;
        }
        self.total += count;
        self.current += count;
    }

    fn describe(mut self, now_ms: u64) -> Json {
        self.add(0, now_ms);
        let tenths = (self.previous + self.current) * 10_000 / (PERIOD_MS + now_ms % PERIOD_MS);
        json!({ "total": self.total, "rate": tenths as f64 / 10.0 })
    }
}

#[derive(Default)]
pub(crate) struct Traffic {
    pub published: Meter,
    pub acknowledged: Meter,
    delivered: Meter,
    redelivered: Meter,
}

impl Traffic {
    pub(crate) fn deliver(&mut self, is_redelivered: bool, now_ms: u64) {
        self.delivered.add(1, now_ms);
        self.redelivered.add(is_redelivered.into(), now_ms);
    }

    pub(crate) fn describe(&self, now_ms: u64) -> Json {
        json!({
            "published": self.published.describe(now_ms),
            "delivered": self.delivered.describe(now_ms),
            "redelivered": self.redelivered.describe(now_ms),
            "acknowledged": self.acknowledged.describe(now_ms),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_steady_rate_is_exact_and_ends_within_two_periods() {
        let mut meter = Meter::default();
        (0..12_000).step_by(100).for_each(|ms| meter.add(2, ms));
        assert_eq!(meter.describe(12_000), json!({ "total": 240, "rate": 20.0 }));
        assert_eq!(meter.describe(20_000), json!({ "total": 240, "rate": 0.0 }));
    }
}
