//! Turns a chunk of a file into messages and dead letters.

use super::csv::Csv;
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

/// A key and a value, or `None` for an empty line.
type Record = Result<Option<(Option<String>, String)>, String>;

struct Parser<'a> {
    options: &'a Options,
    csv: Option<Csv>,
}

/// Advances `position`. `is_final` means that the chunk ends the file, which is not expected to grow. An error concerns the whole file.
pub(super) fn parse(
    options: &Options,
    chunk: &Chunk,
    is_final: bool,
    position: &mut Position,
) -> Result<Batch, String> {
    let is_short = chunk.head.len() < HEAD_BYTES;
    let mut head = Lines::detect(&chunk.head, options.encoding, is_final && is_short)?;
    let (mut batch, mut bytes, data) = (Batch::default(), 0, chunk.data());
    let Some(mut parser) = Parser::after_header(options, &mut head).transpose()? else {
        return if is_short && !is_final { Ok(batch) } else { Err("its first 64 KiB have no complete header".into()) };
    };
    let header = ((chunk.head.len() - head.rest.len()) as u64).saturating_sub(position.offset);
    let mut lines = Lines { rest: &data[header as usize..], is_final, ..head };
    while bytes < BATCH_BYTES && !lines.rest.is_empty() {
        let start = lines.rest;
        let record = if position.is_in_line {
            lines.next_line().map(|_| Err(UNFINISHED.into()))
        } else {
            parser.record(&mut lines)
        };
        if record.is_none() && !is_final && start.len() < CHUNK_BYTES {
            lines.rest = start;
            break;
        }
        position.is_in_line = record.is_none() && lines.rest.len() == start.len();
        if position.is_in_line {
            lines.rest = &[];
        }
        let Some(record) = record.unwrap_or_else(|| Err(UNFINISHED.into())).transpose() else { continue };
        let offset = position.offset + (data.len() - start.len()) as u64;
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
    chunk.advance(position, data.len() - lines.rest.len());
    Ok(batch)
}

impl<'a> Parser<'a> {
    /// `None` while the header is incomplete.
    fn after_header(options: &'a Options, lines: &mut Lines<'_>) -> Option<Result<Self, String>> {
        for _ in 0..options.skip_lines {
            lines.next_filled()?;
        }
        if options.format != Format::Csv {
            return Some(Ok(Self { options, csv: None }));
        }
        Some(Csv::from_header(lines, options.delimiter)?.and_then(|csv| match &options.key_field {
            Some(name) if !csv.columns.contains(name) => Err(format!("it has no column {name}; correct keyField")),
            _ => Ok(Self { options, csv: Some(csv) }),
        }))
    }

    /// `None` while the record is incomplete.
    fn record(&mut self, lines: &mut Lines<'_>) -> Option<Record> {
        let (line, key_field) = (lines.next_line()?, self.options.key_field.as_deref());
        let record = match &mut self.csv {
            _ if line.is_blank() => Ok(None),
            Some(csv) => csv.fields(line, lines)?.and_then(|fields| csv.row(fields)).map(|row| {
                let key = key_field.and_then(|name| row.as_ref()?.get(name)?.as_str()).map(str::to_owned);
                Some((key, Value::Object(row?).to_string()))
            }),
            None if line.is_invalid => Err(lines.invalid()),
            None if self.options.format == Format::Json => {
                json(line.text.trim_start_matches('\u{feff}').trim(), key_field)
            }
            None => Ok(Some((None, line.text.trim_end_matches(['\r', '\n']).to_owned()))),
        };
        Some(match record {
            Ok(Some((Some(key), _))) if key.len() > KEY_BYTES_MAX => {
                Err(format!("the key exceeds {KEY_BYTES_MAX} bytes"))
            }
            record => record,
        })
    }
}

fn json(text: &str, key_field: Option<&str>) -> Record {
    serde_json::from_str::<IgnoredAny>(text).map_err(|error| format!("each line must be one JSON value: {error}"))?;
    let key = key_field.map(|name| {
        let fields: BTreeMap<String, &RawValue> = serde_json::from_str(text).unwrap_or_default();
        let json = fields.get(name).ok_or_else(|| format!("the line lacks the keyField {name}"))?.get();
        Ok::<_, String>(serde_json::from_str(json).unwrap_or_else(|_| json.to_owned()))
    });
    Ok(Some((key.transpose()?, text.to_owned())))
}
