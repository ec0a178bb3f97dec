//! What clients with limited grants can and cannot reach.

use super::fixture::{Fixture, binding, deletion, durable, exchange, from, numbered, table, take_notices};
use crate::queues::ErrorKind::AccessRefused;
use crate::queues::{Message, Notice, Outcome, QueueSpec, Request, SubscriptionSpec, Target, Value};
use service::{Access, Event, Permissions};

fn grant(topic: &str, produce: bool, consume: bool) -> Permissions {
    Permissions { topics: [(topic.to_owned(), Access { produce, consume })].into(), ..Permissions::default() }
}

fn temporary(arguments: &[(&str, Value)]) -> QueueSpec {
    QueueSpec { is_exclusive: true, ..durable("", arguments) }
}

#[test]
fn rpc_needs_grants_only_on_the_request_queue() {
    let mut f = Fixture::with_queue(&[]);
    f.connect(grant("q", true, false));
    let replies = f.declare(temporary(&[]));
    let requester = f.consume(from(&replies));
    f.fill("q", 0..1);
    f.connect(grant("q", false, true));
    assert_eq!(f.take_all("q"), [0]);
    f.fill(&replies, 1..2);
    assert_eq!(f.received(requester), [1]);
}

#[test]
fn a_grant_on_one_topic_reaches_no_other_queue() {
    let mut f = Fixture::with_queue(&[]);
    f.declare(durable("own", &[("x-dead-letter-exchange", "".into())]));
    f.ok(Request::Bind(binding("amq.fanout", "", "q")));
    let arguments = [("x-delayed-type", "direct".into()), ("alternate-exchange", "amq.fanout".into())];
    f.ok(Request::DeclareExchange(exchange("later", "x-delayed-message", &arguments)));
    f.connect(grant("own", true, true));
    let requests = [
        Request::Consume(from("q")),
        Request::Get { queue: "q".into(), is_auto_ack: true },
        Request::Purge { queue: "q".into() },
        deletion("q"),
        Request::OpenTopic { name: "q".into() },
        Request::Subscribe(SubscriptionSpec { topic: "q".into(), ..SubscriptionSpec::default() }),
        Request::Bind(binding("amq.fanout", "", "own")),
        Request::Unbind(binding("amq.fanout", "", "q")),
        Request::DeclareExchange(exchange("new", "direct", &[])),
        Request::DeleteExchange { name: "later".into(), if_unused: false },
        Request::DeclareQueue(durable("new", &[])),
        Request::DeclareQueue(temporary(&[("x-dead-letter-exchange", "amq.fanout".into())])),
        Request::DeclareQueue(temporary(&[
            ("x-dead-letter-exchange", "".into()),
            ("x-dead-letter-routing-key", "q".into()),
        ])),
    ];
    requests.iter().for_each(|request| assert_eq!(f.request(request.clone()), Err(AccessRefused), "{request:?}"));
    assert_eq!(f.host.env.denied.len(), requests.len());
    for (exchange, header) in [
        ("", ("BCC", Value::Array(vec!["q".into()]))),
        ("later", ("x-delay", Value::I32(1))),
        ("later", ("x-delay", Value::I32(0))),
    ] {
        assert_eq!(
            f.publish(exchange, Message { headers: table(&[header]), ..numbered("own", 0) }),
            Err(AccessRefused)
        );
    }
    f.send(Target::Queue("own"), numbered("q", 1), None).unwrap();
    f.get("own", false).unwrap();
    f.settle(1, Outcome::Reject);
    f.elapse(10);
    assert!(f.host.env.topics.by_name["q"].log.is_empty());
}

#[test]
fn revoking_a_grant_cancels_consumers_and_unbinds_temporary_queues() {
    let mut f = Fixture::with_queue(&[]);
    let handle = f.consume(from("q"));
    let tap = f.declare(temporary(&[]));
    f.ok(Request::Bind(binding("amq.topic", "#", &tap)));
    f.host.env.events.push_back(Event::PermissionsChanged(f.channel.client, grant("q", true, false).into()));
    f.publish("", numbered("q", 0)).unwrap();
    assert!(matches!(take_notices(|_| true)[..], [Notice::Cancelled { consumer, .. }] if consumer == handle));
    assert_eq!(f.metric("bindings"), 0);
}

#[test]
fn dead_letters_follow_their_keys_only_after_a_declaration_with_the_permission() {
    let mut f = Fixture::with_queue(&[]);
    let own = durable("own", &[("x-dead-letter-exchange", "".into())]);
    let operator = f.connect(Permissions { may_create_topics: true, ..grant("own", true, true) });
    f.declare(own.clone());
    let limited = std::mem::replace(&mut f.channel, operator);
    f.ok(Request::Bind(binding("amq.fanout", "", "own")));
    f.channel = limited;
    f.publish("amq.fanout", numbered("q", 0)).unwrap();
    f.refuse("own", Outcome::Reject);
    f.declare(own.clone());
    f.elapse(60_000);
    assert!(f.host.env.topics.by_name["q"].log.is_empty() && f.has_warned("queue 'own' keeps dead letters"));
    f.channel = operator;
    f.declare(own);
    f.elapse(5_000);
    assert_eq!(f.take_all("q"), [0]);
}
