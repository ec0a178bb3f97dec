//! Expiry of single entries, for topics whose entries do not expire in log order.

use crate::Subscription;
use crate::env::Env;
use base::Position;
use txn::participant::Remaining;

impl Subscription {
    /// Acknowledges unacknowledged entries as expired. False if too many acknowledgements wait for storage; then nothing changed.
    pub fn expire_each(&mut self, positions: &[Position], env: &mut Env<'_>) -> bool {
        if self.acks.ops.is_congested() || self.reset.is_running() {
            return false;
        }
        let mut expired = 0;
        for position in positions {
            if self.acks.ops.remaining_after_pending(*position) != Remaining::Nothing {
                self.acks.ops.drop_entry(*position);
                expired += 1;
            }
        }
        self.meters.or_default().record_expired(env.now, expired);
        self.acks.submit(env);
        true
    }
}
