//! Per-connection traffic estimate, used to choose the thread that serves the connection.

/// A score of recent read sizes. A few large reads classify a connection as heavy; only many small ones undo that.
#[derive(Clone, Copy, Debug, Default)]
pub struct TrafficMeter(u32);

impl TrafficMeter {
    /// In bytes.
    const LARGE_READ: usize = 32 * 1024;
    const SMALL_READ: usize = 8 * 1024;
    const HEAVY_SCORE: u32 = 16;
    const SCORE_MAX: u32 = 64;

    /// Records a read of `read` bytes.
    pub fn record_read(&mut self, read: usize) {
        if read >= Self::LARGE_READ {
            self.0 = (self.0 + 4).min(Self::SCORE_MAX);
        } else if read < Self::SMALL_READ {
            self.0 = self.0.saturating_sub(1);
        }
    }

    /// Prevents classification as light for the next few reads, whatever their size.
    pub fn mark_moderate(&mut self) {
        self.0 = self.0.max(4);
    }

    /// Classifies the connection as heavy until many small reads follow.
    pub fn mark_heavy(&mut self) {
        self.0 = Self::SCORE_MAX;
    }

    /// Whether there has been no large read for a while.
    pub fn is_light(&self) -> bool {
        self.0 == 0
    }

    /// Whether several recent reads were large. A connection that is neither light nor heavy stays on its thread.
    pub fn is_heavy(&self) -> bool {
        self.0 >= Self::HEAVY_SCORE
    }
}

#[cfg(test)]
mod tests {
    use super::TrafficMeter;

    #[test]
    fn a_connection_goes_to_the_pool_for_large_reads_and_comes_back_after_a_run_of_small_ones() {
        let mut meter = TrafficMeter::default();
        (0..10_000).for_each(|_| meter.record_read(1_100));
        assert!(meter.is_light() && !meter.is_heavy(), "single messages");
        for _ in 0..8 {
            meter.record_read(128 << 10);
            meter.record_read(4 << 10); // The beginning of the next batch.
        }
        assert!(meter.is_heavy() && !meter.is_light());
        (0..64).for_each(|_| meter.record_read(1_100));
        assert!(meter.is_light());
    }
}
