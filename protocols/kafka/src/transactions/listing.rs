//! DescribeTransactions and ListTransactions.

use super::call;
use crate::errors::{Error, Origin, of_txn_coordinator};
use crate::scope::{self, Scope};
use crate::task::Task;
use api::event::ErrorCode;
use api::producer_txn::{ProducerOp, ProducerReply, TransactionalIdInfo};
use api::txn::coordinator_topic;
use kafka_protocol::ResponseError as Code;
use kafka_protocol::messages::describe_transactions_response::{TopicData, TransactionState as Described};
use kafka_protocol::messages::list_transactions_response::TransactionState as Listed;
use kafka_protocol::messages::{
    DescribeTransactionsRequest, DescribeTransactionsResponse, ListTransactionsRequest, ListTransactionsResponse,
    ProducerId, TopicName, TransactionalId,
};
use std::collections::{BTreeMap, BTreeSet};

const STATES: [&str; 8] = [
    "Empty",
    "Ongoing",
    "PrepareCommit",
    "PrepareAbort",
    "CompleteCommit",
    "CompleteAbort",
    "Dead",
    "PrepareEpochFence",
];

fn ids_of(reply: ProducerReply) -> Vec<TransactionalIdInfo> {
    if let ProducerReply::Ids(ids) = reply { ids } else { Vec::new() }
}

pub(crate) fn describe(scope: &Scope, request: DescribeTransactionsRequest) -> Task<DescribeTransactionsResponse> {
    // Without duplicates, the response grows no faster than the coordinators' state.
    let ids: BTreeSet<_> = request.transactional_ids.into_iter().collect();
    let states = ids.into_iter().map(|id| {
        call(scope, &id, ProducerOp::Describe).map(|outcome| {
            let state = match outcome.map(|reply| ids_of(reply).pop()) {
                Ok(Some(info)) => described(info),
                Ok(None) | Err((ErrorCode::TxnNotFound, _)) => {
                    Described::default().with_error_code(Code::TransactionalIdNotFound.code())
                }
                Err(error) => Described::default().with_error_code(of_txn_coordinator(error, true).code()),
            };
            state.with_transactional_id(id)
        })
    });
    Task::all(states).map(|states| DescribeTransactionsResponse::default().with_transaction_states(states))
}

fn described(info: TransactionalIdInfo) -> Described {
    let mut topics: BTreeMap<String, Vec<i32>> = BTreeMap::new();
    for log in &info.topics {
        topics
            .entry(log.partitioned().local().to_owned())
            .or_default()
            .push(log.partition().unwrap_or(0).cast_signed());
    }
    let topics = topics
        .into_iter()
        .map(|(name, indexes)| TopicData::default().with_topic(TopicName(name.into())).with_partitions(indexes));
    Described::default()
        .with_transaction_state(info.state.into())
        .with_transaction_timeout_ms(i32::try_from(info.timeout_ms).unwrap_or(i32::MAX))
        .with_transaction_start_time_ms(info.opened.map_or(-1, |(start_ms, _)| start_ms.cast_signed()))
        .with_producer_id(ProducerId(info.producer.id.cast_signed()))
        .with_producer_epoch(info.producer.epoch.cast_signed())
        .with_topics(topics.collect())
}

/// The ids on one coordinator if this node runs it; `None` if that is not known now.
fn local_ids(scope: &Scope, coordinator: u64, topic: String) -> Task<Option<Vec<TransactionalIdInfo>>> {
    let listed = call(scope, "", ProducerOp::List { coordinator }).map(|outcome| match outcome {
        Ok(reply) => Some(ids_of(reply)),
        Err((code, _)) => (code == ErrorCode::Unauthorized).then(Vec::new),
    });
    scope::lookup(topic).then(|found| match found {
        Ok(found) if found.is_local => listed,
        // Another node runs the coordinator, or the role has no permission in the namespace. Either way, list nothing.
        Ok(_) | Err(Error { origin: Origin::Broker(ErrorCode::Unauthorized), .. }) => Task::Done(Some(Vec::new())),
        Err(_) => Task::Done(None),
    })
}

/// Clients ask every node.
pub(crate) fn list(scope: &Scope, request: ListTransactionsRequest) -> Task<ListTransactionsResponse> {
    let parts = (0..).map_while(|number| Some(local_ids(scope, number, coordinator_topic(number)?.to_string())));
    // A transaction log is on the node of the groups' coordinator.
    let groups = api::group::coordinator_topic(&scope.namespace);
    let of_log = groups.map(|topic| local_ids(scope, api::txn_log::COORDINATOR, topic.to_string()));
    Task::all(parts.chain(of_log)).map(move |parts| {
        let response = ListTransactionsResponse::default();
        if parts.iter().any(Option::is_none) {
            return response.with_error_code(Code::CoordinatorLoadInProgress.code());
        }
        let states: BTreeSet<&str> = request.state_filters.iter().map(|state| state.as_str()).collect();
        let producers: BTreeSet<u64> = request.producer_id_filters.iter().map(|id| id.0.cast_unsigned()).collect();
        let age_min = u64::try_from(request.duration_filter).ok();
        let shown = parts.into_iter().flatten().flatten().filter(|info| {
            (states.is_empty() || states.contains(info.state.as_str()))
                && (producers.is_empty() || producers.contains(&info.producer.id))
                && info.opened.map(|(_, age_ms)| age_ms) >= age_min
        });
        let listed = shown.map(|info| {
            Listed::default()
                .with_transactional_id(TransactionalId(info.transactional_id.into()))
                .with_producer_id(ProducerId(info.producer.id.cast_signed()))
                .with_transaction_state(info.state.into())
        });
        let unknown = request.state_filters.iter().filter(|state| !STATES.contains(&state.as_str()));
        response.with_transaction_states(listed.collect()).with_unknown_state_filters(unknown.cloned().collect())
    })
}
