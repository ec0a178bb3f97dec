//! Records that arrive while the metadata has no leader.

use super::*;

#[test]
fn a_record_that_arrives_during_an_election_is_stored_without_a_reconnect() {
    let (_, mut west) = synced_pair();
    west.slow = Some(VecDeque::new());
    west.receive("east", frame(namespace_key(&namespace()), &policies(2, "east", &["east", "west"], 60)));
    let (id, _) = west.slow.take().unwrap().pop_front().unwrap();
    west.handle(BrokerInput::Meta { id, response: meta_api::MetaResponse::Unavailable { reason: String::new() } });
    let Broker { policy_sync, core, out, .. } = &mut west.broker;
    policy_sync.on_deadline(policy_sync.next_deadline().unwrap(), core, out);
    west.handle(BrokerInput::MetaEvents(Vec::new()));
    west.deliver_events();
    assert_eq!(west.namespace().unwrap().policies.message_ttl_s, Some(60));
}
