//! A tenant stores as much as it may.

use crate::bed::clients::{earliest, named};
use crate::bed::{Bed, TOPIC, options};
use base::TopicName;
use std::time::Duration;
use tenancy::TenantInfo;
use wire::pulsar::command_subscribe::SubType;

fn limit(bed: &mut Bed, max_stored_bytes: Option<u64>) {
    bed.set_tenant(&TenantInfo { max_stored_bytes, ..TenantInfo::default() });
}

/// Ten messages of some 140 bytes that nobody has consumed.
fn bed(most: Option<u64>) -> Bed {
    let mut bed = Bed::new(options(), |_| ());
    limit(&mut bed, most);
    (1..=2).for_each(|conn| bed.connect(conn));
    bed.produce(1, named(1, "p"));
    bed.subscribe(2, earliest(2, SubType::Shared));
    (0..10).for_each(|sequence| bed.publish(1, sequence, &"x".repeat(100)));
    assert_eq!((bed.said(1).len(), bed.said(2).len()), (11, 1));
    bed.pass(Duration::from_secs(1));
    bed
}

#[test]
fn producers_are_refused_until_consumers_have_made_room() {
    let mut bed = bed(Some(1_000));
    assert_eq!(bed.said(1), ["close producer 1"]);
    bed.produce(1, named(7, "p"));
    let words = ["tenant acme", "maxStoredBytes of 1000 bytes", "consume", "--quota stored-bytes="];
    assert_eq!(bed.refusal(1, &words), "error 7 ProducerBlockedQuotaExceededException");
    let told = bed.broker.throttling(bed.now, TopicName::parse(TOPIC).unwrap().tenant()).unwrap();
    assert_eq!((told.throttles[0].limit, told.throttles[0].owner.as_str()), ("maxStoredBytes", "tenant acme"));
    bed.flow(2, 100);
    assert_eq!(bed.said(2).len(), 10);
    bed.ack(2, &(0..10).collect::<Vec<_>>(), None);
    bed.pass(Duration::from_secs(3));
    bed.produce(1, named(8, "p"));
    assert_eq!(bed.said(1), ["producer 8 p"]);
}

#[test]
fn a_limit_below_the_use_holds_at_once_deletes_nothing_and_outlasts_a_restart() {
    let mut bed = bed(None);
    limit(&mut bed, Some(1));
    assert_eq!(bed.said(1), ["close producer 1"]);
    bed.pass(Duration::from_secs(3_000));
    bed.restart();
    (1..=2).for_each(|conn| bed.connect(conn));
    bed.produce(1, named(7, "p"));
    assert_eq!(bed.refusal(1, &["maxStoredBytes of 1 bytes"]), "error 7 ProducerBlockedQuotaExceededException");
    bed.subscribe(2, earliest(2, SubType::Shared));
    bed.flow(2, 100);
    assert_eq!(bed.said(2).len(), 11);
    limit(&mut bed, None);
    bed.produce(1, named(8, "p"));
    assert_eq!(bed.said(1), ["producer 8 p"]);
}

#[test]
fn near_the_limit_the_operator_is_warned() {
    let mut bed = bed(Some(1_600));
    bed.broker.warn_of_quotas(bed.now);
    bed.publish(1, 10, "x");
    assert!(bed.said(1)[0].starts_with("receipt"));
    assert!(
        matches!(&bed.alarms[..], [text] if text.contains("of its 1600 bytes (maxStoredBytes)")),
        "{:?}",
        bed.alarms
    );
}
