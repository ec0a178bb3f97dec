//! Membership in a consumer group, with the classic protocol or the consumer protocol (KIP-848). Members subscribe to [`EVENTS`].

use super::apis::{Release, text};
use super::client::{Client, Route};
use super::connection::REBALANCE_TIMEOUT_MS;
use super::context::{Context, EVENTS};
use crate::apps::connection::Failure;
use crate::history::apps::kafka::{Partition, RoundTrip};
use bytes::{BufMut, Bytes, BytesMut};
use kafka_protocol::ResponseError as Code;
use kafka_protocol::messages::consumer_group_heartbeat_request::TopicPartitions;
use kafka_protocol::messages::consumer_protocol_assignment::TopicPartition;
use kafka_protocol::messages::join_group_request::JoinGroupRequestProtocol;
use kafka_protocol::messages::leave_group_request::MemberIdentity;
use kafka_protocol::messages::sync_group_request::SyncGroupRequestAssignment;
use kafka_protocol::messages::{
    ConsumerGroupHeartbeatRequest, ConsumerProtocolAssignment, ConsumerProtocolSubscription, HeartbeatRequest,
    JoinGroupRequest, JoinGroupResponse, LeaveGroupRequest, SyncGroupRequest,
};
use kafka_protocol::protocol::{Decodable, Encodable, StrBytes};

const SESSION_TIMEOUT_MS: i32 = 6_000;
/// The generation or epoch of a member that has yet to join.
const NOT_JOINED: i32 = 0;
const LEAVE_EPOCH: i32 = -1;
const STATIC_LEAVE_EPOCH: i32 = -2;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum GroupProtocol {
    Classic,
    Consumer,
}

/// What a heartbeat means for the member's partitions.
pub(super) enum Change {
    None,
    /// It may still commit, and then keeps only these.
    Assigned(Vec<Partition>, RoundTrip),
    /// It is no longer a member.
    Lost,
}

pub(super) struct Member {
    pub(super) group: String,
    pub(super) protocol: GroupProtocol,
    pub(super) id: StrBytes,
    pub(super) instance: Option<StrBytes>,
    /// Its generation, with the classic protocol.
    pub(super) epoch: i32,
    must_rejoin: bool,
    partition_count: i32,
    /// With the consumer protocol: the settings that it joins with, and its last assignment.
    full_heartbeat: ConsumerGroupHeartbeatRequest,
    owned: Vec<TopicPartitions>,
    /// Whether the last heartbeat succeeded, and whether it brought an assignment.
    is_in_sync: bool,
    must_report_owned: bool,
}

impl Member {
    pub(super) fn new(context: &Context, group: &str, protocol: GroupProtocol, instance: Option<&str>) -> Self {
        let id = match protocol {
            GroupProtocol::Classic => StrBytes::default(),
            GroupProtocol::Consumer => format!("member-{:x}", context.app.range(0, 1 << 40)).into(),
        };
        let has_pattern = context.app.percent(30);
        let full_heartbeat = ConsumerGroupHeartbeatRequest::default()
            .with_rebalance_timeout_ms(REBALANCE_TIMEOUT_MS)
            .with_server_assignor(context.pick(&[None, Some("range"), Some("uniform")]).map(text))
            .with_subscribed_topic_regex(has_pattern.then(|| text(&format!("{EVENTS}.*"))))
            .with_subscribed_topic_names((!has_pattern).then(|| vec![text(EVENTS)]));
        Self {
            group: group.to_owned(),
            protocol,
            id,
            instance: instance.map(text),
            epoch: NOT_JOINED,
            must_rejoin: true,
            partition_count: context.partition_count,
            full_heartbeat,
            owned: Vec::new(),
            is_in_sync: false,
            must_report_owned: false,
        }
    }

    pub(super) fn route(&self) -> Route {
        Route::GroupCoordinator(self.group.clone())
    }

    /// The errors after which a member joins again.
    pub(super) fn membership_errors(&self, client: &Client) -> Vec<Code> {
        let mut codes = match self.protocol {
            GroupProtocol::Classic => vec![Code::IllegalGeneration, Code::RebalanceInProgress, Code::MemberIdRequired],
            GroupProtocol::Consumer => vec![Code::FencedMemberEpoch, Code::StaleMemberEpoch],
        };
        codes.push(Code::UnknownMemberId);
        // These are fatal. As in Kafka, a static member can get them when an earlier request of its own arrives late.
        if self.instance.is_some() && client.indefinite_failures > 0 {
            codes.extend([Code::FencedInstanceId, Code::UnreleasedInstanceId]);
        }
        codes
    }

    /// Joins the group, or sends a heartbeat.
    pub(super) async fn heartbeat(&mut self, client: &mut Client) -> Result<Change, Failure> {
        match self.protocol {
            GroupProtocol::Classic if self.must_rejoin => self.join_classic(client).await,
            GroupProtocol::Classic => self.classic_heartbeat(client).await,
            GroupProtocol::Consumer => self.consumer_heartbeat(client).await,
        }
    }

    /// Returns the confirmation, unless the group did not know the member.
    pub(super) async fn leave(&self, client: &mut Client) -> Option<RoundTrip> {
        let handled = [Code::UnknownMemberId, Code::FencedInstanceId, Code::GroupIdNotFound];
        if self.protocol == GroupProtocol::Consumer {
            let epoch = if self.instance.is_some() { STATIC_LEAVE_EPOCH } else { LEAVE_EPOCH };
            let request = self.identify(ConsumerGroupHeartbeatRequest::default()).with_member_epoch(epoch);
            let response = client.call(&self.route(), &request, &handled).await;
            return response.error.is_none().then_some(response.trip);
        }
        let request = LeaveGroupRequest::default().with_group_id(text(&self.group));
        let request = if client.is(Release::Old) {
            request.with_member_id(self.id.clone())
        } else {
            request.with_members(vec![MemberIdentity::default().with_member_id(self.id.clone())])
        };
        let response = client.call(&self.route(), &request, &handled).await;
        response.error.is_none().then_some(response.trip)
    }

    // ---- the classic protocol, with an eager assignor

    async fn join_classic(&mut self, client: &mut Client) -> Result<Change, Failure> {
        let handled = self.membership_errors(client);
        let subscription = versioned(&ConsumerProtocolSubscription::default().with_topics(vec![text(EVENTS)]));
        let assignor = JoinGroupRequestProtocol::default().with_name(text("roundrobin")).with_metadata(subscription);
        let request = JoinGroupRequest::default()
            .with_group_id(text(&self.group))
            .with_member_id(self.id.clone())
            .with_group_instance_id(self.instance.clone())
            .with_session_timeout_ms(SESSION_TIMEOUT_MS)
            .with_rebalance_timeout_ms(REBALANCE_TIMEOUT_MS)
            .with_protocol_type(text("consumer"))
            .with_protocols(vec![assignor]);
        let joined = client.try_call(&self.route(), &request, &handled).await?;
        self.id = joined.body.member_id.clone();
        if let Some(code) = joined.error {
            return Ok(self.lose_generation(code));
        }
        self.epoch = joined.body.generation_id;
        let request = SyncGroupRequest::default()
            .with_group_id(text(&self.group))
            .with_member_id(self.id.clone())
            .with_group_instance_id(self.instance.clone())
            .with_generation_id(self.epoch)
            .with_assignments(self.assign(&joined.body));
        let synced = client.try_call(&self.route(), &request, &handled).await?;
        if let Some(code) = synced.error {
            return Ok(self.lose_generation(code));
        }
        self.must_rejoin = false;
        let mut bytes = synced.body.assignment.slice(size_of::<i16>()..);
        let assignment =
            ConsumerProtocolAssignment::decode(&mut bytes, 0).expect("the leader's assignment is unchanged");
        Ok(assigned(assignment.assigned_partitions.iter().flat_map(|topic| &topic.partitions), synced.trip))
    }

    /// Only the leader is told the members. The partitions move in each generation.
    fn assign(&self, joined: &JoinGroupResponse) -> Vec<SyncGroupRequestAssignment> {
        let members = if joined.skip_assignment { &[] } else { &joined.members[..] };
        let assignments = members.iter().enumerate().map(|(place, member)| {
            let indexes =
                (0..self.partition_count).filter(|index| (index + self.epoch) as usize % members.len() == place);
            let topic = TopicPartition::default().with_topic(text(EVENTS)).with_partitions(indexes.collect());
            let assignment = versioned(&ConsumerProtocolAssignment::default().with_assigned_partitions(vec![topic]));
            SyncGroupRequestAssignment::default().with_member_id(member.member_id.clone()).with_assignment(assignment)
        });
        assignments.collect()
    }

    async fn classic_heartbeat(&mut self, client: &mut Client) -> Result<Change, Failure> {
        let request = HeartbeatRequest::default()
            .with_group_id(text(&self.group))
            .with_member_id(self.id.clone())
            .with_group_instance_id(self.instance.clone())
            .with_generation_id(self.epoch);
        let handled = self.membership_errors(client);
        let response = client.try_call(&self.route(), &request, &handled).await?;
        Ok(match response.error {
            None => Change::None,
            Some(Code::RebalanceInProgress) => {
                self.must_rejoin = true;
                Change::Assigned(Vec::new(), response.trip)
            }
            Some(code) => self.lose_generation(code),
        })
    }

    fn lose_generation(&mut self, code: Code) -> Change {
        self.must_rejoin = true;
        if matches!(code, Code::UnknownMemberId | Code::FencedInstanceId) {
            self.id = StrBytes::default();
        }
        Change::Lost
    }

    // ---- the consumer protocol

    fn identify(&self, request: ConsumerGroupHeartbeatRequest) -> ConsumerGroupHeartbeatRequest {
        request
            .with_group_id(text(&self.group))
            .with_member_id(self.id.clone())
            .with_instance_id(self.instance.clone())
            .with_member_epoch(self.epoch)
    }

    /// Sends only the fields that have changed, and all of them after a failure.
    async fn consumer_heartbeat(&mut self, client: &mut Client) -> Result<Change, Failure> {
        let is_full = !std::mem::take(&mut self.is_in_sync);
        let request = self
            .identify(if is_full { self.full_heartbeat.clone() } else { ConsumerGroupHeartbeatRequest::default() })
            .with_topic_partitions((is_full || self.must_report_owned).then(|| self.owned.clone()));
        let handled = self.membership_errors(client);
        let response = client.try_call(&self.route(), &request, &handled).await?;
        if response.error.is_some() {
            self.epoch = NOT_JOINED;
            self.owned.clear();
            return Ok(Change::Lost);
        }
        self.epoch = response.body.member_epoch;
        self.is_in_sync = true;
        self.must_report_owned = response.body.assignment.is_some();
        let Some(assignment) = response.body.assignment else { return Ok(Change::None) };
        let topics = assignment.topic_partitions.into_iter();
        self.owned = topics
            .map(|one| TopicPartitions::default().with_topic_id(one.topic_id).with_partitions(one.partitions))
            .collect();
        Ok(assigned(self.owned.iter().flat_map(|topic| &topic.partitions), response.trip))
    }
}

fn assigned<'a>(indexes: impl Iterator<Item = &'a i32>, trip: RoundTrip) -> Change {
    Change::Assigned(indexes.map(|index| Partition::new(EVENTS, *index)).collect(), trip)
}

/// A subscription or an assignment of the classic protocol, in version 0.
fn versioned(message: &impl Encodable) -> Bytes {
    let mut bytes = BytesMut::new();
    bytes.put_i16(0);
    message.encode(&mut bytes, 0).expect("version 0 has all of its fields");
    bytes.freeze()
}
