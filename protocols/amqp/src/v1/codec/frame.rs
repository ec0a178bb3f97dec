//! Protocol headers and frames.

use super::decode::{Encoded, Fields};
use super::encode::Encode;
use crate::v1::error::{Error, Result, condition};
use crate::v1::limits::{FRAME_BYTES_MAX, FRAME_VALUES_MAX};
use bytes::{Bytes, BytesMut};

pub(crate) const AMQP_HEADER: &[u8] = b"AMQP\x00\x01\x00\x00";
pub(crate) const SASL_HEADER: &[u8] = b"AMQP\x03\x01\x00\x00";
pub(crate) const HEADER_BYTES: usize = 8;
pub(crate) const KEEP_ALIVE: &[u8] = &[0, 0, 0, 8, 2, 0, 0, 0];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Layer {
    Amqp = 0,
    Sasl = 1,
}

#[derive(Clone)]
pub(crate) struct Frame {
    pub(crate) channel: u16,
    pub(crate) body: Bytes,
}

impl Frame {
    /// Whether [`Self::read`] would consume input or find the frame too large.
    pub(crate) fn is_ready(input: &[u8]) -> bool {
        let size = input.first_chunk().map_or(0, |size| u32::from_be_bytes(*size) as usize);
        input.len() >= HEADER_BYTES && (size <= input.len() || size > FRAME_BYTES_MAX)
    }

    /// Takes the next complete frame, skipping empty ones.
    pub(crate) fn read(input: &mut BytesMut, layer: Layer) -> Result<Option<Self>> {
        while let Some(&[a, b, c, d, words, kind, high, low]) = input.first_chunk() {
            let size = u32::from_be_bytes([a, b, c, d]) as usize;
            let offset = usize::from(words) * 4;
            if size > FRAME_BYTES_MAX {
                let text = format!("a frame of {size} bytes exceeds the max-frame-size of {FRAME_BYTES_MAX}");
                return Err(Error::new(condition::FRAMING_ERROR, text));
            }
            if !(HEADER_BYTES..=size).contains(&offset) || kind != layer as u8 {
                return Err(Error::new(condition::FRAMING_ERROR, "a frame has an invalid size, data offset or type"));
            }
            if input.len() < size {
                break;
            }
            let body = input.split_to(size).freeze().slice(offset..);
            if !body.is_empty() {
                return Ok(Some(Self { channel: u16::from_be_bytes([high, low]), body }));
            }
        }
        Ok(None)
    }

    /// The validated performative, and the payload.
    pub(crate) fn parse(&self) -> Result<(Fields<'_>, &[u8])> {
        let mut rest = &self.body[..];
        let performative = Encoded::read(&mut rest)?;
        // The elements of an array may take no bytes.
        performative.validate(&mut FRAME_VALUES_MAX.min(self.body.len()))?;
        Ok((performative.get().ok_or_else(|| Error::decode("a frame does not start with a performative"))?, rest))
    }
}

pub(crate) fn write_frame(output: &mut Vec<u8>, layer: Layer, channel: u16, performative: &dyn Encode, payload: &[u8]) {
    let start = output.len();
    output.extend_from_slice(&[0, 0, 0, 0, 2, layer as u8]);
    output.extend_from_slice(&channel.to_be_bytes());
    performative.encode(output);
    output.extend_from_slice(payload);
    let size = (output.len() - start) as u32;
    output[start..start + 4].copy_from_slice(&size.to_be_bytes());
}
