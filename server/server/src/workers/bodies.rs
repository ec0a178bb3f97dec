//! Memory for the bodies of relayed requests and their responses.
//!
//! **Invariants**
//! - I1  an account holds at most [`ACCOUNT_BYTES_MAX`] and all hold at most three times that, until their bodies are sent.
//! - I2  a body of up to [`FREE_BYTES`] is not counted, so that a client always learns the outcome of a change.

use super::RelayError;
use api::budget::TenantBudget;
use axum::body::{Body, HttpBody};
use axum::http::StatusCode;
use bytes::Bytes;
use futures_util::StreamExt;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::time::{Instant, timeout_at};

const BODY_BYTES_MAX: u64 = 128 << 20;
const ACCOUNT_BYTES_MAX: u64 = 160 << 20;
const FREE_BYTES: u64 = 64 << 10;
const BODY_TIME_MAX: Duration = Duration::from_secs(300);
const PAUSE_MAX: Duration = Duration::from_secs(30);

#[derive(Clone, Debug)]
pub(crate) struct BodyMemory(Arc<Mutex<TenantBudget<String>>>);

/// A body that is charged to an account until it is dropped.
struct Buffer {
    bytes: Vec<u8>,
    charged: u64,
    account: String,
    memory: BodyMemory,
}

impl BodyMemory {
    pub(crate) fn new() -> Self {
        Self(Arc::new(Mutex::new(TenantBudget::new(2 * ACCOUNT_BYTES_MAX))))
    }

    /// Reads a whole body. After an error, `body` has the unread rest.
    pub(crate) async fn read(&self, account: &str, body: &mut Body) -> Result<Bytes, RelayError> {
        let mut buffer = Buffer { bytes: Vec::new(), charged: 0, account: account.to_owned(), memory: self.clone() };
        buffer.charge(body.size_hint().lower())?;
        let mut chunks = std::mem::take(body).into_data_stream();
        let until = Instant::now() + BODY_TIME_MAX;
        let late =
            |_| (StatusCode::REQUEST_TIMEOUT, "the body paused for 30 s or took 5 minutes: send it again".to_owned());
        while let Some(chunk) = timeout_at(until.min(Instant::now() + PAUSE_MAX), chunks.next()).await.map_err(late)? {
            let chunk = chunk.map_err(|error| (StatusCode::BAD_REQUEST, format!("the body is incomplete: {error}")))?;
            if let Err(error) = buffer.charge((buffer.bytes.len() + chunk.len()) as u64) {
                *body = Body::from_stream(chunks);
                return Err(error);
            }
            buffer.bytes.extend_from_slice(&chunk);
        }
        Ok(Bytes::from_owner(buffer))
    }
}

impl Buffer {
    /// Raises the charge to `total` bytes.
    fn charge(&mut self, total: u64) -> Result<(), RelayError> {
        if total > BODY_BYTES_MAX {
            let reason = "a body for or from a worker has at most 128 MiB: upload a smaller file, or select fewer rows";
            return Err((StatusCode::PAYLOAD_TOO_LARGE, reason.to_owned()));
        }
        if total <= self.charged.max(FREE_BYTES) {
            return Ok(()); // I2
        }
        let account = &self.account;
        let more = total - self.charged;
        let mut budget = self.memory.0.lock().unwrap_or_else(PoisonError::into_inner);
        if budget.held_by(account) + more > ACCOUNT_BYTES_MAX || !budget.try_take(account, more) {
            let reason = format!("{account} has used up its memory for uploads and downloads: try again when they end");
            return Err((StatusCode::TOO_MANY_REQUESTS, reason)); // I1
        }
        self.charged = total;
        Ok(())
    }
}

impl AsRef<[u8]> for Buffer {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

impl Drop for Buffer {
    fn drop(&mut self) {
        if self.charged > 0 {
            self.memory.0.lock().unwrap_or_else(PoisonError::into_inner).release(&self.account, self.charged);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_tenant_that_has_used_up_its_memory_leaves_room_for_others() {
        let memory = BodyMemory::new();
        let read = async |account, chunks| {
            let chunks = std::iter::repeat_n(Bytes::from(vec![0; 64 << 10]), chunks).map(std::io::Result::Ok);
            let mut body = Body::from_stream(futures_util::stream::iter(chunks));
            memory.read(account, &mut body).await.map_err(|(status, _)| status.as_u16())
        };
        let held = [read("acme", 2048).await.unwrap(), read("acme", 512).await.unwrap()];
        assert_eq!(read("acme", 2).await.err(), Some(429));
        assert!(read("acme", 1).await.is_ok(), "I2");
        assert_eq!(read("calm", 2049).await.err(), Some(413));
        drop(held);
        assert!(read("acme", 2).await.is_ok());
    }
}
