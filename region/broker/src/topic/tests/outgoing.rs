//! Entries go to another region.

use super::regions::{bed, from_west, to_west, west};
use crate::admin_command::{AdminReply, FailureKind, Force, TopicOp};
use crate::bed::{Bed, TOPIC};
use crate::io::{BrokerInput, RegionEvent};
use base::{Position, RegionName, TopicName};
use std::collections::BTreeSet;
use std::time::Duration;
use tenancy::{DispatchRate, Policies, TenantInfo, keys};
use wire::pulsar::MessageMetadata;
use wire::region::RegionFrame;

/// Answers the open link, and says which one that is.
fn open(bed: &mut Bed, watermark: Option<Position>) -> u64 {
    let frames = to_west(bed);
    let [RegionFrame::Open { link, topic }] = &frames[..] else { panic!("{frames:?}") };
    assert_eq!(topic.to_string(), TOPIC);
    from_west(bed, RegionFrame::Opened { link: *link, incarnation: 42, watermark, credit_bytes: 1 << 20 });
    *link
}

/// Entries that were sent, each behind the one before it.
fn entries(bed: &mut Bed) -> Vec<(Position, Position)> {
    let entry = |frame| match frame {
        RegionFrame::Entry { previous, position, .. } => (previous, position),
        other => panic!("{other:?}"),
    };
    to_west(bed).into_iter().map(entry).collect()
}

fn lag(bed: &mut Bed) -> u64 {
    let replies = bed.ask(TopicOp::Stats);
    let [AdminReply::Stats(stats)] = &replies[..] else { panic!("{replies:?}") };
    stats.replication["west"].replication_backlog
}

#[test]
fn messages_published_here_are_sent_in_order_until_the_other_region_has_them() {
    let mut bed = bed();
    let link = open(&mut bed, None);
    bed.publish(1, 0, "a");
    bed.publish(1, 1, "b");
    let sent = entries(&mut bed);
    let [(Position::EARLIEST, first), (before, second)] = sent[..] else { panic!("{sent:?}") };
    assert_eq!((before, lag(&mut bed)), (first, 2));
    from_west(&mut bed, RegionFrame::Ack { link, position: second, credit_bytes: 1 << 20 });
    assert_eq!(lag(&mut bed), 0);
}

#[test]
fn a_message_for_other_regions_is_left_out() {
    let mut bed = bed();
    open(&mut bed, None);
    let only = |region: &str| MessageMetadata { replicate_to: vec![region.to_owned()], ..MessageMetadata::default() };
    bed.send(1, 0, only("north"), b"a");
    bed.send(1, 1, only("west"), b"b");
    let sent = entries(&mut bed);
    assert!(matches!(sent[..], [(Position::EARLIEST, position)] if position.entry == base::EntryId(1)), "{sent:?}");
}

#[test]
fn after_a_break_only_what_the_other_region_lacks_is_sent() {
    let mut bed = bed();
    open(&mut bed, None);
    bed.publish(1, 0, "a");
    let sent = entries(&mut bed);
    bed.hear(BrokerInput::Region(RegionEvent::Down { region: west(), reason: "no route".to_owned() }));
    bed.publish(1, 1, "b");
    assert!(to_west(&mut bed).is_empty());
    bed.hear(BrokerInput::Region(RegionEvent::Up { region: west() }));
    open(&mut bed, Some(sent[0].1));
    let again = entries(&mut bed);
    assert!(matches!(again[..], [(before, _)] if before == sent[0].1), "{again:?}");
}

#[test]
fn a_link_ends_when_the_namespace_no_longer_replicates() {
    let mut bed = bed();
    let own = open(&mut bed, None);
    bed.set_policies(|_| ());
    let frames = to_west(&mut bed);
    assert!(matches!(&frames[..], [RegionFrame::Close { link, .. }] if *link == own), "{frames:?}");
    bed.publish(1, 0, "a");
    assert!(to_west(&mut bed).is_empty());
}

#[test]
fn a_topic_its_namespace_and_its_tenant_send_no_faster_than_their_policies_say() {
    let rate = DispatchRate { dispatch_throttling_rate_in_msg: 10, ..DispatchRate::default() };
    let regions: BTreeSet<RegionName> = [RegionName::parse("east").unwrap(), west()].into();
    for level in ["topic", "namespace", "tenant", "region"] {
        let mut bed = bed();
        open(&mut bed, None);
        let set = |policies: &mut Policies| policies.replication_clusters = regions.clone();
        match level {
            "topic" => bed.set_policies(|policies| {
                set(policies);
                policies.replicator_dispatch_rate.insert("east".to_owned(), rate);
            }),
            "namespace" => bed.set_policies(|policies| {
                set(policies);
                policies.namespace_replication_rate = Some(rate);
            }),
            "region" => {
                let key = keys::dynamic_config_key("dispatchThrottlingRatePerReplicatorInMsg");
                bed.write(meta_api::Write::Put { key, value: "10".into() });
            }
            _ => {
                let tenant = TenantInfo { replication_rate: Some(rate), ..TenantInfo::default() };
                bed.put(keys::tenant_key(&TopicName::parse(TOPIC).unwrap().tenant().clone()), &tenant);
                bed.set_policies(set);
            }
        }
        (0..45).for_each(|sequence| bed.publish(1, sequence, "x"));
        let mut sent = entries(&mut bed).len();
        for second in 1..=4 {
            bed.pass(Duration::from_secs(1));
            sent += entries(&mut bed).len();
            assert!((10 * second - 1..=10 * second + 2).contains(&sent), "{level}: {sent} after {second} s");
        }
        bed.set_policies(set);
        if matches!(level, "topic" | "namespace") {
            bed.pass(Duration::from_millis(200));
            assert_eq!(sent + entries(&mut bed).len(), 45, "{level}: without a limit the rest goes at once");
        }
    }
}

#[test]
fn what_another_region_lacks_is_deleted_only_by_force_also_after_a_restart() {
    let mut bed = bed();
    bed.publish(1, 0, "a");
    bed.close(1);
    for _ in 0..2 {
        let refused = bed.failure(TopicOp::Delete { force: Force::No }, &[TOPIC, "west lacks 1 messages", "force"]);
        assert_eq!(refused, FailureKind::Precondition);
        bed.restart();
    }
    assert!(matches!(bed.ask(TopicOp::Delete { force: Force::Yes })[..], [AdminReply::Done]));
}
