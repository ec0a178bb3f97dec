//! DeleteRecords: advances the first offset of partitions.

use crate::errors::Error;
use crate::scope::{self, Scope, log_of};
use crate::task::Task;
use api::offsets::{OffsetQuery, Offsets};
use kafka_protocol::ResponseError as Code;
use kafka_protocol::messages::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
use kafka_protocol::messages::delete_records_response::{DeleteRecordsPartitionResult, DeleteRecordsTopicResult};
use kafka_protocol::messages::{DeleteRecordsRequest, DeleteRecordsResponse};

const HIGH_WATERMARK: i64 = -1;

pub(crate) fn delete(scope: &Scope, request: DeleteRecordsRequest) -> Task<DeleteRecordsResponse> {
    let topics = request.topics.into_iter().map(|DeleteRecordsTopic { name, partitions, .. }| {
        let deleted = scope.existing(&name).then(|found| {
            Task::all(partitions.into_iter().map(|wanted| {
                let log = found.clone().and_then(|(topic, count)| log_of(&topic, count, wanted.partition_index));
                partition(log, &wanted)
            }))
        });
        deleted.map(|partitions| DeleteRecordsTopicResult::default().with_name(name).with_partitions(partitions))
    });
    Task::all(topics).map(|topics| DeleteRecordsResponse::default().with_topics(topics))
}

fn partition(log: Result<String, Error>, wanted: &DeleteRecordsPartition) -> Task<DeleteRecordsPartitionResult> {
    let result = DeleteRecordsPartitionResult::default().with_partition_index(wanted.partition_index);
    // Any other negative offset is beyond the end.
    let query = OffsetQuery::DeleteBefore((wanted.offset != HIGH_WATERMARK).then_some(wanted.offset.cast_unsigned()));
    Task::Done(log).and_then(move |log| scope::offsets(log, query)).map(|offsets| match offsets {
        Ok(Offsets { bounds, start_after: Some(_), .. }) => result.with_low_watermark(bounds.start.cast_signed()),
        Ok(_) => result.with_low_watermark(-1).with_error_code(Code::OffsetOutOfRange.code()),
        Err(error) => result.with_low_watermark(-1).with_error_code(error.code()),
    })
}
