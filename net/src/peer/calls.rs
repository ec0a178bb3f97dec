//! In-flight calls of one connection.

use crate::peer::event::CallError;
use bytes::Bytes;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use tokio::sync::oneshot;

type Outcome = Result<Bytes, CallError>;

/// The calls of one connection, at most `calls_max` at a time.
#[derive(Debug)]
pub(crate) struct PendingCalls {
    table: Mutex<CallTable>,
    calls_max: usize,
}

#[derive(Debug, Default)]
struct CallTable {
    next: u64,
    calls: BTreeMap<u64, oneshot::Sender<Outcome>>,
    closed: bool,
}

/// An in-flight call; dropping it cancels it.
#[derive(Debug)]
pub(crate) struct Call {
    calls: Arc<PendingCalls>,
    pub(crate) id: u64,
    receiver: oneshot::Receiver<Outcome>,
}

impl PendingCalls {
    pub(crate) fn new(calls_max: usize) -> Arc<Self> {
        Arc::new(Self { table: Mutex::default(), calls_max })
    }

    /// Registers a call, which the caller then sends.
    pub(crate) fn register(self: &Arc<Self>) -> Result<Call, CallError> {
        let mut table = self.lock();
        if table.closed {
            return Err(CallError::Down);
        }
        if table.calls.len() >= self.calls_max {
            return Err(CallError::Full);
        }
        let id = table.next;
        table.next += 1;
        let (tx, receiver) = oneshot::channel();
        table.calls.insert(id, tx);
        Ok(Call { calls: Arc::clone(self), id, receiver })
    }

    /// Delivers the response, if the call is still pending.
    pub(crate) fn complete(&self, id: u64, outcome: Outcome) {
        let call = self.lock().calls.remove(&id);
        if let Some(call) = call {
            // The caller may just have canceled.
            let _ = call.send(outcome);
        }
    }

    /// Fails all pending and future calls, because the connection is closed.
    pub(crate) fn close(&self) {
        let mut table = self.lock();
        table.closed = true;
        let calls = std::mem::take(&mut table.calls);
        drop(table);
        calls.into_values().for_each(|call| drop(call.send(Err(CallError::Lost))));
    }

    fn lock(&self) -> MutexGuard<'_, CallTable> {
        self.table.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Call {
    pub(crate) async fn response(&mut self) -> Outcome {
        (&mut self.receiver).await.unwrap_or(Err(CallError::Lost))
    }
}

impl Drop for Call {
    fn drop(&mut self) {
        self.calls.lock().calls.remove(&self.id);
    }
}

#[cfg(test)]
mod tests {
    use super::PendingCalls;
    use crate::peer::event::CallError;
    use bytes::Bytes;

    #[tokio::test]
    async fn a_response_completes_its_call_and_a_canceled_call_frees_its_slot() {
        let calls = PendingCalls::new(2);
        let mut first = calls.register().unwrap();
        let second = calls.register().unwrap();
        assert_eq!(calls.register().unwrap_err(), CallError::Full);
        calls.complete(first.id, Ok(Bytes::from_static(b"yes")));
        assert_eq!(first.response().await, Ok(Bytes::from_static(b"yes")));
        drop(second);
        let mut third = calls.register().unwrap();
        let _fourth = calls.register().unwrap();
        calls.close();
        assert_eq!(third.response().await, Err(CallError::Lost));
        assert_eq!(calls.register().unwrap_err(), CallError::Down);
    }
}
