//! The throttle time of Produce and Fetch responses.
//!
//! The broker enforces quotas by delaying messages. The throttle time shows that in the client's metrics, and makes it pause.

use std::time::Duration;

/// The pause also holds back the connection's other partitions, which may have quota left.
const REPORTED_MAX: Duration = Duration::from_millis(500);

/// The longest delay by a quota since the last response.
#[derive(Default)]
pub(crate) struct ThrottleTime(Duration);

impl ThrottleTime {
    pub(crate) fn record(&mut self, delay: Duration) {
        self.0 = self.0.max(delay.min(REPORTED_MAX));
    }

    pub(crate) fn take_ms(&mut self) -> i32 {
        std::mem::take(&mut self.0).subsec_micros().div_ceil(1_000).cast_signed()
    }
}
