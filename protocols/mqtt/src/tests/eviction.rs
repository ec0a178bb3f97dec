//! Tests of when the service reports that it may be evicted.

use super::fixture::{Broker, message, persistent, with_will};
use service::IdleState;
use std::time::Duration;

/// Lets pending writes finish first.
fn idle_state(broker: &mut Broker) -> Option<IdleState> {
    broker.elapse(10);
    broker.host.service.idle_state(&broker.host.env)
}

#[test]
fn a_service_with_an_offline_session_is_idle_until_the_session_expires() {
    let mut broker = Broker::new();
    let device = broker.subscriber(persistent("device"), "a");
    assert_eq!(idle_state(&mut broker), None);

    broker.detach(device);
    let expires_at = broker.host.env.now.mono + Duration::from_secs(3600);
    broker.publish(message("a", "waiting", 1));
    let state = idle_state(&mut broker).unwrap();
    assert_eq!(state.groups.iter().map(|(lag, _)| *lag).collect::<Vec<_>>(), [1]);
    let until = state.until.unwrap();
    assert!(until <= expires_at && until > broker.host.env.now.mono + Duration::from_secs(600), "{until:?}");

    broker.host.crash();
    let device = broker.connect(persistent("device"));
    assert_eq!(broker.payloads(device), ["waiting"]);
}

#[test]
fn a_delayed_will_is_published_on_time() {
    let mut broker = Broker::new();
    let device = broker.connect(with_will(persistent("device"), "wills", 100));
    broker.detach(device);
    let due = broker.host.env.now.mono + Duration::from_secs(100);
    assert!(idle_state(&mut broker).is_none_or(|state| state.until.is_some_and(|until| until <= due)));
}
