//! Pulsar's commands for transaction coordinators, and their responses.

use crate::errors::server_error;
use api::event::TxnResponse;
use api::request::ClientRequest;
use api::txn::{Outcome, TxnAction, TxnActionKind, TxnRequest};
use base::TxnId;
use wire::pulsar::{
    BaseCommand, CommandAddPartitionToTxn, CommandAddPartitionToTxnResponse, CommandAddSubscriptionToTxn,
    CommandAddSubscriptionToTxnResponse, CommandEndTxn, CommandEndTxnResponse, CommandNewTxn, CommandNewTxnResponse,
    CommandTcClientConnectRequest, CommandTcClientConnectResponse,
};

/// The transaction that a SEND or ACK names, if any.
pub(crate) fn named(most: Option<u64>, least: Option<u64>) -> Option<TxnId> {
    most.or(least).map(|_| TxnId { coordinator: most.unwrap_or(0), sequence: least.unwrap_or(0) })
}

fn request(request_id: u64, most: Option<u64>, least: Option<u64>, action: TxnAction) -> ClientRequest {
    ClientRequest::Txn(Box::new(TxnRequest { request_id, txn: named(most, least).unwrap_or_default(), action }))
}

pub(crate) fn connect(command: &CommandTcClientConnectRequest) -> ClientRequest {
    request(command.request_id, Some(command.tc_id), None, TxnAction::Connect)
}

pub(crate) fn begin(command: &CommandNewTxn) -> ClientRequest {
    request(command.request_id, command.tc_id, None, TxnAction::Begin { timeout_ms: command.txn_ttl_millis() })
}

pub(crate) fn add_topics(command: CommandAddPartitionToTxn) -> ClientRequest {
    request(
        command.request_id,
        command.txnid_most_bits,
        command.txnid_least_bits,
        TxnAction::AddTopics(command.partitions),
    )
}

pub(crate) fn add_subscriptions(command: CommandAddSubscriptionToTxn) -> ClientRequest {
    let named = command.subscription.into_iter().map(|named| (named.topic, named.subscription)).collect();
    request(command.request_id, command.txnid_most_bits, command.txnid_least_bits, TxnAction::AddSubscriptions(named))
}

pub(crate) fn end(command: &CommandEndTxn) -> ClientRequest {
    let outcome = match wire::pulsar::TxnAction::try_from(command.txn_action.unwrap_or_default()) {
        Ok(wire::pulsar::TxnAction::Commit) => Some(Outcome::Commit),
        Ok(wire::pulsar::TxnAction::Abort) => Some(Outcome::Abort),
        Err(_) => None,
    };
    request(command.request_id, command.txnid_most_bits, command.txnid_least_bits, TxnAction::End(outcome))
}

/// An error names the transaction too, because the Java client finds the request by its coordinator.
pub(crate) fn response(TxnResponse { request_id, kind, txn, result }: TxnResponse) -> BaseCommand {
    let (error, message) = result.err().map(|(code, text)| (i32::from(server_error(code)), text)).unzip();
    let txnid_most_bits = Some(txn.coordinator);
    let txnid_least_bits = Some(txn.sequence);
    macro_rules! command {
        ($name:ident) => {
            $name { request_id, txnid_least_bits, txnid_most_bits, error, message }.into()
        };
    }
    match kind {
        TxnActionKind::Connect => CommandTcClientConnectResponse { request_id, error, message }.into(),
        TxnActionKind::Begin => command!(CommandNewTxnResponse),
        TxnActionKind::AddTopics => command!(CommandAddPartitionToTxnResponse),
        TxnActionKind::AddSubscriptions => command!(CommandAddSubscriptionToTxnResponse),
        TxnActionKind::End => command!(CommandEndTxnResponse),
    }
}
