//! Pulsar's four codecs, for compaction and for readers other than Pulsar clients.
//!
//! **Invariants**
//! - I1  the output never exceeds [`DECOMPRESSED_BYTES_MAX`] or the caller's lower limit, whatever size is declared.

use bytes::Bytes;
use miniz_oxide::deflate::compress_to_vec_zlib;
use miniz_oxide::inflate::core::inflate_flags::{
    TINFL_FLAG_PARSE_ZLIB_HEADER, TINFL_FLAG_USING_NON_WRAPPING_OUTPUT_BUF,
};
use miniz_oxide::inflate::{self, TINFLStatus, decompress_to_vec_zlib_with_limit};
use ruzstd::decoding::StreamingDecoder;
use ruzstd::encoding::{CompressionLevel, compress_to_vec};
use std::io::Read;
use wire::pulsar::CompressionType;

/// Largest payload that is decompressed.
pub const DECOMPRESSED_BYTES_MAX: usize = 32 << 20;

/// Compresses a payload as a Pulsar client does; `None` if it is too large for the codec.
pub fn compress(kind: CompressionType, plain: Bytes) -> Option<Bytes> {
    let output = match kind {
        CompressionType::None => return Some(plain),
        CompressionType::Lz4 => lz4_flex::block::compress(&plain),
        CompressionType::Zlib => compress_to_vec_zlib(&plain, 6),
        CompressionType::Zstd => compress_to_vec(&plain[..], CompressionLevel::Fastest),
        CompressionType::Snappy => snap::raw::Encoder::new().compress_vec(&plain).ok()?,
    };
    Some(output.into())
}

/// Decompresses a payload; `size` is the uncompressed size declared by the producer.
///
/// # Errors
/// A message if the payload is corrupt or too large.
pub fn decompress(kind: CompressionType, payload: &Bytes, size: u32) -> Result<Bytes, String> {
    decompress_within(kind, payload, size, DECOMPRESSED_BYTES_MAX)
}

/// Like [`decompress`], for a consumer. Its dispatch quota was charged the declared size, so a payload that is far larger counts
/// as corrupt. The broker measures a payload that declares no size.
pub fn decompress_for_delivery(kind: CompressionType, payload: &Bytes, size: u32) -> Result<Bytes, String> {
    let limit = if size == 0 { usize::MAX } else { (size as usize).max(2 * payload.len()) };
    decompress_within(kind, payload, size, limit.min(DECOMPRESSED_BYTES_MAX))
}

/// Like [`decompress`] with a lower limit, for use on the node's thread.
pub fn decompress_within(kind: CompressionType, payload: &Bytes, size: u32, limit: usize) -> Result<Bytes, String> {
    let too_large = |size| format!("it has {size} bytes when decompressed, and the limit is {limit}");
    let size = size as usize;
    if kind == CompressionType::None {
        return Ok(payload.clone());
    }
    if size > limit {
        return Err(too_large(size));
    }
    let name = kind.as_str_name();
    let corrupt = |error: String| format!("its {name} payload cannot be decompressed: {error}");
    let output = match kind {
        CompressionType::None => unreachable!("handled above"),
        CompressionType::Lz4 => lz4_flex::block::decompress(payload, size).map_err(|error| error.to_string()),
        CompressionType::Zlib => inflate(payload, size, limit).map_err(|status| format!("{status:?}")),
        CompressionType::Zstd => unzstd(payload, limit),
        CompressionType::Snappy => match snap::raw::decompress_len(payload) {
            Ok(size) if size > limit => return Err(too_large(size)),
            Ok(_) => snap::raw::Decoder::new().decompress_vec(payload).map_err(|error| error.to_string()),
            Err(error) => Err(error.to_string()),
        },
    };
    let output = output.map_err(corrupt)?;
    assert!(output.len() <= limit, "compression I1: {} bytes", output.len());
    Ok(output.into())
}

/// The Java client flushes its zlib stream and never finishes it, so a stream may also end after the declared size.
fn inflate(payload: &[u8], size: usize, limit: usize) -> Result<Vec<u8>, TINFLStatus> {
    // The extra byte shows when there is more than was declared.
    let mut output = vec![0; size + 1];
    let flags = TINFL_FLAG_PARSE_ZLIB_HEADER | TINFL_FLAG_USING_NON_WRAPPING_OUTPUT_BUF;
    match inflate::core::decompress(&mut Box::default(), payload, &mut output, 0, flags) {
        (_, _, written) if written > size => {
            return decompress_to_vec_zlib_with_limit(payload, limit).map_err(|error| error.status);
        }
        (TINFLStatus::Done, _, written) => output.truncate(written),
        (TINFLStatus::FailedCannotMakeProgress, _, written) if written == size => output.truncate(size),
        (status, ..) => return Err(status),
    }
    Ok(output)
}

fn unzstd(payload: &[u8], limit: usize) -> Result<Vec<u8>, String> {
    let decoder = StreamingDecoder::new(payload).map_err(|error| error.to_string())?;
    let mut output = Vec::new();
    decoder.take(limit as u64 + 1).read_to_end(&mut output).map_err(|error| error.to_string())?;
    if output.len() > limit { Err("it is too large".to_owned()) } else { Ok(output) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn compressed(kind: CompressionType, data: &[u8]) -> Bytes {
        compress(kind, Bytes::copy_from_slice(data)).unwrap()
    }

    const KINDS: [CompressionType; 4] =
        [CompressionType::Lz4, CompressionType::Zlib, CompressionType::Zstd, CompressionType::Snappy];

    #[test]
    fn every_codec_is_decompressed() {
        let data = b"one message after the other, ".repeat(100);
        for kind in KINDS {
            let output = decompress(kind, &compressed(kind, &data), data.len() as u32);
            assert_eq!(output.unwrap(), data, "{kind:?}");
        }
    }

    /// `fixtures/README.md` says how these were made.
    #[test]
    fn java_client_payloads_are_decompressed() {
        let data: String = (0..500).map(|number| format!("message {number}, ")).collect();
        let payloads: [&[u8]; 4] = [
            include_bytes!("../fixtures/java.lz4"),
            include_bytes!("../fixtures/java.zlib"),
            include_bytes!("../fixtures/java.zstd"),
            include_bytes!("../fixtures/java.snappy"),
        ];
        for (kind, payload) in KINDS.into_iter().zip(payloads.map(Bytes::from_static)) {
            assert_eq!(decompress(kind, &payload, data.len() as u32), Ok(data.clone().into()), "{kind:?}");
        }
        let cut = Bytes::from_static(&payloads[1][..payloads[1].len() - 20]);
        assert!(decompress(CompressionType::Zlib, &cut, data.len() as u32).is_err(), "shorter than declared");
    }

    #[test]
    fn a_payload_that_understates_its_size_is_not_expanded_for_a_consumer() {
        for kind in KINDS {
            let payload = compressed(kind, &[0; 10_000]);
            assert_eq!([100, 10_000].map(|size| decompress_for_delivery(kind, &payload, size).is_ok()), [false, true]);
        }
    }

    #[test]
    fn a_finished_zlib_stream_needs_no_correct_size() {
        for size in [0, 4, 5, 100] {
            assert_eq!(
                decompress(CompressionType::Zlib, &compressed(CompressionType::Zlib, b"hello"), size).unwrap(),
                "hello"
            );
        }
    }

    #[test]
    fn corruption_and_wrong_declared_sizes_are_errors() {
        let data = b"one message after the other, ".repeat(100);
        for kind in KINDS {
            let whole = compressed(kind, &data);
            assert!(decompress(kind, &whole.slice(..whole.len() / 2), data.len() as u32).is_err(), "{kind:?}");
            assert!(decompress(kind, &Bytes::from_static(b"\xff\xff\xff\xff\xff"), 9).is_err(), "{kind:?}");
            assert!(decompress(kind, &whole, u32::MAX).is_err(), "{kind:?}");
        }
        assert!(decompress(CompressionType::Lz4, &compressed(CompressionType::Lz4, &data), 10).is_err());
    }

    #[test]
    fn a_decompression_bomb_is_rejected() {
        let data = vec![0; DECOMPRESSED_BYTES_MAX + 1];
        for kind in KINDS {
            assert!(decompress(kind, &compressed(kind, &data), 100).is_err(), "compression I1: {kind:?}");
        }
    }
}
