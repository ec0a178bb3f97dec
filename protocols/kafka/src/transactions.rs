//! The requests of transactional producers, translated for the coordinator of their transactional id.
//!
//! With `transaction.version` 2 (KIP-890), Produce and TxnOffsetCommit add to the transaction implicitly, and EndTxn starts a new
//! epoch. The version of each request tells which flow the client uses.

pub(crate) mod listing;
pub(crate) mod producers;

use crate::commits::partition;
use crate::errors::{Error, of_txn_coordinator};
use crate::frame::{Header, Response};
use crate::groups::{item_codes, member};
use crate::scope::{Fallible, Scope};
use crate::task::{Call, Reply, Task};
use api::event::{ClientEvent, ErrorCode};
use api::group::{CommittedOffset, GroupOp, Isolation};
use api::producer_txn::{Addition, ProducerEpoch, ProducerOp, ProducerOutcome, ProducerReply, ProducerTxnRequest};
use api::request::ClientRequest;
use base::Rng;
use kafka_protocol::ResponseError as Code;
use kafka_protocol::messages::add_partitions_to_txn_response::{
    AddPartitionsToTxnPartitionResult, AddPartitionsToTxnTopicResult,
};
use kafka_protocol::messages::txn_offset_commit_response::{
    TxnOffsetCommitResponsePartition, TxnOffsetCommitResponseTopic,
};
use kafka_protocol::messages::{
    AddOffsetsToTxnRequest, AddOffsetsToTxnResponse, AddPartitionsToTxnRequest, AddPartitionsToTxnResponse,
    EndTxnRequest, EndTxnResponse, InitProducerIdRequest, InitProducerIdResponse, ProducerId, TxnOffsetCommitRequest,
    TxnOffsetCommitResponse,
};
use std::time::Duration;

/// How long an implicit addition waits for the coordinator before the client is told to retry.
const FORWARD_TIMEOUT: Duration = Duration::from_secs(2);

fn call(scope: &Scope, transactional_id: &str, op: ProducerOp<Addition>) -> Task<ProducerOutcome> {
    let is_forwarded = matches!(op, ProducerOp::Add { is_implicit: true, .. });
    let namespace = scope.namespace.clone();
    let transactional_id = transactional_id.to_owned();
    let request = Box::new(move |request_id| {
        ClientRequest::ProducerTxn(Box::new(ProducerTxnRequest { request_id, namespace, transactional_id, op }))
    });
    let call = if is_forwarded { Call::NodeWithin(FORWARD_TIMEOUT, request) } else { Call::Node(request) };
    Task::call(call, |reply| match reply {
        Some(Reply::Node(ClientEvent::ProducerTxn(response))) => response.outcome,
        _ => Err((ErrorCode::CoordinatorNotFound, "the transaction coordinator does not respond".to_owned())),
    })
}

/// Negative numbers become ones that no producer has.
fn epoch_of(id: ProducerId, epoch: i16) -> ProducerEpoch {
    ProducerEpoch { id: id.0.cast_unsigned(), epoch: epoch.cast_unsigned() }
}

/// The error code, producer id and epoch of a response.
fn epoch_fields(outcome: ProducerOutcome, knows_fenced: bool) -> (i16, ProducerId, i16) {
    match outcome {
        Ok(ProducerReply::Done(next)) => (0, ProducerId(next.id.cast_signed()), next.epoch.cast_signed()),
        Ok(_) => (Code::UnknownServerError.code(), ProducerId(-1), -1),
        Err(error) => (of_txn_coordinator(error, knows_fenced).code(), ProducerId(-1), -1),
    }
}

pub(crate) fn init(
    scope: &Scope,
    request: &InitProducerIdRequest,
    version: i16,
    rng: &mut Rng,
) -> Task<InitProducerIdResponse> {
    let response = InitProducerIdResponse::default();
    let Some(id) = &request.transactional_id else {
        // Random ids need no coordination between nodes or regions. A producer that asks for a new epoch gets a new id.
        return Task::Done(response.with_producer_id(ProducerId((rng.next_u64() >> 1).cast_signed())));
    };
    let Ok(timeout_ms @ 1..) = u64::try_from(request.transaction_timeout_ms) else {
        return Task::Done(response.with_error_code(Code::InvalidTransactionTimeout.code()));
    };
    let current = (request.producer_id.0 >= 0).then(|| epoch_of(request.producer_id, request.producer_epoch));
    call(scope, id, ProducerOp::Init { timeout_ms, current }).map(move |outcome| {
        if matches!(outcome, Err((ErrorCode::NotAllowed, _))) {
            return response.with_error_code(Code::InvalidTransactionTimeout.code());
        }
        let (code, id, epoch) = epoch_fields(outcome, version >= 4);
        response.with_error_code(code).with_producer_id(id).with_producer_epoch(epoch)
    })
}

/// The result for one member of an `Add`.
fn added(outcome: &ProducerOutcome, index: usize, knows_fenced: bool) -> Result<(), Error> {
    match outcome {
        Ok(ProducerReply::NotAdded(errors)) => Err(errors
            .get(index)
            .cloned()
            .flatten()
            .map_or_else(|| Error::new(Code::OperationNotAttempted, ""), Error::from)),
        Ok(_) => Ok(()),
        // The transaction was aborted while the request waited.
        Err((ErrorCode::InvalidTxnStatus, text)) => {
            Err(of_txn_coordinator((ErrorCode::ProducerFenced, text.clone()), knows_fenced))
        }
        Err(error) => Err(of_txn_coordinator(error.clone(), knows_fenced)),
    }
}

pub(crate) fn add_partitions(
    scope: &Scope,
    request: AddPartitionsToTxnRequest,
    version: i16,
) -> Task<AddPartitionsToTxnResponse> {
    let topics = request.v3_and_below_topics;
    let named = topics.iter().flat_map(|topic| topic.partitions.iter().map(|index| partition(&topic.name, *index)));
    let producer = epoch_of(request.v3_and_below_producer_id, request.v3_and_below_producer_epoch);
    let op = ProducerOp::Add { producer, members: named.map(Addition::Partition).collect(), is_implicit: false };
    call(scope, &request.v3_and_below_transactional_id, op).map(move |outcome| {
        let mut codes = (0..).map(|index| added(&outcome, index, version >= 2).err().map_or(0, |error| error.code()));
        let topics = topics.into_iter().map(|topic| {
            let partitions = topic.partitions.iter().zip(&mut codes).map(|(index, code)| {
                AddPartitionsToTxnPartitionResult::default()
                    .with_partition_index(*index)
                    .with_partition_error_code(code)
            });
            AddPartitionsToTxnTopicResult::default()
                .with_results_by_partition(partitions.collect())
                .with_name(topic.name)
        });
        AddPartitionsToTxnResponse::default().with_results_by_topic_v3_and_below(topics.collect())
    })
}

/// Adds a partition for a Produce request.
pub(crate) fn add_implicitly(
    scope: &Scope,
    id: &str,
    producer: ProducerEpoch,
    (topic, index): (&str, i32),
) -> Fallible<()> {
    let members = vec![Addition::Partition(partition(topic, index))];
    call(scope, id, ProducerOp::Add { producer, members, is_implicit: true }).map(|outcome| {
        added(&outcome, 0, false).map_err(|error| match error.kind {
            // Producers do not expect the errors of coordinators, and retry this one.
            Code::NotCoordinator | Code::CoordinatorLoadInProgress => Error { kind: Code::NotEnoughReplicas, ..error },
            _ => error,
        })
    })
}

/// Returns the error code.
fn add_group(
    scope: &Scope,
    (id, producer): (&str, ProducerEpoch),
    group: &str,
    is_implicit: bool,
    knows_fenced: bool,
) -> Task<i16> {
    let op = ProducerOp::Add { producer, members: vec![Addition::Group(group.to_owned())], is_implicit };
    call(scope, id, op).map(move |outcome| match added(&outcome, 0, knows_fenced).map_err(|error| error.kind) {
        Ok(()) => 0,
        Err(Code::TopicAuthorizationFailed) => Code::GroupAuthorizationFailed.code(),
        Err(Code::InvalidTopicException) => Code::InvalidGroupId.code(),
        Err(kind) => kind.code(),
    })
}

pub(crate) fn add_offsets(
    scope: &Scope,
    request: &AddOffsetsToTxnRequest,
    version: i16,
) -> Task<AddOffsetsToTxnResponse> {
    let producer = epoch_of(request.producer_id, request.producer_epoch);
    add_group(scope, (&request.transactional_id, producer), &request.group_id, false, version >= 2)
        .map(|code| AddOffsetsToTxnResponse::default().with_error_code(code))
}

pub(crate) fn commit_offsets(
    scope: &Scope,
    request: TxnOffsetCommitRequest,
    version: i16,
) -> Task<TxnOffsetCommitResponse> {
    let offsets = request.topics.iter().flat_map(|topic| {
        topic.partitions.iter().map(|one| {
            let metadata = one.committed_metadata.as_deref().unwrap_or("").to_owned();
            let offset = one.committed_offset;
            let leader_epoch = Some(one.committed_leader_epoch);
            (
                partition(&topic.name, one.partition_index),
                CommittedOffset { offset, metadata, leader_epoch, ..CommittedOffset::default() },
            )
        })
    });
    let producer = epoch_of(request.producer_id, request.producer_epoch);
    let op = GroupOp::Commit {
        member: member(&request.member_id, request.group_instance_id.as_ref()),
        generation: request.generation_id_or_member_epoch,
        offsets: offsets.collect(),
    };
    let count = op.items();
    let staged = scope
        .group_with(Isolation::InTransaction(producer), &request.group_id, op)
        .map(move |outcome| item_codes(&outcome, count));
    let added = match version {
        5.. => add_group(scope, (&request.transactional_id, producer), &request.group_id, true, false),
        _ => Task::Done(0),
    };
    added.then(move |code| if code == 0 { staged } else { Task::Done(vec![code; count]) }).map(|codes| {
        let known = |code| match Code::try_from_code(code) {
            // Producers know only the errors of the classic group protocol.
            Some(Code::StaleMemberEpoch) => Code::IllegalGeneration.code(),
            // As after a switchover. Kafka Streams replaces a fenced producer, but shuts down on an error that it does not expect here.
            Some(Code::InvalidProducerIdMapping) if !base::seeded::is_active("KafkaFatalTxnOffsetError") => {
                Code::InvalidProducerEpoch.code()
            }
            _ => code,
        };
        let mut codes = codes.into_iter().map(known);
        let topics = request.topics.into_iter().map(|topic| {
            let partitions = topic.partitions.iter().zip(&mut codes).map(|(one, code)| {
                TxnOffsetCommitResponsePartition::default()
                    .with_partition_index(one.partition_index)
                    .with_error_code(code)
            });
            TxnOffsetCommitResponseTopic::default().with_partitions(partitions.collect()).with_name(topic.name)
        });
        TxnOffsetCommitResponse::default().with_topics(topics.collect())
    })
}

pub(crate) fn end(scope: &Scope, request: &EndTxnRequest, header: Header) -> Task<Response> {
    let producer = epoch_of(request.producer_id, request.producer_epoch);
    let op = ProducerOp::End { producer, commits: request.committed, bumps_epoch: header.version >= 5 };
    call(scope, &request.transactional_id, op).map(move |outcome| {
        // A client that still waits for the response repeats the request on a new connection.
        if matches!(outcome, Err((ErrorCode::TxnConflict, _))) {
            return Err("an EndTxn request may be delayed: its producer has used a newer connection".to_owned());
        }
        let (code, id, epoch) = epoch_fields(outcome, header.version >= 2);
        header.respond(&EndTxnResponse::default().with_error_code(code).with_producer_id(id).with_producer_epoch(epoch))
    })
}
