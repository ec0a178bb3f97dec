//! Encodes messages as lines, JSON Lines or Parquet.

use crate::framework::Error;
use arrow_array::{ArrayRef, RecordBatch, StringArray, TimestampMillisecondArray};
use functions::message::{Message, Schema};
use functions::records::Decoder;
use parquet::arrow::ArrowWriter;
use parquet::basic::Compression;
use parquet::file::properties::WriterProperties;
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::{Value, json};
use std::sync::Arc;
use tokio::task::coop::consume_budget;

/// Decoded rows can be far larger than their payloads.
const FILE_BYTES: usize = 64 << 20;
const SLICE_ROWS: usize = 2048;
const METADATA: [&str; 4] = ["__key", "__message_id", "__publish_time", "__properties"];

#[derive(Clone, Copy, PartialEq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Format {
    Lines,
    Json,
    Parquet,
}

#[derive(Clone, Copy)]
pub(super) struct Layout {
    pub(super) format: Format,
    pub(super) with_metadata: bool,
}

#[derive(Default)]
pub(super) struct Encoded<'m> {
    pub(super) content: Vec<u8>,
    /// The leading messages that are in `content` or `rejected`; at least one.
    pub(super) count: usize,
    pub(super) rejected: Vec<(&'m Message, String)>,
}

/// Of the most recent schemas.
type Decoders = Vec<(Arc<Schema>, Result<Decoder, String>)>;

impl Layout {
    pub(super) fn extension(self) -> &'static str {
        match self.format {
            Format::Lines => "txt",
            Format::Json => "jsonl",
            Format::Parquet => "parquet",
        }
    }

    /// `messages` is not empty.
    pub(super) async fn encode<'m>(self, messages: &[&'m Message]) -> Result<Encoded<'m>, Error> {
        if self.format == Format::Parquet {
            return self.parquet(messages).await;
        }
        let mut encoded = Encoded::default();
        let mut decoders = Decoders::new();
        while let Some(&message) = messages.get(encoded.count).filter(|_| encoded.content.len() < FILE_BYTES) {
            encoded.count += 1;
            match self.line(message, &mut decoders, &mut encoded.content) {
                Ok(()) => encoded.content.push(b'\n'),
                Err(cause) => encoded.rejected.push((message, cause)),
            }
            consume_budget().await;
        }
        Ok(encoded)
    }

    fn line(self, message: &Message, decoders: &mut Decoders, out: &mut Vec<u8>) -> Result<(), String> {
        if self.format == Format::Lines {
            out.extend_from_slice(message.value.as_deref().unwrap_or_default());
            return Ok(());
        }
        let mut line = to_json(message, decoders)?;
        if self.with_metadata {
            let key = json!(message.key);
            let id = message.id;
            let time = message.publish_time_ms;
            let properties = properties(message);
            line = format!(
                r#"{{"key":{key},"messageId":"{id}","publishTime":{time},"properties":{properties},"value":{line}}}"#
            );
        }
        out.extend_from_slice(line.as_bytes());
        Ok(())
    }

    /// A file has one schema.
    async fn parquet<'m>(self, messages: &[&'m Message]) -> Result<Encoded<'m>, Error> {
        let schema = messages.iter().find(|message| message.value.is_some()).and_then(|message| message.schema.clone());
        let mut decoder = Decoder::new(schema.as_deref()).and_then(|decoder| self.accept(decoder));
        let mut encoded = Encoded::default();
        let mut rows = Vec::new();
        for &message in messages {
            let is_full = decoder.as_ref().is_ok_and(|decoder| decoder.bytes() >= FILE_BYTES);
            if is_full || (message.value.is_some() && message.schema != schema) {
                break;
            }
            encoded.count += 1;
            match decoder.as_mut().map_err(|cause| cause.clone()).and_then(|own| own.append(message.value.as_deref())) {
                Ok(()) => rows.push(message),
                Err(cause) => encoded.rejected.push((message, cause)),
            }
            consume_budget().await;
        }
        let Ok(mut decoder) = decoder else { return Ok(encoded) };
        let batch = self.columns(&mut decoder, &rows)?;
        let properties = WriterProperties::builder().set_compression(Compression::SNAPPY).build();
        let mut writer =
            Box::new(ArrowWriter::try_new(Vec::new(), batch.schema(), Some(properties)).map_err(Error::new)?);
        for start in (0..rows.len()).step_by(SLICE_ROWS) {
            writer.write(&batch.slice(start, SLICE_ROWS.min(rows.len() - start))).map_err(Error::new)?;
            tokio::task::yield_now().await;
        }
        encoded.content = writer.into_inner().map_err(Error::new)?;
        Ok(encoded)
    }

    fn accept(self, decoder: Decoder) -> Result<Decoder, String> {
        match METADATA.iter().find(|name| self.with_metadata && decoder.fields().find(name).is_some()) {
            Some(name) => Err(format!("the schema has a field {name}; turn withMetadata off")),
            None => Ok(decoder),
        }
    }

    fn columns(self, decoder: &mut Decoder, rows: &[&Message]) -> Result<RecordBatch, Error> {
        let mut arrays = decoder.finish()?;
        if self.with_metadata {
            let texts = |read: fn(&Message) -> Option<String>| -> ArrayRef {
                Arc::new(rows.iter().map(|row| read(row)).collect::<StringArray>())
            };
            let times =
                TimestampMillisecondArray::from_iter_values(rows.iter().map(|row| row.publish_time_ms.cast_signed()));
            arrays.extend([
                texts(|row| row.key.clone()),
                texts(|row| Some(row.id.to_string())),
                Arc::new(times.with_timezone_utc()),
                texts(|row| Some(properties(row).to_string())),
            ]);
        }
        let names = decoder.fields().iter().map(|field| field.name().as_str()).chain(METADATA);
        RecordBatch::try_from_iter_with_nullable(names.zip(arrays).map(|(name, array)| (name, array, true)))
            .map_err(Error::new)
    }
}

fn properties(message: &Message) -> Value {
    message.properties.iter().cloned().collect()
}

fn to_json(message: &Message, decoders: &mut Decoders) -> Result<String, String> {
    let Some(payload) = message.value.as_deref() else { return Ok("null".to_owned()) };
    let Some(schema) = message.schema.as_ref().filter(|schema| !matches!(&*schema.kind, "NONE" | "BYTES" | "JSON"))
    else {
        let text = str::from_utf8(payload).ok().map(|text| text.trim_start_matches('\u{feff}').trim());
        let json = text
            .map(|text| if text.is_empty() { "null" } else { text })
            .filter(|text| serde_json::from_str::<IgnoredAny>(text).is_ok());
        // JSON has line breaks only between tokens.
        return Ok(json
            .ok_or("the value is not JSON; publish it with a schema, or use the format lines")?
            .replace(['\r', '\n'], " "));
    };
    let index = decoders.iter().position(|(own, _)| own == schema).unwrap_or_else(|| {
        decoders.truncate(15);
        decoders.insert(0, (Arc::clone(schema), Decoder::new(Some(schema))));
        0
    });
    Ok(decoders[index].1.as_ref().map_err(String::clone)?.to_json(payload)?.to_string())
}
