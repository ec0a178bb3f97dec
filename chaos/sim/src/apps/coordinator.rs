//! The client of the transaction coordinators. Like the Java client, it repeats a request until the response is definite.

use super::connection::{Connection, Failure, retry, unexpected};
use super::runtime::App;
use crate::history::SubKey;
use crate::history::apps::{Outcome, Report, Transaction, TxnNumber};
use crate::queue::{MS, Time};
use std::collections::BTreeMap;
use wire::pulsar::base_command::Command;
use wire::pulsar::{
    BaseCommand, CommandAddPartitionToTxn, CommandAddSubscriptionToTxn, CommandEndTxn, CommandNewTxn,
    CommandPartitionedTopicMetadata, CommandTcClientConnectRequest, ServerError, Subscription, TxnAction,
};

const ASSIGN_TOPIC: &str = "persistent://pulsar/system/transaction_coordinator_assign";
/// Coordinators that a run uses, so that each has several transactions at a time.
const COORDINATORS_USED: u64 = 3;

pub(super) struct TxnClient {
    app: App,
    region: usize,
    /// 0 until the discovery.
    coordinators: u64,
    connections: BTreeMap<u64, Connection>,
    /// The region of those connections.
    connected_region: usize,
}

impl TxnClient {
    pub(super) fn new(app: &App, region: usize) -> Self {
        Self { app: app.clone(), region, coordinators: 0, connections: BTreeMap::new(), connected_region: region }
    }

    pub(super) async fn begin(&mut self, timeout: Time) -> TxnNumber {
        let app = self.app.clone();
        let attempt = async || {
            if self.coordinators == 0 {
                self.coordinators = self.discover().await?;
            }
            let tc_id = app.range(0, self.coordinators.min(COORDINATORS_USED) - 1);
            let new = |request_id| CommandNewTxn {
                request_id,
                txn_ttl_millis: Some(timeout / MS),
                tc_id: Some(tc_id),
                ..CommandNewTxn::default()
            };
            match self.request(tc_id, new).await? {
                (Command::NewTxnResponse(new), None) => Ok((new.txnid_most_bits(), new.txnid_least_bits())),
                (other, _) => Err(unexpected(&other)),
            }
        };
        let id = retry(&app, attempt).await;
        let number = app.history().txns.len();
        app.history().txns.push(Transaction { region: self.region, id, ..Transaction::default() });
        app.trace(format_args!("transaction {number} is {id:?} in region {}", self.region));
        number
    }

    /// False if the transaction is no longer open.
    pub(super) async fn add_partition(&mut self, txn: TxnNumber, topic: &str) -> bool {
        let (most, least) = self.app.history().txns[txn].id;
        let add = |request_id| CommandAddPartitionToTxn {
            request_id,
            txnid_most_bits: Some(most),
            txnid_least_bits: Some(least),
            partitions: vec![topic.to_owned()],
            ..CommandAddPartitionToTxn::default()
        };
        self.repeat(most, add).await.is_none()
    }

    /// False if the transaction is no longer open.
    pub(super) async fn add_subscription(&mut self, txn: TxnNumber, sub: &SubKey) -> bool {
        let (most, least) = self.app.history().txns[txn].id;
        let add = |request_id| CommandAddSubscriptionToTxn {
            request_id,
            txnid_most_bits: Some(most),
            txnid_least_bits: Some(least),
            subscription: vec![Subscription { topic: sub.topic.clone(), subscription: sub.name.clone() }],
            ..CommandAddSubscriptionToTxn::default()
        };
        self.repeat(most, add).await.is_none()
    }

    /// Requests a commit or an abort, and returns the outcome that the response implies.
    pub(super) async fn end(&mut self, txn: TxnNumber, action: TxnAction) -> Outcome {
        let (most, least) = self.app.history().txns[txn].id;
        let step = self.app.step();
        if action == TxnAction::Commit {
            self.app.history().txns[txn].commit_step.get_or_insert(step);
        }
        let end = |request_id| CommandEndTxn {
            request_id,
            txnid_most_bits: Some(most),
            txnid_least_bits: Some(least),
            txn_action: Some(action as i32),
            ..CommandEndTxn::default()
        };
        let error = self.repeat(most, end).await;
        let outcome = match (action, error) {
            (TxnAction::Commit, None) | (TxnAction::Abort, Some(ServerError::InvalidTxnStatus)) => Outcome::Committed,
            _ => Outcome::Aborted,
        };
        // A former primary may have committed it, and then publishes its messages as late ones.
        let commit_step = self.app.history().txns[txn].commit_step;
        let is_in_doubt = commit_step.is_some_and(|step| self.app.operations().may_cut_between(step, u64::MAX));
        // After a move, a region's coordinators learn only of the open transactions (ADR 0065, section 5).
        let ended_step = self.app.history().txns[txn].reports.first().map(|report| report.step);
        let may_end_step = commit_step.or(ended_step);
        let may_be_forgotten = may_end_step.is_some_and(|step| {
            let operations = self.app.operations();
            operations.move_between(step, u64::MAX) || operations.is_destroyed_after(self.connected_region, step)
        });
        let is_forgotten =
            error == Some(ServerError::TransactionNotFound) && may_be_forgotten && self.app.history().has_one_log;
        if outcome == Outcome::Aborted && (is_in_doubt || is_forgotten) {
            return outcome;
        }
        let text = format!("{action:?}: {}", error.map_or("success", |error| error.as_str_name()));
        let report = Report { outcome, step: self.app.step(), text };
        self.app.history().txns[txn].reports.push(report);
        outcome
    }

    async fn discover(&self) -> Result<u64, Failure> {
        let mut connection = Connection::open(&self.app, self.region, "").await?;
        let topic = ASSIGN_TOPIC.to_owned();
        let request = |request_id| CommandPartitionedTopicMetadata { topic, request_id, ..Default::default() };
        match connection.request(request).await?.command {
            Command::PartitionMetadataResponse(found) if found.partitions() > 0 => Ok(found.partitions().into()),
            other => Err(unexpected(&other)),
        }
    }

    /// Repeats a request, and returns its definite error, if any.
    async fn repeat<C: Into<BaseCommand>>(&mut self, tc_id: u64, build: impl Fn(u64) -> C) -> Option<ServerError> {
        let app = self.app.clone();
        retry(&app, async || self.request(tc_id, &build).await).await.1
    }

    /// One attempt. An error that says nothing about the transaction is a failure.
    async fn request<C: Into<BaseCommand>>(
        &mut self,
        tc_id: u64,
        build: impl FnOnce(u64) -> C,
    ) -> Result<(Command, Option<ServerError>), Failure> {
        let region = self.app.route(self.region);
        if std::mem::replace(&mut self.connected_region, region) != region {
            self.connections.clear();
        }
        let mut connection = match self.connections.remove(&tc_id) {
            Some(connection) => connection,
            None => self.connect(tc_id).await?,
        };
        let response = connection.request(build).await?.command;
        let error = match &response {
            Command::NewTxnResponse(response) => response.error,
            Command::AddPartitionToTxnResponse(response) => response.error,
            Command::AddSubscriptionToTxnResponse(response) => response.error,
            Command::EndTxnResponse(response) => response.error,
            other => return Err(unexpected(other)),
        };
        let error = error.map(|code| ServerError::try_from(code).unwrap_or(ServerError::UnknownError));
        if !matches!(error, None | Some(ServerError::InvalidTxnStatus | ServerError::TransactionNotFound)) {
            return Err(unexpected(&response));
        }
        self.connections.insert(tc_id, connection);
        Ok((response, error))
    }

    async fn connect(&self, tc_id: u64) -> Result<Connection, Failure> {
        let topic = format!("{ASSIGN_TOPIC}-partition-{tc_id}");
        let mut connection = Connection::open(&self.app, self.region, &topic).await?;
        let connect = |request_id| CommandTcClientConnectRequest { request_id, tc_id, scalable: None };
        match connection.request(connect).await?.command {
            Command::TcClientConnectResponse(response) if response.error.is_none() => Ok(connection),
            other => Err(unexpected(&other)),
        }
    }
}
