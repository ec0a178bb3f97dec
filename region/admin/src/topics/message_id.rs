//! Message ids in request and response bodies.

use crate::handler::call::integer;
use crate::http::response::ApiError;
use api::admin_command::{MessageIdView, StartAt};
use base::{LedgerId, Position};
use serde_json::{Value, json as object};

/// Beyond every entry of a ledger, yet far from overflowing.
const ENTRY_MAX: i64 = i64::MAX / 2;

/// Reads a MessageId or ResetCursor body: −1/−1 is the earliest, the largest numbers are the latest.
pub(crate) fn start_at(value: &Value) -> Result<StartAt, ApiError> {
    if value.is_null() || value.as_object().is_some_and(serde_json::Map::is_empty) {
        return Ok(StartAt::Latest);
    }
    if let Some(text) = value.as_str() {
        match text {
            "latest" => return Ok(StartAt::Latest),
            "earliest" => return Ok(StartAt::Earliest),
            _ => (),
        }
    }
    let has = |key: &str| value.get(key).is_some();
    if has("properties") && !has("ledgerId") && !has("entryId") {
        return Ok(StartAt::Earliest); // As in Pulsar, omitted fields are 0.
    }
    let number = |key: &str| value.get(key).and_then(integer);
    let (Some(ledger), Some(entry)) = (number("ledgerId"), number("entryId")) else {
        return Err(invalid_id());
    };
    let entry = entry.clamp(-1, ENTRY_MAX);
    let excluded = match value.get("isExcluded").or_else(|| value.get("excluded")) {
        Some(Value::Bool(flag)) => *flag,
        Some(Value::String(text)) => text.eq_ignore_ascii_case("true"),
        _ => false,
    };
    match (u64::try_from(ledger), excluded) {
        (Err(_), _) => Ok(StartAt::Earliest),
        (Ok(_), _) if ledger == i64::MAX => Ok(StartAt::Latest),
        (Ok(ledger), true) => Ok(StartAt::After(Position::new(LedgerId(ledger), entry))),
        (Ok(ledger), false) => Ok(StartAt::Position(Position::new(LedgerId(ledger), entry))),
    }
}

/// The position that a body must specify: defaulting to the latest would skip the whole backlog.
pub(crate) fn required_start(value: &Value) -> Result<StartAt, ApiError> {
    if !value.is_string() && value.get("ledgerId").is_none() {
        return Err(invalid_id());
    }
    start_at(value)
}

/// The position after the message that a body must specify.
pub(crate) fn start_after(value: &Value) -> Result<StartAt, ApiError> {
    Ok(match required_start(value)? {
        StartAt::Position(position) => StartAt::After(position),
        other => other,
    })
}

/// For a position inside a batch: the entry, and the number of its messages before that position.
pub(crate) fn within_batch(value: &Value, start: StartAt) -> Option<(Position, u32)> {
    let index = u32::try_from(value.get("batchIndex").and_then(integer)?).ok()?;
    match start {
        StartAt::Position(position) => (index > 0).then_some((position, index)),
        StartAt::After(position) => Some((position, index.saturating_add(1))),
        StartAt::Earliest | StartAt::Latest | StartAt::Time(_) => None,
    }
}

fn invalid_id() -> ApiError {
    ApiError::new(400, "the position must be {\"ledgerId\":…,\"entryId\":…}")
}

/// Pulsar writes the position before the first message as −1:−1.
pub(crate) fn position(position: Position) -> Value {
    let ledger = if position == Position::EARLIEST { Value::from(-1) } else { Value::from(position.ledger.0) };
    object!({ "ledgerId": ledger, "entryId": position.entry.0 })
}

/// `LEDGER:ENTRY[:PARTITION[:INDEX]]`, as the CLI and the HTTP API accept it.
pub(crate) fn id_text(MessageIdView { position, partition, batch_index }: MessageIdView) -> String {
    match (partition, batch_index) {
        (_, 0..) => format!("{position}:{partition}:{batch_index}"),
        (0.., _) => format!("{position}:{partition}"),
        _ => position.to_string(),
    }
}

pub(crate) fn message_id(view: MessageIdView) -> Value {
    let mut value = position(view.position);
    value["partitionIndex"] = view.partition.into();
    value["batchIndex"] = view.batch_index.into();
    value["batchSize"] = (view.batch_index + 1).into();
    value
}
