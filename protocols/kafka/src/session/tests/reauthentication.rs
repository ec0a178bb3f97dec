//! A client that renews its credentials on an open connection.

use super::*;

const HOUR: Duration = Duration::from_secs(3_600);

fn handshake(version: i16) -> Bytes {
    frame(ApiKey::SaslHandshake, version, b"\0\x05PLAIN")
}

fn authenticate(namespace: &str, token: &str) -> Bytes {
    let message = format!("\0{namespace}\0{token}");
    frame(ApiKey::SaslAuthenticate, 1, &[&(message.len() as u32).to_be_bytes(), message.as_bytes()].concat())
}

/// The broker accepts the credentials. Returns the lifetime in the response.
fn accept(session: &mut Session, lifetime: Option<Duration>) -> i64 {
    lifetime.into_iter().for_each(|lifetime| session.handle_event(NOW, ClientEvent::SessionLifetime(lifetime)));
    let effects = event(session, ClientEvent::Connected);
    let [Effect::Write(response)] = &effects[..] else { panic!("{effects:?}") };
    assert_eq!((&response[8..]).get_i16(), 0);
    (&response[response.len() - 8..]).get_i64()
}

fn logged_in() -> Session {
    let mut session = session();
    send(&mut session, &handshake(1));
    send(&mut session, &authenticate("acme/orders", "old"));
    assert_eq!(accept(&mut session, Some(HOUR)), 3_600_000);
    session
}

#[test]
fn new_credentials_follow_the_earlier_responses_and_keep_the_producers() {
    for (lifetime, expected_ms) in [(Some(HOUR), 3_600_000), (Some(Duration::ZERO), 1_000), (None, 0)] {
        let mut session = logged_in();
        let effects = send(&mut session, &produce(0));
        let producer_id = open_producer(&mut session, &effects);
        assert!(send(&mut session, &handshake(1)).is_empty(), "I3");
        let effects = event(&mut session, ClientEvent::OffsetReceipt { producer_id, offset: Some(4), append_ms: None });
        assert_eq!((receipts(&effects[..1]), effects.len()), (vec![(0, 0, 4)], 2));

        let effects = send(&mut session, &authenticate("acme/orders", "new"));
        assert!(matches!(&effects[..], [Effect::Request(ClientRequest::RenewCredentials(new))] if new.data == "new"));
        assert_eq!(accept(&mut session, lifetime), expected_ms);
        assert_eq!(session.dispatcher.as_ref().unwrap().scope.authorization.as_deref(), Some("Bearer new"));
        assert!(matches!(send(&mut session, &produce(0))[..], [Effect::Request(ClientRequest::Publish(_))]), "I4");
    }
}

#[test]
fn a_failed_reauthentication_closes_the_connection() {
    let assert_refused = |effects: Vec<Effect>| {
        let [Effect::Write(response), Effect::Close(_)] = &effects[..] else { panic!("{effects:?}") };
        assert_eq!((&response[8..]).get_i16(), Code::SaslAuthenticationFailed.code());
    };
    for (mut session, namespace) in [(logged_in(), "acme/other"), (active(), "public/default")] {
        send(&mut session, &handshake(1));
        assert_refused(send(&mut session, &authenticate(namespace, "new")));
    }

    let mut session = logged_in();
    send(&mut session, &handshake(1));
    send(&mut session, &authenticate("acme/orders", "of another role"));
    let text = String::new();
    assert_refused(event(&mut session, ClientEvent::ConnectionError { code: ErrorCode::Unauthenticated, text }));

    for request in [handshake(0), authenticate("acme/orders", "new")] {
        assert!(matches!(send(&mut logged_in(), &request)[..], [Effect::Close(_)]));
    }
}

#[test]
fn credentials_that_cannot_be_checked_yet_get_an_error_that_clients_retry() {
    let mut session = session();
    send(&mut session, &handshake(1));
    send(&mut session, &authenticate("acme/orders", "token"));
    let effects = event(&mut session, ClientEvent::ConnectionError { code: ErrorCode::NotReady, text: String::new() });
    let [Effect::Write(response), Effect::Close(_)] = &effects[..] else { panic!("{effects:?}") };
    assert_eq!((&response[8..]).get_i16(), Code::BrokerNotAvailable.code());
}
