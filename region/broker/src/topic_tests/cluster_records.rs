//! Tests of the announcements with which a region's record in another region stays current.

use super::mirror::run;
use super::replicated::{EAST, Regions, WEST, region};
use base::RegionId;
use tenancy::{ClusterAnnouncement, ClusterData, keys};
use wire::region::{RegionFrame, RegionMessage};

/// Sets the record of east in one of the regions.
fn put_east(regions: &mut Regions, at: usize, record: ClusterData) {
    regions.brokers[at].put(keys::cluster_key(&region(EAST)), &ClusterData { number: Some(RegionId(1)), ..record });
}

fn move_east(regions: &mut Regions, url: &str) {
    let announced = ClusterAnnouncement { replicator_url: Some(url.to_owned()), ..ClusterAnnouncement::default() };
    put_east(regions, EAST, ClusterData { announced: Some(Box::new(announced)), ..ClusterData::default() });
    run(regions, 1);
}

fn registered_url(regions: &Regions) -> Option<&str> {
    regions.brokers[WEST].broker.core().directory.cluster(&region(EAST))?.replicator_url.as_deref()
}

#[test]
fn a_record_follows_at_once_and_also_after_a_lost_announcement() {
    let mut regions = Regions::new();
    put_east(
        &mut regions,
        WEST,
        ClusterData { replicator_url: Some("quic://a:1".to_owned()), ..ClusterData::default() },
    );
    move_east(&mut regions, "quic://a:1");
    move_east(&mut regions, "quic://b:1");
    assert_eq!(registered_url(&regions), Some("quic://b:1"));

    regions.drops = |frame| matches!(frame, RegionFrame::Message { message: RegionMessage::Cluster { .. }, .. });
    move_east(&mut regions, "quic://c:1");
    assert_eq!(registered_url(&regions), Some("quic://b:1"));
    regions.drops = |_| false;
    run(&mut regions, 6);
    assert_eq!(registered_url(&regions), Some("quic://c:1"));
}
