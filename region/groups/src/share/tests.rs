//! Membership, limits, and the rows that the next coordinator reads.

use super::*;
use crate::Incarnation;
use api::topic_id::{TopicId, TopicInfo};
use base::Rng;
use std::time::Duration;

/// Every topic but `missing` has this many partitions.
struct Topics(u32);

impl Catalog for Topics {
    fn topic(&self, name: &str) -> Option<TopicInfo> {
        (name != "missing").then_some(TopicInfo { id: TopicId(1), partitions: self.0 })
    }

    fn incarnation(&self, _: &Partition) -> Option<Incarnation> {
        None
    }

    fn may_consume(&self, _: &str, partition: &Partition) -> bool {
        partition.topic != "secret"
    }

    fn may_use(&self, _: &str) -> bool {
        true
    }
}

fn beat(member: u64, epoch: i32, topic: Option<&str>) -> ShareOp {
    let topics = topic.map(|topic| BTreeSet::from([topic.to_owned()]));
    ShareOp::Heartbeat(ShareHeartbeat { member_id: member.to_string(), epoch, topics, ..ShareHeartbeat::default() })
}

#[test]
fn a_member_gets_its_assignment_until_it_confirms_the_epoch() {
    let mut groups = ShareGroups::default();
    let mut table = Table::new(2_000);
    let mut call = |op, count| match groups.handle("g", op, &mut table, &Topics(count), Mono(0))? {
        GroupReply::Share(ShareReply::Heartbeat { epoch, assignment, .. }) => {
            Ok((epoch, assignment.as_ref().map(partitions)))
        }
        other => panic!("{other:?}"),
    };
    assert_eq!(call(beat(1, 1, None), 2), Err(GroupError::UnknownMember));
    assert_eq!(call(beat(1, 0, Some("secret")), 2), Err(GroupError::TopicUnauthorized));
    assert_eq!(call(beat(1, 0, Some("t")), 2), Ok((1, Some(2))));
    assert_eq!(call(beat(1, 1, None), 2), Ok((1, None)));
    assert_eq!(call(beat(1, 1, None), 3), Ok((2, Some(3))));
    assert_eq!(call(beat(1, 1, None), 3), Ok((2, Some(3))));
    assert_eq!(call(ShareOp::Delete, 3), Err(GroupError::NotEmpty));
    let joined = (2..1_000).take_while(|member| call(beat(*member, 0, Some("t")), 10_000).is_ok()).count();
    assert!((200..210).contains(&joined), "{joined}");
    groups.expire_members(Mono(0) + Duration::from_secs(45));
    assert_eq!(groups.handle("g", ShareOp::Delete, &mut table, &Topics(1), Mono(0)), Ok(GroupReply::Done));
    assert_eq!((groups.bytes, groups.next_deadline()), (0, None));
}

#[test]
fn random_requests_and_restarts_keep_the_invariants() {
    let mut rng = Rng::new(1);
    let mut groups = ShareGroups::default();
    let mut table = Table::new(2_000);
    let mut now = Mono(0);
    for _ in 0..5_000 {
        let [kind, name, member, topic, seconds] = [8, 3, 3, 4, 10].map(|bound| rng.next_u64() % bound);
        let topic = ["a", "b", "missing", "secret"][usize::try_from(topic).unwrap()];
        let op = match kind {
            0 => ShareOp::Delete,
            1 => ShareOp::AddTopics([topic.to_owned()].into()),
            2 => ShareOp::RemoveTopics([topic.to_owned()].into()),
            3 => beat(member, -1, None),
            4 => beat(member, 1, None),
            _ => beat(member, 0, Some(topic)),
        };
        now = now + Duration::from_secs(seconds);
        groups.expire_members(now);
        _ = groups.handle(&name.to_string(), op, &mut table, &Topics(2), now);

        let stored = ShareGroups::read(&table).unwrap();
        let mut bytes = stored.bytes;
        for (name, group) in &groups.groups {
            assert_eq!(group.topics, stored.groups[name].topics);
            for (id, member) in &group.members {
                assert!(member.expires_at > now);
                assert!(
                    member.assignment.iter().all(|(topic, found)| found.is_none() || group.topics.contains(topic)),
                    "I1"
                );
                bytes += member_bytes(name, id, member);
            }
        }
        assert_eq!((groups.bytes, groups.member_bytes), (bytes, bytes - stored.bytes), "I2");
        if rng.next_u64().is_multiple_of(50) {
            groups = stored;
        }
    }
}

#[test]
fn deleted_topics_do_not_count_towards_the_limit() {
    let mut groups = ShareGroups::default();
    let mut table = Table::new(2_000);
    groups.store("g", (1..TOPICS_MAX).map(|n| n.to_string()).chain(["missing".to_owned()]).collect(), &mut table);
    assert_eq!(groups.handle("g", beat(1, 0, Some("t")), &mut table, &Topics(1), Mono(0)).err(), None);
}

#[test]
fn i3_abandoned_groups_keep_no_member_from_joining_and_their_number_is_a_setting() {
    let mut groups = ShareGroups::default();
    let mut table = Table::new(2_000);
    groups.limits[ObjectLimit::ShareGroups] = 100;
    for name in 0..100 {
        groups.store(&name.to_string(), (1..TOPICS_MAX).map(|topic| topic.to_string()).collect(), &mut table);
    }
    assert!(groups.bytes > MEMBER_BYTES_MAX);
    let mut join = |name| groups.handle(name, beat(1, 0, Some("t")), &mut table, &Topics(1), Mono(0)).err();
    assert_eq!([join("7"), join("new")], [None, Some(GroupError::Full)]);
}
