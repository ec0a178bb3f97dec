//! The content encoding of `/metrics`: gzip for a client that accepts it.

use axum::http::{HeaderMap, header};
use bytes::Bytes;
use flate2::Compression;
use flate2::write::GzEncoder;
use std::io::Write;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Encoding {
    Identity,
    Gzip,
}

impl Encoding {
    /// Gzip if `Accept-Encoding` names it with a weight above 0.
    pub(crate) fn accepted_by(headers: &HeaderMap) -> Self {
        let is_gzip = |coding: &str| {
            let (name, weight) = coding.split_once(';').unwrap_or((coding, ""));
            let weight = weight.split_once('=').and_then(|(_, weight)| weight.trim().parse::<f32>().ok());
            name.trim().eq_ignore_ascii_case("gzip") && weight.is_none_or(|weight| weight > 0.0)
        };
        let values = headers.get_all(header::ACCEPT_ENCODING).iter().filter_map(|value| value.to_str().ok());
        if values.flat_map(|value| value.split(',')).any(is_gzip) { Self::Gzip } else { Self::Identity }
    }

    /// Encodes lazily: each item of the result, which may be empty, costs the work for at most one piece.
    pub(super) fn encode(self, mut pieces: impl Iterator<Item = String>) -> impl Iterator<Item = Bytes> {
        const INFALLIBLE: &str = "writing to a Vec cannot fail";
        let mut gzip = (self == Self::Gzip).then(|| GzEncoder::new(Vec::new(), Compression::fast()));
        std::iter::from_fn(move || match (pieces.next(), gzip.as_mut()) {
            (Some(piece), Some(gzip)) => {
                gzip.write_all(piece.as_bytes()).expect(INFALLIBLE);
                Some(std::mem::take(gzip.get_mut()).into())
            }
            (Some(piece), None) => Some(piece.into()),
            (None, _) => Some(gzip.take()?.finish().expect(INFALLIBLE).into()),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use flate2::read::GzDecoder;

    #[test]
    fn gzip_is_used_only_when_it_is_accepted() {
        let accepted = |value: &'static str| {
            Encoding::accepted_by(&HeaderMap::from_iter([(header::ACCEPT_ENCODING, value.parse().unwrap())]))
        };
        for value in ["gzip", "deflate, GZIP, br", "zstd;q=1.0, gzip; q=0.5"] {
            assert_eq!(accepted(value), Encoding::Gzip, "{value}");
        }
        for value in ["", "identity", "br", "gzip;q=0", "br, gzip; q=0.000"] {
            assert_eq!(accepted(value), Encoding::Identity, "{value}");
        }
    }

    #[test]
    fn pieces_become_one_gzip_stream() {
        let pieces = || (0..20_000).map(|number| format!("pulsar_msg_backlog{{topic=\"t{number}\"}} 0\n"));
        let packed = Encoding::Gzip.encode(pieces()).collect::<Vec<_>>().concat();
        let text = std::io::read_to_string(GzDecoder::new(packed.as_slice())).unwrap();
        assert_eq!(text, pieces().collect::<String>());
        assert!(packed.len() < text.len() / 4, "{} of {} bytes", packed.len(), text.len());
    }
}
