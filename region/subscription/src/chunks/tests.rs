//! Chunked messages among several consumers of a Shared subscription.

use crate::tests_fixture::{Cache, Draft, Fixture, OPTIONS};
use api::client::SubType;
use base::Position;

/// Two interleaved messages of three chunks each, then an unchunked message.
fn publish(fixture: &mut Fixture) -> [Vec<Position>; 3] {
    let mut published = [vec![], vec![], vec![]];
    for (uuid, id) in [("x", 0), ("y", 0), ("x", 1), ("y", 1), ("y", 2), ("x", 2)] {
        let position = fixture.publish_one(&Draft { chunk: Some((uuid, id, 3)), ..Draft::default() });
        published[usize::from(uuid == "y")].push(position);
    }
    published[2].push(fixture.publish_one(&Draft::default()));
    published
}

/// The connection that last received an entry.
fn holder(fixture: &Fixture, position: Position) -> u64 {
    fixture.delivered.iter().rev().find(|delivered| delivered.position == position).expect("it was sent").to.conn.0
}

#[test]
fn the_chunks_of_a_message_go_to_one_consumer_in_order() {
    for cache in [Cache::Warm, Cache::Cold] {
        let mut fixture = Fixture::with(OPTIONS, cache);
        for conn in 1..=3 {
            fixture.consumer(conn, SubType::Shared, 100);
        }
        let [x, y, plain] = publish(&mut fixture);
        fixture.advance(1000);
        assert_ne!(holder(&fixture, x[0]), holder(&fixture, y[0]), "messages go round");
        for chunks in [&x, &y] {
            let first = holder(&fixture, chunks[0]);
            let got: Vec<Position> =
                fixture.got(first).into_iter().filter(|position| chunks.contains(position)).collect();
            assert_eq!(&got, chunks, "{cache:?}");
        }
        assert_eq!(fixture.delivered.len(), 7, "and each entry goes to one: {plain:?}");
    }
}

#[test]
fn chunks_wait_for_their_consumer_without_blocking_others() {
    let mut fixture = Fixture::new();
    fixture.consumer(1, SubType::Shared, 1);
    let x = fixture.publish_one(&Draft { chunk: Some(("x", 0, 3)), ..Draft::default() });
    assert_eq!(fixture.got(1), [x]);
    fixture.consumer(2, SubType::Shared, 100);
    let rest: Vec<Position> =
        (1..3).map(|id| fixture.publish_one(&Draft { chunk: Some(("x", id, 3)), ..Draft::default() })).collect();
    fixture.publish(2);
    assert_eq!(fixture.got(2), fixture.published[3..]);
    fixture.flow(1, 100);
    assert_eq!(fixture.got(1)[1..], rest);
    assert_eq!(fixture.sub.next_deadline(), None, "no busy loop");
}

#[test]
fn a_redelivered_message_follows_its_first_chunk() {
    for is_gone in [true, false] {
        let mut fixture = Fixture::new();
        fixture.consumer(1, SubType::Shared, 3);
        let x: Vec<Position> =
            (0..3).map(|id| fixture.publish_one(&Draft { chunk: Some(("x", id, 3)), ..Draft::default() })).collect();
        assert_eq!(fixture.got(1), x);
        fixture.consumer(2, SubType::Shared, 2);
        fixture.consumer(3, SubType::Shared, 2);
        fixture.taken();
        if is_gone {
            fixture.leave(1);
        } else {
            fixture.redeliver(1, &[]);
        }
        let first = holder(&fixture, x[0]);
        assert_eq!(fixture.got(first), x[..2], "it has no permits for the rest, and no other consumer may get it");
        assert_eq!(fixture.delivered.len(), 2);
        fixture.flow(first, 1);
        assert_eq!(fixture.got(first), x);
    }
}

#[test]
fn remaining_chunks_without_a_holder_go_to_any_consumer() {
    let mut fixture = Fixture::new();
    let x: Vec<Position> =
        (0..3).map(|id| fixture.publish_one(&Draft { chunk: Some(("x", id, 3)), ..Draft::default() })).collect();
    fixture.consumer(1, SubType::Shared, 1);
    fixture.ack(1, &x[..1]);
    fixture.leave(1);
    fixture.consumer(2, SubType::Shared, 10);
    assert_eq!(fixture.got(2), x[1..]);
}
