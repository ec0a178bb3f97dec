//! DescribeLogDirs and AlterReplicaLogDirs. A partition's ledgers are spread over disks, so a broker shows one logical directory,
//! with the replicas that Metadata lists for it.

use crate::placement::Placement;
use crate::scope::{self, Fallible, Scope};
use crate::task::{AdminMethod, Task};
use kafka_protocol::ResponseError as Code;
use kafka_protocol::messages::alter_replica_log_dirs_response::{
    AlterReplicaLogDirPartitionResult, AlterReplicaLogDirTopicResult,
};
use kafka_protocol::messages::describe_log_dirs_response::{
    DescribeLogDirsPartition, DescribeLogDirsResult, DescribeLogDirsTopic,
};
use kafka_protocol::messages::{
    AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse, DescribeLogDirsRequest, DescribeLogDirsResponse,
};
use serde_json::Value;

const DIRECTORY: &str = "/meridian";

pub(crate) fn describe(scope: &Scope, request: DescribeLogDirsRequest) -> Task<DescribeLogDirsResponse> {
    let selected = request.topics.map(|all| all.into_iter().map(|one| (one.topic, one.partitions)).collect());
    let placement = Placement::load(scope, selected);
    let sizes =
        scope.cluster_admin(AdminMethod::Get, format!("/admin/v2/kafka/{}/sizes", scope.namespace), Value::Null);
    let topics = scope::nodes(scope.namespace.clone()).then(|list| match list {
        // Metadata lists no replica on a node of a standby region.
        Ok(list) if list.region != list.own_region => Task::Done(Ok(Vec::new())),
        _ => sizes.and_then(|sizes| placement.map(move |placement| Ok(own_replicas(placement?, &sizes)))),
    });
    topics.map(|topics| {
        let directory = DescribeLogDirsResult::default().with_log_dir(DIRECTORY.into());
        let response = DescribeLogDirsResponse::default();
        match topics {
            Ok(topics) => response.with_results(vec![directory.with_topics(topics)]),
            // Older versions have no error code of their own, and a response without directories means a denial.
            Err(error) if error.kind == Code::ClusterAuthorizationFailed => response.with_error_code(error.code()),
            Err(error) => response.with_results(vec![directory.with_error_code(error.code())]),
        }
    })
}

fn own_replicas(Placement { own, topics }: Placement, sizes: &Value) -> Vec<DescribeLogDirsTopic> {
    let topics = topics.into_iter().map(|(name, partitions)| {
        let partitions = partitions.into_values().flatten().filter(|one| one.replica_nodes.contains(&own)).map(|one| {
            let name = name.as_str();
            let index = one.partition_index;
            // A topic that is not partitioned is its own partition 0.
            let size = sizes.get(format!("{name}-partition-{index}")).or_else(|| sizes.get(name));
            let size = size.and_then(Value::as_i64).unwrap_or(0);
            DescribeLogDirsPartition::default().with_partition_index(index).with_partition_size(size)
        });
        DescribeLogDirsTopic::default().with_partitions(partitions.collect()).with_name(name)
    });
    topics.filter(|topic| !topic.partitions.is_empty()).collect()
}

/// Succeeds only for a replica that is already in place.
pub(crate) fn alter(scope: &Scope, request: AlterReplicaLogDirsRequest) -> Fallible<AlterReplicaLogDirsResponse> {
    let selected =
        request.dirs.iter().flat_map(|dir| &dir.topics).map(|one| (one.name.clone(), one.partitions.clone()));
    let placement = Placement::load(scope, Some(selected.collect()));
    placement.map(move |placement| {
        let placement = placement?;
        let moves = request.dirs.iter().flat_map(|dir| dir.topics.iter().map(move |topic| (dir.path.as_str(), topic)));
        let results = moves.map(|(path, topic)| {
            let partitions = topic.partitions.iter().map(|index| {
                let code = match placement.replicas(&topic.name, *index) {
                    Err(code) => code.code(),
                    Ok(_) if path != DIRECTORY => Code::LogDirNotFound.code(),
                    Ok(replicas) if replicas.contains(&placement.own) => 0,
                    Ok(_) => Code::ReplicaNotAvailable.code(),
                };
                AlterReplicaLogDirPartitionResult::default().with_partition_index(*index).with_error_code(code)
            });
            AlterReplicaLogDirTopicResult::default()
                .with_topic_name(topic.name.clone())
                .with_partitions(partitions.collect())
        });
        Ok(AlterReplicaLogDirsResponse::default().with_results(results.collect()))
    })
}
