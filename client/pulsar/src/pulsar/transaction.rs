//! Transactions, one at a time.

use super::connection::Connection;
use super::lookup::Client;
use crate::error::ClientError;
use api::txn::{COORDINATOR_TOPIC, COORDINATORS};
use std::sync::Arc;
use std::time::Duration;
use wire::pulsar::base_command::Command;
use wire::pulsar::{
    CommandAddPartitionToTxn, CommandAddSubscriptionToTxn, CommandEndTxn, CommandNewTxn, Subscription, TxnAction,
};

/// Keeps a command below the server's size limit.
const NAMES_PER_REQUEST: usize = 32;

pub struct Coordinator {
    connection: Arc<Connection>,
    number: u64,
}

impl Coordinator {
    /// `seed` spreads clients over the coordinators.
    pub async fn find(client: &Client, seed: u64) -> Result<Self, ClientError> {
        let number = seed % COORDINATORS as u64;
        Ok(Self { connection: client.owner(&format!("{COORDINATOR_TOPIC}-partition-{number}")).await?, number })
    }

    /// Begins a transaction that publishes to `outputs`, and acknowledges on a subscription of `inputs`.
    pub async fn begin(
        &self,
        timeout: Duration,
        outputs: &[String],
        subscription: &str,
        inputs: &[String],
    ) -> Result<Transaction, ClientError> {
        let connection = &self.connection;
        let txn_ttl_millis = Some(timeout.as_millis() as u64);
        let request =
            |request_id| CommandNewTxn { request_id, txn_ttl_millis, tc_id: Some(self.number), scalable: None };
        let Command::NewTxnResponse(new) = connection.call(request).await? else {
            return Err(ClientError::unexpected());
        };
        let id = (new.txnid_most_bits(), new.txnid_least_bits());
        let transaction = Transaction { connection: Arc::clone(connection), id, is_open: true };
        let txnid_most_bits = Some(id.0);
        let txnid_least_bits = Some(id.1);
        let outputs = outputs.chunks(NAMES_PER_REQUEST).map(|topics| {
            let partitions = topics.to_vec();
            connection.call(move |request_id| CommandAddPartitionToTxn {
                request_id,
                txnid_least_bits,
                txnid_most_bits,
                partitions,
                scalable: None,
            })
        });
        let inputs = inputs.chunks(NAMES_PER_REQUEST).map(|topics| {
            let subscription = topics
                .iter()
                .map(|topic| Subscription { topic: topic.clone(), subscription: subscription.to_owned() })
                .collect();
            connection.call(move |request_id| CommandAddSubscriptionToTxn {
                request_id,
                txnid_least_bits,
                txnid_most_bits,
                subscription,
                scalable: None,
            })
        });
        let outputs = futures_util::future::try_join_all(outputs);
        let inputs = futures_util::future::try_join_all(inputs);
        tokio::try_join!(outputs, inputs)?;
        Ok(transaction)
    }
}

/// Dropping it aborts it, if the coordinator can be reached; otherwise it times out.
pub struct Transaction {
    connection: Arc<Connection>,
    pub(super) id: (u64, u64),
    is_open: bool,
}

impl Transaction {
    pub async fn commit(mut self) -> Result<(), ClientError> {
        self.is_open = false;
        self.connection.call(|request_id| self.end(request_id, TxnAction::Commit)).await.map(drop)
    }

    fn end(&self, request_id: u64, action: TxnAction) -> CommandEndTxn {
        let txnid_most_bits = Some(self.id.0);
        let txnid_least_bits = Some(self.id.1);
        CommandEndTxn { request_id, txnid_least_bits, txnid_most_bits, txn_action: Some(action as i32), scalable: None }
    }
}

impl Drop for Transaction {
    fn drop(&mut self) {
        if self.is_open {
            self.connection.send(self.end(self.connection.next_id(), TxnAction::Abort));
        }
    }
}
