//! Which definitions survive a restart, and for how long.

use super::fixture::{Fixture, binding, durable, exchange, from, numbered};
use crate::queues::ErrorKind::NotFound;
use crate::queues::startup::OPENING_MAX;
use crate::queues::{CommitCheck, ExchangeSpec, Outcome, QueueSpec, Request, Target, Value, store};
use service::{Change, State};

fn transient(name: &str) -> QueueSpec {
    QueueSpec { name: name.into(), ..QueueSpec::default() }
}

#[test]
fn transient_definitions_survive_unless_exclusive_or_server_named() {
    let mut f = Fixture::new(1);
    f.ok(Request::DeclareExchange(ExchangeSpec { is_durable: false, ..exchange("x", "fanout", &[]) }));
    let specs = [transient("q"), transient(""), QueueSpec { is_exclusive: true, ..transient("own") }];
    let names = specs.map(|spec| f.declare(spec));
    names.iter().for_each(|name| _ = f.ok(Request::Bind(binding("x", "", name))));
    f.publish("x", numbered("", 0)).unwrap();
    f.get("q", false).unwrap();
    f.crash();
    f.elapse(3_600_000);
    assert_eq!((f.publish("x", numbered("", 1)), f.metric("bindings")), (Ok(true), 1));
    assert_eq!(names.map(|name| f.count(&name)), [Ok(2), Err(NotFound), Err(NotFound)]);
    f.declare(transient("q"));
    assert!(f.get("q", true).unwrap().is_redelivered);
    f.ok(Request::DeleteExchange { name: "x".into(), if_unused: false });
    f.crash();
    assert_eq!(f.publish("x", numbered("", 2)), Err(NotFound));
}

#[test]
fn an_auto_delete_queue_waits_ten_minutes_for_its_consumers() {
    let mut f = Fixture::new(1);
    let names = ["abandoned", "polled", "resumed"];
    for name in names {
        f.declare(QueueSpec { is_auto_delete: true, ..transient(name) });
        assert_eq!(f.get(name, true), None);
    }
    f.consume(from("abandoned"));
    f.consume(from("resumed"));
    f.crash();
    f.elapse(599_000);
    assert_eq!(names.map(|name| f.count(name)), [Ok(0); 3]);
    f.consume(from("resumed"));
    f.elapse(1_000);
    assert_eq!(f.topics(), ["polled", "resumed"]);
    f.reconnect();
    assert_eq!(f.topics(), ["polled"]);
}

#[test]
fn an_auto_delete_exchange_ends_with_its_last_queue() {
    let mut f = Fixture::new(1);
    let own = f.declare(QueueSpec { is_exclusive: true, ..transient("") });
    for name in ["private", "shared"] {
        f.ok(Request::DeclareExchange(ExchangeSpec { is_auto_delete: true, ..exchange(name, "fanout", &[]) }));
        f.ok(Request::Bind(binding(name, "", &own)));
    }
    f.declare(transient("q"));
    f.ok(Request::Bind(binding("shared", "", "q")));
    f.crash();
    assert_eq!(["private", "shared"].map(|name| f.publish(name, numbered("", 0))), [Err(NotFound), Ok(true)]);
    assert_eq!(f.host.env.rows(&[], &[]).count(), 3, "one exchange, queue and binding");
}

/// Restarts with a durable queue whose row has only these settings.
fn with_stored_queue(name: &str, settings: &serde_json::Value) -> Fixture {
    let mut f = Fixture::new(1);
    let location = serde_json::json!({ "topic": "q", "subscription": "amqp" });
    let row = serde_json::json!({ "name": name, "location": location, "settings": settings, "may_create_topic": true });
    f.host.env.update(&[Change::Put(&store::key(store::QUEUE, name), row.to_string().as_bytes())]);
    f.host.settle();
    f.crash();
    f
}

#[test]
fn a_quorum_queue_without_a_delivery_limit_never_gets_the_default() {
    let quorum = ("x-queue-type", Value::from("quorum"));
    let mut f = with_stored_queue("q", &serde_json::json!({ "durable": true, "x-queue-type": "quorum" }));
    f.declare(durable("q", std::slice::from_ref(&quorum)));
    f.fill("q", 0..1);
    (0..30).for_each(|count| assert_eq!(f.refuse("q", Outcome::Requeue).delivery_count, count));
    assert_eq!(f.admin(false, "queues/q", &[])["arguments"]["x-delivery-limit"], -1);
    f.declare(durable("new", std::slice::from_ref(&quorum)));
    let unlimited = durable("new", &[quorum, ("x-delivery-limit", Value::I32(-1))]);
    f.declare(unlimited);
    f.crash();
    assert_eq!(f.admin(false, "queues/new", &[])["arguments"]["x-delivery-limit"], -1);
}

#[test]
fn line_breaks_are_removed_from_names_unless_a_stored_name_has_them() {
    let mut f = with_stored_queue("old\n", &serde_json::json!({ "durable": true }));
    assert_eq!(["old\n", "n\rew\n"].map(|name| f.declare(durable(name, &[]))), ["old\n", "new"]);
    f.ok(Request::DeclareExchange(exchange("x\n", "fanout", &[])));
    f.ok(Request::Bind(binding("\rx", "", "new\n")));
    for (n, (exchange, key)) in (0..).zip([("x", ""), ("x\n", ""), ("", "new\n"), ("", "old\n")]) {
        assert_eq!(f.publish(exchange, numbered(key, n)), Ok(true));
    }
    assert_eq!(["new\r\n", "old\n"].map(|name| f.take_all(name)), [vec![0, 1, 2], vec![3]]);
}

#[test]
fn a_message_that_returns_after_a_reset_of_the_cursor_is_flagged_as_redelivered() {
    let mut f = Fixture::with_queue(&[]);
    f.fill("q", 0..1);
    assert!(!f.get("q", true).unwrap().is_redelivered);
    f.host.settle();
    f.host.env.topics.rewind("q");
    f.fill("q", 1..2);
    assert!(f.get("q", true).unwrap().is_redelivered);
    assert!(!f.get("q", true).unwrap().is_redelivered);
}

#[test]
fn a_requested_queue_opens_before_the_others_which_follow_without_a_client() {
    let mut f = Fixture::new(1);
    let names: Vec<_> = (0..10 * OPENING_MAX).map(|number| format!("q{number:04}")).collect();
    for name in &names {
        f.declare(durable(name, &[]));
        f.fill(name, 0..1);
    }
    f.host.settle();
    f.crash();
    assert_eq!(f.count(names.last().unwrap()), Ok(1));
    let known = |f: &mut Fixture| -> u64 {
        f.with(|vhost, _, _| names.iter().filter_map(|name| vhost.queue_length(name)).sum())
    };
    assert!(known(&mut f) < names.len() as u64 / 2, "startup I1");
    f.host.settle();
    assert_eq!(known(&mut f), names.len() as u64);
}

#[test]
fn a_full_queue_refuses_publishes_and_commits_right_after_a_restart() {
    let limits = [("x-max-length", Value::I32(100)), ("x-max-length-bytes", Value::I32(8 * 100))];
    for (limit, is_commit) in limits.into_iter().flat_map(|limit| [(limit.clone(), false), (limit, true)]) {
        let mut f = Fixture::with_queue(&[limit, ("x-overflow", Value::from("reject-publish"))]);
        f.fill("q", 0..100);
        f.host.settle();
        f.crash();
        while !f.with(|vhost, _, _| vhost.is_ready()) {
            f.host.step();
        }
        let message = numbered("q", 100);
        if is_commit {
            let mut check = CommitCheck::default();
            f.with(|vhost, channel, env| vhost.check_commit(channel, Target::Exchange(""), &message, &mut check, env))
                .expect("the queue does not know its length yet");
        }
        assert_eq!(f.publish("", message), Err(crate::queues::Error::queue_full("q").kind));
        assert_eq!(f.count("q"), Ok(100));
    }
}
