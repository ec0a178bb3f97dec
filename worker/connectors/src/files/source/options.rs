//! The validated settings of the file source.

use crate::framework::{Error, Settings};
use encoding_rs::{Encoding, UTF_16BE, UTF_16LE};
use regex::{Regex, RegexBuilder};
use serde::de::Error as _;
use serde::{Deserialize, Deserializer};

#[derive(Clone, Copy, PartialEq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Format {
    Lines,
    Json,
    Csv,
}

#[derive(Clone, Copy, PartialEq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Quoting {
    Double,
    None,
}

#[derive(Clone, Copy, PartialEq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Escape {
    Backslash,
    None,
}

#[derive(Clone, Copy, PartialEq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum EmptyRows {
    Keep,
    Skip,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Options {
    pub(super) input_directory: String,
    #[serde(deserialize_with = "filter")]
    pub(super) file_filter: Regex,
    pub(super) format: Format,
    #[serde(deserialize_with = "encoding")]
    pub(super) encoding: &'static Encoding,
    #[serde(default, deserialize_with = "delimiter")]
    pub(super) delimiter: Option<u8>,
    pub(super) quoting: Option<Quoting>,
    pub(super) escape: Option<Escape>,
    pub(super) empty_rows: Option<EmptyRows>,
    pub(super) skip_lines: usize,
    pub(super) key_field: Option<String>,
    pub(super) polling_interval: u64,
    pub(super) last_line_timeout_ms: u64,
}

impl Options {
    pub(super) fn parse(settings: &Settings) -> Result<Self, Error> {
        let options: Self = crate::files::settings::parse(settings)?;
        if options.key_field.is_some() && options.format == Format::Lines {
            return Err(Error::new("keyField needs the format json or csv"));
        }
        let has_csv_setting = options.quoting.is_some() || options.escape.is_some() || options.empty_rows.is_some();
        if has_csv_setting && options.format != Format::Csv {
            return Err(Error::new("quoting, escape and emptyRows need the format csv"));
        }
        Ok(options)
    }
}

fn filter<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Regex, D::Error> {
    let pattern = Some(String::deserialize(deserializer)?).filter(|pattern| pattern.len() <= 1000);
    let regex =
        pattern.and_then(|pattern| RegexBuilder::new(&format!("^(?:{pattern})$")).size_limit(1 << 20).build().ok());
    regex.ok_or_else(|| {
        D::Error::custom(r"fileFilter must be a regular expression of at most 1000 bytes, such as .*\.csv")
    })
}

fn encoding<'de, D: Deserializer<'de>>(deserializer: D) -> Result<&'static Encoding, D::Error> {
    let label = String::deserialize(deserializer)?;
    let known = [label.replace('-', ""), label].iter().find_map(|label| Encoding::for_label(label.as_bytes()));
    known.filter(|encoding| encoding.is_ascii_compatible() || [UTF_16LE, UTF_16BE].contains(encoding)).ok_or_else(
        || D::Error::custom("the encoding is not supported; write one like utf-8, utf-16le or windows-1252"),
    )
}

fn delimiter<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<u8>, D::Error> {
    match String::deserialize(deserializer)?.as_bytes() {
        b"tab" | b"\\t" => Ok(Some(b'\t')),
        [byte] if !b"\"\r\n".contains(byte) => Ok(Some(*byte)),
        _ => Err(D::Error::custom("delimiter must be one ASCII character, or tab")),
    }
}
