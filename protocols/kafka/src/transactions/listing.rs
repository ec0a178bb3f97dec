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
use std::sync::Arc;

/// The ids of one coordinator in a response, which is built in memory.
const LISTED_MAX: usize = 100_000;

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

/// The ids that a request asks for.
struct Filter {
    states: BTreeSet<String>,
    producers: BTreeSet<u64>,
    age_min_ms: Option<u64>,
}

impl Filter {
    fn matches(&self, info: &TransactionalIdInfo) -> bool {
        (self.states.is_empty() || self.states.contains(&info.state))
            && (self.producers.is_empty() || self.producers.contains(&info.producer.id))
            && info.opened.map(|(_, age_ms)| age_ms) >= self.age_min_ms
    }
}

/// The listing of one coordinator's ids, a page at a time.
struct Listing {
    scope: Scope,
    coordinator: u64,
    filter: Arc<Filter>,
    found: Vec<Listed>,
}

impl Listing {
    /// It finds nothing unless this node runs the coordinator, which is in `topic`.
    fn run(self, topic: String) -> Task<Result<Vec<Listed>, Code>> {
        scope::lookup(topic).then(|found| match found {
            Ok(found) if found.is_local => self.continue_at(""),
            // Another node runs the coordinator, or the role has no permission in the namespace. Either way, list nothing.
            Ok(_) | Err(Error { origin: Origin::Broker(ErrorCode::Unauthorized), .. }) => Task::Done(Ok(Vec::new())),
            Err(_) => Task::Done(Err(Code::CoordinatorLoadInProgress)),
        })
    }

    fn continue_at(mut self, id: &str) -> Task<Result<Vec<Listed>, Code>> {
        call(&self.scope, id, ProducerOp::List { coordinator: self.coordinator }).then(move |outcome| {
            let (ids, next) = match outcome {
                Ok(ProducerReply::Listed { ids, next }) => (ids, next),
                Err((ErrorCode::Unauthorized, _)) => return Task::Done(Ok(Vec::new())),
                Ok(_) | Err(_) => return Task::Done(Err(Code::CoordinatorLoadInProgress)),
            };
            self.found.extend(ids.into_iter().filter(|info| self.filter.matches(info)).map(listed));
            match next {
                _ if self.found.len() > LISTED_MAX => Task::Done(Err(Code::PolicyViolation)),
                Some(next) => self.continue_at(&next),
                None => Task::Done(Ok(self.found)),
            }
        })
    }
}

fn listed(info: TransactionalIdInfo) -> Listed {
    Listed::default()
        .with_transactional_id(TransactionalId(info.transactional_id.into()))
        .with_producer_id(ProducerId(info.producer.id.cast_signed()))
        .with_transaction_state(info.state.into())
}

/// Clients ask every node.
pub(crate) fn list(scope: &Scope, request: ListTransactionsRequest) -> Task<ListTransactionsResponse> {
    let filter = Arc::new(Filter {
        states: request.state_filters.iter().map(ToString::to_string).collect(),
        producers: request.producer_id_filters.iter().map(|id| id.0.cast_unsigned()).collect(),
        age_min_ms: u64::try_from(request.duration_filter).ok(),
    });
    let of_region = (0..).map_while(|number| Some((number, coordinator_topic(number)?)));
    // A transaction log is on the node of the groups' coordinator.
    let of_log = api::group::coordinator_topic(&scope.namespace).map(|topic| (api::txn_log::COORDINATOR, topic));
    let parts = of_region.chain(of_log).map(|(coordinator, topic)| {
        let listing = Listing { scope: scope.clone(), coordinator, filter: Arc::clone(&filter), found: Vec::new() };
        listing.run(topic.to_string())
    });
    Task::all(parts).map(move |parts| {
        let response = ListTransactionsResponse::default();
        let listed = match parts.into_iter().collect::<Result<Vec<_>, _>>() {
            Ok(parts) => parts.into_iter().flatten().collect(),
            Err(code) => return response.with_error_code(code.code()),
        };
        let unknown = request.state_filters.iter().filter(|state| !STATES.contains(&state.as_str()));
        response.with_transaction_states(listed).with_unknown_state_filters(unknown.cloned().collect())
    })
}
