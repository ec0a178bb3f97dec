//! Tests of command routing, and of merging the replies of several rounds.

#![allow(clippy::unwrap_used, reason = "a test may stop at the first surprise")]

use super::*;
use base::Rng;

fn topic(index: u32) -> TopicName {
    TopicName::parse("persistent://acme/orders/t").unwrap().with_partition(index)
}

fn commands(count: u32) -> Vec<AdminCommand> {
    (0..count).map(|index| AdminCommand::Topic { topic: topic(index), op: TopicOp::Subscriptions }).collect()
}

fn failed(kind: FailureKind, reason: &str) -> AdminReply {
    AdminReply::Failed(AdminFailure::new(kind, reason))
}

#[test]
fn redirects_only_if_one_other_node_owns_all_topics() {
    let two = Destination::Node(NodeId(2));
    let three = Destination::Node(NodeId(3));
    for (targets, expected) in [
        (vec![two], Plan::Redirect(NodeId(2))),
        (vec![two, two], Plan::Redirect(NodeId(2))),
        (vec![], Plan::FanOut),
        (vec![Destination::Local], Plan::FanOut),
        (vec![Destination::Unowned], Plan::FanOut),
        (vec![Destination::Unowned, Destination::Unowned], Plan::FanOut),
        (vec![two, three], Plan::FanOut),
        (vec![two, Destination::Local], Plan::FanOut),
        (vec![Destination::Local, two], Plan::FanOut),
        (vec![two, Destination::Unowned], Plan::FanOut),
    ] {
        assert_eq!(plan(targets.clone()), expected, "{targets:?}");
    }
}

#[test]
fn a_partition_that_is_created_has_no_owner_yet() {
    let create = TopicOp::Create { properties: BTreeMap::new() };
    let mut directory = Directory::new(base::RegionName::parse("east").unwrap(), tenancy::BrokerDefaults::standalone());
    let first = AdminCommand::Topic { topic: topic(0), op: create.clone() };
    let whole = topic(0).partitioned();
    assert_eq!(routing_topic(&directory, &first), Some(&topic(0)), "without a partitioned topic it is one of its own");
    directory.apply(&tenancy::keys::partitioned_key(&whole), Some(br#"{"partitions":2}"#));
    assert_eq!(routing_topic(&directory, &first), None);
    assert_eq!(routing_topic(&directory, &AdminCommand::Topic { topic: whole.clone(), op: create }), Some(&whole));
    assert_eq!(routing_topic(&directory, &AdminCommand::LoadedTopics { after: None }), None);
}

#[test]
fn a_failure_names_its_topic_once_and_only_among_several() {
    let mut replies = vec![
        failed(FailureKind::Unavailable, "no answer"),
        AdminReply::Done,
        failed(FailureKind::NotFound, &format!("no subscription on {}", topic(2))),
    ];
    prefix_failures(&commands(3), &mut replies);
    let reason = |index: usize| match &replies[index] {
        AdminReply::Failed(failure) => failure.reason.clone(),
        other => format!("{other:?}"),
    };
    assert_eq!(reason(0), format!("{}: no answer", topic(0)));
    assert_eq!(reason(1), "Done");
    assert_eq!(reason(2), format!("no subscription on {}", topic(2)));
    let mut one = vec![failed(FailureKind::Unavailable, "no answer")];
    prefix_failures(&commands(1), &mut one);
    assert!(matches!(&one[0], AdminReply::Failed(failure) if failure.reason == "no answer"));
}

/// Whichever topics move in whichever round, each command ends with its own latest reply.
#[test]
fn i1_replies_of_all_rounds_keep_their_command_index() {
    for seed in 0..500 {
        let mut rng = Rng::new(seed);
        let count = usize::try_from(1 + rng.below(20)).unwrap();
        let mut round = 0;
        let reply_for = |index: usize, rng: &mut Rng| {
            if rng.below(3) == 0 {
                failed(FailureKind::Moved { revision: rng.below(100) }, "moved")
            } else {
                AdminReply::Names(vec![index.to_string()])
            }
        };
        let mut replies: Vec<AdminReply> = (0..count).map(|index| reply_for(index, &mut rng)).collect();
        loop {
            let (indexes, revision) = moved(&replies);
            let newest = replies.iter().filter_map(|reply| match reply {
                AdminReply::Failed(AdminFailure { kind: FailureKind::Moved { revision }, .. }) => Some(*revision),
                _ => None,
            });
            assert_eq!(revision, newest.max().unwrap_or(0), "seed {seed}");
            if indexes.is_empty() || round == ROUNDS_MAX {
                break;
            }
            round += 1;
            let later = indexes.iter().map(|index| reply_for(*index, &mut rng)).collect();
            merge(&mut replies, &indexes, later);
        }
        assert_eq!(replies.len(), count);
        for (index, reply) in replies.iter().enumerate() {
            let whole = matches!(reply, AdminReply::Names(names) if *names == [index.to_string()]);
            let moved =
                matches!(reply, AdminReply::Failed(failure) if matches!(failure.kind, FailureKind::Moved { .. }));
            assert!(whole || (moved && round == ROUNDS_MAX), "seed {seed}: place {index} has {reply:?}");
        }
    }
}

#[test]
#[should_panic(expected = "forwarding I1")]
fn i1_a_round_with_a_missing_reply_panics() {
    merge(&mut [AdminReply::Done, AdminReply::Done], &[0, 1], vec![AdminReply::Done]);
}
