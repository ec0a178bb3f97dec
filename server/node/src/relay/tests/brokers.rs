//! Remote sessions on a real broker, which applies its own rules to the origin's principal.

use super::{Pair, client};
use api::event::{ClientEvent, ErrorCode};
use api::io::{BrokerEffect, BrokerInput, ConnId};
use api::remote::{AuthenticatedClient, RemoteEvent, RemoteInput};
use api::request::ClientRequest;
use auth::{AuthMethod, Authenticator, Principal, Providers, TlsAuth};
use base::{Mono, Now, RegionId, RegionName, Rng};
use broker::Broker;
use context::{BrokerContext, BrokerOptions};
use std::time::Duration;
use tenancy::{Authorization, BrokerDefaults};

const START: Now = Now { mono: Mono(0), wall_ms: 1_800_000_000_000 };
const AUTH_CHECK: Duration = Duration::from_secs(5);

/// An owner that accepts certificates, with a session of this client.
fn opened(client: AuthenticatedClient) -> (Pair, Broker, Vec<RemoteEvent>) {
    let standard = BrokerOptions::standard(RegionName::parse("east").unwrap(), RegionId(1));
    let options = BrokerOptions { auth_check: AUTH_CHECK, ..standard };
    let providers = Providers {
        token: None,
        open_id: None,
        basic: None,
        tls: TlsAuth::Enabled,
        anonymous_role: None,
        internal: None,
    };
    let authenticator = Authenticator::On(providers);
    let authorization = Authorization::Enforced { super_users: ["admin".to_owned()].into() };
    let mut context = BrokerContext::new(options, BrokerDefaults::standalone(), authenticator, authorization);
    context.proxies.roles.insert("proxy".to_owned());
    let mut pair = Pair { identity: Some(client), ..Pair::new() };
    let mut broker = Broker::new(context, Rng::new(1));
    pair.send(1, RemoteInput::Open(super::OWNER));
    let events = settle(&mut pair, &mut broker);
    (pair, broker, events)
}

fn settle(pair: &mut Pair, broker: &mut Broker) -> Vec<RemoteEvent> {
    loop {
        for effect in broker.take_effects() {
            if let BrokerEffect::Client(effect) = effect {
                pair.broker(effect);
            }
        }
        pair.deliver();
        if pair.inputs.is_empty() {
            return pair.take_events();
        }
        pair.inputs.drain(..).for_each(|input| broker.handle(START, BrokerInput::Client(input)));
    }
}

fn is_rejected(events: &[RemoteEvent], expected: ErrorCode) -> bool {
    matches!(events, [RemoteEvent::Event(ClientEvent::ConnectionError { code, .. }), RemoteEvent::Ended(_)] if *code == expected)
}

fn through_proxy(original: Principal, is_original_verified: bool) -> AuthenticatedClient {
    AuthenticatedClient { original: Some(original), is_original_verified, ..client("proxy") }
}

#[test]
fn the_owner_authorizes_the_principal_and_knows_the_clients_address() {
    let proxied = through_proxy(Principal::new("app", AuthMethod::Token), true);
    // Only an authorized client learns that the namespace is missing.
    for (client, expected) in [
        (client("admin"), ErrorCode::TopicNotFound),
        (client("app"), ErrorCode::Unauthorized),
        (proxied, ErrorCode::Unauthorized),
    ] {
        let (mut pair, mut broker, events) = opened(client.clone());
        assert_eq!(events, [RemoteEvent::Event(ClientEvent::Connected)]);
        assert_eq!(format!("{:?}", broker.authenticated_client(ConnId(1 << 63))), format!("{:?}", Some(client)));
        pair.request(1, ClientRequest::Lookup { request_id: 1, topic: "persistent://a/b/c".to_owned() });
        let events = settle(&mut pair, &mut broker);
        let [RemoteEvent::Event(ClientEvent::Lookup { outcome: Err((code, _)), .. })] = &events[..] else {
            panic!("{events:?}")
        };
        assert_eq!(*code, expected);
    }
}

#[test]
fn the_owner_applies_its_own_admission_rules() {
    let anonymous = AuthenticatedClient { principal: Principal::new("admin", AuthMethod::Anonymous), ..client("") };
    assert!(is_rejected(&opened(anonymous).2, ErrorCode::Unauthenticated));
    let no_proxy = AuthenticatedClient { original: Some(client("admin").principal), ..client("app") };
    assert!(is_rejected(&opened(no_proxy).2, ErrorCode::Unauthorized));
}

#[test]
fn expired_credentials_end_the_session_on_the_owner() {
    let expiring = Principal { expires_at_ms: Some(START.wall_ms + 1), ..Principal::new("app", AuthMethod::Token) };
    for client in [AuthenticatedClient { principal: expiring.clone(), ..client("") }, through_proxy(expiring, true)] {
        let (mut pair, mut broker, _) = opened(client);
        broker.on_deadline(Now { mono: START.mono + AUTH_CHECK, wall_ms: START.wall_ms + 5_000 });
        assert!(is_rejected(&settle(&mut pair, &mut broker), ErrorCode::Unauthenticated));
        assert_eq!(broker.stats(START).connections, 0);
    }
}
