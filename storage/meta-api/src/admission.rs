//! Admission control: the leader checks each write against the size of the store before it proposes it.
//!
//! Writes count by their net growth. New data (topics, message ledgers, schemas) is refused at a limit that leaves a reserve for
//! the writes that keep a region running and let it shrink: takeovers, cursor ledgers, usage records, policies.
//!
//! The state machine has a fixed limit of its own, [`STATE_BYTES_MAX`], which counts every put in full. That rule is replicated,
//! so it stays as it is and nodes of all versions apply the same log identically. For a store that may reach it, the leader
//! starts the log entry with [`MetaRequest::admitted_marker`].
//!
//! **Invariants**
//! - I1  a write that does not grow the store is never refused.
//! - I2  a transaction whose conditions do not hold is not refused: its sender must see the conflict, which may prove that an
//!   earlier attempt committed.
//!
//! **Out of scope**  Whether all nodes can decode the marker (`meta::requests::admission`).
//!
//! **Tests**  below.

use crate::limits::{STATE_BYTES_MAX, len_u64, put_bytes};
use crate::{Compare, Items, MetaRequest, MetaState, Write};
use std::collections::BTreeMap;

/// Size of the store from which new data is refused, unless the limit is [raised](Admission::raised_to).
pub const GROWTH_BYTES_MAX: u64 = STATE_BYTES_MAX - RESERVE_BYTES;
const RESERVE_BYTES: u64 = 64 << 20;
/// Never written, so that a condition on its absence holds in every version.
const GROWTH_KEY: &str = "/growth";
/// Digits of the largest counter.
const COUNTER_BYTES: usize = 20;

/// The size limits that a leader enforces.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Admission {
    /// Creating a key with one of these prefixes adds new data, as does a transaction with [`Compare::growth`].
    pub growth_prefixes: &'static [&'static str],
    /// Limit for new data.
    pub growth_bytes_max: u64,
    /// Above this size, with its puts counted in full, a write needs the marker.
    pub unmarked_bytes_max: u64,
    /// Limit for all other writes that grow the store.
    pub bytes_max: u64,
}

/// What the leader does with the requests of one log entry.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct AdmissionPlan {
    /// The reason for each request that is refused, by its index.
    pub rejections: BTreeMap<usize, String>,
    /// Without [`MetaRequest::admitted_marker`] the state machine would refuse one of the others.
    pub needs_marker: bool,
}

impl Compare {
    /// A condition that always holds and declares its transaction new data, which may not use the reserve.
    pub fn growth() -> Self {
        Self::Absent { key: GROWTH_KEY.to_owned() }
    }
}

impl MetaRequest {
    /// As the first request of a log entry: apply the others with [`MetaState::apply_admitted`]. An older version cannot decode such
    /// an entry, so it stops there instead of diverging.
    pub fn admitted_marker() -> Self {
        Self::Txn { compare: vec![Compare::Admitted], writes: Vec::new() }
    }

    pub fn is_admitted_marker(&self) -> bool {
        matches!(self, Self::Txn { compare, .. } if compare[..] == [Compare::Admitted])
    }
}

impl Default for Admission {
    fn default() -> Self {
        Self {
            growth_prefixes: &[],
            growth_bytes_max: GROWTH_BYTES_MAX,
            unmarked_bytes_max: STATE_BYTES_MAX,
            bytes_max: STATE_BYTES_MAX + RESERVE_BYTES,
        }
    }
}

impl Admission {
    /// These rules with a higher limit for new data, and the same reserve.
    #[must_use]
    pub fn raised_to(self, growth_bytes_max: u64) -> Self {
        Self {
            growth_prefixes: self.growth_prefixes,
            growth_bytes_max,
            // Early, because entries that are not applied yet may take the store over the fixed limit.
            unmarked_bytes_max: self.growth_bytes_max,
            bytes_max: growth_bytes_max.saturating_add(self.bytes_max - self.growth_bytes_max),
        }
    }

    /// Checks requests that are to be applied to `state` in this order. Entries that are proposed but not yet applied are not
    /// counted; they are far smaller than the reserve.
    pub fn plan(&self, state: &MetaState<impl Items>, requests: &[MetaRequest]) -> AdmissionPlan {
        let mut plan = AdmissionPlan::default();
        let mut size = state.bytes();
        let all_puts: u64 = requests.iter().map(gross_bytes).sum();
        if size + all_puts <= self.growth_bytes_max {
            plan.needs_marker = all_puts > 0 && size + all_puts > self.unmarked_bytes_max;
            return plan;
        }
        for (index, request) in requests.iter().enumerate() {
            let growth = net_growth(state, request);
            let limit = if self.is_new_data(state, request) { self.growth_bytes_max } else { self.bytes_max };
            if growth > 0 && size + growth > limit && conditions_hold(state, request) {
                let reason = format!(
                    "the region's metadata store is full ({size} bytes, the limit is {limit}): shorten retention, consume \
                     backlogs, delete topics, or raise storage.metadata_limit_bytes"
                );
                plan.rejections.insert(index, reason);
                continue;
            }
            let puts = gross_bytes(request);
            plan.needs_marker |= puts > 0 && size + puts > self.unmarked_bytes_max;
            size += growth;
        }
        plan
    }

    fn is_new_data(&self, state: &MetaState<impl Items>, request: &MetaRequest) -> bool {
        let MetaRequest::Txn { compare, writes } = request else { return false };
        let creates = |write: &Write| match write {
            Write::Put { key, .. } => {
                self.growth_prefixes.iter().any(|prefix| key.starts_with(prefix)) && state.find(key).is_none()
            }
            Write::Delete { .. } => false,
        };
        compare.contains(&Compare::growth()) || writes.iter().any(creates)
    }
}

fn conditions_hold(state: &MetaState<impl Items>, request: &MetaRequest) -> bool {
    let MetaRequest::Txn { compare, .. } = request else { return true };
    compare.iter().all(|condition| state.check_condition(condition).is_ok())
}

/// What the state machine's fixed limit counts.
fn gross_bytes(request: &MetaRequest) -> u64 {
    match request {
        MetaRequest::Get { .. } | MetaRequest::Range { .. } => 0,
        MetaRequest::Txn { writes, .. } => len_u64(put_bytes(writes)),
        MetaRequest::Reserve { key, .. } => len_u64(key.len() + COUNTER_BYTES),
    }
}

/// Bytes by which the store grows; 0 if it does not. Counters take a few bytes in all and count as 0.
fn net_growth(state: &MetaState<impl Items>, request: &MetaRequest) -> u64 {
    let MetaRequest::Txn { writes, .. } = request else { return 0 };
    let mut after: BTreeMap<&str, usize> = BTreeMap::new();
    for write in writes {
        match write {
            Write::Put { key, value } => after.insert(key, key.len() + value.len()),
            Write::Delete { key } => after.insert(key, 0),
        };
    }
    let before: usize = after.keys().filter_map(|key| Some(key.len() + state.find(key)?.value.len())).sum();
    len_u64(after.values().sum::<usize>().saturating_sub(before))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::MetaResponse;
    use bytes::BytesMut;

    fn put(key: &str, bytes: usize) -> Write {
        Write::Put { key: key.to_owned(), value: vec![0; bytes].into() }
    }

    fn txn(compare: &[Compare], writes: &[Write]) -> MetaRequest {
        MetaRequest::Txn { compare: compare.to_vec(), writes: writes.to_vec() }
    }

    /// A list and a ledger, as if other keys made up the rest of `bytes`.
    fn store(bytes: u64) -> MetaState {
        let mut state = MetaState::new();
        state.apply(&txn(&[], &[put("/list", 1_000), put("/ledger", 100)]));
        state.bytes = bytes;
        state
    }

    fn plan(state: &MetaState<impl Items>, requests: &[MetaRequest]) -> (Vec<usize>, bool) {
        let plan = Admission { growth_prefixes: &["/topics/"], ..Admission::default() }.plan(state, requests);
        (plan.rejections.into_keys().collect(), plan.needs_marker)
    }

    fn trim() -> MetaRequest {
        txn(&[], &[Write::Delete { key: "/ledger".to_owned() }, put("/list", 1_050)])
    }

    #[test]
    fn new_data_is_refused_while_the_reserve_still_takes_other_writes() {
        let requests = [
            txn(&[], &[put("/topics/a", 50)]),
            txn(&[], &[put("/topics/b", 50)]),
            txn(&[Compare::growth()], &[put("/list", 1_100)]),
            txn(&[], &[put("/owner", 500)]),
            trim(),
        ];
        assert_eq!(plan(&store(GROWTH_BYTES_MAX - 100), &requests), (vec![1, 2], false));
    }

    #[test]
    fn a_failed_condition_is_reported_as_a_conflict() {
        let stale = txn(&[Compare::Absent { key: "/list".to_owned() }, Compare::growth()], &[put("/list", 2_000)]);
        assert_eq!(plan(&store(GROWTH_BYTES_MAX), &[stale]), (vec![], false), "Admission I2");
    }

    #[test]
    fn a_store_at_the_fixed_limit_shrinks_only_under_the_marker() {
        let counter = MetaRequest::Reserve { key: "/counter".to_owned(), by: 1 };
        for request in [trim(), counter, txn(&[], &[put("/owner", 500)])] {
            let mut state = store(STATE_BYTES_MAX);
            assert_eq!(plan(&state, std::slice::from_ref(&request)), (vec![], true));
            assert!(matches!(state.apply(&request).0, MetaResponse::Refused { .. }), "as every version does");
            assert!(!state.apply_admitted(&request).1.is_empty());
        }
    }

    #[test]
    fn above_every_limit_only_writes_that_do_not_grow_are_admitted() {
        let requests = [txn(&[], &[put("/list", 1_001)]), txn(&[Compare::growth()], &[put("/list", 1_000)]), trim()];
        assert_eq!(plan(&store(2 * STATE_BYTES_MAX), &requests), (vec![0], true), "Admission I1");
    }

    #[test]
    fn a_raised_limit_marks_every_entry_near_the_fixed_limit_and_keeps_the_reserve() {
        let limit = 4 * STATE_BYTES_MAX;
        let rules = Admission { growth_prefixes: &["/topics/"], ..Admission::default() }.raised_to(limit);
        let requests = [txn(&[], &[put("/topics/a", 50)]), txn(&[], &[put("/owner", 500)])];
        let plan = |bytes| {
            let plan = rules.plan(&store(bytes), &requests);
            (plan.rejections.len(), plan.needs_marker)
        };
        assert_eq!(plan(GROWTH_BYTES_MAX / 2), (0, false));
        assert_eq!(plan(GROWTH_BYTES_MAX), (0, true));
        assert_eq!(plan(limit), (1, true));
        assert_eq!(plan(limit + 2 * RESERVE_BYTES), (2, false));
    }

    #[test]
    fn the_marker_has_a_condition_tag_that_older_versions_reject() {
        let marker = MetaRequest::admitted_marker();
        let mut bytes = BytesMut::new();
        marker.encode(&mut bytes);
        assert_eq!((&bytes[..], marker.encoded_len()), (&[1, 2, 1, 0, 0, 0, 4, 0, 0, 0, 0][..], 11));
        assert!(MetaRequest::decode(&bytes).unwrap().is_admitted_marker());
    }
}
