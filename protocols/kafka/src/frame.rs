//! The headers of requests and responses.

use crate::apis;
use crate::layout::{ITEMS_MAX, Scanner};
use bytes::{Buf, BufMut, Bytes, BytesMut};
use kafka_protocol::messages::ApiKey;
use kafka_protocol::protocol::{Decodable, Encodable};

pub(crate) const LENGTH_BYTES: usize = 4;
/// A request of such a size is read into an allocation of its own, which its batch can keep.
pub(crate) const OWN_BUFFER_BYTES: std::ops::Range<usize> = 192 << 10..(1 << 20) + (16 << 10);

/// An encoded response, or why the connection must close. A request without a response has an empty one.
pub(crate) type Response = Result<Bytes, String>;

#[derive(Clone, Copy, Debug)]
pub(crate) struct Header {
    pub key: ApiKey,
    pub version: i16,
    pub correlation_id: i32,
}

/// A request whose lengths have been checked.
#[derive(Clone, Debug)]
pub(crate) struct Request {
    pub header: Header,
    pub client_id: Bytes,
    /// `None`: an ApiVersions request that is too new, and gets its error in version 0.
    pub body: Option<Bytes>,
}

impl Request {
    /// Parses a frame without its length. An error closes the connection, as in Kafka.
    pub(crate) fn parse(mut frame: Bytes) -> Result<Self, String> {
        let truncated = |_| "a request is shorter than its header".to_owned();
        let key = frame.try_get_i16().map_err(truncated)?;
        let version = frame.try_get_i16().map_err(truncated)?;
        let correlation_id = frame.try_get_i32().map_err(truncated)?;
        let api = apis::find(key).ok_or_else(|| format!("API {key} is not supported"))?;
        let header = Header { key: api.key, version, correlation_id };
        if !api.versions.contains(&version) {
            return match api.key {
                ApiKey::ApiVersions => {
                    Ok(Self { header: Header { version: 0, ..header }, client_id: Bytes::new(), body: None })
                }
                key => Err(format!("{key:?} supports versions {:?}, and not {version}", api.versions)),
            };
        }
        let id_bytes = usize::try_from(frame.try_get_i16().map_err(truncated)?).unwrap_or(0);
        let client_id = frame.split_to(id_bytes.min(frame.len()));
        let scanner = Scanner::new(&frame, version, api.key.request_header_version(version) >= 2);
        let malformed = || format!("a {:?} request is truncated, or has more than {ITEMS_MAX} items", api.key);
        frame.advance(scanner.request(api.fields).ok_or_else(malformed)?);
        Ok(Self { header, client_id, body: Some(frame) })
    }

    pub(crate) fn decode<R: Decodable>(&self) -> Result<R, String> {
        let Header { key, version, .. } = self.header;
        R::decode(&mut self.body.clone().unwrap_or_default(), version)
            .map_err(|error| format!("a {key:?} request is malformed: {error}"))
    }
}

impl Header {
    pub(crate) fn respond(self, response: &impl Encodable) -> Response {
        let failed = |error| format!("the response to {:?} {} cannot be encoded: {error}", self.key, self.version);
        let has_tags = self.key.response_header_version(self.version) >= 1;
        let length = 4 + usize::from(has_tags) + response.compute_size(self.version).map_err(failed)?;
        let mut frame = BytesMut::with_capacity(LENGTH_BYTES + length);
        frame.put_i32(i32::try_from(length).map_err(|_| format!("the response to {:?} is too large", self.key))?);
        frame.put_i32(self.correlation_id);
        frame.put_bytes(0, has_tags.into());
        response.encode(&mut frame, self.version).map_err(failed)?;
        Ok(frame.freeze())
    }
}
