//! A response body that is decompressed off the node thread.

use crate::http::response::ApiError;
use crate::{HttpBody, HttpResponse};
use base::Position;
use bytes::Bytes;
use entry::compression::decompress;
use wire::pulsar::CompressionType;

/// An entry's payload, still compressed by its producer.
#[derive(Clone, Debug)]
pub struct CompressedPayload {
    pub(crate) position: Position,
    pub(crate) kind: CompressionType,
    pub(crate) size: u32,
    pub(crate) bytes: Bytes,
}

impl HttpResponse {
    /// The response as it is sent. Decompression can be slow, so do not call this on the node thread.
    pub fn decompressed(self) -> Self {
        let HttpBody::Compressed(packed) = &self.body else { return self };
        match decompress(packed.kind, &packed.bytes, packed.size) {
            Ok(payload) => Self { body: payload.into(), ..self },
            Err(reason) => ApiError::new(500, format!("entry {} cannot be shown: {reason}", packed.position)).into(),
        }
    }
}
