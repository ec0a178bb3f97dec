//! Groups of each kind, from their first member to their deletion.

use super::script::Script;
use crate::apps::connection::Failure;
use crate::apps::kafka::apis::text;
use crate::apps::kafka::client::Route;
use crate::apps::kafka::context::{EVENTS, namespace};
use crate::apps::kafka::member::{Change, GroupProtocol, Member};
use crate::apps::kafka::metadata::NO_EPOCH;
use crate::apps::kafka::offsets::{NewOffset, commit_request, fetch_committed};
use crate::apps::kafka::records::Position;
use crate::apps::kafka::share::heartbeat_request;
use crate::queue::{SECOND, Time};
use admin::Method;

use kafka_protocol::messages::alter_share_group_offsets_request::{
    AlterShareGroupOffsetsRequestPartition, AlterShareGroupOffsetsRequestTopic,
};
use kafka_protocol::messages::delete_share_group_offsets_request::DeleteShareGroupOffsetsRequestTopic;
use kafka_protocol::messages::describe_share_group_offsets_request::DescribeShareGroupOffsetsRequestGroup;
use kafka_protocol::messages::offset_delete_request::{OffsetDeleteRequestPartition, OffsetDeleteRequestTopic};
use kafka_protocol::messages::{
    AlterShareGroupOffsetsRequest, ConsumerGroupDescribeRequest, DeleteGroupsRequest, DeleteShareGroupOffsetsRequest,
    DescribeGroupsRequest, DescribeShareGroupOffsetsRequest, ListGroupsRequest, OffsetDeleteRequest,
    ShareGroupDescribeRequest,
};
use kafka_protocol::protocol::StrBytes;
use serde_json::Value;

/// A member's session lasts at least this long, also on a fast clock.
const SESSION_MIN: Time = 4 * SECOND;

pub(super) async fn life_cycle(script: &mut Script) -> Result<(), Failure> {
    join_and_leave(script).await?;
    let group = script.name.clone();
    let coordinator = &Route::GroupCoordinator(script.name.clone());
    let offset = NewOffset { index: 0, position: Position { offset: 1, epoch: NO_EPOCH }, number: 0 };
    let committed = script.change(coordinator, &commit_request(&group, &[offset])).await?;
    script.maybe_crash(committed);
    expect_offset(script, 1).await?;
    wait_for_listing(script, true).await?;

    if script.context.app.percent(50) {
        let partitions = vec![OffsetDeleteRequestPartition::default()];
        let topic = OffsetDeleteRequestTopic::default().with_name(text(EVENTS)).with_partitions(partitions);
        script
            .change(coordinator, &OffsetDeleteRequest::default().with_group_id(text(&group)).with_topics(vec![topic]))
            .await?;
    } else {
        delete(script).await?;
    }
    expect_offset(script, -1).await
}

async fn join_and_leave(script: &mut Script) -> Result<(), Failure> {
    let context = script.context.clone();
    let protocol = context.pick(&[GroupProtocol::Classic, GroupProtocol::Classic, GroupProtocol::Consumer]);
    let mut member = Member::new(&context, &script.name, protocol, None);
    let start = context.app.now();
    let region = loop {
        if let Change::Assigned(_, trip) = member.heartbeat(&mut script.client).await? {
            break trip.region;
        }
    };
    let members = read_members(script, protocol).await?;
    let path = format!("/admin/v2/kafka/{}/groups/{}", namespace(), script.name);
    let report = context.layout.admin(&context.app, region).request(Method::Get, &path, "").await?;
    // The node may not have learned of the coordinator's topic yet.
    if report.status == 404 {
        return Err(format!("{path}: {report:?}"));
    }
    let report: Value = serde_json::from_slice(&report.body).unwrap_or_default();
    if context.app.now() > start + SESSION_MIN {
        return Err("the member's session may have ended".to_owned());
    }
    script.expect("the list of members", members, vec![member.id.clone()])?;
    script.expect("the number of members in the admin API", report["members"].as_array().map(Vec::len), Some(1))?;

    let left = member.leave(&mut script.client).await.ok_or("the member was removed before it left")?;
    script.maybe_crash(left);
    let members = read_members(script, protocol).await?;
    script.expect("the list of members after the last one has left", members, Vec::new())
}

async fn read_members(script: &mut Script, protocol: GroupProtocol) -> Result<Vec<StrBytes>, Failure> {
    let groups = vec![text(&script.name)];
    let coordinator = &Route::GroupCoordinator(script.name.clone());
    Ok(match protocol {
        GroupProtocol::Classic => {
            let response = script.describe(coordinator, &DescribeGroupsRequest::default().with_groups(groups)).await?;
            response.groups[0].members.iter().map(|member| member.member_id.clone()).collect()
        }
        GroupProtocol::Consumer => {
            let response =
                script.describe(coordinator, &ConsumerGroupDescribeRequest::default().with_group_ids(groups)).await?;
            response.groups[0].members.iter().map(|member| member.member_id.clone()).collect()
        }
    })
}

async fn expect_offset(script: &mut Script, expected: i64) -> Result<(), Failure> {
    let group = script.name.clone();
    let committed = script.read(async |client| fetch_committed(client, &group, vec![0]).await).await?;
    script.expect("the committed offset", committed[0].fetched.offset, expected)
}

async fn delete(script: &mut Script) -> Result<(), Failure> {
    let request = DeleteGroupsRequest::default().with_groups_names(vec![text(&script.name)]);
    script.change(&Route::GroupCoordinator(script.name.clone()), &request).await?;
    wait_for_listing(script, false).await
}

async fn wait_for_listing(script: &mut Script, is_listed: bool) -> Result<(), Failure> {
    let group = script.name.clone();
    script
        .wait_for(is_listed, async |client| {
            let responses = client.call_every_broker(&ListGroupsRequest::default()).await?;
            Ok(responses.iter().flat_map(|response| &response.groups).any(|one| one.group_id.as_str() == group))
        })
        .await
}

pub(super) async fn share_group_life_cycle(script: &mut Script) -> Result<(), Failure> {
    let group = script.name.clone();
    let coordinator = &Route::GroupCoordinator(script.name.clone());
    script.change(coordinator, &heartbeat_request(&group, "member", 0)).await?;
    let request = ShareGroupDescribeRequest::default().with_group_ids(vec![text(&group)]);
    let described = script.describe(coordinator, &request).await?;
    script.expect("the error of ShareGroupDescribe", described.groups[0].error_code, 0)?;
    script.change(coordinator, &heartbeat_request(&group, "member", -1)).await?;
    let described = script.describe(coordinator, &request).await?;
    script.expect("the number of members after the last one has left", described.groups[0].members.len(), 0)?;

    let partitions = vec![AlterShareGroupOffsetsRequestPartition::default().with_start_offset(0)];
    let topic = AlterShareGroupOffsetsRequestTopic::default().with_topic_name(text(EVENTS)).with_partitions(partitions);
    let request = AlterShareGroupOffsetsRequest::default().with_group_id(text(&group)).with_topics(vec![topic]);
    script.change(coordinator, &request).await?;
    expect_start_offset(script, true).await?;
    wait_for_listing(script, true).await?;

    // A subscription is deleted in one region, to which the primary then cannot move back.
    if script.context.app.primary().is_some() {
        return Ok(());
    }
    if script.context.app.percent(50) {
        let topic = DeleteShareGroupOffsetsRequestTopic::default().with_topic_name(text(EVENTS));
        let request = DeleteShareGroupOffsetsRequest::default().with_group_id(text(&group)).with_topics(vec![topic]);
        script.change(coordinator, &request).await?;
        expect_start_offset(script, false).await?;
    }
    delete(script).await
}

async fn expect_start_offset(script: &mut Script, exists: bool) -> Result<(), Failure> {
    let group = DescribeShareGroupOffsetsRequestGroup::default().with_group_id(text(&script.name)).with_topics(None);
    let request = DescribeShareGroupOffsetsRequest::default().with_groups(vec![group]);
    let response = script.describe(&Route::GroupCoordinator(script.name.clone()), &request).await?;
    let has_offset = response.groups[0].topics.first().is_some_and(|topic| topic.partitions[0].start_offset >= 0);
    script.expect("the existence of a start offset", has_offset, exists)
}
