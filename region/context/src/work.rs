//! The work budget of a step, which makes long jobs yield to other tenants.
//!
//! The broker has no clock, so jobs whose size a tenant controls count units of about a microsecond each. When the step's budget
//! is spent, a job saves its position and requests an immediate deadline.
//!
//! **Out of scope**  Measuring steps (the server), and the limit on one dispatcher's call (`subscription::pace`).

/// Units after which a step starts no further part of a job.
pub const STEP_UNITS_MAX: u64 = 4096;
/// One call into a subscription. A message that is sent, dropped or taken back costs one unit.
pub const SUBSCRIPTION_UNITS: u64 = 4;
/// No step has the budget for more subscriptions than this.
pub const SUBSCRIPTIONS_PER_STEP: usize = (STEP_UNITS_MAX / SUBSCRIPTION_UNITS) as usize;
/// Closing one producer or consumer, or adding a Key_Shared consumer, which may move dozens of hash ranges.
pub const HANDLE_UNITS: u64 = 64;

/// Counts the work units of the current step.
#[derive(Debug, Default)]
pub struct WorkMeter {
    pub total: u64,
    /// The part of `total` that conversions and filters account for.
    pub decoding: u64,
    step_start: u64,
}

impl WorkMeter {
    pub fn begin_step(&mut self) {
        self.step_start = self.total;
    }

    pub fn add(&mut self, units: u64) {
        self.total += units;
    }

    pub fn is_spent(&self) -> bool {
        self.total - self.step_start >= STEP_UNITS_MAX
    }

    /// Units of work done since the start.
    pub fn total(&self) -> u64 {
        self.total
    }
}
