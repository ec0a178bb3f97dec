//! Keeps a second run out of a namespace. The lock is a producer's name on a non-persistent topic, so it ends with its process.

use crate::endpoint::{CLIENT_NAME, Endpoint};
use backup::shared::path_of;
use base::{Domain, NamespaceName, TopicName};
use client::exit::Failure;
use client::pulsar::Incoming;
use std::collections::BTreeMap;
use std::process::ExitCode;
use std::time::Duration;
use tokio::task::{AbortHandle, JoinSet};

const BUSY: u8 = 75;
/// The server may not have noticed yet that the previous run was killed.
const ATTEMPTS: u32 = 10;
const RETRY_DELAY: Duration = Duration::from_millis(100);

#[derive(Default)]
pub(crate) struct Locks {
    /// Each task responds to the pings of one connection.
    tasks: JoinSet<()>,
    held: BTreeMap<TopicName, AbortHandle>,
}

pub(crate) fn is_busy(failure: &Failure) -> bool {
    failure.exit_code() == ExitCode::from(BUSY)
}

impl Locks {
    /// Takes the lock, also again after a lost connection.
    pub(crate) async fn acquire(&mut self, target: &Endpoint, namespace: &NamespaceName) -> Result<(), Failure> {
        let topic = TopicName::new(Domain::NonPersistent, namespace.clone(), CLIENT_NAME).map_err(Failure::refused)?;
        if self.held.get(&topic).is_some_and(|task| !task.is_finished()) {
            return Ok(());
        }
        target.request("PUT", &path_of(&topic), None, &[409]).await?;
        for _ in 0..ATTEMPTS {
            if let Some(mut connection) = Box::pin(target.produce(&topic, false)).await? {
                let keep_alive =
                    async move { while !matches!(connection.next().await, Err(_) | Ok(Incoming::Closed(_))) {} };
                self.held.insert(topic, self.tasks.spawn(keep_alive));
                return Ok(());
            }
            tokio::time::sleep(RETRY_DELAY).await;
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
