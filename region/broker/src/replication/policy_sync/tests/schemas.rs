//! Sending existing schemas to another region.

use super::*;

#[test]
fn schemas_reach_a_reconnecting_region_in_several_steps_each_once() {
    let (mut east, mut west) = synced_pair();
    down(&mut east, &mut west);
    let schema = wire::pulsar::Schema { schema_data: vec![b' '; 500_000].into(), ..Default::default() };
    let topics = ["a", "a-b", "b"].map(|name| TopicName::parse(&format!("acme/orders/{name}")).unwrap());
    let keys: Vec<String> =
        topics.iter().flat_map(|topic| (0..7).map(|n| tenancy::keys::schema_version_key(topic, n))).collect();
    for key in &keys {
        east.write(vec![Write::Put { key: key.clone(), value: context::schema::encode(&schema, 0) }]);
    }
    east.handle(BrokerInput::Region(RegionEvent::Up { region: region("west") }));
    assert!(east.sent.len() <= 10, "{} frames in one step", east.sent.len());
    while east.broker.policy_sync.transfers.next_deadline().is_some() {
        east.broker.on_deadline(NOW);
    }
    let later = east.broker.take_effects().into_iter();
    east.sent.extend(
        later.filter_map(|effect| if let BrokerEffect::Region { frame, .. } = effect { Some(frame) } else { None }),
    );
    let sent =
        east.sent.iter().filter_map(|frame| if let RegionFrame::Policy { key, .. } = frame { Some(key) } else { None });
    assert_eq!(Vec::from_iter(sent.filter(|key| keys.contains(key))), Vec::from_iter(&keys));
}
