//! Authentication, topic lookup and redirects.

use super::fixture::{Client, local_owner, request};
use crate::route::{Request, Verb, route};
use api::event::{ClientEvent, ErrorCode, LookupResult, RelayTarget};
use api::request::ClientRequest;
use base::{Effects, NodeId, RegionName};
use std::time::Duration;
use wire::commands::BrokerUrls;

const CONSUMER: &str = "/ws/v2/consumer/persistent/public/default/orders/audit";

/// An owner of an older version, without remote sessions.
fn owner(node: u8) -> LookupResult {
    let url = |scheme: &str, port: u16| Some(format!("{scheme}://node-{node}:{port}"));
    let urls = BrokerUrls { plain: url("pulsar", 6650), tls: None };
    LookupResult {
        is_local: false,
        keep_address: false,
        region: None,
        urls,
        http_url: url("http", 8080),
        https_url: url("https", 8443),
        relay_to: None,
    }
}

/// An owner that accepts remote sessions, and has no plaintext Pulsar port.
fn peer(node: u8) -> LookupResult {
    let urls = BrokerUrls { plain: None, tls: Some(format!("pulsar+ssl://node-{node}:6651")) };
    LookupResult { urls, relay_to: RelayTarget::new(NodeId(node.into())), ..owner(node) }
}

/// A client whose partitions these nodes serve.
fn served(request: &Request, owners: &[LookupResult]) -> Client {
    let mut client = Client::new(request, "hello");
    client.handle_event(ClientEvent::Connected);
    let partitions = u32::try_from(owners.len()).unwrap();
    client.handle_event(ClientEvent::Partitions {
        is_kafka: false,
        request_id: 0,
        outcome: Ok(if partitions == 1 { 0 } else { partitions }),
    });
    client.requests.clear();
    for (owner, request_id) in owners.iter().zip(0..) {
        client.handle_event(ClientEvent::Lookup { request_id, outcome: Ok(owner.clone()) });
    }
    client
}

/// The response's status and redirect location.
fn ended(request: &Request, owners: &[LookupResult]) -> (u16, Option<String>) {
    match served(request, owners).end {
        Some(crate::SessionEnd::Response(response)) => {
            let location = response.headers.into_iter().find(|(name, _)| *name == "Location");
            (response.status, location.map(|(_, value)| value))
        }
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_client_is_sent_to_the_node_that_serves_its_topic() {
    let post = request(Verb::Post, "/topics/persistent/public/default/orders");
    let there =
        |scheme: &str, port: u16| Some(format!("{scheme}://node-2:{port}/topics/persistent/public/default/orders"));
    assert_eq!(ended(&post, &[owner(2)]), (307, there("http", 8080)));
    assert_eq!(ended(&post, &[owner(2), owner(2)]), (307, there("http", 8080)));
    assert_eq!(ended(&Request { tls: true, ..post.clone() }, &[owner(2)]), (307, there("https", 8443)));
    assert_eq!(ended(&post, &[LookupResult { http_url: None, ..owner(2) }]).0, 503);
}

#[test]
fn a_websocket_is_relayed_unless_its_secret_would_travel_in_plaintext() {
    let client = served(&request(Verb::Get, CONSUMER), &[owner(2)]);
    assert_eq!((client.end, client.remote_urls), (None, vec!["pulsar://node-2:6650".to_owned()]));
    let secret = Request { tls: true, ..request(Verb::Get, &format!("{CONSUMER}?token=a%2Bb")) };
    assert_eq!(ended(&secret, &[owner(2)]), (307, Some(format!("wss://node-2:8443{CONSUMER}?token=a%2Bb"))));
    assert_eq!(ended(&secret, &[local_owner(), owner(3)]).0, 501);
}

#[test]
fn a_certificate_or_a_secret_reaches_any_owner_without_a_second_login() {
    let certificate = Request { tls: true, has_certificate: true, ..request(Verb::Get, CONSUMER) };
    let secret = Request { tls: true, ..request(Verb::Get, &format!("{CONSUMER}?token=abc")) };
    for request in [certificate, secret] {
        let client = served(&request, &[peer(2), local_owner(), peer(3), peer(2)]);
        assert_eq!((client.end, client.remote_urls), (None, vec!["peer 2".to_owned(), "peer 3".to_owned()]));
        assert!(client.remote_requests.iter().all(|(_, request)| matches!(request, ClientRequest::Subscribe(_))));
        assert_eq!(ended(&request, &[peer(2), owner(3)]).0, 501, "an older node would need the credentials");
    }
}

#[test]
fn during_an_upgrade_only_older_owners_get_a_second_login() {
    let client = served(&request(Verb::Get, CONSUMER), &[peer(2), owner(3)]);
    assert_eq!(client.remote_urls, ["peer 2", "pulsar://node-3:6650"]);
    assert!(matches!(
        client.remote_requests[..],
        [(1, ClientRequest::Subscribe(_)), (2, ClientRequest::Authenticate(_)), (2, ClientRequest::Subscribe(_))]
    ));
}

#[test]
fn credentials_are_never_redirected_to_plaintext_or_echoed_in_the_reason() {
    let only_http = LookupResult { https_url: None, ..owner(2) };
    let post = Request { tls: true, ..request(Verb::Post, "/topics/persistent/a/b/c?token=abc") };
    assert_eq!(ended(&post, std::slice::from_ref(&only_http)), (503, None));
    let certificate = Request { has_certificate: true, query: String::new(), ..post.clone() };
    assert_eq!(ended(&certificate, std::slice::from_ref(&only_http)), (503, None));
    let anonymous = Request { query: String::new(), ..post.clone() };
    assert_eq!(ended(&anonymous, &[only_http]).0, 307, "there is nothing to lose");
    let (status, response) = served(&post, &[owner(2)]).response();
    assert!(status == 307 && !response["reason"].as_str().unwrap().contains("abc"), "{response}");
}

#[test]
fn a_message_for_a_partition_that_is_not_there_makes_none() {
    let asked = |partitions| {
        let mut client = Client::new(&request(Verb::Post, "/topics/persistent/a/b/c/partitions/3"), "hello");
        client.handle_event(ClientEvent::Connected);
        client.requests.clear();
        client.handle_event(ClientEvent::Partitions { is_kafka: false, request_id: 0, outcome: Ok(partitions) });
        client
    };
    for partitions in [0, 3] {
        let client = asked(partitions);
        assert!(client.requests.is_empty() && client.response().0 == 404, "{partitions}");
    }
    assert!(
        matches!(&asked(4).requests[..], [ClientRequest::Lookup { topic, .. }] if topic == "persistent://a/b/c-partition-3")
    );
}

#[test]
fn an_unresponsive_broker_causes_a_timeout() {
    let mut client = Client::new(&request(Verb::Get, CONSUMER), "");
    client.advance(Duration::from_secs(30));
    assert_eq!(client.response().0, 503);
    let mut client = Client::resolved(&request(Verb::Get, CONSUMER), "", 0);
    client.advance(Duration::from_secs(30));
    assert_eq!(client.response().0, 503);
    let ack = request(Verb::Post, "/topics/persistent/public/default/orders/subscription/audit/ack");
    let mut client = Client::resolved(&ack, "7:1", 0);
    client.advance(Duration::from_secs(30));
    assert_eq!(client.response().0, 503, "session I2");
}

#[test]
fn each_partition_is_subscribed_on_its_owner() {
    let mut client = served(&request(Verb::Get, CONSUMER), &[owner(2), local_owner(), owner(3), owner(2)]);
    assert_eq!(client.remote_urls.len(), 2);
    let subscribed = |asks: Vec<(usize, ClientRequest)>| -> Vec<(usize, u64)> {
        let subscribed = |(node, broker_request)| match broker_request {
            ClientRequest::Subscribe(broker_request) => Some((node, broker_request.consumer_id)),
            _ => None,
        };
        asks.into_iter().filter_map(subscribed).collect()
    };
    assert_eq!(subscribed(std::mem::take(&mut client.remote_requests)), [(1, 0), (2, 2), (1, 3)]);
    assert_eq!(
        subscribed(
            std::mem::take(&mut client.requests).into_iter().map(|broker_request| (0, broker_request)).collect()
        ),
        [(0, 1)]
    );
}

#[test]
fn credentials_are_those_of_the_header_the_token_or_the_certificate() {
    let login = |request: Request| match Client::new(&request, "").requests.remove(0) {
        ClientRequest::Authenticate(credentials) => {
            (credentials.method, String::from_utf8(credentials.data.to_vec()).unwrap())
        }
        other => panic!("{other:?}"),
    };
    let is = |method: &str, data: &str| (method.to_owned(), data.to_owned());
    let plain = request(Verb::Get, CONSUMER);
    let with = |header: &str| Request { authorization: Some(header.to_owned()), ..plain.clone() };
    assert_eq!(login(plain.clone()), is("", ""));
    assert_eq!(login(Request { has_certificate: true, ..plain.clone() }), is("tls", ""));
    assert_eq!(login(with("Bearer abc")), is("token", "abc"));
    assert_eq!(login(with("basic dTpw")), is("basic", "u:p"));
    assert_eq!(login(with("abc")), is("of that header", ""), "a bare token is not repeated");
    for token in ["abc", "Bearer%20abc"] {
        assert_eq!(login(request(Verb::Get, &format!("{CONSUMER}?token={token}"))), is("token", "abc"));
    }
}

#[test]
fn a_page_of_another_site_needs_a_token() {
    let status = |request: &Request| route(request).unwrap().err().map(|response| response.status);
    let with = |origin: &str, target: &str| Request { origin: Some(origin.to_owned()), ..request(Verb::Get, target) };
    assert_eq!(status(&with("http://node-1:3000", CONSUMER)), None, "the same host");
    assert_eq!(status(&with("https://elsewhere.example", CONSUMER)), Some(403));
    assert_eq!(status(&with("null", CONSUMER)), Some(403));
    let local = Request { host: Some("[::1]:8080".to_owned()), ..with("http://[::1]", CONSUMER) };
    assert_eq!(status(&local), None);
    assert_eq!(status(&with("https://elsewhere.example", &format!("{CONSUMER}?token=abc"))), None);
    let basic = Request { authorization: Some("Basic dTpw".to_owned()), ..with("https://elsewhere.example", CONSUMER) };
    assert_eq!(status(&basic), Some(403), "browsers send passwords by themselves");
    let image = request(Verb::Get, "/topics/persistent/public/default/orders/subscription/audit?ack=auto");
    assert_eq!(status(&Request { fetch_site: Some("cross-site".to_owned()), ..image }), Some(403));
}

#[test]
fn a_ping_gets_a_pong() {
    let mut client = Client::serving(&request(Verb::Get, CONSUMER), "", 0);
    client.requests.clear();
    client.handle_event(ClientEvent::Ping);
    assert!(matches!(client.requests[..], [ClientRequest::Pong]));
}

#[test]
fn a_session_ends_only_once() {
    let mut client = Client::new(&request(Verb::Get, CONSUMER), "");
    client.handle_event(ClientEvent::ConnectionError { code: ErrorCode::Unauthenticated, text: "no token".to_owned() });
    let mut fx = Effects::new();
    client.session.abort("closed", &mut fx);
    assert!(fx.is_empty() && client.response().0 == 401);
}

#[test]
fn a_broker_error_becomes_the_http_status() {
    for (event, status) in [
        (ClientEvent::ConnectionError { code: ErrorCode::Unauthenticated, text: "no token".to_owned() }, 401),
        (
            ClientEvent::Partitions {
                is_kafka: false,
                request_id: 0,
                outcome: Err((ErrorCode::Unauthorized, "no right".to_owned())),
            },
            403,
        ),
        (
            ClientEvent::Partitions {
                is_kafka: false,
                request_id: 0,
                outcome: Err((ErrorCode::TopicNotFound, String::new())),
            },
            404,
        ),
        (ClientEvent::Partitions { is_kafka: false, request_id: 0, outcome: Ok(1001) }, 412),
        (ClientEvent::Lookup { request_id: 0, outcome: Err((ErrorCode::NotReady, "later".to_owned())) }, 503),
    ] {
        let mut client = Client::new(&request(Verb::Get, CONSUMER), "");
        client.handle_event(event);
        let (answered, body) = client.response();
        assert!(
            answered == status && body["reason"].as_str().is_some_and(|text| !text.is_empty()),
            "{answered} {body}"
        );
    }
}

#[test]
fn invalid_paths_and_parameters_are_rejected_without_a_broker_request() {
    let status =
        |verb, target: &str| route(&request(verb, target)).map(|found| found.map_err(|response| response.status).err());
    let refused = |verb, target: &str| status(verb, target).flatten();
    assert_eq!(status(Verb::Get, "/admin/v2/tenants"), None, "not one of these");
    assert_eq!(status(Verb::Get, "/topics/persistent/public/default/orders/keys/%FF"), None, "for the admin API");
    assert_eq!(status(Verb::Get, CONSUMER), Some(None));
    for (target, expected) in [
        ("/ws/v2/consumer/persistent/public/default/orders", 404),
        ("/ws/v3/consumer/persistent/public/default/orders/audit", 404),
        ("/ws/v2/producer/elsewhere/public/default/orders", 404),
        ("/ws/v2/producer/persistent/pub%ZZ/default/orders", 400),
        ("/ws/v2/producer/persistent/pub%2Flic/default/orders", 412),
        ("/ws/v2/producer/persistent/public/default/orders?messageRoutingMode=Any", 400),
        ("/ws/v2/reader/persistent/public/default/orders?messageId=abc", 400),
        ("/topics/persistent/public/default/orders/subscription/audit?max=0", 400),
        ("/topics/persistent/public/default/orders/subscription/audit?type=Shred", 400),
        ("/topics/persistent/public/default/orders/partitions/0", 405),
        ("/topics/persistent/public", 404),
    ] {
        assert_eq!(refused(Verb::Get, target), Some(expected), "{target}");
    }
    assert_eq!(refused(Verb::Post, "/topics/persistent/public/default/orders/partitions/x"), Some(400));
    assert_eq!(refused(Verb::Other, "/topics/persistent/public/default/orders"), Some(405));
    let plain = Request { is_upgrade: false, ..request(Verb::Get, CONSUMER) };
    assert_eq!(route(&plain).unwrap().unwrap_err().status, 426);
}

#[test]
fn a_message_needs_only_the_node_of_its_partition() {
    let post = request(Verb::Post, "/topics/persistent/public/default/orders?key=k");
    let client = served(&post, &[owner(2), owner(3), local_owner()]);
    let asked = client.remote_requests.iter().map(|(node, _)| *node).collect::<std::collections::BTreeSet<_>>();
    let connected = client.remote_urls.iter().filter(|url| !url.is_empty()).count();
    assert!(connected <= 1 && connected == asked.len(), "{:?}", client.remote_urls);
}

#[test]
fn a_client_whose_topic_is_served_in_another_region_is_sent_there() {
    let west = || LookupResult { region: Some(Box::new(RegionName::parse("west").unwrap())), ..owner(2) };
    let post = request(Verb::Post, "/topics/persistent/public/default/orders");
    let there = "http://node-2:8080/topics/persistent/public/default/orders".to_owned();
    assert_eq!(ended(&post, &[west(), west()]), (307, Some(there)));
    // Redirected, not relayed as between the nodes of a region.
    assert_eq!(ended(&request(Verb::Get, CONSUMER), &[west()]), (307, Some(format!("ws://node-2:8080{CONSUMER}"))));
    let (status, response) = served(&post, &[LookupResult { http_url: None, ..west() }]).response();
    let reason = response["reason"].as_str().unwrap();
    assert!(status == 503 && reason.contains("region west") && reason.contains("clusters update west"), "{reason}");
}
