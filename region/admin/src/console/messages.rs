//! Message browsing: a page of a topic's log or of a subscription's backlog. Nothing is consumed.
//!
//! **Invariants**
//! - I1  a request reads one entry at a time, and stops once it holds [`BYTES_MAX`].
//!
//! **Out of scope**  Decoding entries (`decode`).

use super::decode;
use super::decode::Payloads;
use crate::handler::call::Call;
use crate::handler::commands::{command, unexpected};
use crate::handler::step::{Context, Next, Step};
use crate::handler::topic::{require_persistent, single};
use crate::http::response::ApiError;
use api::admin_command::{AdminReply, FailureKind, LocatedEntry, TopicOp};
use api::log_command::{LedgerLayout, LogLayout, LogOp};
use base::{LedgerId, Position, TopicName};
use serde_json::{json, to_vec};
use std::collections::VecDeque;

const ENTRIES: usize = 50;
const ENTRIES_MAX: usize = 200;
/// Applies to the stored entries, and separately to their decoded form.
const BYTES_MAX: usize = 4 << 20;

/// The entries after `after`, oldest first; else those before `before` or the end, newest first.
pub(crate) fn of_topic(context: &Context<'_>, call: Call) -> Next {
    let after = call.query_param("after").map(position).transpose()?;
    let before = call.query_param("before").map_or(Ok(Position::LATEST), position)?;
    read(context, &call, move |shape, count| {
        let positions = match after {
            Some(after) => following(&shape.ledgers, after, count),
            None => preceding(&shape.ledgers, before, count),
        };
        Ok(positions.into_iter().map(|position| TopicOp::Entry { position }).collect())
    })
}

/// The backlog after its first `skip` entries, oldest first.
pub(crate) fn of_subscription(context: &Context<'_>, call: Call) -> Next {
    let topic = call.topic()?;
    let name = call.subscription()?;
    let skip = call.query_param("skip").map_or(Ok(0), str::parse::<u64>);
    let skip = skip.map_err(|_| ApiError::bad_value("skip is a number of entries"))?;
    read(context, &call, move |shape, count| {
        let missing = || ApiError::new(404, format!("topic {topic} has no durable subscription {name}"));
        let backlog = shape.cursors.get(name.as_str()).ok_or_else(missing)?.backlog;
        Ok((skip..backlog).take(count).map(|before| TopicOp::Peek { name: name.clone(), nth: before + 1 }).collect())
    })
}

fn position(text: &str) -> Result<Position, ApiError> {
    let parse =
        |(ledger, entry): (&str, &str)| Some(Position::new(LedgerId(ledger.parse().ok()?), entry.parse().ok()?));
    text.split_once(':').and_then(parse).ok_or_else(|| ApiError::bad_value("a position is written LEDGER:ENTRY"))
}

fn end_of(ledger: &LedgerLayout) -> i64 {
    i64::try_from(ledger.entries).unwrap_or(i64::MAX)
}

fn following(ledgers: &[LedgerLayout], after: Position, count: usize) -> Vec<Position> {
    let positions = ledgers.iter().filter(|ledger| ledger.id >= after.ledger).flat_map(|ledger| {
        let first = if ledger.id == after.ledger { after.entry.0.saturating_add(1).max(0) } else { 0 };
        (first..end_of(ledger)).map(|entry| Position::new(ledger.id, entry))
    });
    positions.take(count).collect()
}

fn preceding(ledgers: &[LedgerLayout], before: Position, count: usize) -> Vec<Position> {
    let positions = ledgers.iter().rev().filter(|ledger| ledger.id <= before.ledger).flat_map(|ledger| {
        let end = if ledger.id == before.ledger { before.entry.0.min(end_of(ledger)) } else { end_of(ledger) };
        (0..end).rev().map(|entry| Position::new(ledger.id, entry))
    });
    positions.take(count).collect()
}

/// `plan` returns the read operations for up to the given number of entries.
fn read(
    context: &Context<'_>,
    call: &Call,
    plan: impl FnOnce(&LogLayout, usize) -> Result<VecDeque<TopicOp>, ApiError> + Send + 'static,
) -> Next {
    let topic = single(context, call)?;
    let limit = call.limit(ENTRIES, ENTRIES_MAX)?;
    require_persistent(&topic)?;
    let payloads = if call.flag("whole") { Payloads::Whole } else { Payloads::Truncated };
    Step::command(command(topic.clone(), TopicOp::Log(LogOp::Shape)), move |_, reply| {
        let AdminReply::Shape(shape) = reply else { return Err(unexpected()) };
        // The extra entry is never read; it only signals that there are more.
        let remaining = plan(&shape, limit + 1)?;
        let is_compacted = shape.compacted.is_some();
        PageReader { topic, remaining, limit, payloads, is_compacted, read: Vec::new() }.advance()
    })
}

struct PageReader {
    topic: TopicName,
    remaining: VecDeque<TopicOp>,
    limit: usize,
    payloads: Payloads,
    /// The topic has a compacted log, which is not read here.
    is_compacted: bool,
    /// Each position that was read, if it is known, and its entry. An open or aborted transaction hides its entries.
    read: Vec<(Option<Position>, Option<LocatedEntry>)>,
}

impl PageReader {
    fn advance(mut self) -> Next {
        let bytes: usize = self.read.iter().flat_map(|(_, entry)| entry).map(|entry| entry.body.len()).sum();
        let has_room = self.read.len() < self.limit && bytes < BYTES_MAX; // I1
        if !has_room {
            return self.respond();
        }
        let Some(op) = self.remaining.pop_front() else { return self.respond() };
        let position = if let TopicOp::Entry { position } = op { Some(position) } else { None };
        Step::commands(vec![command(self.topic.clone(), op)], move |_, mut replies| {
            match replies.pop() {
                Some(AdminReply::Entry(entry)) => self.read.push((Some(entry.position), Some(*entry))),
                // It is hidden, or was trimmed or acknowledged meanwhile.
                Some(AdminReply::Failed(failure)) if failure.kind == FailureKind::NotFound => {
                    self.read.push((position, None))
                }
                Some(AdminReply::Failed(failure)) => return Err(failure.into()),
                _ => return Err(unexpected()),
            }
            self.advance()
        })
    }

    fn respond(self) -> Next {
        Step::report(move |_| {
            let mut entries = Vec::new();
            let mut bytes = 0;
            let mut covered = 0;
            let mut last = None;
            for (position, found) in &self.read {
                if bytes >= BYTES_MAX {
                    break;
                }
                covered += 1;
                last = position.or(last);
                if let Some(found) = found {
                    let entry = decode::decode_entry(found, self.payloads);
                    bytes += entry.bytes();
                    entries.push(entry);
                }
            }
            let has_more = !self.remaining.is_empty() || covered < self.read.len();
            let last = last.map(|last| last.to_string());
            to_vec(&json!({
                "entries": entries,
                "covered": covered,
                "lastId": last,
                "hasMore": has_more,
                "isCompacted": self.is_compacted,
            }))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pages_cross_ledgers_in_both_directions() {
        let ledger =
            |id, entries| LedgerLayout { id: LedgerId(id), entries, bytes: 0, closed_ms: None, is_offloaded: false };
        let ledgers = [ledger(3, 2), ledger(5, 0), ledger(8, 3)];
        let shown = |positions: Vec<Position>| positions.iter().map(Position::to_string).collect::<Vec<_>>().join(" ");
        let at = |text| position(text).unwrap();
        assert_eq!(shown(following(&ledgers, at("0:-1"), 9)), "3:0 3:1 8:0 8:1 8:2");
        assert_eq!(shown(following(&ledgers, at("3:0"), 2)), "3:1 8:0");
        assert_eq!(shown(following(&ledgers, at("8:9223372036854775807"), 2)), "");
        assert_eq!(shown(preceding(&ledgers, Position::LATEST, 4)), "8:2 8:1 8:0 3:1");
        assert_eq!(shown(preceding(&ledgers, at("8:1"), 9)), "8:0 3:1 3:0");
        assert_eq!(shown(preceding(&ledgers, at("3:70"), 9)), "3:1 3:0");
        assert!(position("8").is_err() && position("-1:0").is_err());
    }
}
