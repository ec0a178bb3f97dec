//! The Prometheus text format, rendered in chunks from tables of values. With 10,000 topics the text is 80 MB and the values a
//! tenth of that.
//!
//! **Invariants**
//! - M1  a family's lines are contiguous under a single HELP and TYPE; families are sorted by name.

use super::columns::Column;
use std::collections::BTreeMap;
use std::fmt::Write;
use std::sync::Arc;

/// A chunk ends after the line that reaches this size.
const CHUNK_BYTES: usize = 64 * 1024;

/// Formatted `key="value"` pairs.
#[derive(Clone, Default)]
pub struct Labels(String);

impl Labels {
    /// Returns these labels plus one more.
    #[must_use]
    pub fn and(&self, key: &str, text: &str) -> Self {
        let mut all = String::with_capacity(self.0.len() + key.len() + text.len() + 4);
        all.extend([self.0.as_str(), if self.0.is_empty() { "" } else { "," }, key, "=\""]);
        for c in text.chars() {
            match c {
                '\\' => all.push_str("\\\\"),
                '"' => all.push_str("\\\""),
                '\n' => all.push_str("\\n"),
                c => all.push(c),
            }
        }
        all.push('"');
        Self(all)
    }

    pub fn into_text(self) -> String {
        self.0
    }
}

/// For each line, the text between the family name and the value, in one allocation.
#[derive(Clone, Default)]
struct Rows {
    text: String,
    ends: Vec<usize>,
}

impl Rows {
    fn push(&mut self, suffix: &str, labels: &Labels) {
        self.text.extend([suffix, "{", labels.0.as_str(), "} "]);
        self.ends.push(self.text.len());
    }

    fn get(&self, row: usize) -> &str {
        &self.text[row.checked_sub(1).map_or(0, |before| self.ends[before])..self.ends[row]]
    }
}

/// Families that have the same sets of labels.
pub(super) struct Table<T: 'static> {
    columns: &'static [Column<T>],
    rows: Rows,
    /// Column-major, in output order.
    values: Vec<Vec<f64>>,
}

impl<T> Table<T> {
    pub(super) fn new(columns: &'static [Column<T>]) -> Self {
        Self { columns, rows: Rows::default(), values: vec![Vec::new(); columns.len()] }
    }

    /// Adds one row that aggregates all `members`; no row if there are none.
    pub(super) fn add<'a>(&mut self, labels: &Labels, members: impl IntoIterator<Item = &'a T>) {
        let mut members = members.into_iter();
        let Some(first) = members.next() else { return };
        let row = self.rows.ends.len();
        self.rows.push("", labels);
        self.columns.iter().zip(&mut self.values).for_each(|(column, values)| values.push((column.value)(first)));
        for member in members {
            for (column, values) in self.columns.iter().zip(&mut self.values) {
                values[row] = (column.merge)(values[row], (column.value)(member));
            }
        }
    }
}

struct Family {
    kind: &'static str,
    help: &'static str,
    rows: Arc<Rows>,
    values: Vec<f64>,
}

/// All families of a page; as an iterator, its text.
#[derive(Default)]
pub(super) struct Families {
    /// The first family is the one being written (M1).
    by_name: BTreeMap<&'static str, Family>,
    /// The next row of that family.
    row: usize,
}

impl Families {
    pub(super) fn add_table<T>(&mut self, table: Table<T>) {
        let rows = Arc::new(table.rows);
        for (Column { name, help, .. }, values) in table.columns.iter().zip(table.values) {
            if !values.is_empty() {
                let before =
                    self.by_name.insert(name, Family { kind: kind_of(name), help, rows: Arc::clone(&rows), values });
                assert!(before.is_none(), "Families M1: {name} is in two tables");
            }
        }
    }

    /// Adds one sample.
    pub(super) fn add(&mut self, name: &'static str, help: &'static str, labels: &Labels, value: f64) {
        self.family(name, kind_of(name), help).push("", labels, value);
    }

    /// One line of a summary, whose name may have a suffix.
    pub(super) fn add_summary(
        &mut self,
        name: &'static str,
        help: &'static str,
        suffix: &str,
        labels: &Labels,
        value: f64,
    ) {
        self.family(name, "summary", help).push(suffix, labels, value);
    }

    /// Adds one sample to each of these families.
    pub(super) fn add_row<T>(&mut self, columns: &[Column<T>], labels: &Labels, of: &T) {
        columns.iter().for_each(|column| self.add(column.name, column.help, labels, (column.value)(of)));
    }

    pub(super) fn series(&self) -> usize {
        self.by_name.values().map(|family| family.values.len()).sum()
    }

    fn family(&mut self, name: &'static str, kind: &'static str, help: &'static str) -> &mut Family {
        self.by_name.entry(name).or_insert_with(|| Family { kind, help, rows: Arc::default(), values: Vec::new() })
    }
}

impl Family {
    fn push(&mut self, suffix: &str, labels: &Labels, value: f64) {
        Arc::make_mut(&mut self.rows).push(suffix, labels);
        self.values.push(value);
    }
}

/// Prometheus keeps `_total` for counters and `_count` for summaries. Names of Pulsar and BookKeeper that break this rule are
/// declared without a type, which changes nothing for queries.
fn kind_of(name: &str) -> &'static str {
    if name == "pulsar_txn_tb_active_total" {
        "untyped" // A gauge, despite Pulsar's name for it.
    } else if name.ends_with("_total") {
        "counter"
    } else if name.ends_with("_count") || name.ends_with("_times") || name.starts_with("replication_worker_") {
        "untyped"
    } else {
        "gauge"
    }
}

impl Iterator for Families {
    type Item = String;

    fn next(&mut self) -> Option<String> {
        let mut text = String::with_capacity(CHUNK_BYTES + CHUNK_BYTES / 16);
        while text.len() < CHUNK_BYTES
            && let Some((name, family)) = self.by_name.first_key_value()
        {
            if self.row == 0 {
                // Writing to a String cannot fail.
                let _ = writeln!(text, "# HELP {name} {}\n# TYPE {name} {}", family.help, family.kind);
            }
            text.push_str(name);
            text.push_str(family.rows.get(self.row));
            write_value(family.values[self.row], &mut text);
            self.row += 1;
            if self.row == family.values.len() {
                self.row = 0;
                self.by_name.pop_first();
            }
        }
        (!text.is_empty()).then_some(text)
    }
}

fn write_value(value: f64, text: &mut String) {
    // Most values are integers, which format several times faster.
    let whole = value as i64;
    if whole as f64 == value {
        text.push_str(itoa::Buffer::new().format(whole));
    } else {
        let _ = write!(text, "{value}");
    }
    text.push('\n');
}
