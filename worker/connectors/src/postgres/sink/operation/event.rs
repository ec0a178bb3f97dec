//! Converts change events.

use super::{Action, Cells, Change, Converter, Outcome, Refusal};
use crate::postgres::settings::InsertMode;
use crate::postgres::sink::fields::Fields;
use crate::postgres::sink::table::Table;
use functions::changes::MIRROR;
use functions::message::{INPUT_TOPIC, Message};

/// If so, the message is not ordered with those of other keys.
pub(super) fn is_partitioned(message: &Message) -> bool {
    let partition = || message.property(INPUT_TOPIC)?.rsplit_once("-partition-")?.1.parse::<u32>().ok();
    message.id.partition >= 0 || partition().is_some()
}

impl Converter<'_> {
    pub(super) fn event(&mut self, message: &Message, op: &str, event: &Fields<'_>) -> Outcome {
        if op == "e"
            && let Some(cause) = message.property(functions::changes::STOPPED)
        {
            self.warnings.insert(format!("the copy gets no more changes: {cause:.600}"));
            return Ok(None);
        }
        let source = event.object("source");
        let origin = |name| source.as_ref().and_then(|source| source.text(name));
        self.is_copy = true;
        self.is_snapshot = op == "r";
        if !self.accepts(origin("schema").as_deref().unwrap_or("public"), &origin("table").unwrap_or_default())? {
            return Ok(None);
        }
        self.is_debezium = origin("connector").is_some_and(|name| name == "postgresql");
        self.choose_key(message)?;
        let appends = self.settings.insert_mode == InsertMode::Insert;
        let before = event.get("before").filter(|json| *json != "null").and_then(|json| Fields::parse(json).ok());
        let has_no_keys = self.key.is_empty() && message.key.is_none() && self.is_verified() && !self.table.is_view;
        Ok(Some(match (op, before) {
            ("u", Some(before)) if has_no_keys => {
                Change { old: self.row(&before)?, ..Change::new(Action::UpdateOne, self.after(event)?) }
            }
            ("d", Some(before)) if has_no_keys => {
                Change { old: self.row(&before)?, ..Change::new(Action::DeleteOne, Vec::new()) }
            }
            ("u", _) if self.key.is_empty() && !appends => {
                return Err("an update needs a key; add a primary key".into());
            }
            ("u", before) if self.is_verified() => self.update(event, before)?,
            ("c" | "r" | "u", _) => Change::new(Action::Write, self.after(event)?),
            ("d", Some(before)) => Change::new(Action::Delete, self.key_of(&before)?),
            ("d", None) => Change::new(Action::Delete, self.message_key(message)?),
            ("t", _) => self.truncation(message, source.as_ref().and_then(|source| source.get("txId")) == Some("0"))?,
            _ => return Err(format!("the change event has the unknown op '{op:.20}'").into()),
        }))
    }

    /// With `is_reinserted`, a snapshot follows.
    pub(super) fn truncation(&mut self, message: &Message, is_reinserted: bool) -> Result<Change, Refusal> {
        self.is_copy = true;
        self.has_chosen_key = false;
        if self.settings.insert_mode == InsertMode::Insert {
            return Err("insertMode insert does not apply a truncation".into());
        }
        // The source of a mirror writes only one partition.
        if is_partitioned(message) && (message.property(MIRROR).is_none() || message.property(INPUT_TOPIC).is_some()) {
            let cause = "a truncation is not ordered with the topic's other partitions; empty the copy and start again with a topic \
                without partitions";
            return Err(self.mismatch(cause.to_owned()));
        }
        Ok(Change { is_reinserted, ..Change::new(Action::Truncate, Vec::new()) })
    }

    fn after(&mut self, event: &Fields<'_>) -> Result<Cells, Refusal> {
        let after = event.object("after").ok_or("the change event has no row in 'after'")?;
        let cells = self.row(&after)?;
        if cells.len() < self.table.columns.len() {
            self.check_complete(&after)?;
        }
        Ok(cells)
    }

    fn update(&mut self, event: &Fields<'_>, before: Option<Fields<'_>>) -> Result<Change, Refusal> {
        let cells = self.after(event)?;
        let has_key = self.key.iter().all(|index| cells.binary_search_by_key(index, |cell| cell.0).is_ok());
        Ok(match before.and_then(|before| self.key_of(&before).ok()) {
            // The target has another key than the source.
            Some(old) if has_key && !old.iter().all(|cell| cells.contains(cell)) => {
                Change { old, ..Change::new(Action::Move { replaces: false }, cells) }
            }
            _ if has_key && self.has_placeholder => Change::new(Action::Update, cells),
            _ => Change::new(Action::Write, cells),
        })
    }

    /// Identifies rows as the source does, if the table has that unique index. A source's key changes only with a truncation.
    pub(super) fn choose_key(&mut self, message: &Message) -> Result<(), Refusal> {
        let table = self.table;
        let settings = self.settings;
        if self.has_chosen_key
            || !self.is_copy
            || !settings.key.is_empty()
            || settings.insert_mode == InsertMode::Insert
        {
            return Ok(());
        }
        let fields = message.key.as_deref().and_then(|key| Fields::parse(key).ok());
        let columns = fields.and_then(|fields| fields.0.iter().map(|(name, _)| table.find(name)).collect());
        let mut wanted: Vec<usize> = columns.unwrap_or_default();
        wanted.sort_unstable();
        self.key = table.unique_keys.iter().find(|key| **key == wanted && self.is_verified()).unwrap_or(&table.key);
        if !wanted.is_empty() && !self.key.is_empty() && self.key != wanted {
            let names: Vec<_> = wanted.iter().map(|index| table.columns[*index].name.as_str()).collect();
            let cause = format!(
                "table {} lacks the source's key ({}); make it the primary key, or name another in the setting key",
                table.name,
                names.join(", ")
            );
            // A part of the key would merge rows.
            if self.key.iter().all(|index| wanted.contains(index)) && self.is_verified() {
                return Err(self.mismatch(cause));
            }
            self.warnings.insert(cause);
        }
        self.has_chosen_key = true;
        Ok(())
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
}
