//! Rate limit on password hashing for unauthenticated clients.
//!
//! A password check costs thousands of hash rounds on the thread that serves all clients. Attempts are admitted at a fixed rate
//! of rounds; the rest get a retryable error, on which the broker queues them. A quarter of the rate is reserved for addresses with
//! few recent attempts, so that a flood from elsewhere does not delay them. A flood from more than about twenty addresses exhausts
//! that quarter too.
//!
//! **Invariants**
//! - W1  over any span at most ([`COMMON_RATE`] + [`RESERVED_RATE`]) × (span + [`BURST_MS`]) rounds are computed, plus one
//!   attempt per bucket.
//! - W2  nothing here depends on the user name: a per-user share would reveal which users exist.
//!
//! **Out of scope**  Cached passwords, which cost nothing (`password_cache`); counting an attempt's rounds (`basic`).

use crate::AuthError;
use sha2::{Digest, Sha256};

/// Rounds per millisecond open to all. A round takes about 0.5 µs: with [`RESERVED_RATE`], a tenth of the thread's time.
const COMMON_RATE: u64 = 150;
/// Rounds per millisecond reserved for addresses within their share.
const RESERVED_RATE: u64 = 50;
/// An address's share in rounds per millisecond: two typical authentications per second.
const SHARE_RATE: u64 = 10;
/// Burst allowance, so that several clients that arrive together are all admitted.
const BURST_MS: u64 = 250;
/// After this long without an attempt, an address has its full share again.
const SHARE_DEBT_MS_MAX: u64 = 60_000;
/// Each address hashes to one slot per table, as in a count-min sketch. It is within its share if any slot is, so it is mistaken
/// for a flooder only if it collides with one in every table.
const TABLES: usize = 4;

/// Work that drains at a fixed rate.
#[derive(Clone, Copy, Default)]
struct LeakyBucket {
    empty_at_ms: u64,
}

impl LeakyBucket {
    fn has_capacity(self, now_ms: u64) -> bool {
        self.empty_at_ms.saturating_sub(now_ms) <= BURST_MS
    }

    fn add(&mut self, now_ms: u64, rounds: u64, rate: u64) {
        self.empty_at_ms = self.empty_at_ms.max(now_ms).saturating_add(rounds.div_ceil(rate));
    }
}

/// The remaining budget of hash rounds.
#[derive(Clone)]
pub(crate) struct HashBudget {
    common: LeakyBucket,
    reserved: LeakyBucket,
    shares: Box<[[LeakyBucket; 256]; TABLES]>,
    /// Monotonic time derived from the wall clock: it pauses when the clock is set back and continues from there.
    now_ms: u64,
    wall_ms: u64,
    /// The common rate is kept for the logins that wait, so that a new attempt cannot overtake them.
    are_logins_waiting: bool,
}

impl Default for HashBudget {
    fn default() -> Self {
        let common = LeakyBucket::default();
        let reserved = LeakyBucket::default();
        let shares = Box::new([[LeakyBucket::default(); 256]; TABLES]);
        Self { common, reserved, shares, now_ms: 0, wall_ms: 0, are_logins_waiting: false }
    }
}

impl HashBudget {
    pub(crate) fn set_logins_waiting(&mut self, are_waiting: bool) {
        self.are_logins_waiting = are_waiting;
    }

    /// Charges the rounds of one attempt from `peer` (`ip:port`).
    ///
    /// # Errors
    /// [`AuthError::PasswordThrottled`] if the budget is exhausted; nothing is charged then.
    pub(crate) fn take(&mut self, peer: &str, rounds: u64, wall_ms: u64) -> Result<(), AuthError> {
        self.now_ms = self.now_ms.saturating_add(wall_ms.saturating_sub(self.wall_ms));
        self.wall_ms = wall_ms;
        let now_ms = self.now_ms;
        let slots = slots_of(peer); // W2
        let mut shares = self.shares.iter().zip(slots).map(|(table, slot)| table[usize::from(slot)]);
        if !self.are_logins_waiting && self.common.has_capacity(now_ms) {
            self.common.add(now_ms, rounds, COMMON_RATE);
        } else if shares.any(|share| share.has_capacity(now_ms)) && self.reserved.has_capacity(now_ms) {
            self.reserved.add(now_ms, rounds, RESERVED_RATE);
        } else {
            return Err(AuthError::PasswordThrottled); // W1
        }
        for (table, slot) in self.shares.iter_mut().zip(slots) {
            let share = &mut table[usize::from(slot)];
            share.add(now_ms, rounds, SHARE_RATE);
            share.empty_at_ms = share.empty_at_ms.min(now_ms.saturating_add(SHARE_DEBT_MS_MAX));
        }
        Ok(())
    }
}

/// An address's slot in each table. One host may own a whole IPv6 network, so only the first four groups count.
fn slots_of(peer: &str) -> [u8; TABLES] {
    let host = peer.rsplit_once(':').map_or(peer, |(host, _)| host).trim_start_matches('[');
    let mut digest = Sha256::new();
    if host.contains('.') {
        digest.update(host);
    } else {
        for group in host.split(':').take(4).take_while(|group| !group.is_empty()) {
            digest.update(group);
            digest.update(":");
        }
    }
    let digest = digest.finalize();
    std::array::from_fn(|table| digest[table])
}

#[cfg(test)]
mod tests {
    use super::*;

    const START_MS: u64 = 1_767_225_600_000;
    const LOGIN: u64 = 5000;

    /// Rounds admitted when three attempts arrive per millisecond of `span_ms`, from the addresses that `peer` returns.
    fn flood(budget: &mut HashBudget, from_ms: u64, span_ms: u64, peer: impl Fn(u64) -> String) -> u64 {
        let attempts = (from_ms..from_ms + span_ms).flat_map(|now_ms| [now_ms; 3]);
        let taken = attempts.zip(0..).filter(|(now_ms, count)| budget.take(&peer(*count), LOGIN, *now_ms).is_ok());
        taken.count() as u64 * LOGIN
    }

    #[test]
    fn a_flood_from_everywhere_costs_a_tenth_of_the_time() {
        let mut budget = HashBudget::default();
        let rounds =
            flood(&mut budget, START_MS, 10_000, |count| format!("10.{}.{}.1:9", count / 250 % 250, count % 250));
        let rate = COMMON_RATE + RESERVED_RATE;
        assert!(rounds <= rate * (10_000 + BURST_MS) + 2 * LOGIN, "W1: {rounds}");
        assert!(rounds >= rate * 9_000, "the budget is used fully: {rounds}");
    }

    #[test]
    fn a_flood_from_some_addresses_leaves_the_others_their_share() {
        for flooders in [1, 10] {
            let mut budget = HashBudget::default();
            for second in 0..100 {
                let from_ms = START_MS + second * 1000;
                flood(&mut budget, from_ms, 1000, |count| format!("10.0.0.{}:9", count * 7 % 11 % flooders));
                let late_ms = from_ms + 999;
                assert_eq!(budget.take("10.0.0.0:10", LOGIN, late_ms), Err(AuthError::PasswordThrottled), "{second}");
                // Some of these share a slot with a flooder.
                assert_eq!(budget.take(&format!("10.0.1.{second}:9"), LOGIN, late_ms), Ok(()), "{flooders} {second}");
            }
        }
    }

    #[test]
    fn a_clock_that_is_set_back_or_far_ahead_locks_nobody_out() {
        let mut budget = HashBudget::default();
        for start_ms in [START_MS, START_MS - 3_600_000, 0, START_MS * 2, START_MS] {
            flood(&mut budget, start_ms, 500, |_| "10.0.0.1:9".to_owned());
            assert_eq!(budget.take("10.0.0.1:9", LOGIN, start_ms + 1500), Ok(()), "{start_ms}");
        }
    }

    #[test]
    fn the_share_is_that_of_a_host_whatever_its_port_or_the_rest_of_its_ipv6_address() {
        for (one, other) in [
            ("10.0.0.1:9", "10.0.0.1:50000"),
            ("[2001:db8:1:2:3:4:5:6]:9", "[2001:db8:1:2:a:b:c:d]:10"),
            ("[2001:db8::3:4:5:6]:9", "[2001:db8::a:b:c:d]:9"),
        ] {
            assert_eq!(slots_of(one), slots_of(other), "{one} {other}");
        }
        for (one, other) in [
            ("10.0.0.1:9", "10.0.0.2:9"),
            ("[::ffff:10.0.0.1]:9", "[::ffff:10.0.0.2]:9"),
            ("[2001:db8:1:2:3:4:5:6]:9", "[2001:db8:1:3:3:4:5:6]:9"),
        ] {
            assert_ne!(slots_of(one), slots_of(other), "{one} {other}");
        }
    }
}
