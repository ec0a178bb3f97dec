//! Endpoints that list, cancel and reschedule delayed messages. A Meridian extension.
//!
//! **Invariants**
//! - I1  the pages of a topic list each message once, in the order of due time, position and partition. Partitions never share
//!   a ledger, so the first two already identify a message, and one page token serves all partitions.
//!
//! **Tests**  `tests/delayed.rs`.

use crate::handler::call::Call;
use crate::handler::commands::{command, failure_of, for_each};
use crate::handler::step::{Context, Next, Step};
use crate::handler::topic::{existing, require_persistent, stored_parts, when_visible};
use crate::http::response::{ApiError, no_content};
use crate::topics::message_id::id_text;
use api::admin_command::{AdminReply, MessageIdView, TopicOp};
use api::delayed::{DelayedMessage, DelayedOp, DelayedPage, PAGE_MAX};
use base::{LedgerId, Position, TopicName};
use serde::Deserialize;
use serde_json::{Value, json, to_vec};

const PAGE_DEFAULT: usize = 100;

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Schedule {
    /// Unix milliseconds.
    deliver_at: u64,
}

pub(crate) fn list(context: &Context<'_>, call: Call) -> Next {
    require_persistent(&call.topic()?)?;
    let limit = call.limit(PAGE_DEFAULT, PAGE_MAX as usize)? as u32;
    let after = call.query_param("after").filter(|text| !text.is_empty()).map(parse_token).transpose()?;
    when_visible(context, call.topic()?, move |context| list_parts(stored_parts(context, &call)?, after, limit))
}

fn list_parts(parts: Vec<TopicName>, after: Option<DelayedMessage>, limit: u32) -> Next {
    let op = TopicOp::Delayed(DelayedOp::List { after, limit });
    Step::commands(for_each(&parts, &op), move |_, replies| {
        let pages = parts.iter().zip(replies).map(|(part, reply)| match reply {
            AdminReply::Delayed(page) => Ok((part.partition(), *page)),
            other => Err(failure_of(other)),
        });
        let pages = pages.collect::<Result<Vec<_>, ApiError>>()?;
        Step::report(move |_| to_vec(&merge(&pages, limit as usize)))
    })
    .map(Step::without_redirect)
}

/// The first `limit` messages of the partitions' pages (I1).
fn merge(pages: &[(Option<u32>, DelayedPage)], limit: usize) -> Value {
    let of_page = |(partition, page): &(Option<u32>, DelayedPage)| {
        page.messages.iter().map(|message| (*message, *partition)).collect::<Vec<_>>()
    };
    let mut all: Vec<_> = pages.iter().flat_map(of_page).collect();
    all.sort_unstable();
    // A partition may send fewer than asked for. What it has left can precede the later messages of the others.
    let ends = pages.iter().filter(|(_, page)| page.has_more).filter_map(|(_, page)| page.messages.last());
    let certain = ends.min().map_or(all.len(), |end| all.partition_point(|(message, _)| message <= end));
    let has_more = all.len() > limit || pages.iter().any(|(_, page)| page.has_more);
    all.truncate(limit.min(certain));
    let show = |(message, partition): &(DelayedMessage, Option<u32>)| {
        let partition = partition.map_or(-1, u32::cast_signed);
        let id = MessageIdView { position: message.id, partition, batch_index: -1 };
        json!({ "messageId": id_text(id), "deliverAt": message.due_ms })
    };
    json!({
        "messages": all.iter().map(show).collect::<Value>(),
        "total": pages.iter().map(|(_, page)| page.total).sum::<u64>(),
        "next": all.last().filter(|_| has_more).map(|(last, _)| format!("{}:{}", last.due_ms, last.id)),
    })
}

fn parse_token(text: &str) -> Result<DelayedMessage, ApiError> {
    match numbers(text).as_deref() {
        Some(&[due_ms @ (0..), ledger @ (0..), entry]) => Ok(DelayedMessage {
            due_ms: due_ms.unsigned_abs(),
            id: Position::new(LedgerId(ledger.unsigned_abs()), entry),
        }),
        _ => Err(ApiError::bad_value("after must be the value of next in the previous page")),
    }
}

pub(crate) fn cancel(context: &Context<'_>, call: Call) -> Next {
    when_visible(context, call.topic()?, move |context| {
        let (topic, id) = message(context, &call)?;
        change(topic, DelayedOp::Cancel { id })
    })
}

pub(crate) fn reschedule(context: &Context<'_>, call: Call) -> Next {
    when_visible(context, call.topic()?, move |context| {
        let (topic, id) = message(context, &call)?;
        let Schedule { deliver_at } = call.required("due time {\"deliverAt\": UNIX_MILLISECONDS}")?;
        change(topic, DelayedOp::Reschedule { id, due_ms: deliver_at })
    })
}

fn change(topic: TopicName, op: DelayedOp) -> Next {
    Step::command(command(topic, TopicOp::Delayed(op)), |_, _| Ok(Step::Reply(no_content())))
        .map(Step::without_redirect)
}

/// The topic or partition that has the message of the path, and its position.
fn message(context: &Context<'_>, call: &Call) -> Result<(TopicName, Position), ApiError> {
    require_persistent(&call.topic()?)?;
    let topic = existing(context, call)?;
    let (ledger, entry, partition) = match numbers(call.param("id")).as_deref() {
        Some(&[ledger @ (0..), entry @ (0..)]) => (ledger, entry, None),
        Some(&[ledger @ (0..), entry @ (0..), partition @ (-1..)]) => (ledger, entry, u32::try_from(partition).ok()),
        _ => return Err(ApiError::bad_value("a message id is written LEDGER:ENTRY or LEDGER:ENTRY:PARTITION")),
    };
    let position = Position::new(LedgerId(ledger.unsigned_abs()), entry);
    match (context.directory().partitions(&topic).filter(|count| *count > 0), partition) {
        (Some(count), Some(index)) if index < count => Ok((topic.with_partition(index), position)),
        (Some(count), _) => Err(ApiError::bad_value(format!(
            "{topic} has {count} partitions, and the message id names none of them: write LEDGER:ENTRY:PARTITION"
        ))),
        (None, _) => Ok((topic, position)),
    }
}

fn numbers(text: &str) -> Option<Vec<i64>> {
    text.split(':').map(|part| part.parse().ok()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::Rng;

    #[test]
    fn i1_pages_list_every_message_of_every_partition_once_and_in_order() {
        for seed in 0..100 {
            let mut rng = Rng::new(seed);
            let mut of_partition = |ledger: u64| {
                let message =
                    |entry| DelayedMessage { due_ms: rng.below(5), id: Position::new(LedgerId(ledger), entry) };
                let mut messages: Vec<_> = (0..ledger.cast_signed() * 4).map(message).collect();
                messages.sort_unstable();
                messages
            };
            let parts = [0, 2, 1].map(&mut of_partition);
            let limit = 1 + seed as usize % 7;
            let mut after = None;
            let mut listed = Vec::new();
            loop {
                let mut page = |all: &Vec<DelayedMessage>| {
                    let left: Vec<_> = all.iter().copied().filter(|one| Some(*one) > after).collect();
                    let count = left.len().min(1 + rng.below(limit as u64) as usize);
                    DelayedPage {
                        messages: left[..count].to_vec(),
                        has_more: count < left.len(),
                        total: all.len() as u64,
                    }
                };
                let shown = merge(&(0..).map(Some).zip(parts.iter().map(&mut page)).collect::<Vec<_>>(), limit);
                assert_eq!(shown["total"], 12);
                listed.extend(shown["messages"].as_array().unwrap().iter().map(|one| one["messageId"].clone()));
                let Some(next) = shown["next"].as_str() else { break };
                after = Some(parse_token(next).unwrap());
            }
            let mut all: Vec<_> = (0..3).flat_map(|index| parts[index].iter().map(move |one| (*one, index))).collect();
            all.sort_unstable();
            assert_eq!(listed, all.iter().map(|(one, index)| format!("{}:{index}", one.id)).collect::<Vec<_>>());
        }
    }
}
