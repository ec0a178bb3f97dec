//! Expiry of single entries, for topics whose entries do not expire in log order.

use crate::Subscription;
use crate::env::Env;
use base::Position;

/// Acknowledges unacknowledged entries as expired. False if too many acknowledgements wait for storage; then nothing changed.
pub fn expire_each(sub: &mut Subscription, positions: &[Position], env: &mut Env<'_>) -> bool {
    if sub.acks.ops.is_congested() || sub.reset.is_running() {
        return false;
    }
    let mut expired = 0;
    for position in positions {
        if sub.acks.ops.pending_ack(*position) != Some(None) {
            sub.acks.ops.drop_entry(*position);
            expired += 1;
        }
    }
    sub.meters.record_expired(env.now, expired);
    sub.acks.submit(env);
    true
}
