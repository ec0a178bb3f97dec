//! Message attributes for selectors and filters: properties, key and event time.
//!
//! [`Labels`] of an entry, or of each message of a batch ([`BatchLabels`]), read in place. The payload is neither decoded nor
//! copied.

use super::key::decode_key;
use super::view::{PayloadError, split_body};
use crate::protobuf::{FieldError, FieldReader, FieldValue, int32};
use bytes::Buf;
use std::borrow::Cow;

/// The properties, the key and the event time of one message.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Labels<'a> {
    /// Names and values in wire order; for a repeated name the last wins. Pairs that are not UTF-8 are left out.
    pub properties: Vec<(&'a str, &'a str)>,
    /// Base64-decoded if so flagged.
    pub key: Option<Cow<'a, [u8]>>,
    /// Unix milliseconds, given by the application.
    pub event_time_ms: Option<u64>,
}

/// Field numbers of one kind of metadata.
struct Fields {
    properties: u32,
    key: u32,
    key_b64: u32,
    event_time: u32,
    payload_bytes: u32,
}

/// For MessageMetadata, which has no payload size.
const ENTRY: Fields = Fields { properties: 4, key: 6, key_b64: 17, event_time: 12, payload_bytes: u32::MAX };
/// Of SingleMessageMetadata.
const SINGLE: Fields = Fields { properties: 1, key: 2, key_b64: 6, event_time: 5, payload_bytes: 3 };

impl<'a> Labels<'a> {
    /// The labels in an entry's own metadata. For a batch they apply to all of its messages, and are mostly absent.
    ///
    /// # Errors
    /// A truncated body, or metadata that is not valid protobuf.
    pub fn of_entry(body: &'a [u8]) -> Result<Self, PayloadError> {
        let (metadata, _) = split_body(body)?;
        read(metadata, &ENTRY).map(|(labels, _)| labels).map_err(PayloadError::MalformedMetadata)
    }
}

/// Reads a message's metadata; also returns its payload size, if present.
fn read<'a>(metadata: &'a [u8], numbers: &Fields) -> Result<(Labels<'a>, usize), FieldError> {
    let mut labels = Labels::default();
    let mut payload_bytes = 0;
    let mut key = None;
    let mut key_b64 = false;
    let mut fields = FieldReader::new(metadata);
    while let Some((number, value)) = fields.next()? {
        match value {
            FieldValue::Bytes(pair) if number == numbers.properties => labels.properties.extend(property(pair)?),
            FieldValue::Bytes(text) if number == numbers.key => key = Some(text),
            FieldValue::Varint(flag) if number == numbers.key_b64 => key_b64 = flag != 0,
            FieldValue::Varint(ms) if number == numbers.event_time => labels.event_time_ms = Some(ms),
            FieldValue::Varint(bytes) if number == numbers.payload_bytes => {
                payload_bytes = usize::try_from(int32(bytes)).map_err(|_| FieldError::Truncated)?;
            }
            _ => (),
        }
    }
    labels.key = key.map(|text| decode_key(text, key_b64));
    Ok((labels, payload_bytes))
}

/// A KeyValue; `None` when a part is no UTF-8.
fn property(pair: &[u8]) -> Result<Option<(&str, &str)>, FieldError> {
    let mut name = &[][..];
    let mut value = &[][..];
    let mut fields = FieldReader::new(pair);
    while let Some((number, found)) = fields.next()? {
        match (number, found) {
            (1, FieldValue::Bytes(bytes)) => name = bytes,
            (2, FieldValue::Bytes(bytes)) => value = bytes,
            _ => (),
        }
    }
    Ok(std::str::from_utf8(name).ok().zip(std::str::from_utf8(value).ok()))
}

/// Iterator over the labels of a batch that is neither compressed nor encrypted. Yields an error and ends if the batch is
/// malformed.
#[derive(Clone, Debug)]
pub struct BatchLabels<'a> {
    rest: &'a [u8],
}

impl<'a> BatchLabels<'a> {
    /// # Errors
    /// A body that ends too early.
    pub fn new(body: &'a [u8]) -> Result<Self, PayloadError> {
        split_body(body).map(|(_, rest)| Self { rest })
    }

    fn read(&mut self) -> Result<Labels<'a>, PayloadError> {
        let cut = |part| PayloadError::Truncated { part };
        let size = self.rest.try_get_u32().map_err(|_| cut("single metadata size"))?;
        let size = usize::try_from(size).map_err(|_| cut("single metadata"))?;
        let (metadata, rest) = self.rest.split_at_checked(size).ok_or_else(|| cut("single metadata"))?;
        let (labels, payload_bytes) = read(metadata, &SINGLE).map_err(PayloadError::MalformedMetadata)?;
        self.rest = rest.get(payload_bytes..).ok_or_else(|| cut("batched message"))?;
        Ok(labels)
    }
}

impl<'a> Iterator for BatchLabels<'a> {
    type Item = Result<Labels<'a>, PayloadError>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.rest.is_empty() {
            return None;
        }
        let labels = self.read();
        if labels.is_err() {
            self.rest = &[];
        }
        Some(labels)
    }
}
