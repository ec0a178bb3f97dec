//! What a message does to a table. The writer and SQL both use this module, so they agree on every row (ADR 0059).
//!
//! **Invariants**
//! - I1  a mirror has applied every event since a truncation, or its state says why not. It has no error rows.

use crate::tables::convert::{Converter, TIME_MAX_MS, partition_of, stored};
use crate::tables::error::{Result, text};
use crate::tables::settings::Mode;
use client::pulsar::Received;
use functions::changes::{MIRROR, STOPPED, Table, is_rows_truncation};
use functions::fence::{Fence, term_of};
use functions::message::{INPUT_TOPIC, Message};
use functions::records::{ChangeEvent, Decoder};
use functions::sequence::{Sequences, describe_gap};
use serde::{Deserialize, Serialize};

/// A commit has whole entries, and the rows of one can take far more memory than its payloads.
const ROW_BYTES_MAX: usize = 256 << 20;

/// A publish time, with the origin region in the lowest byte.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Version(u64);

impl Version {
    /// Replaces every version, also itself.
    const NEWEST: Self = Self(u64::MAX);

    pub fn new(publish_time_ms: u64, region: u8) -> Self {
        Self((publish_time_ms.min(TIME_MAX_MS) << 8) | u64::from(region))
    }

    /// As in compaction, the log's order decides within a region, and the publish time between regions.
    pub fn replaces(self, earlier: Self) -> bool {
        self.0 as u8 == earlier.0 as u8 || self > earlier
    }
}

/// Whether a message deletes its key, by the rule of compaction.
fn is_tombstone(received: &Received) -> bool {
    let is_kafka = received.ticket.stored().is_some_and(|stored| stored.is_kafka);
    received.message.value.as_ref().is_none_or(|value| value.is_empty() && !is_kafka)
}

/// The earlier rows that a message removes.
#[derive(Clone, Copy)]
pub enum Effect {
    None,
    /// That of its key, unless it has a later version.
    Replace(Version),
    /// All of its partition.
    Truncate,
}

/// What a table remembers about the change events of one partition. It is stored with the positions, as JSON.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct SourceState {
    fence: Fence,
    pub mirror: MirrorState,
    #[serde(skip_serializing_if = "Sequences::is_empty")]
    pub sequences: Sequences,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum MirrorState {
    /// Before the truncation that starts the first snapshot.
    #[default]
    Waiting,
    Following {
        text_columns: Vec<String>,
    },
    /// Events are skipped until the next truncation.
    Stopped {
        cause: String,
    },
    /// Likewise, but the source does not capture the table, and sends a truncation once it does.
    Suspended {
        cause: String,
    },
}

impl MirrorState {
    /// Why the table does not equal its source, with the remedy.
    pub fn problem(&self) -> Option<String> {
        let remedy = "read all tables of its source again with `meridian admin sources mirror --reload`";
        match self {
            Self::Waiting => {
                Some(format!("the mirror waits for a snapshot; if its source has sent one already, {remedy}"))
            }
            Self::Following { .. } => None,
            Self::Suspended { cause } => {
                Some(format!("the mirror has stopped: {cause}. It continues when its source captures the table"))
            }
            Self::Stopped { cause } => Some(format!("the mirror has stopped at {cause}. To continue, {remedy}")),
        }
    }

    fn apply(&mut self, rows: &mut Converter, received: &Received) -> Result<Effect> {
        let message = &received.message;
        if let Some(defect) = received.ticket.defect() {
            return Err(format!("the entry cannot be read: {defect}"));
        }
        if let Some(cause) = message.property(STOPPED) {
            // Without a value, it replaces an event that the source could not publish.
            if is_tombstone(received) {
                return Err(cause.to_owned());
            }
            self.suspend(cause);
            return Ok(Effect::None);
        }
        let event = ChangeEvent::parse(message.value.as_deref().unwrap_or_default())?;
        if event.op == 't' {
            let names = message.property(MIRROR).ok_or("the truncation is not from the mirror's source")?;
            let text_columns: Vec<String> = serde_json::from_str(names).map_err(text)?;
            let adopted = adopt_columns(rows, message, &text_columns);
            *self = Self::Following { text_columns };
            return adopted.map(|()| Effect::Truncate);
        }
        let Self::Following { text_columns } = self else {
            return Err("the table lacks the snapshot before this change".to_owned());
        };
        if !message.schema.as_ref().is_some_and(|schema| rows.has_schema(schema)) {
            adopt_columns(rows, message, text_columns)?;
        }
        match (event.op, event.row(), &message.key) {
            ('r' | 'c' | 'u', Some(row), Some(_)) => rows.push_value(received, Some(row))?,
            ('d', None, Some(_)) => (),
            _ => return Err("it is not an insert, update or delete with a key".to_owned()),
        }
        // The fence has ordered the regions, whatever their clocks say.
        Ok(Effect::Replace(Version::NEWEST))
    }

    /// Replaces an earlier cause, whose remedy would not help.
    pub fn suspend(&mut self, cause: &str) {
        *self = Self::Suspended { cause: format!("{cause:.600}") };
    }

    pub fn stop_at_gap(&mut self, missed: u64) {
        if missed > 0 && matches!(self, Self::Following { .. }) {
            *self = Self::Stopped { cause: format!("a gap: {}", describe_gap(missed)) };
        }
    }

    /// Keeps the first cause (I1).
    fn stop(&mut self, message: &Message, reason: &str) {
        if !matches!(self, Self::Stopped { .. } | Self::Suspended { .. }) {
            let place = message
                .key
                .as_ref()
                .map_or_else(|| format!("message {}", message.id), |key| format!("the key {key:.100}"));
            *self = Self::Stopped { cause: format!("{place}: {reason:.500}") };
        }
    }
}

fn adopt_columns(rows: &mut Converter, message: &Message, text_columns: &[String]) -> Result<()> {
    let described = message.schema.as_ref().and_then(|schema| Some((schema, Table::from_schema(schema)?)));
    let (schema, table) = described.ok_or("its schema is deleted, or not that of a PostgreSQL source")?;
    if table.key.is_empty() {
        return Err(format!("table {}.{} has no key; add a primary key", table.schema, table.table));
    }
    rows.replace_schema(schema, Decoder::of_table(&table, text_columns)?)
}

impl SourceState {
    pub(crate) fn is_empty(&self) -> bool {
        self.fence.is_empty() && self.mirror == MirrorState::Waiting
    }

    /// Takes the messages of a partition in order, and adds their rows.
    ///
    /// # Errors
    /// The message belongs in the error table.
    pub fn apply(&mut self, mode: Mode, rows: &mut Converter, received: &Received) -> Result<Effect> {
        let message = &received.message;
        let region = stored(received)?.origin_region();
        // Late events count too, or they would leave holes.
        let missed = if mode == Mode::Mirror { self.sequences.advance(message) } else { 0 };
        if mode != Mode::Append
            && let Some((term, source)) = term_of(message)
            && !self.fence.advance(source, term, &region.to_string(), message.event_time_ms)
        {
            return Ok(Effect::None);
        }
        self.mirror.stop_at_gap(missed);
        let result = match mode {
            _ if rows.bytes() > ROW_BYTES_MAX => {
                Err("the rows of its batch take too much memory; send smaller batches".to_owned())
            }
            // A mirror's source writes only the first partition.
            Mode::Mirror if partition_of(received) > 0 => Ok(Effect::None),
            Mode::Mirror => self.mirror.apply(rows, received),
            Mode::Latest if received.ticket.defect().is_none() => apply_latest(rows, received, region),
            Mode::Latest | Mode::Append => rows.push(received).map(|()| Effect::None),
        };
        if matches!((mode, &result), (Mode::Mirror, Ok(Effect::Truncate))) {
            self.sequences.restart(message);
        }
        if let (Mode::Mirror, Err(reason)) = (mode, &result) {
            self.mirror.stop(message, reason);
            return Ok(Effect::None);
        }
        result
    }
}

fn apply_latest(rows: &mut Converter, received: &Received, region: u8) -> Result<Effect> {
    let message = &received.message;
    match (&message.key, is_tombstone(received)) {
        // A function may have merged several tables, or changed the order.
        _ if is_rows_truncation(message) && message.property(INPUT_TOPIC).is_none() => {
            return Ok(Effect::Truncate);
        }
        (None, _) => return Err("the message has no key, which a table of latest values needs".to_owned()),
        (Some(_), true) => (),
        (Some(_), false) => rows.push(received)?,
    }
    Ok(Effect::Replace(Version::new(message.publish_time_ms, region)))
}
