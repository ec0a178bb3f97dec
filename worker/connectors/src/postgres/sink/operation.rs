//! Converts rows, tombstones and change events to operations on the table.

use super::fields::Fields;
use super::table::Table;
use super::values::{self, Hint};
use crate::framework::Error;
use crate::postgres::settings::{InsertMode, SinkSettings, TimeUnit, UnknownFields};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use functions::message::{Message, Schema};
use functions::records::Decoder;
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

const CHUNK_MESSAGES: usize = 2000;
const CHUNK_BYTES: usize = 4 << 20;

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Action {
    Write,
    Delete,
    Truncate,
}

/// Indexes of columns in ascending order, with their values.
type Cells = Vec<(usize, Option<String>)>;
pub(super) type Rejected<'m> = Vec<(&'m Message, String)>;

pub(super) struct Operation<'m> {
    pub(super) message: &'m Message,
    pub(super) action: Action,
    pub(super) cells: Cells,
    pub(super) is_event: bool,
}

enum Refusal {
    /// It becomes a dead letter.
    Message(String),
    /// The sink waits for the table to be altered.
    Table(String),
}

impl<T: Into<String>> From<T> for Refusal {
    fn from(cause: T) -> Self {
        Self::Message(cause.into())
    }
}

type Outcome = Result<Option<(Action, Cells)>, Refusal>;

pub(super) struct Converter<'a> {
    table: &'a Table,
    settings: &'a SinkSettings,
    decoders: Vec<(Arc<Schema>, Result<Decoder, String>)>,
    /// Kafka Connect's schema in the current message, and its hints.
    schema: String,
    hints: BTreeMap<String, Hint>,
    /// The last change event came from Debezium's PostgreSQL connector, whose units follow from a column's precision.
    is_debezium: bool,
    /// The current message is a change event.
    is_event: bool,
    /// Without the setting `sourceTable`: the schema and table of all change events so far.
    pub(super) source_table: Option<[String; 2]>,
}

impl<'a> Converter<'a> {
    pub(super) fn new(table: &'a Table, settings: &'a SinkSettings, source_table: Option<[String; 2]>) -> Self {
        Self {
            table,
            settings,
            decoders: Vec::new(),
            schema: String::new(),
            hints: BTreeMap::new(),
            is_debezium: false,
            is_event: false,
            source_table,
        }
    }

    /// Converts the next few messages.
    pub(super) fn chunk<'m>(
        &mut self,
        messages: impl Iterator<Item = &'m Message>,
        rejected: &mut Rejected<'m>,
    ) -> Result<Vec<Operation<'m>>, Error> {
        let (mut operations, mut bytes) = (Vec::new(), 0);
        for message in messages.take(CHUNK_MESSAGES) {
            match self.convert(message) {
                Ok(Some((action, cells))) => {
                    bytes += cells.iter().map(|(_, text)| 32 + text.as_ref().map_or(0, String::len)).sum::<usize>();
                    operations.push(Operation { message, action, cells, is_event: self.is_event });
                }
                Ok(None) => {}
                Err(Refusal::Message(cause)) => rejected.push((message, cause)),
                Err(Refusal::Table(cause)) => {
                    return Err(Error(format!("message {} of {}: {cause}", message.id, message.topic)));
                }
            }
            if bytes >= CHUNK_BYTES {
                break;
            }
        }
        Ok(operations)
    }

    fn convert(&mut self, message: &Message) -> Outcome {
        self.is_event = false;
        let json = self.json(message)?;
        let Some(fields) = self.unwrap(&json)? else {
            // A tombstone names no table. The event before it has deleted the row.
            if self.settings.source_table.is_some() {
                return Ok(None);
            }
            return Ok(Some((Action::Delete, self.message_key(message)?)));
        };
        if let Some(op) = fields.text("op")
            && (fields.get("after").or_else(|| fields.get("before")).is_some()
                || op == "t" && fields.object("source").is_some())
            && !self.stores_as_row(&fields)
        {
            return self.event(message, &op, &fields);
        }
        self.is_debezium = false;
        let mut cells = self.row(&fields)?;
        let lacks = |index: &usize| cells.binary_search_by_key(index, |cell| cell.0).is_err();
        if self.table.key.iter().any(|index| self.table.columns[*index].is_required && lacks(index)) {
            let missing: Cells = self.message_key(message)?.into_iter().filter(|cell| lacks(&cell.0)).collect();
            cells.extend(missing);
            cells.sort_unstable();
        }
        Ok(Some((Action::Write, cells)))
    }

    /// A table with the columns of an event stores the events themselves.
    fn stores_as_row(&self, event: &Fields<'_>) -> bool {
        let has = |column| self.table.find(column).is_some();
        let takes_source = || {
            has("source") || self.settings.unknown_fields == UnknownFields::Ignore || event.object("source").is_none()
        };
        has("after") && self.settings.source_table.is_none() && takes_source()
    }

    fn json<'m>(&mut self, message: &'m Message) -> Result<Cow<'m, str>, String> {
        let Some(payload) = message.value.as_deref().filter(|value| !value.is_empty()) else {
            return Ok("null".into());
        };
        let needs_decoder = |schema: &&Arc<Schema>| match schema.kind.as_str() {
            "NONE" | "BYTES" | "STRING" => false,
            "JSON" => schema.definition.contains("logicalType"),
            _ => true,
        };
        let Some(schema) = message.schema.as_ref().filter(needs_decoder) else {
            let text = str::from_utf8(payload).map_err(|_| "a row must be JSON in UTF-8, or have a schema")?;
            return Ok(text.trim_start_matches('\u{feff}').trim().into());
        };
        let index = self.decoders.iter().position(|(own, _)| own == schema).unwrap_or_else(|| {
            self.decoders.truncate(15);
            self.decoders.insert(0, (Arc::clone(schema), Decoder::new(Some(schema))));
            0
        });
        Ok(self.decoders[index].1.as_ref().map_err(String::clone)?.to_json(payload)?.to_string().into())
    }

    /// Parses an object or null, and removes Kafka Connect's envelope.
    fn unwrap<'j>(&mut self, json: &'j str) -> Result<Option<Fields<'j>>, String> {
        let parse = |json: &'j str| (json != "null").then(|| Fields::parse(json)).transpose();
        let fields = parse(json)?;
        let envelope = fields.as_ref().and_then(Fields::envelope).filter(|_| self.table.find("schema").is_none());
        let schema = envelope.map_or("", |(schema, _)| schema);
        if self.schema != schema {
            (self.hints, self.schema) = (values::hints(schema)?, schema.to_owned());
        }
        envelope.map_or(Ok(fields), |(_, payload)| parse(payload))
    }

    fn event(&mut self, message: &Message, op: &str, event: &Fields<'_>) -> Outcome {
        let source = event.object("source");
        let origin = |name| source.as_ref().and_then(|source| source.text(name));
        self.is_event = true;
        if !self.accepts(origin("schema").as_deref().unwrap_or("public"), &origin("table").unwrap_or_default())? {
            return Ok(None);
        }
        self.is_debezium = origin("connector").is_some_and(|name| name == "postgresql");
        let appends = self.settings.insert_mode == InsertMode::Insert;
        Ok(Some(match op {
            "u" if self.table.key.is_empty() && !appends => {
                return Err("an update needs a key; add a primary key".into());
            }
            "c" | "r" | "u" => {
                let after = event.object("after").ok_or("the change event has no row in 'after'")?;
                let cells = self.row(&after)?;
                if cells.len() < self.table.columns.len() {
                    self.check_complete(&after)?;
                }
                (Action::Write, cells)
            }
            "d" => match event.object("before") {
                Some(before) => (Action::Delete, self.key(&before)?),
                None => (Action::Delete, self.message_key(message)?),
            },
            "t" if appends => return Err("insertMode insert does not apply a truncation".into()),
            "t" if message.id.partition >= 0 => {
                return Err(
                    "a truncation is not ordered with the topic's other partitions; delete the earlier rows manually"
                        .into(),
                );
            }
            "t" => (Action::Truncate, Vec::new()),
            _ => return Err(format!("the change event has the unknown op '{op:.20}'").into()),
        }))
    }

    /// The deletes and truncations of another table must not reach the target.
    fn accepts(&mut self, schema: &str, table: &str) -> Result<bool, Refusal> {
        if let Some(wanted) = &self.settings.source_table {
            return Ok(wanted.matches(schema, table));
        }
        if [schema, table].iter().any(|name| name.len() > 512 || name.contains('\0')) {
            return Err("the change event's source has an invalid schema or table".into());
        }
        let first = self.source_table.get_or_insert_with(|| [schema, table].map(str::to_owned));
        if *first == [schema, table] {
            return Ok(true);
        }
        Err(Refusal::Table(format!("the events are of both {} and {schema}.{table}; set sourceTable", first.join("."))))
    }

    /// An event has all columns of its table, so a missing one means that the tables differ.
    fn check_complete(&self, row: &Fields<'_>) -> Result<(), Refusal> {
        let Table { name, columns, .. } = self.table;
        let mut is_missing: Vec<_> = columns.iter().map(|column| column.is_required).collect();
        row.0.iter().filter_map(|(field, _)| self.table.find(field)).for_each(|index| is_missing[index] = false);
        let Some((column, _)) = columns.iter().zip(is_missing).find(|(_, is_missing)| *is_missing) else {
            return Ok(());
        };
        Err(Refusal::Table(format!(
            "table {name} requires the column {}, which the event lacks; give it a default",
            column.name
        )))
    }

    fn row(&self, fields: &Fields<'_>) -> Result<Cells, Refusal> {
        let (table, mut cells, mut unknown) =
            (self.table, Vec::with_capacity(self.table.columns.len().min(fields.0.len())), None);
        for (name, json) in &fields.0 {
            match table.find(name) {
                Some(index) if table.columns[index].is_generated || values::is_unavailable(json) => {}
                Some(index) => cells.push(self.cell(index, name, json)?),
                None if *json != "null" => unknown = unknown.or(Some(name)),
                None => {}
            }
        }
        if cells.is_empty() {
            return Err(format!("no field of the message is a column of table {}", table.name).into());
        }
        let policy = self.settings.unknown_fields;
        if let Some(name) = unknown.filter(|_| policy != UnknownFields::Ignore) {
            let cause = format!("table {} has no column '{name:.100}'; add it, or change unknownFields", table.name);
            return Err(if policy == UnknownFields::Wait { Refusal::Table(cause) } else { cause.into() });
        }
        cells.sort_unstable();
        match cells.windows(2).find(|pair| pair[0].0 == pair[1].0) {
            Some(pair) => Err(format!("two fields match the column {}", table.columns[pair[0].0].name).into()),
            None => Ok(cells),
        }
    }

    fn cell(&self, index: usize, field: &str, json: &str) -> Result<(usize, Option<String>), String> {
        let column = &self.table.columns[index];
        let by_precision = if (0..=3).contains(&column.modifier) { TimeUnit::Ms } else { TimeUnit::Us };
        let mut hint = self.hints.get(field).copied().unwrap_or_default();
        hint.unit = hint.unit.or(self.settings.time_unit).or_else(|| self.is_debezium.then_some(by_precision));
        let text =
            values::to_text(json, column.kind, hint).map_err(|cause| format!("column {}: {cause}", column.name))?;
        Ok((index, text))
    }

    fn key(&self, fields: &Fields<'_>) -> Result<Cells, String> {
        if self.table.key.is_empty() {
            return Err("a delete needs insertMode upsert and a table with a key".to_owned());
        }
        let cells = self.table.key.iter().map(|index| {
            let field = fields.0.iter().find(|(name, json)| *json != "null" && self.table.find(name) == Some(*index));
            let (name, json) =
                field.ok_or_else(|| format!("the key column {} has no value", self.table.columns[*index].name))?;
            self.cell(*index, name, json)
        });
        cells.collect()
    }

    /// The message's key is a JSON object, or the text of a single column.
    fn message_key(&mut self, message: &Message) -> Result<Cells, String> {
        let mut key = message.key.clone().ok_or("neither the message's value nor its key has the table's key")?;
        if message.key_is_binary {
            key = STANDARD
                .decode(key)
                .ok()
                .and_then(|key| String::from_utf8(key).ok())
                .ok_or("the message's key is not text")?;
        }
        match (self.unwrap(&key), &self.table.key[..]) {
            (Ok(Some(fields)), _) => self.key(&fields),
            (_, [index]) => Ok(vec![(*index, Some(key.clone()))]),
            _ => self.key(&Fields(Vec::new())),
        }
    }
}
