//! Keeps a second run out of a namespace. The lock is a producer's name on a non-persistent topic, so it ends with its process.

use crate::endpoint::{CLIENT_NAME, Endpoint};
use backup::shared::path_of;
use base::{Backoff, Domain, NamespaceName, TopicName};
use client::exit::Failure;
use client::pulsar::Producer;
use std::collections::BTreeMap;
use std::process::ExitCode;

const BUSY: u8 = 75;
/// The server may not have noticed yet that the previous run was killed.
const ATTEMPTS: u32 = 10;
const BACKOFF: Backoff = Backoff::from_millis(25, 125);

#[derive(Default)]
pub(crate) struct Locks {
    held: BTreeMap<TopicName, Producer>,
}

pub(crate) fn is_busy(failure: &Failure) -> bool {
    failure.exit_code() == ExitCode::from(BUSY)
}

impl Locks {
    /// Takes the lock, also again after a lost connection.
    pub(crate) async fn acquire(&mut self, target: &Endpoint, namespace: &NamespaceName) -> Result<(), Failure> {
        let topic = TopicName::new(Domain::NonPersistent, namespace.clone(), CLIENT_NAME).map_err(Failure::refused)?;
        if self.held.get(&topic).is_some_and(Producer::is_open) {
            return Ok(());
        }
        target.request("PUT", &path_of(&topic), None, &[409]).await?;
        for attempt in 0..ATTEMPTS {
            if let Some(writer) = Box::pin(target.produce(&topic, false)).await? {
                self.held.insert(topic, writer.producer);
                return Ok(());
            }
            tokio::time::sleep(BACKOFF.delay(attempt)).await;
        }
        Err(Failure::with_code(BUSY.into(), format!("another migration into {namespace} is running; stop it first")))
    }

    pub(crate) async fn release(&mut self, target: &Endpoint) {
        for topic in std::mem::take(&mut self.held).keys() {
            // Otherwise the server deletes it once it is inactive.
            drop(target.request("DELETE", &format!("{}?force=true", path_of(topic)), None, &[]).await);
        }
    }
}
