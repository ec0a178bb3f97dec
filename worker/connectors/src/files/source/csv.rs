//! Reads the header and the records of a CSV file.

use super::fields::{AFTER_QUOTE, Dialect, Fields, Splitter};
use super::options::{EmptyRows, Escape, Options, Quoting};
use super::text::{Line, Lines};
use serde_json::{Map, Value};
use std::collections::BTreeSet;

const QUOTES: &str = "quotes around a whole field are removed, and others are kept; set quoting to none if the file has \
                      no quoting, or else to double";
const BACKSLASHES: &str = "backslashes are kept; set escape to backslash if they start escapes, or else to none";
const COMMENT: &str = "the first line is used as the header; if it is a comment, set skipLines, or else delimiter";
const HEADER: &str = "a row repeats the header, and is published; if files were concatenated, provide them separately";
const SPACES: &str = "quotes that follow a space are kept; remove the space after the delimiter, or set quoting";
const EMPTY_ROWS: &str = "rows whose fields are all empty are skipped; set emptyRows to keep or to skip";

/// What was assumed where the file can be read in two ways, and no setting decides.
pub(super) type Assumptions = BTreeSet<&'static str>;

pub(super) struct Csv<'o> {
    options: &'o Options,
    dialect: Dialect,
    pub(super) columns: Vec<String>,
    pub(super) assumptions: Assumptions,
    /// The header has no delimiter, so it may be a title.
    is_guess: bool,
}

/// The most frequent one outside quotes. A comma loses a tie, because names contain it more often.
fn detect_delimiter(first: &Line<'_>, mut lines: Lines<'_>, has_quoting: bool) -> Option<u8> {
    let mut text = if has_quoting { first.text.to_string() } else { first.text.replace('"', "") };
    let mut quotes = text.matches('"').count();
    while quotes % 2 == 1
        && let Some(line) = lines.next_line()
    {
        quotes += line.text.matches('"').count();
        text.push_str(&line.text);
    }
    let count =
        |delimiter: &u8| text.split('"').step_by(2).flat_map(str::bytes).filter(|byte| byte == delimiter).count();
    b"|,;\t".iter().copied().max_by_key(count).filter(|delimiter| count(delimiter) > 0)
}

impl<'o> Csv<'o> {
    /// `None` while the header is incomplete.
    pub(super) fn from_header(lines: &mut Lines<'_>, options: &'o Options) -> Option<Result<Self, String>> {
        let mut first = lines.next_filled()?;
        let mut delimiter = options.delimiter;
        // Excel's declaration.
        if let [b's', b'e', b'p', b'=', declared] = first.text.trim_matches(['\r', '\n', '"']).as_bytes() {
            delimiter = Some(*declared);
            first = lines.next_filled()?;
        }
        let has_quoting = options.quoting != Some(Quoting::None);
        let delimiter = delimiter.or_else(|| detect_delimiter(&first, *lines, has_quoting));
        let has_escapes = options.escape == Some(Escape::Backslash);
        let dialect = Dialect { delimiter: delimiter.map_or(',', char::from), has_quoting, has_escapes };
        let mut csv = Self {
            options,
            dialect,
            columns: Vec::new(),
            assumptions: Assumptions::new(),
            is_guess: delimiter.is_none(),
        };
        csv.assumptions.extend((csv.is_guess && first.text.starts_with(['#', '`'])).then_some(COMMENT));
        Some(csv.split(&first, lines, dialect)?.and_then(|names| csv.name_columns(names)).map(|()| csv))
    }

    fn name_columns(&mut self, names: Fields) -> Result<(), String> {
        let names: Vec<_> = names.into_iter().map(Option::unwrap_or_default).collect();
        if names.len() > 1 && names[1..].iter().all(String::is_empty) {
            return Err("the first row looks like a title; set skipLines to the number of rows above the header".into());
        }
        let mut taken = BTreeSet::new();
        for (name, number) in names.iter().map(|name| name.trim()).zip(1..) {
            let mut name = if name.is_empty() { format!("column_{number}") } else { name.to_owned() };
            while !taken.insert(name.clone()) {
                name = format!("{name}_{number}");
            }
            self.columns.push(name);
        }
        Ok(())
    }

    /// Whether the line has a field for each column if quotes are ordinary characters.
    pub(super) fn is_whole_row(&self, line: &Line<'_>) -> bool {
        self.columns.len() > 1 && line.text.matches(self.dialect.delimiter).count() + 1 == self.columns.len()
    }

    /// Spreadsheets quote the fields of tab-separated files, and databases do not.
    fn may_lack_quoting(&self) -> bool {
        self.dialect.delimiter == '\t' && self.options.quoting.is_none()
    }

    /// Reads the record that starts with `first`. `None` while it is incomplete.
    pub(super) fn fields(&mut self, first: &Line<'_>, lines: &mut Lines<'_>) -> Option<Result<Fields, String>> {
        let text = &first.text;
        let after_first = *lines;
        let is_escape = |after: &str| after.starts_with(['N', 'n', 'r', 't', '"', self.dialect.delimiter]);
        if self.options.escape.is_none() && (text.contains(r"\\") || text.split('\\').skip(1).any(is_escape)) {
            self.assumptions.insert(BACKSLASHES);
        }
        if self.may_lack_quoting() && (text.starts_with('"') || text.contains("\t\"")) {
            self.assumptions.insert(QUOTES);
        }
        let fields = self.split(first, lines, self.dialect);
        let has_failed = fields.as_ref().map_or(lines.is_final, Result::is_err);
        if has_failed && self.may_lack_quoting() && self.is_whole_row(first) && !text.contains("\\\"") {
            *lines = after_first;
            return self.split(first, lines, Dialect { has_quoting: false, ..self.dialect });
        }
        fields
    }

    fn split(&self, first: &Line<'_>, lines: &mut Lines<'_>, dialect: Dialect) -> Option<Result<Fields, String>> {
        let mut splitter = Splitter::default();
        let mut is_invalid = first.is_invalid;
        let mut is_complete = splitter.push_line(&first.text, dialect);
        let may_end_here =
            is_complete == Ok(false) && dialect.has_quoting && self.may_lack_quoting() && self.is_whole_row(first);
        while is_complete == Ok(false) {
            let line = lines.next_line()?;
            if may_end_here && self.is_whole_row(&line) && !line.text.starts_with('\t') {
                return Some(Err("a quoted field seems to contain other rows; set quoting and escape".into()));
            }
            is_invalid |= line.is_invalid;
            is_complete = splitter.push_line(&line.text, dialect);
        }
        let is_header = self.columns.is_empty();
        if splitter.has_text_after_quote && !is_header {
            return Some(Err(AFTER_QUOTE.into()));
        }
        Some(if is_invalid { Err(lines.invalid()) } else { is_complete.map(|_| splitter.fields) })
    }

    /// `None` for a row that is skipped.
    pub(super) fn row(&mut self, fields: Fields) -> Result<Option<Map<String, Value>>, String> {
        let found = fields.len();
        let expected = self.columns.len();
        let are_empty = |fields: &[Option<String>]| fields.iter().all(|field| field.as_deref() == Some(""));
        if are_empty(&fields) && self.options.empty_rows != Some(EmptyRows::Keep) {
            self.assumptions.extend(self.options.empty_rows.is_none().then_some(EMPTY_ROWS));
            return Ok(None);
        }
        if !fields.get(expected..).is_some_and(are_empty) {
            return Err(format!(
                "the row has {found} fields, and the header {expected}; check delimiter, quoting, escape and skipLines"
            ));
        }
        if self.is_guess && fields[0].as_ref().is_some_and(|field| field.contains([';', '\t', '|'])) {
            return Err("the row has a delimiter, and the header none; set skipLines or delimiter".into());
        }
        let texts = || fields.iter().map(|field| field.as_deref().unwrap_or_default());
        if texts().zip(&self.columns).all(|(text, name)| text.trim_start_matches('\u{feff}') == name) {
            self.assumptions.insert(HEADER);
        }
        if self.options.quoting.is_none() && texts().any(|text| text.starts_with(" \"")) {
            self.assumptions.insert(SPACES);
        }
        Ok(Some(self.columns.iter().cloned().zip(fields.into_iter().map(Value::from)).collect()))
    }
}
