//! The record that names a namespace's primary region.

use super::*;

#[test]
fn a_primary_record_reaches_regions_that_its_writer_cannot_reach() {
    let (mut east, mut west) = synced_pair();
    // Written by a third region, and sent only to west.
    let primary = PrimaryRecord {
        term: 1,
        home: Some(region("west")),
        writer: Some(region("north")),
        ..PrimaryRecord::default()
    };
    west.put(&primary_key(&namespace()), &primary);
    exchange(&mut east, &mut west);
    assert_eq!(east.broker.core().directory.primary(&namespace()), Some(&primary));
    let older = PrimaryRecord { term: 0, step: 9, home: Some(region("east")), ..primary.clone() };
    let before = east.meta.revision();
    east.receive("west", frame(primary_key(&namespace()), &older));
    assert_eq!(east.meta.revision(), before, "what a failover has decided stays");
}

#[test]
fn an_added_region_learns_the_primary() {
    for has_namespace in [false, true] {
        let (mut east, mut west) = pair();
        if has_namespace {
            west.put(&namespace_key(&namespace()), &policies(1, "west", &["west"], 0));
        }
        let primary = PrimaryRecord { step: 1, home: Some(region("east")), ..PrimaryRecord::default() };
        east.put(&namespace_key(&namespace()), &policies(1, "east", &["east"], 0));
        east.put(&primary_key(&namespace()), &primary);
        east.put(&namespace_key(&namespace()), &policies(2, "east", &["east", "west"], 0));
        // All records arrive before the first one is stored.
        for frame in std::mem::take(&mut east.sent) {
            west.handle(BrokerInput::Region(RegionEvent::Frame { from: region("east"), frame }));
        }
        west.deliver_events();
        assert_eq!(west.broker.core().directory.primary(&namespace()), Some(&primary));
    }
}

fn delete_namespace(at: &mut Region) {
    let mut writes = at.broker.core().tombstone_namespace(NOW, &namespace());
    writes.extend([namespace_key(&namespace()), primary_key(&namespace())].map(|key| Write::Delete { key }));
    at.write(writes);
}

#[test]
fn a_recreated_namespace_does_not_inherit_the_primary() {
    for removes_west in [false, true] {
        let (mut east, mut west) = synced_pair();
        let primary = PrimaryRecord { step: 1, home: Some(region("east")), ..PrimaryRecord::default() };
        east.put(&primary_key(&namespace()), &primary);
        exchange(&mut east, &mut west);
        if removes_west {
            edit(&mut east, |policies| policies.replication_clusters = BTreeSet::from([region("east")]));
            exchange(&mut east, &mut west);
        }
        delete_namespace(&mut east);
        down(&mut east, &mut west);
        up(&mut east, &mut west);
        delete_namespace(&mut west);
        east.put(&namespace_key(&namespace()), &policies(1, "east", &["east", "west"], 0));
        assert_eq!(east.broker.core().directory.primary(&namespace()), None, "policy_sync I6");
    }
}
