//! Tests of delivered bytes for local and replicated messages, and of delays across a topic reload.

use super::tests_fixture::{Draft, Fixture};
use api::client::SubType;
use base::{EntryId, LedgerId, Position, RegionId, RegionName};
use bytes::Bytes;
use wire::payload::{PayloadHints, PayloadView};
use wire::stored::Origin;

/// A fixture whose entries come from region 2, which is called "east".
fn replicated() -> Fixture {
    let mut fixture = Fixture::new();
    fixture.regions.insert(RegionId(2), RegionName::parse("east").unwrap());
    let position = Position { ledger: LedgerId::compose(RegionId(2), 5), entry: EntryId(3) };
    fixture.origin = Some(Origin { region: RegionId(2), position });
    fixture
}

/// The body of the entry at `at` as it is stored.
fn stored(fixture: &mut Fixture, at: Position) -> Bytes {
    let read = fixture.act(|_, env| env.ledger.read(env.now, at, 1, 1 << 20, env.ledger_fx));
    let managed::Read::Ready(entries) = read else { panic!("{at} is in the cache: {read:?}") };
    entries[0].data.body.clone()
}

#[test]
fn a_local_message_is_delivered_unchanged() {
    let mut fixture = replicated();
    fixture.origin = None;
    let at = fixture.publish_one(&Draft { key: Some("k".into()), bytes: 300, ..Draft::default() });
    fixture.consumer(1, SubType::Exclusive, 10);
    let stored = stored(&mut fixture, at);
    assert_eq!(fixture.bodies, [stored], "deliver I3");
}

#[test]
fn a_message_from_another_region_names_it_and_differs_in_nothing_else() {
    for (sub_type, batch) in [(SubType::Exclusive, 0), (SubType::Shared, 0), (SubType::KeyShared, 5)] {
        let mut fixture = replicated();
        let at = fixture.publish_one(&Draft { key: Some("k".into()), batch, bytes: 1000, ..Draft::default() });
        fixture.consumer(1, sub_type, 10);
        let before = PayloadView::parse(&stored(&mut fixture, at)).unwrap();
        assert_eq!(before.metadata.replicated_from, None);
        let mut after = PayloadView::parse(&fixture.bodies[0]).unwrap();
        assert_eq!(after.metadata.replicated_from.take().as_deref(), Some("east"), "deliver I3");
        assert_eq!(after, before, "deliver I3");
    }
}

#[test]
fn a_message_from_an_unregistered_region_is_delivered_unchanged() {
    let mut fixture = replicated();
    fixture.regions.clear();
    let at = fixture.publish_one(&Draft::default());
    fixture.consumer(1, SubType::Exclusive, 10);
    let stored = stored(&mut fixture, at);
    assert_eq!(fixture.bodies, [stored]);
}

#[test]
fn a_delayed_message_from_another_region_waits_for_its_time_even_when_the_topic_is_opened_anew() {
    for sub_type in [SubType::Shared, SubType::KeyShared] {
        let mut fixture = replicated();
        let due = i64::try_from(fixture.now.wall_ms).unwrap() + 500;
        let delayed = fixture.publish_one(&Draft { deliver_at_ms: Some(due), ..Draft::default() });
        let prompt = fixture.publish_one(&Draft::default());
        fixture.consumer(1, sub_type, 10);
        assert_eq!(fixture.got(1), [prompt]);
        fixture.ack(1, &[prompt]);
        fixture.advance(100);
        fixture.reopen();
        fixture.consumer(2, sub_type, 10);
        fixture.advance(399);
        assert_eq!(fixture.got(2), []);
        let waiting = fixture.backlog_stats();
        assert_eq!((waiting.msg_delayed, waiting.msg_backlog), (1, 1));
        fixture.advance(1);
        assert_eq!(fixture.got(2), [delayed]);
        let body = fixture.bodies.last().unwrap();
        assert_eq!(PayloadHints::scan(body).unwrap().deliver_at_ms, Some(due));
        assert_eq!(PayloadView::parse(body).unwrap().metadata.replicated_from.as_deref(), Some("east"));
    }
}

#[test]
fn a_delayed_message_waits_on_after_the_consumer_that_waited_for_it_left() {
    let mut fixture = Fixture::new();
    let due = i64::try_from(fixture.now.wall_ms).unwrap() + 500;
    let delayed = fixture.publish_one(&Draft { deliver_at_ms: Some(due), ..Draft::default() });
    fixture.consumer(1, SubType::Shared, 10);
    fixture.leave(1);
    fixture.advance(499);
    fixture.consumer(2, SubType::Shared, 10);
    assert_eq!(fixture.got(2), []);
    fixture.advance(1);
    assert_eq!(fixture.got(2), [delayed]);
}
