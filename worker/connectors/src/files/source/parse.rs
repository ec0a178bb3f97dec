//! Turns a chunk of a file into messages and dead letters.

use super::csv::{Assumptions, Csv};
use super::indented::{self, Start};
use super::options::{Format, Options};
use super::position::{CHUNK_BYTES, Chunk, HEAD_BYTES, Position};
use super::text::Lines;
use crate::framework::Batch;
use bytes::Bytes;
use functions::message::Output;
use serde::de::IgnoredAny;
use serde_json::Value;
use serde_json::value::RawValue;
use std::collections::BTreeMap;

const BATCH_BYTES: usize = 2 << 20;
const KEY_BYTES_MAX: usize = 4096;
const UNFINISHED: &str = "the record exceeds 4 MiB, or has a quote that is not closed";
const WHOLE_ARRAY: &str = "an array on one line is one record; for a record per element, indent it or write JSON Lines";
const UNFINISHED_VALUE: &str =
    "the JSON value is not closed, or exceeds 4 MiB; complete it, or write an array of smaller ones";

/// A key and a value, or `None` for text between records.
type Record = Result<Option<(Option<String>, String)>, String>;

struct Parser<'a> {
    options: &'a Options,
    csv: Option<Csv<'a>>,
    is_in_array: bool,
    assumptions: Assumptions,
    /// The last record is JSON that spans lines, and its end was not found. What follows cannot be told from its parts.
    is_in_value: bool,
}

/// Advances `position`. `is_final` means that the chunk ends the file, which is not expected to grow. An error concerns the whole file.
pub(super) fn parse(
    options: &Options,
    chunk: &Chunk,
    is_final: bool,
    position: &mut Position,
    assumptions: &mut Assumptions,
) -> Result<Batch, String> {
    let is_short = chunk.head.len() < HEAD_BYTES;
    let mut head = Lines::detect(&chunk.head, options.encoding, is_final && is_short)?;
    let mut batch = Batch::default();
    let mut bytes = 0;
    let data = chunk.data();
    let Some(mut parser) = Parser::after_header(options, &mut head).transpose()? else {
        return if is_short && !is_final { Ok(batch) } else { Err("its first 64 KiB have no complete header".into()) };
    };
    let header = ((chunk.head.len() - head.rest.len()) as u64).saturating_sub(position.offset);
    let mut lines = Lines { rest: &data[header as usize..], is_final, ..head };
    parser.is_in_array = position.is_in_array;
    while bytes < BATCH_BYTES && !lines.rest.is_empty() {
        let start = lines.rest;
        let record = if position.is_in_line {
            lines.next_line().map(|_| Err(UNFINISHED.into()))
        } else {
            parser.record(&mut lines)
        };
        let offset = position.offset + (data.len() - start.len()) as u64;
        let may_grow = record.is_none() && !is_final && start.len() < CHUNK_BYTES;
        // The records before an error are published first.
        if may_grow || (parser.is_in_value && offset > position.offset) {
            lines.rest = start;
            break;
        }
        if parser.is_in_value {
            return Err(format!("at byte {offset}: {UNFINISHED_VALUE}"));
        }
        position.is_in_line = record.is_none() && lines.rest.len() == start.len();
        if position.is_in_line {
            lines.rest = &[];
        }
        let Some(record) = record.unwrap_or_else(|| Err(UNFINISHED.into())).transpose() else { continue };

        let properties = vec![("file.name".into(), position.name.clone()), ("file.offset".into(), offset.to_string())];
        let (key, value, cause) = match record {
            Ok((key, value)) => (key, value.into(), None),
            Err(cause) => (None, Bytes::copy_from_slice(&start[..start.len() - lines.rest.len()]), Some(cause)),
        };
        let message = Output { key, value: Some(value), properties, ..Output::default() };
        bytes += message.bytes();
        match cause {
            None => batch.messages.push(message),
            Some(cause) => batch.rejected.push((message, format!("{} at byte {offset}: {cause}", position.name))),
        }
    }
    position.is_in_array = parser.is_in_array;
    assumptions.extend(parser.csv.into_iter().flat_map(|csv| csv.assumptions).chain(parser.assumptions));
    chunk.advance(position, data.len() - lines.rest.len());
    Ok(batch)
}

impl<'a> Parser<'a> {
    /// `None` while the header is incomplete.
    fn after_header(options: &'a Options, lines: &mut Lines<'_>) -> Option<Result<Self, String>> {
        for _ in 0..options.skip_lines {
            lines.next_filled()?;
        }
        let parser =
            |csv| Self { options, csv, is_in_array: false, assumptions: Assumptions::new(), is_in_value: false };
        if options.format != Format::Csv {
            return Some(Ok(parser(None)));
        }
        Some(Csv::from_header(lines, options)?.and_then(|csv| match &options.key_field {
            Some(name) if !csv.columns.contains(name) => Err(format!("it has no column {name}; correct keyField")),
            _ => Ok(parser(Some(csv))),
        }))
    }

    /// `None` while the record is incomplete.
    fn record(&mut self, lines: &mut Lines<'_>) -> Option<Record> {
        let record = match self.options.format {
            Format::Json if self.is_in_array => self.element(lines)?,
            Format::Json => self.json_record(lines)?,
            Format::Csv | Format::Lines => self.text_record(lines)?,
        };
        Some(match record {
            Ok(Some((Some(key), _))) if key.len() > KEY_BYTES_MAX => {
                Err(format!("the key exceeds {KEY_BYTES_MAX} bytes"))
            }
            record => record,
        })
    }

    fn text_record(&mut self, lines: &mut Lines<'_>) -> Option<Record> {
        let line = lines.next_line()?;
        let key_field = self.options.key_field.as_deref();
        Some(match &mut self.csv {
            Some(csv) if !line.is_blank() || csv.is_whole_row(&line) => {
                csv.fields(&line, lines)?.and_then(|fields| csv.row(fields)).map(|row| {
                    let key = key_field.and_then(|name| row.as_ref()?.get(name)?.as_str()).map(str::to_owned);
                    Some((key, Value::Object(row?).to_string()))
                })
            }
            _ if line.is_blank() => Ok(None),
            _ if line.is_invalid => Err(lines.invalid()),
            _ => Ok(Some((None, line.text.trim_end_matches(['\r', '\n']).to_owned()))),
        })
    }

    fn json_record(&mut self, lines: &mut Lines<'_>) -> Option<Record> {
        let start = lines.rest;
        let line = lines.next_line()?;
        if line.is_blank() {
            return Some(Ok(None));
        }
        let text = line.text.trim_start_matches('\u{feff}').trim();
        let record = json(text, self.options.key_field.as_deref());
        self.assumptions.extend((record.is_ok() && text.starts_with("[{")).then_some(WHOLE_ARRAY));
        match if record.is_ok() { Start::Nothing } else { indented::start(text, *lines)? } {
            Start::Nothing if line.is_invalid => Some(Err(lines.invalid())),
            Start::Nothing => Some(record),
            Start::Value => {
                lines.rest = start;
                self.indented_value(lines)
            }
            Start::Array => {
                lines.rest = start;
                self.is_in_array = true;
                while lines.next_unit()? != '[' {}
                Some(Ok(None))
            }
        }
    }

    fn element(&mut self, lines: &mut Lines<'_>) -> Option<Record> {
        let start = lines.rest;
        match lines.next_unit()? {
            ' ' | '\t' | '\r' | '\n' | ',' => {}
            ']' => self.is_in_array = false,
            _ => {
                lines.rest = start;
                return self.indented_value(lines);
            }
        }
        Some(Ok(None))
    }

    fn indented_value(&mut self, lines: &mut Lines<'_>) -> Option<Record> {
        let value = indented::value(lines);
        self.is_in_value = value.is_none();
        Some(value?.and_then(|text| json(&text, self.options.key_field.as_deref())))
    }
}

fn json(text: &str, key_field: Option<&str>) -> Record {
    serde_json::from_str::<IgnoredAny>(text).map_err(|error| format!("each line must be one JSON value: {error}"))?;
    let key = key_field.map(|name| {
        let fields: BTreeMap<String, &RawValue> = serde_json::from_str(text).unwrap_or_default();
        let json = fields.get(name).ok_or_else(|| format!("the record lacks the keyField {name}"))?.get();
        Ok::<_, String>(serde_json::from_str(json).unwrap_or_else(|_| json.to_owned()))
    });
    Ok(Some((key.transpose()?, text.to_owned())))
}
