//! Reads the header and the records of a CSV file.

use super::text::{Line, Lines};
use csv_core::{ReadRecordResult, Reader, ReaderBuilder};
use serde_json::{Map, Value};
use std::collections::BTreeSet;

const COLUMNS_MAX: usize = 2000;

pub(super) struct Csv {
    reader: Reader,
    ends: Vec<usize>,
    pub(super) columns: Vec<String>,
    /// The header has no delimiter, so it may be a title.
    is_guess: bool,
}

/// The most frequent one outside quotes. A comma loses a tie, because names contain it more often.
fn detect_delimiter(first: &Line<'_>, mut lines: Lines<'_>) -> Option<u8> {
    let (mut text, mut quotes) = (first.text.to_string(), first.text.matches('"').count());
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

impl Csv {
    /// `None` while the header is incomplete.
    pub(super) fn from_header(lines: &mut Lines<'_>, mut delimiter: Option<u8>) -> Option<Result<Self, String>> {
        let mut first = lines.next_filled()?;
        // Excel's declaration.
        if let [b's', b'e', b'p', b'=', declared] = first.text.trim_matches(['\r', '\n', '"']).as_bytes() {
            delimiter = Some(*declared);
            first = lines.next_filled()?;
        }
        let delimiter = delimiter.or_else(|| detect_delimiter(&first, *lines));
        let reader = ReaderBuilder::new().delimiter(delimiter.unwrap_or(b',')).build();
        let mut csv = Self { reader, ends: vec![0; COLUMNS_MAX], columns: Vec::new(), is_guess: delimiter.is_none() };
        Some(csv.fields(first, lines)?.and_then(|names| csv.name_columns(&names)).map(|()| csv))
    }

    fn name_columns(&mut self, names: &[String]) -> Result<(), String> {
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

    /// Reads the record that starts with `line`. `None` while it is incomplete.
    pub(super) fn fields<'a>(
        &mut self,
        mut line: Line<'a>,
        lines: &mut Lines<'a>,
    ) -> Option<Result<Vec<String>, String>> {
        let (mut text, mut length, mut count, mut is_invalid) = (Vec::new(), 0, 0, false);
        self.reader.reset();
        loop {
            is_invalid |= line.is_invalid;
            if !line.text.ends_with(['\r', '\n']) {
                line.text.to_mut().push('\n');
            }
            text.resize(length + line.text.len() + 1, 0);
            let (result, _, written, ended) =
                self.reader.read_record(line.text.as_bytes(), &mut text[length..], &mut self.ends[count..]);
            (length, count) = (length + written, count + ended);
            match result {
                ReadRecordResult::InputEmpty => line = lines.next_line()?,
                ReadRecordResult::Record if is_invalid => return Some(Err(lines.invalid())),
                ReadRecordResult::Record => break,
                _ => return Some(Err(format!("a row has at most {COLUMNS_MAX} fields"))),
            }
        }
        let ranges = std::iter::once(&0).chain(&self.ends).zip(&self.ends[..count]);
        Some(Ok(ranges.map(|(start, end)| String::from_utf8_lossy(&text[*start..*end]).into_owned()).collect()))
    }

    /// `None` for a spreadsheet's empty row.
    pub(super) fn row(&self, fields: Vec<String>) -> Result<Option<Map<String, Value>>, String> {
        let (found, expected) = (fields.len(), self.columns.len());
        if fields.iter().all(String::is_empty) {
            return Ok(None);
        }
        if fields.get(expected..).is_none_or(|surplus| surplus.iter().any(|field| !field.is_empty())) {
            return Err(format!(
                "the row has {found} fields, and the header {expected}; check delimiter and skipLines"
            ));
        }
        if self.is_guess && fields[0].contains([';', '\t', '|']) {
            return Err("the row has a delimiter, and the header none; set skipLines or delimiter".into());
        }
        Ok(Some(self.columns.iter().cloned().zip(fields.into_iter().map(Value::String)).collect()))
    }
}
