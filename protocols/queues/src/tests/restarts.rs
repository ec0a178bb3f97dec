//! Which definitions survive a restart, and for how long.

use super::fixture::{Fixture, binding, exchange, from, numbered};
use crate::ErrorKind::NotFound;
use crate::{ExchangeSpec, QueueSpec, Request};
use service::State;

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
