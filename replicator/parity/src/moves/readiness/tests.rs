//! Tests of the comparison of two regions.

use super::*;
use crate::moves::{Backlog, BlockingTopics};
use base::NamespaceName;
use std::collections::BTreeSet;

fn name(region: &str) -> RegionName {
    RegionName::parse(region).unwrap()
}

fn region(own: &str) -> Readiness {
    let region = RegionInventory {
        name: name(own),
        taken_at: 1_000_000,
        connected: [].into(),
        offers: [Capability(StateKind::Ports, "pulsar".to_owned())].into(),
        digests: [(StateKind::Revocations, 0)].into(),
    };
    let namespace = NamespaceInventory {
        needs_conversion: false,
        name: NamespaceName::parse("acme/orders").unwrap(),
        is_protected: false,
        is_suspended: false,
        is_emptied: false,
        has_copies: false,
        needs: region.offers.clone(),
        offers: BTreeSet::new(),
        digests: [(StateKind::Quotas, 1), (StateKind::Deletions, 2)].into(),
    };
    Readiness {
        inventory: Inventory { region, namespace },
        topics: DrainStatus::default(),
        candidates: BTreeMap::new(),
    }
}

fn found(east: &Readiness, west: &Readiness) -> Vec<(StateKind, Severity)> {
    east.obstacles(west).iter().map(|obstacle| (obstacle.kind, obstacle.severity)).collect()
}

#[test]
fn equal_regions_have_no_obstacle_even_with_some_lag() {
    let mut east = region("east");
    let west = region("west");
    east.topics.behind.insert(name("west"), Backlog { messages: 100, bytes: 10_000 });
    east.topics.untold = 3;
    assert_eq!(found(&east, &west), []);
}

#[test]
fn every_difference_is_named_and_the_most_serious_comes_first() {
    let mut east = region("east");
    let mut west = region("west");
    east.inventory.namespace.needs.insert(Capability(StateKind::Ports, "kafka".to_owned()));
    east.topics.blocked.insert(name("west"), BlockingTopics { topics: 1, first: "t: it differs".to_owned() });
    west.inventory.namespace.is_suspended = true;
    west.inventory.namespace.digests = [(StateKind::Quotas, 7), (StateKind::Deletions, 7)].into();
    west.inventory.region.digests.insert(StateKind::Revocations, 7);
    west.inventory.region.taken_at += 180_000;
    let expected = [
        (StateKind::Messages, Severity::Blocked),
        (StateKind::Deletions, Severity::Loss),
        (StateKind::Quotas, Severity::Outage),
        (StateKind::Revocations, Severity::Outage),
        (StateKind::Ports, Severity::Outage),
        (StateKind::Clock, Severity::Notice),
    ];
    assert_eq!(found(&east, &west), expected);
    let all = east.obstacles(&west);
    assert_eq!(all[2].what, "tenant acme is suspended in region west");
    assert_eq!(all[4].remedy, "start every node of region west with --kafka-port");
    assert!(!all[5].fails_check());
}

#[test]
fn r1_a_subscription_is_a_loss_if_its_backlog_would_be_skipped() {
    let mut east = region("east");
    let mut west = region("west");
    let subscription = |name: &str, backlog, has_consumers| LocalSubscription {
        topic: "t".to_owned(),
        name: name.to_owned(),
        backlog,
        has_consumers,
    };
    east.topics.local_subscriptions = vec![
        subscription("idle", 0, false),
        subscription("waiting", 100, false),
        subscription("running", 100, true),
        subscription("both", 100, false),
    ];
    west.topics.local_subscriptions = vec![subscription("both", 100, false)];
    let all = east.obstacles(&west);
    let consent = |is_protected| all.iter().map(|one| one.needs_consent(is_protected)).collect::<Vec<_>>();
    assert_eq!((consent(false), consent(true)), (vec![true, false, false], vec![true; 3]), "R1");
    assert!(all[0].what.contains("subscription waiting of t"), "{}", all[0]);

    east.topics.local_subscriptions.drain(..3);
    for (has_consumers, count) in [(false, 1), (true, 0)] {
        west.topics.local_subscriptions = vec![subscription("both", 0, has_consumers)];
        assert_eq!(east.obstacles(&west).len(), count, "R1: it begins later in the target");
    }
}

#[test]
fn the_kinds_of_a_later_version_are_read() {
    let capability: Capability = serde_json::from_str(r#"["witnesses","one"]"#).unwrap();
    assert_eq!(capability.0, StateKind::Other);
    for kind in StateKind::ALL {
        assert_eq!(serde_json::to_value(kind).unwrap(), kind.name());
    }
}

#[test]
fn a_standby_without_amqp_policies_is_named_if_the_namespace_uses_amqp() {
    let mut east = region("east");
    let mut west = region("west");
    east.inventory.region.offers.insert(Capability::amqp_policies());
    assert_eq!(found(&east, &west), []);
    let port = Capability(StateKind::Ports, "amqp".to_owned());
    east.inventory.namespace.needs.insert(port.clone());
    west.inventory.region.offers.insert(port);
    assert_eq!(found(&east, &west), [(StateKind::Version, Severity::Notice)]);
    west.inventory.region.offers.insert(Capability::amqp_policies());
    assert_eq!(found(&east, &west), []);
}
