//! A queue whose messages cannot be read is not reported as empty.

use super::fixture::{Fixture, from, numbered, take_notices};
use crate::queues::limits::CACHE_BYTES_MAX;
use crate::queues::{ConsumeSpec, ErrorKind, Message, Notice, Reply, Request, Value};
use service::Blocker;

fn set_stalled(f: &mut Fixture, is_stalled: bool, blocker: Option<Blocker>) {
    let topic = f.host.env.topics.by_name.get_mut("q").unwrap();
    topic.is_stalled = is_stalled;
    topic.blocker = blocker;
}

/// Whether it finds a message.
fn get(f: &mut Fixture) -> Result<bool, ErrorKind> {
    let reply = f.request(Request::Get { queue: "q".into(), is_auto_ack: true })?;
    Ok(matches!(reply, Reply::Got { delivery: Some(_), .. }))
}

#[test]
fn a_get_fails_unless_the_broker_withholds_the_unread_entries() {
    for (blocker, expected) in [
        (None, Err(ErrorKind::Unavailable)),
        (Some(Blocker::UnackedQuota), Ok(false)),
        (Some(Blocker::DispatchRate), Ok(false)),
        (Some(Blocker::OpenTransaction), Ok(false)),
    ] {
        for priorities in [0, 5] {
            let mut f = Fixture::with_queue(&[("x-max-priority", Value::I32(priorities))]);
            set_stalled(&mut f, true, blocker);
            f.fill("q", 0..3);
            assert_eq!(get(&mut f), expected);
            assert_eq!(f.has_warned("quota 'unacked'"), blocker == Some(Blocker::UnackedQuota));
            set_stalled(&mut f, false, None);
            assert_eq!(f.take_all("q"), [0, 1, 2]);
        }
    }
}

#[test]
fn a_get_fails_if_an_indexed_message_cannot_be_read_again() {
    let mut f = Fixture::with_queue(&[("x-max-priority", Value::I32(5))]);
    for priority in [Some(0), Some(1)] {
        f.publish("", Message { priority, body: vec![0; CACHE_BYTES_MAX * 2 / 3].into(), ..numbered("q", 0) }).unwrap();
    }
    assert_eq!(get(&mut f), Ok(true));
    f.elapse(20_000);
    set_stalled(&mut f, true, None);
    assert_eq!((get(&mut f), f.count("q")), (Err(ErrorKind::Unavailable), Ok(1)));
    set_stalled(&mut f, false, None);
    assert_eq!(f.take_all("q"), [0]);
}

#[test]
fn a_drain_waits_for_messages_that_cannot_be_read() {
    let drains = || take_notices(|notice| matches!(notice, Notice::Drained { .. })).len();
    let mut f = Fixture::with_queue(&[]);
    set_stalled(&mut f, true, None);
    f.fill("q", 0..2);
    let consumer = f.consume(ConsumeSpec { needs_credit: true, ..from("q") });
    f.with(|vhost, _, _| vhost.set_credit(consumer, 10, true));
    f.elapse(10_000);
    assert_eq!(drains(), 0);
    set_stalled(&mut f, false, None);
    f.elapse(100);
    assert_eq!((f.received(consumer), drains()), (vec![0, 1], 1));
}
