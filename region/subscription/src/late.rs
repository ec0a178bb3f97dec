//! Tells consumers which messages a lost region has sent after a failover (ADR 0042). The log keeps them unchanged.
//!
//! **Tests**  `region/broker/src/topic_tests/mirror.rs`.

use crate::env::Env;
use base::EntryData;
use wire::stored::StoredHead;

/// Applies `mark` to a late entry with the name of its origin. `None` if it is not late, or would be too large for a consumer.
pub(crate) fn marked(
    stored: &EntryData,
    env: &mut Env<'_>,
    mark: impl FnOnce(&str, &mut usize) -> Option<EntryData>,
) -> Option<EntryData> {
    let rule = env.late?;
    let head = StoredHead::decode(&stored.head).ok().filter(|head| head.broker_timestamp_ms >= rule.since_ms)?;
    let mut cost = 0;
    let marked = mark(env.regions.get(&head.origin?.region)?.as_str(), &mut cost);
    env.out.work.add((cost >> 10) as u64);
    marked.filter(|marked| entry::late::fits(marked, stored, rule.message_bytes_max))
}
