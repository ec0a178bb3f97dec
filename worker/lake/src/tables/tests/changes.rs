//! Truncations, late events and stops, across restarts of the writer.

use super::{Fixture, message, offsets, write};
use crate::tables::{MirrorState, Mode, Snapshot};
use base::{LedgerId, RegionId};
use client::pulsar::{Received, Stored};
use functions::changes::{MIRROR, TRUNCATED};
use functions::message::Schema;
use serde_json::{Value, json};
use std::sync::Arc;

/// An event of a table whose only column has this type.
fn event(offset: u64, op: &str, key: u64, kind: &str, value: &Value) -> Received {
    let column =
        json!({"name": "v", "type": kind, "modifier": -1, "isArray": false, "isText": false, "declared": kind});
    let table = json!({"format": "events", "schema": "public", "table": "t", "key": ["v"], "columns": [column]});
    let mut received = message(offset, key, b"");
    let after = (op == "c").then(|| json!({"v": value}));
    received.message.value = Some(json!({"op": op, "after": after}).to_string().into());
    received.message.schema =
        Some(Arc::new(Schema { kind: "JSON".into(), definition: json!({"postgres": table}).to_string() }));
    if op == "t" {
        received.message.key = None;
        received.message.properties = vec![(MIRROR.to_owned(), "[]".to_owned())];
    }
    received
}

#[tokio::test]
async fn i1_a_mirror_stops_until_the_next_truncation() {
    let fixture = Fixture::new(Mode::Mirror).await;
    let steps: [(_, _, &[i64], _); 7] = [
        ("c", "2024-01-01", &[], Some("lacks the snapshot")),
        ("t", "", &[], None),
        ("c", "2024-01-01", &[2], None),
        ("c", "infinity", &[2], Some("column v cannot hold")),
        ("d", "", &[2], Some("column v cannot hold")),
        ("t", "", &[], None),
        ("c", "2024-01-02", &[6], None),
    ];
    for (offset, (op, value, rows, cause)) in (0..).zip(steps) {
        write(&mut fixture.open().await.0, &[event(offset, op, 0, "date", &json!(value))]).await.unwrap();
        assert_eq!(offsets(&fixture.location).await, rows);
        let state = Snapshot::load(&fixture.location).await.unwrap().positions.source(0).mirror;
        match cause {
            Some(cause) => assert!(state.problem().unwrap().contains(cause), "I1: {state:?}"),
            None => assert!(matches!(state, MirrorState::Following { .. }), "{state:?}"),
        }
    }
    assert!(offsets(&fixture.location.errors()).await.is_empty(), "I1");
}

#[tokio::test]
async fn terms_order_the_regions_of_a_mirror_whatever_their_clocks_say() {
    let fixture = Fixture::new(Mode::Mirror).await;
    let log = [(1, "t", 0), (1, "c", 0), (2, "c", 0), (2, "c", 1), (2, "d", 1), (1, "t", 0), (1, "c", 1)];
    for (offset, (region, op, key)) in (0..).zip(log) {
        let Received { mut message, ticket } = event(offset, op, key, "int4", &json!(key));
        message.properties.push(functions::fence::property(u64::from(region), "a/b/source"));
        message.publish_time_ms = 100 / u64::from(region);
        let stored = Stored { origin: (LedgerId::compose(RegionId(region), 1).0, offset), ..ticket.stored().unwrap() };
        write(&mut fixture.open().await.0, &[Received::detached(message, stored)]).await.unwrap();
    }
    assert_eq!(offsets(&fixture.location).await, [2]);
}

#[tokio::test]
async fn a_truncation_removes_the_earlier_rows_of_its_partition() {
    let fixture = Fixture::new(Mode::Latest).await;
    let mut log = [0, 1, 2, 3, 4, 5].map(|offset| {
        let mut received = message(offset, offset, b"a");
        received.message.id.partition = i32::from(offset == 1 || offset == 3);
        received
    });
    let marker = &mut log[4].message;
    marker.key = Some("{}".into());
    marker.value = Some("null".into());
    marker.properties = vec![(TRUNCATED.to_owned(), "[]".to_owned())];
    let (mut writer, _) = fixture.open().await;
    write(&mut writer, &log[..2]).await.unwrap();
    write(&mut writer, &log[2..]).await.unwrap();
    assert_eq!(offsets(&fixture.location).await, [1, 3, 5]);
}
