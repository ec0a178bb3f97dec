//! Kafka's four codecs. Their framing differs from Pulsar's, and a batch does not declare its uncompressed size.

use super::RECORDS_BYTES_MAX;
use crate::error::EntryError;
use bytes::Buf;
use ruzstd::decoding::StreamingDecoder;
use std::borrow::Cow;
use std::io::{Read, Write};

pub(super) const GZIP: u16 = 1;
const SNAPPY: u16 = 2;
const LZ4: u16 = 3;
const ZSTD: u16 = 4;

const CORRUPT: EntryError = EntryError::InvalidBatch("its records cannot be decompressed");
const TOO_LARGE: EntryError = EntryError::BatchTooLarge { max: RECORDS_BYTES_MAX, unit: "bytes when decompressed" };

/// Starts the framing of Java's Snappy library. Two u32 versions follow, then blocks with a u32 length each.
const XERIAL_MAGIC: &[u8] = b"\x82SNAPPY\0";
/// Snappy's best case is 64 bytes from 3, so a block that declares more is corrupt.
const SNAPPY_RATIO_MAX: usize = 22;

/// Decompresses with the codec of this number in a batch's attributes.
///
/// # Errors
/// The input is corrupt, or the result is larger than [`RECORDS_BYTES_MAX`].
pub fn decompress(codec: u16, mut input: &[u8]) -> Result<Cow<'_, [u8]>, EntryError> {
    let output = match codec {
        0 => return Ok(Cow::Borrowed(input)),
        SNAPPY => return unsnappy(input).map(Cow::Owned),
        GZIP => read_bounded(flate2::bufread::GzDecoder::new(&mut input))?,
        LZ4 => read_bounded(lz4_flex::frame::FrameDecoder::new(&mut input))?,
        ZSTD => {
            // The decoder fills its window before it returns anything.
            let decoder = StreamingDecoder::new_with_max_window_size(&mut input, RECORDS_BYTES_MAX as u64);
            read_bounded(decoder.map_err(|_| CORRUPT)?)?
        }
        _ => return Err(EntryError::InvalidBatch("its codec is unknown; use gzip, snappy, lz4 or zstd")),
    };
    // Consumers would read a second frame, which has not been checked.
    if input.is_empty() { Ok(Cow::Owned(output)) } else { Err(CORRUPT) }
}

fn read_bounded(decoder: impl Read) -> Result<Vec<u8>, EntryError> {
    let mut output = Vec::new();
    decoder.take(RECORDS_BYTES_MAX as u64 + 1).read_to_end(&mut output).map_err(|_| CORRUPT)?;
    if output.len() > RECORDS_BYTES_MAX { Err(TOO_LARGE) } else { Ok(output) }
}

fn unsnappy(input: &[u8]) -> Result<Vec<u8>, EntryError> {
    let mut output = Vec::new();
    let Some(framed) = input.strip_prefix(XERIAL_MAGIC) else {
        return append_snappy_block(input, &mut output).map(|()| output);
    };
    let mut rest = framed.get(8..).ok_or(CORRUPT)?;
    while !rest.is_empty() {
        let length = rest.try_get_u32().map_err(|_| CORRUPT)?;
        append_snappy_block(rest.split_off(..length as usize).ok_or(CORRUPT)?, &mut output)?;
    }
    Ok(output)
}

fn append_snappy_block(block: &[u8], output: &mut Vec<u8>) -> Result<(), EntryError> {
    let size = snap::raw::decompress_len(block).ok().filter(|size| size / SNAPPY_RATIO_MAX <= block.len());
    let start = output.len();
    let size = size.ok_or(CORRUPT)?;
    if size > RECORDS_BYTES_MAX - start {
        return Err(TOO_LARGE);
    }
    output.resize(start + size, 0);
    snap::raw::Decoder::new().decompress(block, &mut output[start..]).map(drop).map_err(|_| CORRUPT)
}

pub(super) fn gzip(plain: &[u8]) -> Option<Vec<u8>> {
    let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::default());
    encoder.write_all(plain).and_then(|()| encoder.finish()).ok()
}
