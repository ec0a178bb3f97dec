//! Declaration and deletion of queues, and their topics.

use super::fixture::{Fixture, admin, binding, deletion, durable, exchange, from, numbered, take_notices};
use crate::queues::ErrorKind::{AccessRefused, NotFound, PreconditionFailed, ResourceLocked};
use crate::queues::{Notice, QueueSpec, Reply, Request, SubscriptionSpec, Value, mapping};
use service::{Change, State, Table};

#[test]
fn a_declaration_must_be_valid_and_equivalent() {
    let mut f = Fixture::with_queue(&[("x-max-length", Value::I32(5))]);
    f.declare(durable(
        "q",
        &[("x-max-length", Value::U8(5)), ("x-queue-type", "classic".into()), ("other", Value::Null)],
    ));
    f.declare(QueueSpec { is_exclusive: true, ..durable("own", &[]) });
    f.connect(admin());
    for (spec, kind) in [
        (durable("q", &[]), PreconditionFailed),
        (QueueSpec { is_exclusive: true, ..durable("q", &[]) }, ResourceLocked),
        (QueueSpec { is_exclusive: true, ..durable("own", &[]) }, ResourceLocked),
        (durable("amq.delayed", &[]), AccessRefused),
        (durable("r", &[("x-message-ttl", Value::I32(-1))]), PreconditionFailed),
        (durable("r", &[("x-queue-type", "ring".into())]), PreconditionFailed),
        (durable("r", &[("x-dead-letter-routing-key", "k".into())]), PreconditionFailed),
    ] {
        assert_eq!(f.request(Request::DeclareQueue(spec.clone())), Err(kind), "{spec:?}");
    }
}

#[test]
fn no_queue_is_stored_in_a_system_topic_or_a_partition() {
    let mut f = Fixture::new(1);
    for name in ["__transaction_amqp", "a%2Fb", "a/b", "t-partition-0", "w@host.x_y-z"] {
        f.declare(durable(name, &[]));
    }
    assert_eq!(f.topics(), ["%5F%5Ftransaction%5Famqp", "a%252Fb", "a%2Fb", "t%2Dpartition%2D0", "w@host.x_y-z"]);
}

#[test]
fn an_existing_topic_is_adopted_and_survives_its_queue() {
    let mut f = Fixture::new(1);
    f.host.env.topics.by_name.entry("t".into()).or_default();
    f.host.env.topics.append("t", mapping::encode(&numbered("", 7)), 0, false).unwrap();
    assert_eq!((f.count("t"), f.publish("", numbered("t", 0))), (Err(NotFound), Ok(false)));
    f.declare(durable("t", &[]));
    assert_eq!(f.ok(deletion("t")), Reply::Removed { messages: 1 });
    assert_eq!(f.topics(), ["t"]);
}

#[test]
fn a_redeclared_queue_is_empty_wherever_a_crash_interrupts_the_deletion() {
    for seed in 0..200 {
        let mut f = Fixture::new(seed);
        f.declare(durable("q", &[]));
        if seed % 2 == 0 {
            f.host.env.topics.by_name.get_mut("q").unwrap().subscriptions.entry("pulsar".into()).or_default();
        }
        f.fill("q", 0..3);
        f.ok(deletion("q"));
        (0..seed % 13).for_each(|_| _ = f.host.step());
        if seed % 3 == 0 {
            f.crash();
        }
        f.declare(durable("q", &[]));
        f.fill("q", 3..4);
        assert_eq!(f.count("q"), Ok(1), "seed {seed}");
        f.crash();
        assert_eq!(f.take_all("q"), [3], "seed {seed}");
    }
}

#[test]
fn temporary_queues_leave_nothing_behind() {
    for seed in 0..100 {
        let mut f = Fixture::new(seed);
        let topic = f.declare(QueueSpec { is_exclusive: true, ..QueueSpec::default() });
        f.ok(Request::Bind(binding("amq.topic", "#", &topic)));
        f.ok(Request::Subscribe(SubscriptionSpec { topic, ..SubscriptionSpec::default() }));
        f.declare(QueueSpec { name: "auto".into(), is_auto_delete: true, ..QueueSpec::default() });
        f.consume(from("auto"));
        let unfinished = Request::DeclareQueue(QueueSpec { is_exclusive: true, ..durable("own", &[]) });
        f.with(|vhost, channel, env| vhost.request(channel, 0, unfinished, env));
        f.fill("own", 0..3);
        (0..seed % 17).for_each(|_| _ = f.host.step());
        if seed % 2 == 0 {
            f.crash();
            f.elapse(600_000);
        } else {
            f.reconnect();
        }
        assert_eq!((f.topics(), f.host.env.rows(&[], &[]).count()), (vec![], 0), "seed {seed}");
        assert_eq!(["bindings", "pending_bytes", "cache_bytes"].map(|name| f.metric(name)), [0; 3], "seed {seed}");
    }
}

#[test]
fn topics_are_deleted_a_few_at_a_time_and_a_redeclaration_goes_first() {
    let mut f = Fixture::new(1);
    for number in 0..600 {
        let request = Request::DeclareQueue(QueueSpec { is_exclusive: true, ..durable(&number.to_string(), &[]) });
        f.with(|vhost, channel, env| vhost.request(channel, 0, request, env));
    }
    assert_eq!((f.topics().len(), take_notices(|_| true).len()), (600, 600));
    f.reconnect();
    assert!((0..100).any(|_| f.host.step() && f.host.env.topics.by_name.len() < 600));
    assert!(f.host.env.topics.by_name.len() >= 600 - 32);
    f.with(|vhost, channel, env| vhost.request(channel, 0, Request::DeclareQueue(durable("599", &[])), env));
    assert!((0..100).any(|_| f.host.step() && !f.host.env.topics.by_name.contains_key("599")));
    assert!(f.host.env.topics.by_name.len() > 300);
    assert_eq!(f.topics(), ["599"]);
}

#[test]
fn an_unused_queue_expires() {
    let mut f = Fixture::with_queue(&[("x-expires", Value::I32(1_000))]);
    f.consume(from("q"));
    f.elapse(5_000);
    f.reconnect();
    f.elapse(999);
    assert_eq!(f.get("q", true), None);
    f.elapse(999);
    assert_eq!(f.topics(), ["q"]);
    f.elapse(1);
    assert_eq!(f.count("q"), Err(NotFound));
}

#[test]
fn a_queue_expires_only_after_forwarding_its_dead_letters() {
    let mut f = Fixture::with_queue(&[
        ("x-message-ttl", Value::I32(1_000)),
        ("x-expires", Value::I32(1_000)),
        ("x-dead-letter-exchange", "".into()),
        ("x-dead-letter-routing-key", "due".into()),
    ]);
    f.declare(durable("due", &[]));
    f.fill("q", 0..500);
    f.elapse(1_000);
    assert_eq!((f.count("due"), f.count("q")), (Ok(500), Err(NotFound)));
}

#[test]
fn a_purge_spares_what_is_published_while_it_reads_the_backlog() {
    let mut f = Fixture::with_queue(&[]);
    f.fill("q", 0..2_000);
    f.host.settle();
    let start_ms = f.host.env.now.wall_ms;
    f.host.env.topics.append("q", mapping::encode(&numbered("", -3)), start_ms + 60_000, false).unwrap();
    f.admin(true, "queues/q/messages", &[]);
    f.host.step();
    f.host.env.now.wall_ms += 1;
    f.host.env.topics.append("q", mapping::encode(&numbered("", -2)), start_ms + 1, false).unwrap();
    assert_eq!(f.publish("", numbered("q", -1)), Ok(true));
    assert_eq!(f.take_all("q"), [-2, -1]);
}

#[test]
fn deletion_if_empty_loses_no_concurrent_publish() {
    for seed in 0..50 {
        let mut f = Fixture::new(seed);
        f.declare(durable("q", &[]));
        let request = Request::DeleteQueue { name: "q".into(), if_unused: false, if_empty: true };
        f.with(|vhost, channel, env| vhost.request(channel, 0, request, env));
        (0..seed % 5).for_each(|_| _ = f.host.step());
        let is_routed = f.publish("", numbered("q", 0)).unwrap();
        take_notices(|_| true);
        assert_eq!(f.count("q"), if is_routed { Ok(1) } else { Err(NotFound) }, "seed {seed}");
    }
}

#[test]
fn deleting_the_topic_deletes_the_queue_and_cancels_its_consumers() {
    let mut f = Fixture::with_queue(&[]);
    let handle = f.consume(from("q"));
    f.host.env.topics.by_name.clear();
    assert_eq!((f.topics(), f.count("q")), (vec![], Err(NotFound)));
    assert!(matches!(take_notices(|_| true)[..], [Notice::Cancelled { consumer, .. }] if consumer == handle));
}

#[test]
fn many_definitions_load_over_several_turns() {
    let mut f = Fixture::with_queue(&[]);
    (0..1_600).for_each(|key| _ = f.ok(Request::Bind(binding("amq.direct", &key.to_string(), "q"))));
    f.crash();
    assert!(f.with(|vhost, channel, _| vhost.must_wait(channel.client)));
    f.host.settle();
    assert_eq!((take_notices(|_| true), f.metric("bindings")), (vec![Notice::Resumed(f.channel.client)], 1_600));
}

#[test]
fn the_lag_of_a_queue_counts_ready_and_unacknowledged_messages() {
    let mut f = Fixture::with_queue(&[]);
    f.declare(durable("r", &[]));
    f.fill("q", 0..3);
    f.fill("r", 0..5);
    f.get("r", false).unwrap();
    let longest = f.admin(false, "lag", &[("limit", "1")]);
    let figures = ["name", "lag", "unacked", "consumers"].map(|field| longest["items"][0][field].to_string());
    assert_eq!((figures.join(" ").as_str(), longest["hasMore"].as_bool()), (r#""r" 5 1 0"#, Some(true)));
    assert_eq!(f.admin(false, "lag", &[("topic", "q")])["items"][0]["lag"], 3);
    let names =
        ["", "q"].map(|after| f.admin(false, "lag", &[("limit", "1"), ("after", after)])["items"][0]["name"].take());
    assert_eq!(names, ["q", "r"]);
}

#[test]
fn an_operator_lists_purges_and_deletes_queues() {
    let mut f = Fixture::with_queue(&[("x-max-length", Value::I32(5))]);
    f.declare(durable("r", &[]));
    f.fill("q", 0..3);
    let first = f.admin(false, "queues", &[("limit", "1")]);
    assert_eq!(first["items"][0]["arguments"].to_string(), r#"{"x-max-length":5}"#);
    let second = f.admin(false, "queues", &[("limit", "1"), ("after", first["next"].as_str().unwrap())]);
    assert_eq!((second["items"][0]["name"].as_str(), second["next"].as_str()), (Some("r"), None));
    assert_eq!(f.admin(true, "queues/q/messages", &[])["messages"], 3);
    assert_eq!(f.admin(false, "", &[])["messagesReady"], 0);
    f.admin(true, "queues/q", &[]);
    assert_eq!(f.topics(), ["r"]);
}

#[test]
fn a_queue_on_a_recreated_topic_starts_with_its_messages_but_not_on_a_restored_one() {
    for (id, state_id, expected) in [(u128::MAX, 1, vec![]), (1, 1, vec![7]), (1, 2, vec![])] {
        let mut f = Fixture::new(1);
        f.host.env.metadata.state_id = Some(1);
        f.host.env.topics.by_name.entry("t".into()).or_default().id = u128::MAX;
        f.declare(durable("t", &[]));
        f.ok(deletion("t"));
        f.host.settle();
        f.crash();
        f.host.env.topics.by_name.get_mut("t").unwrap().id = id;
        f.host.env.metadata.state_id = Some(state_id);
        f.host.env.topics.append("t", mapping::encode(&numbered("", 7)), 0, false).unwrap();
        f.declare(durable("t", &[]));
        assert_eq!(f.take_all("t"), expected);
        assert_eq!(f.has_warned("reset the cursor"), state_id == 2);
    }
}

#[test]
fn many_bindings_are_removed_over_several_turns_and_none_survives_a_crash() {
    for seed in 0..12 {
        let mut f = Fixture::new(seed);
        f.declare(durable("q", &[]));
        f.ok(Request::DeclareExchange(exchange("e", "topic", &[])));
        (0..300).for_each(|key| _ = f.ok(Request::Bind(binding("e", &key.to_string(), "q"))));
        let request =
            if seed % 2 == 0 { deletion("q") } else { Request::DeleteExchange { name: "e".into(), if_unused: false } };
        f.with(|vhost, channel, env| vhost.request(channel, 0, request, env));
        assert!((0..100).any(|_| f.host.step() && f.metric("bindings") < 100));
        assert!(f.metric("bindings") > 0 && f.with(|vhost, channel, _| vhost.must_wait(channel.client)));
        if seed % 3 > 0 {
            f.crash();
        }
        f.host.settle();
        assert_eq!((f.metric("bindings"), f.host.env.rows(&[], &[]).count()), (0, 1), "seed {seed}");
    }
}

#[test]
fn the_definitions_of_a_lost_primary_are_added_once() {
    let [lost, mut current] = ["lost", "current"].map(|name| {
        let mut f = Fixture::with_queue(&[]);
        f.declare(durable(name, &[]));
        f.ok(Request::DeclareExchange(exchange(name, "direct", &[])));
        f.ok(Request::Bind(binding(name, "k", name)));
        f.ok(Request::Bind(binding("amq.direct", "k", "q")));
        let mut table = Table::new(u64::MAX);
        f.host.env.rows(&[], &[]).for_each(|(key, row)| _ = table.write(&[Change::Put(key, row)]));
        table
    });
    (0..2).for_each(|_| crate::queues::merge_definitions(&lost, &mut current));
    let mut f = Fixture::new(1);
    current.rows(&[]).for_each(|(key, row)| _ = f.host.env.update(&[Change::Put(key, row)]));
    f.host.settle();
    f.crash();
    assert_eq!(f.metric("bindings"), 3);
    for name in ["lost", "current"] {
        assert_eq!((f.publish(name, numbered("k", 7)), f.take_all(name)), (Ok(true), vec![7]));
    }
}

#[test]
fn an_operators_purge_ends_wherever_a_crash_interrupts_it() {
    for seed in 0..24 {
        let mut f = Fixture::new(seed);
        f.declare(durable("q", &[]));
        f.fill("q", 0..600);
        f.admin(true, "queues/q/messages", &[]);
        f.host.env.now.wall_ms += 1;
        let later = Vec::from_iter((seed % 2 == 0).then_some(-1));
        for n in &later {
            f.host.env.topics.append("q", mapping::encode(&numbered("", *n)), f.host.env.now.wall_ms, false).unwrap();
        }
        // The operator gets the response when the state is durable.
        f.ok(Request::DeclareExchange(exchange("e", "direct", &[])));
        (0..seed).for_each(|_| _ = f.host.step());
        f.crash();
        assert_eq!(f.take_all("q"), later, "seed {seed}");
        f.host.settle();
        f.crash();
        f.host.env.topics.append("q", mapping::encode(&numbered("", 7)), 0, false).unwrap();
        assert_eq!(f.take_all("q"), [7], "seed {seed}: a message with an old timestamp is no longer purged");
    }
}
