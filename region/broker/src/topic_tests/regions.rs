//! Test fixture: a namespace replicated with region `west`, which the test plays.

use crate::fixture::clients::named;
use crate::fixture::{TestBroker, options};
use api::io::{BrokerInput, RegionEvent};
use base::{RegionId, RegionName};
use std::collections::BTreeSet;
use tenancy::{ClusterData, Policies, keys};
use wire::region::RegionFrame;

pub(super) fn west() -> RegionName {
    RegionName::parse("west").unwrap()
}

/// A producer on connection 1, and a connection to the other region.
pub(super) fn fixture() -> TestBroker {
    let mut broker = unreplicated();
    broker.set_policies(replicate);
    broker.handle(BrokerInput::Region(RegionEvent::Up { region: west() }));
    broker.connect(1);
    broker.produce(1, named(1, "p"));
    assert_eq!(broker.lines(1), ["producer 1 p"]);
    broker
}

/// A broker that knows both regions.
pub(super) fn unreplicated() -> TestBroker {
    let east = RegionName::parse("east").unwrap();
    let mut broker = TestBroker::new(options(), |_| ());
    for (name, number) in [(&east, 1), (&west(), 2)] {
        let data = ClusterData { number: Some(RegionId(number)), ..ClusterData::default() };
        broker.put(keys::cluster_key(name), &data);
    }
    broker
}

pub(super) fn replicate(policies: &mut Policies) {
    policies.replication_clusters = BTreeSet::from([RegionName::parse("east").unwrap(), west()]);
}

pub(super) fn from_west(broker: &mut TestBroker, frame: RegionFrame) {
    broker.handle(BrokerInput::Region(RegionEvent::Frame { from: west(), frame }));
}

/// Topic frames sent to the other region since the last call, except ack and position sync frames (`replicated`).
pub(super) fn to_west(broker: &mut TestBroker) -> Vec<RegionFrame> {
    let sent = std::mem::take(&mut broker.sent).into_iter();
    let topics = sent.filter(|(to, frame)| {
        *to == west()
            && !matches!(frame, RegionFrame::Policy { .. } | RegionFrame::Message { .. } | RegionFrame::AckSync { .. })
    });
    topics.map(|(_, frame)| frame).collect()
}
